### dancu person protect

help-person-protect = Hide a person's whereabouts and contacts, or seal the record's past; --lift ends the protection
help-person-protect-hide = whereabouts: addresses, household, telephone and email. past: all earlier versions, as after an adoption
help-person-protect-decision = The decision that orders or lifts the protection
help-person-protect-until = Last day of the protection
help-person-protect-lift = Lift the protection now
protect-relatives-note = Relatives are not protected. Protect everybody who lives at the same address too, or their records reveal it.
protect-nothing-to-lift = The person has no such protection to lift. Check --hide.
protect-shortened = PROTECTION SHORTENED: it now ends on { $until }, but { $decision } ordered it until { $former }. If that is a mistake, order it again with the former date.
protect-earlier-unknown = The record could not be read, so it is unknown whether this order replaced a longer protection.
protect-children-unchanged = The change does not apply to these children, even if they inherited a protection: { $people }. Check their records.
protect-shared-events-note = A divorce, a birth or another shared event shows its office and source in the other person's record. Have a central office record such events.
protect-seal-note = The seal hides nothing in the current records of other people. Check that no record of the birth family still states this person.
