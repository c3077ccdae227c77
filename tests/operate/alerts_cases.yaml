# When each alert of tools/monitoring/alerts.yaml fires, and when it does not: for
# `promtool test rules`. "a" to "c" are members.
rule_files: [../../tools/monitoring/alerts.yaml]
evaluation_interval: 1m

tests:
  - name: one of three members is down
    interval: 1m
    input_series:
      - {series: 'up{job="strata", instance="a"}', values: '1x20'}
      - {series: 'up{job="strata", instance="b"}', values: '1x20'}
      - {series: 'up{job="strata", instance="c"}', values: '1x4 0x15'}
      - {series: 'up{job="node", instance="a"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: StrataMemberDown, exp_alerts: []}
      - eval_time: 12m
        alertname: StrataMemberDown
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: c}
            exp_annotations: {summary: c of strata is down.}
      - {eval_time: 12m, alertname: StrataQuorumLost, exp_alerts: []}

  - name: two of three, and one of two, are down
    interval: 1m
    input_series:
      - {series: 'up{job="my-etcd", instance="a"}', values: '1x20'}
      - {series: 'up{job="my-etcd", instance="b"}', values: '0x20'}
      - {series: 'up{job="my-etcd", instance="c"}', values: '0x20'}
      - {series: 'up{job="strata", instance="a"}', values: '1x20'}
      - {series: 'up{job="strata", instance="b"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 2m
        alertname: StrataQuorumLost
        exp_alerts:
          - exp_labels: {severity: critical, job: my-etcd}
            exp_annotations: {summary: 'Only 1 members of my-etcd are up; the cluster has lost quorum.'}
          - exp_labels: {severity: critical, job: strata}
            exp_annotations: {summary: 'Only 1 members of strata are up; the cluster has lost quorum.'}

  - name: one of two servers on PostgreSQL is down, and the other serves until the database is down too
    interval: 1m
    input_series:
      - {series: 'up{job="strata", instance="a"}', values: '1x20'}
      - {series: 'up{job="strata", instance="b"}', values: '0x20'}
      - {series: 'etcd_server_has_leader{job="strata", instance="a"}', values: '1x9 0x10'}
    alert_rule_test:
      - {eval_time: 9m, alertname: StrataQuorumLost, exp_alerts: []}
      - eval_time: 12m
        alertname: StrataQuorumLost
        exp_alerts:
          - exp_labels: {severity: critical, job: strata}
            exp_annotations: {summary: 'Only 1 members of strata are up; the cluster has lost quorum.'}

  - name: a member has no leader
    interval: 1m
    input_series:
      - {series: 'etcd_server_has_leader{job="strata", instance="a"}', values: '1x5 0x5'}
      - {series: 'etcd_server_has_leader{job="strata", instance="b"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataNoLeader, exp_alerts: []}
      - eval_time: 8m
        alertname: StrataNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: strata, instance: a}
            exp_annotations: {summary: a of strata has no leader.}

  - name: a disk hangs for a moment, and later for long
    interval: 1m
    input_series:
      - {series: 'etcd_server_healthchecks_total{job="strata", instance="a", name="progress", status="error"}',
         values: '0x3 1x6 7+6x8'}
    alert_rule_test:
      - {eval_time: 8m, alertname: StrataMemberStuck, exp_alerts: []}
      - eval_time: 17m
        alertname: StrataMemberStuck
        exp_alerts:
          - exp_labels: {severity: critical, job: strata, instance: a}
            exp_annotations: {summary: 'A thread of a makes no progress, probably because a disk hangs.'}

  - name: the leader changes once, and then every other minute
    interval: 1m
    input_series:
      - {series: 'etcd_server_leader_changes_seen_total{job="strata", instance="a"}',
         values: '1x5 2x14 2 3 3 4 4 5 5 6 6 7 7 8 8 9 9 10'}
    alert_rule_test:
      - {eval_time: 18m, alertname: StrataLeaderChanges, exp_alerts: []}
      - eval_time: 35m
        alertname: StrataLeaderChanges
        exp_alerts:
          - exp_labels: {severity: warning, job: strata}
            exp_annotations: {summary: The leader of strata changed 7 times in 15 minutes.}

  - name: an alarm is raised and disarmed
    interval: 1m
    input_series:
      - {series: 'etcd_debugging_server_alarms{job="strata", instance="a", server_id="1", alarm_type="NOSPACE"}',
         values: '_x4 1x4 stale'}
      - {series: 'etcd_debugging_server_alarms{job="strata", instance="b", server_id="1", alarm_type="NOSPACE"}',
         values: '_x4 1x4 stale'}
    alert_rule_test:
      - {eval_time: 3m, alertname: StrataAlarmRaised, exp_alerts: []}
      - eval_time: 6m
        alertname: StrataAlarmRaised
        exp_alerts:
          - exp_labels: {severity: critical, job: strata, alarm_type: NOSPACE}
            exp_annotations: {summary: The NOSPACE alarm is active on strata.}
      - {eval_time: 10m, alertname: StrataAlarmRaised, exp_alerts: []}

  # Each has a file of 90 bytes, 50 of them in use; "b" has more in use than "a", and "c" is etcd's.
  - name: the quota counts live data in Strata, and the file in etcd
    interval: 1m
    input_series:
      - {series: 'strata_tail_bytes{job="strata", instance="a"}', values: '0x30'}
      - {series: 'strata_tail_bytes{job="strata", instance="b"}', values: '0x30'}
      - {series: 'etcd_server_quota_backend_bytes{job="strata", instance="a"}', values: '100x30'}
      - {series: 'etcd_server_quota_backend_bytes{job="strata", instance="b"}', values: '100x30'}
      - {series: 'etcd_server_quota_backend_bytes{job="strata", instance="c"}', values: '100x30'}
      - {series: 'etcd_server_quota_backend_bytes{job="strata", instance="unlimited"}', values: '-1x30'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="strata", instance="a"}', values: '90x30'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="strata", instance="b"}', values: '90x30'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="strata", instance="c"}', values: '90x30'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="strata", instance="unlimited"}', values: '90x30'}
      - {series: 'strata_quota_used_bytes{job="strata", instance="a"}', values: '50x30'}
      - {series: 'strata_quota_used_bytes{job="strata", instance="b"}', values: '85x30'}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="strata", instance="c"}', values: '50x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataQuotaNearlyUsed, exp_alerts: []}
      - eval_time: 15m
        alertname: StrataQuotaNearlyUsed
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: b}
            exp_annotations: {summary: b of strata has used 85% of its quota.}
          - exp_labels: {severity: warning, job: strata, instance: c}
            exp_annotations: {summary: c of strata has used 90% of its quota.}

  - name: kept history does not count
    interval: 1m
    input_series:
      - {series: 'strata_tail_bytes{job="strata", instance="a"}', values: '0x120'}
      - {series: 'etcd_server_quota_backend_bytes{job="strata", instance="a"}', values: '100x120'}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="strata", instance="a"}', values: '144+1x120'}
      - {series: 'strata_backend_compression_saved_bytes{job="strata", instance="a"}', values: '0x120'}
      - {series: 'strata_quota_used_bytes{job="strata", instance="a"}', values: '2x120'}
    alert_rule_test:
      - {eval_time: 100m, alertname: StrataQuotaNearlyUsed, exp_alerts: []}
      - {eval_time: 100m, alertname: StrataQuotaFullSoon, exp_alerts: []}

  # Of "a" the file grows and not the data, of "b" the data does; "c" is etcd's.
  - name: data grows
    interval: 1m
    input_series:
      - {series: 'strata_tail_bytes{job="strata", instance="a"}', values: '0x120'}
      - {series: 'strata_tail_bytes{job="strata", instance="b"}', values: '0x120'}
      - {series: 'etcd_server_quota_backend_bytes{job="strata", instance="a"}', values: '1000x120'}
      - {series: 'etcd_server_quota_backend_bytes{job="strata", instance="b"}', values: '1000x120'}
      - {series: 'etcd_server_quota_backend_bytes{job="strata", instance="c"}', values: '1000x120'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="strata", instance="a"}', values: '100+5x120'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="strata", instance="b"}', values: '100+5x120'}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="strata", instance="c"}', values: '100+5x120'}
      - {series: 'strata_quota_used_bytes{job="strata", instance="a"}', values: '100x120'}
      - {series: 'strata_quota_used_bytes{job="strata", instance="b"}', values: '100+5x120'}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="strata", instance="c"}', values: '100x120'}
    alert_rule_test:
      - {eval_time: 10m, alertname: StrataQuotaFullSoon, exp_alerts: []}
      - eval_time: 110m
        alertname: StrataQuotaFullSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: b}
            exp_annotations:
              summary: b of strata will exceed its quota within four hours at the current rate.
          - exp_labels: {severity: warning, job: strata, instance: c}
            exp_annotations:
              summary: c of strata will exceed its quota within four hours at the current rate.

  # "a" syncs within 10 ms. On "b" every tenth sync takes up to 200.
  - name: a slow disk
    interval: 1m
    input_series:
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="strata", instance="a", le="0.01"}', values: '0+100x30'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="strata", instance="a", le="0.2"}', values: '0+100x30'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="strata", instance="a", le="+Inf"}', values: '0+100x30'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="strata", instance="b", le="0.01"}', values: '0+90x30'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="strata", instance="b", le="0.2"}', values: '0+100x30'}
      - {series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="strata", instance="b", le="+Inf"}', values: '0+100x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataLogSyncSlow, exp_alerts: []}
      - eval_time: 20m
        alertname: StrataLogSyncSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: b}
            exp_annotations: {summary: The p99 WAL fsync latency is 181ms on b.}

  - name: a slow way to one of two peers
    interval: 1m
    input_series:
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="strata", instance="a", To="2", le="0.1"}', values: '0+10x30'}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="strata", instance="a", To="2", le="+Inf"}', values: '0+10x30'}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="strata", instance="a", To="3", le="0.1"}', values: '0x30'}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="strata", instance="a", To="3", le="0.2"}', values: '0+10x30'}
      - {series: 'etcd_network_peer_round_trip_time_seconds_bucket{job="strata", instance="a", To="3", le="+Inf"}', values: '0+10x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataPeerSlow, exp_alerts: []}
      - eval_time: 20m
        alertname: StrataPeerSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a, To: '3'}
            exp_annotations: {summary: The p99 round-trip time from a to member 3 is 199ms.}

  # Puts fail for want of a quorum; what ranges fail with is the clients' own.
  - name: calls that fail
    interval: 1m
    input_series:
      - series: 'grpc_server_handled_total{job="strata", instance="a", grpc_type="unary", grpc_service="etcdserverpb.KV", grpc_method="Put", grpc_code="OK"}'
        values: '0+90x30'
      - series: 'grpc_server_handled_total{job="strata", instance="a", grpc_type="unary", grpc_service="etcdserverpb.KV", grpc_method="Put", grpc_code="Unavailable"}'
        values: '0+10x30'
      - series: 'grpc_server_handled_total{job="strata", instance="a", grpc_type="unary", grpc_service="etcdserverpb.KV", grpc_method="Range", grpc_code="OutOfRange"}'
        values: '0+10x30'
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataCallsFail, exp_alerts: []}
      - eval_time: 20m
        alertname: StrataCallsFail
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a, grpc_service: etcdserverpb.KV, grpc_method: Put}
            exp_annotations: {summary: 10% of Put requests fail on a.}

  # A lease is not what the alert is about.
  - name: calls that are slow
    interval: 1m
    input_series:
      - {series: 'etcd_server_request_duration_seconds_bucket{job="strata", instance="a", type="Put", success="true", le="0.512"}', values: '0x30'}
      - {series: 'etcd_server_request_duration_seconds_bucket{job="strata", instance="a", type="Put", success="true", le="1.024"}', values: '0+10x30'}
      - {series: 'etcd_server_request_duration_seconds_bucket{job="strata", instance="a", type="Put", success="true", le="+Inf"}', values: '0+10x30'}
      - {series: 'etcd_server_request_duration_seconds_bucket{job="strata", instance="a", type="Range", success="true", le="0.001"}', values: '0+10x30'}
      - {series: 'etcd_server_request_duration_seconds_bucket{job="strata", instance="a", type="Range", success="true", le="+Inf"}', values: '0+10x30'}
      - {series: 'etcd_server_request_duration_seconds_bucket{job="strata", instance="a", type="LeaseGrant", success="true", le="1.024"}', values: '0x30'}
      - {series: 'etcd_server_request_duration_seconds_bucket{job="strata", instance="a", type="LeaseGrant", success="true", le="+Inf"}', values: '0+10x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataCallsSlow, exp_alerts: []}
      - eval_time: 20m
        alertname: StrataCallsSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a, type: Put}
            exp_annotations: {summary: The p99 Put latency is 1.019s on a.}

  - name: a damaged page, and files that run out
    interval: 1m
    input_series:
      - {series: 'strata_checksum_failures_total{job="strata", instance="a"}', values: '0x10 1x10'}
      - {series: 'strata_checksum_failures_total{job="strata", instance="b"}', values: '0x20'}
      - {series: 'os_fd_limit{job="strata", instance="a"}', values: '1000x20'}
      - {series: 'os_fd_limit{job="strata", instance="b"}', values: '1000x20'}
      - {series: 'os_fd_used{job="strata", instance="a"}', values: '100x20'}
      - {series: 'os_fd_used{job="strata", instance="b"}', values: '100x5 900x15'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataDataDamaged, exp_alerts: []}
      - eval_time: 15m
        alertname: StrataDataDamaged
        exp_alerts:
          - exp_labels: {severity: critical, job: strata, instance: a}
            exp_annotations: {summary: The database of a of strata is damaged.}
      - {eval_time: 5m, alertname: StrataFilesNearlyOut, exp_alerts: []}
      - eval_time: 15m
        alertname: StrataFilesNearlyOut
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: b}
            exp_annotations: {summary: b of strata uses 90% of its file descriptor limit.}

  - name: one member rejoins quickly, another is stuck
    interval: 1m
    input_series:
      - {series: 'strata_rejoin_in_progress{job="strata", instance="b"}', values: '0x9 1x2 0x20'}
      - {series: 'strata_rejoin_in_progress{job="strata", instance="c"}', values: '0x9 1x20'}
      - {series: 'strata_rejoin_steps_total{job="strata", instance="a", step="member_removed"}', values: '0x9 1x20'}
    alert_rule_test:
      - {eval_time: 15m, alertname: StrataRejoinStuck, exp_alerts: []}
      - eval_time: 25m
        alertname: StrataRejoinStuck
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: c}
            exp_annotations: {summary: c of strata has been rejoining for ten minutes.}
      - {eval_time: 5m, alertname: StrataMemberReplaced, exp_alerts: []}
      - eval_time: 15m
        alertname: StrataMemberReplaced
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a, step: member_removed}
            exp_annotations: {summary: 'A member of strata lost its data, and a replaced it.'}

  - name: an archive is briefly slow, then away until it has a gap
    interval: 1m
    input_series:
      - {series: 'strata_archive_lag_seconds{job="strata", instance="a"}', values: '0x2 90 0x5 60+60x10 0x99'}
      - {series: 'strata_archive_lag_seconds{job="strata", instance="b"}', values: '0x120'}
      - {series: 'strata_archive_gaps_total{job="strata", instance="a"}', values: '0x20 1x99'}
    alert_rule_test:
      - {eval_time: 3m, alertname: StrataArchiveBehind, exp_alerts: []}
      - eval_time: 14m
        alertname: StrataArchiveBehind
        exp_alerts:
          - exp_labels: {severity: critical, job: strata}
            exp_annotations: {summary: The changes of the last 5m 0s in strata are not archived.}
      - {eval_time: 25m, alertname: StrataArchiveBehind, exp_alerts: []}
      - {eval_time: 15m, alertname: StrataArchiveGap, exp_alerts: []}
      - eval_time: 25m
        alertname: StrataArchiveGap
        exp_alerts:
          - exp_labels: {severity: warning, job: strata}
            exp_annotations: {summary: 'The archive of strata has a new gap, within which no point can be restored.'}
      - {eval_time: 90m, alertname: StrataArchiveGap, exp_alerts: []}

  - name: an archive breaks briefly and later fails a verification, and its cluster is replaced
    interval: 1m
    input_series:
      - {series: 'strata_archive_breaks_total{job="strata", instance="a"}', values: '0x10 1x99'}
      - {series: 'strata_archive_verify_failed{job="strata", instance="a"}', values: '0x90 1x19'}
      - {series: 'strata_archive_replaced{job="strata", instance="a"}', values: '0x90 1x19'}
    alert_rule_test:
      - {eval_time: 80m, alertname: StrataArchiveBroken, exp_alerts: []}
      - {eval_time: 80m, alertname: StrataClusterReplaced, exp_alerts: []}
      - eval_time: 15m
        alertname: StrataArchiveBroken
        exp_alerts:
          - exp_labels: {severity: warning, job: strata}
            exp_annotations: {summary: 'The archive of strata has a missing or damaged object.'}
      - eval_time: 95m
        alertname: StrataArchiveBroken
        exp_alerts:
          - exp_labels: {severity: warning, job: strata}
            exp_annotations: {summary: 'The archive of strata has a missing or damaged object.'}
      - eval_time: 95m
        alertname: StrataClusterReplaced
        exp_alerts:
          - exp_labels: {severity: critical, job: strata}
            exp_annotations: {summary: 'A promotion or a restore has replaced strata, which still runs.'}

  - name: a member records a gap before its first scrape
    interval: 1m
    input_series:
      - {series: 'strata_archive_gaps_total{job="strata", instance="a"}', values: '1x99'}
      - {series: 'process_start_time_seconds{job="strata", instance="a"}', values: '0x99'}
    alert_rule_test:
      - eval_time: 5m
        alertname: StrataArchiveGap
        exp_alerts:
          - exp_labels: {severity: warning, job: strata}
            exp_annotations: {summary: 'The archive of strata has a new gap, within which no point can be restored.'}
      - {eval_time: 70m, alertname: StrataArchiveGap, exp_alerts: []}

  - name: one archive is verified daily, another is not, and a third cluster has none
    interval: 5m
    input_series:
      - {series: 'strata_archive_enabled{job="daily", instance="a"}', values: '1x620'}
      - {series: 'strata_archive_last_verified_timestamp_seconds{job="daily", instance="a"}', values: '0x300 90000x300 180000x20'}
      - {series: 'strata_archive_enabled{job="stale", instance="a"}', values: '1x620'}
      - {series: 'strata_archive_last_verified_timestamp_seconds{job="stale", instance="a"}', values: '0x620'}
      - {series: 'strata_archive_enabled{job="none", instance="a"}', values: '0x620'}
      - {series: 'strata_archive_last_verified_timestamp_seconds{job="none", instance="a"}', values: '0x620'}
    alert_rule_test:
      - {eval_time: 49h, alertname: StrataArchiveNotVerified, exp_alerts: []}
      - eval_time: 51h
        alertname: StrataArchiveNotVerified
        exp_alerts:
          - exp_labels: {severity: warning, job: stale}
            exp_annotations: {summary: No restore from the archive of stale has been verified for more than a day.}

  - name: one standby catches up, another never reads its archive
    interval: 1m
    input_series:
      - {series: 'strata_standby_lag_seconds{job="strata", instance="a"}', values: '100x5 1x20'}
      - {series: 'strata_standby_lag_seconds{job="strata", instance="b"}', values: '+Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataStandbyBehind, exp_alerts: []}
      - eval_time: 11m
        alertname: StrataStandbyBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: b}
            exp_annotations: {summary: The standby b of strata does not keep up with its archive.}

  - name: one snapshot in PostgreSQL fails, and later all do
    interval: 5m
    input_series:
      - {series: 'strata_replication_snapshot_failures_total{job="strata", instance="a"}', values: '0x2 1x9 2+1x30'}
      - {series: 'strata_replication_snapshot_bytes{job="strata", instance="a"}', values: '1000000000x43'}
      - {series: 'strata_replication_log_bytes{job="strata", instance="a"}', values: '2000000000x19 9000000000x23'}
    alert_rule_test:
      - {eval_time: 35m, alertname: StrataSnapshotFailing, exp_alerts: []}
      - eval_time: 100m
        alertname: StrataSnapshotFailing
        exp_alerts:
          - exp_labels: {severity: warning, job: strata}
            exp_annotations: {summary: 'strata cannot store snapshots in PostgreSQL, so its log keeps growing.'}
      - {eval_time: 90m, alertname: StrataLogTooLarge, exp_alerts: []}
      - eval_time: 170m
        alertname: StrataLogTooLarge
        exp_alerts:
          - exp_labels: {severity: warning, job: strata}
            exp_annotations: {summary: The log of strata in PostgreSQL is much larger than its snapshot.}

  - name: a certificate enters its last three weeks and is renewed, another expires
    interval: 1m
    input_series:
      - {series: 'strata_certificate_expiry_timestamp_seconds{job="strata", instance="a", file="a.crt", subject="CN=a"}', values: '1815000x20 9000000x20'}
      - {series: 'strata_certificate_expiry_timestamp_seconds{job="strata", instance="b", file="ca.crt", subject="CN=ca"}', values: '9000000x10 600x10 9000000x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StrataCertificateExpiresSoon, exp_alerts: []}
      - eval_time: 15m
        alertname: StrataCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a, file: a.crt, subject: CN=a}
            exp_annotations: {summary: CN=a in a.crt on a expires in 20d 23h 55m 0s.}
      - {eval_time: 30m, alertname: StrataCertificateExpiresSoon, exp_alerts: []}
      - {eval_time: 5m, alertname: StrataCertificateExpired, exp_alerts: []}
      - eval_time: 15m
        alertname: StrataCertificateExpired
        exp_alerts:
          - exp_labels: {severity: critical, job: strata, instance: b, file: ca.crt, subject: CN=ca}
            exp_annotations: {summary: CN=ca in ca.crt on b has expired.}

  - name: a member has discarded kept history before its age
    interval: 1m
    input_series:
      - {series: 'strata_kept_rules_cut_short{job="strata", instance="a"}', values: '0x5 1x5'}
    alert_rule_test:
      - {eval_time: 3m, alertname: StrataKeptHistoryCutShort, exp_alerts: []}
      - eval_time: 8m
        alertname: StrataKeptHistoryCutShort
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a}
            exp_annotations: {summary: a of strata has discarded kept history before its age.}

  - name: a member has a gap in its kept history
    interval: 1m
    input_series:
      - {series: 'strata_kept_rules_with_gap{job="strata", instance="a"}', values: '0x5 1x5'}
    alert_rule_test:
      - {eval_time: 3m, alertname: StrataKeptHistoryHasGap, exp_alerts: []}
      - eval_time: 8m
        alertname: StrataKeptHistoryHasGap
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a}
            exp_annotations: {summary: a of strata has a gap in its kept history.}

  - name: one clock is two hours behind until it is corrected, and another is a little ahead
    interval: 1m
    input_series:
      - {series: 'strata_clock_skew_seconds{job="strata", instance="a"}', values: '0x5 -7200x10 0x10'}
      - {series: 'strata_clock_skew_seconds{job="strata", instance="b"}', values: '0.5x27'}
    alert_rule_test:
      - {eval_time: 8m, alertname: StrataClockSkew, exp_alerts: []}
      - eval_time: 15m
        alertname: StrataClockSkew
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a}
            exp_annotations: {summary: The clock of a of strata is off by 2h 0m 0s.}
      - {eval_time: 25m, alertname: StrataClockSkew, exp_alerts: []}

  - name: a tenant has a burst, and later stays over its limits, while the audit log's disk fills
    interval: 1m
    input_series:
      - {series: 'strata_prefix_limit_used_ratio{job="strata", instance="a", prefix="/a/"}', values: '0.95x4 0.5x15 0.95x30'}
      - {series: 'strata_caller_requests_total{job="strata", instance="a", caller="user:a"}', values: '0+100x51'}
      - {series: 'strata_caller_delayed_total{job="strata", instance="a", caller="user:a"}', values: '0+100x4 400x15 400+90x30'}
      - {series: 'strata_caller_refused_total{job="strata", instance="a", caller="user:a"}', values: '0x4 5x15 5+1x30'}
      - {series: 'strata_audit_records_lost_total{job="strata", instance="a"}', values: '0x40 7x10'}
    alert_rule_test:
      - {eval_time: 18m, alertname: StrataPrefixNearlyFull, exp_alerts: []}
      - eval_time: 45m
        alertname: StrataPrefixNearlyFull
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, prefix: /a/}
            exp_annotations: {summary: '/a/ in strata uses 95% of its limit.'}
      - {eval_time: 18m, alertname: StrataCallerDelayed, exp_alerts: []}
      - eval_time: 45m
        alertname: StrataCallerDelayed
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, caller: 'user:a'}
            exp_annotations: {summary: 'Most requests of user:a to strata wait for its rate limit.'}
      - {eval_time: 18m, alertname: StrataCallerRefused, exp_alerts: []}
      - eval_time: 45m
        alertname: StrataCallerRefused
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, caller: 'user:a'}
            exp_annotations: {summary: 'strata keeps refusing requests of user:a.'}
      - {eval_time: 18m, alertname: StrataAuditRecordsLost, exp_alerts: []}
      - eval_time: 45m
        alertname: StrataAuditRecordsLost
        exp_alerts:
          - exp_labels: {severity: warning, job: strata, instance: a}
            exp_annotations: {summary: 'a of strata has lost records of its audit log.'}
