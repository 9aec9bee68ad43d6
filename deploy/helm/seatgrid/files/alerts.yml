# Prometheus alerts for Seatgrid. They expect the jobs seatgrid-node and seatgrid-edge. To monitor
# several clusters, give each cluster's job names a suffix.
# docs/reference/alerts.md is generated from the rules and their comments.
groups:
  - name: seatgrid-cluster
    rules:
      # Three failed scrapes, 15 seconds apart.
      - alert: SeatgridTargetDown
        # Tested cause: A killed node.
        expr: up{job=~"seatgrid-(node|edge).*"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes"
          runbook_url: docs/OPERATIONS.md#node-down
      # A host that dies with its collector ends `up` instead of setting it to 0. This fires for a
      # day. Edge pods are left out, because each rollout renames them.
      - alert: SeatgridTargetVanished
        # Tested cause: A target that is no longer scraped.
        expr: |
          group by (job, instance) (
            last_over_time(up{job=~"seatgrid-node.*"}[24h])
              or last_over_time(up{job=~"seatgrid-edge.*", pod=""}[24h])
          ) unless on (job, instance) time() - timestamp(up{job=~"seatgrid-.*"}) < 90
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No metrics of {{ $labels.job }} arrive from {{ $labels.instance }} any more"
          runbook_url: docs/OPERATIONS.md#vanished-target
      # Every reporting node misses a member. Unlike the alert about replicas, this continues after
      # they are rebuilt elsewhere.
      - alert: SeatgridMemberDown
        # Tested cause: A killed node.
        expr: min by (job) (seatgrid_members_down) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members of {{ $labels.job }} are down"
          runbook_url: docs/OPERATIONS.md#node-down
      # The node is stalled or reaches no leader.
      - alert: SeatgridNodeNotReady
        # Tested cause: Two of three nodes killed.
        expr: seatgrid_node_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          runbook_url: docs/OPERATIONS.md#node-down
      - alert: SeatgridShardLeaderless
        # Tested cause: Two of three nodes killed.
        expr: max by (job, shard) (seatgrid_shard_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.job }} has no leader"
          runbook_url: docs/OPERATIONS.md#shard-without-a-leader
      - alert: SeatgridShardsUnderReplicated
        # Tested cause: One of three nodes killed.
        expr: sum by (job) (seatgrid_under_replicated_shards) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.job }} lack a replica"
          runbook_url: docs/OPERATIONS.md#under-replicated-shards
      - alert: SeatgridAuditAlarm
        # Tested cause: A node started on the disk of a cloned cluster.
        expr: max by (job, shard) (seatgrid_audit_alarm) > 0
        labels: {severity: critical}
        annotations:
          summary: "The audit of shard {{ $labels.shard }} of {{ $labels.job }} failed"
          runbook_url: docs/OPERATIONS.md#audit-alarm
      - alert: SeatgridTripFenced
        # Not tried: it takes a bug that panics.
        expr: max by (job, shard) (seatgrid_shard_fenced_trips) > 0
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.job }} has disabled a trip"
          runbook_url: docs/OPERATIONS.md#audit-alarm
      - alert: SeatgridSlowDisk
        # Tested cause: fsync delayed with strace, under load.
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (rate(
            seatgrid_wal_flush_seconds_bucket[5m]
          ))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The p99 fsync latency of {{ $labels.instance }} is above 100 ms"
          runbook_url: docs/OPERATIONS.md#slow-disk
      # An fsync that never finishes is not in the latency histogram.
      - alert: SeatgridNodeStalled
        # Tested cause: fsync blocked with strace.
        expr: seatgrid_stalled_replicas > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write or apply its log"
          runbook_url: docs/OPERATIONS.md#stalled-nodes
      # A repair usually takes seconds. This fires when no intact copy is available.
      - alert: SeatgridDataDamaged
        # Tested cause: Both snapshot generations of a single node overwritten.
        expr: seatgrid_damaged_replicas > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged data that it has not repaired"
          runbook_url: docs/OPERATIONS.md#damaged-data
      - alert: SeatgridDamageFound
        # Tested cause: Both snapshot generations of a single node overwritten.
        expr: increase(seatgrid_damage_found_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found damaged data on its disk"
          runbook_url: docs/OPERATIONS.md#damaged-data
      - alert: SeatgridScrubOverdue
        # Tested cause: A file of the data directory that cannot be read.
        expr: seatgrid_health_warning{kind="scrub_overdue"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not verified its stored data in time"
          runbook_url: docs/OPERATIONS.md#damaged-data
      - alert: SeatgridClockOffset
        # Tested cause: One node 30 days ahead, with libfaketime.
        expr: abs(seatgrid_clock_offset_seconds) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is more than 5 s from the majority's"
          runbook_url: docs/OPERATIONS.md#clocks
      - alert: SeatgridLogTimeOffset
        # Tested cause: Two of three nodes ahead, then corrected.
        expr: max by (job) (abs(seatgrid_log_time_offset_seconds)) > 5
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The log time of {{ $labels.job }} is more than 5 s from its clocks"
          runbook_url: docs/OPERATIONS.md#clocks
      - alert: SeatgridMemoryHigh
        # Tested cause: A large `reserve_mib`. The limit is simulated in `/proc/meminfo`.
        expr: seatgrid_resident_bytes / (seatgrid_memory_limit_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80% of its memory limit"
          runbook_url: docs/OPERATIONS.md#high-memory-use
      - alert: SeatgridCommandQueueDeep
        # Not tried: queues shed after 250 ms, so it takes about 200,000 commands a second.
        # `Overloaded` covers lower rates.
        expr: |
          sum by (job) (seatgrid_shard_mailbox_commands + seatgrid_shard_waiting_commands) > 50000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "More than 50,000 commands are queued in {{ $labels.job }}"
          runbook_url: docs/OPERATIONS.md#overload
      - alert: SeatgridLatencyHigh
        # Tested cause: fsync delayed with strace, under load.
        expr: |
          histogram_quantile(0.99, sum by (job, le) (rate(
            seatgrid_answer_seconds_bucket[5m]
          ))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The p99 latency of {{ $labels.job }} is above 500 ms"
          runbook_url: docs/OPERATIONS.md#high-latency
      # Refusals such as SEAT_TAKEN are not errors.
      - alert: SeatgridCommandErrors
        # Tested cause: fsync delayed with strace, under load.
        expr: |
          sum by (job) (rate(seatgrid_commands_total{
            outcome=~"UNKNOWN_OUTCOME|DEADLINE_EXCEEDED|OVERLOADED|TRIP_FENCED|UNAVAILABLE"
          }[5m])) / sum by (job) (rate(seatgrid_commands_total[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "More than 1% of the commands of {{ $labels.job }} fail"
          runbook_url: docs/OPERATIONS.md#high-error-rate
      # Every replica reports the lag. Sinks are consumer groups too.
      - alert: SeatgridFeedLag
        # Tested cause: Load without a consumer.
        expr: sum by (job, group) (max by (job, group, shard) (seatgrid_feed_group_lag)) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Consumer group {{ $labels.group }} is more than 10,000 changes behind"
          runbook_url: docs/OPERATIONS.md#feed-lag
      - alert: SeatgridCertificateExpiring
        # Tested cause: A node certificate for 13 days.
        expr: |
          {__name__=~"seatgrid_(edge_)?tls_certificate_expiry_timestamp_seconds"} - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 14 days"
          runbook_url: docs/OPERATIONS.md#certificate-expiry
      - alert: SeatgridCertificateExpiryImminent
        # Tested cause: A node certificate for 2 days.
        expr: |
          {__name__=~"seatgrid_(edge_)?tls_certificate_expiry_timestamp_seconds"} - time() < 3 * 86400
        labels: {severity: critical}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 3 days"
          runbook_url: docs/OPERATIONS.md#certificate-expiry
      # Includes the requests that are shed before they count as commands.
      - alert: SeatgridOverloaded
        # Tested cause: fsync delayed with strace, under load.
        expr: sum by (job) (rate(seatgrid_overload_refusals_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has been shedding load for 5 minutes"
          runbook_url: docs/OPERATIONS.md#overload
      # The revision is 0 in a cluster that has no metadata group yet.
      - alert: SeatgridMetadataLeaderless
        # Tested cause: Two of three nodes killed.
        expr: max by (job) (seatgrid_metadata_has_leader and seatgrid_cluster_map_revision > 0) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The metadata group of {{ $labels.job }} has no leader"
          runbook_url: docs/OPERATIONS.md#metadata-group-without-a-leader
      # The group works, but without this node's replica.
      - alert: SeatgridMetadataReplicaLost
        # Tested cause: One node that reaches no peer.
        expr: |
          seatgrid_metadata_has_leader == 0 and on (job) max by (job) (seatgrid_metadata_has_leader) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no contact with the leader of the metadata group"
          runbook_url: docs/OPERATIONS.md#metadata-group-without-a-leader
      - alert: SeatgridZoneDependency
        # Tested cause: Two of three nodes in one zone.
        expr: max by (job, name) (seatgrid_health_warning{kind="zone_dependency"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "In {{ $labels.job }}, {{ $labels.name }}"
          runbook_url: docs/OPERATIONS.md#dependency-on-one-zone
      - alert: SeatgridRepairsPaused
        # Tested cause: `cluster rebalance pause`.
        expr: max by (job) (seatgrid_rebalance_paused) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} does not replace lost replicas while rebalancing is paused"
          runbook_url: docs/OPERATIONS.md#repairs-paused
      - alert: SeatgridReplicationFactorUnsafe
        # Tested cause: Factor 5 on three nodes.
        expr: max by (job) (seatgrid_replication_factor_unsafe) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The replication factor of {{ $labels.job }} is 1 or exceeds its members"
          runbook_url: docs/OPERATIONS.md#unsafe-replication-factor
      # Free space is close to `disk.reserve_mib`.
      - alert: SeatgridDiskLow
        # Tested cause: A filled tmpfs.
        expr: seatgrid_disk_low > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full"
          runbook_url: docs/OPERATIONS.md#low-disk-space
      - alert: SeatgridDiskFull
        # Tested cause: A filled tmpfs.
        expr: seatgrid_disk_full > 0
        labels: {severity: critical}
        annotations:
          summary: "The free disk space of {{ $labels.instance }} is below its reserve"
          runbook_url: docs/OPERATIONS.md#low-disk-space
      - alert: SeatgridDiskSheddingHolds
        # Tested cause: A filled tmpfs.
        expr: sum by (job) (seatgrid_disk_shedding_shards) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.job }} reject new holds for lack of disk space"
          runbook_url: docs/OPERATIONS.md#low-disk-space
      - alert: SeatgridPeerOfAnotherHistory
        # Tested cause: Only node 1 of three restored.
        expr: seatgrid_foreign_history_peers > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and a peer are on different sides of a restore"
          runbook_url: docs/OPERATIONS.md#peer-of-another-history
      - alert: SeatgridBackupMissing
        # Tested cause: A new cluster.
        expr: max by (job) (seatgrid_last_backup_timestamp_seconds) == 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has never been backed up"
          runbook_url: docs/OPERATIONS.md#backup-or-archive-too-old
      # A time in the future counts as old, because it would hide missing backups until then.
      - alert: SeatgridBackupOld
        # Tested cause: No further backup.
        expr: abs(time() - max by (job) (seatgrid_last_backup_timestamp_seconds > 0)) > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ $labels.job }} is older than 26 hours"
          runbook_url: docs/OPERATIONS.md#backup-or-archive-too-old
      - alert: SeatgridArchiveOld
        # Tested cause: A killed archiver.
        expr: abs(time() - max by (job) (seatgrid_last_archive_timestamp_seconds > 0)) > 5 * 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The log of {{ $labels.job }} has not been archived for 5 minutes"
          runbook_url: docs/OPERATIONS.md#backup-or-archive-too-old
      # `ArchiveOld` sees only the most advanced of several archives.
      - alert: SeatgridArchiveLag
        # Tested cause: One of two archivers has stopped.
        expr: |
          max by (job) (
            seatgrid_last_archive_timestamp_seconds - (seatgrid_oldest_archive_timestamp_seconds > 0)
          ) > 15 * 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "One log archive of {{ $labels.job }} is 15 minutes behind another"
          runbook_url: docs/OPERATIONS.md#backup-or-archive-too-old
      - alert: SeatgridArchiveNeedsBackup
        # Tested cause: An archiver without a backup.
        expr: max by (job) (seatgrid_archive_needs_backup) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The log archive of {{ $labels.job }} cannot be restored without a new backup"
          runbook_url: docs/OPERATIONS.md#backup-or-archive-too-old
      # A peer that is down has its own alert.
      - alert: SeatgridPeerLinkBroken
        # Tested cause: One node dials another at a closed port.
        expr: |
          seatgrid_health_warning{kind="broken_link"} > 0 unless on (job) (
            up == 0 or ALERTS{alertname="SeatgridTargetVanished"} and on (job) seatgrid_members_down > 0
          )
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a node that is running"
          runbook_url: docs/OPERATIONS.md#broken-link
      - alert: SeatgridClusterClosed
        # Tested cause: A restored cluster that was not reopened.
        expr: max by (job) (seatgrid_health_warning{kind="cluster_closed"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} sells nothing until it is reopened after a restore or recovery"
          runbook_url: docs/OPERATIONS.md#closed-cluster
      - alert: SeatgridTripRestoreUnfinished
        # Not tried: The command-line tests check the metric during a restore.
        expr: max by (job) (seatgrid_health_warning{kind="trip_restore"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A trip of {{ $labels.job }} is off sale, because its restore has not finished"
          runbook_url: docs/OPERATIONS.md#unfinished-trip-restore
      # Trips are archived by the new time an hour later.
      - alert: SeatgridClockJump
        # Tested cause: All clocks stepped 30 days ahead, with libfaketime.
        expr: max by (job) (seatgrid_health_warning{kind="clock_jump"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The clocks of {{ $labels.job }} have jumped ahead"
          runbook_url: docs/OPERATIONS.md#clocks
      # Also finds clocks that were set while the nodes were down.
      - alert: SeatgridClocksWrong
        # Tested cause: All clocks stepped 30 days ahead, with libfaketime.
        expr: |
          quantile by (job) (0.5, abs(
            seatgrid_clock_timestamp_seconds - timestamp(seatgrid_clock_timestamp_seconds)
          )) > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The clocks of {{ $labels.job }} are more than a minute from that of Prometheus"
          runbook_url: docs/OPERATIONS.md#clocks
      - alert: SeatgridOpenFilesHigh
        # Tested cause: Idle connections under a limit of 512 files.
        expr: seatgrid_health_warning{kind="open_files"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse connections"
          runbook_url: docs/OPERATIONS.md#too-many-open-files
      - alert: SeatgridCredentialExpiring
        # Tested cause: A token for 7 days.
        expr: max by (job, name) (seatgrid_health_warning{kind="credential_expiry"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.name }} of a caller of {{ $labels.job }} expires within 14 days"
          runbook_url: docs/OPERATIONS.md#credential-expiry
      - alert: SeatgridIdempotencyMemoryHigh
        # Tested cause: Load with `remember_mib = 1`.
        expr: seatgrid_health_warning{kind="idempotency_memory"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The idempotency records of {{ $labels.instance }} are close to their memory limit"
          runbook_url: docs/OPERATIONS.md#idempotency-memory
      - alert: SeatgridMemoryBudgetFull
        # Tested cause: Load with `trips_mib = 1`.
        expr: seatgrid_health_warning{kind=~"trip_memory|call_memory"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sheds searches or large calls for its {{ $labels.kind }}"
          runbook_url: docs/OPERATIONS.md#full-memory-budget
      - alert: SeatgridTenantNearLimit
        # Tested cause: A tenant with as many trips as it may have.
        expr: max by (job, kind, name) (seatgrid_health_warning{kind=~"tenant_.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tenant {{ $labels.name }} of {{ $labels.job }} is close to a limit: {{ $labels.kind }}"
          runbook_url: docs/OPERATIONS.md#tenant-limits
      - alert: SeatgridFeedRetentionLow
        # Tested cause: A short retention and no consumer.
        expr: max by (job, name) (seatgrid_health_warning{kind="feed_retention"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Consumer group {{ $labels.name }} of {{ $labels.job }} is about to miss changes, or has"
          runbook_url: docs/OPERATIONS.md#feed-lag
      - alert: SeatgridConsumerGroupsNearLimit
        # Tested cause: 205 groups.
        expr: max by (job) (seatgrid_health_warning{kind="consumer_groups"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A shard of {{ $labels.job }} is close to its limit of consumer groups"
          runbook_url: docs/OPERATIONS.md#feed-lag
      # The limits are `--keep-log` and `retention.archive_mib`.
      - alert: SeatgridArchiveGapImminent
        # Tested cause: An archiver that ran once, with a short `--keep-log`.
        expr: max by (job, kind) (seatgrid_health_warning{kind=~"archive_(keep_log|retention)"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} is about to stop keeping its log for the archiver, or has"
          runbook_url: docs/OPERATIONS.md#backup-or-archive-too-old
  - name: seatgrid-edge
    rules:
      - alert: SeatgridHttpErrors
        # Tested cause: A locked table.
        expr: |
          sum by (job) (rate(http_requests_total{
            job=~"seatgrid-edge.*", route=~"/(api/)?v1/.*", status=~"5.."
          }[5m])) / sum by (job) (rate(http_requests_total{
            job=~"seatgrid-edge.*", route=~"/(api/)?v1/.*"
          }[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "More than 1% of the API requests of {{ $labels.job }} fail"
          runbook_url: docs/OPERATIONS.md#high-error-rate
      - alert: SeatgridHttpLatencyHigh
        # Tested cause: A locked table.
        expr: |
          histogram_quantile(0.99, sum by (job, le) (rate(
            http_request_duration_seconds_bucket{job=~"seatgrid-edge.*", route=~"/(api/)?v1/.*"}[5m]
          ))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The p99 API latency of {{ $labels.job }} is above 500 ms"
          runbook_url: docs/OPERATIONS.md#high-latency
      # Covers reserve and confirm. The edge waits 5 s for a database connection, so a higher
      # threshold would miss that.
      - alert: SeatgridBookingLatencyCritical
        # Tested cause: A locked table.
        expr: |
          histogram_quantile(0.99, sum by (job, le) (rate(http_request_duration_seconds_bucket{
            job=~"seatgrid-edge.*", route=~".*/(reserve|lock|confirm)"
          }[5m]))) > 5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The p99 booking latency of {{ $labels.job }} is above 5 s"
          runbook_url: docs/OPERATIONS.md#high-latency
      - alert: SeatgridCircuitBreakerOpen
        # Tested cause: A mock provider answers 503.
        expr: rate(circuit_breaker_rejections_total{job=~"seatgrid-edge.*"}[1m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A circuit breaker of {{ $labels.instance }} has been open for 5 minutes"
          runbook_url: docs/OPERATIONS.md#circuit-breaker-open
      - alert: SeatgridDatabasePoolExhausted
        # Tested cause: A locked table.
        expr: increase(db_pool_timeouts_total{job=~"seatgrid-edge.*"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} ran out of database connections"
          runbook_url: docs/OPERATIONS.md#database-pool-exhausted
      # Every edge process reports the same database.
      - alert: SeatgridWaitingRoomDeep
        # Tested cause: One more buyer joins. The first 50,000 are simulated in the database.
        expr: max by (job) (waiting_room_depth{job=~"seatgrid-edge.*"}) > 50000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "More than 50,000 users are queued in {{ $labels.job }}"
          runbook_url: docs/OPERATIONS.md#overload
      - alert: SeatgridOutboxLag
        # Tested cause: More e-mails than the rate allows.
        expr: max by (job) (outbox_lag{job=~"seatgrid-edge.*"}) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 10,000 jobs of {{ $labels.job }} are overdue"
          runbook_url: docs/OPERATIONS.md#outbox-backlog
      - alert: SeatgridDeadJobs
        # Tested cause: No mail server.
        expr: max by (job) (dlq_size{job=~"seatgrid-edge.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.job }} are out of retries"
          runbook_url: docs/OPERATIONS.md#outbox-backlog
      - alert: SeatgridEdgeNotReady
        # Tested cause: Read-only PostgreSQL.
        expr: edge_check_ok{job=~"seatgrid-edge.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready: its {{ $labels.check }} check fails"
          runbook_url: docs/OPERATIONS.md#edge-not-ready
      # It is read-only, full or misconfigured.
      - alert: SeatgridDatabaseRefusing
        # Tested cause: Read-only PostgreSQL.
        expr: |
          increase(db_errors_total{
            job=~"seatgrid-edge.*", kind=~"read_only|disk_full|storage|denied|pooler|misconfigured"
          }[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The database refuses statements of {{ $labels.instance }}: {{ $labels.kind }}"
          runbook_url: docs/OPERATIONS.md#edge-not-ready
      - alert: SeatgridPaymentIssues
        # Tested cause: A dispute in the sandbox.
        expr: max by (job) (payment_issues_open{job=~"seatgrid-edge.*"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} payment issues of {{ $labels.job }} need a decision"
          runbook_url: docs/OPERATIONS.md#payments-that-need-attention
      - alert: SeatgridPaymentKeyRejected
        # Tested cause: A mock provider answers 401.
        expr: |
          sum by (job) (increase(
            payment_provider_errors_total{job=~"seatgrid-edge.*", kind="credentials"}[15m]
          )) > 0
        labels: {severity: critical}
        annotations:
          summary: "The payment provider rejects the key of {{ $labels.job }}"
          runbook_url: docs/OPERATIONS.md#payments-that-need-attention
      # A rejected key does not count.
      - alert: SeatgridPaymentProviderErrors
        # Tested cause: A mock provider answers 503.
        expr: |
          sum by (job) (increase(
            payment_provider_errors_total{job=~"seatgrid-edge.*", kind!="credentials"}[5m]
          )) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Calls from {{ $labels.job }} to the payment provider keep failing"
          runbook_url: docs/OPERATIONS.md#payments-that-need-attention
      - alert: SeatgridReconciliationUnresolved
        # Tested cause: An emptied cluster.
        expr: max by (job) (reconciliation_unresolved{job=~"seatgrid-edge.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Reconciliation in {{ $labels.job }} cannot repair {{ $value }} differences"
          runbook_url: docs/OPERATIONS.md#unresolved-reconciliation
      - alert: SeatgridTripsBlockedAfterRestore
        # Tested cause: A restore with only a `gateway_only` edge.
        expr: max by (job) (restore_blocked_trips{job=~"seatgrid-edge.*"}) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} trips of {{ $labels.job }} are off sale until they are reconciled"
          runbook_url: docs/OPERATIONS.md#unresolved-reconciliation
      # A new edge can finish before its first scrape, which `increase` does not see.
      - alert: SeatgridBookingsLostInRestore
        # Tested cause: The trip sold out before a lost booking is repaired.
        expr: |
          sum by (job, outcome) (increase(
            restore_findings_total{job=~"seatgrid-edge.*", outcome!="repaired"}[1h]
          ) > 0 or (
            restore_findings_total{job=~"seatgrid-edge.*", outcome!="repaired"} > 0
              unless restore_findings_total offset 1h
          ))
        labels: {severity: warning}
        annotations:
          summary: "Bookings of {{ $labels.job }} are {{ $labels.outcome }} after a restore"
          runbook_url: docs/OPERATIONS.md#unresolved-reconciliation
      - alert: SeatgridClusterHistoryRefused
        # Tested cause: The old node started again.
        expr: cluster_history_refused{job=~"seatgrid-edge.*"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sells nothing: its cluster is from before a restore"
          runbook_url: docs/OPERATIONS.md#unresolved-reconciliation
      - alert: SeatgridSinkFailing
        # Tested cause: A webhook receiver answers 401.
        expr: max by (job, sink) (sink_failing{job=~"seatgrid-edge.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Sink {{ $labels.sink }} of {{ $labels.job }} cannot deliver"
          runbook_url: docs/OPERATIONS.md#sink-failing
      - alert: SeatgridSinkPaused
        # Tested cause: A webhook receiver answers 410.
        expr: max by (job, sink) (sink_paused{job=~"seatgrid-edge.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Sink {{ $labels.sink }} of {{ $labels.job }} is paused"
          runbook_url: docs/OPERATIONS.md#sink-failing
      - alert: SeatgridSinkDeadLetters
        # Tested cause: A webhook receiver answers 422.
        expr: max by (job, sink) (sink_dead_letters{job=~"seatgrid-edge.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Sink {{ $labels.sink }} of {{ $labels.job }} has given up on {{ $value }} messages"
          runbook_url: docs/OPERATIONS.md#sink-failing
      - alert: SeatgridSinkCursorExpired
        # Tested cause: The feed's retention lowered while a sink is paused.
        expr: max by (job, sink) (sink_cursor_expired{job=~"seatgrid-edge.*"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Sink {{ $labels.sink }} of {{ $labels.job }} has missed changes and stopped"
          runbook_url: docs/OPERATIONS.md#sink-failing
      - alert: SeatgridOutsideServiceMisconfigured
        # Tested cause: A webhook receiver answers 401.
        expr: |
          sum by (job, service) (increase(
            outside_calls_total{job=~"seatgrid-edge.*", result="misconfigured"}[15m]
          )) > 0
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.service }} service rejects the settings of {{ $labels.job }}"
          runbook_url: docs/OPERATIONS.md#outside-service-failing
      # Retries can be ten minutes apart.
      - alert: SeatgridOutsideServiceDown
        # Tested cause: No mail server.
        expr: |
          sum by (job, service) (increase(
            outside_calls_total{job=~"seatgrid-edge.*", result="transient"}[15m]
          )) > 0 unless sum by (job, service) (increase(
            outside_calls_total{job=~"seatgrid-edge.*", result="ok"}[5m]
          )) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "All calls from {{ $labels.job }} to the {{ $labels.service }} service fail"
          runbook_url: docs/OPERATIONS.md#outside-service-failing
