### Protections of people at risk.

protected-whereabouts = PROTECTED until { $until } by { $decision }: do not disclose this person's addresses, household or contacts.
protected-past = SEALED until { $until } by { $decision }: do not disclose this person's earlier names, parents or other earlier data.

policy-operation-protect = order and lift protections
policy-operation-see-protected = see the hidden data of protected people
