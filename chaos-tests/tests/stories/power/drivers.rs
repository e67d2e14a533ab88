//! Power drivers, with Debian's `webhook` and `wakeonlan` as witnesses.

use std::fs;
use std::net::{Ipv4Addr, TcpStream, UdpSocket};

use anyhow::{Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::daemon::Daemon;
use muster_chaos::lab::machine::{Firmware, Machine};
use muster_chaos::lab::{Lab, content, machine_disk, payload, wait_until};
use serde_json::{Value, json};

use super::{fails_with, machines};
use crate::{BOOT, MAC, TIMEOUT, with_logs};

const NEIGHBOUR: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 8);
const HOOK_PORT: u16 = 9000;
const TOKEN: &str = "seven-green-herons";

/// Takes an outlet and a verb, and talks to the monitor of the outlet's QEMU. A paused machine counts as off.
const OUTLET: &str = r#"import json, socket, sys
outlet, verb = sys.argv[1:]
monitor = socket.socket(socket.AF_UNIX)
monitor.connect(f"outlet-{outlet}")
answers = (answer["return"] for answer in map(json.loads, monitor.makefile()) if "return" in answer)
commands = {"on": ["cont"], "off": ["stop", "system_reset"], "query": []}[verb]
for command in ["qmp_capabilities", *commands, "query-status"]:
    monitor.sendall(json.dumps({"execute": command}).encode())
    last = next(answers)
print("status:", "running" if last["running"] else "stopped")
"#;

fn start_webhook(lab: &Lab) -> Result<Daemon> {
    let hooks = [("on", "POST"), ("off", "POST"), ("query", "GET")].map(|(verb, method)| {
        json!({"id": verb, "http-methods": [method], "execute-command": "/usr/bin/python3",
            "command-working-directory": lab.dir(), "include-command-output-in-response": true,
            "pass-arguments-to-command": [{"source": "string", "name": "outlet.py"},
                {"source": "url", "name": "outlet"}, {"source": "string", "name": verb}],
            "trigger-rule": {"match": {"type": "value", "value": format!("Bearer {TOKEN}"),
                "parameter": {"source": "header", "name": "Authorization"}}}})
    });
    let file = lab.dir().join("hooks.json");
    fs::write(&file, json!(hooks).to_string())?;
    fs::write(lab.dir().join("outlet.py"), OUTLET)?;
    let host = lab.host("hook", Some(NEIGHBOUR))?;
    let daemon = Daemon::start(
        host.command("webhook")
            .args(["-port", &HOOK_PORT.to_string(), "-hooks"])
            .arg(file),
    )?;
    wait_until("webhook to listen", TIMEOUT, || {
        host.inside(|| Ok(Some(TcpStream::connect((NEIGHBOUR, HOOK_PORT))?)))
    })?;
    Ok(daemon)
}

/// A machine at outlet 3, which has not run an instruction yet.
fn plug_in(lab: &Lab) -> Result<Machine> {
    let socket = lab.dir().join("outlet-3");
    let monitor = format!("unix:{},server=on,wait=off", socket.display());
    let disk = machine_disk::empty(lab, 64, machine_disk::VIRTIO)?;
    let mut arguments = vec!["-S", "-qmp", &monitor];
    arguments.extend(disk.iter().map(String::as_str));
    let machine = Machine::start(lab, Firmware::Bios, MAC, &arguments)?;
    wait_until("the monitor of QEMU", BOOT, || {
        Ok(socket.exists().then_some(()))
    })?;
    Ok(machine)
}

#[test]
#[ignore = "needs the lab"]
fn a_hook_starts_a_machine_into_its_install() -> Result<()> {
    let cluster = LabCluster::found(1)?;
    with_logs(&cluster, || {
        let _webhook = start_webhook(cluster.lab())?;
        content::installer(&cluster, &payload::small_image()?, &[])?;
        let url = |verb: &str| format!("http://{NEIGHBOUR}:{HOOK_PORT}/hooks/{verb}?outlet={{id}}");
        let site = json!([{"kind": "machine", "name": "m1", "macs": [MAC]},
            {"kind": "driver", "name": "plugs", "protocol": "hook", "allow_http": true, "secret": TOKEN,
                "on_url": url("on"), "off_url": url("off"), "query_url": url("query")}]);
        cluster.apply(&site.to_string())?;
        let mut machine = plug_in(cluster.lab())?;

        fails_with(&machines(&cluster, "bmc set m1 3 --driver plug")?, "plug")?;
        let tried: Value = machines(&cluster, "bmc set m1 3 --driver plugs")?.json()?;
        ensure!(tried["state"] == "off", "{tried}");
        machines(&cluster, "install m1 --bootenv install --power")?.ok()?;
        machine.wait_for("MUSTER-REPORTED", BOOT)?;
        let described: Value = machines(&cluster, "get m1")?.json()?;
        ensure!(
            described["install"]["phase"] == "installed",
            "{described:#}"
        );
        Ok(())
    })
}

#[test]
#[ignore = "needs the lab"]
fn every_node_sends_the_packet_of_wakeonlan() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let host = cluster.lab().host("sleeper", Some(NEIGHBOUR))?;
        let socket = host.inside(|| Ok(UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 9))?))?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        let receive = || -> Result<_> {
            let mut buffer = [0; 1500];
            let (length, sender) = socket.recv_from(&mut buffer)?;
            Ok((buffer[..length].to_vec(), sender.ip()))
        };
        cluster
            .node(0)
            .host()
            .run("wakeonlan", &["-i", "10.77.0.255", MAC])?;
        let (reference, _) = receive()?;

        let site = json!([{"kind": "machine", "name": "m1", "macs": [MAC]}, {"kind": "driver", "name": "lab", "protocol": "wol"}]);
        cluster.apply(&site.to_string())?;
        machines(&cluster, &format!("bmc set m1 {MAC} --driver lab"))?.ok()?;
        machines(&cluster, "power on m1")?.ok()?;
        let packets = [receive()?, receive()?, receive()?];
        for node in cluster.nodes() {
            ensure!(
                packets.contains(&(reference.clone(), node.advertised())),
                "not {reference:?} from {}: {packets:?}",
                node.name()
            );
        }
        let power: Value = machines(&cluster, "power status m1 --cached")?.json()?;
        ensure!(
            power["state"].is_null()
                && power["order"]["why"]
                    .to_string()
                    .contains("was sent to 10.77.0.255"),
            "{power}"
        );
        // After the NIC is replaced, the packets are for the new one.
        let replaced = json!([{"kind": "machine", "name": "m1", "macs": ["52:54:00:0a:0b:0c"]}]);
        cluster.apply(&replaced.to_string())?;
        machines(&cluster, "power on m1")?.ok()?;
        let (packet, _) = receive()?;
        ensure!(packet.ends_with(&[0x52, 0x54, 0, 10, 11, 12]), "{packet:?}");
        fails_with(
            &machines(&cluster, "power off m1")?,
            "only power a machine on",
        )
    })
}
