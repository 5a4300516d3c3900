## Nodes that do not vote. Clients send the request again to `$central_endpoints`, a list of addresses with commas between them.

node-refers = { $cause }. Send the request to a central node: { $central_endpoints }
node-may-not-administer = this node does not vote, so it may not change the cluster or its policies
node-not-assigned = this node is not assigned to write for agency { $agency }
node-share-used = this node has used its share of such requests for today
node-unknown = no node has had this name or ID
receipt-key-of-other-node = another node has registered this key
