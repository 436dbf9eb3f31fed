# For `rule_files` of Prometheus. Adapt the thresholds. `critical` means that requests fail or data
# is at risk.
groups:
  - name: diskeyval
    rules:
      # A target counts as a node if it has answered like one within a week, or if its job is called
      # `diskeyval`.
      - alert: DiskeyvalDown
        expr: |
          up == 0 and on (job, instance) last_over_time(diskeyval_admitted[1w])
          or up{job="diskeyval"} == 0
          or absent(diskeyval_admitted)
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The node does not answer. Start it."}
      # A cluster that you have retired raises this for a day.
      - alert: DiskeyvalNobodyServes
        expr: |
          max by (job, namespace) (max_over_time(diskeyval_admitted[1d])) == 1
          unless on (job, namespace) diskeyval_admitted == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node serves. Start the nodes with their data, or restore a backup."
      - alert: DiskeyvalRestarts
        expr: changes(diskeyval_start_time_seconds[30m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "The node keeps restarting. Read its log, and check its memory limit."
      # These three rules cover every problem that `diskeyval health` lists. The label `kind` says
      # which one it is.
      - alert: DiskeyvalUrgentProblem
        expr: diskeyval_problems{kind=~"two_clusters|quota_full|full_disk"} > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "Writes are at risk ({{ $labels.kind }}). `diskeyval health` says what to do."
      - alert: DiskeyvalNoLeader
        # A replica that waits for `init` has no leader either.
        expr: diskeyval_problems{kind="no_quorum"} > 0 and ignoring (kind) diskeyval_admitted == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: >-
            The node knows no leader with a majority. `diskeyval health` says which voters have to
            start.
      - alert: DiskeyvalProblem
        expr: diskeyval_problems{kind!~"two_clusters|quota_full|full_disk|no_quorum"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            A problem has lasted a minute ({{ $labels.kind }}). `diskeyval health` says what to do.
      # Fires for an hour if an id is new and the job has had another one within a week. It ignores
      # `instance`, since all pods may have been replaced. Give each cluster its own job or
      # namespace.
      - alert: DiskeyvalNewCluster
        expr: |
          group by (job, namespace, cluster_id) (diskeyval_cluster_info)
          unless on (job, namespace, cluster_id)
            last_over_time(diskeyval_cluster_info[1w] offset 1h)
          and on (job, namespace)
            count by (job, namespace) (
              group by (job, namespace, cluster_id) (last_over_time(diskeyval_cluster_info[1w]))
            ) > 1
        labels: {severity: critical}
        annotations:
          summary: >-
            The cluster id has changed. Unless you have recovered or restored the cluster, it has
            started empty: restore a backup.
      # Remove this rule for a cluster of one or two voters.
      - alert: DiskeyvalNoFailureTolerated
        expr: diskeyval_tolerated_failures == 0 and diskeyval_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The loss of one more voter stops the cluster. Read `diskeyval health`."
      # Remove this rule if you take no daily backups.
      - alert: DiskeyvalBackupMissing
        expr: |
          sum by (job, namespace) (increase(diskeyval_backups_taken_total[26h])) == 0
          and on (job, namespace) last_over_time(diskeyval_backups_taken_total[1w] offset 26h)
        labels: {severity: warning}
        annotations:
          summary: "No backup was saved for 26 hours. Read the log of the timer or the job."
      - alert: DiskeyvalLogLarge
        expr: diskeyval_log_bytes > 0.75 * diskeyval_log_limit_bytes
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The log nears `logBytes`. Writes outpace snapshots, or a member is catching up."
      - alert: DiskeyvalCertificateExpires
        expr: diskeyval_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations: {summary: "Renew the certificate, or the intermediate that the log names."}
      - alert: DiskeyvalDiskErrors
        expr: |
          increase(diskeyval_persistence_save_failures_total[10m])
            + increase(diskeyval_persistence_load_failures_total[10m]) > 0
        labels: {severity: warning}
        annotations: {summary: "The disk is full or failing, or a file is corrupted. Read the log."}
      # `increase` extrapolates, so three events can exceed 3.
      - alert: DiskeyvalLeaderChanges
        expr: |
          sum by (job, namespace) (increase(diskeyval_failovers_won_total[1h])) > 3.5
          or increase(diskeyval_quorum_lost_total[1h]) > 3.5
        labels: {severity: warning}
        annotations:
          summary: >-
            Leaders keep crashing, or a disk or the network is too slow for `electionTimeoutMs`.
      - alert: DiskeyvalRequestsFail
        expr: |
          rate(diskeyval_proposal_timeouts_total[2m]) + rate(diskeyval_writes_unknown_total[2m])
            + rate(diskeyval_read_barriers_failed_total[2m]) > 0
          or rate(diskeyval_writes_refused_total[2m])
            > rate(diskeyval_proposals_committed_total[2m]) / 20
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: >-
            Requests keep failing. Read `diskeyval health`, and the refusals in `diskeyval clients`.
      - alert: DiskeyvalWritesRefused
        expr: rate(diskeyval_writes_refused_total[2m]) > 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: >-
            Some writes keep being refused, for example for their size. `diskeyval clients` shows
            whose.
      - alert: DiskeyvalConnectionsRefused
        expr: |
          rate(diskeyval_connections_turned_away_total[2m])
            + rate(diskeyval_handshakes_cut_total[2m])
            + rate(diskeyval_handshakes_refused_total[2m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A flood, wrong certificates, or too many clients. Read the log."}
      - alert: DiskeyvalSlowWrites
        expr: histogram_quantile(0.99, rate(diskeyval_write_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Writes are slow. See `diskeyval clients` and `diskeyval slow`."}
      - alert: DiskeyvalSlowDisk
        expr: histogram_quantile(0.99, rate(diskeyval_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Fsyncs are slow, which can cause elections."}
