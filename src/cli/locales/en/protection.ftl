### dancu person protect

help-person-protect = Hide a person's whereabouts and contacts, or seal the record's past; --lift ends the protection
help-person-protect-hide = whereabouts: addresses, household, telephone and email. past: all earlier versions, as after an adoption
help-person-protect-decision = The decision that orders or lifts the protection
help-person-protect-until = Last day of the protection
help-person-protect-lift = Lift the protection now
protect-relatives-note = Relatives are not protected. Protect everybody who lives at the same address too, or their records reveal it.
protect-nothing-to-lift = The person has no such protection to lift. Check --hide.
