# promtool test rules alerts.test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    name: all servers die at once, and their metrics with them
    input_series:
      - { series: 'zkl_leading{cluster_id="a",server_id="1"}', values: '1x5 stale _x30' }
      - { series: 'zkl_serving{cluster_id="a",server_id="1"}', values: '1x5 stale _x30' }
      - { series: 'zkl_leading{cluster_id="a",server_id="2"}', values: '0x5 stale _x30' }
      - { series: 'zkl_serving{cluster_id="a",server_id="2"}', values: '1x5 stale _x30' }
      - { series: 'zkl_leading{cluster_id="b",server_id="1"}', values: '1x40' }
      - { series: 'zkl_serving{cluster_id="b",server_id="1"}', values: '1x40' }
    alert_rule_test:
      - { eval_time: 5m, alertname: ZklNoLeader }
      - eval_time: 10m
        alertname: ZklNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, cluster_id: a }
            exp_annotations:
              summary: 'a: no leader, writes fail'
              <<: &ZklNoLeader
                runbook_url: docs/operating/problems.md#zklnoleader
                description: >-
                  Start the servers that are down, with their data directories. If they are running,
                  look for still_not_serving in their logs, and repair the network between them. If
                  a majority of the data directories is lost, see `zkl-server restore --help`. `zkl
                  status` shows the details.
  - interval: 1m
    name: one of three is away; one of five is away; a cluster of one; one without a leader
    input_series:
      - { series: 'zkl_members{cluster_id="unled",server_id="1"}', values: '3x20' }
      - { series: 'zkl_members_counting{cluster_id="unled",server_id="1"}', values: '0x20' }
      - { series: 'zkl_members{cluster_id="three",server_id="1"}', values: '3x20' }
      - { series: 'zkl_members_counting{cluster_id="three",server_id="1"}', values: '2x20' }
      - { series: 'zkl_members{cluster_id="five",server_id="1"}', values: '5x20' }
      - { series: 'zkl_members_counting{cluster_id="five",server_id="1"}', values: '4x20' }
      - { series: 'zkl_members{cluster_id="one",server_id="1"}', values: '1x20' }
      - { series: 'zkl_members_counting{cluster_id="one",server_id="1"}', values: '1x20' }
    alert_rule_test:
      - eval_time: 6m
        alertname: ZklNextLossStops
        exp_alerts:
          - exp_labels: { severity: critical, cluster_id: three }
            exp_annotations:
              summary: 'three: one more server failure loses the quorum'
              <<: &ZklNextLossStops
                runbook_url: docs/operating/problems.md#zklnextlossstops
                description: >-
                  Bring back or replace the missing server first. Until then, do not restart another
                  one. `zkl status` shows the details.
      - eval_time: 6m
        alertname: ZklServerAway
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: three }
            exp_annotations:
              summary: 'three: a member is down or has not caught up'
              <<: &ZklServerAway
                runbook_url: docs/operating/problems.md#zklserveraway
                description: >-
                  If the server is down, start it with its data directory. Otherwise check that its
                  process is not frozen, and read its log for a problem of its network or disk. Only
                  if it is lost for good, run `zkl members remove ID`, and start a new server with
                  --join. `zkl status` shows the details.
          - exp_labels: { severity: warning, cluster_id: five }
            exp_annotations:
              summary: 'five: a member is down or has not caught up'
              <<: *ZklServerAway
  - interval: 1m
    name: an observer is silent; an observer is in sync; a removed server has an outdated list
    input_series:
      - { series: 'zkl_members{cluster_id="silent",server_id="1"}', values: '3x20' }
      - { series: 'zkl_members_counting{cluster_id="silent",server_id="1"}', values: '3x20' }
      - { series: 'zkl_observers{cluster_id="silent",server_id="1"}', values: '1x20' }
      - { series: 'zkl_observers_counting{cluster_id="silent",server_id="1"}', values: '0x20' }
      - { series: 'zkl_members{cluster_id="well",server_id="1"}', values: '3x20' }
      - { series: 'zkl_members_counting{cluster_id="well",server_id="1"}', values: '3x20' }
      - { series: 'zkl_observers{cluster_id="well",server_id="1"}', values: '1x20' }
      - { series: 'zkl_observers_counting{cluster_id="well",server_id="1"}', values: '1x20' }
      - { series: 'zkl_members{cluster_id="well",server_id="2"}', values: '3x20' }
      - { series: 'zkl_members_counting{cluster_id="well",server_id="2"}', values: '0x20' }
      - { series: 'zkl_observers{cluster_id="well",server_id="2"}', values: '1x20' }
      - { series: 'zkl_observers_counting{cluster_id="well",server_id="2"}', values: '0x20' }
      - { series: 'zkl_members{cluster_id="shrunk",server_id="1"}', values: '3x20' }
      - { series: 'zkl_members_counting{cluster_id="shrunk",server_id="1"}', values: '3x20' }
      - { series: 'zkl_observers{cluster_id="shrunk",server_id="1"}', values: '0x20' }
      - { series: 'zkl_observers_counting{cluster_id="shrunk",server_id="1"}', values: '0x20' }
      - { series: 'zkl_members{cluster_id="shrunk",server_id="5"}', values: '5x20' }
      - { series: 'zkl_members_counting{cluster_id="shrunk",server_id="5"}', values: '0x20' }
      - { series: 'zkl_observers{cluster_id="shrunk",server_id="5"}', values: '0x20' }
      - { series: 'zkl_observers_counting{cluster_id="shrunk",server_id="5"}', values: '0x20' }
    alert_rule_test:
      - { eval_time: 6m, alertname: ZklNextLossStops }
      - eval_time: 6m
        alertname: ZklServerAway
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: silent }
            exp_annotations:
              summary: 'silent: a member is down or has not caught up'
              <<: *ZklServerAway
  - interval: 1m
    name: five elections in ten minutes; then a restore
    input_series:
      - { series: 'zkl_epoch{cluster_id="a",server_id="1"}', values: '3x10 4 5 6 7 8x30 65540x30' }
      - { series: 'zkl_epoch{cluster_id="restarted",server_id="1"}', values: '0x5 40x70' }
    alert_rule_test:
      - { eval_time: 12m, alertname: ZklLeaderChanges }
      - eval_time: 15m
        alertname: ZklLeaderChanges
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a }
            exp_annotations:
              summary: 'a: 5 new leaders in 10 minutes'
              <<: &ZklLeaderChanges
                runbook_url: docs/operating/problems.md#zklleaderchanges
                description: >-
                  Read the reason of the event not_serving in the logs. Fix stalls and packet loss,
                  or raise timing.electionTimeoutMs. `zkl status` shows the details.
      - { eval_time: 50m, alertname: ZklLeaderChanges }
  - interval: 5m
    name: a backup, then all servers restart, then none for two days; one never had any; one is new
    input_series:
      - { series: 'zkl_backup_sent_timestamp_seconds{cluster_id="a",server_id="1"}', values: '0x48 14400x12 0x400' }
      - { series: 'zkl_backup_sent_timestamp_seconds{cluster_id="never",server_id="1"}', values: '0x400' }
      - { series: 'zkl_backup_sent_timestamp_seconds{cluster_id="new",server_id="1"}', values: '_x200 0x200' }
    alert_rule_test:
      - eval_time: 29h
        alertname: ZklNoBackup
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: never }
            exp_annotations:
              summary: 'never: no backup for a day'
              <<: &ZklNoBackup
                runbook_url: docs/operating/problems.md#zklnobackup
                description: >-
                  Read the log of the job that saves backups, or create that job. Save one now: see
                  `zkl help backup save`.
      - eval_time: 31h
        alertname: ZklNoBackup
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a }
            exp_annotations:
              summary: 'a: no backup for a day'
              <<: *ZklNoBackup
          - exp_labels: { severity: warning, cluster_id: never }
            exp_annotations:
              summary: 'never: no backup for a day'
              <<: *ZklNoBackup
  - interval: 1m
    name: a slow disk; an idle one
    input_series:
      - { series: 'zkl_log_sync_seconds_bucket{cluster_id="a",server_id="1",le="0.05"}', values: '0+10x30' }
      - { series: 'zkl_log_sync_seconds_bucket{cluster_id="a",server_id="1",le="0.1"}', values: '0+100x30' }
      - { series: 'zkl_log_sync_seconds_bucket{cluster_id="a",server_id="1",le="+Inf"}', values: '0+100x30' }
      - { series: 'zkl_log_sync_seconds_bucket{cluster_id="idle",server_id="1",le="0.1"}', values: '7x30' }
      - { series: 'zkl_log_sync_seconds_bucket{cluster_id="idle",server_id="1",le="+Inf"}', values: '7x30' }
    alert_rule_test:
      - eval_time: 20m
        alertname: ZklSlowDisk
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a, server_id: '1' }
            exp_annotations:
              summary: 'a: the disk of server 1 is slow'
              <<: &ZklSlowDisk
                runbook_url: docs/operating/problems.md#zklslowdisk
                description: >-
                  Give the data directory its own SSD, or more IOPS.
  - interval: 1m
    name: a server beyond each threshold, and one within
    input_series:
      - { series: 'zkl_state_diverged{cluster_id="ill",server_id="1"}', values: '1x15' }
      - { series: 'zkl_state_diverged{cluster_id="well",server_id="1"}', values: '0x15' }
      - { series: 'zkl_data_directory_lost{cluster_id="ill",server_id="1"}', values: '1x15' }
      - { series: 'zkl_data_directory_lost{cluster_id="well",server_id="1"}', values: '0x15' }
      - { series: 'zkl_writes_refused{cluster_id="ill",server_id="1"}', values: '1x15' }
      - { series: 'zkl_writes_refused{cluster_id="well",server_id="1"}', values: '0x15' }
      - { series: 'zkl_disk_free_bytes{cluster_id="ill",server_id="1"}', values: '19x15' }
      - { series: 'zkl_disk_free_bytes{cluster_id="well",server_id="1"}', values: '21x15' }
      - { series: 'zkl_disk_size_bytes{cluster_id="ill",server_id="1"}', values: '100x15' }
      - { series: 'zkl_disk_size_bytes{cluster_id="well",server_id="1"}', values: '100x15' }
      - { series: 'zkl_disk_free_inodes{cluster_id="ill",server_id="1"}', values: '19x15' }
      - { series: 'zkl_disk_inodes{cluster_id="ill",server_id="1"}', values: '100x15' }
      - { series: 'zkl_disk_free_inodes{cluster_id="well",server_id="1"}', values: '21x15' }
      - { series: 'zkl_disk_inodes{cluster_id="well",server_id="1"}', values: '100x15' }
      - { series: 'zkl_disk_free_inodes{cluster_id="large",server_id="1"}', values: '20000x15' }
      - { series: 'zkl_disk_inodes{cluster_id="large",server_id="1"}', values: '1000000x15' }
      - { series: 'zkl_disk_free_inodes{cluster_id="unlimited",server_id="1"}', values: '0x15' }
      - { series: 'zkl_disk_inodes{cluster_id="unlimited",server_id="1"}', values: '0x15' }
      - {
          series: 'zkl_certificate_expiry_timestamp_seconds{cluster_id="ill",server_id="1",of="server"}',
          values: '1123200x15',
        }
      - {
          series: 'zkl_certificate_expiry_timestamp_seconds{cluster_id="well",server_id="1",of="server"}',
          values: '1296000x15',
        }
      - { series: 'zkl_serving{cluster_id="ill",server_id="1"}', values: '0x15' }
      - { series: 'zkl_serving{cluster_id="well",server_id="1"}', values: '1x15' }
      - { series: 'zkl_leading{cluster_id="ill",server_id="1"}', values: '1x15' }
      - { series: 'zkl_leading{cluster_id="well",server_id="1"}', values: '1x15' }
      - { series: 'zkl_data_bytes{cluster_id="ill",server_id="1"}', values: '81x15' }
      - { series: 'zkl_data_bytes{cluster_id="well",server_id="1"}', values: '79x15' }
      - { series: 'zkl_data_bytes_max{cluster_id="ill",server_id="1"}', values: '100x15' }
      - { series: 'zkl_data_bytes_max{cluster_id="well",server_id="1"}', values: '100x15' }
      - { series: 'zkl_peer_lag_bytes{cluster_id="ill",server_id="1",peer="2"}', values: '9000000x15' }
      - { series: 'zkl_peer_lag_bytes{cluster_id="well",server_id="1",peer="2"}', values: '100000x15' }
      - { series: 'zkl_event_loop_delay_p99_seconds{cluster_id="ill",server_id="1"}', values: '0.2x15' }
      - { series: 'zkl_event_loop_delay_p99_seconds{cluster_id="well",server_id="1"}', values: '0.05x15' }
      - { series: 'zkl_reload_failed{cluster_id="ill",server_id="1",what="tls"}', values: '1x15' }
      - { series: 'zkl_reload_failed{cluster_id="well",server_id="1",what="tls"}', values: '0x15' }
      - { series: 'zkl_auth_open_to_everybody{cluster_id="ill",server_id="1"}', values: '1x15' }
      - { series: 'zkl_auth_open_to_everybody{cluster_id="well",server_id="1"}', values: '0x15' }
      - { series: 'up{job="zkl",instance="db1:7070"}', values: '0x15' }
      - { series: 'up{job="zkl",instance="db2:7070"}', values: '1x15' }
      - { series: 'up{job="other",instance="web:80"}', values: '0x15' }
    alert_rule_test:
      - eval_time: 5m
        alertname: ZklScrapeFails
        exp_alerts:
          - exp_labels: { severity: warning, job: zkl, instance: 'db1:7070' }
            exp_annotations:
              summary: 'db1:7070 cannot be scraped'
              <<: &ZklScrapeFails
                runbook_url: docs/operating/problems.md#zklscrapefails
                description: >-
                  If the process has ended, look up its exit code, fix the cause, and start it.
                  Otherwise check its adminAddress and the firewall.
      - eval_time: 0m
        alertname: ZklStateDiverged
        exp_alerts:
          - exp_labels: { severity: critical, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: server 1 has diverged'
              <<: &ZklStateDiverged
                runbook_url: docs/operating/problems.md#zklstatediverged
                description: >-
                  Start every server that is down, with its data: a majority then repairs the server
                  that differs. If the problem lasts with all servers up, keep copies of all data
                  directories, and report a bug. `zkl status` shows the details.
      - eval_time: 0m
        alertname: ZklWritesRefused
        exp_alerts:
          - exp_labels: { severity: critical, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: server 1 cannot store writes'
              <<: &ZklWritesRefused
                runbook_url: docs/operating/problems.md#zklwritesrefused
                description: >-
                  Unless ZklDataDirectoryLost is reported too, free some space on the disk of the
                  data directory, more than limits.logSegmentBytes (16 MiB by default), or enlarge
                  it. The server then recovers by itself. Never delete log segments or snapshots. If
                  df shows free space, the inodes (df -i) or a quota are used up. `zkl status` shows
                  the details.
      - eval_time: 0m
        alertname: ZklDataDirectoryLost
        exp_alerts:
          - exp_labels: { severity: critical, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: server 1 has lost its data directory'
              runbook_url: docs/operating/problems.md#zkldatadirectorylost
              description: >-
                Do not restart any server yet. Run `zkl backup save rescue.zklb` now: the server
                sends its data from memory, but may exit as soon as it needs a file. If the
                directory was only moved or unmounted, put it back. Otherwise restart this server
                with an empty one and --initial-cluster-state existing, if a majority of the voters
                still has theirs. If not, restore that backup: see `zkl-server restore --help`. `zkl
                status` shows the details.
      - { eval_time: 9m, alertname: ZklDiskFillsUp }
      - eval_time: 10m
        alertname: ZklDiskFillsUp
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: the disk of server 1 is filling up'
              <<: &ZklDiskFillsUp
                runbook_url: docs/operating/problems.md#zkldiskfillsup
                description: >-
                  Free some space on the disk of the data directory by moving other files away, or
                  enlarge it. Never delete log segments or snapshots. `zkl status` shows the
                  details.
      - { eval_time: 9m, alertname: ZklInodesRunOut }
      - eval_time: 10m
        alertname: ZklInodesRunOut
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: the disk of server 1 has few inodes left'
              <<: &ZklInodesRunOut
                runbook_url: docs/operating/problems.md#zklinodesrunout
                description: >-
                  Move files of other programs off the disk of the data directory, or enlarge it: df
                  -i shows its inodes. Never delete log segments or snapshots. `zkl status` shows
                  the details.
      - eval_time: 0m
        alertname: ZklCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1', of: server }
            exp_annotations:
              summary: 'ill: the server certificate of server 1 expires soon'
              <<: &ZklCertificateEnds
                runbook_url: docs/operating/problems.md#zklcertificateends
                description: >-
                  Renew the certificate, and replace its files: the server reloads them within 10 s.
                  If zkl issued it, run `zkl cert cluster --renew` in the directory where you
                  created it, or for the certificate of a single server see `zkl help cert server`.
                  If a CA expires, replace that CA. If peers will refuse it, `zkl-server config
                  check` says why. `zkl status` shows the details.
      - { eval_time: 4m, alertname: ZklNotServing }
      - eval_time: 5m
        alertname: ZklNotServing
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: server 1 is not serving'
              <<: &ZklNotServing
                runbook_url: docs/operating/problems.md#zklnotserving
                description: >-
                  Wait if the server is starting or catching up. Otherwise fix the reason that its
                  /readyz and the event still_not_serving in its log give. Stop a server that was
                  removed, or restart it to join again. `zkl status` shows the details.
      - { eval_time: 9m, alertname: ZklMemoryFillsUp }
      - eval_time: 10m
        alertname: ZklMemoryFillsUp
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: data size is close to the limit'
              <<: &ZklMemoryFillsUp
                runbook_url: docs/operating/problems.md#zklmemoryfillsup
                description: >-
                  Find the largest subtrees with `zkl du /`, and delete what is not needed. Or give
                  all servers more memory, and raise limits.dataBytesMax if it is set. `zkl status`
                  shows the details.
      - { eval_time: 9m, alertname: ZklFollowerLags }
      - eval_time: 10m
        alertname: ZklFollowerLags
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1', peer: '2' }
            exp_annotations:
              summary: 'ill: server 2 lags behind the leader'
              <<: &ZklFollowerLags
                runbook_url: docs/operating/problems.md#zklfollowerlags
                description: >-
                  Check the disk of that server, its CPU load and its network to the leader, or
                  write less. It catches up by itself. `zkl status` shows the details.
      - { eval_time: 9m, alertname: ZklOverloaded }
      - eval_time: 10m
        alertname: ZklOverloaded
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: server 1 is short of CPU time'
              <<: &ZklOverloaded
                runbook_url: docs/operating/problems.md#zkloverloaded
                description: >-
                  Raise the CPU limit, stop swapping, or find the load with `zkl clients` and in
                  zkl_operations_total. `zkl status` shows the details.
      - { eval_time: 0m, alertname: ZklReloadFailed }
      - eval_time: 1m
        alertname: ZklReloadFailed
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1', what: tls }
            exp_annotations:
              summary: 'ill: server 1 cannot reload its tls files'
              <<: &ZklReloadFailed
                runbook_url: docs/operating/problems.md#zklreloadfailed
                description: >-
                  Correct the files that the event reload_failed in the log of that server names. It
                  reloads them within 10 s. Do not restart it before that, because it may not start.
                  `zkl status` shows the details.
      - eval_time: 0m
        alertname: ZklOpenToEverybody
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: ill, server_id: '1' }
            exp_annotations:
              summary: 'ill: server 1 has no access control'
              <<: &ZklOpenToEverybody
                runbook_url: docs/operating/problems.md#zklopentoeverybody
                description: >-
                  Restart each of these servers with an enforced policy (auth.policyFile) and a peer
                  secret (peerSecretFile), or let it listen only on loopback (--host 127.0.0.1).
                  `zkl status` shows the details.
  - interval: 1m
    name: one clock is an hour behind until it is corrected; all clocks of another cluster agree
    input_series:
      - { series: 'zkl_clock_seconds{cluster_id="a",server_id="1"}', values: '7200+60x10' }
      - { series: 'zkl_clock_seconds{cluster_id="a",server_id="2"}', values: '3600+60x4 7500+60x5' }
      - { series: 'zkl_clock_seconds{cluster_id="a",server_id="3"}', values: '7203+60x10' }
      - { series: 'zkl_clock_seconds{cluster_id="b",server_id="1"}', values: '900+60x10' }
      - { series: 'zkl_clock_seconds{cluster_id="b",server_id="2"}', values: '901+60x10' }
    alert_rule_test:
      - { eval_time: 1m, alertname: ZklClockSkew }
      - eval_time: 3m
        alertname: ZklClockSkew
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a, server_id: '2' }
            exp_annotations:
              summary: 'a: the clock of server 2 differs from the others'
              <<: &ZklClockSkew
                runbook_url: docs/operating/problems.md#zklclockskew
                description: >-
                  Synchronize the clocks of all servers, for example with NTP. No restart is needed.
                  `zkl status` shows the details.
      - { eval_time: 6m, alertname: ZklClockSkew }
  - interval: 1m
    name: one owner is refused now, and another was earlier
    input_series:
      - { series: 'zkl_owner_refusals_total{cluster_id="a",server_id="1",owner="billing"}', values: '0+5x10' }
      - { series: 'zkl_owner_refusals_total{cluster_id="a",server_id="1",owner="shop"}', values: '3x10' }
    alert_rule_test:
      - { eval_time: 1m, alertname: ZklClientLimited }
      - eval_time: 3m
        alertname: ZklClientLimited
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a, server_id: '1', owner: billing }
            exp_annotations:
              summary: 'a: a shared limit refuses billing'
              <<: &ZklClientLimited
                runbook_url: docs/operating/problems.md#zklclientlimited
                description: >-
                  Find who holds or sends the most with `zkl clients`, and stop or fix that
                  application. If the load is intended, raise the limit. `zkl status` shows the
                  details.
  - interval: 30s
    name: restart loops with few polls, long downloads or no polls; followers that are busy, distant or stopped
    input_series:
      - { series: 'zkl_requests_total{cluster_id="few",method="ReadLog",code="OK"}', values: '0+3x60' }
      - { series: 'zkl_requests_total{cluster_id="long",method="ReadLog",code="OK"}', values: '0+90x60' }
      - { series: 'zkl_backup_sent_timestamp_seconds{cluster_id="long"}', values: '0+30x60' }
      - { series: 'zkl_backup_sent_timestamp_seconds{cluster_id="none"}', values: '0+30x60' }
      - { series: 'zkl_requests_total{cluster_id="busy",method="ReadLog",code="OK"}', values: '0+145x60' }
      - { series: 'zkl_backup_sent_timestamp_seconds{cluster_id="busy"}', values: '0+30x60' }
      - { series: 'zkl_requests_total{cluster_id="distant",method="ReadLog",code="OK"}', values: '0+60x60' }
      - { series: 'zkl_requests_total{cluster_id="stopped",method="ReadLog",code="OK"}', values: '0+145x10 1450x50' }
    alert_rule_test:
      - { eval_time: 14m, alertname: ZklBackupFollowFailing }
      - eval_time: 30m
        alertname: ZklBackupFollowFailing
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: few }
            exp_annotations:
              summary: 'few: zkl backup follow keeps failing'
              <<: &ZklBackupFollowFailing
                runbook_url: docs/operating/problems.md#zklbackupfollowfailing
                description: >-
                  Read the output of `zkl backup follow`: it may need an upgrade or disk space.
          - exp_labels: { severity: warning, cluster_id: long }
            exp_annotations:
              summary: 'long: zkl backup follow keeps failing'
              <<: *ZklBackupFollowFailing
          - exp_labels: { severity: warning, cluster_id: none }
            exp_annotations:
              summary: 'none: zkl backup follow keeps failing'
              <<: *ZklBackupFollowFailing
  - interval: 1m
    name: a copy of the log stops; one goes on with another server
    input_series:
      - {
          series: 'zkl_requests_total{cluster_id="a",server_id="1",method="ReadLog",code="OK"}',
          values: '0+300x5 1500x20',
        }
      - {
          series: 'zkl_requests_total{cluster_id="b",server_id="1",method="ReadLog",code="OK"}',
          values: '0+300x5 stale',
        }
      - {
          series: 'zkl_requests_total{cluster_id="b",server_id="2",method="ReadLog",code="OK"}',
          values: '_x5 0+300x20',
        }
    alert_rule_test:
      - { eval_time: 12m, alertname: ZklBackupFollowStopped }
      - eval_time: 16m
        alertname: ZklBackupFollowStopped
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a }
            exp_annotations:
              summary: 'a: zkl backup follow has stopped'
              <<: &ZklBackupFollowStopped
                runbook_url: docs/operating/problems.md#zklbackupfollowstopped
                description: >-
                  Read the output of `zkl backup follow`, and restart it before the servers purge
                  their logs.
  - interval: 1m
    name: jobs have problems across a gap between two leaders, and are repaired before a second gap
    input_series:
      - { series: 'zkl_leading{cluster_id="a",server_id="1"}', values: '1x2 0x20' }
      - { series: 'zkl_leading{cluster_id="a",server_id="2"}', values: '0x4 1x5 0x12' }
      - { series: 'zkl_jobs_with_problems{cluster_id="a",server_id="1",kind="failed"}', values: '0 2 2 stale' }
      - {
          series: 'zkl_jobs_with_problems{cluster_id="a",server_id="2",kind="failed"}',
          values: '_x5 2 2 2 0 0 0 stale',
        }
      - { series: 'zkl_jobs_with_problems{cluster_id="a",server_id="1",kind="overdue"}', values: '0 1 1 stale' }
      - {
          series: 'zkl_jobs_with_problems{cluster_id="a",server_id="2",kind="overdue"}',
          values: '_x5 1 1 1 0 0 0 stale',
        }
      # An exporter that repeats the last value of a former leader.
      - { series: 'zkl_jobs_with_problems{cluster_id="a",server_id="1",kind="damaged"}', values: '1x20' }
      - { series: 'zkl_jobs_with_problems{cluster_id="a",server_id="2",kind="damaged"}', values: '_x5 0x5 stale' }
    alert_rule_test:
      - { eval_time: 0m, alertname: ZklJobFailed }
      - eval_time: 1m
        alertname: ZklJobFailed
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a }
            exp_annotations:
              summary: 'a: scheduled jobs have failed: 2'
              <<: &ZklJobFailed
                runbook_url: docs/operating/problems.md#zkljobfailed
                description: >-
                  Read the error with `zkl schedules PATH`, and fix its cause. Then repeat the run
                  with `zkl schedules retry PATH`. `zkl status` shows the details.
      - eval_time: 4m
        alertname: ZklJobFailed
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a }
            exp_annotations:
              summary: 'a: scheduled jobs have failed: 2'
              <<: *ZklJobFailed
      - eval_time: 7m
        alertname: ZklJobFailed
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a }
            exp_annotations:
              summary: 'a: scheduled jobs have failed: 2'
              <<: *ZklJobFailed
      - { eval_time: 8m, alertname: ZklJobFailed }
      - { eval_time: 12m, alertname: ZklJobFailed }
      - { eval_time: 4m, alertname: ZklJobUnhealthy }
      - eval_time: 6m
        alertname: ZklJobUnhealthy
        exp_alerts:
          - exp_labels: { severity: warning, cluster_id: a, kind: overdue }
            exp_annotations:
              summary: 'a: scheduled jobs with the problem overdue: 1'
              <<: &ZklJobUnhealthy
                runbook_url: docs/operating/problems.md#zkljobunhealthy
                description: >-
                  See the instances and runs with `zkl schedules PATH`. Start the service of a job
                  that has no instance, end a run that hangs with `zkl schedules cancel PATH`, and
                  finish a deploy that changes the expression. Only if the job is obsolete, run `zkl
                  schedules remove PATH`. `zkl status` shows the details.
      - { eval_time: 8m, alertname: ZklJobUnhealthy }
