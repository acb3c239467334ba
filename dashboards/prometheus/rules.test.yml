# promtool test rules rules.test.yml
rule_files: [recording.yml, alerts.yml]
evaluation_interval: 5s

tests:
  - name: two storage nodes of a zone go silent after a minute
    interval: 5s
    input_series:
      - {series: 'sextant_meta_node_up{node="3", az="0", instance="meta-1"}', values: 1x60}
      - {series: 'sextant_meta_node_up{node="5", az="1", instance="meta-1"}', values: 1x11 0x60}
      - {series: 'sextant_meta_node_up{node="6", az="1", instance="meta-1"}', values: 1x11 0x60}
      - {series: 'sextant_meta_node_segments{node="3", az="0", instance="meta-1"}', values: 1x60}
      - {series: 'sextant_meta_node_segments{node="5", az="1", instance="meta-1"}', values: 1x60}
      # A spare node may be switched off.
      - {series: 'sextant_meta_node_segments{node="6", az="1", instance="meta-1"}', values: 0x60}
    alert_rule_test:
      - {alertname: SextantZoneDown, eval_time: 1m, exp_alerts: []}
      - alertname: SextantZoneDown
        eval_time: 1m30s
        exp_alerts:
          - exp_labels: {az: "1", severity: critical}
            exp_annotations:
              summary: No storage node in zone 1 responds. If one more node fails, commits will block
              runbook: docs/operations.md#a-storage-node-or-a-zone-is-silent
      - alertname: SextantStorageNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {node: "5", az: "1", severity: warning}
            exp_annotations:
              summary: Storage node 5 in zone 1 holds copies and is not responding
              runbook: docs/operations.md#a-storage-node-or-a-zone-is-silent

  - name: the metadata leader is gone, and another one comes
    interval: 5s
    input_series:
      - {series: 'up{job="sextant-meta", instance="meta-1"}', values: 1x11 0x40}
      - {series: 'up{job="sextant-meta", instance="meta-2"}', values: 1x60}
      - {series: 'sextant_meta_leader{instance="meta-1"}', values: 1x11 stale}
      - {series: 'sextant_meta_leader{instance="meta-2"}', values: 0x23 1x20}
    alert_rule_test:
      - {alertname: SextantNoMetadataLeader, eval_time: 50s, exp_alerts: []}
      - alertname: SextantNoMetadataLeader
        eval_time: 1m30s
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The metadata group has no leader, so no engine can open a volume
              runbook: docs/operations.md#no-metadata-leader
      - {alertname: SextantNoMetadataLeader, eval_time: 2m30s, exp_alerts: []}

  - name: a storage node stays silent while another metadata process comes to lead
    interval: 5s
    input_series:
      - {series: 'sextant_meta_node_up{node="5", az="1", instance="meta-1"}', values: 1x11 0x3 stale}
      - {series: 'sextant_meta_node_up{node="5", az="1", instance="meta-2"}', values: _x15 0x20}
      - {series: 'sextant_meta_node_segments{node="5", az="1", instance="meta-1"}', values: 1x15 stale}
      - {series: 'sextant_meta_node_segments{node="5", az="1", instance="meta-2"}', values: _x15 1x20}
    alert_rule_test:
      - alertname: SextantStorageNodeDown
        eval_time: 1m35s
        exp_alerts:
          - exp_labels: {node: "5", az: "1", severity: warning}
            exp_annotations:
              summary: Storage node 5 in zone 1 holds copies and is not responding
              runbook: docs/operations.md#a-storage-node-or-a-zone-is-silent

  - name: an engine dies, comes back, is stopped, and another one dies while there is no metadata leader
    interval: 5s
    input_series:
      - {series: 'up{job="sextant-engine", instance="engine-1"}', values: 1x11 0x11 1x11 0x11 1x11 0x20}
      - {series: 'sextant_engine_writer{instance="engine-1"}', values: 1x11 stale _x11 1x11 stale _x11 1x11 stale}
      - {series: 'sextant_meta_volume_epoch{volume="main", instance="meta-1"}', values: 1x59 stale}
      - {series: 'sextant_meta_writer_up{volume="main", engine="engine-1", instance="meta-1"}', values: 1x11 0x11 1x11 stale _x11 1x11 stale}
    alert_rule_test:
      - {alertname: SextantNoSql, eval_time: 55s, exp_alerts: []}
      - alertname: SextantNoSql
        eval_time: 1m30s
        exp_alerts: &no_sql
          - exp_labels: {volume: main, severity: critical}
            exp_annotations:
              summary: No engine has volume main open
              runbook: docs/operations.md#no-sql
      - {alertname: SextantNoSql, eval_time: 2m30s, exp_alerts: []}
      - {alertname: SextantNoSql, eval_time: 3m30s, exp_alerts: *no_sql}
      - {alertname: SextantNoSql, eval_time: 4m30s, exp_alerts: []}
      - alertname: SextantNoSql
        eval_time: 5m30s
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No engine has a volume open
              runbook: docs/operations.md#no-sql
      - alertname: SextantNotAnswering
        eval_time: 6m30s
        exp_alerts:
          - exp_labels: {job: sextant-engine, instance: engine-1, severity: warning}
            exp_annotations:
              summary: Prometheus cannot scrape engine-1
              runbook: docs/operations.md#a-process-does-not-answer

  - name: an engine takes over and cannot open the volume, because too few storage nodes are left
    interval: 5s
    input_series:
      - {series: 'up{job="sextant-engine", instance="engine-1"}', values: 1x11 0x20}
      - {series: 'up{job="sextant-engine", instance="engine-2"}', values: 1x40}
      - {series: 'sextant_engine_writer{instance="engine-1"}', values: 1x11 stale}
      - {series: 'sextant_engine_writer{instance="engine-2"}', values: 0x40}
      - {series: 'sextant_meta_volume_epoch{volume="main", instance="meta-1"}', values: 1x11 2x20}
      - {series: 'sextant_meta_writer_up{volume="main", engine="engine-2", instance="meta-1"}', values: 1x40}
    alert_rule_test:
      - alertname: SextantNoSql
        eval_time: 1m30s
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No engine has a volume open
              runbook: docs/operations.md#no-sql

  - name: an engine does not reach the metadata group
    interval: 5s
    input_series:
      - {series: 'sextant_volume_lease_age_seconds{instance="engine-1"}', values: 0.3x11 3+5x20}
    alert_rule_test:
      - {alertname: SextantLeaseNotRenewed, eval_time: 1m, exp_alerts: []}
      - alertname: SextantLeaseNotRenewed
        eval_time: 1m30s
        exp_alerts:
          - exp_labels: {instance: engine-1, severity: warning}
            exp_annotations:
              summary: "engine-1 cannot renew its lease: another engine may take its volume"
              runbook: docs/operations.md#a-lease-is-not-renewed

  - name: a disk fills up
    interval: 5s
    input_series:
      - {series: 'sextant_disk_free_bytes{instance="segment-1", holds="data"}', values: 50x11 5x100}
      - {series: 'sextant_disk_bytes{instance="segment-1", holds="data"}', values: 100x120}
      - {series: 'sextant_segment_device_full{instance="segment-1"}', values: 0x23 1x90}
    alert_rule_test:
      - {alertname: SextantDiskFull, eval_time: 1m30s, exp_alerts: []}
      - alertname: SextantDiskFull
        eval_time: 2m30s
        exp_alerts:
          - exp_labels: {instance: segment-1, severity: critical}
            exp_annotations:
              summary: The disk of segment-1 is full, so the node will soon reject log writes
              runbook: docs/operations.md#a-disk-is-full-or-fills-up
      - {alertname: SextantDiskFillsUp, eval_time: 5m30s, exp_alerts: []}
      - alertname: SextantDiskFillsUp
        eval_time: 6m30s
        exp_alerts:
          - exp_labels: {instance: segment-1, holds: data, severity: warning}
            exp_annotations:
              summary: Less than a tenth of the disk of segment-1 is free (data)
              runbook: docs/operations.md#a-disk-is-full-or-fills-up

  - name: somebody guesses passwords
    interval: 15s
    input_series:
      - {series: 'sextant_sql_login_failures_total{instance="engine-1", reason="wrong_password"}', values: 0x8 0+2x40}
      - {series: 'sextant_sql_login_failures_total{instance="engine-1", reason="no_role"}', values: 0x8 0+1x40}
      - {series: 'sextant_sql_login_failures_total{instance="engine-2", reason="wrong_password"}', values: 0x8 0 1 2 3x40}
    alert_rule_test:
      - {alertname: SextantLoginsFail, eval_time: 2m30s, exp_alerts: []}
      - alertname: SextantLoginsFail
        eval_time: 7m
        exp_alerts:
          - exp_labels: {instance: engine-1, severity: warning}
            exp_annotations:
              summary: Many logins are failing on engine-1
              runbook: docs/operations.md#logins-fail

  - name: a certificate ends soon
    interval: 1m
    input_series:
      - {series: 'sextant_cluster_certificate_end_seconds{instance="plain"}', values: 0x5}
      - {series: 'sextant_cluster_certificate_end_seconds{instance="new"}', values: 1300000x5}
      - {series: 'sextant_cluster_certificate_end_seconds{instance="old"}', values: 1200000x5}
    alert_rule_test:
      - alertname: SextantCertificateEnds
        eval_time: 1m
        exp_alerts:
          - exp_labels: {instance: old, severity: warning}
            exp_annotations:
              summary: The cluster certificate of old expires within two weeks
              runbook: docs/operations.md#a-certificate-ends-soon

  - name: commits are measured
    interval: 15s
    input_series:
      - {series: 'sextant_sql_commit_seconds_bucket{le="0.001"}', values: 0+150x20}
      - {series: 'sextant_sql_commit_seconds_bucket{le="+Inf"}', values: 0+150x20}
      - {series: 'sextant_sql_statements_total{kind="insert"}', values: 0+150x20}
    promql_expr_test:
      - {expr: 'sextant:statements:rate1m', eval_time: 4m, exp_samples: [{labels: 'sextant:statements:rate1m', value: 10}]}
      - {expr: 'sextant:commit_seconds:p99_1m < 0.001', eval_time: 4m, exp_samples: [{labels: 'sextant:commit_seconds:p99_1m', value: 0.00099}]}

  - name: the archive is away, as all copies of a group find
    interval: 30s
    input_series:
      - {series: 'sextant_segment_archive_lag_seconds{volume="9", pg="0", instance="segment-1"}', values: 0+30x30}
      - {series: 'sextant_segment_archive_lag_seconds{volume="9", pg="0", instance="segment-2"}', values: 60+30x30}
      # The copy that writes to the archive is up to date.
      - {series: 'sextant_segment_archive_lag_seconds{volume="10", pg="0", instance="segment-1"}', values: 30x30}
      - {series: 'sextant_segment_archive_lag_seconds{volume="10", pg="0", instance="segment-2"}', values: 0+30x30}
    alert_rule_test:
      - {alertname: SextantArchiveBehind, eval_time: 5m, exp_alerts: []}
      - alertname: SextantArchiveBehind
        eval_time: 8m
        exp_alerts:
          - exp_labels: {volume: "9", pg: "0", severity: warning}
            exp_annotations:
              summary: Archiving of volume 9 is behind by 8m 0s
              runbook: docs/operations.md#the-archive-is-behind

  - name: volumes that no engine has open for a reason
    interval: 5s
    input_series:
      - {series: 'sextant_meta_volume_epoch{volume="main", instance="meta-1"}', values: 3x30}
      - {series: 'sextant_meta_writer_up{volume="main", instance="meta-1"}', values: 1x30}
      - {series: 'sextant_meta_volume_epoch{volume="clone", instance="meta-1"}', values: 0x30}
      - {series: 'sextant_meta_volume_epoch{volume="repaired", instance="meta-1"}', values: 0x2 1x27}
      - {series: 'sextant_meta_writer_up{volume="repaired", engine="caretaker-1", instance="meta-1"}', values: _x3 1x2 stale}
      - {series: 'sextant_meta_volume_epoch{volume="main.before-rewind-2026-12-20T22:46:09Z", instance="meta-1"}', values: 2x30}
    alert_rule_test:
      - {alertname: SextantNoSql, eval_time: 2m, exp_alerts: []}

  - name: the archive is away or damaged, and failovers repeat
    interval: 30s
    input_series:
      - {series: 'sextant_segment_archive_away_seconds{instance="segment-1"}', values: 0+30x10}
      - {series: 'sextant_segment_archive_lost_runs_total{instance="segment-2"}', values: 0x4 1x6}
      - {series: 'sextant_meta_recent_failovers{volume="main", instance="meta-1"}', values: 2x4 3x6}
    alert_rule_test:
      - {alertname: SextantArchiveAway, eval_time: 1m, exp_alerts: []}
      - {alertname: SextantArchiveDamaged, eval_time: 1m, exp_alerts: []}
      - {alertname: SextantFailoversRepeat, eval_time: 1m, exp_alerts: []}
      - alertname: SextantArchiveAway
        eval_time: 4m
        exp_alerts:
          - exp_labels: {instance: segment-1, severity: warning}
            exp_annotations:
              summary: segment-1 has not been able to use the archive for 4m 0s
              runbook: docs/operations.md#the-archive-is-away
      - alertname: SextantArchiveDamaged
        eval_time: 4m
        exp_alerts:
          - exp_labels: {instance: segment-2, severity: warning}
            exp_annotations:
              summary: segment-2 found missing or damaged archive objects
              runbook: docs/operations.md#the-archive-is-damaged
      - alertname: SextantFailoversRepeat
        eval_time: 4m
        exp_alerts:
          - exp_labels: {volume: main, severity: warning}
            exp_annotations:
              summary: Volume main has had 3 failovers in ten minutes
              runbook: docs/operations.md#failovers-repeat

  - name: an abandoned slot grows to its limit
    interval: 5s
    input_series:
      - {series: 'sextant_engine_slot_retained_bytes{instance="engine-1"}', values: 0+20x50 0x20}
      - {series: 'sextant_engine_slot_limit_bytes{instance="engine-1"}', values: 1000x70}
      - {series: 'sextant_engine_replication_slots{state="lost", instance="engine-1"}', values: 0x50 1x20}
    alert_rule_test:
      - {alertname: SextantSlotBehind, eval_time: 2m, exp_alerts: []}
      - alertname: SextantSlotBehind
        eval_time: 4m
        exp_alerts:
          - exp_labels: {instance: engine-1, severity: warning}
            exp_annotations:
              summary: A replication slot on engine-1 retains more than half its limit, and is lost at the limit
              runbook: docs/operations.md#a-replication-slot-is-behind-or-lost
      - alertname: SextantSlotLost
        eval_time: 5m
        exp_alerts:
          - exp_labels: {instance: engine-1, severity: warning}
            exp_annotations:
              summary: A replication slot on engine-1 is lost, so its consumer misses changes
              runbook: docs/operations.md#a-replication-slot-is-behind-or-lost

  - name: a finding fires once, and a notice or a paused engine not at all
    interval: 5s
    input_series:
      - {series: sextant_health_checked, values: 1x20}
      - {series: 'sextant_health_findings{kind="disk_hung", severity="warning", runbook="docs/operations.md#a-disk-hangs"}', values: 1x20}
      - {series: 'sextant_health_findings{kind="no_backups", severity="notice"}', values: 1x20}
      - {series: 'sextant_health_findings{kind="no_sql", severity="critical"}', values: 0x20}
      - {series: 'sextant_health_findings{kind="member_silent", severity="warning"}', values: 1x20}
      - {series: 'sextant_meta_member_up{member="2"}', values: 0x20}
      - {series: 'up{job="sextant-engine"}', values: 1x20}
      - {series: sextant_engine_writer, values: 0x20}
    alert_rule_test:
      - {alertname: SextantNoSql, eval_time: 1m, exp_alerts: []}
      - alertname: SextantFinding
        eval_time: 1m
        exp_alerts:
          - exp_labels: {kind: disk_hung, severity: warning, runbook: "docs/operations.md#a-disk-hangs"}
            exp_annotations:
              summary: "`sextant health` reports disk_hung: see docs/operations.md#a-disk-hangs"
              runbook: docs/operations.md#health-has-a-finding

  - name: a backlog of purge fires unless it is small or shrinks
    interval: 1m
    input_series:
      - {series: 'sextant_engine_purge_backlog_rows{instance="stuck"}', values: 2000000x40}
      - {series: 'sextant_engine_purge_backlog_rows{instance="shrinking"}', values: 9000000-100000x40}
      - {series: 'sextant_engine_purge_backlog_rows{instance="small"}', values: 0+100x40}
    alert_rule_test:
      - alertname: SextantPurgeBehind
        eval_time: 35m
        exp_alerts:
          - exp_labels: {instance: stuck, severity: warning}
            exp_annotations:
              summary: Dead rows pile up on stuck, so tables grow
              runbook: docs/operations.md#purge-is-behind

  - name: an old holder and a stall of purge fire, and an old slot does not
    interval: 1m
    input_series:
      - {series: 'sextant_engine_purge_holder_age_seconds{instance="e", kind="cursor", holder="session 7", command="SELECT pg_terminate_backend(7)"}', values: 0+60x10}
      - {series: 'sextant_engine_purge_holder_age_seconds{instance="e", kind="slot", holder="slot"}', values: 0+60x10}
      - {series: 'sextant_engine_purge_stalled_seconds{instance="e"}', values: 0+30x10}
    alert_rule_test:
      - {alertname: SextantPurgeHeldBack, eval_time: 5m, exp_alerts: []}
      - alertname: SextantPurgeHeldBack
        eval_time: 6m
        exp_alerts:
          - exp_labels: {instance: e, kind: cursor, holder: session 7, command: SELECT pg_terminate_backend(7), severity: warning}
            exp_annotations:
              summary: "session 7 (cursor) on e has held purge back for 6m 0s. To end it: SELECT pg_terminate_backend(7)"
              runbook: docs/operations.md#purge-is-held-back
      - {alertname: SextantPurgeStalled, eval_time: 2m, exp_alerts: []}
      - alertname: SextantPurgeStalled
        eval_time: 4m
        exp_alerts:
          - exp_labels: {instance: e, severity: warning}
            exp_annotations:
              summary: Purge on e has made no progress for 2m 0s, although nothing holds it back
              runbook: docs/operations.md#purge-is-behind
