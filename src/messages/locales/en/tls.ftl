### Errors in a process's certificates and configuration. Nodes never send them. `$error` is a message of the operating system.

tls-certificate-required = it requires a certificate, and none was given: set DANCU_TLS or --tls to a certificate directory (ClientOptions::certificates in Rust)
tls-file-unreadable = cannot read { $path }: { $error }. `dancu certs issue` creates such a directory
config-file-unreadable = cannot read the configuration file { $path }: { $error }; give an existing file with --config
