# Prometheus alerting rules for Strata, etcd and mixed clusters.
#
# The rules match every job whose name contains "strata" or "etcd", and assume one
# job per cluster. Only Strata exports strata_tail_bytes, which the rules use to
# distinguish the two. docs/alerts.md explains each alert and how to respond.
groups:
  - name: strata
    rules:
      - alert: StrataMemberDown
        expr: up{job=~".*(strata|etcd).*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} is down.'

      - alert: StrataQuorumLost
        expr: |
          sum by (job) (up{job=~".*(strata|etcd).*"})
            <= count by (job) (up{job=~".*(strata|etcd).*"}) / 2
          unless max by (job) (etcd_server_has_leader{job=~".*(strata|etcd).*"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Only {{ $value }} members of {{ $labels.job }} are up; the cluster has lost quorum.'

      - alert: StrataNoLeader
        expr: etcd_server_has_leader{job=~".*(strata|etcd).*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has no leader.'

      # The counter grows only while something probes /readyz.
      - alert: StrataMemberStuck
        expr: |
          sum by (job, instance) (rate(etcd_server_healthchecks_total{
            job=~".*(strata|etcd).*", name="progress", status="error"}[2m])) > 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: 'A thread of {{ $labels.instance }} makes no progress, probably because a disk hangs.'

      - alert: StrataLeaderChanges
        expr: |
          max by (job) (increase(
            etcd_server_leader_changes_seen_total{job=~".*(strata|etcd).*"}[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: 'The leader of {{ $labels.job }} changed {{ $value | humanize }} times in 15 minutes.'

      # Strata exports alarms, and etcd does from 3.6 on.
      - alert: StrataAlarmRaised
        expr: |
          max by (job, alarm_type) (
            etcd_debugging_server_alarms{job=~".*(strata|etcd).*"}) > 0
        labels: {severity: critical}
        annotations:
          summary: 'The {{ $labels.alarm_type }} alarm is active on {{ $labels.job }}.'

      # The second term is for etcd, which counts its file.
      - alert: StrataQuotaNearlyUsed
        expr: |
          (
            strata_quota_used_bytes{job=~".*(strata|etcd).*"}
            or
            etcd_mvcc_db_total_size_in_bytes{job=~".*(strata|etcd).*"}
              unless on (job, instance) strata_tail_bytes
          ) / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has used {{ $value | humanizePercentage }} of its quota.'

      - alert: StrataQuotaFullSoon
        expr: |
          (
            predict_linear(strata_quota_used_bytes{job=~".*(strata|etcd).*"}[1h], 4 * 3600)
            or
            predict_linear(etcd_mvcc_db_total_size_in_bytes{job=~".*(strata|etcd).*"}[1h], 4 * 3600)
              unless on (job, instance) strata_tail_bytes
          ) / (etcd_server_quota_backend_bytes > 0) > 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} will exceed its quota within four hours at the current rate.'

      - alert: StrataLogSyncSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*(strata|etcd).*"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 WAL fsync latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}.'

      - alert: StrataPeerSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, To, le) (
            rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*(strata|etcd).*"}[5m]))) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 round-trip time from {{ $labels.instance }} to member {{ $labels.To }} is {{ $value | humanizeDuration }}.'

      - alert: StrataCallsFail
        expr: |
          sum by (job, instance, grpc_service, grpc_method) (rate(grpc_server_handled_total{
              job=~".*(strata|etcd).*", grpc_type="unary",
              grpc_code=~"Unknown|DeadlineExceeded|ResourceExhausted|Internal|Unavailable|DataLoss"}[5m]))
            / sum by (job, instance, grpc_service, grpc_method) (rate(grpc_server_handled_total{
              job=~".*(strata|etcd).*", grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanizePercentage }} of {{ $labels.grpc_method }} requests fail on {{ $labels.instance }}.'

      # Strata exports this histogram, and etcd does from 3.7 on.
      - alert: StrataCallsSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, type, le) (
            rate(etcd_server_request_duration_seconds_bucket{
              job=~".*(strata|etcd).*", type=~"Range|Put|DeleteRange|Txn|ReadonlyTxn"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The p99 {{ $labels.type }} latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}.'

      - alert: StrataDataDamaged
        expr: strata_checksum_failures_total > 0
        labels: {severity: critical}
        annotations:
          summary: 'The database of {{ $labels.instance }} of {{ $labels.job }} is damaged.'

      - alert: StrataRejoinStuck
        expr: strata_rejoin_in_progress > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has been rejoining for ten minutes.'

      - alert: StrataMemberReplaced
        expr: increase(strata_rejoin_steps_total{step="member_removed"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'A member of {{ $labels.job }} lost its data, and {{ $labels.instance }} replaced it.'

      # Not the age of the last archived entry, which also grows on an idle cluster.
      - alert: StrataArchiveBehind
        expr: max by (job) (strata_archive_lag_seconds) > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'The changes of the last {{ $value | humanizeDuration }} in {{ $labels.job }} are not archived.'

      # The second part finds a gap that was recorded before the member's first scrape.
      - alert: StrataArchiveGap
        expr: |
          count by (job) (increase(strata_archive_gaps_total[1h]) > 0
            or (strata_archive_gaps_total > 0 and time() - process_start_time_seconds < 3600))
        labels: {severity: warning}
        annotations:
          summary: 'The archive of {{ $labels.job }} has a new gap, within which no point can be restored.'

      # The wait gives a new archive time for its first daily verification.
      - alert: StrataArchiveNotVerified
        expr: |
          time() - max by (job) (strata_archive_last_verified_timestamp_seconds
            and strata_archive_enabled == 1) > 24 * 3600
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: 'No restore from the archive of {{ $labels.job }} has been verified for more than a day.'

      # The counter finds a break that was repaired between two scrapes.
      - alert: StrataArchiveBroken
        expr: |
          count by (job) (strata_archive_broken == 1 or strata_archive_verify_failed == 1
            or increase(strata_archive_breaks_total[1h]) > 0
            or (strata_archive_breaks_total > 0 and time() - process_start_time_seconds < 3600))
        labels: {severity: warning}
        annotations:
          summary: 'The archive of {{ $labels.job }} has a missing or damaged object.'

      - alert: StrataClusterReplaced
        expr: max by (job) (strata_archive_replaced) == 1
        labels: {severity: critical}
        annotations:
          summary: 'A promotion or a restore has replaced {{ $labels.job }}, which still runs.'

      - alert: StrataStandbyBehind
        expr: strata_standby_lag_seconds > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The standby {{ $labels.instance }} of {{ $labels.job }} does not keep up with its archive.'

      - alert: StrataSnapshotFailing
        expr: sum by (job) (increase(strata_replication_snapshot_failures_total[30m])) > 1.5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} cannot store snapshots in PostgreSQL, so its log keeps growing.'

      - alert: StrataLogTooLarge
        expr: |
          max by (job) (strata_replication_log_bytes)
            > 3 * max by (job) (strata_replication_snapshot_bytes) + 4 * 1024 ^ 3
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'The log of {{ $labels.job }} in PostgreSQL is much larger than its snapshot.'

      - alert: StrataClockSkew
        expr: abs(strata_clock_skew_seconds) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The clock of {{ $labels.instance }} of {{ $labels.job }} is off by {{ $value | humanizeDuration }}.'

      - alert: StrataPrefixNearlyFull
        expr: max by (job, prefix) (strata_prefix_limit_used_ratio) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.prefix }} in {{ $labels.job }} uses {{ $value | humanizePercentage }} of its limit.'

      - alert: StrataCallerDelayed
        expr: |
          sum by (job, caller) (rate(strata_caller_delayed_total[5m]))
            / sum by (job, caller) (rate(strata_caller_requests_total[5m])) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Most requests of {{ $labels.caller }} to {{ $labels.job }} wait for its rate limit.'

      - alert: StrataCallerRefused
        expr: sum by (job, caller) (rate(strata_caller_refused_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} keeps refusing requests of {{ $labels.caller }}.'

      - alert: StrataAuditRecordsLost
        expr: increase(strata_audit_records_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has lost records of its audit log.'

      - alert: StrataKeptHistoryCutShort
        expr: strata_kept_rules_cut_short > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has discarded kept history before its age.'

      - alert: StrataKeptHistoryHasGap
        expr: strata_kept_rules_with_gap > 0
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} has a gap in its kept history.'

      - alert: StrataFilesNearlyOut
        expr: |
          os_fd_used{job=~".*(strata|etcd).*"} / os_fd_limit{job=~".*(strata|etcd).*"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} of {{ $labels.job }} uses {{ $value | humanizePercentage }} of its file descriptor limit.'

      # etcd does not export this metric.
      - alert: StrataCertificateExpiresSoon
        expr: (strata_certificate_expiry_timestamp_seconds - time()) > 0 < 21 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'

      - alert: StrataCertificateExpired
        expr: strata_certificate_expiry_timestamp_seconds <= time()
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }} has expired.'
