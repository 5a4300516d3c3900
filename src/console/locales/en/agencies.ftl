## Table of agencies

agencies-unknown-id = No agency has this id.
agencies-count = { $count } agencies, { $suspended } suspended
agencies-search = Search
agencies-search-help = name, ID or policy
agencies-no-match = No agency matches.
agencies-more = { $count } further agencies are not shown: search for them.
agencies-refusals-need-auditor = Only auditors see refusals. With an auditor's certificate they are shown here; on the command line:
agencies-refusals-unavailable = Refusals are missing here: the nodes did not respond in time.
agencies-no-refusals = Among the newest accesses, none was refused.
agencies-refusals-since = Refusals are counted since { $time }.
agencies-feeds-unavailable = Feeds are missing here: the nodes did not respond in time.
agencies-purposes = purposes
agencies-provinces = provinces
agencies-feeds = feeds
agencies-state = state
agencies-many-guesses = many failed verifications
agencies-many-refusals = many refusals
agencies-suspended = access suspended

## Page of one agency

agency-back = All agencies
agency-id = id
agency-suspended = This agency is suspended: it can neither read nor write. The reason: { $reason }
agency-limits = Limits
agency-calls = Calls and refusals
agency-licences = Policies
agency-no-licence = This agency has no policy: every call is refused.
agency-suspend = Suspend the agency
agency-suspend-hint = It can then neither read nor write, at any node:
agency-calls-need-auditor = Calls are in the audit trail, which only auditors read:
agency-refusals = { $count } calls were refused recently, { $guesses } of them because of too many failed verification attempts about a person.
agency-count-calls = Count the calls of the last seven days
agency-no-feed = This agency has no copy of the data.
agency-feed-purpose = for the purpose
agency-feed-legal-basis = legal basis
agency-feed-fields = receives
