# What the rules of cluster/alerts.yml do, for `promtool test rules`: run by scripts/try-alerts.
rule_files: [../cluster/alerts.yml]
evaluation_interval: 15s

tests:
  # Two nodes, all well: a leader that is confirmed, one election, room on the disks.
  - interval: 15s
    input_series:
      - {series: 'up{job="dancu",instance="a"}', values: '1x400'}
      - {series: 'up{job="dancu",instance="b"}', values: '1x400'}
      - {series: 'dancu_is_leader{job="dancu",instance="a"}', values: '1x100 0 0x299'}
      - {series: 'dancu_is_leader{job="dancu",instance="b"}', values: '0x100 0 1x299'}
      - {series: 'dancu_ready{job="dancu",instance="a"}', values: '1x400'}
      - {series: 'dancu_staleness_bound_seconds{job="dancu",instance="a"}', values: '0.1x400'}
      - {series: 'dancu_staleness_bound_seconds{job="dancu",instance="b"}', values: '0.1x100 3 0.1x299'}
      - {series: 'dancu_leader_changes_total{job="dancu",instance="a"}', values: '1x100 2x300'}
      - {series: 'dancu_disk_free_bytes{job="dancu",instance="a"}', values: '50x400'}
      - {series: 'dancu_disk_size_bytes{job="dancu",instance="a"}', values: '100x400'}
      - {series: 'dancu_certificate_expires_seconds{job="dancu",instance="a",listener="peers"}', values: '5184000x400'}
      - {series: 'dancu_authority_expires_seconds{job="dancu",instance="a",listener="peers"}', values: '315360000x400'}
      - {series: 'dancu_process_cpu_seconds_total{job="dancu",instance="a"}', values: '0+1x200 0+1x199'}
      - {series: 'dancu_audit_closed{job="dancu",instance="a"}', values: '0x400'}
      - {series: 'dancu_stalled_seconds{job="dancu",instance="a",cause="log_disk"}', values: '0x100 3 0x299'}
      - {series: 'dancu_recovery_unconfirmed{job="dancu",instance="a"}', values: '0x400'}
      - {series: 'dancu_backup_newest_seconds{job="dancu",instance="a"}', values: '0+15x400'}
      - {series: 'dancu_backup_newest_seconds{job="dancu",instance="b"}', values: '0x400'}
      - {series: 'dancu_backup_gaps_total{job="dancu",instance="a"}', values: '0x400'}
      - {series: 'dancu_nodes_left_behind_total{job="dancu",instance="a"}', values: '0x400'}
      - {series: 'dancu_overloaded_total{job="dancu",instance="a"}', values: '0+1x400'}
      - {series: 'dancu_grpc_requests_total{job="dancu",instance="a",code="OK"}', values: '0+1000x400'}
      - {series: 'dancu_clock_seconds{job="dancu",instance="a"}', values: '0+15x400'}
      - {series: 'dancu_clock_seconds{job="dancu",instance="b"}', values: '1+15x400'}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 26m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 60m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 95m, exp_samples: []}

  # Everything is wrong.
  - interval: 15s
    input_series:
      - {series: 'up{job="dancu",instance="a"}', values: '1x400'}
      - {series: 'up{job="dancu",instance="b"}', values: '0x400'}
      - {series: 'dancu_is_leader{job="dancu",instance="a"}', values: '0x400'}
      - {series: 'dancu_ready{job="dancu",instance="a"}', values: '0x400'}
      - {series: 'dancu_staleness_bound_seconds{job="dancu",instance="a"}', values: '15+15x400'}
      - {series: 'dancu_leader_changes_total{job="dancu",instance="a"}', values: '0+1x400'}
      - {series: 'dancu_disk_free_bytes{job="dancu",instance="a"}', values: '4x400'}
      - {series: 'dancu_disk_size_bytes{job="dancu",instance="a"}', values: '100x400'}
      - {series: 'dancu_certificate_expires_seconds{job="dancu",instance="a",listener="peers"}', values: '86400x400'}
      - {series: 'dancu_authority_expires_seconds{job="dancu",instance="a",listener="peers"}', values: '864000x400'}
      - {series: 'dancu_process_cpu_seconds_total{job="dancu",instance="a"}', values: '0+1x20 0+1x20 0+1x20 0+1x20 0+1x20 0+1x295'}
      - {series: 'dancu_audit_closed{job="dancu",instance="a"}', values: '1x400'}
      - {series: 'dancu_stalled_seconds{job="dancu",instance="a",cause="log_disk"}', values: '0+15x400'}
      - {series: 'dancu_stalled_seconds{job="dancu",instance="a",cause="commit"}', values: '0+15x400'}
      - {series: 'dancu_stalled_seconds{job="dancu",instance="c",cause="inbound"}', values: '0+15x400'}
      - {series: 'dancu_recovery_unconfirmed{job="dancu",instance="a"}', values: '1x400'}
      - {series: 'dancu_backup_newest_seconds{job="dancu",instance="a"}', values: '1x400'}
      - {series: 'dancu_backup_gaps_total{job="dancu",instance="a"}', values: '0+1x400'}
      - {series: 'dancu_backup_drill_failed{job="dancu",instance="a"}', values: '1x400'}
      - {series: 'dancu_nodes_left_behind_total{job="dancu",instance="a"}', values: '0+1x400'}
      - {series: 'dancu_overloaded_total{job="dancu",instance="a"}', values: '0+100x400'}
      - {series: 'dancu_grpc_requests_total{job="dancu",instance="a",code="OK"}', values: '0+1000x400'}
      - {series: 'dancu_clock_seconds{job="dancu",instance="a"}', values: '0+15x400'}
      - {series: 'dancu_clock_seconds{job="dancu",instance="c"}', values: '7+15x400'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 26m
        exp_samples:
          - {labels: '{alertname="DancuAgenciesRefused"}', value: 1}
          - {labels: '{alertname="DancuAuditClosed"}', value: 1}
          - {labels: '{alertname="DancuBackupBehind"}', value: 1}
          - {labels: '{alertname="DancuBackupDrillFailed"}', value: 1}
          - {labels: '{alertname="DancuBackupGap"}', value: 1}
          - {labels: '{alertname="DancuCertificateNearlyEnded"}', value: 1}
          - {labels: '{alertname="DancuClocksDiffer"}', value: 1}
          - {labels: '{alertname="DancuDiskFills"}', value: 1}
          - {labels: '{alertname="DancuDiskNearlyFull"}', value: 1}
          - {labels: '{alertname="DancuDiskStalled"}', value: 1}
          - {labels: '{alertname="DancuLeaderChanges"}', value: 1}
          - {labels: '{alertname="DancuNoLeader"}', value: 1}
          - {labels: '{alertname="DancuNoMajority"}', value: 1}
          - {labels: '{alertname="DancuNodeDown"}', value: 1}
          - {labels: '{alertname="DancuNodeHalfConnected"}', value: 1}
          - {labels: '{alertname="DancuNothingCommitted"}', value: 1}
          - {labels: '{alertname="DancuNodeLeftBehind"}', value: 1}
          - {labels: '{alertname="DancuNodeNotReady"}', value: 1}
          - {labels: '{alertname="DancuNodeRestarts"}', value: 1}
          - {labels: '{alertname="DancuNodeStale"}', value: 1}
          - {labels: '{alertname="DancuOverloaded"}', value: 1}
      - expr: count(ALERTS{alertstate="firing",alertname=~"DancuCertificateEnds|DancuAuthorityEnds"})
        eval_time: 70m
        exp_samples: [{labels: '{}', value: 2}]

  # No node answers at all.
  - interval: 15s
    input_series:
      - {series: 'up{job="dancu",instance="a"}', values: '0x40'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{alertname="DancuNoLeader"}', value: 1}]
