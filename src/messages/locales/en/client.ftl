### Errors that originate in the Rust client. Nodes never send them.

## Endpoints

client-no-endpoints = give at least one address of a node, as host:port
client-endpoint-invalid = "{ $address }" is not an address of the form host:port
client-connection-refused = nothing listens there: start the node, or name one that runs (DANCU_ENDPOINTS, --endpoints)
client-host-unknown = no host is called { $host }: correct the name, or make it known to this machine (DNS, /etc/hosts)
client-endpoints-failed = { $addresses }: { $cause }
# Joins the failures of different endpoints.
client-several-failures = { $earlier }. { $cause }

## Timeouts and unknown outcomes. `$cause` is the error of the last attempt.

client-attempt-timed-out = { $address } did not answer within { $waited_ms } ms
client-deadline-not-applied = no answer within { $deadline_ms } ms (asked { $addresses }); the last attempt said: { $cause }. Nothing was applied by this call: check that the nodes run and reach each other, then repeat it.
client-deadline-outcome-unknown = no answer within { $deadline_ms } ms (asked { $addresses }); the last attempt said: { $cause }. The write may or may not have been applied: repeat it with the same request id, that gives its answer.
client-earlier-attempt-unknown = { $cause }. An earlier attempt of this write may have been applied: repeat it with the same request id, that gives its answer
client-operation-outcome-unknown = { $cause }. It is not known whether this took effect: look at the cluster's status before repeating it.
