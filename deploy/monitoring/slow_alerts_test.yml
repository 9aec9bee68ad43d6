# The alerts that take hours to fire. The interval of alerts_test.yml would need too many steps.
rule_files: [alerts.yml]
evaluation_interval: 1h
tests:
  - name: backups by age, and paused repairs
    interval: 1h
    input_series:
      - {series: 'seatgrid_last_backup_timestamp_seconds{job="never"}', values: 0x28}
      - {series: 'seatgrid_last_backup_timestamp_seconds{job="new"}', values: _x4 0x24}
      - {series: 'seatgrid_last_backup_timestamp_seconds{job="28h"}', values: 1x28}
      - {series: 'seatgrid_last_backup_timestamp_seconds{job="26h"}', values: 7200x28}
      - {series: 'seatgrid_last_backup_timestamp_seconds{job="future"}', values: 2592000x28}
      - {series: 'seatgrid_rebalance_paused{job="bad"}', values: 0x26 1 1}
      - {series: 'seatgrid_rebalance_paused{job="good"}', values: 0x27 1}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 28h
        exp_samples:
          - {labels: '{alertname="SeatgridBackupMissing", job="never"}', value: 1}
          - {labels: '{alertname="SeatgridBackupOld", job="28h"}', value: 1}
          - {labels: '{alertname="SeatgridBackupOld", job="future"}', value: 1}
          - {labels: '{alertname="SeatgridRepairsPaused", job="bad"}', value: 1}
