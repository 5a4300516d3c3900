## Parts of the audit trail that were lost

audit-lost-known = the audit trail lacks records of { $nodes } { $period }; at least { $count } were lost
audit-lost-possible = the audit trail may lack records of { $nodes } { $period }; the end of the log was lost before a restore or recovery
audit-lost-between = between { $from } and { $until }
audit-lost-before = before { $until }
audit-lost-node = node { $id }
audit-lost-named-node = node { $id } ({ $name })
