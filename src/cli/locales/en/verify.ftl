## dancu verify

verify-no-claims = specify at least one claim, such as --name or --born: `dancu verify --help` lists them
verify-invalid-place = expected a name, a code with its edition, as in 00070@v34, or the two letters of a country
verify-not-compared = could not be compared: { $attributes }
verify-match = all claims match
verify-mismatch = NOT all claims match
verify-no-receipt = the node returned no receipt, because it runs an earlier release
verify-token = token: { $token }
verify-subscribed = subscribed as { $reference }
verify-not-subscribed = NOT subscribed
verify-only-diacritics = only diacritics, spaces or punctuation differ
verify-only-spelling = only the spelling differs
verify-precision-day = compared to the day
verify-precision-month = compared to the month
verify-precision-year = compared to the year

## dancu consent and dancu audit

consent-retry = rerun the same command: a recorded or withdrawn consent does not change
consent-in-force = it is in force now
consent-not-in-force = it is not in force now
audit-more = there are more: --limit
