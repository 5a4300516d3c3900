## The officer who is signed in with a certificate

frame-signed-in = Signed in: { $officer }, { $agency }
context-officer-certified = proven
context-case = case number
context-case-help = the number of the case or file, if your agency's policy requires one
terminal-other-officer = `--officer` or `DANCU_OFFICER` names a different officer than the certificate, which belongs to { $officer }
