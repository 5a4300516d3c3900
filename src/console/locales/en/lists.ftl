## Uploading a list

upload-introduction = Each person in the list is compared with the registry. You get the list back with a result for each value. Nothing in the registry changes.
upload-file = List
upload-file-help = an Excel workbook, CSV or JSON, at most { $size }
upload-submit = Read the columns
upload-privacy = The file stays on the console's machine. It is deleted when you are done, and when the console stops.
upload-no-file = Choose a file first.
upload-too-large = The file is larger than { $size }: split it, or compare it with the command dancu check.
upload-truncated = The browser did not send the whole file: choose it again.
upload-disk-error = The file cannot be kept on this machine: { $error }

## Comparing a list

compare-title = Compare a list with the registry
compare-columns = Columns of the list
compare-column = column
compare-meaning = compared as
compare-column-ignored = (not compared)
compare-guess-warning = A wrong value counts as a failed verification attempt of your agency about this person.
compare-start = Compare with the registry
compare-other-list = Choose another list
compare-progress = { $count } { $count ->
        [1] person is
       *[other] people are
    } compared.
compare-retrying = The registry does not respond. The console retries automatically, and nothing is lost.
compare-progress-label = Part of the list that was read
compare-refresh = Show the progress
compare-cancel = Stop, and delete the list here
compare-stopped = The comparison is incomplete.
compare-results-kept = Their results are kept.
compare-resume = Continue
compare-correct = Change the meaning of a column
compare-undecided = Say what these columns hold, or choose not to compare them: { $columns }
compare-choose = (choose)
compare-confirm = { $meaning } (as it is read now)
compare-person = the person in column "{ $column }"
compare-new-person = another person
compare-remember = Remember my choices for lists with the same headers
compare-suspended = The comparison was stopped to protect your agency. Check the list before you continue.
compare-keep-going = The list is correct: continue anyway

## Results of a comparison

results-empty-list = The list has no people.
results-all-good = No row needs attention. This covers neither values that the registry lacks, nor how the people in a row are related.
results-need-attention = { $count } of { $total } rows need attention.
results-download = Download the list with the results
results-done = Done: delete the list here
results-truncated = These are the first { $count }. The list with the results has all of them.
results-by-result = Rows by result
results-result = result
results-rows = rows
results-by-verdict = Values by verdict
results-value = value
results-line = line
results-person = person in the list
results-differing-value = value that differs
results-note = note
compare-show-all = Also show how the other columns are read
upload-busy = Too many lists are open on this console. Try again later.
