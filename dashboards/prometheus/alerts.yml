# Critical alerts need immediate action; warnings can wait for working hours. Each runbook is a section of
# docs/operations.md.
#
# Only the current metadata leader exports the state of other processes, so these rules use `max by`. Without a leader those
# metrics are absent, but SextantNotAnswering still reports unreachable processes.
groups:
  - name: sextant
    rules:
      # Fires for every problem of `sextant health`, with its severity, unless an alert below is already about it. Those alerts
      # read the processes' own metrics, so most of them also work without a metadata leader.
      - alert: SextantFinding
        expr: |
          max by (kind, severity, runbook) (sextant_health_findings{severity!="notice"}) > 0
          unless on (kind) label_replace(ALERTS{alertname="SextantCommitsWait"}, "kind", "no_write_quorum", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantNoSql"}, "kind", "no_sql", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantNoMetadataLeader"}, "kind", "no_metadata_leader", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantLeaseNotRenewed"}, "kind", "lease_not_renewed", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantReplicaLags"}, "kind", "replica_lags", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantRegionLags"}, "kind", "region_lags", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantStorageNodeDown"}, "kind", "node_silent", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantMetadataMemberDown"}, "kind", "member_silent", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantDiskFull"}, "kind", "disk_full", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantDiskFillsUp"}, "kind", "disk_low", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantLogHeldBack"}, "kind", "log_held_back", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantArchiveBehind"}, "kind", "archive_behind", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantArchiveAway"}, "kind", "archive_away", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantArchiveDamaged"}, "kind", "archive_damaged", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantFailoversRepeat"}, "kind", "failovers_repeat", "", "")
          unless on (kind) label_replace(ALERTS{alertname=~"SextantIdleTransaction|SextantPurgeHeldBack"}, "kind", "old_transaction", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantPurgeHeldBack"}, "kind", "old_snapshot", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantPurgeStalled"}, "kind", "purge_stalled", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantSlotBehind"}, "kind", "slot_behind", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantSlotLost"}, "kind", "slot_lost", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantDamageNotRepaired"}, "kind", "damage", "", "")
          unless on (kind) label_replace(ALERTS{alertname="SextantCertificateEnds"}, "kind", "certificate", "", "")
        for: 15s
        annotations:
          summary: "`sextant health` reports {{ $labels.kind }}: see {{ $labels.runbook }}"
          runbook: docs/operations.md#health-has-a-finding

      - alert: SextantCommitsWait
        expr: sextant_volume_group_writable == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: Commits to protection group {{ $labels.pg }} are blocked because it has no write quorum
          runbook: docs/operations.md#commits-wait

      # Ignores volumes that were never opened, that a rewind left behind, or that only the metadata leader opened (for repair) in
      # the last week. The `or` clause uses the engines' own metrics, for when there is no leader or an engine cannot open its volume.
      # While the leader checks health, its findings decide, because they know which volumes rest on purpose.
      - alert: SextantNoSql
        expr: |
          (max by (volume) (sextant_meta_volume_epoch{volume!~".+[.]before-rewind-.+"} > 0)
          and max by (volume) (present_over_time(sextant_meta_writer_up{engine!~"caretaker-[0-9]+"}[7d]))
          unless max by (volume) (sextant_meta_writer_up) > 0
          or on () (count(up{job="sextant-engine"}) > 0 unless sum(sextant_engine_writer) > 0))
          unless on () (max(sextant_health_checked) == 1 and sum(sextant_health_findings{kind=~"no_sql|no_metadata_leader"}) == 0)
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: No engine has {{ with $labels.volume }}volume {{ . }}{{ else }}a volume{{ end }} open
          runbook: docs/operations.md#no-sql

      - alert: SextantNoMetadataLeader
        expr: count(up{job="sextant-meta"}) > 0 unless sum(sextant_meta_leader) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: The metadata group has no leader, so no engine can open a volume
          runbook: docs/operations.md#no-metadata-leader

      - alert: SextantLeaseNotRenewed
        expr: sextant_volume_lease_age_seconds > 5
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot renew its lease: another engine may take its volume"
          runbook: docs/operations.md#a-lease-is-not-renewed

      - alert: SextantReplicaLags
        expr: sextant_engine_replica_lag_seconds > 10
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Replica {{ $labels.instance }} lags by {{ $value | humanizeDuration }}
          runbook: docs/operations.md#a-replica-lags

      - alert: SextantRegionLags
        expr: sextant_engine_region_lag_seconds > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Cross-region replication to {{ $labels.instance }} lags by {{ $value | humanizeDuration }}. Newer commits would be lost with the source region
          runbook: docs/operations.md#a-region-lags

      - alert: SextantSlotBehind
        expr: sextant_engine_slot_retained_bytes > sextant_engine_slot_limit_bytes / 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A replication slot on {{ $labels.instance }} retains more than half its limit, and is lost at the limit
          runbook: docs/operations.md#a-replication-slot-is-behind-or-lost

      - alert: SextantSlotLost
        expr: sum by (instance) (sextant_engine_replication_slots{state="lost"}) > 0
        labels: {severity: warning}
        annotations:
          summary: A replication slot on {{ $labels.instance }} is lost, so its consumer misses changes
          runbook: docs/operations.md#a-replication-slot-is-behind-or-lost

      - alert: SextantSubscriptionFails
        expr: sum by (instance) (sextant_engine_subscriptions{state="failing"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A subscription on {{ $labels.instance }} applies no changes, and its publisher retains them
          runbook: docs/operations.md#a-subscription-fails

      - alert: SextantZoneDown
        expr: max by (az) (sextant_meta_node_up) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: No storage node in zone {{ $labels.az }} responds. If one more node fails, commits will block
          runbook: docs/operations.md#a-storage-node-or-a-zone-is-silent

      - alert: SextantStorageNodeDown
        expr: max by (node, az) (sextant_meta_node_up) == 0 and max by (node, az) (sextant_meta_node_segments) > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: Storage node {{ $labels.node }} in zone {{ $labels.az }} holds copies and is not responding
          runbook: docs/operations.md#a-storage-node-or-a-zone-is-silent

      - alert: SextantMetadataMemberDown
        expr: max by (member) (sextant_meta_member_up) == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: Metadata member {{ $labels.member }} is not responding
          runbook: docs/operations.md#a-metadata-member-is-silent

      - alert: SextantNotAnswering
        expr: up{job=~"sextant-.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}
          runbook: docs/operations.md#a-process-does-not-answer

      - alert: SextantDiskFull
        expr: sextant_segment_device_full == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: The disk of {{ $labels.instance }} is full, so the node will soon reject log writes
          runbook: docs/operations.md#a-disk-is-full-or-fills-up

      - alert: SextantDiskFillsUp
        expr: sextant_disk_free_bytes / sextant_disk_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Less than a tenth of the disk of {{ $labels.instance }} is free ({{ $labels.holds }})
          runbook: docs/operations.md#a-disk-is-full-or-fills-up

      - alert: SextantLogHeldBack
        expr: sextant_segment_append_held_seconds > 10
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is throttling log writes: its disk is too slow or memory_bytes is too small"
          runbook: docs/operations.md#log-is-held-back

      # Every copy reports the archive lag that it knows of. The copy that writes to the archive has the lowest, most accurate value.
      - alert: SextantArchiveBehind
        expr: min by (volume, pg) (sextant_segment_archive_lag_seconds) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Archiving of volume {{ $labels.volume }} is behind by {{ $value | humanizeDuration }}
          runbook: docs/operations.md#the-archive-is-behind

      - alert: SextantArchiveAway
        expr: sextant_segment_archive_away_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not been able to use the archive for {{ $value | humanizeDuration }}"
          runbook: docs/operations.md#the-archive-is-away

      - alert: SextantArchiveDamaged
        expr: sextant_segment_archive_damaged_groups > 0 or increase(sextant_segment_archive_lost_runs_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found missing or damaged archive objects"
          runbook: docs/operations.md#the-archive-is-damaged

      - alert: SextantFailoversRepeat
        expr: max by (volume) (sextant_meta_recent_failovers) >= 3
        labels: {severity: warning}
        annotations:
          summary: Volume {{ $labels.volume }} has had {{ $value }} failovers in ten minutes
          runbook: docs/operations.md#failovers-repeat

      - alert: SextantIdleTransaction
        expr: sextant_sql_idle_in_transaction_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: A session on {{ $labels.instance }} holds locks and has been idle for {{ $value | humanizeDuration }}
          runbook: docs/operations.md#an-old-transaction

      - alert: SextantOldTransaction
        expr: sextant_sql_oldest_transaction_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: A transaction on {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}
          runbook: docs/operations.md#an-old-transaction

      # Slots have their own alerts, and a session with sextant.as_of keeps no row versions.
      - alert: SextantPurgeHeldBack
        expr: sextant_engine_purge_holder_age_seconds{kind!~"slot|as_of"} > 300
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.holder }} ({{ $labels.kind }}) on {{ $labels.instance }} has held purge back for
            {{ $value | humanizeDuration }}{{ with $labels.command }}. To end it: {{ . }}{{ end }}
          runbook: docs/operations.md#purge-is-held-back

      - alert: SextantPurgeStalled
        expr: sextant_engine_purge_stalled_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: Purge on {{ $labels.instance }} has made no progress for {{ $value | humanizeDuration }}, although nothing holds it back
          runbook: docs/operations.md#purge-is-behind

      - alert: SextantPurgeBehind
        expr: >-
          (sextant_engine_purge_backlog_rows > 1e6 and delta(sextant_engine_purge_backlog_rows[10m]) >= 0)
          or increase(sextant_engine_purge_failures_total[5m]) > 0
          or increase(sextant_engine_purge_delays_total[5m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Dead rows pile up on {{ $labels.instance }}, so tables grow
          runbook: docs/operations.md#purge-is-behind

      - alert: SextantDamageNotRepaired
        expr: sextant_segment_damaged_log_files > 0 or increase(sextant_segment_repairs_failed_total[10m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found damage that is not repaired yet"
          runbook: docs/operations.md#damage-is-not-repaired

      # The threshold is high enough that one forgotten password does not trigger it.
      - alert: SextantLoginsFail
        expr: sum by (instance) (increase(sextant_sql_login_failures_total[5m])) > 20
        labels: {severity: warning}
        annotations:
          summary: Many logins are failing on {{ $labels.instance }}
          runbook: docs/operations.md#logins-fail

      - alert: SextantFewFilesLeft
        expr: process_open_fds{job=~"sextant.*"} / process_max_fds > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is close to its open file limit"
          runbook: docs/operations.md#few-files-left

      - alert: SextantCertificateEnds
        expr: sextant_cluster_certificate_end_seconds > 0 and sextant_cluster_certificate_end_seconds < time() + 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: The cluster certificate of {{ $labels.instance }} expires within two weeks
          runbook: docs/operations.md#a-certificate-ends-soon
