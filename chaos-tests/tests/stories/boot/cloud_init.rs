//! cloud-init applies a machine's metadata: whole runs, each in its own root, with the kernel arguments of the manual.

use anyhow::{Context, Result, ensure};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::clients::ethernet;
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{LabHost, content, payload, run};

use crate::{MAC, curl, with_logs};

/// The manual.
const MANUAL: &str = include_str!("../../../../docs/guides/os/metadata.md");

/// What a start of the OS does, by the units of cloud-init and ifupdown in their order; at the end also
/// what the next start does with the network. DIR and CARD are those of the root and the network.
const START: &str = r#"
set -eu
# nspawn looks for control groups, which `ip netns exec` has hidden.
mount -t cgroup2 none /sys/fs/cgroup
mount -t tmpfs none "$DIR"
mkdir "$DIR/upper" "$DIR/work" "$DIR/root"
mount -t overlay overlay -o "lowerdir=$ROOT,upperdir=$DIR/upper,workdir=$DIR/work" "$DIR/root"
echo "$LINE" >"$DIR/root/cmdline"
exec systemd-nspawn --quiet --register=no --keep-unit --resolv-conf=off --console=pipe --directory "$DIR/root" \
    --machine started --capability=CAP_NET_ADMIN --network-namespace-path="$NETWORK" \
    --setenv=DEBUG_PROC_CMDLINE="$LINE" --setenv=PATH_PROC_CMDLINE=/cmdline sh -c '
        export PATH=/usr/sbin:/usr/bin
        /usr/lib/cloud-init/ds-identify
        cloud-init init --local
        ifup -a
        cloud-init init
        cloud-init modules --mode=config
        cloud-init modules --mode=final
        ifdown -a; ifup -a
        echo "TOLD name $(hostname), keys $(cut -d " " -f 1-3 /home/debian/.ssh/authorized_keys)"
        ip -oneline -4 address | sed "s/^/TOLD card /"' 2>&1
"#;

/// The line of the manual, in which `live` boots.
fn documented() -> Result<&'static str> {
    let mut lines = MANUAL.lines();
    let line = lines.find(|line| line.starts_with("kernel_args: ") && line.contains("ds=nocloud"));
    line.context("the manual says nothing of NoCloud")
}

/// The command line that the machine's kernel gets, which has the address that it boots with.
fn command_line(cluster: &LabCluster, nic: &LabHost) -> Result<String> {
    let lease = Port::direct(nic)?.bind(&LabDhcpClient::new(ethernet::mac(MAC)?).pxe())?;
    let address = format!("{}/24", lease.address());
    nic.run("ip", &["address", "add", &address, "dev", "eth0"])?;
    let script = curl(nic, &[&format!("{}/boot.ipxe", cluster.node(0).boot_url())])?;
    nic.run("ip", &["address", "flush", "dev", "eth0"])?;
    let kernel = script.lines().find(|line| line.starts_with("kernel "));
    let line = kernel.and_then(|line| line.split_once("?sha256=")?.1.split_once(' '));
    let (_, line) = line.with_context(|| format!("no kernel in\n{script}"))?;
    Ok(line.split(" && ").next().unwrap_or_default().to_owned())
}

#[test]
#[ignore = "needs the lab"]
fn user_data_is_applied_by_the_cloud_init_of_two_debians() -> Result<()> {
    let readers = payload::readers()?;
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let kernel = cluster.lab().dir().join("vmlinuz");
        std::fs::write(&kernel, "kernel")?;
        content::upload(&cluster, &kernel, content::KERNEL)?;
        let bootenv = format!(
            "kind: bootenv\nname: live\nkernel: lab/vmlinuz\n{}\n",
            documented()?
        );
        let machine = format!(
            "kind: machine\nname: m1\nmacs: [\"{MAC}\"]\nbootenv: live\n\
             params: {{ssh_authorized_keys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG admin]}}\n"
        );
        cluster.apply(&[content::SUBNET, &bootenv, &machine].join("---\n"))?;
        for suite in ["bookworm", "trixie"] {
            let nic = cluster.lab().client(MAC)?;
            let line = command_line(&cluster, &nic)?;
            let dir = cluster.lab().dir().join(suite);
            std::fs::create_dir(&dir)?;
            let said = run(nic
                .command("unshare")
                .args(["--mount", "sh", "-c", START])
                .env("DIR", &dir)
                .env("ROOT", readers.join(suite))
                .env("LINE", &line)
                .env("NETWORK", nic.network()))?;
            for expected in [
                "TOLD name m1, keys ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG admin",
                ": eth0    inet 10.77.0.",
            ] {
                ensure!(
                    said.contains(expected),
                    "{suite}: no {expected:?} in\n{said}"
                );
            }
            cluster.lab().remove_host(nic)?;
        }
        Ok(())
    })
}
