# Copied from deploy/monitoring by deploy/helm/render.sh.
# Prometheus alerting rules. One Prometheus can monitor many clusters, distinguished by cluster_id.
# docs/operating/problems.md explains each alert, and monitor.md how to make runbook_url a link.
groups:
  - name: zkl
    rules:
      # `zkl_leading == 0` would not fire when all servers are down, because their metrics
      # disappear.
      - alert: ZklNoLeader
        expr: >-
          count by (cluster_id) (last_over_time(zkl_leading[1d]))
          unless count by (cluster_id) (zkl_leading == 1 and zkl_serving == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.cluster_id }}: no leader, writes fail'
          description: >-
            Start the servers that are down, with their data directories. If they are running, look
            for still_not_serving in their logs, and repair the network between them. If a majority
            of the data directories is lost, see `zkl-server restore --help`. `zkl status` shows the
            details.
          runbook_url: 'docs/operating/problems.md#zklnoleader'
      # Only the leader reports the *_counting metrics; the other servers report 0. They are compared
      # with the leader's own member list, because a removed or isolated server has an outdated one.
      - alert: ZklNextLossStops
        expr: >-
          max by (cluster_id) (
          (zkl_members_counting > 0) <= floor(zkl_members / 2) + 1 and zkl_members > 2)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.cluster_id }}: one more server failure loses the quorum'
          description: >-
            Bring back or replace the missing server first. Until then, do not restart another one.
            `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklnextlossstops'
      - alert: ZklServerAway
        expr: >-
          max by (cluster_id) (
          (zkl_members_counting < zkl_members or zkl_observers_counting < zkl_observers)
          and zkl_members_counting > 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: a member is down or has not caught up'
          description: >-
            If the server is down, start it with its data directory. Otherwise check that its
            process is not frozen, and read its log for a problem of its network or disk. Only if it
            is lost for good, run `zkl members remove ID`, and start a new server with --join. `zkl
            status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklserveraway'
      - alert: ZklStateDiverged
        expr: zkl_state_diverged == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} has diverged'
          description: >-
            Start every server that is down, with its data: a majority then repairs the server that
            differs. If the problem lasts with all servers up, keep copies of all data directories,
            and report a bug. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklstatediverged'
      - alert: ZklDataDirectoryLost
        expr: zkl_data_directory_lost == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} has lost its data directory'
          description: >-
            Do not restart any server yet. Run `zkl backup save rescue.zklb` now: the server sends
            its data from memory, but may exit as soon as it needs a file. If the directory was only
            moved or unmounted, put it back. Otherwise restart this server with an empty one and
            --initial-cluster-state existing, if a majority of the voters still has theirs. If not,
            restore that backup: see `zkl-server restore --help`. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zkldatadirectorylost'
      - alert: ZklWritesRefused
        expr: zkl_writes_refused == 1
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} cannot store writes'
          description: >-
            Unless ZklDataDirectoryLost is reported too, free some space on the disk of the data
            directory, more than limits.logSegmentBytes (16 MiB by default), or enlarge it. The
            server then recovers by itself. Never delete log segments or snapshots. If df shows free
            space, the inodes (df -i) or a quota are used up. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklwritesrefused'
      - alert: ZklDiskFillsUp
        expr: zkl_disk_free_bytes / zkl_disk_size_bytes < 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the disk of server {{ $labels.server_id }} is filling up'
          description: >-
            Free some space on the disk of the data directory by moving other files away, or enlarge
            it. Never delete log segments or snapshots. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zkldiskfillsup'
      - alert: ZklInodesRunOut
        expr: zkl_disk_free_inodes < 10000 and zkl_disk_free_inodes / zkl_disk_inodes < 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the disk of server {{ $labels.server_id }} has few inodes left'
          description: >-
            Move files of other programs off the disk of the data directory, or enlarge it: df -i
            shows its inodes. Never delete log segments or snapshots. `zkl status` shows the
            details.
          runbook_url: 'docs/operating/problems.md#zklinodesrunout'
      - alert: ZklSlowDisk
        expr: >-
          histogram_quantile(0.99,
          sum by (cluster_id, server_id, le) (rate(zkl_log_sync_seconds_bucket[5m]))) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the disk of server {{ $labels.server_id }} is slow'
          description: >-
            Give the data directory its own SSD, or more IOPS.
          runbook_url: 'docs/operating/problems.md#zklslowdisk'
      # Each new leader starts an epoch. Ignore the jump of tens of thousands after a restore, and
      # the 0 that a server reports while it replays its log.
      - alert: ZklLeaderChanges
        expr: >-
          max by (cluster_id) (zkl_epoch) - max by (cluster_id) (zkl_epoch offset 10m > 0) > 3 < 10000
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: {{ $value }} new leaders in 10 minutes'
          description: >-
            Read the reason of the event not_serving in the logs. Fix stalls and packet loss, or
            raise timing.electionTimeoutMs. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklleaderchanges'
      # Servers are scraped at different times, so compare each clock's distance from the time of its
      # scrape. The clock of Prometheus cancels out.
      - alert: ZklClockSkew
        expr: >-
          abs((zkl_clock_seconds - timestamp(zkl_clock_seconds)) - on (cluster_id) group_left ()
          quantile by (cluster_id) (0.5, zkl_clock_seconds - timestamp(zkl_clock_seconds))) > 5
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the clock of server {{ $labels.server_id }} differs from the others'
          description: >-
            Synchronize the clocks of all servers, for example with NTP. No restart is needed. `zkl
            status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklclockskew'
      - alert: ZklCertificateEnds
        expr: zkl_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: the {{ $labels.of }} certificate of server {{ $labels.server_id }} expires soon'
          description: >-
            Renew the certificate, and replace its files: the server reloads them within 10 s. If
            zkl issued it, run `zkl cert cluster --renew` in the directory where you created it, or
            for the certificate of a single server see `zkl help cert server`. If a CA expires,
            replace that CA. If peers will refuse it, `zkl-server config check` says why. `zkl
            status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklcertificateends'
      # The metric resets when a server restarts, so use its maximum over time. A new cluster has 26
      # hours to make its first backup.
      - alert: ZklNoBackup
        expr: >-
          time() - max by (cluster_id) (max_over_time(zkl_backup_sent_timestamp_seconds[2d]))
          > 26 * 3600
          and count by (cluster_id) (last_over_time(zkl_backup_sent_timestamp_seconds[1d] offset 26h))
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: no backup for a day'
          description: >-
            Read the log of the job that saves backups, or create that job. Save one now: see `zkl
            help backup save`.
          runbook_url: 'docs/operating/problems.md#zklnobackup'
      # `zkl backup follow` polls several times a second. The alert clears after a day without
      # polls, on the assumption that it was stopped on purpose.
      - alert: ZklBackupFollowStopped
        expr: >-
          sum by (cluster_id) (rate(zkl_requests_total{method="ReadLog",code="OK"}[1d])) > 0
          unless sum by (cluster_id) (rate(zkl_requests_total{method="ReadLog",code="OK"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: zkl backup follow has stopped'
          description: >-
            Read the output of `zkl backup follow`, and restart it before the servers purge their
            logs.
          runbook_url: 'docs/operating/problems.md#zklbackupfollowstopped'
      # A `zkl backup follow` in a restart loop still polls or downloads a backup at each start,
      # which satisfies the two rules above. It polls far less than the usual 5 times a second, or
      # somewhat less while it downloads one backup after another.
      - alert: ZklBackupFollowFailing
        expr: >-
          (sum by (cluster_id) (rate(zkl_requests_total{method="ReadLog",code="OK"}[10m])) > 0) < 1
          or (
          sum by (cluster_id) (changes(zkl_backup_sent_timestamp_seconds[10m])) > 12
          unless sum by (cluster_id) (rate(zkl_requests_total{method="ReadLog",code="OK"}[10m])) > 4
          )
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: zkl backup follow keeps failing'
          description: >-
            Read the output of `zkl backup follow`: it may need an upgrade or disk space.
          runbook_url: 'docs/operating/problems.md#zklbackupfollowfailing'
      - alert: ZklScrapeFails
        expr: up{job="zkl"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot be scraped'
          description: >-
            If the process has ended, look up its exit code, fix the cause, and start it. Otherwise
            check its adminAddress and the firewall.
          runbook_url: 'docs/operating/problems.md#zklscrapefails'
      - alert: ZklNotServing
        expr: zkl_serving == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} is not serving'
          description: >-
            Wait if the server is starting or catching up. Otherwise fix the reason that its /readyz
            and the event still_not_serving in its log give. Stop a server that was removed, or
            restart it to join again. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklnotserving'
      - alert: ZklMemoryFillsUp
        expr: zkl_data_bytes / zkl_data_bytes_max > 0.8 and zkl_leading == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: data size is close to the limit'
          description: >-
            Find the largest subtrees with `zkl du /`, and delete what is not needed. Or give all
            servers more memory, and raise limits.dataBytesMax if it is set. `zkl status` shows the
            details.
          runbook_url: 'docs/operating/problems.md#zklmemoryfillsup'
      - alert: ZklFollowerLags
        expr: zkl_peer_lag_bytes > 8 * 1024 * 1024
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.peer }} lags behind the leader'
          description: >-
            Check the disk of that server, its CPU load and its network to the leader, or write
            less. It catches up by itself. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklfollowerlags'
      - alert: ZklOverloaded
        expr: zkl_event_loop_delay_p99_seconds > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} is short of CPU time'
          description: >-
            Raise the CPU limit, stop swapping, or find the load with `zkl clients` and in
            zkl_operations_total. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zkloverloaded'
      - alert: ZklClientLimited
        expr: rate(zkl_owner_refusals_total[5m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: a shared limit refuses {{ $labels.owner }}'
          description: >-
            Find who holds or sends the most with `zkl clients`, and stop or fix that application.
            If the load is intended, raise the limit. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklclientlimited'
      - alert: ZklReloadFailed
        expr: zkl_reload_failed == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} cannot reload its {{ $labels.what }} files'
          description: >-
            Correct the files that the event reload_failed in the log of that server names. It
            reloads them within 10 s. Do not restart it before that, because it may not start. `zkl
            status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklreloadfailed'
      - alert: ZklOpenToEverybody
        expr: zkl_auth_open_to_everybody == 1
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: server {{ $labels.server_id }} has no access control'
          description: >-
            Restart each of these servers with an enforced policy (auth.policyFile) and a peer
            secret (peerSecretFile), or let it listen only on loopback (--host 127.0.0.1). `zkl
            status` shows the details.
          runbook_url: 'docs/operating/problems.md#zklopentoeverybody'
      # Only the leader counts jobs. The last count applies until the next leader has reported, so a
      # change of leader neither resolves these alerts nor restarts their time.
      - alert: ZklJobFailed
        expr: >-
          last_over_time((max by (cluster_id) (
          zkl_jobs_with_problems{kind="failed"} and ignoring (kind) zkl_leading == 1))[15m:]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: scheduled jobs have failed: {{ $value }}'
          description: >-
            Read the error with `zkl schedules PATH`, and fix its cause. Then repeat the run with
            `zkl schedules retry PATH`. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zkljobfailed'
      # A deploy can leave a job without an instance, and an outage can leave it overdue, for a while.
      - alert: ZklJobUnhealthy
        expr: >-
          last_over_time((max by (cluster_id, kind) (
          zkl_jobs_with_problems{kind!="failed"} and ignoring (kind) zkl_leading == 1))[15m:]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.cluster_id }}: scheduled jobs with the problem {{ $labels.kind }}: {{ $value }}'
          description: >-
            See the instances and runs with `zkl schedules PATH`. Start the service of a job that
            has no instance, end a run that hangs with `zkl schedules cancel PATH`, and finish a
            deploy that changes the expression. Only if the job is obsolete, run `zkl schedules
            remove PATH`. `zkl status` shows the details.
          runbook_url: 'docs/operating/problems.md#zkljobunhealthy'
