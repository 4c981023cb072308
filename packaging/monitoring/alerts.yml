# Prometheus alert rules for Ottla; see docs/guide/monitor.md. Scrape each cluster as a job of its own.
# The rules with Kafka's metric names also apply to Apache Kafka brokers in the same Prometheus.
# docs/reference/findings.md lists them, so each rule needs a summary, a remedy and a runbook.
groups:
  - name: ottla
    rules:
      - alert: OttlaNodeDown
        expr: up == 0 and on (job, instance) max_over_time(ottla_build_info[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          remedy: >-
            Start the node, and read in its log why it stopped. If it runs, check that Prometheus
            reaches `ottla.http.listener` and can log in. If its disk is lost, replace it.
          runbook: docs/guide/broker-failures.md#replace-a-dead-broker
      - alert: OttlaNodeNotReady
        expr: ottla_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not serve clients; /health/ready gives the reason."
          remedy: >-
            Get the reason from `/health/ready`. For `starting` and `no active controller`, check
            that a majority of the voters runs; a recovery of the logs ends by itself. For `fenced`
            and the reasons about storage, read the node's log and check its disks.
          runbook: docs/reference/monitoring.md#health-checks
      - alert: OttlaScrapeLacksLogin
        expr: ottla_metrics_totals_only == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The scrape of {{ $labels.instance }} gets only totals, so alerts on topics, groups and findings cannot fire."
          remedy: >-
            Give the job the login of a user that may describe the cluster. If the port cannot take a
            login, set `ottla.http.listener.name`.
          runbook: docs/reference/monitoring.md#tls-and-login
      - alert: OttlaCrashed
        expr: time() - ottla_last_crash_timestamp_seconds < 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has crashed within the last hour."
          remedy: >-
            It runs again, and needs no repair. Report the crash with the file `crash.report.old` of
            its data directory.
          runbook: docs/guide/broker-failures.md#a-crash
      - alert: OttlaNodeRestarting
        expr: changes(process_start_time_seconds[30m]) >= 4 and on (job, instance) ottla_build_info
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times in 30 minutes."
          remedy: >-
            Read the lines before each start in its log. If there is no crash report and no
            shutdown, something has killed it, such as the limit on its container's memory.
          runbook: docs/guide/broker-failures.md#a-crash
      - alert: OttlaNoActiveController
        expr: sum by (job) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has {{ $value }} active controllers. Start the voters that are down."
          remedy: >-
            Start the voters that are down, until a majority runs. If `ottla cluster quorum` shows
            an active controller, check that the job scrapes all controllers, and only one cluster.
            If most voters have lost their data, rebuild the quorum.
          runbook: docs/guide/lost-data.md#when-most-disks-are-lost
      - alert: OttlaOfflinePartitions
        expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader: a majority of their replicas is down."
          remedy: >-
            Start the brokers that `ottla cluster status` shows as fenced. If their data is lost for
            good, `ottla cluster recover` lists what an unclean election may lose.
          runbook: docs/guide/lost-data.md#a-lost-majority
      - alert: OttlaUnderMinIsrPartitions
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions are below min.insync.replicas and reject acks=all."
          remedy: >-
            Start the brokers that `ottla topic describe TOPIC` lists as replicas but not in the
            ISR. If they run, `ottla doctor` shows a full or failed disk.
          runbook: docs/guide/client-errors.md#a-producer-gets-a-timeout
      - alert: OttlaUnderReplicatedPartitions
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have a replica outside the ISR."
          remedy: >-
            Run `ottla cluster status`, and start or replace a broker that is down. After a restart,
            the replicas catch up by themselves. If they do not, `ottla doctor` shows a full disk,
            offline replicas or copies that wait.
          runbook: docs/guide/broker-failures.md#replace-a-dead-broker
      - alert: OttlaStorageOffline
        expr: >-
          kafka_log_logmanager_offlinelogdirectorycount > 0
          or kafka_server_replicamanager_offlinereplicacount > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a failed disk or offline replicas. See its log."
          remedy: >-
            Find the cause in the broker's log. Repair the disk or the files, or raise the limit on
            open files. The broker retries by itself.
          runbook: docs/guide/broker-failures.md#a-failed-disk-or-offline-replicas
      - alert: OttlaFileDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.9 and on (job, instance) ottla_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near its limit on open files. Raise ulimit -n."
          remedy: >-
            Look for an application that leaks connections with `ottla client list`. Otherwise raise
            `ulimit -n`, or `LimitNOFILE` under systemd, and restart the node.
          runbook: docs/reference/monitoring.md#who-is-connected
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
          remedy: >-
            `ottla transaction list` names the client. Let it commit, or discard its records with
            `ottla transaction abort ID`.
          runbook: docs/reference/monitoring.md#open-transactions
      - alert: OttlaDelayedDeliveryLate
        expr: >-
          histogram_quantile(0.99, rate(ottla_delayed_delivery_lateness_seconds_bucket[5m])) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} delivers delayed records more than 5 s late. Look for long transactions, or add partitions."
          remedy: >-
            Look for long transactions with `ottla transaction list`, and for a full or slow disk
            with `ottla doctor`. If there is neither, add partitions to the topic.
          runbook: docs/reference/queues.md#limits-of-delayed-delivery
      - alert: OttlaRemoteStoreUnavailable
        expr: ottla_remote_available == 0 or rate(ottla_remote_read_errors_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read the remote store. Its log has the reason."
          remedy: >-
            Find the store's error in the broker's log, and correct the endpoint, the credentials or
            the bucket's policy. If an object is lost for good, delete the records up to its end.
          runbook: docs/reference/remote-store.md#when-the-store-fails
      - alert: OttlaUploadBacklogGrowing
        expr: ottla_remote_backlog_bytes > 0 and ottla_remote_backlog_bytes >= ottla_remote_backlog_bytes offset 15m
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Uploads of {{ $labels.topic }} fall behind, so the disks fill up. Check the remote store and the copy rate limit."
          remedy: >-
            Look for failed uploads in the broker's log. If there are none, raise
            `remote.log.manager.copy.max.bytes.per.second`. Watch the free disk space meanwhile.
          runbook: docs/reference/remote-store.md#when-the-store-fails
      - alert: OttlaBackupOverdue
        expr: >-
          max by (job) (ottla_backup_interval_seconds) > 0
          unless time() - max by (job) (ottla_backup_last_timestamp_seconds)
          < 2 * max by (job) (ottla_backup_interval_seconds)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The newest backup is older than two intervals. Run ottla backup status."
          remedy: >-
            Find the cause with `ottla backup status` and in the active controller's log. Remove it,
            and run `ottla backup create`.
          runbook: docs/guide/backup.md#back-up-a-cluster
      - alert: OttlaBackupPartial
        expr: max by (job) (ottla_backup_partial) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The newest backup lacks records. ottla backup verify lists them."
          remedy: >-
            `ottla backup verify` lists the missing records. Bring their partitions back, and run
            `ottla backup create`. After a permanent loss, first delete the records up to its end.
          runbook: docs/reference/remote-store.md#verification-and-partial-backups
      - alert: OttlaScrubOverdue
        expr: ottla_scrub_age_seconds > 2 * (ottla_scrub_interval_seconds > 0)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not completed a scrub for two intervals. Raise ottla.scrub.max.bytes.per.second."
          remedy: >-
            `ottla scrub status` shows the progress. Raise `ottla.scrub.max.bytes.per.second` until
            a pass fits into its interval.
          runbook: docs/reference/disks.md#scrubbing
      - alert: OttlaDataCorrupt
        expr: ottla_corrupt_partition_groups > 0 or ottla_scrub_errors > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has corrupt or unreadable data that is not repaired. Run ottla scrub status, and read its log."
          remedy: >-
            The broker's log names each file. Start the partition's other replicas, from which the
            broker repairs corrupt batches. Without another replica, restore the records from a
            backup. Replace a disk that cannot be read.
          runbook: docs/reference/disks.md#what-a-scrub-finds
      - alert: OttlaClientMemoryHigh
        expr: ottla_client_memory_bytes / ottla_client_memory_limit_bytes > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its memory for {{ $labels.kind }}. ottla_client_memory_top_bytes names the largest client."
          remedy: >-
            `ottla_client_memory_top_bytes` names the largest client. Let it reuse its producers,
            group ids and transactional ids. If its use is right, raise `ottla.memory.bytes`.
          runbook: docs/guide/client-errors.md#a-client-is-slowed-for-memory
      - alert: OttlaClientsSlowed
        expr: >-
          max by (job, instance, kind, client, user, host) (ottla_client_memory_top_bytes)
          and on (job, instance, kind) rate(ottla_client_memory_rejections_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} slows clients, because its memory for {{ $labels.kind }} is full. Most is from {{ $labels.client }} of {{ $labels.user }} at {{ $labels.host }}."
          remedy: >-
            Repair or stop the client that the alert's labels name. If its use is right, raise
            `ottla.memory.bytes`.
          runbook: docs/guide/client-errors.md#a-client-is-slowed-for-memory
      - alert: OttlaMirrorFailing
        expr: max by (job, mirror) (ottla_mirror_problems + ottla_mirror_stopped_topics) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} does not copy everything. Run ottla mirror status."
          remedy: >-
            `ottla mirror status NAME` names each problem. Restore the connection or the user's
            rights at the source, and the mirror goes on by itself. A stopped topic needs the step
            for its cause.
          runbook: docs/reference/mirror.md#problems
      - alert: OttlaMirrorMissedRecords
        expr: max by (job, mirror) (ottla_mirror_missed_offsets) > 0
        labels: {severity: warning}
        annotations:
          summary: "The source of mirror {{ $labels.mirror }} deleted records before they were copied."
          remedy: >-
            Raise the mirror's throttle or the source's retention, so that no more are missed. Then
            accept the gap with `ottla mirror resume NAME --accept-loss`.
          runbook: docs/reference/mirror.md#losses
      - alert: OttlaMirrorPaused
        expr: max by (job, mirror) (ottla_mirror_state{state="paused"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} is paused, so its copy falls behind."
          remedy: >-
            Run `ottla mirror resume NAME` before the source's retention deletes records that are
            not copied yet.
          runbook: docs/reference/mirror.md#commands
      - alert: OttlaConsumerLagGrowing
        expr: >-
          sum by (job, consumergroup, topic) (kafka_consumergroup_lag) > 1000
          and sum by (job, consumergroup, topic) (kafka_consumergroup_lag)
          > sum by (job, consumergroup, topic) (kafka_consumergroup_lag offset 10m)
          unless on (job, consumergroup) max_over_time(kafka_consumergroup_members[10m]) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.consumergroup }} is {{ $value }} records behind in {{ $labels.topic }} and falls further behind."
          remedy: >-
            Run `ottla group describe GROUP`. If all partitions lag, add consumers, up to one for
            each partition. If only one does, `ottla doctor` shows a stuck consumer or a hot
            partition. A group that has had no member for 10 minutes raises no alert.
          runbook: docs/reference/findings.md#group
      - alert: OttlaConsumerGroupLate
        expr: >-
          max by (job, group) (kafka_consumergroup_group_max_lag_seconds) > 900
          unless on (job, group)
          label_replace(max_over_time(kafka_consumergroup_members[10m]) == 0, "group", "$1", "consumergroup", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The next record of {{ $labels.group }} is {{ $value | humanizeDuration }} old. Run ottla group describe."
          remedy: >-
            `ottla group describe GROUP` shows the partition, and `ottla doctor` an open transaction
            that blocks it. Otherwise read the consumer's log. If it cannot process a record, move
            the group past that record.
          runbook: docs/reference/topics-and-groups.md#seek-a-running-group
      # The rest is generated from io/problems.ini by tests/tidy/problem_pages.py --write.
      - alert: OttlaDiskFailing
        expr: ottla_finding_start_timestamp_seconds{kind=~"disk.failed|disk.saving|disk.offline|disk.stalled|disk.blocked|disk.nearly-full"}
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.subject }} on {{ $labels.instance }} hangs, is offline or is nearly full. Run ottla doctor."
          remedy: "Run `ottla doctor`, which prints the cause and its remedy. So does the log."
          runbook: "docs/reference/findings.md#disk"
      - alert: OttlaDiskFull
        expr: ottla_finding_start_timestamp_seconds{kind=~"disk.full"}
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects producers, because the disk of {{ $labels.subject }} is full. Run ottla doctor."
          remedy: "Free some space: delete a topic or records, lower a retention, or grow the volume."
          runbook: "docs/reference/findings.md#disk"
      - alert: OttlaDiskAlmostFull
        expr: ottla_finding_start_timestamp_seconds{kind=~"disk.filling"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A disk of {{ $labels.instance }} is filling up. Run ottla doctor."
          remedy: "Lower `retention.ms` or `retention.bytes` of the largest topics (`ottla topic list`), set `ottla.retention.disk.percent`, enlarge the volume, or add a broker and run: `ottla cluster rebalance`."
          runbook: "docs/reference/findings.md#disk"
      - alert: OttlaSlowDisk
        expr: ottla_finding_start_timestamp_seconds{kind=~"sync.slow|sync.transfers"}
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.subject }} on {{ $labels.instance }} is slow. Run ottla doctor."
          remedy: "Run `ottla doctor`, which prints the cause and its remedy. So does the log."
          runbook: "docs/reference/findings.md#sync"
      - alert: OttlaJournalStalls
        expr: ottla_finding_start_timestamp_seconds{kind=~"journal.full"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The journal of {{ $labels.instance }} fills up repeatedly. Run ottla doctor."
          remedy: "If this repeats, raise `journal.size.bytes`."
          runbook: "docs/reference/findings.md#journal"
      - alert: OttlaReplicaDiverged
        expr: ottla_finding_start_timestamp_seconds{kind=~"diverged.replicas|diverged.unmoved|diverged.copies"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has records that the leaders of their partitions lack. Run ottla doctor."
          remedy: "Run `ottla doctor`, which prints the cause and its remedy. So does the log."
          runbook: "docs/reference/findings.md#diverged"
      - alert: OttlaConnectionsWaitForMemory
        expr: ottla_finding_start_timestamp_seconds{kind=~"memory.wait"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Connections of {{ $labels.instance }} wait for memory. Run ottla doctor."
          remedy: "Check the disks, links and clients, or raise `ottla.memory.bytes`."
          runbook: "docs/reference/findings.md#memory"
      - alert: OttlaProducersEvictedEarly
        expr: ottla_finding_start_timestamp_seconds{kind=~"memory.evicted"}
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} forgets producers that may still retry. Run ottla doctor."
          remedy: "Raise `ottla.memory.bytes`, or let the application that makes many producers keep one."
          runbook: "docs/reference/findings.md#memory"
      - alert: OttlaCertificateExpires
        expr: ottla_finding_start_timestamp_seconds{kind=~"certificate.expired|certificate.expiring"}
        labels: {severity: warning}
        annotations:
          summary: "A certificate of listener {{ $labels.subject }} on {{ $labels.instance }} expires soon. Run ottla doctor."
          remedy: "Run `ottla doctor`, which prints the cause and its remedy. So does the log."
          runbook: "docs/reference/findings.md#certificate"
      - alert: OttlaGroupMissedRecords
        expr: ottla_finding_start_timestamp_seconds{kind=~"group.gap"}
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.subject }} has missed records. Run ottla doctor."
          remedy: "Run `ottla group describe` for all its gaps."
          runbook: "docs/reference/findings.md#group"
      - alert: OttlaFinding
        expr: ottla_finding_start_timestamp_seconds{kind!~"disk.failed|disk.saving|disk.offline|disk.stalled|disk.blocked|disk.full|disk.nearly-full|disk.filling|sync.slow|sync.transfers|corrupt.replica|corrupt.scrub|offline.replicas|diverged.replicas|diverged.unmoved|diverged.copies|journal.full|memory.share|memory.wait|memory.evicted|mirror.problem|group.gap|certificate.expired|certificate.expiring"}
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a {{ $labels.check }} finding about {{ $labels.subject }}. Run ottla doctor."
          remedy: "Run `ottla doctor`, which prints the cause and its remedy. So does the log."
          runbook: "docs/reference/findings.md#{{ $labels.check }}"
