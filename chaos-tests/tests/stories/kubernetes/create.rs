//! From labels to a cluster that works.

use anyhow::{Result, ensure};

use super::site::{CREATE, KubernetesSite, OLD, eventually, fixture};
use crate::TIMEOUT;

/// The leader dies while the second control plane joins, and stays away until the job is done.
pub fn a_cluster_is_created_while_the_leader_is_killed(site: &KubernetesSite) -> Result<()> {
    site.upload_version(OLD)?;
    let job = site.order(CREATE)?;
    eventually("m2 to begin its join", || {
        let has_begun = site.machines[1]
            .shell("test -e /var/lib/muster-kubernetes/cluster")
            .is_ok();
        Ok(has_begun || site.phase(job)? != "running")
    })?;
    let leader = site.cluster.node(site.cluster.wait_leader(TIMEOUT)?);
    leader.kill()?;
    site.cluster.wait_leader(TIMEOUT)?;
    site.finish(job)?;
    leader.start()?;
    site.cluster.wait_settled(TIMEOUT)
}

pub fn a_pod_reaches_a_service_by_name(site: &KubernetesSite) -> Result<()> {
    site.kubectl(&format!("apply -f {}", fixture("web.yaml").display()))?;
    site.wait_until_whole()
}

pub fn systemd_networkd_leaves_the_routes_to_pods(site: &KubernetesSite) -> Result<()> {
    let routes = site.worker().shell(
        r"printf '[Match]\nName=eth1\n[Network]\nAddress=10.78.0.204/24\nLinkLocalAddressing=no\n' >/etc/systemd/network/eth1.network
        systemctl start systemd-networkd
        /lib/systemd/systemd-networkd-wait-online --interface eth1
        ip route show root 10.244.0.0/16",
    )?;
    ensure!(routes.matches(" via 10.78.0.").count() == 3, "{routes}");
    Ok(())
}

pub fn creating_it_again_changes_nothing(site: &KubernetesSite) -> Result<()> {
    let before = traces(site)?;
    site.run(CREATE)?;
    let after = traces(site)?;
    ensure!(before == after, "before:\n{before}\nafter:\n{after}");
    Ok(())
}

/// What changes when a machine joins again, a unit is restarted, or a file is written.
fn traces(site: &KubernetesSite) -> Result<String> {
    let script = "systemctl show --property InvocationID containerd kubelet keepalived
        find /etc/kubernetes /etc/containerd /var/lib/muster-kubernetes -type f -printf '%p %T@\\n' | sort";
    let mut traces = site.of_nodes("metadata.uid")? + &site.secret("kubernetes-admin")?;
    for machine in &site.machines {
        traces += &machine.shell(script)?;
    }
    Ok(traces)
}
