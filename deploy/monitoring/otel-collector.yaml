# Sends the metrics, logs and traces of one host's Seatgrid units over OTLP. It needs the "contrib"
# distribution of the OpenTelemetry Collector; see docs/cluster/observability.md.
receivers:
  # Set `tracing.endpoint` in cluster.toml to this address.
  otlp:
    protocols:
      grpc:
        endpoint: 127.0.0.1:4317

  # The dashboard and the alerts expect these job names. Delete the job that this host lacks.
  prometheus:
    config:
      global:
        scrape_interval: 15s
      scrape_configs:
        - job_name: seatgrid-node
          static_configs:
            # The node's `admin` address in cluster.toml.
            - targets: ["${env:SEATGRID_NODE_ADMIN}"]
              # The default is the address, which is the same on all hosts if it is on loopback.
              labels: {instance: "${env:SEATGRID_HOST}"}
          # Delete these lines for a cluster without TLS.
          scheme: https
          tls_config:
            ca_file: /etc/seatgrid/certs/ca.crt
            cert_file: /etc/seatgrid/certs/monitor.crt
            key_file: /etc/seatgrid/certs/monitor.key
        - job_name: seatgrid-edge
          static_configs:
            - targets: ["${env:SEATGRID_EDGE_HTTP}"]
              labels: {instance: "${env:SEATGRID_HOST}"}
          authorization:
            credentials: ${env:SEATGRID_METRICS_TOKEN}

  # The service names are those of the traces.
  journald/node:
    units: ["seatgrid-node@*"]
    resource:
      service.name: seatgrid-node
    # The patterns match both log formats, text and JSON. "$$" stands for "$".
    operators: &operators
      - type: move
        from: body.MESSAGE
        to: body
      - id: level
        type: regex_parser
        regex: '^(?:\{"timestamp":")?[^ "]+Z(?: +|","level":")(?P<level>TRACE|DEBUG|INFO|WARN|ERROR)'
        on_error: send_quiet
        severity:
          parse_from: attributes.level
      # Only the end of a line counts, since its message can quote a caller's text.
      - id: trace
        type: regex_parser
        regex: '(?: trace_id=|,"trace_id":")(?P<trace_id>[0-9a-f]{32})(?: span_id=|","span_id":")(?P<span_id>[0-9a-f]{16})(?:"\})?$$'
        if: body contains "span_id"
        on_error: send_quiet
        trace:
          trace_id:
            parse_from: attributes.trace_id
          span_id:
            parse_from: attributes.span_id
  journald/edge:
    units: [seatgrid-edge]
    resource:
      service.name: seatgrid-edge
    operators: *operators

processors:
  # The collector shares its host with a node, whose memory must not be swapped out.
  memory_limiter:
    check_interval: 1s
    limit_mib: 256
  resourcedetection:
    detectors: [system]
    override: false
  batch: {}

exporters:
  otlp:
    endpoint: ${env:OTLP_BACKEND}

service:
  pipelines:
    metrics:
      receivers: [prometheus]
      processors: [memory_limiter, batch]
      exporters: [otlp]
    logs:
      receivers: [journald/node, journald/edge]
      processors: [memory_limiter, resourcedetection, batch]
      exporters: [otlp]
    traces:
      receivers: [otlp]
      processors: [memory_limiter, resourcedetection, batch]
      exporters: [otlp]
