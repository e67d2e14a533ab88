# Tests when each alert of muster-alerts.yml fires and when it does not: `promtool test rules muster-alerts-test.yml`.

rule_files: [muster-alerts.yml]
evaluation_interval: 1m

tests:
  - name: MusterNotScraped
    interval: 1m
    input_series:
      - {series: 'other', values: '1+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNotScraped", alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNotScraped", alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNotScraped", alertstate="firing", severity="warning", job="muster"}', value: 1}
  - name: MusterNodeDown
    interval: 1m
    input_series:
      - {series: 'up{cluster="s", instance="n1", job="muster"}', values: '1+0x5 0+0x20'}
      - {series: 'up{cluster="s", instance="n2", job="muster"}', values: '1+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNodeDown", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNodeDown", alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNodeDown", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterNoQuorum
    interval: 1m
    input_series:
      - {series: 'muster_minority{cluster="s", instance="n1", job="muster"}', values: '0+0x5 1+0x20'}
      - {series: 'muster_minority{cluster="s", instance="n2", job="muster"}', values: '0+0x5 1+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNoQuorum", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNoQuorum", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNoQuorum", alertstate="firing", severity="critical", cluster="s"}', value: 1}
  - name: MusterNoQuorum, one node that is cut off is no loss of quorum
    interval: 1m
    input_series:
      - {series: 'muster_minority{cluster="s", instance="n1", job="muster"}', values: '1+0x120'}
      - {series: 'muster_minority{cluster="s", instance="n2", job="muster"}', values: '0+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNoQuorum", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - {expr: 'ALERTS{alertname="MusterNoQuorum", alertstate="firing"}', eval_time: 7m, exp_samples: []}
  - name: MusterMinority
    interval: 1m
    input_series:
      - {series: 'muster_minority{cluster="s", instance="n1", job="muster"}', values: '0+0x5 1+0x20'}
      - {series: 'muster_minority{cluster="s", instance="n2", job="muster"}', values: '0+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterMinority", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterMinority", alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterMinority", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterNodeUnhealthy
    interval: 1m
    input_series:
      - {series: 'muster_health_state{cluster="s", instance="n1", job="muster", state="port_blocked"}', values: '0+0x5 1+0x20'}
      - {series: 'muster_health_state{cluster="s", instance="n2", job="muster", state="healthy"}', values: '1+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNodeUnhealthy", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNodeUnhealthy", alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNodeUnhealthy", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster", state="port_blocked"}', value: 1}
  - name: MusterNoHealthyNode
    interval: 1m
    input_series:
      - {series: 'muster_healthy{cluster="s", instance="n1", job="muster"}', values: '1+0x5 0+0x20'}
      - {series: 'muster_healthy{cluster="s", instance="n2", job="muster"}', values: '0+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNoHealthyNode", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNoHealthyNode", alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNoHealthyNode", alertstate="firing", severity="critical", cluster="s"}', value: 1}
  - name: MusterBackupOverdue
    interval: 1m
    input_series:
      - {series: 'muster_backup_age_seconds{cluster="s", instance="n1", job="muster"}', values: '0+60x200'}
      - {series: 'muster_backup_interval_seconds{cluster="s", instance="n1", job="muster"}', values: '3600+0x200'}
      - {series: 'muster_backup_age_seconds{cluster="s", instance="n2", job="muster"}', values: '90000+60x200'}
      - {series: 'muster_backup_interval_seconds{cluster="s", instance="n2", job="muster"}', values: '3600+0x200'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterBackupOverdue", alertstate="firing"}', eval_time: 110m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterBackupOverdue", alertstate="firing"}'
        eval_time: 125m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterBackupOverdue", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterBackupCommandFails
    interval: 1m
    input_series:
      - {series: 'muster_backup_command_failing{cluster="s", instance="n1", job="muster"}', values: '1+0x10 0+0x10 1+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterBackupCommandFails", alertstate="firing"}', eval_time: 45m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterBackupCommandFails", alertstate="firing"}'
        eval_time: 55m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterBackupCommandFails", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterRoomLossNotSurvived
    interval: 1m
    input_series:
      - {series: 'muster_room_loss_survivable{cluster="s", instance="n1", job="muster", room="a"}', values: '0+0x120'}
      - {series: 'muster_room_loss_survivable{cluster="s", instance="n2", job="muster", room="a"}', values: '1+0x10 0+0x110'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterRoomLossNotSurvived", alertstate="firing"}', eval_time: 65m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterRoomLossNotSurvived", alertstate="firing"}'
        eval_time: 75m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterRoomLossNotSurvived", alertstate="firing", severity="warning", cluster="s", room="a"}', value: 1}
  - name: MusterNoLeader
    interval: 1m
    input_series:
      - {series: 'muster_raft_is_leader{cluster="s", instance="n1", job="muster"}', values: '1+0x5 0+0x20'}
      - {series: 'muster_raft_is_leader{cluster="s", instance="n2", job="muster"}', values: '0+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNoLeader", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNoLeader", alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNoLeader", alertstate="firing", severity="critical", cluster="s"}', value: 1}
  - name: MusterLeaderChangesOften
    interval: 1m
    input_series:
      - {series: 'muster_raft_leader_changes_total{cluster="s", instance="n1", job="muster"}', values: '0+0x20 0+1x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterLeaderChangesOften", alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterLeaderChangesOften", alertstate="firing"}'
        eval_time: 35m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterLeaderChangesOften", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterStateDiverged
    interval: 1m
    input_series:
      - {series: 'muster_raft_diverged{cluster="s", instance="n1", job="muster"}', values: '0+0x5 1+0x20'}
      - {series: 'muster_raft_diverged_peers{cluster="s", instance="n2", job="muster"}', values: '0+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterStateDiverged", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterStateDiverged", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterStateDiverged", alertstate="firing", severity="critical", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterStateDiverged
    interval: 1m
    input_series:
      - {series: 'muster_raft_diverged{cluster="s", instance="n1", job="muster"}', values: '0+0x120'}
      - {series: 'muster_raft_diverged_peers{cluster="s", instance="n2", job="muster"}', values: '0+0x5 1+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterStateDiverged", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterStateDiverged", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterStateDiverged", alertstate="firing", severity="critical", cluster="s", instance="n2", job="muster"}', value: 1}
  - name: MusterNodeFault
    interval: 1m
    input_series:
      - {series: 'muster_raft_fault{cluster="s", instance="n1", job="muster"}', values: '0+0x5 1+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNodeFault", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNodeFault", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNodeFault", alertstate="firing", severity="critical", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterNodeLags
    interval: 1m
    input_series:
      - {series: 'muster_raft_committed_index{cluster="s", instance="n1", job="muster"}', values: '0+1000x30'}
      - {series: 'muster_raft_committed_index{cluster="s", instance="n2", job="muster"}', values: '0+1000x30'}
      - {series: 'muster_raft_applied_index{cluster="s", instance="n1", job="muster"}', values: '0+1000x30'}
      - {series: 'muster_raft_applied_index{cluster="s", instance="n2", job="muster"}', values: '0+1000x5 5000+0x25'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNodeLags", alertstate="firing"}', eval_time: 8m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNodeLags", alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNodeLags", alertstate="firing", severity="warning", cluster="s", instance="n2"}', value: 1}
  - name: MusterFewVoters
    interval: 1m
    input_series:
      - {series: 'muster_raft_voters{cluster="s", instance="n1", job="muster"}', values: '2+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterFewVoters", alertstate="firing"}', eval_time: 30m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterFewVoters", alertstate="firing"}'
        eval_time: 65m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterFewVoters", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterVersionsDiffer
    interval: 1m
    input_series:
      - {series: 'muster_build_info{cluster="s", instance="n1", job="muster", version="1"}', values: '1+0x420'}
      - {series: 'muster_build_info{cluster="s", instance="n2", job="muster", version="2"}', values: '1+0x420'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterVersionsDiffer", alertstate="firing"}', eval_time: 5h, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterVersionsDiffer", alertstate="firing"}'
        eval_time: 6h10m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterVersionsDiffer", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterDrainsLong
    interval: 1m
    input_series:
      - {series: 'muster_draining{cluster="s", instance="n1", job="muster"}', values: '1+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDrainsLong", alertstate="firing"}', eval_time: 30m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDrainsLong", alertstate="firing"}'
        eval_time: 65m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDrainsLong", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterRestartsOften
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{cluster="s", instance="n1", job="muster"}', values: '0+0x10 10+10x6 70+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterRestartsOften", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterRestartsOften", alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterRestartsOften", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterClockOff
    interval: 1m
    input_series:
      - {series: 'muster_raft_clock_offset_seconds{cluster="s", instance="n1", job="muster"}', values: '0+0x5 -7+0x20'}
      - {series: 'muster_raft_clock_offset_seconds{cluster="s", instance="n2", job="muster"}', values: '1+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterClockOff", alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterClockOff", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterClockOff", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterCertificateEnds
    interval: 1m
    input_series:
      - {series: 'muster_raft_certificate_expiry_timestamp_seconds{cluster="s", instance="n1", job="muster"}', values: '6912000+0x120'}
      - {series: 'muster_raft_certificate_expiry_timestamp_seconds{cluster="s", instance="n2", job="muster"}', values: '25920000+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterCertificateEnds", alertstate="firing"}', eval_time: 30m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterCertificateEnds", alertstate="firing"}'
        eval_time: 65m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterCertificateEnds", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterSiteCertificateEnds
    interval: 1m
    input_series:
      - {series: 'muster_site_certificate_expiry_timestamp_seconds{cluster="s", instance="n1", job="muster", name="m.example.org"}', values: '864000+0x120'}
      - {series: 'muster_site_certificate_expiry_timestamp_seconds{cluster="t", instance="n2", job="muster", name="m.example.org"}', values: '2592000+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterSiteCertificateEnds", alertstate="firing"}', eval_time: 30m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterSiteCertificateEnds", alertstate="firing"}'
        eval_time: 65m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterSiteCertificateEnds", alertstate="firing", severity="warning", cluster="s", name="m.example.org"}', value: 1}
  - name: MusterJournalNotSealed
    interval: 1m
    input_series:
      - {series: 'muster_journal_tail_bytes{cluster="s", instance="n1", job="muster", stream="audit"}', values: '40000000+0x120'}
      - {series: 'muster_journal_tail_bytes{cluster="t", instance="n2", job="muster", stream="audit"}', values: '1000000+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterJournalNotSealed", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterJournalNotSealed", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterJournalNotSealed", alertstate="firing", severity="warning", cluster="s", stream="audit"}', value: 1}
  - name: MusterJournalFilesMissing
    interval: 1m
    input_series:
      - {series: 'muster_journal_files_missing{cluster="s", instance="n1", job="muster"}', values: '2+0x120'}
      - {series: 'muster_journal_files_missing{cluster="t", instance="n2", job="muster"}', values: '0+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterJournalFilesMissing", alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterJournalFilesMissing", alertstate="firing"}'
        eval_time: 35m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterJournalFilesMissing", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterDeliveryFails
    interval: 1m
    input_series:
      - {series: 'muster_delivery_failures_total{cluster="s", instance="n1", job="muster", receiver="syslog"}', values: '0+1x120'}
      - {series: 'muster_delivery_failures_total{cluster="s", instance="n1", job="muster", receiver="webhook"}', values: '0+1x5 5+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDeliveryFails", alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDeliveryFails", alertstate="firing"}'
        eval_time: 40m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDeliveryFails", alertstate="firing", severity="warning", cluster="s", receiver="syslog"}', value: 1}
  - name: MusterDnsUpdatesDelayed
    interval: 1m
    input_series:
      - {series: 'muster_dns_update_delay_seconds{cluster="s", instance="n1", job="muster", zone="a"}', values: '0+60x120'}
      - {series: 'muster_dns_update_delay_seconds{cluster="s", instance="n1", job="muster", zone="b"}', values: '1+0x120'}
      - {series: 'muster_dns_update_up{cluster="s", instance="n1", job="muster", zone="b"}', values: '0+0x5 1+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDnsUpdatesDelayed", alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDnsUpdatesDelayed", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDnsUpdatesDelayed", alertstate="firing", severity="warning", cluster="s", zone="a"}', value: 1}
  - name: MusterDnsNamesUnpublished
    interval: 1m
    input_series:
      - {series: 'muster_dns_update_names{cluster="s", instance="n1", job="muster", zone="a", state="conflict"}', values: '2+0x120'}
      - {series: 'muster_dns_update_names{cluster="s", instance="n1", job="muster", zone="b", state="published"}', values: '9+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDnsNamesUnpublished", alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDnsNamesUnpublished", alertstate="firing"}'
        eval_time: 35m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDnsNamesUnpublished", alertstate="firing", severity="warning", cluster="s", zone="a"}', value: 1}
  - name: MusterDiskNearlyFull
    interval: 1m
    input_series:
      - {series: 'muster_raft_disk_free_bytes{cluster="s", instance="n1", job="muster"}', values: '5368709120+0x5 1073741823+0x20'}
      - {series: 'muster_raft_disk_size_bytes{cluster="s", instance="n1", job="muster"}', values: '10737418240+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDiskNearlyFull", alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDiskNearlyFull", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDiskNearlyFull", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterDiskFull
    interval: 1m
    input_series:
      - {series: 'muster_raft_disk_free_bytes{cluster="s", instance="n1", job="muster"}', values: '5368709120+0x5 67108864+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDiskFull", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDiskFull", alertstate="firing"}'
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDiskFull", alertstate="firing", severity="critical", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterDiskSlow
    interval: 1m
    input_series:
      - {series: 'muster_raft_log_sync_seconds_bucket{cluster="s", instance="n1", job="muster", le="0.1"}', values: '0+0x40'}
      - {series: 'muster_raft_log_sync_seconds_bucket{cluster="s", instance="n1", job="muster", le="0.25"}', values: '0+60x40'}
      - {series: 'muster_raft_log_sync_seconds_bucket{cluster="s", instance="n1", job="muster", le="+Inf"}', values: '0+60x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDiskSlow", alertstate="firing"}', eval_time: 9m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDiskSlow", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDiskSlow", alertstate="firing", severity="warning", cluster="s", instance="n1"}', value: 1}
  - name: MusterDiskHangs
    interval: 1m
    input_series:
      - {series: 'muster_raft_disk_wait_seconds{cluster="s", instance="n1", job="muster"}', values: '0+0x5 3+60x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDiskHangs", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDiskHangs", alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDiskHangs", alertstate="firing", severity="critical", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterCommitsSlow
    interval: 1m
    input_series:
      - {series: 'muster_raft_commit_seconds_bucket{cluster="s", instance="n1", job="muster", le="1"}', values: '0+0x40'}
      - {series: 'muster_raft_commit_seconds_bucket{cluster="s", instance="n1", job="muster", le="2.5"}', values: '0+60x40'}
      - {series: 'muster_raft_commit_seconds_bucket{cluster="s", instance="n1", job="muster", le="+Inf"}', values: '0+60x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterCommitsSlow", alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterCommitsSlow", alertstate="firing"}'
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterCommitsSlow", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterWritesShed
    interval: 1m
    input_series:
      - {series: 'muster_raft_proposals_shed_total{cluster="s", instance="n1", job="muster"}', values: '0+0x10 0+10x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterWritesShed", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterWritesShed", alertstate="firing"}'
        eval_time: 14m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterWritesShed", alertstate="firing", severity="warning", cluster="s", instance="n1"}', value: 1}
  - name: MusterArtifactsMissing
    interval: 1m
    input_series:
      - {series: 'muster_raft_artifacts_missing{cluster="s", instance="n1", job="muster"}', values: '2+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterArtifactsMissing", alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterArtifactsMissing", alertstate="firing"}'
        eval_time: 35m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterArtifactsMissing", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterArtifactDamaged
    interval: 1m
    input_series:
      - {series: 'muster_artifacts_damaged_total{cluster="s", instance="n1", job="muster"}', values: '0+0x10 1+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterArtifactDamaged", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterArtifactDamaged", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterArtifactDamaged", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterPoolNearlyExhausted
    interval: 1m
    input_series:
      - {series: 'muster_dhcp_pool_taken{cluster="s", instance="n1", job="muster", subnet="lab", class="", pool="10.77.0.100-10.77.0.199"}', values: '50+0x5 95+0x40'}
      - {series: 'muster_dhcp_pool_taken{cluster="s", instance="n2", job="muster", subnet="lab", class="", pool="10.77.0.100-10.77.0.199"}', values: '50+0x5 95+0x40'}
      - {series: 'muster_dhcp_pool_addresses{cluster="s", instance="n1", job="muster", subnet="lab", class="", pool="10.77.0.100-10.77.0.199"}', values: '100+0x120'}
      - {series: 'muster_dhcp_pool_addresses{cluster="s", instance="n2", job="muster", subnet="lab", class="", pool="10.77.0.100-10.77.0.199"}', values: '100+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterPoolNearlyExhausted", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterPoolNearlyExhausted", alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterPoolNearlyExhausted", alertstate="firing", severity="warning", cluster="s", subnet="lab", pool="10.77.0.100-10.77.0.199"}', value: 1}
  - name: MusterPoolExhausted
    interval: 1m
    input_series:
      - {series: 'muster_dhcp_pool_taken{cluster="s", instance="n1", job="muster", subnet="lab", class="", pool="10.77.0.100-10.77.0.199"}', values: '99+0x5 100+0x40'}
      - {series: 'muster_dhcp_pool_addresses{cluster="s", instance="n1", job="muster", subnet="lab", class="", pool="10.77.0.100-10.77.0.199"}', values: '100+0x120'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterPoolExhausted", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterPoolExhausted", alertstate="firing"}'
        eval_time: 8m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterPoolExhausted", alertstate="firing", severity="critical", cluster="s", subnet="lab", pool="10.77.0.100-10.77.0.199"}', value: 1}
  - name: MusterForeignDhcpServer
    interval: 1m
    input_series:
      - {series: 'muster_alerts_total{cluster="s", instance="n1", job="muster", trouble="foreign_server"}', values: '0+0x10 1+0x60'}
      - {series: 'muster_alerts_total{cluster="s", instance="n1", job="muster", trouble="minority"}', values: '0+1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterForeignDhcpServer", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterForeignDhcpServer", alertstate="firing"}'
        eval_time: 12m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterForeignDhcpServer", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterManyNaks
    interval: 1m
    input_series:
      - {series: 'muster_dhcp_outcomes_total{cluster="s", instance="n1", job="muster", type="request", outcome="nak", reason="not_for_client"}', values: '0+0x10 0+5x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterManyNaks", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterManyNaks", alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterManyNaks", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterAddressesInUse
    interval: 1m
    input_series:
      - {series: 'muster_alerts_total{cluster="s", instance="n1", job="muster", trouble="address_in_use"}', values: '0+0x10 5+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterAddressesInUse", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterAddressesInUse", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterAddressesInUse", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterDhcpSilent
    interval: 1m
    input_series:
      - {series: 'muster_dhcp_received_total{cluster="s", instance="n1", job="muster", type="discover"}', values: '0+10x60'}
      - {series: 'muster_dhcp_outcomes_total{cluster="s", instance="n1", job="muster", type="discover", outcome="offer", reason=""}', values: '0+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDhcpSilent", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDhcpSilent", alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDhcpSilent", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterDhcpSilent, another node may offer
    interval: 1m
    input_series:
      - {series: 'muster_dhcp_received_total{cluster="s", instance="n1", job="muster", type="discover"}', values: '0+10x60'}
      - {series: 'muster_dhcp_outcomes_total{cluster="s", instance="n2", job="muster", type="discover", outcome="offer", reason=""}', values: '0+1x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDhcpSilent", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - {expr: 'ALERTS{alertname="MusterDhcpSilent", alertstate="firing"}', eval_time: 30m, exp_samples: []}
  - name: MusterAddressDeclined
    interval: 1m
    input_series:
      - {series: 'muster_alerts_total{cluster="s", instance="n1", job="muster", trouble="address_declined"}', values: '0+0x10 1+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterAddressDeclined", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterAddressDeclined", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterAddressDeclined", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterInstallFailed
    interval: 1m
    input_series:
      - {series: 'muster_alerts_total{cluster="s", instance="n1", job="muster", trouble="install_failed"}', values: '0+0x10 1+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterInstallFailed", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterInstallFailed", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterInstallFailed", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterBootsStall
    interval: 1m
    input_series:
      - {series: 'muster_alerts_total{cluster="s", instance="n1", job="muster", trouble="boot_stalled"}', values: '0+0x10 1+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterBootsStall", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterBootsStall", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterBootsStall", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterPowerFailed
    interval: 1m
    input_series:
      - {series: 'muster_alerts_total{cluster="s", instance="n1", job="muster", trouble="power_failed"}', values: '0+0x10 1+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterPowerFailed", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterPowerFailed", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterPowerFailed", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterServiceAddressUnheld
    interval: 1m
    input_series:
      - {series: 'muster_service_address_held{cluster="s", instance="n1", job="muster", address="10.77.0.10/24"}', values: '1+0x10 0+0x20'}
      - {series: 'muster_service_address_held{cluster="s", instance="n2", job="muster", address="10.77.0.10/24"}', values: '0+0x30'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterServiceAddressUnheld", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterServiceAddressUnheld", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterServiceAddressUnheld", alertstate="firing", severity="critical", cluster="s", address="10.77.0.10/24"}', value: 1}
  - name: MusterJobPaused
    interval: 1m
    input_series:
      - {series: 'muster_jobs_open{cluster="s", instance="n1", job="muster", phase="paused"}', values: '0+0x10 1+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterJobPaused", alertstate="firing"}', eval_time: 20m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterJobPaused", alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterJobPaused", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterJobFailed
    interval: 1m
    input_series:
      - {series: 'muster_jobs_total{cluster="s", instance="n1", job="muster", outcome="done"}', values: '0+1x70'}
      - {series: 'muster_jobs_total{cluster="s", instance="n1", job="muster", outcome="failed"}', values: '0+0x10 1+0x60'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterJobFailed", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterJobFailed", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterJobFailed", alertstate="firing", severity="warning", cluster="s"}', value: 1}
      - {expr: 'ALERTS{alertname="MusterJobFailed", alertstate="firing"}', eval_time: 60m, exp_samples: []}
  - name: MusterReleaseFailed
    interval: 1m
    input_series:
      - {series: 'muster_pool_machines{cluster="s", instance="n1", job="muster", pool="ci", phase="releasing"}', values: '3+0x50'}
      - {series: 'muster_pool_machines{cluster="s", instance="n1", job="muster", pool="ci", phase="release_failed"}', values: '0+0x10 1+0x20 0+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterReleaseFailed", alertstate="firing"}', eval_time: 13m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterReleaseFailed", alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterReleaseFailed", alertstate="firing", severity="warning", cluster="s", pool="ci"}', value: 1}
      - {expr: 'ALERTS{alertname="MusterReleaseFailed", alertstate="firing"}', eval_time: 40m, exp_samples: []}
  - name: MusterControllersUnusable
    interval: 1m
    input_series:
      - {series: 'muster_bmc_problems{cluster="s", instance="n1", job="muster", cause="login"}', values: '0+0x10 2+0x80'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterControllersUnusable", alertstate="firing"}', eval_time: 60m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterControllersUnusable", alertstate="firing"}'
        eval_time: 80m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterControllersUnusable", alertstate="firing", severity="warning", cluster="s", cause="login"}', value: 1}
  - name: MusterHardwareFault
    interval: 1m
    input_series:
      - {series: 'muster_hardware_health_machines{cluster="s", instance="n1", job="muster", status="ok"}', values: '9+0x40'}
      - {series: 'muster_hardware_health_machines{cluster="s", instance="n1", job="muster", status="critical"}', values: '0+0x10 1+0x30'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterHardwareFault", alertstate="firing"}', eval_time: 15m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterHardwareFault", alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterHardwareFault", alertstate="firing", severity="warning", cluster="s", status="critical"}', value: 1}
  - name: MusterFirmwareDiffers
    interval: 1m
    input_series:
      - {series: 'muster_firmware_machines{cluster="s", instance="n1", job="muster", model="R750", component="bios", version="1.8"}', values: '1+0x380'}
      - {series: 'muster_firmware_machines{cluster="s", instance="n1", job="muster", model="R750", component="bios", version="1.9"}', values: '1+0x380'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterFirmwareDiffers", alertstate="firing"}', eval_time: 5h, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterFirmwareDiffers", alertstate="firing"}'
        eval_time: 6h10m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterFirmwareDiffers", alertstate="firing", severity="warning", cluster="s", model="R750", component="bios"}', value: 1}
  - name: MusterDiscoveryNearlyFull
    interval: 1m
    input_series:
      - {series: 'muster_discovered_machines{cluster="s", instance="n1", job="muster"}', values: '40+0x10 4500+0x30'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterDiscoveryNearlyFull", alertstate="firing"}', eval_time: 15m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterDiscoveryNearlyFull", alertstate="firing"}'
        eval_time: 30m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterDiscoveryNearlyFull", alertstate="firing", severity="warning", cluster="s"}', value: 1}
  - name: MusterBootErrors
    interval: 1m
    input_series:
      - {series: 'muster_boot_requests_total{cluster="s", instance="n1", job="muster", path="script", status="503"}', values: '0+0x10 0+5x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterBootErrors", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterBootErrors", alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterBootErrors", alertstate="firing", severity="warning", cluster="s", instance="n1"}', value: 1}
  - name: MusterBootErrors
    interval: 1m
    input_series:
      - {series: 'muster_tftp_transfers_total{cluster="s", instance="n1", job="muster", result="busy"}', values: '0+0x10 0+5x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterBootErrors", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterBootErrors", alertstate="firing"}'
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterBootErrors", alertstate="firing", severity="warning", cluster="s", instance="n1"}', value: 1}
  - name: MusterApiErrors
    interval: 1m
    input_series:
      - {series: 'muster_api_requests_total{cluster="s", instance="n1", job="muster", method="GET", status="503"}', values: '0+1x40'}
      - {series: 'muster_api_requests_total{cluster="s", instance="n1", job="muster", method="GET", status="200"}', values: '0+9x40'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterApiErrors", alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterApiErrors", alertstate="firing"}'
        eval_time: 12m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterApiErrors", alertstate="firing", severity="warning", cluster="s", instance="n1"}', value: 1}
  - name: MusterLogLinesDropped
    interval: 1m
    input_series:
      - {series: 'muster_log_lines_dropped_total{cluster="s", instance="n1", job="muster"}', values: '0+0x10 5+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterLogLinesDropped", alertstate="firing"}', eval_time: 10m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterLogLinesDropped", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterLogLinesDropped", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
  - name: MusterPeerLinkSlow
    interval: 1m
    input_series:
      - {series: 'muster_peer_round_trip_seconds{cluster="s", instance="n1", job="muster", peer="n2"}', values: '0.001+0x10 0.2+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterPeerLinkSlow", alertstate="firing"}', eval_time: 12m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterPeerLinkSlow", alertstate="firing"}'
        eval_time: 25m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterPeerLinkSlow", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster", peer="n2"}', value: 1}
  - name: MusterNodeUnreachable
    interval: 1m
    input_series:
      - {series: 'muster_unreachable_addresses{cluster="s", instance="n1", job="muster"}', values: '0+0x10 1+0x20'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="MusterNodeUnreachable", alertstate="firing"}', eval_time: 12m, exp_samples: []}
      - expr: 'ALERTS{alertname="MusterNodeUnreachable", alertstate="firing"}'
        eval_time: 15m
        exp_samples:
          - {labels: 'ALERTS{alertname="MusterNodeUnreachable", alertstate="firing", severity="warning", cluster="s", instance="n1", job="muster"}', value: 1}
