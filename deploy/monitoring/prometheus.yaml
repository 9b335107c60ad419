# A complete Prometheus configuration for three servers. Each target is an `adminAddress`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  # The alert ZklScrapeFails selects this job name.
  - job_name: zkl
    static_configs:
      - targets: ['db1:7070', 'db2:7070', 'db3:7070']
