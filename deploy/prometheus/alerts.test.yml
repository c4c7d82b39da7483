# Tests for the alerts. Run `promtool test rules alerts.test.yml` or `make suite NAME=monitoring`.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  # 1,000 records per minute are written. `stuck` has a member but commits nothing. The members of `died` are gone after fifteen minutes.
  # `slow` lags but commits. `left` has had no members for a long time. `done` has read everything. The coordinator of `done` is not the
  # partition's leader, and it moves after twenty minutes.
  - interval: 1m
    input_series:
      - series: 'kafka_topic_partition_current_offset{instance="a",topic="orders",partition="0"}'
        values: '0+1000x60'
      - series: 'kafka_topic_partition_current_offset{instance="a",topic="quiet",partition="0"}'
        values: '500x60'
      - series: 'kafka_consumergroup_current_offset{instance="b",consumergroup="stuck",topic="orders",partition="0"}'
        values: '10x19 _x41'
      - series: 'kafka_consumergroup_current_offset{instance="c",consumergroup="stuck",topic="orders",partition="0"}'
        values: '_x20 10x40'
      - series: 'kafka_consumergroup_current_offset{instance="b",consumergroup="slow",topic="orders",partition="0"}'
        values: '0+500x60'
      - series: 'kafka_consumergroup_current_offset{instance="b",consumergroup="left",topic="orders",partition="0"}'
        values: '10x60'
      - series: 'kafka_consumergroup_current_offset{instance="b",consumergroup="done",topic="quiet",partition="0"}'
        values: '500x60'
      - series: 'kafka_consumergroup_members{instance="b",consumergroup="stuck"}'
        values: '1x19 _x41'
      - series: 'kafka_consumergroup_members{instance="c",consumergroup="stuck"}'
        values: '_x20 1x40'
      - series: 'kafka_consumergroup_current_offset{instance="b",consumergroup="died",topic="orders",partition="0"}'
        values: '0+1000x15 15000x45'
      - series: 'kafka_consumergroup_members{instance="b",consumergroup="died"}'
        values: '2x15 0x45'
      - series: 'kafka_consumergroup_members{instance="b",consumergroup="slow"}'
        values: '1x60'
      - series: 'kafka_consumergroup_members{instance="b",consumergroup="left"}'
        values: '0x60'
      - series: 'kafka_consumergroup_members{instance="b",consumergroup="done"}'
        values: '1x60'
    alert_rule_test:
      - eval_time: 12m
        alertname: TidemarkGroupStalled
        exp_alerts: []
      - eval_time: 30m
        alertname: TidemarkGroupStalled
        exp_alerts:
          - exp_labels: { consumergroup: died, topic: orders, severity: warning }
            exp_annotations:
              summary: 'group died has 15000 records of orders to read and commits nothing'
              description: 'Its members have stopped, hang, or fail on the same record again and again. `tidemark group explain` shows which. A group that was stopped on purpose is reported for an hour.'
          - exp_labels: { consumergroup: stuck, topic: orders, severity: warning }
            exp_annotations:
              summary: 'group stuck has 29990 records of orders to read and commits nothing'
              description: 'Its members have stopped, hang, or fail on the same record again and again. `tidemark group explain` shows which. A group that was stopped on purpose is reported for an hour.'
  # One group that rebalances again and again, and one whose rebalance finishes.
  - interval: 1m
    input_series:
      - series: 'tidemark_group_state{instance="a",consumergroup="restless",state="PreparingRebalance"}'
        values: '1 stale 1 stale 1 1 stale 1 stale 1 stale 1 stale 1 stale 1'
      - series: 'tidemark_group_state{instance="a",consumergroup="restless",state="CompletingRebalance"}'
        values: '_ 1 stale 1 stale _ 1 stale 1 stale 1 stale 1 stale 1 stale'
      - series: 'tidemark_group_state{instance="a",consumergroup="calm",state="PreparingRebalance"}'
        values: '1x2 stale'
      - series: 'tidemark_group_state{instance="a",consumergroup="calm",state="Stable"}'
        values: '_x2 1x20'
    alert_rule_test:
      - eval_time: 14m
        alertname: TidemarkGroupRebalancing
        exp_alerts:
          - exp_labels: { consumergroup: restless, severity: warning }
            exp_annotations:
              summary: 'group restless rebalances and does not come to an end'
              description: 'Members come and go, or exceed max.poll.interval.ms. `tidemark group describe` says why it last rebalanced.'
  # Broker a has lasting problems with the object store, and broker b short ones.
  - interval: 1m
    input_series:
      - series: 'tidemark_remote_upload_overdue_partitions{instance="a"}'
        values: '0 3x10'
      - series: 'tidemark_remote_upload_overdue_partitions{instance="b"}'
        values: '0x6 3 3 0'
      - series: 'tidemark_remote_read_errors_total{instance="a",reason="missing"}'
        values: '0+60x10'
      - series: 'tidemark_remote_read_errors_total{instance="b",reason="missing"}'
        values: '0x6 1x4'
      - series: 'tidemark_remote_missing_objects{instance="a"}'
        values: '0 2x10'
      - series: 'tidemark_remote_missing_objects{instance="b"}'
        values: '0x6 2 2 0'
      - series: 'tidemark_remote_conflict_partitions{instance="a"}'
        values: '0 2x10'
      - series: 'tidemark_remote_conflict_partitions{instance="b"}'
        values: '0x6 2 2 0'
    alert_rule_test:
      - eval_time: 8m
        alertname: TidemarkRemoteObjectsMissing
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: 'a misses 2 objects in the store'
              description: 'They could not be uploaded again. `tidemark cluster health` names one (docs/operations/tiered-storage.md).'
      - eval_time: 8m
        alertname: TidemarkRemoteConflict
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'a has 2 partitions with another history in the store'
              description: 'They delete no objects, and may have stopped their uploads. `tidemark cluster health` has the next step (docs/operations/restore.md).'
      - eval_time: 8m
        alertname: TidemarkUploadsOverdue
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'a has 3 partitions with overdue uploads'
              description: 'Records stay on the disks and can fill them. `tidemark cluster health` has the cause.'
      - eval_time: 8m
        alertname: TidemarkRemoteObjectsLost
        exp_alerts:
          - exp_labels: { instance: a, reason: missing, severity: critical }
            exp_annotations:
              summary: 'a finds missing objects in the store'
              description: 'Readers cannot continue. `tidemark cluster health` names the object (docs/operations/tiered-storage.md).'
  # Broker a takes no backup. Broker b, of another cluster, has a long interval, and c misses a single backup.
  - interval: 1m
    input_series:
      - series: 'tidemark_backup_age_seconds{instance="a"}'
        values: '0+60x20'
      - series: 'tidemark_backup_interval_seconds{instance="a"}'
        values: '300x20'
      - series: 'tidemark_backup_age_seconds{instance="b"}'
        values: '0+60x20'
      - series: 'tidemark_backup_interval_seconds{instance="b"}'
        values: '3600x20'
      - series: 'tidemark_backup_age_seconds{instance="c"}'
        values: '0+60x10 0+60x9'
      - series: 'tidemark_backup_interval_seconds{instance="c"}'
        values: '300x20'
    alert_rule_test:
      - eval_time: 10m
        alertname: TidemarkBackupOverdue
        exp_alerts: []
      - eval_time: 20m
        alertname: TidemarkBackupOverdue
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'the cluster has had no backup for 20m 0s'
              description: 'A loss of all disks now loses the offsets, job states, transactions and definitions of this time. `tidemark cluster health` has the cause (docs/operations/restore.md).'
  # The certificate of one listener has six days left at the first evaluation, and is renewed after twenty minutes.
  - interval: 1m
    input_series:
      - series: 'tidemark_certificate_expiry_timestamp_seconds{instance="a",listener="PEER"}'
        values: '519000x20 7776000x20'
      - series: 'tidemark_certificate_expiry_timestamp_seconds{instance="a",listener="CLIENT"}'
        values: '7776000x40'
    alert_rule_test:
      - eval_time: 10m
        alertname: TidemarkCertificateExpires
        exp_alerts:
          - exp_labels: { severity: warning, instance: a }
            exp_annotations:
              summary: 'a certificate of a expires in 6d 0h 0m 0s'
              description: 'Renew it; no restart is needed. If it has been renewed, the log of the node says why the new files were not loaded.'
      - eval_time: 30m
        alertname: TidemarkCertificateExpires
