## Officers, and what a policy requires of them

help-case = Number of the case or file to which the call belongs
officer-proven = { $officer } (proven)
officer-stated = { $officer } (stated)
policy-label-calls-need = calls need
policy-needs-officer = an officer's own certificate
policy-needs-case = a case number
policy-label-officer-limit = one officer may read
policy-people-per-day = { $count } { $count ->
        [1] person
       *[other] people
    } a day
