# Alerts for operators. Each one describes the problem and what to do.
groups:
  - name: tidemark-cluster
    rules:
      - alert: TidemarkNodeDown
        expr: 'up{job="tidemark"} == 0'
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} does not answer its metrics'
          description: 'Look at its log and at `tidemark cluster health`. Partitions go on as long as enough in-sync replicas are left.'
      - alert: TidemarkNodeNotReady
        expr: tidemark_ready == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not ready'
          description: 'Its /readyz says why: starting, not heard by the controller, catching up, draining, or its disk hangs.'
      - alert: TidemarkNoActiveController
        expr: sum(tidemark_active_controller) < 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: 'no node is the active controller'
          description: 'No topic can be created and no leader elected: a majority of the voters must be up. `tidemark quorum status` on any node.'
      - alert: TidemarkTwoActiveControllers
        expr: sum(tidemark_active_controller) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} nodes say that they are the active controller'
          description: 'One of them is cut off and will resign within controller.quorum.fetch.timeout.ms; if this stays, two clusters share one Prometheus job.'
      - alert: TidemarkOfflinePartitions
        expr: max(tidemark_offline_partitions) > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions have no leader'
          description: 'They can be neither written nor read. `tidemark partition explain` says who may lead and what that would lose (docs/operations/troubleshooting.md#a-partition-is-offline).'
      - alert: TidemarkUnderMinIsr
        expr: max(tidemark_under_min_isr_partitions) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: '{{ $value }} partitions have too few in-sync replicas for acks=all'
          description: 'Producers are refused with NOT_ENOUGH_REPLICAS until brokers are back.'
      - alert: TidemarkUnderReplicated
        expr: max(tidemark_under_replicated_partitions) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} partitions lack replicas'
          description: 'One more failure may stop writes. `tidemark cluster health` names brokers and partitions.'
      - alert: TidemarkBrokerFenced
        expr: max(tidemark_fenced_brokers) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value }} brokers are fenced'
          description: 'They are registered but not heard: start them, or drain and remove them for good (docs/operations/maintenance.md).'
  - name: tidemark-replication
    rules:
      # Counts occasions instead of partitions, because one failure shrinks the ISRs of many partitions at once.
      - alert: TidemarkIsrFlaps
        expr: changes(tidemark_isr_unplanned_shrinks_total[15m]) >= 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'in-sync replicas of what {{ $labels.instance }} leads come and go'
          description: 'A follower or the network between is overloaded: compare fsync, event-loop delay and follower lag of the nodes.'
      - alert: TidemarkFollowerLag
        expr: max by (instance) (tidemark_max_follower_lag_records) > 100000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'a follower of {{ $labels.instance }} is {{ $value }} records behind'
          description: 'It will leave the in-sync replicas, or does not get back among them.'
  - name: tidemark-groups
    rules:
      - alert: TidemarkGroupStalled
        expr: >-
          sum by (consumergroup, topic) (max by (consumergroup, topic, partition) (kafka_consumergroup_lag)) > 0
          and sum by (consumergroup, topic) (max by (consumergroup, topic, partition) (kafka_consumergroup_current_offset))
          == sum by (consumergroup, topic) (max by (consumergroup, topic, partition) (kafka_consumergroup_current_offset offset 10m))
          and on (consumergroup) max by (consumergroup) (max_over_time(kafka_consumergroup_members[1h])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'group {{ $labels.consumergroup }} has {{ $value }} records of {{ $labels.topic }} to read and commits nothing'
          description: 'Its members have stopped, hang, or fail on the same record again and again. `tidemark group explain` shows which. A group that was stopped on purpose is reported for an hour.'
      - alert: TidemarkGroupRebalancing
        expr: 'max by (consumergroup) (tidemark_group_state{state=~"PreparingRebalance|CompletingRebalance"}) == 1'
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'group {{ $labels.consumergroup }} rebalances and does not come to an end'
          description: 'Members come and go, or exceed max.poll.interval.ms. `tidemark group describe` says why it last rebalanced.'
      - alert: TidemarkGroupPartitionsFailed
        expr: 'tidemark_group_partitions{state="failed"} > 0'
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot serve {{ $value }} partitions of __consumer_offsets'
          description: 'Groups kept there can neither join nor commit; the log of the node says why.'
  - name: tidemark-queues
    rules:
      - alert: TidemarkJobsWait
        expr: 'max by (group) (tidemark_queue_oldest_waiting_job_age_seconds) > 600'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'a job of {{ $labels.group }} has waited for {{ $value | humanizeDuration }}'
          description: 'The queue is paused, or its workers are missing or too slow. `tidemark group explain` shows which.'
      # The earlier maximum and the duration cover a change of leaders, during which the sum is briefly wrong.
      - alert: TidemarkJobsDie
        expr: 'sum by (group) (tidemark_queue_jobs{state="dead"}) - max_over_time(sum by (group) (tidemark_queue_jobs{state="dead"})[10m:1m] offset 15m) > 0'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.group }} has {{ $value }} new dead jobs'
          description: 'Look at their errors in the console, and then retry or discard them.'
      - alert: TidemarkQueueFull
        expr: 'sum by (group, limit) (tidemark_share_backlog_usage_ratio) > 0.9'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.group }} has reached {{ $value | humanizePercentage }} of its backlog limit'
          description: 'At the limit, jobs are rejected or become dead letters. Add workers, or raise the limit.'
      - alert: TidemarkDeadLettersPaused
        expr: 'sum by (group) (tidemark_share_dead_letters_paused) > 0'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'dead letters of {{ $labels.group }} cannot be written'
          description: '`tidemark group explain` has the cause (docs/reference/queues.md#dead-letters).'
      - alert: TidemarkSchedulesOverdue
        expr: 'max by (instance) (tidemark_scheduled_records_overdue_seconds) > 60'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'delayed jobs or records on {{ $labels.instance }} are late'
          description: 'Check that their topics can be written. `tidemark schedule list` shows them.'
  - name: tidemark-transactions
    rules:
      - alert: TidemarkTransactionHangs
        expr: 'tidemark_partitions_with_late_transactions > 0'
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'a transaction blocks {{ $value }} partitions of {{ $labels.instance }}'
          description: 'Consumers with read_committed cannot continue (docs/operations/troubleshooting.md#a-transaction-blocks-consumers).'
      - alert: TidemarkPreparedTransactionWaits
        expr: 'max(tidemark_oldest_prepared_transaction_seconds) > 300'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'a prepared transaction has waited for {{ $value | humanizeDuration }}'
          description: 'Start its application, which must commit or abort it. `tidemark transaction list` names it.'
      - alert: TidemarkPreparedTransactionAbandoned
        expr: 'increase(tidemark_prepared_transactions_abandoned[1h]) > 0'
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has aborted a prepared transaction because of its age'
          description: 'Its application may have committed its own part, so compare its database with the topics.'
  - name: tidemark-quorum
    rules:
      - alert: TidemarkElections
        expr: max(changes(tidemark_quorum_term[10m])) > 5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'the quorum elects again and again'
          description: 'Slow disks or a bad network between controllers, or an election timeout that is too short for them.'
      - alert: TidemarkMetadataLag
        expr: tidemark_metadata_lag_records > 1000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not keep up with the metadata'
          description: 'Its disk or its event loop is too slow.'
      - alert: TidemarkQuorumReplicaLag
        expr: 'max by (node) (tidemark_quorum_replica_lag_records{votes="true"}) > 1000'
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'voter {{ $labels.node }} is {{ $value }} metadata records behind'
          description: 'It counts little towards a majority; see `tidemark quorum status`.'
  - name: tidemark-latency
    rules:
      - alert: TidemarkProduceSlow
        expr: 'histogram_quantile(0.99, sum by (instance, le) (rate(tidemark_produce_stage_latency_seconds_bucket{stage="high_watermark"}[5m]))) > 1'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'one in a hundred produces on {{ $labels.instance }} takes over a second'
          description: 'Compare the stages: append and fsync speak of this disk, replicate of the followers.'
      - alert: TidemarkFsyncSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(tidemark_log_fsync_latency_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the disk of {{ $labels.instance }} takes over half a second for an fsync'
          description: 'Every acks=all waits for it.'
      # The gauge stays at 1 for up to a minute, so a single burst does not raise this alert.
      - alert: TidemarkOverloaded
        expr: 'tidemark_overloaded == 1'
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is overloaded'
          description: 'It refuses or delays calls. `tidemark cluster health` and tidemark_overload_share name the clients that cause it. See docs/operations/overload.md.'
      - alert: TidemarkEventLoopDelay
        expr: 'tidemark_event_loop_delay_seconds{percentile="p99"} > 0.2'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the event loop of {{ $labels.instance }} is {{ $value }} s late'
          description: 'The process is short of CPU, or something blocks it.'
      # The errors must continue, because a few during a restart dominate a rare call for the whole five minutes.
      - alert: TidemarkRequestErrors
        expr: >-
          sum by (instance, rpc) (rate(tidemark_request_errors_total[5m])) / sum by (instance, rpc) (rate(tidemark_request_latency_seconds_count[5m])) > 0.05
          and sum by (instance, rpc) (rate(tidemark_request_errors_total[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $value | humanizePercentage }} of {{ $labels.rpc }} on {{ $labels.instance }} fail'
          description: "The client's errors say which; `tidemark cluster health` says why."
  - name: tidemark-resources
    rules:
      - alert: TidemarkClientMemoryFull
        expr: 'tidemark_client_memory_bytes / tidemark_client_memory_limit_bytes > 0.85'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has almost no {{ $labels.kind }} left in the share "{{ $labels.share }}"'
          description: 'Close unused streams, add brokers, or give the node more memory (docs/operations/memory.md).'
      - alert: TidemarkCallersRefused
        expr: increase(tidemark_client_memory_rejections[5m]) + increase(tidemark_client_memory_evictions[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} refuses or ends calls for lack of memory'
          description: 'The node lacks {{ $labels.kind }} for its clients. See docs/operations/memory.md.'
      - alert: TidemarkStateMemoryFull
        expr: sum without (kind) (tidemark_state_bytes) / tidemark_state_limit_bytes > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has almost no memory left for new topics, groups and other stored state'
          description: 'Delete unused ones, or give the brokers more memory (docs/operations/memory.md).'
      - alert: TidemarkPartitionsUnloaded
        expr: tidemark_state_unloaded_partitions > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} lacks the memory to load {{ $value }} partitions'
          description: 'Their groups, transactions or schedules are not served. Nothing is lost. Give the broker more memory (docs/operations/memory.md).'
      - alert: TidemarkDiskHangs
        expr: tidemark_disk_hanging == 1
        labels: { severity: critical }
        annotations:
          summary: 'the disk of {{ $labels.instance }} does not respond'
          description: 'Check its storage. Other nodes take over if they can, and the node returns when its disk works again (docs/operations/disk-failures.md).'
      - alert: TidemarkDiskLow
        expr: tidemark_disk_free_bytes / tidemark_disk_size_bytes < 0.1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left'
          description: 'A full disk refuses appends and serves reads. Lower retention, or move partitions away (docs/operations/disk-failures.md).'
      - alert: TidemarkDiskFills
        expr: predict_linear(tidemark_disk_free_bytes[6h], 86400) < 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'the disk of {{ $labels.instance }} is full within a day'
          description: 'Lower retention, or move partitions away (docs/operations/disk-failures.md).'
      - alert: TidemarkUploadsOverdue
        expr: tidemark_remote_upload_overdue_partitions > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value }} partitions with overdue uploads'
          description: 'Records stay on the disks and can fill them. `tidemark cluster health` has the cause.'
      - alert: TidemarkBackupOverdue
        expr: tidemark_backup_age_seconds > 2 * tidemark_backup_interval_seconds + 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the cluster has had no full backup for {{ $value | humanizeDuration }}'
          description: 'A loss of all disks now loses the offsets, job states, transactions and definitions of this time. `tidemark cluster health` has the cause (docs/operations/restore.md).'
      - alert: TidemarkBackupIncomplete
        expr: tidemark_backup_unhealthy_parts > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'the backups of {{ $value }} parts of the cluster are overdue, held back or missing'
          description: 'A loss of all disks now loses more than the last backup interval. `tidemark backup status` names each part and the cause (docs/operations/backup.md).'
      - alert: TidemarkRemoteObjectsLost
        expr: rate(tidemark_remote_read_errors_total{reason=~"missing|damaged"}[2m]) > 0
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} finds {{ $labels.reason }} objects in the store'
          description: 'Readers cannot continue. `tidemark cluster health` names the object (docs/operations/tiered-storage.md).'
      - alert: TidemarkRemoteObjectsMissing
        expr: tidemark_remote_missing_objects > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} misses {{ $value }} objects in the store'
          description: 'They could not be uploaded again. `tidemark cluster health` names one (docs/operations/tiered-storage.md).'
      - alert: TidemarkRemoteConflict
        expr: tidemark_remote_conflict_partitions > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value }} partitions with another history in the store'
          description: 'They delete no objects, and may have stopped their uploads. `tidemark cluster health` has the next step (docs/operations/restore.md).'
      - alert: TidemarkCertificateExpires
        expr: min by (instance) (tidemark_certificate_expiry_timestamp_seconds) - time() < 21 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'a certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          description: 'Renew it; no restart is needed. If it has been renewed, the log of the node says why the new files were not loaded.'
      - alert: TidemarkAuthorityExpires
        expr: 'min(tidemark_authority_expiry_timestamp_seconds) - time() < 21 * 86400'
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'a certificate authority expires in {{ $value | humanizeDuration }}'
          description: 'Add a new one to the truststores of all nodes and clients, and then renew the certificates with it.'
      - alert: TidemarkFilesLow
        expr: process_open_fds / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanizePercentage }} of its file descriptors open'
          description: 'Raise the limit (ulimit -n), or spread the partitions over more brokers.'
  - name: tidemark-outbox
    rules:
      - alert: TidemarkOutboxDelayed
        expr: max by (kind, destination) (tidemark_outbox_oldest_row_age_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'a row for the {{ $labels.kind }} {{ $labels.destination }} has waited for {{ $value | humanizeDuration }}'
          description: 'The rows are safe in the database. `tidemark outbox status` shows the cause (docs/guides/outbox.md).'
      - alert: TidemarkOutboxRowsSetAside
        expr: max by (kind, destination) (tidemark_outbox_set_aside_rows) > 0
        labels: { severity: warning }
        annotations:
          summary: 'the {{ $labels.kind }} {{ $labels.destination }} has refused {{ $value }} rows of the outbox'
          description: 'Remove the cause that `tidemark outbox status` shows, and run `tidemark outbox resend --set-aside`.'
      - alert: TidemarkOutboxRowsRepeated
        expr: min by (kind, destination) (tidemark_outbox_repeat_age_seconds) < 3600
        labels: { severity: warning }
        annotations:
          summary: 'the {{ $labels.kind }} {{ $labels.destination }} may have got rows of the outbox twice'
          description: '`tidemark outbox status` shows the cause. Repeated records have the same header tidemark.outbox.id.'
      - alert: TidemarkOutboxDatabaseDown
        expr: tidemark_outbox_database_up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'the relay {{ $labels.instance }} cannot read the outbox'
          description: 'Its log and its /status show the cause.'
      - alert: TidemarkOutboxRelaysDown
        expr: count(last_over_time(tidemark_outbox_database_up[1d])) unless count(tidemark_outbox_database_up)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'no relay of the outbox is running'
          description: 'Rows wait in the database. Start `tidemark outbox relay`. This alert ends a day after the last relay was seen.'
