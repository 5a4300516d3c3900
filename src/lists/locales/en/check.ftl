## Help

help-check-list = The list: a workbook, CSV, or JSON, as for `dancu import`
help-check-mapping = Maps the columns of a table to fields, as for `dancu import` [default: by their headers]
help-check-output = The copy with the verdicts: .xlsx, .csv or .ndjson [default: LIST.checked in the format of the list]

## Progress and failures

check-progress = { $people } { $people ->
        [1] person
       *[other] people
    }
check-resumable = { $people } { $people ->
        [1] person is
       *[other] people are
    } checked: the same command continues
check-not-a-file = { $file }: the list is read twice: save it as a file
check-output-is-list = --output is the list itself: specify another file
check-output-format = { $file }: specify a file that ends with .xlsm, .xlsx, .csv or .ndjson
check-locked = another command is checking this list: wait until it finishes

## The summary

check-header-people = PEOPLE
check-header-result = RESULT
check-header-value = VALUE
check-header-same = SAME
check-header-different = DIFFERENT
check-header-not-known = NOT KNOWN
check-header-not-authorized = NOT LICENSED
check-header-line = LINE
check-standing-not-checked = Deaths were NOT CHECKED for { $count } of the rows in which nothing differs: the node runs an earlier release, which does not report whether a person is alive.
check-urgent-rows = To look at first:
check-copy-path = The list with all verdicts: { $file }

## Notes on rows

check-loose-match = differences in diacritics or spelling were ignored

## The headers of the columns that the copy adds

copy-result = result
copy-note = note
copy-token = token
