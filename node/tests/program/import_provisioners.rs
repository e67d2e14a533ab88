//! Sites of Digital Rebar, MAAS and Foreman.

use std::fs;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::{RngSeed, TestRunner};
use serde_json::{Value, json};

use crate::process::workstation::{Workstation, WorkstationSite};

/// All secrets of the sources begin with this.
const SECRET: &str = "hush-";
const MAC: &str = "52:54:00:00:07:01";

fn drp() -> Value {
    json!([
        {"Name": "lab", "Subnet": "10.77.0.1/24", "Enabled": true, "NextServer": "10.77.0.1", "ActiveStart": "10.77.0.100",
         "ActiveEnd": "10.77.0.200", "ActiveLeaseTime": 60, "ReservedLeaseTime": 7200,
         "Options": [{"Code": 3, "Value": "10.77.0.1"}, {"Code": 67, "Value": "{{if .}}lpxelinux.0{{end}}"}]},
        {"Name": "side", "Subnet": "10.78.0.0/24", "Enabled": true, "Proxy": true},
        {"Addr": "10.77.0.11", "Token": MAC, "Strategy": "MAC"},
        {"Addr": "10.77.0.150", "Token": "52:54:00:00:07:09", "ExpireTime": "2030-01-01T00:00:00Z"},
        {"Name": "global", "Params": {"ipmi/username": "root", "ipmi/password": "hush-1", "proxy": ["http://ana:hush-5@cache"]}},
        {"Name": "stock", "ReadOnly": true, "Params": {"a": 1}},
        {"meta": {"Name": "own"}, "sections": {
            "profiles": {"web": {"Name": "web", "Params": {"port": 443, "licence": "hush-2"}, "Profiles": ["web"]}},
            "params": {"licence": {"Name": "licence", "Secure": true, "Schema": {}}, "tier": {"Name": "tier", "Schema": {"default": 3}}},
            "workflows": {"deploy": {"Name": "deploy", "Stages": ["install"]}}}},
        {"Name": "m1", "Uuid": "1", "HardwareAddrs": [MAC], "BootEnv": "rocky-9.3-install", "Profiles": ["web"], "Secret": "hush-3",
         "Params": {"ipmi/address": "52:54:00:00:01:01", "sealed": {"Key": "a", "Nonce": "b", "Payload": "hush-4"}}},
    ])
}

fn maas() -> Value {
    let snippet = |name: &str, value: &str, node: Value| json!({"name": name, "value": value, "enabled": true, "node": node});
    json!([
        {"name": "lab", "cidr": "10.77.0.0/24", "gateway_ip": "10.77.0.1", "dns_servers": ["fd00::1"], "vlan": {"id": 1, "dhcp_on": true, "mtu": 9000}},
        {"name": "other", "cidr": "10.78.0.0/24", "vlan": {"id": 2, "dhcp_on": false}},
        {"type": "dynamic", "start_ip": "10.77.0.100", "end_ip": "10.77.0.200"},
        {"type": "reserved", "start_ip": "10.77.0.2", "end_ip": "10.77.0.9"},
        {"ip": "10.77.0.12", "mac_address": "52:54:00:00:07:12"},
        {"system_id": "abc", "hostname": "m1", "node_type": 0, "status_name": "Deploying", "osystem": "ubuntu", "distro_series": "noble",
         "tag_names": ["gpu"], "zone": {"name": "north"}, "power_type": "ipmi", "boot_interface": {"name": "eth1"}, "interface_set": [
            {"name": "eth0", "type": "physical", "mac_address": "52:54:00:00:07:02"},
            {"name": "eth1", "type": "physical", "mac_address": MAC},
            {"name": "bond0", "type": "bond", "mac_address": MAC, "links": [{"mode": "static", "ip_address": "10.77.0.11"}]}]},
        {"abc": {"power_address": "52:54:00:00:01:01", "power_user": "root", "power_pass": "hush-1", "k_g": "hush-2"}},
        snippet("time", "option ntp-servers 10.77.0.5;", Value::Null),
        snippet("root", "option root-path \"/m1\";", json!({"system_id": "abc"})),
    ])
}

fn foreman() -> Value {
    let page = |page: u8, result: Value| json!({"total": 2, "subtotal": 2, "page": page, "per_page": 1, "results": [result]});
    let group = |id: u8, title: &str| json!({"id": id, "title": title, "ancestry": null, "subnet_id": null, "parameters": [{"name": "tier", "value": title}]});
    json!([
        page(1, group(1, "base")),
        page(2, group(2, "base/web")),
        {"id": 1, "name": "lab", "network_address": "10.77.0.0/24", "gateway": "10.77.0.1", "from": "10.77.0.10", "to": "10.77.0.20", "dhcp_id": 1},
        {"id": 1, "name": "m1", "build": true, "hostgroup_title": "base/web", "operatingsystem_name": "Debian 12.4",
         "parameters": [{"name": "licence", "value": "hush-1", "hidden_value?": true}, {"name": "unseen", "value": "*****"}],
         "all_parameters": [{"name": "tier", "value": "base/web"}, {"name": "site", "value": "north"}],
         "interfaces": [
            {"type": "bmc", "provider": "IPMI", "name": "52:54:00:00:01:01", "username": "root", "password": "hush-2"},
            {"type": "interface", "provision": true, "mac": MAC, "ip": "10.77.0.11"}]},
        {"total": 9, "subtotal": 1, "search": "m1", "results": [{"id": 1, "name": "m1", "build": true, "mac": MAC}]},
    ])
}

fn get(desk: &Workstation, object: &str) -> Value {
    let output = desk.command(&format!("{object} -o json")).output().unwrap();
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
}

/// Imports a site and applies it. Checks what all three have, and that the report has these notes.
fn moved(
    source: &str,
    old: &Value,
    dhcpd: Option<&str>,
    notes: &[&str],
) -> (Workstation, WorkstationSite) {
    let desk = Workstation::new();
    fs::create_dir(desk.path("old")).unwrap();
    fs::write(desk.path("old/all.json"), format!("{old:#}")).unwrap();
    dhcpd
        .into_iter()
        .for_each(|it| fs::write(desk.path("old/dhcpd.conf"), it).unwrap());
    let said = desk.done(&format!("import {source} old --out new --offline"));
    let files = fs::read_dir(desk.path("new"))
        .unwrap()
        .map(|it| fs::read_to_string(it.unwrap().path()).unwrap());
    for text in files.chain([said]) {
        assert!(!text.contains(SECRET), "{text}");
    }
    let report = fs::read_to_string(desk.path("new/REPORT.md")).unwrap();
    assert!(!report.contains("Errors in the source"), "{report}");
    for note in notes.iter().chain(&["had pending installs for"]) {
        assert!(report.contains(note), "{note}: {report}");
    }

    let site = desk.site("lab");
    desk.done(&site.login);
    desk.done("apply -f new --secrets new.secrets.yaml");
    let (machine, subnet) = (get(&desk, "machines get m1"), get(&desk, "subnets get lab"));
    assert_eq!(
        [
            &machine["bootenv"],
            &machine["macs"][0],
            &machine["bmc"]["user"]
        ],
        ["local", MAC, "root"]
    );
    assert_eq!(
        [&subnet["mode"], &subnet["routers"][0], &subnet["pools"][0]],
        ["off", "10.77.0.1", "10.77.0.100-10.77.0.200"]
    );
    assert!(
        subnet["next_server"].is_null() && !subnet.to_string().contains("pxelinux"),
        "{subnet}"
    );
    assert_eq!(get(&desk, "reservations get 10.77.0.11")["mac"], MAC);
    (desk, site)
}

#[test]
fn digital_rebar_moves() {
    let notes = [
        "muster media add rocky-9",
        "The value is encrypted",
        "`deploy`",
        "`leases`",
        "They come from bundles",
    ];
    let (desk, _site) = moved("drp", &drp(), None, &notes);
    let machine = get(&desk, "machines get m1");
    assert_eq!(
        machine["profiles"],
        json!(["web", "drp-global", "drp-defaults"])
    );
    assert_eq!(machine["labels"]["bootenv"], "rocky-9");
    assert_eq!(get(&desk, "profiles get web")["params"]["port"], 443);
    assert_eq!(
        get(&desk, "reservations get 10.77.0.11")["lease_secs"],
        7200
    );
    desk.check("profiles get stock", 3, "");
    let subnets = fs::read_to_string(desk.path("new/subnets.yaml")).unwrap();
    assert!(
        subnets.contains("\"off\" # proxy") && !subnets.contains("bootfile"),
        "{subnets}"
    );
}

#[test]
fn maas_moves() {
    let notes = [
        "muster media add ubuntu-24.04",
        "A reserved range is no pool",
        "no DHCPv6",
        "stays off",
        "`mtu`",
    ];
    let (desk, _site) = moved("maas", &maas(), None, &notes);
    let labels = json!({"bootenv": "ubuntu-24.04", "os": "ubuntu/noble", "tag/gpu": "true", "zone": "north"});
    assert_eq!(get(&desk, "machines get m1")["labels"], labels);
    desk.check("reservations get 10.77.0.12", 0, "52:54:00:00:07:12");
    let settings = fs::read_to_string(desk.path("new/settings.yaml")).unwrap();
    assert!(
        settings.contains("10.77.0.5") && settings.contains("/m1") && settings.contains(MAC),
        "{settings}"
    );
}

#[test]
fn the_hooks_and_vms_of_maas_get_power_drivers() {
    // No node calls these: the name resolves to loopback, which the guard refuses.
    let hook = |host: &str| {
        json!({"power_on_uri": format!("http://{host}:9/3/on?token=hush-7"), "power_off_uri": format!("http://{host}:9/hush-6/off"),
            "power_query_uri": format!("http://{host}:9/3"), "power_on_regex": r"status.*\:.*running", "power_token": "hush-8"})
    };
    let vm = |id: &str| {
        json!({"power_address": "localhost:9", "power_user": "maas@pve", "power_token_name": "power",
            "power_token_secret": "hush-9", "power_vm_name": id})
    };
    let powered = [
        ("webhook", hook("localhost")),
        ("proxmox", vm("101")),
        ("proxmox", vm("db")),
        ("webhook", hook("127.0.0.1")),
    ];
    let mut source = maas();
    for (number, (power_type, parameters)) in powered.into_iter().enumerate() {
        source.as_array_mut().unwrap().push(json!({"system_id": format!("id{number}"), "hostname": format!("p{number}"),
            "power_type": power_type, "power_parameters": parameters,
            "interface_set": [{"name": "eth0", "mac_address": format!("52:54:00:00:08:0{number}")}]}));
    }
    let (desk, _site) = moved("maas", &source, None, &["loopback", "the driver's `ca`"]);
    for (machine, driver, id) in [
        ("p0", "hook-p0", "id0"),
        ("p1", "proxmox", "101"),
        ("p2", "proxmox", "db"),
    ] {
        let bmc = &get(&desk, &format!("machines get {machine}"))["bmc"];
        assert_eq!([&bmc["driver"], &bmc["address"]], [driver, id]);
    }
    assert_eq!(get(&desk, "machines get p3")["bmc"], Value::Null);
    let proxmox = get(&desk, "drivers get proxmox");
    assert_eq!(
        [&proxmox["url"], &proxmox["user"]],
        ["https://localhost:9", "maas@pve!power"]
    );
}

#[test]
fn foreman_moves_with_the_pools_of_its_proxy() {
    let dhcpd = "subnet 10.77.0.0 netmask 255.255.255.0 { range 10.77.0.100 10.77.0.200; option routers 10.77.0.1;\n\
                 next-server 10.77.0.1; filename \"pxelinux.0\"; }";
    let notes = [
        "muster media add debian-12",
        "The value is hidden",
        "the result of a search",
    ];
    let (desk, _site) = moved("foreman", &foreman(), Some(dhcpd), &notes);
    let machine = get(&desk, "machines get m1");
    assert_eq!(machine["profiles"], json!(["base-web", "base"]));
    assert_eq!(
        [&machine["params"]["site"], &machine["params"]["tier"]],
        [&json!("north"), &Value::Null]
    );
}

#[test]
fn a_refusal_says_its_cause() {
    let desk = Workstation::new();
    for (source, old, cause) in [
        (
            "foreman",
            json!([foreman()[0], foreman()[0]]),
            "the list has 2 objects, but the files have only 1",
        ),
        ("maas", maas()[3].clone(), "A reserved range is no pool"),
        (
            "drp",
            json!({"Name": "own-install", "Kernel": "linux"}),
            "Bootenvs are not translated",
        ),
        ("drp", maas(), "check that these are the files of drp"),
    ] {
        fs::write(desk.path("old"), old.to_string()).unwrap();
        desk.check(
            &format!("import {source} old --out new --offline"),
            2,
            cause,
        );
    }
}

#[test]
#[ignore = "slow"]
fn damaged_exports_cause_no_panic() {
    let desk = Workstation::new();
    let config = ProptestConfig {
        rng_seed: RngSeed::Fixed(37),
        cases: 150,
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let values = vec![
        "null",
        "-1",
        "1e99",
        "\"\"",
        "\"é/\\n}\"",
        "[[]]",
        "[{}]",
        "{\"a\": {}}",
        "\"0.0.0.0/0\"",
        "\"255.255.255.255\"",
    ];
    let sources = vec![("drp", drp()), ("maas", maas()), ("foreman", foreman())];
    let cases = (
        select(sources),
        vec((any::<Index>(), select(values)), 1..12),
        prop::option::weighted(0.1, any::<Index>()),
    );
    let result = TestRunner::new(config).run(&cases, |((source, old), changes, end)| {
        let mut lines = Vec::from_iter(format!("{old:#}").lines().map(str::to_owned));
        for (at, value) in changes {
            let line = at.get_mut(&mut lines);
            if let Some((name, old)) = line
                .split_once("\": ")
                .filter(|it| !it.1.ends_with(['[', '{']))
            {
                *line = format!(
                    "{name}\": {value}{}",
                    if old.ends_with(',') { "," } else { "" }
                );
            }
        }
        lines.truncate(end.map_or(usize::MAX, |it| it.index(lines.len())));
        fs::write(desk.path("old"), lines.join("\n")).unwrap();
        let output = desk
            .command(&format!("import {source} old --out {source} --offline"))
            .output()
            .unwrap();
        prop_assert!(matches!(output.status.code(), Some(0 | 2)), "{output:?}");
        Ok(())
    });
    result.unwrap();
}
