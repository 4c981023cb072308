# Prometheus alert rules for Ottla; see docs/monitoring.md. Scrape each cluster as a job of its own.
# The rules with Kafka's metric names also apply to Apache Kafka brokers in the same Prometheus.
groups:
  - name: ottla
    rules:
      - alert: OttlaNodeDown
        expr: up == 0 and on (job, instance) max_over_time(ottla_build_info[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
      - alert: OttlaNodeNotReady
        expr: ottla_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not serve clients; /health/ready gives the reason."
      - alert: OttlaNoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} active controllers. Start the voters that are down."
      - alert: OttlaOfflinePartitions
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader: a majority of their replicas is down."
      - alert: OttlaUnderMinIsrPartitions
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions are below min.insync.replicas and reject acks=all."
      - alert: OttlaUnderReplicatedPartitions
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have a replica outside the ISR."
      - alert: OttlaStorageOffline
        expr: >-
          kafka_log_logmanager_offlinelogdirectorycount > 0
          or kafka_server_replicamanager_offlinereplicacount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a failed disk or offline replicas. See its log."
      - alert: OttlaDiskAlmostFull
        expr: >-
          ottla_disk_free_bytes / ottla_disk_size_bytes < 0.1
          or ottla_disk_free_bytes / ottla_disk_size_bytes < 0.5
          and predict_linear(ottla_disk_free_bytes[15m], 3600) < 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk free."
      - alert: OttlaDiskFull
        expr: ottla_disk_full > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects producers. Delete data or grow its volume."
      - alert: OttlaJournalStalls
        expr: increase(ottla_journal_stalls_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The journal of {{ $labels.instance }} fills up repeatedly. Raise journal.size.bytes."
      - alert: OttlaSlowDisk
        expr: ottla_finding_start_timestamp_seconds{check="sync"}
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.subject }} on {{ $labels.instance }} is slow. Run ottla doctor."
          runbook: docs/findings.md#sync
      - alert: OttlaDiskFailing
        expr: ottla_finding_start_timestamp_seconds{check="disk",level="error"}
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.subject }} on {{ $labels.instance }} hangs, is offline or is nearly full. Run ottla doctor."
          runbook: docs/findings.md#disk
      - alert: OttlaCertificateExpires
        expr: ottla_certificate_expiry_timestamp_seconds - time() < 21 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of listener {{ $labels.listener }} on {{ $labels.instance }} ends in {{ $value | humanizeDuration }}."
          runbook: docs/findings.md#certificate
      # All findings that have no alert of their own.
      - alert: OttlaFinding
        expr: ottla_finding_start_timestamp_seconds{check!~"disk|sync|offline|diverged|memory|certificate"}
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a {{ $labels.check }} finding about {{ $labels.subject }}. ottla doctor has the cause."
          runbook: "docs/findings.md#{{ $labels.check }}"
      - alert: OttlaFileDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.9 and on (job, instance) ottla_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its limit on open files. Raise ulimit -n."
      - alert: OttlaTransactionStuck
        expr: >-
          kafka_cluster_partition_laststableoffsetlag offset 20m > 0
          and kafka_topic_partition_current_offset - kafka_cluster_partition_laststableoffsetlag
          == kafka_topic_partition_current_offset offset 20m
          - kafka_cluster_partition_laststableoffsetlag offset 20m
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "An open transaction has blocked read_committed consumers of {{ $labels.topic }}-{{ $labels.partition }} for 20 minutes. Run ottla transaction list."
      - alert: OttlaDelayedDeliveryLate
        expr: >-
          histogram_quantile(0.99, rate(ottla_delayed_delivery_lateness_seconds_bucket[5m])) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} delivers delayed records more than 5 s late. Look for long transactions, or add partitions."
      - alert: OttlaRemoteStoreUnavailable
        expr: ottla_remote_available == 0 or rate(ottla_remote_read_errors_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read the remote store. Its log has the reason."
      - alert: OttlaUploadBacklogGrowing
        expr: ottla_remote_backlog_bytes > 0 and ottla_remote_backlog_bytes >= ottla_remote_backlog_bytes offset 15m
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Uploads of {{ $labels.topic }} fall behind, so the disks fill up. Check the remote store and the copy rate limit."
      - alert: OttlaBackupOverdue
        expr: >-
          max by (job) (ottla_backup_interval_seconds) > 0
          unless time() - max by (job) (ottla_backup_last_timestamp_seconds)
          < 2 * max by (job) (ottla_backup_interval_seconds)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The newest backup is older than two intervals. Run ottla backup status."
      - alert: OttlaBackupPartial
        expr: max by (job) (ottla_backup_partial) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The newest backup lacks records. ottla backup verify lists them."
      - alert: OttlaScrubOverdue
        expr: ottla_scrub_age_seconds > 2 * (ottla_scrub_interval_seconds > 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not completed a scrub for two intervals. Raise ottla.scrub.max.bytes.per.second."
      - alert: OttlaDataCorrupt
        expr: ottla_corrupt_partition_groups > 0 or ottla_scrub_errors > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has corrupt or unreadable data that is not repaired. Run ottla scrub status, and read its log."
      - alert: OttlaReplicaDiverged
        expr: ottla_diverged_partition_groups > 0 or ottla_diverged_copies > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has records that the leaders of their partitions lack. Run ottla doctor, and read its log."
      - alert: OttlaClientMemoryHigh
        expr: ottla_client_memory_bytes / ottla_client_memory_limit_bytes > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its memory for {{ $labels.kind }}. ottla_client_memory_top_bytes names the largest client."
      - alert: OttlaClientsSlowed
        expr: >-
          max by (job, instance, kind, client, user, host) (ottla_client_memory_top_bytes)
          and on (job, instance, kind) rate(ottla_client_memory_rejections_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} slows clients, because its memory for {{ $labels.kind }} is full. Most is from {{ $labels.client }} of {{ $labels.user }} at {{ $labels.host }}."
      - alert: OttlaConnectionsWaitForMemory
        expr: ottla_connections_waiting_for_memory > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connections of {{ $labels.instance }} wait for memory. Check its disks, and read its log."
      - alert: OttlaProducersEvictedEarly
        expr: increase(ottla_producer_early_evictions_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} forgets producers that may still retry. Raise ottla.memory.bytes."
      - alert: OttlaMirrorFailing
        expr: max by (job, mirror) (ottla_mirror_problems + ottla_mirror_stopped_topics) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} does not copy everything. Run ottla mirror status."
      - alert: OttlaMirrorMissedRecords
        expr: max by (job, mirror) (ottla_mirror_missed_offsets) > 0
        labels: {severity: warning}
        annotations:
          summary: "The source of mirror {{ $labels.mirror }} deleted records before they were copied."
      - alert: OttlaMirrorPaused
        expr: max by (job, mirror) (ottla_mirror_state{state="paused"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is paused, so its copy falls behind."
      - alert: OttlaConsumerLagGrowing
        expr: >-
          sum by (job, consumergroup, topic) (kafka_consumergroup_lag) > 1000
          and sum by (job, consumergroup, topic) (kafka_consumergroup_lag)
          > sum by (job, consumergroup, topic) (kafka_consumergroup_lag offset 10m)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} is {{ $value }} records behind in {{ $labels.topic }} and falls further behind."
      - alert: OttlaConsumerGroupLate
        expr: >-
          max by (job, group) (kafka_consumergroup_group_max_lag_seconds) > 900
          unless on (job, group)
          label_replace(max_over_time(kafka_consumergroup_members[10m]) == 0, "group", "$1", "consumergroup", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The next record of {{ $labels.group }} is {{ $value | humanizeDuration }} old. Run ottla group describe."
