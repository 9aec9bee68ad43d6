# Run with `promtool test rules alerts_test.yml`. Each case has series on both sides of a threshold,
# and lists all alerts that fire.
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - name: a target is down after three failed scrapes
    interval: 15s
    input_series:
      - {series: 'up{job="seatgrid-node", instance="down"}', values: 1 0 0 0}
      - {series: 'up{job="seatgrid-edge", instance="restarted"}', values: 1 0 0 1}
      - {series: 'up{job="other", instance="down"}', values: 0 0 0 0}
    alert_rule_test:
      - {alertname: SeatgridTargetDown, eval_time: 30s, exp_alerts: []}
      - alertname: SeatgridTargetDown
        eval_time: 45s
        exp_alerts:
          - exp_labels: {severity: critical, job: seatgrid-node, instance: down}
            exp_annotations:
              summary: down does not respond to scrapes
              runbook_url: docs/OPERATIONS.md#node-down

  - name: shards
    interval: 1m
    input_series:
      - {series: 'seatgrid_shard_has_leader{instance="a", shard="0"}', values: 0x10}
      - {series: 'seatgrid_shard_has_leader{instance="b", shard="0"}', values: 1x10}
      - {series: 'seatgrid_shard_has_leader{instance="a", shard="1"}', values: 0x10}
      - {series: 'seatgrid_shard_has_leader{instance="b", shard="1"}', values: 1 0x9}
      - {series: 'seatgrid_under_replicated_shards{job="bad"}', values: 2x10}
      - {series: 'seatgrid_under_replicated_shards{job="restart"}', values: 0x7 2x2}
      - {series: 'seatgrid_audit_alarm{shard="0"}', values: 0x10}
      - {series: 'seatgrid_audit_alarm{shard="1"}', values: 0x9 1}
      - {series: 'seatgrid_shard_fenced_trips{shard="0"}', values: 0x9 1}
      - {series: 'seatgrid_shard_fenced_trips{shard="1"}', values: 0x10}
      - {series: 'seatgrid_feed_group_lag{group="bad", shard="0"}', values: 6000x10}
      - {series: 'seatgrid_feed_group_lag{group="bad", shard="1"}', values: 6000x10}
      - {series: 'seatgrid_feed_group_lag{group="good", shard="0", instance="a"}', values: 6000x10}
      - {series: 'seatgrid_feed_group_lag{group="good", shard="0", instance="b"}', values: 6000x10}
    promql_expr_test:
      - expr: &firing sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SeatgridShardLeaderless", shard="1"}', value: 1}
          - {labels: '{alertname="SeatgridShardsUnderReplicated", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridAuditAlarm", shard="1"}', value: 1}
          - {labels: '{alertname="SeatgridTripFenced", shard="0"}', value: 1}
          - {labels: '{alertname="SeatgridFeedLag", group="bad"}', value: 1}

  # Series that arrive over OTLP end without a staleness marker.
  - name: hosts that vanish with their collectors
    interval: 1m
    input_series:
      - {series: 'up{job="seatgrid-node", instance="db1"}', values: 1x30}
      - {series: 'up{job="seatgrid-node", instance="db2"}', values: 1x5}
      - {series: 'up{job="seatgrid-node", instance="back"}', values: 1x2 _x4 1x23}
      - {series: 'up{job="seatgrid-edge", instance="db1"}', values: 1x5}
      - {series: 'up{job="seatgrid-node-all", instance="a"}', values: 1x5}
      - {series: 'up{job="seatgrid-edge-sg", instance="old", pod="old"}', values: 1x5}
      - {series: 'up{job="other", instance="db2"}', values: 1x5}
      - {series: 'seatgrid_members_down{job="seatgrid-node", instance="db1"}', values: 0x5 1x24}
      - {series: 'seatgrid_health_warning{job="seatgrid-node", kind="broken_link"}', values: 0x5 1x24}
    promql_expr_test:
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - &node {labels: '{alertname="SeatgridTargetVanished", job="seatgrid-node", instance="db2"}', value: 1}
          - &edge {labels: '{alertname="SeatgridTargetVanished", job="seatgrid-edge", instance="db1"}', value: 1}
          - &all {labels: '{alertname="SeatgridTargetVanished", job="seatgrid-node-all", instance="a"}', value: 1}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - *node
          - *edge
          - *all
          - {labels: '{alertname="SeatgridMemberDown", job="seatgrid-node"}', value: 1}

  - name: one of several is lost
    interval: 1m
    input_series:
      - {series: 'seatgrid_members_down{job="bad", instance="a"}', values: 1x16}
      - {series: 'seatgrid_members_down{job="one link", instance="a"}', values: 1x16}
      - {series: 'seatgrid_members_down{job="one link", instance="b"}', values: 0x16}
      - {series: 'seatgrid_metadata_has_leader{job="bad", instance="a"}', values: 0x16}
      - {series: 'seatgrid_metadata_has_leader{job="bad", instance="b"}', values: 1x16}
      - {series: 'seatgrid_metadata_has_leader{job="bad", instance="restart"}', values: 1x13 0x2}
      - {series: 'seatgrid_health_warning{job="bad", kind="zone_dependency", name="a"}', values: 1x16}
      - {series: 'seatgrid_health_warning{job="move", kind="zone_dependency", name="a"}', values: _x5 1x11}
      - {series: 'seatgrid_last_archive_timestamp_seconds{job="bad"}', values: 20+60x16}
      - {series: 'seatgrid_oldest_archive_timestamp_seconds{job="bad"}', values: 10x16}
      - {series: 'seatgrid_last_archive_timestamp_seconds{job="good"}', values: 20+60x16}
      - {series: 'seatgrid_oldest_archive_timestamp_seconds{job="good"}', values: 80x16}
    promql_expr_test:
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="SeatgridMemberDown", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridMetadataReplicaLost", job="bad", instance="a"}', value: 1}
          - {labels: '{alertname="SeatgridZoneDependency", job="bad", name="a"}', value: 1}
          - {labels: '{alertname="SeatgridArchiveLag", job="bad"}', value: 1}

  - name: nodes
    interval: 1m
    input_series:
      - {series: 'seatgrid_node_ready{job="bad"}', values: 0x10}
      - {series: 'seatgrid_node_ready{job="restart"}', values: 1x7 0x2}
      - {series: 'seatgrid_resident_bytes{job="bad"}', values: 81x10}
      - {series: 'seatgrid_memory_limit_bytes{job="bad"}', values: 100x10}
      - {series: 'seatgrid_resident_bytes{job="good"}', values: 79x10}
      - {series: 'seatgrid_memory_limit_bytes{job="good"}', values: 100x10}
      - {series: 'seatgrid_resident_bytes{job="unknown"}', values: 79x10}
      - {series: 'seatgrid_memory_limit_bytes{job="unknown"}', values: 0x10}
      - {series: 'seatgrid_shard_mailbox_commands{job="bad"}', values: 30000x10}
      - {series: 'seatgrid_shard_waiting_commands{job="bad"}', values: 20001x10}
      - {series: 'seatgrid_shard_mailbox_commands{job="good"}', values: 30000x10}
      - {series: 'seatgrid_shard_waiting_commands{job="good"}', values: 20000x10}
      - {series: 'seatgrid_wal_flush_seconds_bucket{job="bad", le="0.13"}', values: 0+98x10}
      - {series: 'seatgrid_wal_flush_seconds_bucket{job="bad", le="+Inf"}', values: 0+100x10}
      - {series: 'seatgrid_wal_flush_seconds_bucket{job="good", le="0.06"}', values: 0+100x10}
      - {series: 'seatgrid_wal_flush_seconds_bucket{job="good", le="+Inf"}', values: 0+100x10}
      - {series: 'seatgrid_answer_seconds_bucket{job="bad", le="0.52"}', values: 0+98x10}
      - {series: 'seatgrid_answer_seconds_bucket{job="bad", le="+Inf"}', values: 0+100x10}
      - {series: 'seatgrid_answer_seconds_bucket{job="good", le="0.26"}', values: 0+100x10}
      - {series: 'seatgrid_answer_seconds_bucket{job="good", le="+Inf"}', values: 0+100x10}
      - {series: 'seatgrid_commands_total{job="bad", outcome="OK"}', values: 0+98x10}
      - {series: 'seatgrid_commands_total{job="bad", outcome="OVERLOADED"}', values: 0+2x10}
      - {series: 'seatgrid_commands_total{job="good", outcome="SEAT_TAKEN"}', values: 0+200x10}
      - {series: 'seatgrid_commands_total{job="good", outcome="OVERLOADED"}', values: 0+1x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SeatgridNodeNotReady", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridMemoryHigh", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridCommandQueueDeep", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridSlowDisk", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridLatencyHigh", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridCommandErrors", job="bad"}', value: 1}

  - name: stalls and clocks
    interval: 1m
    input_series:
      - {series: 'seatgrid_stalled_replicas{job="bad"}', values: 0x8 8 8}
      - {series: 'seatgrid_stalled_replicas{job="brief"}', values: 0x9 8}
      - {series: 'seatgrid_clock_offset_seconds{job="ahead"}', values: 6x10}
      - {series: 'seatgrid_clock_offset_seconds{job="behind"}', values: -6x10}
      - {series: 'seatgrid_clock_offset_seconds{job="good"}', values: 5x10}
      - {series: 'seatgrid_clock_offset_seconds{job="brief"}', values: 0x7 60x2}
      - {series: 'seatgrid_log_time_offset_seconds{job="ahead"}', values: 6x10}
      - {series: 'seatgrid_log_time_offset_seconds{job="behind"}', values: -6x10}
      - {series: 'seatgrid_log_time_offset_seconds{job="good"}', values: 5x10}
      - {series: 'seatgrid_log_time_offset_seconds{job="brief"}', values: 0x7 60x2}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SeatgridNodeStalled", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridClockOffset", job="ahead"}', value: 1}
          - {labels: '{alertname="SeatgridClockOffset", job="behind"}', value: 1}
          - {labels: '{alertname="SeatgridLogTimeOffset", job="ahead"}', value: 1}
          - {labels: '{alertname="SeatgridLogTimeOffset", job="behind"}', value: 1}

  - name: damage and the scrubber
    interval: 1m
    input_series:
      - {series: 'seatgrid_damaged_replicas{job="bad"}', values: 0x7 1x2}
      - {series: 'seatgrid_damaged_replicas{job="brief"}', values: 0x8 1 1}
      - {series: 'seatgrid_damage_found_total{job="bad"}', values: 0x3 1x6}
      - {series: 'seatgrid_damage_found_total{job="earlier"}', values: 2x10}
      - {series: 'seatgrid_health_warning{job="bad", kind="scrub_overdue"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="brief", kind="scrub_overdue"}', values: 0x7 1x2}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SeatgridDataDamaged", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridDamageFound", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridScrubOverdue", job="bad", kind="scrub_overdue"}', value: 1}

  - name: certificates that expire in 15, 13 and 2 days
    interval: 1m
    input_series:
      - {series: 'seatgrid_tls_certificate_expiry_timestamp_seconds{job="15"}', values: 1296000x1}
      - {series: 'seatgrid_tls_certificate_expiry_timestamp_seconds{job="13"}', values: 1123200x1}
      - {series: 'seatgrid_edge_tls_certificate_expiry_timestamp_seconds{job="2"}', values: 172800x1}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="SeatgridCertificateExpiring", job="13"}', value: 1}
          - {labels: '{alertname="SeatgridCertificateExpiring", job="2"}', value: 1}
          - {labels: '{alertname="SeatgridCertificateExpiryImminent", job="2"}', value: 1}

  - name: edge requests
    interval: 1m
    input_series:
      - series: http_requests_total{job="seatgrid-edge", route="/api/v1/shows", status="200"}
        values: 0+98x10
      - series: http_requests_total{job="seatgrid-edge", route="/api/v1/shows", status="503"}
        values: 0+2x10
      - series: http_requests_total{job="seatgrid-edge-good", route="/v1/orders", status="409"}
        values: 0+50x10
      - series: http_requests_total{job="seatgrid-edge-good", route="/readyz", status="503"}
        values: 0+50x10
      - series: http_request_duration_seconds_bucket{job="seatgrid-edge", route="/v1/inventory/lock", le="15"}
        values: 0+98x10
      - series: http_request_duration_seconds_bucket{job="seatgrid-edge", route="/v1/inventory/lock", le="+Inf"}
        values: 0+100x10
      - series: http_request_duration_seconds_bucket{job="seatgrid-edge-slow", route="/v1/inventory/lock", le="5"}
        values: 0+100x10
      - series: http_request_duration_seconds_bucket{job="seatgrid-edge-slow", route="/v1/inventory/lock", le="+Inf"}
        values: 0+100x10
      - series: http_request_duration_seconds_bucket{job="seatgrid-edge-good", route="/v1/inventory/lock", le="0.5"}
        values: 0+100x10
      - series: http_request_duration_seconds_bucket{job="seatgrid-edge-good", route="/v1/inventory/lock", le="+Inf"}
        values: 0+100x10
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SeatgridHttpErrors", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridHttpLatencyHigh", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridHttpLatencyHigh", job="seatgrid-edge-slow"}', value: 1}
          - {labels: '{alertname="SeatgridBookingLatencyCritical", job="seatgrid-edge"}', value: 1}

  - name: edge dependencies and backlogs
    interval: 15s
    input_series:
      - {series: 'circuit_breaker_rejections_total{job="seatgrid-edge"}', values: 0+1x40}
      - {series: 'circuit_breaker_rejections_total{job="seatgrid-edge-good"}', values: 0x30 1+1x9}
      - {series: 'db_pool_timeouts_total{job="seatgrid-edge"}', values: 0x39 1}
      - {series: 'db_pool_timeouts_total{job="seatgrid-edge-good"}', values: 7x40}
      - {series: 'waiting_room_depth{job="seatgrid-edge"}', values: 50001x40}
      - {series: 'waiting_room_depth{job="seatgrid-edge-good", instance="a"}', values: 50000x40}
      - {series: 'waiting_room_depth{job="seatgrid-edge-good", instance="b"}', values: 50000x40}
      - {series: 'outbox_lag{job="seatgrid-edge"}', values: 10001x40}
      - {series: 'outbox_lag{job="seatgrid-edge-good"}', values: 10000x40}
      - {series: 'dlq_size{job="seatgrid-edge"}', values: 1x40}
      - {series: 'dlq_size{job="other"}', values: 1x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SeatgridCircuitBreakerOpen", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridDatabasePoolExhausted", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridWaitingRoomDeep", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridOutboxLag", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridDeadJobs", job="seatgrid-edge"}', value: 1}

  - name: cluster health
    interval: 1m
    input_series:
      - {series: 'seatgrid_replication_factor_unsafe{job="bad"}', values: 1x15}
      - {series: 'seatgrid_replication_factor_unsafe{job="good"}', values: 1 0x15}
      - {series: 'seatgrid_disk_low{job="bad"}', values: 1x15}
      - {series: 'seatgrid_disk_low{job="good"}', values: 1 0x15}
      - {series: 'seatgrid_disk_full{job="bad"}', values: 1x15}
      - {series: 'seatgrid_disk_full{job="good"}', values: 1 0x15}
      - {series: 'seatgrid_disk_shedding_shards{job="bad"}', values: 1x15}
      - {series: 'seatgrid_disk_shedding_shards{job="good"}', values: 1 0x15}
      - {series: 'seatgrid_foreign_history_peers{job="bad"}', values: 1x15}
      - {series: 'seatgrid_foreign_history_peers{job="good"}', values: 1 0x15}
      - {series: 'seatgrid_archive_needs_backup{job="bad"}', values: 1x15}
      - {series: 'seatgrid_archive_needs_backup{job="good"}', values: 1 0x15}
      - {series: 'seatgrid_metadata_has_leader{job="bad"}', values: 0x15}
      - {series: 'seatgrid_cluster_map_revision{job="bad"}', values: 4x15}
      - {series: 'seatgrid_metadata_has_leader{job="no group"}', values: 0x15}
      - {series: 'seatgrid_cluster_map_revision{job="no group"}', values: 0x15}
      - {series: 'seatgrid_overload_refusals_total{job="bad"}', values: 0+1x15}
      - {series: 'seatgrid_overload_refusals_total{job="burst"}', values: 0x13 900x1}
      - {series: 'seatgrid_last_archive_timestamp_seconds{job="never"}', values: 0x15}
      - {series: 'seatgrid_last_archive_timestamp_seconds{job="7m"}', values: 480x15}
      - {series: 'seatgrid_last_archive_timestamp_seconds{job="4m"}', values: 660x15}
    promql_expr_test:
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="SeatgridReplicationFactorUnsafe", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridDiskLow", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridDiskFull", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridDiskSheddingHolds", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridPeerOfAnotherHistory", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridArchiveNeedsBackup", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridMetadataLeaderless", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridOverloaded", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridArchiveOld", job="7m"}', value: 1}

  - name: warnings of the health command
    interval: 1m
    input_series:
      - {series: 'seatgrid_health_warning{job="bad", kind="broken_link"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="down", kind="broken_link"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="bad", kind="clock_jump"}', values: 0x9 1}
      - {series: 'seatgrid_health_warning{job="good", kind="clock_jump"}', values: 0x10}
      - {series: 'seatgrid_health_warning{job="bad", kind="cluster_closed"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="bad", kind="trip_restore"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="burst", kind="trip_restore"}', values: 0x7 1x2}
      - {series: 'seatgrid_health_warning{job="bad", kind="open_files"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="bad", kind="credential_expiry", name="token shop"}', values: 0x9 1}
      - {series: 'seatgrid_health_warning{job="bad", kind="idempotency_memory"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="burst", kind="idempotency_memory"}', values: 0x7 1x2}
      - {series: 'seatgrid_health_warning{job="bad", kind="trip_memory"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="burst", kind="call_memory"}', values: 0x7 1x2}
      - {series: 'seatgrid_health_warning{job="bad", kind="tenant_trips", name="acme"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="burst", kind="tenant_rate", name="acme"}', values: 0x7 1x2}
      - {series: 'seatgrid_health_warning{job="bad", kind="feed_retention", name="mail"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="bad", kind="consumer_groups"}', values: 1x10}
      - {series: 'seatgrid_health_warning{job="bad", kind="archive_keep_log"}', values: 0x9 1}
      - {series: 'seatgrid_health_warning{job="good", kind="archive_age"}', values: 1x10}
      - {series: 'up{job="down"}', values: 0x10}
      - {series: 'seatgrid_clock_timestamp_seconds{job="bad"}', values: 61+60x10}
      - {series: 'seatgrid_clock_timestamp_seconds{job="good", instance="a"}', values: 60+60x10}
      - {series: 'seatgrid_clock_timestamp_seconds{job="good", instance="b"}', values: 0+60x10}
      - {series: 'seatgrid_clock_timestamp_seconds{job="good", instance="c"}', values: 9000+60x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SeatgridPeerLinkBroken", job="bad", kind="broken_link"}', value: 1}
          - {labels: '{alertname="SeatgridClusterClosed", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridTripRestoreUnfinished", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridClockJump", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridClocksWrong", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridOpenFilesHigh", job="bad", kind="open_files"}', value: 1}
          - {labels: '{alertname="SeatgridCredentialExpiring", job="bad", name="token shop"}', value: 1}
          - {labels: '{alertname="SeatgridIdempotencyMemoryHigh", job="bad", kind="idempotency_memory"}', value: 1}
          - {labels: '{alertname="SeatgridMemoryBudgetFull", job="bad", kind="trip_memory"}', value: 1}
          - {labels: '{alertname="SeatgridTenantNearLimit", job="bad", kind="tenant_trips", name="acme"}', value: 1}
          - {labels: '{alertname="SeatgridFeedRetentionLow", job="bad", name="mail"}', value: 1}
          - {labels: '{alertname="SeatgridConsumerGroupsNearLimit", job="bad"}', value: 1}
          - {labels: '{alertname="SeatgridArchiveGapImminent", job="bad", kind="archive_keep_log"}', value: 1}

  - name: payments, restores and sinks
    interval: 1m
    input_series:
      - {series: 'payment_issues_open{job="seatgrid-edge"}', values: 1x10}
      - {series: 'payment_issues_open{job="seatgrid-edge-good"}', values: 1 0x10}
      - {series: 'reconciliation_unresolved{job="seatgrid-edge"}', values: 1x10}
      - {series: 'reconciliation_unresolved{job="seatgrid-edge-good"}', values: 1 0x10}
      - {series: 'restore_blocked_trips{job="seatgrid-edge"}', values: 1x10}
      - {series: 'restore_blocked_trips{job="seatgrid-edge-good"}', values: 1 0x10}
      - {series: 'cluster_history_refused{job="seatgrid-edge"}', values: 1x10}
      - {series: 'cluster_history_refused{job="seatgrid-edge-good"}', values: 1 0x10}
      - {series: 'sink_failing{job="seatgrid-edge"}', values: 1x10}
      - {series: 'sink_failing{job="seatgrid-edge-good"}', values: 1 0x10}
      - {series: 'sink_paused{job="seatgrid-edge"}', values: 1x10}
      - {series: 'sink_paused{job="seatgrid-edge-good"}', values: 1 0x10}
      - {series: 'sink_dead_letters{job="seatgrid-edge"}', values: 1x10}
      - {series: 'sink_dead_letters{job="seatgrid-edge-good"}', values: 1 0x10}
      - {series: 'sink_cursor_expired{job="seatgrid-edge"}', values: 1x10}
      - {series: 'sink_cursor_expired{job="seatgrid-edge-good"}', values: 1 0x10}
      - {series: 'restore_findings_total{job="seatgrid-edge-new", outcome="refunded"}', values: _x5 1x5}
      - {series: 'restore_findings_total{job="seatgrid-edge", outcome="refunded"}', values: 0 1x9}
      - {series: 'restore_findings_total{job="seatgrid-edge", outcome="repaired"}', values: 0 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="SeatgridPaymentIssues", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridReconciliationUnresolved", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridTripsBlockedAfterRestore", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridClusterHistoryRefused", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridSinkFailing", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridSinkPaused", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridSinkDeadLetters", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridSinkCursorExpired", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridBookingsLostInRestore", job="seatgrid-edge-new", outcome="refunded"}', value: 1}
          - {labels: '{alertname="SeatgridBookingsLostInRestore", job="seatgrid-edge", outcome="refunded"}', value: 1}

  - name: outside services
    interval: 1m
    input_series:
      - {series: 'edge_check_ok{job="seatgrid-edge", check="database"}', values: 0x20}
      - {series: 'edge_check_ok{job="seatgrid-edge", check="cluster"}', values: 1x19 0}
      - {series: 'db_errors_total{job="seatgrid-edge", kind="read_only"}', values: 0x19 1}
      - {series: 'db_errors_total{job="seatgrid-edge", kind="locked"}', values: 0+1x20}
      - {series: 'payment_provider_errors_total{job="seatgrid-edge", kind="credentials"}', values: 0x19 1}
      - {series: 'payment_provider_errors_total{job="seatgrid-edge", kind="server_error"}', values: 0+1x20}
      - {series: 'payment_provider_errors_total{job="seatgrid-edge-good", kind="server_error"}', values: 0x17 9x2}
      - {series: 'outside_calls_total{job="seatgrid-edge", service="sms", result="misconfigured"}', values: 0x19 1}
      - {series: 'outside_calls_total{job="seatgrid-edge", service="email", result="transient"}', values: 0 1x9 2x9}
      - {series: 'outside_calls_total{job="seatgrid-edge", service="email", result="ok"}', values: 5x20}
      - {series: 'outside_calls_total{job="seatgrid-edge", service="oidc", result="transient"}', values: 0+1x20}
      - {series: 'outside_calls_total{job="seatgrid-edge", service="oidc", result="ok"}', values: 0+1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="SeatgridEdgeNotReady", job="seatgrid-edge", check="database"}', value: 1}
          - {labels: '{alertname="SeatgridDatabaseRefusing", job="seatgrid-edge", kind="read_only"}', value: 1}
          - {labels: '{alertname="SeatgridPaymentKeyRejected", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridPaymentProviderErrors", job="seatgrid-edge"}', value: 1}
          - {labels: '{alertname="SeatgridOutsideServiceMisconfigured", job="seatgrid-edge", service="sms"}', value: 1}
          - {labels: '{alertname="SeatgridOutsideServiceDown", job="seatgrid-edge", service="email"}', value: 1}
