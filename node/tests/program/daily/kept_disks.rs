//! A pending install is cancelled if a change would make it erase a kept disk.

use serde_json::json;

use super::Rack;
use crate::process::{Operator, said};

const LAPSE: &str = "the pending install of machine `web3` will be cancelled";

const LAYOUT_PARAM: &str = "name: install-storage, schema: {format: storage-layout}, default: [
    {disks: {serial: OS}, volumes: [{mount: /}]},
    {disks: {serial: DATA}, keep: true, volumes: [{mount: /data}]}]";

/// Another DHCP server gives out the addresses on loopback, so a report from there needs no lease.
const SITE: &str = "
- {kind: subnet, name: lo, cidr: 127.0.0.0/24, mode: proxy, discovery: true}
- {kind: bootenv, name: os, partial: true, takes_layout: true}
";

/// `web3` was installed with the layout that this object declares, and has a second install pending.
fn reinstalling(declaration: &str) -> Rack {
    let rack = Rack::new();
    Operator::of(&rack.site.dir).apply(&format!("{SITE}- {declaration}"));
    let disk =
        |name, serial| json!({"name": name, "size_mb": 960_000, "serial": serial, "blank": true});
    let mac = "52:54:00:00:01:03";
    let hardware = json!({"serial": "7XK2Q53", "cards": [{"mac": mac}],
        "disks": [disk("sda", "OS"), disk("sdb", "DATA")]});
    let report = json!({"mac": mac, "secret": "any", "hardware": hardware}).to_string();
    let url = format!("{}/agent/v1/report", rack.site.url);
    rack.curl(&["--cacert", "lab/ca.pem", "-d", &report, &url])
        .unwrap();
    rack.desk.done("machines accept 7XK2Q53 --name web3");
    rack.desk.done("machines install web3 --bootenv os");
    rack.boot(3, "done");
    rack.desk
        .done("machines install web3 --bootenv os --reinstall");
    rack
}

fn assert_cancelled_by(rack: &Rack, change: &str) {
    let doctor = || said(&rack.desk.command("doctor").output().unwrap());
    assert!(!doctor().contains(LAPSE));
    rack.desk.done(change);
    assert!(doctor().contains(LAPSE), "{}", doctor());

    let port = &rack.site.record["boot_port"];
    let url = format!("http://127.0.0.1:{port}/boot.ipxe?mac=52:54:00:00:01:03");
    let script = rack.curl(&[&url]).unwrap();
    assert!(!script.contains("token="), "{script}");
    assert_eq!(rack.names("status=installed"), "web3\n");
}

#[test]
fn deleting_the_param_of_a_layout_cancels_the_install() {
    let rack = reinstalling(&format!("{{kind: param, {LAYOUT_PARAM}}}"));
    assert_cancelled_by(&rack, "params delete install-storage");
}

#[test]
fn removing_the_content_pack_of_a_layout_cancels_the_install() {
    let pack =
        format!("{{kind: content, name: disks, version: 1.0.0, declares: [{{{LAYOUT_PARAM}}}]}}");
    assert_cancelled_by(&reinstalling(&pack), "content remove disks");
}
