# promtool test rules alerts_test.yaml
rule_files: [../../../docs/deploy/alerts.yaml]
evaluation_interval: 5m
tests:
  - name: all pods are replaced, and found another cluster
    interval: 5m
    input_series:
      - series: 'diskeyval_cluster_info{job="shop", instance="a", cluster_id="old"}'
        values: 1x23 stale
      - series: 'diskeyval_cluster_info{job="shop", instance="b", cluster_id="new"}'
        values: _x24 1x24
      - series: 'diskeyval_cluster_info{job="shop", instance="c", cluster_id="new"}'
        values: _x24 1x24
    alert_rule_test:
      - {alertname: DiskeyvalNewCluster, eval_time: 115m}
      - alertname: DiskeyvalNewCluster
        eval_time: 120m
        exp_alerts: &fires
          - exp_labels: {job: shop, cluster_id: new, severity: critical}
            exp_annotations:
              summary: >-
                The cluster id has changed. Unless you have recovered or restored the cluster, it
                has started empty: restore a backup.
      - {alertname: DiskeyvalNewCluster, eval_time: 175m, exp_alerts: *fires}
      - {alertname: DiskeyvalNewCluster, eval_time: 185m}
  - name: a node returns with another id after two days
    interval: 5m
    input_series:
      - series: 'diskeyval_cluster_info{job="shop", instance="a", cluster_id="old"}'
        values: 1x3 stale
      - series: 'diskeyval_cluster_info{job="shop", instance="a", cluster_id="new"}'
        values: _x576 1x3
    alert_rule_test:
      - {alertname: DiskeyvalNewCluster, eval_time: 2d, exp_alerts: *fires}
  - name: a first start, new pods after an outage, and clusters elsewhere are quiet
    interval: 5m
    input_series:
      - series: 'diskeyval_cluster_info{job="shop", instance="a", cluster_id="old"}'
        values: 1x3 stale
      - series: 'diskeyval_cluster_info{job="shop", instance="b", cluster_id="old"}'
        values: _x24 1x3
      - series: 'diskeyval_cluster_info{job="mail", instance="c", cluster_id="mail"}'
        values: _x24 1x3
      - series: >-
          diskeyval_cluster_info{job="shop", namespace="test", instance="d", cluster_id="test"}
        values: _x24 1x3
    alert_rule_test:
      - {alertname: DiskeyvalNewCluster, eval_time: 5m}
      - {alertname: DiskeyvalNewCluster, eval_time: 125m}
  - name: one node saves backups for two days, and then none
    interval: 1h
    input_series:
      - {series: 'diskeyval_backups_taken_total{job="shop", instance="a"}', values: 0x19 1x23 2x40}
      - {series: 'diskeyval_backups_taken_total{job="shop", instance="b"}', values: 0x84}
    alert_rule_test:
      - {alertname: DiskeyvalBackupMissing, eval_time: 10h}
      - {alertname: DiskeyvalBackupMissing, eval_time: 68h}
      - alertname: DiskeyvalBackupMissing
        eval_time: 71h
        exp_alerts:
          - exp_labels: {job: shop, severity: warning}
            exp_annotations:
              summary: "No backup was saved for 26 hours. Read the log of the timer or the job."
  - name: a disk is full, and gets room
    interval: 1m
    input_series:
      - series: 'diskeyval_problems{job="shop", instance="a", kind="full_disk"}'
        values: 1x12 0x10
    promql_expr_test:
      - expr: >-
          group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalUrgentProblem"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="DiskeyvalUrgentProblem"}', value: 1}]
      - expr: >-
          group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalUrgentProblem"})
        eval_time: 15m
  - name: the thread of the Redis port ends, and the node is restarted
    interval: 1m
    input_series:
      - {series: 'diskeyval_problems{job="shop", instance="a", kind="machine"}', values: 1x12 0x10}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalProblem"})'
        eval_time: 10m
        exp_samples: [{labels: '{alertname="DiskeyvalProblem"}', value: 1}]
      - expr: 'group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalProblem"})'
        eval_time: 15m
  - name: the log nears its limit, and is compacted
    interval: 1m
    input_series:
      - {series: 'diskeyval_log_bytes{job="shop", instance="a"}', values: 80x12 70x10}
      - {series: 'diskeyval_log_limit_bytes{job="shop", instance="a"}', values: 100x23}
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalLogLarge"})'
        eval_time: 10m
        exp_samples: [{labels: '{alertname="DiskeyvalLogLarge"}', value: 1}]
      - expr: 'group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalLogLarge"})'
        eval_time: 15m
  - name: writes and fsyncs take a second, and then a millisecond
    interval: 1m
    input_series:
      - series: 'diskeyval_write_duration_seconds_bucket{job="shop", instance="a", le="0.001"}'
        values: 0x20 60+60x20
      - series: 'diskeyval_write_duration_seconds_bucket{job="shop", instance="a", le="1.0"}'
        values: 0+60x41
      - series: 'diskeyval_write_duration_seconds_bucket{job="shop", instance="a", le="+Inf"}'
        values: 0+60x41
      - series: 'diskeyval_fsync_duration_seconds_bucket{job="shop", instance="a", le="0.001"}'
        values: 0x20 60+60x20
      - series: 'diskeyval_fsync_duration_seconds_bucket{job="shop", instance="a", le="1.0"}'
        values: 0+60x41
      - series: 'diskeyval_fsync_duration_seconds_bucket{job="shop", instance="a", le="+Inf"}'
        values: 0+60x41
    promql_expr_test:
      - expr: 'group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalSlowWrites"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="DiskeyvalSlowWrites"}', value: 1}]
      - expr: 'group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalSlowWrites"})'
        eval_time: 30m
      - expr: 'group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalSlowDisk"})'
        eval_time: 20m
        exp_samples: [{labels: '{alertname="DiskeyvalSlowDisk"}', value: 1}]
      - expr: 'group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalSlowDisk"})'
        eval_time: 30m
  - name: three failovers and many handovers are quiet, and a fourth failover is not
    interval: 1m
    input_series:
      - series: 'diskeyval_failovers_won_total{job="shop", instance="a"}'
        values: 0x4 1x4 2x4 3x34 4x10
      - {series: 'diskeyval_leaderships_won_total{job="shop", instance="a"}', values: 0+1x60}
    promql_expr_test:
      - expr: >-
          group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalLeaderChanges"})
        eval_time: 45m
      - expr: >-
          group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalLeaderChanges"})
        eval_time: 55m
        exp_samples: [{labels: '{alertname="DiskeyvalLeaderChanges"}', value: 1}]
  - name: one refusal among a hundred writes is only a warning
    interval: 1m
    input_series:
      - {series: 'diskeyval_writes_refused_total{job="shop", instance="a"}', values: 0+1x20}
      - {series: 'diskeyval_proposals_committed_total{job="shop", instance="a"}', values: 0+100x20}
    promql_expr_test:
      - expr: >-
          group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalWritesRefused"})
        eval_time: 15m
        exp_samples: [{labels: '{alertname="DiskeyvalWritesRefused"}', value: 1}]
      - expr: >-
          group by (alertname) (ALERTS{alertstate="firing", alertname="DiskeyvalRequestsFail"})
        eval_time: 15m
