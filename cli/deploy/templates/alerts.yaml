# Alert rules for imroute [[.Version]]. Each alert says what it means and what to do.
#
# Prometheus reads this file by "rule_files: [alerts.yaml]". It needs a key for the nodes:
#
#   imctl api key create --name prometheus --scope metrics
#
# and this part of prometheus.yml, with your nodes:
#
#   scrape_configs:
#     - job_name: imroute
#       scheme: https
#       authorization: {credentials_file: /etc/prometheus/imroute.key}
#       tls_config: {ca_file: /etc/prometheus/imroute-ca.crt}
#       static_configs: [{targets: ["a:7903", "b:7903", "c:7903"]}]
#
# The job may have the nodes of several clusters. The label raft_cluster tells them apart.
groups:
  - name: imroute
    rules:
      - alert: ImrouteNodeDown
        expr: up{job="imroute"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          meaning: The node is down, cut off or without a quorum, or refuses the key of Prometheus. Its clients log in elsewhere.
          remedy: Start the node again. If it is permanently lost, `imctl node remove NAME`. If it runs, ask `imctl cluster health` with its own admin token, and check its admin port and the API key.
      - alert: ImrouteNoLease
        expr: imroute_lease_left_seconds < 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no clients and delivers nothing"
          meaning: The node has no lease. Either the cluster has no quorum, or this node cannot reach the leader.
          remedy: "`imctl cluster health` shows which. Start the missing voters, or check the network of this node. If a majority is permanently lost, see `imctl raft recover --help`."
      - alert: ImrouteNoNodeMayFail
        expr: max by (raft_cluster) [[withCluster "(imroute_nodes_may_fail and imroute_quorum > 1)"]] < 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The cluster would not survive the loss of another node
          meaning: Voters are down, lag or lack a healthy replica of the store, and no other node has taken their place.
          remedy: "`imctl cluster health` names them. Start them again, or add nodes."
      - alert: ImrouteNoZoneMayFail
        expr: max by (raft_cluster) [[withCluster "imroute_zone_may_fail"]] < 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The cluster would not survive the loss of one of its zones
          meaning: The other zones lack a majority of healthy voters. With fewer than three zones, that is always so.
          remedy: "`imctl cluster health` names the zone and the remedy."
      - alert: ImrouteProblem
        expr: imroute_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a problem"
          meaning: The node has found something that it cannot fix itself, such as a wrong certificate file, a webhook that fails, or a second cluster with its name.
          remedy: "`imctl cluster health --addr {{ $labels.instance }}` names the problem and its remedy."
      - alert: ImrouteCutOff
        # Nodes without imroute_cluster_info count as one cluster. "unless" spares those of them that reach all their peers.
        expr: |
          max without (raft_cluster) (
            [[withCluster "imroute_peers_up"]] + 1
              < on (raft_cluster) group_left ()
            count by (raft_cluster) [[withCluster "imroute_build_info" "version"]]
          )
          unless (imroute_peers_up >= count without (peer) (imroute_mesh_sent_bytes_total) unless ignoring (raft_cluster) imroute_cluster_info)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not connected to every other node"
          meaning: Messages between the clients of two nodes do not arrive.
          remedy: Check that each node reaches port 7900/udp of the others. `imctl node show NAME` lists the connections.
      - alert: ImrouteMessagesFail
        expr: |
          sum by (raft_cluster) [[withCluster `rate(imroute_sends_total{result=~"unavailable|timeout|unknown|overloaded"}[5m])` "result"]]
            > 0.01 * sum by (raft_cluster) [[withCluster "rate(imroute_sends_total[5m])" "result"]]
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: More than one message in a hundred fails
          meaning: The recipients exist, but their nodes or programs do not answer in time, or a queue is full.
          remedy: "`imctl cluster health` first. Then `imctl trace CLIENT` shows where the messages of one client stay."
      - alert: ImrouteDiskFull
        expr: imroute_free_disk_bytes < 1e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left"
          meaning: Without space the node stores no messages, and then takes no clients.
          remedy: Free some space on the disk of the data folder. `imctl store keep` limits how long messages are kept.
      - alert: ImrouteDiskSlow
        expr: histogram_quantile(0.99, sum by (raft_cluster, instance, le) [[withCluster "rate(imroute_fsync_seconds_bucket[5m])" "le"]]) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes to the disk of {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          meaning: Logins wait for these writes on a majority of the voters. A write of 10 seconds ends the node.
          remedy: Look for another program that uses the disk, or move the data folder to a faster one.
      - alert: ImrouteStoreBehind
        expr: imroute_history_lag > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The stored conversations on {{ $labels.instance }} lag behind"
          meaning: The replica of this node lacks changes that the others have. If others fail, messages cannot be stored.
          remedy: Check the disk and the network of the node. `imctl store status` shows all replicas.
      - alert: ImrouteBackupOverdue
        expr: max by (raft_cluster) [[withCluster "imroute_backup_overdue"]] > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The automatic backup is overdue
          meaning: If all nodes were lost now, more than one period of changes would be lost with them.
          remedy: "`imctl cluster health` shows why it fails. Check the place that `--backup-to` names, its free space and its credentials."
      - alert: ImrouteCertificateExpiring
        expr: imroute_certificates_expiring > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.source }} on {{ $labels.instance }} expires soon, or has expired"
          meaning: Connections that depend on it fail once it has expired.
          remedy: "`imctl cluster health` names the certificate, its end, and how to replace it."
      - alert: ImrouteKindUnserved
        expr: |
          sum by (raft_cluster, kind) [[withCluster "imroute_kind_waiting_jobs" "kind"]] > 0
            and sum by (raft_cluster, kind) [[withCluster "imroute_kind_instances" "kind"]] == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs wait for the kind {{ $labels.kind }}, and no instance serves it"
          meaning: The jobs are safe in the store, but nothing runs them, and calls to the kind's ids fail.
          remedy: Start the program that declares the kind. `imctl kind list` shows its instances.
      - alert: ImrouteJobsLate
        expr: max by (raft_cluster, kind) [[withCluster "imroute_kind_oldest_job_seconds" "kind"]] > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A job of the kind {{ $labels.kind }} has waited for about {{ $value | humanizeDuration }}"
          meaning: A job keeps failing or hangs, or the instances do not keep up.
          remedy: "`imctl job list --kind PATTERN --state failing` shows the errors. If there are none, add instances."
      - alert: ImrouteJobsSetAside
        expr: max by (raft_cluster, kind) [[withCluster "imroute_kind_set_aside_jobs" "kind"]] > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs of the kind {{ $labels.kind }} are set aside"
          meaning: They have failed permanently, and stay until an operator decides.
          remedy: "`imctl job list --kind PATTERN --state set_aside` shows them. Then use `imctl job retry` or `imctl job discard`."
