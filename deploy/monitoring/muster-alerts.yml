# Alerts for Muster clusters, for Prometheus 2.42 and later. They expect that the scrape job is called `muster` and
# that its targets have the label `cluster`, as in prometheus.yml. Each alert says what it means and what to do first.
# muster-alerts-test.yml tests that each alert fires.

groups:
  - name: muster-cluster
    rules:
      - alert: MusterNotScraped
        expr: absent(up{job="muster"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus does not scrape any Muster node.
          description: Prometheus has no target in the job `muster`, so no other Muster alert can fire.
          action: Check the scrape configuration, and Status > Targets in Prometheus.

      - alert: MusterNodeDown
        expr: up{job="muster"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
          description: >-
            The node is stopped, unreachable, or rejects the token of Prometheus. The other nodes still serve all
            machines, as long as more than half of the voters are live.
          action: >-
            Run `muster cluster status` on another node. If it shows the node as live, read the last error in Status >
            Targets: the token may have expired, or the certificate may be for other addresses. If not, check the node
            with `systemctl status muster` and `journalctl -u muster`. If its disk is lost, replace the node:
            docs/operate/cluster.md, "A node's disk is gone".

      - alert: MusterNoQuorum
        expr: min by (cluster) (muster_minority) == 1
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no quorum."
          description: >-
            No node can reach more than half of the voters. The cluster cannot write anything: no new leases, no
            changes, no installs. The nodes still serve boot files. Those that have not restarted since still confirm
            existing leases until they end.
          action: >-
            Start the nodes that are down, or repair the network between them. `muster cluster status` lists the voters.
            Do not delete any data. If most disks are lost for good: docs/operate/backup.md, "Last resort".

      - alert: MusterMinority
        expr: muster_minority == 1
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a quorum."
          description: >-
            The node does not reach more than half of the voters, so it writes nothing. Machines that reach only this
            node get no new lease.
          action: >-
            Check the network between the nodes (TCP port 8093) and the clocks on both sides. Run `muster cluster
            status` on this node to see which nodes it reaches.

      - alert: MusterNodeUnhealthy
        expr: muster_health_state{state=~"rolled_back|port_blocked|large_packets_lost|stalled|catching_up"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} runs, but does not replicate: {{ $labels.state }}."
          description: >-
            The node may look live, but it does not keep up with the cluster's log. Its answers may be out of date, and it
            cannot stand in for another node.
          action: >-
            Run `muster doctor`, which names the cause: a firewall, the MTU, or a disk that was rolled back. Do not stop
            another node until `muster cluster status` shows this one as healthy.

      - alert: MusterNoHealthyNode
        expr: max by (cluster) (muster_healthy) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} is healthy."
          description: No node takes and commits log entries, so there are no new leases, changes or installs.
          action: >-
            Run `muster cluster status` on each node, and read the lines below the table. Do not delete any data.

      - alert: MusterBackupOverdue
        expr: min by (cluster) (muster_backup_age_seconds / muster_backup_interval_seconds) > 1.5
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no recent backup."
          description: No node has a scheduled backup that is younger than one and a half intervals.
          action: >-
            Run `muster doctor`, which says why the backups fail. Until they work, make one with `muster backup`.

      - alert: MusterBackupCommandFails
        expr: muster_backup_command_failing == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The backup command of {{ $labels.instance }} fails."
          description: The newest backup of this node may not have left the site.
          action: Run `muster doctor`, which has the last error of the command. Until it works, copy the backups by hand.

      - alert: MusterRoomLossNotSurvived
        expr: max by (cluster, room) (muster_room_loss_survivable) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} would not survive the loss of room {{ $labels.room }}."
          description: Without this room, the site would lack a quorum, a node that serves machines, or files.
          action: Run `muster cluster status`, which says what it would lack.

      - alert: MusterNoLeader
        expr: sum by (cluster) (muster_raft_is_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no leader."
          description: >-
            An election normally takes about a second, but there has been no leader for half a minute. The cluster
            cannot write anything.
          action: >-
            Check whether MusterNoQuorum, MusterNodeFault or MusterDiskSlow fires too. If the nodes reach each other and
            none has a fault, save the logs of all nodes and restart one node after the other.

      - alert: MusterLeaderChangesOften
        expr: max by (cluster) (increase(muster_raft_leader_changes_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "The leader of cluster {{ $labels.cluster }} changes too often."
          description: >-
            Each change stops writes for about a second. The usual reasons are slow disks, overloaded processors and bad
            network links.
          action: >-
            Compare `muster_raft_log_sync_seconds` and the load of the nodes. If the leader has a slow disk, move
            leadership to another node with `muster cluster transfer NODE`, and repair the disk.

      - alert: MusterStateDiverged
        expr: muster_raft_diverged == 1 or muster_raft_diverged_peers > 0
        labels: {severity: critical}
        annotations:
          summary: "The state of {{ $labels.instance }} differs from the state of another node."
          description: >-
            Nodes that applied the same log have different data. A node that differs from the majority takes itself out
            of service. The reason is a rollback of other nodes, faulty memory, a faulty disk or a bug.
          action: >-
            Run `muster cluster status` on every node and read the column FAULT. Do not delete the data directory of the
            faulty node: if other nodes were rolled back, it has the only copy of the latest writes. See
            docs/operate/cluster.md, "A node that differs".

      - alert: MusterNodeFault
        expr: muster_raft_fault == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a fault and no longer takes part in the cluster."
          description: After a fault, usually of the disk, a node confirms no more writes until it is restarted.
          action: >-
            The log of the node has the reason at level error. Repair the disk, then run `systemctl restart muster`. The
            node catches up by itself.

      - alert: MusterNodeLags
        expr: >-
          max by (cluster) (muster_raft_committed_index) - on (cluster) group_right ()
          max by (cluster, instance) (muster_raft_applied_index) > 5000
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is far behind the other nodes."
          description: The node has not applied writes that the cluster committed minutes ago, and serves old data.
          action: >-
            Check its disk (MusterDiskSlow), its processor and its network link. A node that was away for long first has
            to load a snapshot, and stays behind until then.

      - alert: MusterFewVoters
        expr: max by (cluster) (muster_raft_voters) < 3
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} has only {{ $value }} voters."
          description: With fewer than three voters, the loss of one node stops all writes.
          action: >-
            Join more nodes until there are three: docs/operate/cluster.md, "Join".

      - alert: MusterVersionsDiffer
        expr: count by (cluster) (count by (cluster, version) (muster_build_info)) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The nodes of cluster {{ $labels.cluster }} run different versions."
          description: >-
            An upgrade or a downgrade was not finished. Nodes of both versions work together, but the cluster does not
            use the new features.
          action: >-
            `muster cluster status` shows the version of each node. Upgrade the remaining nodes one after the other
            (drain, stop, upgrade, start), or return the upgraded nodes to the old version.

      - alert: MusterDrainsLong
        expr: muster_draining == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has been draining for an hour."
          description: >-
            Somebody drained the node and then did not stop it. It cannot become the leader, and no other node can be
            drained.
          action: >-
            Finish the work for which the node was drained, or restart the node. After a restart it no longer drains.

      - alert: MusterRestartsOften
        expr: changes(process_start_time_seconds{job="muster"}[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting."
          description: The process ended more than three times in an hour.
          action: >-
            `journalctl -u muster` shows why the process ended. `systemctl status muster` shows whether something killed
            it.

      - alert: MusterClockOff
        expr: abs(muster_raft_clock_offset_seconds) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}."
          description: >-
            The clock of the node differs from the time of the cluster. Leases do not depend on it, but the certificates
            of API clients and the times in logs do.
          action: >-
            Check the time service of the node with `timedatectl` and `chronyc tracking`. If the clocks are right, run
            `muster cluster correct-time`.

      - alert: MusterCertificateEnds
        expr: muster_raft_certificate_expiry_timestamp_seconds - time() < 90 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: >-
            A node renews its certificate when a third of its lifetime is left, so this renewal has failed. The other
            nodes ignore the date, but API clients reject the node once the certificate has expired.
          action: Run `muster cluster renew-certificates NODE`. It renews the certificate or says what is wrong.

      - alert: MusterSiteCertificateEnds
        expr: max by (cluster, name) (muster_site_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The certificate for {{ $labels.name }} expires in {{ $value | humanizeDuration }}."
          description: >-
            Muster cannot renew a certificate of your company's CA. After it expires, clients that trust only this
            CA cannot connect by this name. Nodes and machines are not affected.
          action: Get a new one, then run `muster certificates set NAME --chain FILE --key FILE`.

  - name: muster-journal
    rules:
      - alert: MusterJournalNotSealed
        expr: max by (cluster, stream) (muster_journal_tail_bytes) > 32 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} cannot write its journal ({{ $labels.stream }}) to files."
          description: >-
            The entries stay in memory. At 128 MiB of the audit log users can change nothing more. The other streams
            lose their oldest entries then.
          action: Make room on the disks of the nodes. The log of the leader says why it cannot write the files.

      - alert: MusterJournalFilesMissing
        expr: muster_journal_files_missing > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} files of the journal."
          description: >-
            The node could not fetch them from its peers. If no node has a file, that part of the audit log or of the
            history of leases cannot be read.
          action: Run `muster doctor`, and `muster audit verify` on this node. Keep your older backups.

      - alert: MusterDeliveryFails
        expr: sum by (cluster, receiver) (increase(muster_delivery_failures_total[5m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} cannot send to a {{ $labels.receiver }} receiver."
          description: The cluster keeps trying, and sends what was missed as long as the journal has it.
          action: Run `muster doctor`. It names the receiver and the cause.

      - alert: MusterDnsUpdatesDelayed
        expr: max by (cluster, zone) (muster_dns_update_delay_seconds > 60 or muster_dns_update_up == 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} cannot keep zone {{ $labels.zone }} up to date on the site's DNS server."
          description: New hosts have no name there, and old names stay. The cluster catches up when the server takes updates.
          action: Run `muster doctor`. It says whether the server is down, slow, or refuses the key.

      - alert: MusterDnsNamesUnpublished
        expr: sum by (cluster, zone) (muster_dns_update_names{state=~"conflict|refused"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} cannot publish some names of zone {{ $labels.zone }}."
          description: The site's DNS server has records of somebody else for them, or refuses their updates.
          action: Run `muster doctor`, which lists the names.

  - name: muster-disk
    rules:
      - alert: MusterDiskNearlyFull
        expr: >-
          muster_raft_disk_free_bytes < 512 * 1024 * 1024
          or muster_raft_disk_free_bytes / muster_raft_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full."
          description: >-
            A node accepts no new artifacts when less than a quarter of its disk is free (at most 256 MiB). Below 48 MiB
            it takes no part in the cluster.
          action: Delete artifacts that no machine needs any more (`muster artifacts list`), or enlarge the disk.

      - alert: MusterDiskFull
        expr: muster_raft_disk_free_bytes < 96 * 1024 * 1024
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is almost full; the node is about to leave service."
          description: Below 48 MiB of free space the node writes nothing and answers nothing until there is room again.
          action: Free space on the disk of the data directory now. The node then continues by itself.

      - alert: MusterDiskSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, instance, le)
          (rate(muster_raft_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Disk syncs on {{ $labels.instance }} take {{ $value | humanizeDuration }}."
          description: >-
            Every lease and every other write waits until more than half of the nodes have synced it to disk. One slow
            leader, or two slow nodes, slow down the whole cluster.
          action: >-
            Check what else uses the disk (`iostat -x 1`), and its health (`smartctl`). If this node leads, move
            leadership to another node with `muster cluster transfer`.

      - alert: MusterPeerLinkSlow
        expr: muster_peer_round_trip_seconds > 0.125
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A round trip from {{ $labels.instance }} to {{ $labels.peer }} takes {{ $value | humanizeDuration }}."
          description: >-
            Leases and writes are slow. Failover is supported up to round trips of 250 ms.
          action: >-
            Check whether downloads fill the link. `muster cluster status` shows the round trips between all nodes.

      - alert: MusterNodeUnreachable
        expr: muster_unreachable_addresses > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Machines do not reach {{ $labels.instance }}."
          description: >-
            The node does not answer TFTP or HTTP boot in a network of the machines, so it cannot stand in for another node.
          action: >-
            `muster doctor` names the address. Check the firewall of the node, its cable, and the VLAN of its switch port.

      - alert: MusterDiskHangs
        expr: muster_raft_disk_wait_seconds > 2
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: "A write to the disk of {{ $labels.instance }} hangs."
          description: >-
            The write has been running for {{ $value | humanizeDuration }}. After 5 s the node takes no part in the
            cluster until the write has finished.
          action: >-
            Look in `dmesg` for errors of the disk or of its controller, and replace what is broken. The other nodes
            keep serving.

      - alert: MusterCommitsSlow
        expr: >-
          histogram_quantile(0.99, sum by (cluster, le)
          (rate(muster_raft_commit_seconds_bucket[5m]))) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Writes to cluster {{ $labels.cluster }} take {{ $value | humanizeDuration }}."
          description: >-
            DHCP clients ask again after a few seconds. If writes take longer than that, machines do not boot.
          action: >-
            Check MusterDiskSlow, then the network links between the nodes, then which clients write so much
            (`muster_api_requests_total`).

      - alert: MusterWritesShed
        expr: sum by (cluster, instance) (increase(muster_raft_proposals_shed_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} rejects writes because it is overloaded."
          description: Too many writes are waiting. DHCP clients get no answer and ask again. The API answers 503.
          action: >-
            Check MusterCommitsSlow. If many machines were powered on together, this ends by itself within minutes.

      - alert: MusterArtifactsMissing
        expr: muster_raft_artifacts_missing > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} artifacts."
          description: >-
            The node passes these artifacts on from other nodes. If those are down, machines cannot boot from this node.
          action: >-
            Check the free space on its disk (`muster_raft_artifacts_without_room_total`) and its network link to the
            other nodes.

      - alert: MusterArtifactDamaged
        expr: increase(muster_artifacts_damaged_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "An artifact on the disk of {{ $labels.instance }} was damaged."
          description: >-
            The disk returned other data than was written. The node moved the file aside and fetched it again from
            another node. No machine got the damaged file.
          action: This will probably happen again. Check the health of the disk (`smartctl`) and replace it.

  - name: muster-dhcp
    rules:
      - alert: MusterPoolNearlyExhausted
        expr: >-
          max by (cluster, subnet, class, pool) (muster_dhcp_pool_taken)
          / max by (cluster, subnet, class, pool) (muster_dhcp_pool_addresses) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Pool {{ $labels.pool }} of subnet {{ $labels.subnet }} is {{ $value | humanizePercentage }} full."
          description: When all addresses are taken, new clients get none.
          action: >-
            Enlarge the pool, or shorten `lease_secs` (docs/guides/network/dhcp.md). `muster leases list` shows which clients
            have the addresses. Leases of machines that are gone expire by themselves.

      - alert: MusterPoolExhausted
        expr: >-
          max by (cluster, subnet, class, pool) (muster_dhcp_pool_taken)
          >= max by (cluster, subnet, class, pool) (muster_dhcp_pool_addresses)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Pool {{ $labels.pool }} of subnet {{ $labels.subnet }} has no free addresses."
          description: New clients of this pool get no address. Clients that have a lease keep it.
          action: >-
            Add a pool to the subnet now. Then find out which clients take the addresses, with `muster leases list`.

      - alert: MusterForeignDhcpServer
        expr: sum by (cluster) (increase(muster_alerts_total{trouble="foreign_server"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "An unknown DHCP server answers clients of cluster {{ $labels.cluster }}."
          description: >-
            A client accepted the offer of a DHCP server that is not a node of this cluster and is not listed in the
            subnet.
          action: >-
            Run `muster events list`. The event `alert` has the address of the server, the subnet and the client. Find
            the switch port of that hardware address. If the server is allowed, list it in the subnet
            (docs/guides/network/dhcp.md).

      - alert: MusterManyNaks
        expr: sum by (cluster) (increase(muster_dhcp_outcomes_total{outcome="nak"}[15m])) > 20
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} rejects the addresses of many DHCP clients."
          description: >-
            A node sends a NAK only when a quorum confirms that the client may not have its address. Many NAKs mean that
            clients moved here from another network, that another server gave them addresses, or that a subnet was
            changed.
          action: >-
            `sum by (reason) (increase(muster_dhcp_outcomes_total{outcome="nak"}[15m]))` shows the reasons. `muster
            leases why MAC` explains the answer to one client.

      - alert: MusterAddressesInUse
        expr: sum by (cluster) (increase(muster_alerts_total{trouble="address_in_use"}[1h])) > 2
        labels: {severity: warning}
        annotations:
          summary: "Hosts without a lease use addresses from the pools of cluster {{ $labels.cluster }}."
          description: >-
            These hosts answered for addresses that Muster was about to give to a client. Muster does not give out these
            addresses for a while.
          action: >-
            Run `muster events list`. Each event `alert` has the address and the hardware address of the host. Remove
            fixed addresses from the pools, or reserve them.

      - alert: MusterDhcpSilent
        expr: >-
          sum by (cluster) (rate(muster_dhcp_received_total{type="discover"}[10m])) > 0
          unless sum by (cluster) (rate(muster_dhcp_outcomes_total{type="discover",outcome="offer"}[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} does not answer its DHCP clients."
          description: Clients have been asking for addresses, but none has got an offer for a quarter of an hour.
          action: >-
            `sum by (reason) (rate(muster_dhcp_outcomes_total{outcome="silence"}[10m]))` shows the reasons, for example
            no subnet for their network, a full pool or no quorum.

      - alert: MusterAddressDeclined
        expr: sum by (cluster) (increase(muster_alerts_total{trouble="address_declined"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A DHCPv6 client of cluster {{ $labels.cluster }} has found its address in use."
          description: The address follows from the MAC of the client, so it gets no other one.
          action: >-
            Run `muster events list`. The event `alert` has the address and the MAC. Look for a second NIC with that MAC,
            or a host that was given the address by hand.

  - name: muster-boot
    rules:
      - alert: MusterInstallFailed
        expr: sum by (cluster) (increase(muster_alerts_total{trouble="install_failed"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The install of a machine in cluster {{ $labels.cluster }} failed."
          description: >-
            The installer reported an error, or the machine used up its attempts. The machine now boots its own disk,
            and Muster does not try again by itself.
          action: >-
            Run `muster events list`. The event `alert` has the machine and the reason. `muster machines timeline NAME`
            shows how far the install got. Solve the problem, then request the install again.

      - alert: MusterBootsStall
        expr: sum by (cluster) (increase(muster_alerts_total{trouble="boot_stalled"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A machine in cluster {{ $labels.cluster }} began to boot, but makes no progress."
          description: >-
            The machine got an address or its boot script, and then made no progress for longer than `boot_stall_secs`
            in the settings.
          action: >-
            `muster machines timeline NAME` shows the last step. Look at the console of the machine. If many machines
            stall together, check the switch.

      - alert: MusterPowerFailed
        expr: sum by (cluster) (increase(muster_alerts_total{trouble="power_failed"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A power action on a machine in cluster {{ $labels.cluster }} did not succeed."
          description: A power action failed, or nobody knows what came of it. Muster does not repeat it.
          action: >-
            Run `muster events list`. The event `alert` has the machine and the reason. Check `muster machines power
            status NAME` before you request it again.

      - alert: MusterServiceAddressUnheld
        expr: max by (cluster, address) (muster_service_address_held) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} holds the virtual IP {{ $labels.address }}."
          description: Relays and clients that know only this address get no answer.
          action: Run `muster cluster status`. It says why each node cannot hold the address.

      - alert: MusterJobPaused
        expr: max by (cluster) (muster_jobs_open{phase="paused"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} jobs in cluster {{ $labels.cluster }} are paused."
          description: A step has failed or was interrupted, or somebody has paused the job. Its machines wait.
          action: >-
            Run `muster jobs list --open` and `muster jobs get JOB`. Then retry, skip, resume or cancel the job.

      - alert: MusterJobFailed
        expr: sum by (cluster) (increase(muster_jobs_total{outcome="failed"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A job in cluster {{ $labels.cluster }} has failed."
          description: The job has ended, but some of its machines did not finish their steps.
          action: >-
            Run `muster jobs list` and `muster jobs get JOB`. Solve the problem, then run the job again on these machines.

      - alert: MusterReleaseFailed
        expr: max by (cluster, pool) (muster_pool_machines{phase="release_failed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The release of {{ $value }} machines of pool {{ $labels.pool }} in cluster {{ $labels.cluster }} has failed."
          description: Nobody can claim these machines, and their disks may still have the data of their last holder.
          action: >-
            `muster doctor` names the machines and the reasons. Solve the problem, then run `muster machines release NAME`.

      - alert: MusterControllersUnusable
        expr: max by (cluster, cause) (muster_bmc_problems) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} BMCs in cluster {{ $labels.cluster }} cannot be used ({{ $labels.cause }})."
          description: Their machines cannot be powered on or off, and what Muster shows of their power is old.
          action: >-
            `muster machines power status --cached --where power.cause` lists them. Then see docs/guides/bmc/power.md, "When
            a BMC cannot be used".

      - alert: MusterHardwareFault
        expr: max by (cluster, status) (muster_hardware_health_machines{status!="ok"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} machines in cluster {{ $labels.cluster }} have the hardware health {{ $labels.status }}."
          description: Their BMCs report that a part has failed or may fail soon.
          action: >-
            `muster machines health --cached` lists them, and `muster machines health MACHINE --events` shows what happened.

      - alert: MusterFirmwareDiffers
        expr: count by (cluster, model, component) (max by (cluster, model, component, version) (muster_firmware_machines{model!=""})) > 1
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "Machines of the model {{ $labels.model }} in cluster {{ $labels.cluster }} run {{ $value }} {{ $labels.component }} versions."
          description: Some may have missed a firmware update.
          action: >-
            Compare them with `muster machines firmware list --cached`.

      - alert: MusterDiscoveryNearlyFull
        expr: max by (cluster) (muster_discovered_machines) > 4000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} discovered machines are waiting in cluster {{ $labels.cluster }}."
          description: At 5,000, no further machine is discovered. One host may be reporting under many MACs.
          action: Run `muster machines discovered`, and accept or forget some.

      - alert: MusterBootErrors
        expr: >-
          sum by (cluster, instance) (increase(muster_boot_requests_total{status=~"5.."}[10m])) > 10
          or sum by (cluster, instance) (increase(muster_tftp_transfers_total{result=~"failed|busy"}[10m])) > 10
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot serve boot files to machines."
          description: >-
            Requests of machines fail because of a problem on this node. The boot scripts try the other nodes next.
          action: >-
            The log of the node has each error at level warn. The usual reasons are no quorum, a template that fails, or
            missing artifacts.

      - alert: MusterApiErrors
        expr: >-
          sum by (cluster, instance) (rate(muster_api_requests_total{status=~"5.."}[5m]))
          / sum by (cluster, instance) (rate(muster_api_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the API requests to {{ $labels.instance }} fail."
          description: API clients have to try another node, or wait.
          action: Check MusterNoQuorum and MusterCommitsSlow. `/readyz` on the node says why it is not ready.

      - alert: MusterLogLinesDropped
        expr: increase(muster_log_lines_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} drops lines of its log."
          description: The log is read more slowly than the node writes it. The node drops lines instead of waiting.
          action: >-
            Lower `--log-level`, or check the disk of the journal and its rate limit (`RateLimitBurst=` of journald).
