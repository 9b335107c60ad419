# Rules for Prometheus. One Prometheus may watch many clusters: cluster_id tells them apart.
# docs/operating/monitor.md says what each alert means, and what to do.
groups:
  - name: zkl
    rules:
      # Not `== 0`: when all servers are gone, so are their metrics, and nothing would be compared.
      - alert: ZklNoLeader
        expr: >-
          count by (cluster_id) (last_over_time(zkl_leading[1d]))
          unless count by (cluster_id) (zkl_leading == 1 and zkl_serving == 1)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: '{{ $labels.cluster_id }}: nobody leads, writes fail' }
      # Only a leader counts. All others say 0.
      - alert: ZklNextLossStops
        expr: >-
          max by (cluster_id) (zkl_members_counting > 0)
          <= floor(max by (cluster_id) (zkl_members) / 2) + 1
          and max by (cluster_id) (zkl_members) > 2
        for: 5m
        labels: { severity: critical }
        annotations: { summary: '{{ $labels.cluster_id }}: one more loss and it stops' }
      - alert: ZklServerAway
        expr: max by (cluster_id) (zkl_members_counting > 0) < max by (cluster_id) (zkl_members)
        for: 5m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.cluster_id }}: a server is away, or does not count' }
      - alert: ZklStateDiverged
        expr: zkl_state_diverged == 1
        labels: { severity: critical }
        annotations: { summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} differs' }
      - alert: ZklWritesRefused
        expr: zkl_writes_refused == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.cluster_id }}: the disk of {{ $labels.server_id }} is full'
      - alert: ZklDiskFillsUp
        expr: zkl_disk_free_bytes / zkl_disk_size_bytes < 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the disk of {{ $labels.server_id }} fills up'
      - alert: ZklSlowDisk
        expr: >-
          histogram_quantile(0.99,
          sum by (cluster_id, server_id, le) (rate(zkl_log_sync_seconds_bucket[5m]))) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the disk of {{ $labels.server_id }} is slow'
      # Each new leader begins an epoch. A restore adds tens of thousands, and a server that still
      # reads its log says 0.
      - alert: ZklLeaderChanges
        expr: >-
          max by (cluster_id) (zkl_epoch) - max by (cluster_id) (zkl_epoch offset 10m > 0) > 3 < 10000
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.cluster_id }}: {{ $value }} new leaders in 10 minutes' }
      - alert: ZklCertificateEnds
        expr: zkl_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the {{ $labels.of }} certificate of {{ $labels.server_id }} ends soon'
      # A server forgets at a restart when it last sent a backup, and Prometheus remembers.
      # A new cluster has 26 hours for its first one.
      - alert: ZklNoBackup
        expr: >-
          time() - max by (cluster_id) (max_over_time(zkl_backup_sent_timestamp_seconds[2d]))
          > 26 * 3600
          and count by (cluster_id) (last_over_time(zkl_backup_sent_timestamp_seconds[1d] offset 26h))
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.cluster_id }}: no backup for a day' }
      # `zkl backup follow` asks several times a second. After a day it counts as given up.
      - alert: ZklBackupFollowStopped
        expr: >-
          sum by (cluster_id) (rate(zkl_requests_total{method="ReadLog",code="OK"}[1d])) > 0
          unless sum by (cluster_id) (rate(zkl_requests_total{method="ReadLog",code="OK"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.cluster_id }}: nobody copies the log any more' }
      - alert: ZklScrapeFails
        expr: up{job="zkl"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} gives no metrics'
      - alert: ZklNotServing
        expr: zkl_serving == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} does not serve'
      - alert: ZklMemoryFillsUp
        expr: zkl_data_bytes / zkl_data_bytes_max > 0.8 and zkl_leading == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the memory for data fills up'
      - alert: ZklFollowerLags
        expr: zkl_peer_lag_bytes > 8 * 1024 * 1024
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.peer }} lags behind the leader'
      - alert: ZklOverloaded
        expr: zkl_event_loop_delay_p99_seconds > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} lacks processor time'
      - alert: ZklReloadFailed
        expr: zkl_reload_failed == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} cannot use its new {{ $labels.what }} files'
      - alert: ZklOpenToEverybody
        expr: zkl_auth_open_to_everybody == 1
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} is open to everybody'
