## Options

help-import-example = An example of a mapping:
import-invalid-name = expected 1 to 28 characters of printable ASCII without spaces
import-rejects-is-input = --rejects is an input file, whose content would be lost: specify another
import-apply-without-policy = --apply writes what --existing fill or --existing replace has shown: specify which
import-report-unwritable = cannot write { $file }: { $error }. Specify another file with --rejects

## Progress

import-progress = { $people } { $people ->
        [1] person
       *[other] people
    }, { $rate }/s
import-progress-remaining = { $status }, { $time } left
import-stopping = stopping after the responses to pending requests

## After a failure

import-fix-and-rerun = { $people } { $people ->
        [1] person was processed before that and is
       *[other] people were processed before that and are
    } safe. Fix that, then run the command again: no person is added twice.
import-rerun = { $people } { $people ->
        [1] person was processed before that and is
       *[other] people were processed before that and are
    } safe. Run the same command again to continue: no person is added twice.
import-nothing-written = Nothing was written.

## The summary

# $rejects is one of the messages summary-rejects-*. $skipped is empty, or has summary-skipped or summary-left-out, each after a comma.
summary-checked = { $people } { $people ->
        [1] person is
       *[other] people are
    } well-formed ({ $normalized } after NFC), { $rejects }{ $skipped }; nothing was sent
# $rejects and $skipped are as above. $changed is empty, or summary-changed after a comma.
summary-imported = { $people } { $people ->
        [1] person
       *[other] people
    } in { $seconds } s ({ $rate }/s): { $created } created, { $existing } there already{ $changed }, { $normalized } normalized to NFC, { $rejects }{ $skipped }; revision { $revision }
summary-stopped = Stopped at { $people }; run the same command again to continue. { $cause }
summary-rejects-none = none rejected
summary-rejects-listed = { $count } REJECTED (see { $file })
summary-rejects-unlisted = { $count } REJECTED, not listed ({ $cause })
summary-changed = { $count } changed
summary-skipped = { $count } { $count ->
        [1] row skipped because it contains
       *[other] rows skipped because they contain
    } no person
summary-left-out = { $count } hidden or struck-out rows left out
summary-without-nationality = The file has no nationality for { $count } { $count ->
        [1] person
       *[other] people
    }, and dancu does not assume one. To state it for all rows of a table, add `nationalities = ["VN"]` under `[constants]` in the mapping.
summary-remarks-listed = To be checked, { $count } times (see { $file }):
summary-remarks-unlisted = To be checked, { $count } times, not listed ({ $cause }):

## The causes of rejects and remarks. Each line starts with a count.

cause-in-sheet = { $cause } (for example { $sheet })
# $line is a number or cause-sheet-line.
cause-on-line = { $cause } (first on line { $line })
cause-on-line-with-format = { $cause } (first on line { $line }, masked as { $format }, where 9 is any digit and A or a any letters)
cause-sheet-line = { $line } of sheet { $sheet }
cause-others = other causes: see the list

## Updates of existing records. $fields is empty, or has the counts by field in parentheses. $list is empty, or update-list after a semicolon.

update-applied = { $new } { $new ->
        [1] person
       *[other] people
    } new, { $changed } changed{ $fields }, { $unchanged } left as they are{ $list }
update-dry-run = { $new } { $new ->
        [1] person is
       *[other] people are
    } new, { $changed } would change{ $fields }, { $unchanged } would stay as they are{ $list }. Nothing was written: run it again with --apply to write it
update-list = each change is in { $file }
