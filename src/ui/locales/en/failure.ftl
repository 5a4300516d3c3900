## Files and input

file-unreadable = cannot read { $path }: { $error }
file-unwritable = cannot write { $path }: { $error }
output-unwritable = cannot write the output: { $error }
input-malformed-field = { $field }: { $cause }
file-unwritable-target = cannot write to { $path }: { $error }
