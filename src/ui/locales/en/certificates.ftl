### Advice about certificates from an existing PKI. `$setting` is client_tls or peer_tls, and `$name` is a CA's distinguished name.

expiry-of-certificate = the certificate in { $setting } is valid only until { $date }: get a new one from your CA, and copy it to the node
expiry-of-intermediate = the intermediate CA "{ $name }" in { $setting } is valid only until { $date }: get a certificate with a renewed chain from your CA, and copy it to the node
expiry-of-root = the trusted CA "{ $name }" in { $setting } is valid only until { $date }: have all nodes and clients trust its successor, then reissue the certificates
expiry-of-revocation-list = the revocation list of "{ $name }" in { $setting } has been out of date since { $date }: copy the CA's current list to `revoked.pem`

## Problems with any certificate directory. `$reason` is the node's own text.

certificate-files-rejected = the changed files in { $setting } have not taken effect: { $reason }
certificate-files-problem = connections that use { $setting } fail: { $reason }
