## The help of options that many commands share

help-connection = Connection
help-endpoints = Client addresses (host:port) of one or more nodes, separated by commas; if one fails, the next is tried
help-timeout = Timeout of a call in seconds, including retries
help-agency = The calling agency [default: the agency of the certificate]
help-officer = The officer on whose behalf the call is made
help-purpose = The purpose of the call, as named in the agency's policies
help-basis = The legal basis of the call
help-in-procedure = Code of the administrative procedure to which the call belongs
help-consent = Id of the consent on which the call relies, with the basis "consent"
help-tls = Directory of the certificate to use: an agency's, or an operator's or auditor's for their commands
help-operator-tls = Directory of an operator's certificate, used for commands about the cluster
help-server-name = The name for which a node's certificate must be valid, instead of the endpoint's host. Through a tunnel, use nodes.dancu
help-auditor-tls = Directory of an auditor's certificate, used for commands about the audit trail
help-consistency = linearizable, at-least=REVISION, stale=MILLISECONDS, as-of=REVISION or as-of=TIME, for example 2026-01-31 or 2026-01-31T10:00
help-unit-edition = Convert addresses to this edition of administrative units, where it has exactly one unit for them
help-id = A personal ID, a CMND number, a token, uid=NUMBER, the QR text of an identity card, or a document such as driving_licence=790123456789
help-old-id = CMND number, 9 digits
help-uid = The registry's internal id
help-credential = A document as TYPE=NUMBER, for example driving_licence=790123456789
