# Communes and change requests.

request-reported = suspected error: { $fields }
request-id = request
request-subject = about
request-state = state
request-due = due
request-overdue = { $date } (OVERDUE)
request-closed = closed
request-evidence = evidence
request-confirmed = warnings that the proposer confirmed
request-new-record = { $name } (new record)
request-column-step = step
request-column-by = by
request-column-note = note
request-column-field = field
request-column-before = before
request-column-after = after
request-step-report = reported
request-step-propose = proposed
request-step-accept = accepted for review
request-step-correct = corrected
request-step-approve = approved
request-step-reject = rejected
request-step-withdraw = withdrawn
officer-answering = { $officer } for request { $id }
officer-approving = { $officer }, approving request { $id } of { $proposer }
