## The metadata of a response

answer-meta = revision { $revision } · { $consistency } · { $age } · by { $node } · term { $term }
answer-age-unknown = age unknown
answer-age-current = up to date
answer-age-bounded = at most { $milliseconds } ms old

## Key resolution and the guess budget

answer-merged = this record, { $uid }, was merged into the one shown
answer-number-cancelled = this number was cancelled
answer-number-superseded = this number was cancelled; { $successor } took its place
answer-guesses-left = failed attempts left for this person until { $until }: { $left }
answer-last-guess = failed attempts left for this person until { $until }: { $left }; after one more, verifications of this person are refused until then

## The result of a write

answer-written = written
answer-unchanged = nothing to change
# $outcome is answer-written or answer-unchanged.
answer-write-result = { $outcome }: person { $uid }, record revision { $revision }
answer-new-personal-id = new personal ID: { $number }
answer-others-changed = changed with it: { $uids }
answer-please-check = please check: { $warning }
