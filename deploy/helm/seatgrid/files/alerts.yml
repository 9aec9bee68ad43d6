# Prometheus alerts for Seatgrid. They expect the jobs seatgrid-node and seatgrid-edge. To monitor
# several clusters, give each cluster's job names a suffix.
groups:
  - name: seatgrid-cluster
    rules:
      # Three failed scrapes, 15 seconds apart.
      - alert: SeatgridTargetDown
        expr: up{job=~"seatgrid-(node|edge).*"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes"
          runbook_url: docs/OPERATIONS.md#node-down
      - alert: SeatgridNodeNotReady
        expr: seatgrid_node_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          runbook_url: docs/OPERATIONS.md#node-down
      - alert: SeatgridShardLeaderless
        expr: max by (job, shard) (seatgrid_shard_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.job }} has no leader"
          runbook_url: docs/OPERATIONS.md#shard-without-a-leader
      - alert: SeatgridShardsUnderReplicated
        expr: sum by (job) (seatgrid_under_replicated_shards) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} shards of {{ $labels.job }} lack a replica"
          runbook_url: docs/OPERATIONS.md#under-replicated-shards
      - alert: SeatgridAuditAlarm
        expr: max by (job, shard) (seatgrid_audit_alarm) > 0
        labels: {severity: critical}
        annotations:
          summary: "The audit of shard {{ $labels.shard }} of {{ $labels.job }} failed"
          runbook_url: docs/OPERATIONS.md#audit-alarm
      - alert: SeatgridTripFenced
        expr: max by (job, shard) (seatgrid_shard_fenced_trips) > 0
        labels: {severity: critical}
        annotations:
          summary: "Shard {{ $labels.shard }} of {{ $labels.job }} has disabled a trip"
          runbook_url: docs/OPERATIONS.md#audit-alarm
      - alert: SeatgridSlowDisk
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (rate(
            seatgrid_wal_flush_seconds_bucket[5m]
          ))) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The p99 fsync latency of {{ $labels.instance }} is above 100 ms"
          runbook_url: docs/OPERATIONS.md#slow-disk
      - alert: SeatgridMemoryHigh
        expr: seatgrid_resident_bytes / (seatgrid_memory_limit_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80% of its memory limit"
          runbook_url: docs/OPERATIONS.md#high-memory-use
      - alert: SeatgridCommandQueueDeep
        expr: |
          sum by (job) (seatgrid_shard_mailbox_commands + seatgrid_shard_waiting_commands) > 50000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "More than 50,000 commands are queued in {{ $labels.job }}"
          runbook_url: docs/OPERATIONS.md#overload
      - alert: SeatgridLatencyHigh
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
        expr: sum by (job, group) (max by (job, group, shard) (seatgrid_feed_group_lag)) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Consumer group {{ $labels.group }} is more than 10,000 changes behind"
          runbook_url: docs/OPERATIONS.md#feed-lag
      - alert: SeatgridCertificateExpiring
        expr: |
          {__name__=~"seatgrid_(edge_)?tls_certificate_expiry_timestamp_seconds"} - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 14 days"
          runbook_url: docs/OPERATIONS.md#certificate-expiry
      - alert: SeatgridCertificateExpiryImminent
        expr: |
          {__name__=~"seatgrid_(edge_)?tls_certificate_expiry_timestamp_seconds"} - time() < 3 * 86400
        labels: {severity: critical}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires within 3 days"
          runbook_url: docs/OPERATIONS.md#certificate-expiry
  - name: seatgrid-edge
    rules:
      - alert: SeatgridHttpErrors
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
        expr: |
          histogram_quantile(0.99, sum by (job, le) (rate(
            http_request_duration_seconds_bucket{job=~"seatgrid-edge.*", route=~"/(api/)?v1/.*"}[5m]
          ))) > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The p99 API latency of {{ $labels.job }} is above 500 ms"
          runbook_url: docs/OPERATIONS.md#high-latency
      - alert: SeatgridBookingLatencyCritical
        expr: |
          histogram_quantile(0.99, sum by (job, le) (rate(http_request_duration_seconds_bucket{
            job=~"seatgrid-edge.*", route=~".*/(reserve|lock|confirm)"
          }[5m]))) > 10
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The p99 booking latency of {{ $labels.job }} is above 10 s"
          runbook_url: docs/OPERATIONS.md#high-latency
      - alert: SeatgridCircuitBreakerOpen
        expr: rate(circuit_breaker_rejections_total{job=~"seatgrid-edge.*"}[1m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "A circuit breaker of {{ $labels.instance }} has been open for 5 minutes"
          runbook_url: docs/OPERATIONS.md#circuit-breaker-open
      - alert: SeatgridDatabasePoolExhausted
        expr: increase(db_pool_timeouts_total{job=~"seatgrid-edge.*"}[5m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} ran out of database connections"
          runbook_url: docs/OPERATIONS.md#database-pool-exhausted
      # Every edge process reports the same database.
      - alert: SeatgridWaitingRoomDeep
        expr: max by (job) (waiting_room_depth{job=~"seatgrid-edge.*"}) > 50000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "More than 50,000 users are queued in {{ $labels.job }}"
          runbook_url: docs/OPERATIONS.md#overload
      - alert: SeatgridOutboxLag
        expr: max by (job) (outbox_lag{job=~"seatgrid-edge.*"}) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "More than 10,000 jobs of {{ $labels.job }} are overdue"
          runbook_url: docs/OPERATIONS.md#outbox-backlog
      - alert: SeatgridDeadJobs
        expr: max by (job) (dlq_size{job=~"seatgrid-edge.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.job }} are out of retries"
          runbook_url: docs/OPERATIONS.md#outbox-backlog
