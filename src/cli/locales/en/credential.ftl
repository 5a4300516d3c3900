## dancu credential list

credential-column-today = today
credential-today-not-in-force = NOT in force: { $verdict }
credential-today-not-checked = NOT CHECKED

## dancu credential verify

credential-not-on-record = UNKNOWN: no such credential, or none with this issue date
credential-replaced = NOT in force: this document has been replaced by a later one with the same number
credential-needs-issue-date = NOT confirmed: this number has been issued more than once. Add --issued with the full issue date printed on the document
help-credential-verify-issued = The issue date printed on the document. It tells a lost card from its replacement
help-credential-verify-qr = The text of the QR code on an identity card, in place of TYPE=NUMBER. It supplies the issue date and claims about the holder
help-credential-holder = The holder, for a birth or marriage certificate whose number leads to several people
