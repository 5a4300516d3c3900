## Subscriptions

subscriptions-not-by-consent = a feed of subscriptions cannot rely on consent: a feed with this legal basis already has only the people who consented
feed-without-subscriptions = this feed takes no subscriptions: an operator must set `max_subscriptions`
subscription-period = must be a day from today to { $years } years from now
subscription-needs-name = must include the full name, unless the key is a token
subscription-not-confirmed = the person was not confirmed: the verification says why
subscription-reference-taken = this reference belongs to another person: unsubscribe it first, or choose another one
subscription-limit = the feed has its maximum of { $max } subscriptions
subscription-person-limit = the feed has its maximum of { $max } references to this person
word-subscribe = subscribe
subscription-not-renewable = no subscription with this reference is in effect, so the person must be verified again
