# promtool test rules alerts_test.yaml
rule_files: [../../../docs/deploy/alerts.yaml]
evaluation_interval: 5m
tests:
  - name: all pods are replaced, and found another cluster
    interval: 5m
    input_series:
      - {series: 'diskeyval_cluster_info{job="shop", instance="a", cluster_id="old"}', values: 1x23 stale}
      - {series: 'diskeyval_cluster_info{job="shop", instance="b", cluster_id="new"}', values: _x24 1x24}
      - {series: 'diskeyval_cluster_info{job="shop", instance="c", cluster_id="new"}', values: _x24 1x24}
    alert_rule_test:
      - {alertname: DiskeyvalNewCluster, eval_time: 115m}
      - alertname: DiskeyvalNewCluster
        eval_time: 120m
        exp_alerts: &fires
          - exp_labels: {job: shop, cluster_id: new, severity: critical}
            exp_annotations:
              summary: "The cluster id has changed. Unless you have recovered or restored the cluster, it has started empty: restore a backup."
      - {alertname: DiskeyvalNewCluster, eval_time: 175m, exp_alerts: *fires}
      - {alertname: DiskeyvalNewCluster, eval_time: 185m}
  - name: a node returns with another id after two days
    interval: 5m
    input_series:
      - {series: 'diskeyval_cluster_info{job="shop", instance="a", cluster_id="old"}', values: 1x3 stale}
      - {series: 'diskeyval_cluster_info{job="shop", instance="a", cluster_id="new"}', values: _x576 1x3}
    alert_rule_test:
      - {alertname: DiskeyvalNewCluster, eval_time: 2d, exp_alerts: *fires}
  - name: a first start, new pods after an outage, and clusters elsewhere are quiet
    interval: 5m
    input_series:
      - {series: 'diskeyval_cluster_info{job="shop", instance="a", cluster_id="old"}', values: 1x3 stale}
      - {series: 'diskeyval_cluster_info{job="shop", instance="b", cluster_id="old"}', values: _x24 1x3}
      - {series: 'diskeyval_cluster_info{job="mail", instance="c", cluster_id="mail"}', values: _x24 1x3}
      - {series: 'diskeyval_cluster_info{job="shop", namespace="test", instance="d", cluster_id="test"}', values: _x24 1x3}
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
            exp_annotations: {summary: "No backup was saved for 26 hours. Read the log of the timer or the job."}
