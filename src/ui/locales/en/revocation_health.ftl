## Revocation lists that differ between nodes

health-revocation-list-missing = { $node } has no revocation list in { $setting }, but { $other } has one, so it may admit revoked certificates: copy `revoked.pem` to it
health-revocation-lists-differ = { $node } lacks a revocation list that { $other } has in { $setting }, so it may admit revoked certificates: copy the current `revoked.pem` to all nodes
