//! `dig` gets the names of the site from every node that lives, also without a quorum.

use std::net::Ipv4Addr;
use std::process::Stdio;

use anyhow::{Result, ensure};
use muster_chaos::clients::dhcp::{LabDhcpClient, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::virtual_ip::{self, ADDRESS};
use muster_chaos::lab::{LabHost, content, wait_until};

use crate::{MAC, TIMEOUT, wait_alone, with_logs};

const DESK: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 5);

/// More than a packet has room for.
const LONG: usize = 2000;

/// A dnsmasq that knows `example.org`, and sends queries for `loop.example` back.
fn start_forwarder(host: &LabHost) -> Result<Daemon> {
    let mut command = host.command("dnsmasq");
    command.args([
        "-d",
        "-C",
        "/dev/null",
        "--no-resolv",
        "--no-hosts",
        "--local=/example.org/",
    ]);
    command.arg(format!("--server=/loop.example/{ADDRESS}"));
    command.arg("--host-record=www.example.org,192.0.2.80");
    command.arg(format!(
        "--txt-record=long.example.org{}",
        format!(",{}", "x".repeat(200)).repeat(LONG / 200)
    ));
    Daemon::start(command.stderr(Stdio::null()))
}

fn dig(host: &LabHost, server: Ipv4Addr, question: &str) -> Result<String> {
    let line = format!("-r +tries=1 +time=2 @{server} {question}");
    host.run("dig", &Vec::from_iter(line.split(' ')))
}

/// Asks until the answer has a text, by UDP and by TCP.
fn expect(host: &LabHost, server: Ipv4Addr, question: &str, expected: &str) -> Result<()> {
    ["+notcp", "+tcp"].into_iter().try_for_each(|protocol| {
        wait_until(&format!("{server} to answer {question}"), TIMEOUT, || {
            let said = dig(host, server, &format!("{question} {protocol}"))?;
            ensure!(said.contains(expected), "{said}");
            Ok(Some(()))
        })
    })
}

#[test]
#[ignore = "needs the lab"]
fn every_living_node_answers_dig_once_the_site_has_a_zone() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let desk = cluster.lab().host("desk", Some(DESK))?;
        let _forwarder = start_forwarder(&desk)?;
        let listens = |index| {
            Ok::<_, anyhow::Error>(
                !cluster
                    .node(index)
                    .host()
                    .run("ss", &["-Hlntu", "sport", "53"])?
                    .is_empty(),
            )
        };
        let client = LabDhcpClient {
            mac: [0x52, 0x54, 0, 0, 0, 0x50],
            ..LabDhcpClient::numbered(0, 1)
        };
        cluster.apply(&format!(
            "{}---\n{{kind: machine, name: web1, macs: ['{MAC}']}}",
            content::SUBNET
        ))?;
        let address = Port::direct(&cluster.lab().host("clients", None)?)?
            .bind(&client)?
            .address();
        virtual_ip::set(&cluster)?;
        ensure!(!listens(0)?, "port 53 is open without a zone");

        cluster.apply(&format!(
            "{{kind: settings, name: cluster, service_addresses: [{ADDRESS}/24], dns_forwarders: [{DESK}]}}\n---\n\
             {{kind: zone, name: lab.example, records: [{{name: long, type: TXT, value: {}}}]}}",
            "x".repeat(LONG)
        ))?;
        let all_answer = || {
            let mut servers = cluster.running().map(|it| it.address()).chain([ADDRESS]);
            servers.try_for_each(|server| {
                expect(
                    &desk,
                    server,
                    "+short web1.lab.example",
                    &address.to_string(),
                )?;
                expect(
                    &desk,
                    server,
                    &format!("+short -x {address}"),
                    "web1.lab.example.",
                )?;
                expect(&desk, server, "+short www.example.org", "192.0.2.80")
            })
        };
        all_answer()?;
        expect(&desk, ADDRESS, "nothing.example.org", "NXDOMAIN")?;
        expect(&desk, ADDRESS, "nothing.lab.example", "NXDOMAIN")?;
        expect(&desk, ADDRESS, "www.loop.example", "SERVFAIL")?;
        let sent_back = cluster
            .running()
            .map(|it| it.metric("muster_dns_queries_total{outcome=\"sent_back\""));
        ensure!(sent_back.sum::<Result<f64>>()? > 0.0, "no loop was seen");
        for name in ["long.lab.example", "long.example.org"] {
            let cut = dig(&desk, ADDRESS, &format!("+ignore {name} TXT"))?;
            ensure!(cut.contains(" tc "), "{cut}");
            let whole = dig(&desk, ADDRESS, &format!("+short {name} TXT"))?;
            ensure!(whole.matches('x').count() == LONG, "{whole}");
        }

        let holder = virtual_ip::holder(&cluster)?;
        // Its host must not keep the virtual IP.
        let unplug = |index: usize| {
            cluster.node(index).kill()?;
            cluster.lab().plug(cluster.node(index).host().name(), false)
        };
        unplug(holder)?;
        all_answer()?;
        unplug((holder + 1) % 3)?;
        wait_alone(&cluster, (holder + 2) % 3)?;
        expect(&desk, ADDRESS, "nothing.lab.example", "SERVFAIL")?;
        all_answer()
    })
}
