### Rejections by access control, and of changes to agencies, policies, consents and feeds.

## Agencies and purposes

agency-not-licensed = no agency has this ID: an operator adds it with "dancu policy apply"
agency-not-found = no agency has this ID
agency-is-suspended = the agency is suspended: it can neither read nor write until an operator resumes it
# $cause is one of the seven messages below.
uncovered-call = { $cause }: `dancu policy explain` shows what each covers
uncovered-no-policy = this agency has no policy
uncovered-purpose-missing = the call states no purpose, which every policy of this agency needs
uncovered-purpose = no policy of this agency covers this purpose
uncovered-legal-basis-missing = the call states no legal basis, which the agency's policies for this purpose need
uncovered-legal-basis = no policy of this agency covers this purpose on this legal basis
uncovered-procedure-missing = the call names no procedure, which the agency's policies for this purpose need
uncovered-procedure = no policy of this agency covers this purpose in this procedure

## Permissions. $cause is one of the messages `denied-because-*`, which ends the sentence.

denied-read = the agency's policies do not let it read { $field } { $cause }
denied-write = the agency's policies do not let it write { $field } { $cause }
denied-verify = the agency's policies do not let it verify { $attribute } { $cause }
denied-verify-all = the agency's policies let it verify none of these attributes { $cause }
denied-whole-record = a whole record holds { $field }, which the agency's policies do not let it read { $cause }. ReadPersonAttributes reads the permitted fields
denied-operation = the agency's policies do not permit { $operation } { $cause }
denied-credential-type = the agency's policies do not cover documents of the kind { $credential_type } { $cause }
denied-because-purpose = for this purpose
denied-because-consent = with this consent
denied-because-legal-basis = on this legal basis: context.legal_basis must be one that its policy is for
denied-because-procedure = without the procedure that its policy is for: name it in context.procedure_code
# Replaces the reason for a rejected write if the agency may not know it.
denied-rejection-reason = this write conflicts with the registry. The reason is shown only to agencies that may read { $fields }, which this one may not for this purpose. The rejection is recorded for these people and counts as a failed verification attempt about them

## Tokens

token-uid-not-allowed = the agency knows people by tokens, and names nobody by uid
token-not-found = not a token of this agency: it is mistyped, belongs to another agency, or was issued under a permission that has ended

## Consents

consent-required = is required
consent-id-required = a call on the basis of CONSENT names the consent
consent-not-found = there is no such consent for this agency
consent-not-visible = there is no such consent that this agency may see
consent-not-in-force = the consent was withdrawn, or does not hold at this time
consent-other-purpose = the consent was not given for this purpose
consent-other-person = the consent that the call relies on is not this person's
consent-id-taken = this id was used for another consent: a consent is not changed, withdraw it and record a new one
consent-key-of-duplicate = this identifier belongs to a record that was merged into another, so the consent would cover the wrong person if the merge were annulled. Check that both records describe this person, then use the personal ID or uid of the surviving record
consent-wildcard-purpose = nobody consents to every purpose: name it
consent-period = later than from_ms, by ten years at most

## Changes to policies. In `policy-invalid-*`, $cause says what is wrong with one item of several.

policy-invalid-procedure = procedure { $procedure_code }: { $cause }
policy-invalid-policy = policy { $policy }: { $cause }
policy-invalid-agency = agency { $agency_id }: { $cause }
policy-item-required = name an agency, a procedure or a policy
policy-not-found = there is no policy of this name: put it first
policy-in-use = agency { $agency_id } has the policy { $policy }: take it away first
policy-name-format = a to z, 0 to 9, "-" and "." only
policy-province-format = 2 digits of a province of the edition of 1 July 2025
policy-wildcard-not-alone = "*" stands alone, for every purpose
policy-strength-values = CANONICAL, VARIANT or FOLDED
policy-sensitive-not-declared = is sensitive: a policy that permits it says so by "sensitive"
guesses-person-repeated = each person once

## Feeds

feed-limit = an agency has at most { $max } feeds
feed-no-province = the agency may look into none of the provinces of the feed
feed-needs-uids = the agency knows people by tokens, and feeds name them by uid

## The purposes of the built-in procedures in domain/data/procedures.json, which is the source of their English text.

procedure-purpose-death = registering a death
procedure-purpose-marriage = registering a marriage
procedure-purpose-birth = registering a birth: what is read of a parent
procedure-purpose-tax = registering a taxpayer or a household business
procedure-purpose-temporary-residence = registering a temporary residence
procedure-purpose-driving-licence = exchanging a driving licence
procedure-purpose-permanent-residence = registering a permanent residence and confirming a household
procedure-purpose-land = registering land and the house on it
procedure-purpose-insurance = joining social and health insurance
procedure-purpose-bank-account = opening a bank account: knowing the customer
