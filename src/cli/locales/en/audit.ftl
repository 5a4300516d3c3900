## dancu audit verify

audit-needs-master-key = the audit log in { $path } is encrypted: specify the master key of its node with --master-key, or the configuration of that node with --config. A file from `dancu audit export` needs no key
audit-needs-keyring = the audit log in { $path } is encrypted, and its keys are missing: the log must be in DATA/audit/ID, and the file `keyring` of its node in DATA

## dancu audit find

audit-filter-unknown = this node runs an earlier release, which does not support --writes or --through-protection: ask an upgraded central node
audit-method-unknown = --method: the API has no method "{ $method }". Give a name such as `Verify` or `PopulationRegistry/ReadPerson`
audit-method-ambiguous = --method: several services have a method "{ $method }". Give one of these: { $methods }
audit-agency-respelled = --by-agency: searched for the agency { $agency }
audit-name-reused = this covers only node { $id }. Node { $other } was also named { $name }: select its log by that ID
audit-agency-unknown = nothing was found, but no agency has the ID "{ $agency }": check --by-agency, unless it is a gateway that has made no calls
audit-period-empty = nothing can be found, because --from is not before --until
audit-officer-unmatched = nothing was found for the officer "{ $officer }". --by-officer must be exactly the staff ID, without the name, or exactly the text that the requests stated
audit-via-unknown = this node runs an earlier release, which cannot search with --via
audit-unattributed = NOT LISTED: writes whose records name no node, as before cluster version 6: { $count }
audit-via-several = the nodes { $ids } have all had this name: give --via an ID to list only one of them
