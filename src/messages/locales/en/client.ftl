### Errors that originate in the Rust client. Nodes never send them.

## Endpoints

client-no-endpoints = give at least one address of a node, as host:port
client-endpoint-invalid = "{ $address }" is not an address of the form host:port
client-connection-refused = nothing listens there: start the node, or specify one that is running (DANCU_ENDPOINTS, --endpoints)
client-host-unknown = cannot resolve the host { $host }: correct the name, or make it known to this machine (DNS, /etc/hosts)
client-endpoints-failed = { $addresses }: { $cause }
# Joins the failures of different endpoints.
client-several-failures = { $earlier }. { $cause }

## Timeouts and unknown outcomes. `$cause` is the error of the last attempt.

client-attempt-timed-out = { $address } did not respond within { $waited_ms } ms
client-deadline-not-applied = no response within { $deadline_ms } ms (tried { $addresses }); the last attempt failed with: { $cause }. Nothing was applied by this call: check that the nodes run and reach each other, then retry.
client-deadline-outcome-unknown = no response within { $deadline_ms } ms (tried { $addresses }); the last attempt failed with: { $cause }. The write may or may not have been applied: retry with the same request id to learn its outcome.
client-earlier-attempt-unknown = { $cause }. An earlier attempt of this write may have been applied: retry with the same request id to learn its outcome
client-operation-outcome-unknown = { $cause }. It is not known whether this took effect: check the cluster's status before retrying.
