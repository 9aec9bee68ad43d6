global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: seatgrid-node
    static_configs:
      - targets: ["node-1:7201", "node-2:7201", "node-3:7201"]
  - job_name: seatgrid-edge
    static_configs:
      - targets: ["edge:8080"]
