apiVersion: 1
providers:
  - name: seatgrid
    type: file
    options: {path: /etc/grafana/dashboards}
