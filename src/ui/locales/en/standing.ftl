## A person's standing

standing-deceased = DECEASED: this person has died
standing-missing = MISSING: this person has been declared missing
standing-inactive = INACTIVE: this person's record has been deactivated
standing-not-checked = NOT CHECKED: the node runs an earlier release, and did not report whether this person is alive
standing-living-required = the verification FAILS: the agency's policy requires a living person with an active record
standing-id-canceled = CANCELED: the request has a personal ID that has been canceled
standing-active-id-required = the verification FAILS: the agency's policy does not accept a canceled personal ID
