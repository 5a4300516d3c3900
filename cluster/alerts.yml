# Alert rules for Prometheus. Scrape each cluster as a separate job, whose name begins with "dancu":
#
#   rule_files: [alerts.yml]
#   scrape_configs:
#     - job_name: dancu
#       static_configs: [{targets: ["central-1.dancu.example:7003", "central-2.dancu.example:7003"]}]
#
# Severity "page" needs immediate action: calls fail, or will within hours. "ticket" can wait until the next morning. The remedies
# are in docs/troubleshooting.md. scripts/try-alerts tests the rules.
groups:
  - name: dancu
    rules:
      # An election takes about a second. Without a leader for longer, nothing can be written, and only stale reads are answered.
      # A job without any node that answers has no leader either.
      - alert: DancuNoLeader
        expr: (sum by (job) (dancu_is_leader) or 0 * count by (job) (up{job=~"dancu.*"})) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: No node leads, so nothing can be written
          description: Start the central nodes that are down. Their logs explain why no leader is elected.

      # A leader confirms its leadership with a majority several times a second. After ten seconds without it, nodes are no longer ready.
      - alert: DancuNoMajority
        expr: min by (job) (dancu_staleness_bound_seconds) > 10
        for: 30s
        labels: {severity: page}
        annotations:
          summary: No majority of the central nodes confirms the leader
          description: Nothing can be written. Start the central nodes that are down, or repair the network between them.

      # A stalled leader is replaced within seconds. If the stall lasts, no healthy majority is left.
      - alert: DancuNothingCommitted
        expr: max by (job) (dancu_stalled_seconds{cause="commit"}) > 20
        labels: {severity: page}
        annotations:
          summary: The leader commits no writes
          description: dancu cluster status names the stalled nodes. Check their disks, and the network between the central nodes.

      - alert: DancuDiskStalled
        expr: max by (job, instance) (dancu_stalled_seconds{cause=~".*_disk"}) > 20
        labels: {severity: page}
        annotations:
          summary: "The disk of {{ $labels.instance }} is stalled"
          description: The node continues automatically once its disk responds. If the disk is lost, replace the node.

      # The node answers Prometheus, but either it does not reach the leader or the other nodes cannot connect to it.
      - alert: DancuNodeHalfConnected
        expr: max by (job, instance) (dancu_stalled_seconds{cause=~"leader|inbound"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Writes sent to {{ $labels.instance }} may fail"
          description: /readyz/writes at that address returns the reason. Check firewalls between the peer ports.

      # Until an operator has confirmed a recovery or a restore, every call of an agency is refused.
      - alert: DancuAgenciesRefused
        expr: max by (job) (dancu_recovery_unconfirmed) == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: Agencies are refused after a recovery
          description: dancu recover confirm shows the lost changes, and admits agencies again.

      # The others continue. With three central nodes, one more failure stops all writes.
      - alert: DancuNodeDown
        expr: up{job=~"dancu.*"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Start it, or repair the network. It catches up automatically.

      # A restarted node is ready within seconds, unless it lacks many changes.
      - alert: DancuNodeNotReady
        expr: dancu_ready == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} answers no linearizable calls"
          description: /readyz at that address returns the reason.

      # A service manager restarts a node after a fault. Only repeated failures need attention.
      - alert: DancuNodeRestarts
        expr: resets(dancu_process_cpu_seconds_total[30m]) > 2
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} was started {{ $value }} times within half an hour"
          description: The ERROR lines of its log have the reason.

      # The leader decides for all nodes, and the others check some decisions. A difference means a defect of dancu or a faulty machine.
      - alert: DancuDecisionsDiffer
        expr: increase(dancu_decisions_differ_total[1h]) > 0
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} decided a write differently from the leader"
          description: Compare `dancu cluster status` on all nodes. If one differs, remove it, empty its folder and add it again.

      # Each election interrupts writes for about a second. Frequent ones have a cause, such as a slow disk, network or machine.
      - alert: DancuLeaderChanges
        expr: max by (job) (increase(dancu_leader_changes_total[1h])) > 5
        labels: {severity: ticket}
        annotations:
          summary: The leader changed {{ $value | humanize }} times within an hour

      # `dancu cluster status` warns at the same limit, unless storage.low_disk_percent is set.
      - alert: DancuDiskFills
        expr: dancu_disk_free_bytes / dancu_disk_size_bytes < 0.1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          description: Free some space, or use a larger disk. A node with a full disk goes out of service.

      # All nodes have the same data, so their disks fill at the same time, and soon all nodes would stop.
      - alert: DancuDiskNearlyFull
        expr: dancu_disk_free_bytes / dancu_disk_size_bytes < 0.05
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          description: Free some space now. A node with a full disk goes out of service.

      # `dancu certs renew` renews certificates that expire within 60 days, and nodes log warnings from 30 days on. This alert follows if
      # both were ignored.
      - alert: DancuCertificateEnds
        expr: (dancu_certificate_expires_seconds - time()) / 86400 < 21
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The certificate for {{ $labels.listener }} of {{ $labels.instance }} expires in {{ $value | humanize }} days"
          description: Run dancu certs renew, then copy the files. The node loads them automatically.

      - alert: DancuCertificateNearlyEnded
        expr: (dancu_certificate_expires_seconds - time()) / 86400 < 2
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "The certificate for {{ $labels.listener }} of {{ $labels.instance }} expires in {{ $value | humanize }} days"
          description: Afterwards no connection to the node is possible. Run dancu certs renew, then copy the files.

      # Replacing an authority takes three steps, each with files for all nodes and clients. Nodes log warnings from 180 days on too.
      - alert: DancuAuthorityEnds
        expr: (dancu_authority_expires_seconds - time()) / 86400 < 180
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The authority of {{ $labels.listener }} expires in {{ $value | humanize }} days"
          description: Start with dancu certs replace-authority announce.

      # Such a node still answers BOUNDED_STALE reads, but does not receive suspensions of agencies and withdrawals of consents.
      - alert: DancuNodeStale
        expr: dancu_staleness_bound_seconds > 900
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has been disconnected from the leader for {{ $value | humanizeDuration }}"
          description: Repair its network to the central nodes. If it must not continue with old policies, stop it.

      # A node that lacks more than the leader keeps for it (raft.catch_up_mb) restarts with a new snapshot, possibly again and again.
      - alert: DancuNodeLeftBehind
        expr: increase(dancu_nodes_left_behind_total[6h]) > 1
        labels: {severity: ticket}
        annotations:
          summary: A node was too slow to catch up, {{ $value | humanize }} times within six hours
          description: Raise raft.catch_up_mb on the central nodes, or improve the connection to the lagging node.

      # A working consumer is a few revisions behind. A persistent backlog means that it cannot store the changes fast enough.
      - alert: DancuFeedBehind
        expr: dancu_feed_behind_revisions > 100000
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "The consumer of the feed {{ $labels.feed }} is {{ $value | humanize }} revisions behind"
          description: No change is lost. The agency must store changes faster, or reduce the feed.

      # The node then answers no reads at all. After a full disk it recovers automatically once there is space.
      - alert: DancuAuditClosed
        expr: dancu_audit_closed == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot record accesses and answers no reads"
          description: Its log has the file and the error.

      # If all disks failed now, later writes would be lost. The metric is 0 on nodes that write no backup.
      - alert: DancuBackupBehind
        expr: time() - (dancu_backup_newest_seconds > 0) > 60
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has written nothing to the backup for {{ $value | humanizeDuration }}"
          description: Its log has the error. It continues automatically once the location accepts objects again.

      - alert: DancuBackupGap
        expr: increase(dancu_backup_gaps_total[1d]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "The backup by {{ $labels.instance }} has a gap: some instants of the last day cannot be restored"
          description: Log entries were purged before they were archived. Check the connection to the backup, or raise raft.catch_up_mb on that node.

      - alert: DancuBackupDrillFailed
        expr: dancu_backup_drill_failed == 1
        labels: {severity: ticket}
        annotations:
          summary: "The last drill of the backup by {{ $labels.instance }} failed"
          description: dancu backup status has the reason. The node writes a new base; run the drill again after that.

      # The first base of a large register takes hours, and longer on a slow line.
      - alert: DancuBackupIncomplete
        expr: dancu_backup_incomplete == 1
        for: 1d
        labels: {severity: ticket}
        annotations:
          summary: "The newest changes in the backup by {{ $labels.instance }} cannot be restored"
          description: No base was completed for a day. `dancu cluster status` has the reason.

      # Clients retry after the requested time, so short peaks are harmless. One call in twenty for ten minutes is not a short peak.
      - alert: DancuOverloaded
        expr: |
          sum by (job, instance) (rate(dancu_overloaded_total[5m]))
            / sum by (job, instance) (rate(dancu_grpc_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanizePercentage }} of its calls"
          description: Spread clients over more nodes, or find the agency with the most calls.

      # If the leader's clock is ten seconds off, the median of the voters' clocks is used. With NTP clocks differ by milliseconds.
      - alert: DancuClocksDiffer
        expr: |
          max by (job) (dancu_clock_seconds - timestamp(dancu_clock_seconds))
            - min by (job) (dancu_clock_seconds - timestamp(dancu_clock_seconds)) > 5
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The clocks of the nodes are {{ $value | humanizeDuration }} apart
          description: Repair NTP. `dancu_clock_seconds - timestamp(dancu_clock_seconds)` shows the wrong clock.
