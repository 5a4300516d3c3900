## Column headers

policy-column-agency = agency
policy-column-name = name

## An agency and its limits

policy-suspended = suspended: { $reason }
policy-provinces = provinces
policy-calls-per-day = calls a day
policy-gateways = gateways
policy-whole-country = the whole country
policy-no-limit = no limit
policy-guesses = failed verifications
policy-guesses-per-person = { $count } about one person in 30 days

## The labels of a policy's parts

policy-label-purposes = for the purpose
policy-label-legal-bases = legal basis
policy-label-procedures = procedure
policy-label-read = may read
policy-label-verify = may verify
policy-label-requires = verifications require
policy-label-write = may change
policy-label-credentials = only the documents
policy-label-operations = may also
policy-label-withheld = accesses are withheld
policy-label-law = by the law

## What a policy permits

policy-withheld-days = { $days } days, from the person concerned
policy-living-person = a living person with an active record
policy-every-purpose = every purpose
policy-no-basis = none stated
policy-every-basis = each
policy-all-fields = everything
policy-all-but-sensitive = everything but ethnicity, religion and blood type
policy-attribute-folded = { $attribute } (also without diacritics)
policy-attribute-variant = { $attribute } (also in other spellings)

## Operations

policy-operation-find = search people by name
policy-operation-history = read earlier versions of records
policy-operation-verify-credential = check documents
policy-operation-grant-consent = record consents of people
policy-operation-create = add people
policy-operation-update = replace whole records
policy-operation-patch = change single fields
policy-operation-birth = record births
policy-operation-death = record deaths
policy-operation-marriage = record marriages and divorces
policy-operation-move = record moves
policy-operation-correction = correct names, genders and birth dates
policy-operation-adoption = record adoptions
policy-operation-set-status = deactivate records
policy-operation-merge = merge records of the same person
policy-operation-personal-id = issue and cancel personal IDs
policy-operation-credential = issue and change documents
policy-operation-eid = change electronic identity accounts
policy-operation-statistics = read exact statistics
policy-operation-disclose-accesses = tell people who has seen their data
policy-operation-token = name people by tokens of its own
policy-operation-report = report suspected errors
policy-operation-review = review reported errors
policy-operation-approve = approve other officers' writes
policy-operation-subscribe = subscribe to verified people
policy-operation-list-residents = list a commune's residents
policy-operation-annulment = annul anything
policy-label-approval = needs approval to
policy-label-roles = for the roles
policy-open-requests = open change requests
policy-communes = communes
policy-predecessors = keeps the books of
policy-commune-renamed = { $before } is renamed { $after }
policy-commune-formed = { $after } is formed from { $before }
policy-commune-part = part of { $commune }
policy-amendment-withdrawn = withdrawn
