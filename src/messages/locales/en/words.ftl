### The names of API fields, enum values, roles and states. They are looked up by name at run time.

## Fields of a record, and attributes that can be verified

word-absence = absence
word-age = age
word-birth_date = birth date
word-birth_name = birth name
word-birth_place = birth place
word-birth_registration_place = birth registration place
word-blood_type = blood type
word-cancelled_personal_ids = cancelled personal ids
word-credentials = credentials
word-current_residence = current residence
word-eid_account = eid account
word-eid_level = eid level
word-email_addresses = email addresses
word-ethnicity = ethnicity
word-ethnicity_name = ethnicity name
word-extensions = extensions
word-family_name = family name
word-full_name = full name
word-gender = gender
word-given_name = given name
word-household_role = household role
word-marital_status = marital status
word-middle_name = middle name
word-nationalities = nationalities
word-nationality = nationality
word-old_id_number = old id number
word-old_id_numbers = old id numbers
word-other_name = other name
word-other_names = other names
word-permanent_residence = permanent residence
word-permanent_residence_since = permanent residence since
word-personal_id = personal id
word-phone_numbers = phone numbers
word-physical_status = physical status
word-place_of_origin = place of origin
word-relations = relations
word-religion = religion
word-residence_file_no = residence file no
word-standing = standing
word-temporary_residence = temporary residence
word-temporary_residences = temporary residences

## Values in a record

word-active = active
word-alive = alive
word-cancelled = cancelled
word-child = child
word-current = current
word-deceased = deceased
word-divorced_or_widowed = divorced or widowed
word-father = father
word-female = female
word-grandchild = grandchild
word-grandparent = grandparent
word-head = head
word-inactive = inactive
word-legal_representative = legal representative
word-locked = locked
word-male = male
word-married = married
word-merged = merged
word-missing = missing
word-mother = mother
word-never_married = never married
word-other_relative = other relative
word-parent = parent
word-permanent = permanent
word-represented = represented
word-sibling = sibling
word-spouse = spouse
word-superseded = superseded
word-temporary = temporary
word-unknown = unknown
word-unlocked = unlocked
word-unrelated = unrelated

## Credentials

word-birth_certificate = birth certificate
word-citizen_id_card = citizen id card
word-civil_servant = civil servant
word-cmnd12 = cmnd12
word-driving_licence = driving licence
word-education = education
word-expired = expired
word-health_certificate = health certificate
word-health_insurance = health insurance
word-holder_deceased = holder deceased
word-identity_card = identity card
word-identity_certificate = identity certificate
word-issue_date_required = issue date required
word-marriage_certificate = marriage certificate
word-medical_test = medical test
word-not_yet_valid = not yet valid
word-passport = passport
word-practising_certificate = practising certificate
word-reissued = reissued
word-replaced = replaced
word-replaced_issued_on = replaces the one issued on
word-residence_card = residence card
word-revoked = revoked
word-social_insurance = social insurance
word-suspended = suspended
word-tax_code = tax code
word-undetermined = undetermined
word-vaccination = vaccination
word-valid = valid
word-vehicle_registration = vehicle registration
word-work_permit = work permit

## Results of a verification

word-ambiguous = ambiguous
word-canonical = canonical
word-exact = exact
word-folded = folded
word-invalid_input = invalid input
word-match = match
word-no_match = no match
word-not_available = not available
word-not_living = not living
word-not_permitted = not permitted
word-unsupported = unsupported
word-variant = variant

## Events, operations and legal bases

word-adoption = adoption
word-birth = birth
word-consent = consent
word-contract = contract
word-correction = correction
word-court = court
word-create = create
word-credential = credential
word-death = death
word-disclose_accesses = disclose accesses
word-eid = eid
word-find = find
word-grant_consent = grant consent
word-history = history
word-law = law
word-marriage = marriage
word-merge = merge
word-move = move
word-patch = patch
word-set_status = set status
word-state_function = state function
word-statistics = statistics
word-token = token
word-update = update
word-verify_credential = verify credential
word-vital_interest = vital interest

## Plausibility warnings

word-adopter_age = adopter age
word-adopters_not_married = adopters not married
word-birth_interval = birth interval
word-dates_removed = dates removed
word-earlier_marriage = earlier marriage
word-ended_marriage = ended marriage
word-event_date = event date
word-father_replaced = father replaced
word-former_unit = former unit
word-head_leaves = head leaves
word-household_address = household address
word-later_changes = later changes
word-later_death = later death
word-later_marriage = later marriage
word-leaves_household = leaves household
word-marital_status_dropped = marital status dropped
word-marriage_recorded = marriage recorded
word-married_already = married already
word-mother_replaced = mother replaced
word-name = name
word-nationality_dropped = nationality dropped
word-no_head = no head
word-no_nationality = no nationality
word-no_residence = no residence
word-other_father = other father
word-parent_age = parent age
word-probable_duplicate = probable duplicate
word-recorded_already = recorded already
word-temporary_term = temporary term
word-values_dropped = values dropped

## Read consistency

word-as_of = as of
word-at_least = at least
word-bounded_stale = bounded stale
word-linearizable = linearizable

## Roles and states of nodes

word-candidate = candidate
word-central = central
word-follower = follower
word-leader = leader
word-learner = learner
word-out_of_service = out of service
word-provincial = provincial
word-waiting = waiting
word-unreachable = unreachable

## Other fields of requests and responses

word-address = address
word-agencies = agencies
word-agency = agency
word-calls = calls
word-card_qr = card QR text
word-change = change
word-changed = changed
word-code = code
word-consents = consents
word-country = country
word-credential_class = credential class
word-date = date
word-detail = detail
word-document = document
word-duplicate = duplicate
word-edition = edition
word-error = error
word-event = event
word-expires_on = expires on
word-failed = failed
word-family = family
word-feeds = feeds
word-fields = fields
word-flag = flag
word-from_province = from province
word-given = given
word-household = household
word-id = id
word-issued_on = issued on
word-issuing_authority = issuing authority
word-issuing_place = issuing place
word-key = key
word-kind = kind
word-legal_basis = legal basis
word-level = level
word-lock_reason = lock reason
word-merged_into = merged into
word-method = method
word-middle = middle
word-month = month
word-movers = movers
word-new_personal_id = new personal id
word-not_ready = not ready
word-note = note
word-number = number
word-officer_id = officer id
word-on = on
word-one = one
word-other = other
word-other_role = other role
word-papers = papers
word-people = people
word-person = person
word-person_status = person status
word-person_uid = person uid
word-place_code = place code
word-procedure = procedure
word-provenance = provenance
word-province = province
word-provinces = provinces
word-purpose = purpose
word-purposes = purposes
word-read = read
word-reason = reason
word-record_revision = record revision
word-refused = refused
word-require_living = require living
word-result = result
word-revision = revision
word-role = role
word-rows = rows
word-same_household = same household
word-since = since
word-source_revision = source revision
word-source_system = source system
word-state = state
word-status = status
word-status_since = status since
word-strength = strength
word-survivor = survivor
word-text = text
word-to = to
word-type = type
word-uid = uid
word-unit = unit
word-unit_code = unit code
word-unit_edition = unit edition
word-unregistered = unregistered
word-until = until
word-value = value
word-verdict = verdict
word-verify = verify
word-what = what
word-withdrawn = withdrawn
word-write = write
word-written = written

## Roles of callers

word-operator = operator
word-operators = operators
word-auditor = auditor
word-auditors = auditors

## Results of a list check

word-not_found = not found
word-unknown_token = unknown token
word-other_person = other person
word-dead_or_missing = dead or missing
word-cancelled_number = cancelled number
word-differs = differs
word-unreadable = unreadable
word-not_compared = not compared
word-same = same
word-different = different
word-not_known = not known
word-not_licensed = not licensed
word-spouse_until_death = spouse until death
word-parentage = parentage
word-unended_marriage = unended marriage
word-earlier_fact = earlier fact
word-older_than_record = older than record
word-annulled_before = annulled before
word-corrected_before = corrected before
word-act_corrected = correction
word-similar_act = similar event
word-party_registered = party has a record
word-citizen_unregistered = citizen without a record
word-former_address = former address
word-former_extent = former extent
word-ends_marriage = ends a marriage
word-number_used = not the next number
word-officer_issuer = officer's single sign-on
word-backdated_move = backdated move
