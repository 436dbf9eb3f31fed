# For `rule_files` of Prometheus. Adapt the thresholds.
groups:
  - name: diskeyval
    rules:
      - alert: DiskeyvalDown
        expr: up{job="diskeyval"} == 0 or absent(up{job="diskeyval"})
        for: 1m
        annotations: {summary: "The node does not answer. Start it."}
      - alert: DiskeyvalNoLeader
        expr: diskeyval_leader_known == 0
        for: 10s
        annotations: {summary: "The node knows no leader. Read `explanation` in `ctl status`."}
      - alert: DiskeyvalNotAdmitted
        expr: diskeyval_admitted == 0
        for: 1m
        annotations: {summary: "The node is no admitted member. Read `explanation` in `ctl status`."}
      - alert: DiskeyvalMachineTrouble
        expr: diskeyval_machine_trouble == 1
        for: 1m
        annotations: {summary: "Read `trouble` in `ctl status`."}
      - alert: DiskeyvalMemberUnreachable
        expr: diskeyval_member_linked == 0
        for: 1m
        annotations: {summary: "A member is not connected. Read its `trouble` in `ctl members`."}
      - alert: DiskeyvalMemberLags
        expr: diskeyval_member_lag > 10000 and deriv(diskeyval_member_lag[5m]) >= 0
        for: 5m
        annotations: {summary: "A member cannot keep up. Check its disk and network."}
      - alert: DiskeyvalDiskFull
        expr: diskeyval_member_disk_full == 1
        annotations: {summary: "The disk of a member is full. Free space."}
      - alert: DiskeyvalLogLarge
        expr: diskeyval_log_bytes > 0.75 * diskeyval_log_limit_bytes
        for: 1m
        annotations: {summary: "The log nears `logBytes`. Writes outpace snapshots, or a member is catching up."}
      - alert: DiskeyvalQuotaNearlyFull
        expr: diskeyval_state_bytes > 0.8 * diskeyval_quota_bytes
        annotations: {summary: "The keys take over 80 % of the quota. Delete keys, or give the nodes more memory."}
      - alert: DiskeyvalCertificateExpires
        expr: diskeyval_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        annotations: {summary: "Renew the certificate."}
      - alert: DiskeyvalDiskErrors
        expr: increase(diskeyval_persistence_save_failures_total[10m]) + increase(diskeyval_persistence_load_failures_total[10m]) > 0
        annotations: {summary: "The disk is full or failing, or a file is corrupted. Read the log."}
      - alert: DiskeyvalLeaderChanges
        expr: sum by (job) (increase(diskeyval_leaderships_won_total[1h])) > 3 or increase(diskeyval_quorum_lost_total[1h]) > 3
        annotations: {summary: "Unless nodes were restarted, a disk or the network is too slow for `electionTimeoutMs`."}
      - alert: DiskeyvalRequestsFail
        expr: rate(diskeyval_writes_refused_total[2m]) + rate(diskeyval_writes_unknown_total[2m]) + rate(diskeyval_read_barriers_failed_total[2m]) > 0
        for: 3m
        annotations: {summary: "Requests keep failing. Read `explanation` in `ctl status`."}
      - alert: DiskeyvalConnectionsRefused
        expr: rate(diskeyval_connections_turned_away_total[2m]) + rate(diskeyval_handshakes_cut_total[2m]) + rate(diskeyval_handshakes_refused_total[2m]) > 0
        for: 5m
        annotations: {summary: "A flood, or wrong certificates. Read the log."}
      - alert: DiskeyvalSlowWrites
        expr: histogram_quantile(0.99, rate(diskeyval_write_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        annotations: {summary: "Writes are slow. See `ctl slow` and `ctl largest`."}
      - alert: DiskeyvalSlowDisk
        expr: histogram_quantile(0.99, rate(diskeyval_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        annotations: {summary: "Fsyncs are slow, which can cause elections."}
