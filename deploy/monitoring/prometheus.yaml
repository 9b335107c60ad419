# A complete Prometheus configuration for three servers. Each target is a server's `adminAddress`
# or its main port. The servers of `zkl cluster start --port-base 7001` need no configuration: use
# ['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003'].
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files: [alerts.yaml]
scrape_configs:
  # The alert ZklScrapeFails selects this job name.
  - job_name: zkl
    static_configs:
      - targets: ['db1:7070', 'db2:7070', 'db3:7070']
