## Invalid option values

option-out-of-range = expected { $min } to { $max }
option-needs-number = { $mode } needs =NUMBER
option-unknown-consistency = expected linearizable, at-least=N, stale=MS, as-of=N or as-of=TIME

## Plausibility warnings that made a write fail

doubt-record = It is the record uid={ $uid }.
doubt-confirm = Nothing was written. If it was checked and is right, rerun the command with --confirm { $names }
