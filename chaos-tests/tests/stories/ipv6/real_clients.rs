//! ISC's dhclient and dhcrelay against three nodes without IPv4.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::ipv6::{self, Families};
use muster_chaos::lab::{LabHost, wait_until};

use super::{OWN, dig, ip, on_site, set_mac};
use crate::{MAC, TIMEOUT, curl, wait_alone};

/// Sets the address, and notes each event. Debian's own script would also change the resolver of the host.
const SCRIPT: &str = r#"#!/bin/sh
[ -z "$new_ip6_address" ] || ip address replace "$new_ip6_address/128" dev "$interface" nodad
echo "$reason $new_ip6_address $new_dhcp6_name_servers $new_dhcp6_domain_search" >>"$(dirname "$0")/events"
"#;

/// A DUID-UUID, as NetworkManager sends it. It names no NIC.
const CONFIG: &str = "send dhcp6.client-id 0:4:1:2:3:4:5:6:7:8:9:a:b:c:d:e:f:10;\n";

struct Dhclient {
    folder: PathBuf,
    _process: Daemon,
}

impl Dhclient {
    fn start(host: &LabHost) -> Result<Self> {
        let folder = host.lab().dir().join(format!("dhclient-{}", host.name()));
        fs::create_dir_all(&folder)?;
        for (name, text) in [
            ("script", SCRIPT),
            ("config", CONFIG),
            ("events", ""),
            ("leases", ""),
        ] {
            fs::write(folder.join(name), text)?;
        }
        fs::set_permissions(folder.join("script"), fs::Permissions::from_mode(0o755))?;
        let mut command = host.command("dhclient");
        command.current_dir(&folder).stderr(Stdio::null());
        command.args([
            "-6", "-d", "--no-pid", "-cf", "config", "-lf", "leases", "-sf",
        ]);
        let process = Daemon::start(command.arg(folder.join("script")).arg("eth0"))?;
        Ok(Self {
            folder,
            _process: process,
        })
    }

    /// The events of this kind so far, each with its address and options.
    fn events(&self, reason: &str) -> Result<Vec<String>> {
        let events = fs::read_to_string(self.folder.join("events"))?;
        let found = events.lines().filter_map(|line| line.strip_prefix(reason));
        Ok(found.map(|line| line.trim().to_owned()).collect())
    }

    /// Waits for an event of this kind, after so many earlier ones.
    fn wait(&self, reason: &str, earlier: usize) -> Result<String> {
        wait_until(reason, TIMEOUT, || {
            Ok(self.events(reason)?.get(earlier).cloned())
        })
    }
}

#[test]
#[ignore = "needs the lab"]
fn dhclient_gets_its_address_and_name_and_renews_without_a_quorum() -> Result<()> {
    let settings = "lease_secs: 8\ndns_servers: ['2001:db8:77::11']\ndomain_name: lab.example\n";
    on_site(Families::Ipv6, settings, |cluster| {
        let host = cluster.lab().host("m1", None)?;
        // Only its frames have its MAC.
        set_mac(&host, MAC, "random")?;
        let client = Dhclient::start(&host)?;
        let bound = client.wait("BOUND6", 0)?;
        ensure!(
            bound == format!("{OWN} 2001:db8:77::11 lab.example."),
            "{bound}"
        );

        // The route to the nodes comes from their advertisements, which offer no router and no SLAAC.
        wait_until("the name of the machine", TIMEOUT, || {
            Ok((dig(&host, "2001:db8:77::12", "m1.lab.example AAAA")? == OWN).then_some(()))
        })?;
        ensure!(dig(&host, "2001:db8:77::12", &format!("-x {OWN}"))? == "m1.lab.example.");
        ensure!(ip(&host, "-6 route show default")?.is_empty());
        let addresses = ip(&host, "-o -6 address show scope global")?;
        ensure!(addresses.lines().count() == 1, "{addresses}");

        cluster.node(0).kill()?;
        cluster.node(1).kill()?;
        wait_alone(cluster, 2)?;
        let renewed = client.wait("RENEW6", client.events("RENEW6")?.len())?;
        ensure!(renewed == bound, "{renewed}");
        ensure!(client.events("EXPIRE6")?.is_empty());

        let newcomer = cluster.lab().host("m2", None)?;
        set_mac(&newcomer, "52:54:00:00:00:51", "eui64")?;
        let bound = Dhclient::start(&newcomer)?.wait("BOUND6", 0)?;
        ensure!(
            bound.starts_with("2001:db8:77:0:5054:ff:fe00:51 "),
            "{bound}"
        );
        Ok(())
    })
}

/// Plugs in a router with a second link, and returns it and a host on that link.
fn second_link(cluster: &LabCluster) -> Result<(LabHost, LabHost)> {
    let lab = cluster.lab();
    let router = lab.host("router", Some([10, 77, 0, 2].into()))?;
    let host = lab.host("m1", None)?;
    ip(&host, "link delete eth0")?;
    router.cable("far", &host, "eth0")?;
    ip(&router, "address add 2001:db8:78::1/64 dev far nodad")?;
    router.run("sysctl", &["-w", "net.ipv6.conf.all.forwarding=1"])?;
    for node in cluster.nodes() {
        ip(node.host(), "route add 2001:db8:78::/64 via 2001:db8:77::2")?;
    }
    set_mac(&host, MAC, "eui64")?;
    for interface in ["eth0", "far"] {
        ipv6::wait_link_local(&router, interface)?;
    }
    ip(
        &host,
        "-6 route add default via 2001:db8:78::1 dev eth0 onlink",
    )?;
    Ok((router, host))
}

#[test]
#[ignore = "needs the lab"]
fn dhcrelay_needs_only_the_virtual_ip_and_dual_stack_nodes_name_their_ipv6_addresses() -> Result<()>
{
    on_site(
        Families::Both,
        &format!("service_address: {}\n", ipv6::VIRTUAL_IP),
        |cluster| {
            cluster.apply("kind: subnet6\nname: far\ncidr: 2001:db8:78::/64\nlease_secs: 20\n")?;
            let holder = ipv6::holder(cluster)?;
            let (router, host) = second_link(cluster)?;
            let upstream = format!("{}%eth0", ipv6::VIRTUAL_IP);
            let mut relay = router.command("dhcrelay");
            relay.args(["-6", "-d", "--no-pid", "-I", "-l", "far", "-u", &upstream]);
            let _relay = Daemon::start(relay.stderr(Stdio::null()))?;
            let client = Dhclient::start(&host)?;
            let bound = client.wait("BOUND6", 0)?;
            ensure!(bound == "2001:db8:78:0:5054:ff:fe00:50", "{bound}");

            // Without a MAC in the URL, the node knows the machine by its address.
            wait_until("a script that names all nodes by IPv6", TIMEOUT, || {
                cluster.apply(&format!(
                    "kind: machine\nname: m1\nmacs: ['{MAC}']\nbootenv: hold\n"
                ))?;
                let script = curl(&host, &["http://[2001:db8:77::11]:8091/boot.ipxe"])?;
                let names = |last| {
                    script.contains(&format!(
                        "http://[2001:db8:77::{last}]:8091/boot.ipxe?mac={MAC}"
                    ))
                };
                ensure!([11, 12, 13].into_iter().all(names), "{script}");
                ensure!(
                    script.contains("ifconf -c ipv6") && !script.contains("10.77."),
                    "{script}"
                );
                Ok(Some(()))
            })?;
            cluster.upload_agent()?;
            wait_until("an enrollment by IPv6", TIMEOUT, || {
                let command = cluster.enrollment("m1")?;
                ensure!(
                    command.contains("[2001:db8:77::11]") && !command.contains("10.77."),
                    "{command}"
                );
                Ok(Some(()))
            })?;
            let authority = cluster.node(0).data_dir().join("ca.pem");
            for address in [10, 11, 12, 13] {
                wait_until("a certificate with the IPv6 address", TIMEOUT, || {
                    let url = format!("https://[2001:db8:77::{address}]:8092/healthz");
                    curl(
                        &host,
                        &["--cacert", authority.to_str().context("a path")?, &url],
                    )
                    .map(Some)
                })?;
            }

            cluster.node(holder).kill()?;
            let renewed = client.wait("RENEW6", client.events("RENEW6")?.len())?;
            ensure!(renewed == bound, "{renewed}");
            Ok(())
        },
    )
}
