### Errors that a node's API returns, other than those of validation and of the registry's rules.

## The state of a node

node-overloaded = this node has reached its limit of requests: nothing was applied; wait as RetryInfo says, then retry
node-write-queue-full = the write queue is full: nothing was applied; retry in { $retry_after_ms } ms
node-deadline-exceeded = the deadline passed before this node had a response. A write may or may not have been applied: retry with the same request_id and a longer deadline
node-shutting-down = this node is shutting down: everything acknowledged so far is safe; continue at another node
node-out-of-service = this node has a fault and is out of service; nothing acknowledged is lost: try another node
node-removed = this node was removed from the cluster: try another one. Stop it; with an empty data directory it can be added again, under a new id
node-audit-unavailable = this node cannot write its audit log, so it serves no reads; nothing is lost: try another node
node-audit-disabled = this node has no audit log
node-receipt-unavailable = this node cannot sign receipts: its audit log is off, or the cluster has not accepted its key yet; ask without a receipt, retry in a moment, or try another node
node-stale = this node's copy is { $age_ms } ms old and the leader cannot be reached: ask for a larger max_staleness_ms, or another node
node-staleness-unknown = no leader has confirmed this node's copy since the node started, so its age is unknown: try another node
node-not-caught-up = this node has not caught up with its cluster yet. Nothing was read or applied; try another one

## The state of the cluster. `$detail` is an explanation for operators, and is always English.

node-not-ready = this node is not ready: { $detail }
cluster-no-quorum = no quorum of the cluster responded: { $detail }
cluster-deadline-exceeded = the deadline passed: { $detail }
cluster-operation-refused = { $detail }
cluster-argument-invalid = { $detail }
cluster-address-invalid = must be of the form host:port
cluster-node-id-invalid = must be at least 1
cluster-not-continued = the caller was last served by another cluster, which this one does not continue. This node may belong to a cluster that was replaced. Nothing was read or applied; try another node. After a new cluster was formed, restart the client
cluster-recovery-unconfirmed = the registry continues from an earlier state. Agencies must wait until an operator has confirmed this with `dancu recover confirm`. Nothing was read or applied

## Revisions and read options

read-revision-in-future = the registry is at revision { $current_revision }: the requested revision or time is in the future
read-revision-lost = revision { $revision } was lost with an earlier cluster, from which this one took over everything up to revision { $last_revision }. Nothing was read; read again without the revision
read-revision-compacted = the history starts at revision { $first_revision }, written at { $written_at_ms } ms: earlier revisions can no longer be read
read-revision-not-applicable = goes with AT_LEAST and AS_OF only
read-staleness-not-applicable = goes with BOUNDED_STALE only
read-time-not-applicable = goes with AS_OF only
read-revision-required = AT_LEAST needs one from 1
read-past-hidden-by-tokens = the agency knows people by tokens, and the past would tell when their records were made
read-old-id-ambiguous = several people hold this CMND number: name one by personal ID or uid
read-person-not-found = no such person at the revision that was read

## Callers. `$holder_kind` is "agency" or "operator", and `$holder` is the name in the certificate.

caller-needs-certificate = this method is for holders of a client certificate; the certificate of this connection belongs to { $holder_kind } { $holder }
caller-needs-agency = this method is for agencies; the certificate of this connection belongs to { $holder_kind } { $holder }
caller-needs-operator = this method is for operators; the certificate of this connection belongs to { $holder_kind } { $holder }
caller-needs-administrator = this method is for operators with the right to administrate; the certificate of this connection belongs to { $holder_kind } { $holder }
caller-needs-auditor = this method is for auditors; the certificate of this connection belongs to { $holder_kind } { $holder }
caller-agency-mismatch = context.agency_id differs from the certificate of this connection, which belongs to { $holder_kind } { $holder }: leave it empty in a read, or use the certificate's agency
caller-quota-exhausted = this agency has used up its quota of { $calls_per_day } people a day: nothing was read or applied; an operator can raise calls_per_day with `dancu policy apply`
caller-too-many-feed-streams = this agency already has { $streams } streams of feeds at this node: end one, or follow at another node
caller-guess-budget-exhausted = this agency has used up its budget of failed verification attempts about this person: for 30 days after the first one all its verifications of this person are refused. An operator can reset the budget (dancu policy lift)
caller-guess-budget-exhausted-until = this agency has used up its budget of failed verification attempts about this person: until { $date } all its verifications of this person are refused. An operator can reset the budget (dancu policy lift)

## The form of a request

rpc-field-required = is required
rpc-value-unknown = is not a known value
rpc-request-too-large = the request is larger than { $max_bytes } bytes: split it
rpc-response-too-large = the response would be larger than { $max_bytes } bytes: request less at once
rpc-request-undecodable = the request is not the protobuf message that this method takes
rpc-grpc-timeout-invalid = must be 1 to 8 digits and one of H, M, S, m, u, n
rpc-connect-timeout-invalid = must be 1 to 10 digits
rpc-connect-version-unsupported = must be 1
rpc-envelope-incomplete = the body ends within an envelope: a byte of flags, the length in four bytes, and the message
rpc-request-id-reused = this request_id was used before by this agency for something else; give each write a new one
rpc-chunk-out-of-order = expected chunk { $expected }, not { $received }

## Searches, units and personal ids

search-page-mismatch = is not the next_page of this search: start the search again
search-too-many-matches = too many people have this name: add the birth date, or at least the year
unit-lookup-code-unknown = this edition has no unit with this code; the other one may have
unit-lookup-name-unknown = no unit has this name: write it with its province, as in phường Hoàn Kiếm, Hà Nội
unit-lookup-code-with-name = must be empty beside a name
unit-lookup-edition-required = required: V63 or V34, because a code alone is ambiguous
uin-check-gender-invalid = not a known gender
uin-check-place-invalid = 3 digits, or empty
personal-id-place-mismatch = digits 1 to 3 must be the code of the place

## Electronic identity accounts, feeds and policies

account-level-required = LEVEL_1 or LEVEL_2
account-lock-reason-required = 1 to 200 characters
account-not-found = the person has no electronic identity account
account-locked = the electronic identity account is locked
feed-lookup-name-required = required: the name of a feed
feed-lookup-not-found = the agency has no feed of this name
explain-agency-required = required: the agency whose call is to be explained

## Statistics

count-exact-not-for-operators = operators get published statistics: exact counts are for agencies with the permission for them
count-exact-only-by-month = { $cause }: without that, exact counts are those of the first moment of a month, with the ages of that day, and of months that are over
count-ages-on-needs-exact = only for exact counts
count-published-only-by-month = published statistics exist for the first moment of a month in Viet Nam only: give it as AS_OF, or ask for exact counts
count-period-invalid = from the first month on, at most { $max_months } months
count-month-not-over = the month is not over: only exact counts exist before its end
count-month-required = required: a month from 1970 to 2099, as year and month

## The audit log

audit-checkpoint-not-found = that node's log has no checkpoint yet, or the node does not exist
audit-copy-not-found = this node has no copy of that node's log
audit-copy-incomplete = this node lacks part of that log: retry, or ask another central node. If `dancu cluster status` reports the records as missing, restore them with `dancu audit fetch`
audit-record-not-found = there is no such record, or it has been deleted
audit-size-required = from 1
audit-size-not-covered = no checkpoint covers that size
audit-deleted-during-export = the records were deleted during the export: start at a later position
audit-limit-invalid = 1 to { $max }, or 0 for { $default }
audit-page-invalid = is not the next_page of a response
