global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: seatgrid-node
    scheme: https
    tls_config: {ca_file: certs/ca.crt, cert_file: certs/monitor.crt, key_file: certs/monitor.key}
    static_configs:
      - targets: ["node-1:7201", "node-2:7201", "node-3:7201"]
  - job_name: seatgrid-edge
    authorization: {credentials_file: certs/metrics.token}
    static_configs:
      - targets: ["edge:8080"]
