# Tests for the alerts. Run `promtool test rules alerts.test.yml` or `make suite NAME=monitoring`.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  # 1,000 records per minute are written. `stuck` has a member but commits nothing. The members of `died` are gone after fifteen minutes.
  # `slow` lags but commits. `left` has had no members for a long time. `done` has read everything, and 100 scheduled records follow its
  # offset. The coordinator of `stuck` moves after twenty minutes.
  - interval: 1m
    input_series:
      - series: 'kafka_topic_partition_current_offset{instance="a",topic="orders",partition="0"}'
        values: '0+1000x60'
      - series: 'kafka_topic_partition_current_offset{instance="a",topic="quiet",partition="0"}'
        values: '600x60'
      - series: 'kafka_consumergroup_lag{instance="b",consumergroup="stuck",topic="orders",partition="0"}'
        values: '0 990+1000x18 _x41'
      - series: 'kafka_consumergroup_lag{instance="c",consumergroup="stuck",topic="orders",partition="0"}'
        values: '_x20 19990+1000x40'
      - series: 'kafka_consumergroup_lag{instance="b",consumergroup="slow",topic="orders",partition="0"}'
        values: '0+500x60'
      - series: 'kafka_consumergroup_lag{instance="b",consumergroup="left",topic="orders",partition="0"}'
        values: '0 990+1000x59'
      - series: 'kafka_consumergroup_lag{instance="b",consumergroup="died",topic="orders",partition="0"}'
        values: '0x15 1000+1000x44'
      - series: 'kafka_consumergroup_lag{instance="b",consumergroup="done",topic="quiet",partition="0"}'
        values: '0x60'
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
              summary: 'the cluster has had no full backup for 20m 0s'
              description: 'A loss of all disks now loses the offsets, job states, transactions and definitions of this time. `tidemark cluster health` has the cause (docs/operations/restore.md).'
  # An offline partition holds back two parts in the cluster of broker a. In that of b, it has only just gone offline.
  - interval: 1m
    input_series:
      - series: 'tidemark_backup_unhealthy_parts{instance="a"}'
        values: '2x10'
      - series: 'tidemark_backup_unhealthy_parts{instance="b"}'
        values: '0x7 2x2'
    alert_rule_test:
      - eval_time: 10m
        alertname: TidemarkBackupIncomplete
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'the backups of 2 parts of the cluster are overdue, held back or missing'
              description: 'A loss of all disks now loses more than the last backup interval. `tidemark backup status` names each part and the cause (docs/operations/backup.md).'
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
  # Node a and queue a have lasting problems. Node b and queue b only go through a restart or a single failure.
  - interval: 1m
    input_series:
      - series: 'tidemark_isr_unplanned_shrinks_total{instance="a"}'
        values: '0+1x30'
      - series: 'tidemark_isr_unplanned_shrinks_total{instance="b"}'
        values: '0x21 50x8'
      - series: 'tidemark_request_errors_total{instance="a",rpc="Produce"}'
        values: '0+1x30'
      - series: 'tidemark_request_errors_total{instance="b",rpc="Produce"}'
        values: '0x24 1 2 3x3'
      - series: 'tidemark_request_latency_seconds_count{instance="a",rpc="Produce"}'
        values: '0+1x30'
      - series: 'tidemark_request_latency_seconds_count{instance="b",rpc="Produce"}'
        values: '0+1x30'
      - series: 'tidemark_queue_oldest_waiting_job_age_seconds{group="a"}'
        values: '0+60x30'
      - series: 'tidemark_queue_oldest_waiting_job_age_seconds{group="b"}'
        values: '20x30'
      - series: 'tidemark_queue_jobs{group="a",state="dead"}'
        values: '0x20 2x9'
      - series: 'tidemark_queue_jobs{group="b",state="dead"}'
        values: '9x9 6x5 9x12 12 12'
      - series: 'tidemark_share_backlog_usage_ratio{group="a",limit="records"}'
        values: '1x30'
      - series: 'tidemark_share_backlog_usage_ratio{group="b",limit="records"}'
        values: '0.5x29 1'
      - series: 'tidemark_share_dead_letters_paused{group="a"}'
        values: '1x30'
      - series: 'tidemark_share_dead_letters_paused{group="b"}'
        values: '0x29 1'
      - series: 'tidemark_scheduled_records_overdue_seconds{instance="a"}'
        values: '0+60x30'
      - series: 'tidemark_scheduled_records_overdue_seconds{instance="b"}'
        values: '0x29 70'
      - series: 'tidemark_partitions_with_late_transactions{instance="a"}'
        values: '2x30'
      - series: 'tidemark_partitions_with_late_transactions{instance="b"}'
        values: '0x30'
      - series: 'tidemark_oldest_prepared_transaction_seconds{instance="a"}'
        values: '0+60x30'
      - series: 'tidemark_oldest_prepared_transaction_seconds{instance="b"}'
        values: '1x30'
      - series: 'tidemark_prepared_transactions_abandoned{instance="a"}'
        values: '0x20 1x9'
      - series: 'tidemark_prepared_transactions_abandoned{instance="b"}'
        values: '1x20 0x9'
      - series: 'tidemark_state_bytes{instance="a",kind="groups"}'
        values: '50x30'
      - series: 'tidemark_state_bytes{instance="a",kind="replicas"}'
        values: '45x30'
      - series: 'tidemark_state_limit_bytes{instance="a"}'
        values: '100x30'
      - series: 'tidemark_state_unloaded_partitions{instance="a"}'
        values: '2x30'
      - series: 'tidemark_client_memory_bytes{instance="a",share="clients",kind="heap"}'
        values: '95x30'
      - series: 'tidemark_client_memory_bytes{instance="b",share="clients",kind="heap"}'
        values: '50x29 95'
      - series: 'tidemark_client_memory_limit_bytes{instance="a",share="clients",kind="heap"}'
        values: '100x30'
      - series: 'tidemark_client_memory_limit_bytes{instance="b",share="clients",kind="heap"}'
        values: '100x30'
      - series: 'tidemark_overloaded{instance="a"}'
        values: '0x20 1x9'
      - series: 'tidemark_overloaded{instance="b"}'
        values: '0x28 1 1'
      - series: 'tidemark_authority_expiry_timestamp_seconds{instance="a"}'
        values: '1729800x30'
      - series: 'tidemark_authority_expiry_timestamp_seconds{instance="b"}'
        values: '7776000x30'
    alert_rule_test:
      - eval_time: 30m
        alertname: TidemarkIsrFlaps
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'in-sync replicas of what a leads come and go'
              description: 'A follower or the network between is overloaded: compare fsync, event-loop delay and follower lag of the nodes.'
      - eval_time: 30m
        alertname: TidemarkRequestErrors
        exp_alerts:
          - exp_labels: { instance: a, rpc: Produce, severity: warning }
            exp_annotations:
              summary: '100% of Produce on a fail'
              description: "The client's errors say which; `tidemark cluster health` says why."
      - eval_time: 30m
        alertname: TidemarkJobsWait
        exp_alerts:
          - exp_labels: { group: a, severity: warning }
            exp_annotations:
              summary: 'a job of a has waited for 30m 0s'
              description: 'The queue is paused, or its workers are missing or too slow. `tidemark group explain` shows which.'
      - eval_time: 30m
        alertname: TidemarkJobsDie
        exp_alerts:
          - exp_labels: { group: a, severity: warning }
            exp_annotations:
              summary: 'a has 2 new dead jobs'
              description: 'Look at their errors in the console, and then retry or discard them.'
      - eval_time: 30m
        alertname: TidemarkQueueFull
        exp_alerts:
          - exp_labels: { group: a, limit: records, severity: warning }
            exp_annotations:
              summary: 'a has reached 100% of its backlog limit'
              description: 'At the limit, jobs are rejected or become dead letters. Add workers, or raise the limit.'
      - eval_time: 30m
        alertname: TidemarkDeadLettersPaused
        exp_alerts:
          - exp_labels: { group: a, severity: warning }
            exp_annotations:
              summary: 'dead letters of a cannot be written'
              description: '`tidemark group explain` has the cause (docs/reference/queues.md#dead-letters).'
      - eval_time: 30m
        alertname: TidemarkSchedulesOverdue
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'delayed jobs or records on a are late'
              description: 'Check that their topics can be written. `tidemark schedule list` shows them.'
      - eval_time: 30m
        alertname: TidemarkTransactionHangs
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: 'a transaction blocks 2 partitions of a'
              description: 'Consumers with read_committed cannot continue (docs/operations/troubleshooting.md#a-transaction-blocks-consumers).'
      - eval_time: 30m
        alertname: TidemarkPreparedTransactionWaits
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'a prepared transaction has waited for 30m 0s'
              description: 'Start its application, which must commit or abort it. `tidemark transaction list` names it.'
      - eval_time: 30m
        alertname: TidemarkPreparedTransactionAbandoned
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: 'a has aborted a prepared transaction because of its age'
              description: 'Its application may have committed its own part, so compare its database with the topics.'
      - eval_time: 30m
        alertname: TidemarkClientMemoryFull
        exp_alerts:
          - exp_labels: { instance: a, share: clients, kind: heap, severity: warning }
            exp_annotations:
              summary: 'a has almost no heap left in the share "clients"'
              description: 'Close unused streams, add brokers, or give the node more memory (docs/operations/memory.md).'
      - eval_time: 30m
        alertname: TidemarkOverloaded
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'a is overloaded'
              description: 'It refuses or delays calls. `tidemark cluster health` and tidemark_overload_share name the clients that cause it. See docs/operations/overload.md.'
      - eval_time: 30m
        alertname: TidemarkStateMemoryFull
        exp_alerts:
          - exp_labels: { instance: a, severity: warning }
            exp_annotations:
              summary: 'a has almost no memory left for new topics, groups and other stored state'
              description: 'Delete unused ones, or give the brokers more memory (docs/operations/memory.md).'
      - eval_time: 30m
        alertname: TidemarkPartitionsUnloaded
        exp_alerts:
          - exp_labels: { instance: a, severity: critical }
            exp_annotations:
              summary: 'a lacks the memory to load 2 partitions'
              description: 'Their groups, transactions or schedules are not served. Nothing is lost. Give the broker more memory (docs/operations/memory.md).'
      - eval_time: 30m
        alertname: TidemarkAuthorityExpires
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'a certificate authority expires in 20d 0h 0m 0s'
              description: 'Add a new one to the truststores of all nodes and clients, and then renew the certificates with it.'
  - interval: 1m
    input_series:
      - series: 'tidemark_outbox_oldest_row_age_seconds{instance="a",kind="topic",destination="orders"}'
        values: '0+60x10'
      - series: 'tidemark_outbox_database_up{instance="a"}'
        values: '1x10 stale'
    alert_rule_test:
      - eval_time: 5m
        alertname: TidemarkOutboxDelayed
        exp_alerts:
          - exp_labels: { kind: topic, destination: orders, severity: warning }
            exp_annotations:
              summary: 'a row for the topic orders has waited for 5m 0s'
              description: 'The rows are safe in the database. `tidemark outbox status` shows the cause (docs/guides/outbox.md).'
      - eval_time: 5m
        alertname: TidemarkOutboxRelaysDown
      - eval_time: 15m
        alertname: TidemarkOutboxRelaysDown
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'no relay of the outbox is running'
              description: 'Rows wait in the database. Start `tidemark outbox relay`. This alert ends a day after the last relay was seen.'
