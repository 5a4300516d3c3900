## Around the help of every command

help-usage = Usage
help-options-placeholder = [OPTIONS]
help-command-placeholder = COMMAND
help-commands = Commands
help-arguments = Arguments
help-options = Options
help-claims = Claims, at least one
help-group-register = The registry
help-default = [default: { $value }]
help-environment = [env: { $assignment }]
help-help-option = Print help: -h in short, --help in full
help-version-option = Print version
help-help-command = Print the help of a command

## Invalid command lines. English readers get clap's own messages instead of these

usage-error = error
usage-missing-arguments = these are missing: { $arguments }
usage-missing-command = '{ $command }' needs a command
usage-unknown-command = there is no command '{ $command }'
usage-unknown-argument = there is no argument or option '{ $argument }'
usage-missing-value = '{ $argument }' needs a value
usage-invalid-value = the value '{ $value }' is not valid for '{ $argument }'
usage-repeated = '{ $argument }' may be given only once
usage-conflict = '{ $argument }' cannot be used with { $other }
usage-other-options = the other options
usage-not-unicode = the command line is not UTF-8
usage-malformed = '{ $argument }' is not written as its usage says
usage-possible-values = possible are: { $values }
usage-similar = did you mean { $similar }?
usage-escape = to give it as a value, write { $escaped }
usage-see-help = For more, try { $option }.
