## dancu support-bundle

help-bundle = Collect the status, metrics, configuration and recent logs of all nodes into a ZIP file
help-bundle-details = The file contains no personal data or secrets. The command needs an operator's certificate, and works without a quorum. Exit codes: 0 if the file covers every node, 1 if a node is missing from it, 3 if no node responds.
help-bundle-output = The file to write [default: dancu-support-TIME.zip]
bundle-complete = wrote { $file }, which covers every node
bundle-incomplete = wrote { $file }, which is INCOMPLETE: it lacks { $missing } of { $all } nodes
bundle-column-node = node
bundle-column-address = address
bundle-column-result = result
bundle-collected = collected; log lines: { $lines }
bundle-too-old = too old: its release cannot contribute to a bundle; copy its log and configuration by hand
bundle-unreachable = unreachable: { $why }
bundle-failed = failed: { $why }
bundle-other-node = another node responds at this address
