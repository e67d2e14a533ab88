//! What a machine is told about itself, and to whom else: on a cluster of one.

use std::path::PathBuf;
use std::process;

use crate::support::{BootTestSite, MAC, UUID};
use muster_raft::{Cluster, Purpose};
use muster_render::addressee;
use muster_render::machine_token::{self, Grant};
use muster_storage::command::{Bind, ClaimCommand, ClaimOrder, DhcpClient, DiscoveryCommand};
use muster_storage::model::{Machine, MachineClaim, NodeId, ObjectKind, Octets};
use muster_storage::{Command, State, Timestamp};
use serde_json::{Value, json};

const OTHER: &str = "52:54:00:00:00:51";

/// Where cloud-init finds a file on a disk.
const SEED: &str = "var/lib/cloud/seed/nocloud/user-data";

/// Machine `m1`, which boots `live`; its param `pw` is a secret.
async fn site() -> BootTestSite {
    let site = BootTestSite::new().await;
    site.artifact("live/vmlinuz", b"kernel").await;
    let keyring = site.cluster.keyring().unwrap();
    let sealed = keyring.seal(Purpose::Params, br#""hunter2""#, "machine m1 param pw");
    let files = ["open", "secret", "instead", "maybe"];
    let files = files.map(|name| json!({"path": name, "template": name}));
    for object in [
        json!({"param": {"name": "pw", "secure": true}}),
        json!({"template": {"name": "open", "contents": "for {{ machine.name }}"}}),
        json!({"template": {"name": "secret", "contents": "pw {{ params.pw }}"}}),
        json!({"template": {"name": "instead", "contents": "pw {{ params.pw | default(value='none') }}"}}),
        json!({"template": {"name": "maybe", "contents": "{% if machine.token %}token {{ machine.token }}{% endif %}"}}),
        json!({"template": {"name": "own", "contents": "told {{ params.pw }}"}}),
        json!({"bootenv": {"name": "live", "kernel": "live/vmlinuz",
            "kernel_args": "ds=nocloud;dsmode=net;s={{ machine.url }}/t/{{ machine.token }}/ token={{ machine.token }}",
            "files": files}}),
        json!({"bootenv": {"name": "told", "kernel": "live/vmlinuz",
            "files": [{"path": "user-data", "template": "own"}, {"path": SEED, "template": "open"}]}}),
        json!({"machine": {"name": "m1", "macs": [MAC], "uuid": UUID, "bootenv": "live",
            "params": {"rack": 7, "ssh_authorized_keys": ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG admin"]},
            "sealed": {"pw": sealed.unwrap()}}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    site
}

/// The token in what the machine boots, asked for from 127.0.0.1.
async fn token(site: &BootTestSite) -> Option<String> {
    let script = site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    let found = script.split("token=").nth(1)?;
    Some(found.split_whitespace().next().unwrap().to_owned())
}

fn path(token: &str, name: &str) -> String {
    format!("/machines/{UUID}/t/{token}/{name}")
}

#[tokio::test]
async fn a_machine_is_not_told_a_name_that_no_host_can_have() {
    let site = site().await;
    let m1 = Command::Delete {
        kind: ObjectKind::Machine,
        key: "m1".to_owned(),
    };
    site.propose(m1).await.result.unwrap();
    for object in [
        json!({"bootenv": {"name": "plain", "kernel": "live/vmlinuz",
            "kernel_args": "token={{ machine.token }}"}}),
        json!({"machine": {"name": "-web1", "macs": [MAC], "uuid": UUID, "bootenv": "plain"}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    let token = token(&site).await.unwrap();
    for name in ["meta-data", "user-data", "ignition.json"] {
        let text = site.get(&path(&token, name)).await.ok_text();
        assert!(!text.contains("web1") && !text.contains("host"), "{text}");
    }
}

#[tokio::test]
async fn a_machine_gets_no_name_of_another_and_keeps_the_params_of_the_site() {
    let site = BootTestSite::new().await;
    site.artifact("live/vmlinuz", b"kernel").await;
    for object in [
        json!({"bootenv": {"name": "plain", "kernel": "live/vmlinuz", "kernel_args": "token={{ machine.token }}"}}),
        json!({"machine": {"name": "gpu_01", "macs": [MAC], "uuid": UUID, "bootenv": "plain",
            "params": {"diskless-host-key": "/srv/keys/1"}}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    let token = token(&site).await.unwrap();
    let get = async |name| site.get(&path(&token, name)).await.ok_text();
    assert!(get("params.json").await.contains("/srv/keys/1"));
    assert!(get("meta-data").await.contains("gpu-01"));
    let other = json!({"machine": {"name": "gpu-01", "macs": ["52:54:00:00:07:07"], "uuid": "00000000-0000-4000-8000-000000000707"}});
    site.apply(&other.to_string()).await;
    assert!(get("meta-data").await.contains("gpu_01"));
}

#[tokio::test]
async fn a_machine_gets_the_name_of_a_reservation_only_if_that_is_its_own() {
    for (mac, name) in [(MAC, "gpu-01"), ("52:54:00:00:07:07", "gpu_01")] {
        let site = BootTestSite::new().await;
        site.artifact("live/vmlinuz", b"kernel").await;
        for object in [
            json!({"bootenv": {"name": "plain", "kernel": "live/vmlinuz", "kernel_args": "token={{ machine.token }}"}}),
            json!({"machine": {"name": "gpu_01", "macs": [MAC], "uuid": UUID, "bootenv": "plain"}}),
        ] {
            site.apply(&object.to_string()).await;
        }
        let token = token(&site).await.unwrap();
        let reservation =
            json!({"reservation": {"address": "10.77.0.50", "mac": mac, "name": "gpu-01"}});
        site.apply(&reservation.to_string()).await;
        let text = site.get(&path(&token, "meta-data")).await.ok_text();
        assert!(text.contains(name), "{mac}: {text}");
    }
}

#[tokio::test]
async fn machine_reads_what_it_is_told_with_its_token_only() {
    let site = site().await;
    let token = token(&site).await.unwrap();
    let yaml = |text: &str| serde_saphyr::from_str::<Value>(text).unwrap();
    for name in [
        "meta-data",
        "user-data",
        "vendor-data",
        "network-config",
        "ignition.json",
        "params.json",
    ] {
        let open = site.get(&format!("/machines/{UUID}/{name}")).await;
        assert_eq!(open.status, 403, "{name}");
        for bad in ["x", "mbt_1_2", &token[..token.len() - 2]] {
            let refused = site.get(&path(bad, name)).await;
            assert_eq!(refused.status, 403, "{name} {bad}");
        }
        let text = site.get(&path(&token, name)).await.ok_text();
        let value = yaml(&text);
        match name {
            "meta-data" => assert_eq!(value, json!({"instance-id": UUID, "local-hostname": "m1"})),
            "user-data" => {
                assert!(text.starts_with("#cloud-config\n"), "{text}");
                let keys = json!([
                    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG admin"
                ]);
                assert_eq!(value["ssh_authorized_keys"], keys);
            }
            "vendor-data" => assert!(text.starts_with("#cloud-config\n"), "{text}"),
            "network-config" => {
                let nic = &value["ethernets"]["card0"];
                assert_eq!(nic["match"]["macaddress"], MAC);
                // It is fetched by that NIC, which cannot be renamed then.
                assert_eq!(nic["set-name"], Value::Null);
            }
            "ignition.json" => assert_eq!(value["ignition"]["version"], "3.3.0"),
            _ => {
                assert_eq!(value["pw"], "hunter2");
                assert_eq!(value["rack"], 7);
            }
        }
    }
    assert_eq!(site.get(&path(&token, "nothing")).await.status, 404);
    let seed = format!("/machines/{UUID}/{SEED}");
    assert_eq!(site.get(&seed).await.status, 403);
    // What a bootenv has of that name comes first, and is for the machine alone as well.
    site.apply(&format!(
        r#"{{"machine": {{"name": "m1", "macs": ["{MAC}"], "uuid": "{UUID}", "bootenv": "told",
            "params": {{"rack": 7}}}}}}"#
    ))
    .await;
    let told = format!("/machines/{UUID}/user-data");
    assert_eq!(site.get(&told).await.status, 403);
    // One for the disk is a file like others, and as open as its template.
    assert_eq!(site.get(&seed).await.ok_text(), "for m1");
}

/// Where `chaos-tests/scripts/metadata-readers.sh` unpacks cloud-init and Ignition.
fn readers() -> PathBuf {
    let cache = match (std::env::var_os("XDG_CACHE_HOME"), std::env::var_os("HOME")) {
        (Some(cache), _) if !cache.is_empty() => PathBuf::from(cache),
        (_, home) => PathBuf::from(home.unwrap()).join(".cache"),
    };
    let dir = cache.join("muster/readers");
    let script = "../chaos-tests/scripts/metadata-readers.sh";
    let unpacked = process::Command::new(script).arg(&dir).status().unwrap();
    assert!(unpacked.success());
    dir.join("bookworm/usr")
}

/// What a program that succeeds writes.
async fn written(mut command: process::Command) -> String {
    let output = tokio::task::spawn_blocking(move || command.output());
    let output = output.await.unwrap().unwrap();
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{said}");
    String::from_utf8(output.stdout).unwrap()
}

/// cloud-init and Ignition themselves; `chaos-tests/scripts/metadata-readers.sh` unpacks them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the lab"]
async fn those_who_read_it_understand_it() {
    let readers = tokio::task::spawn_blocking(readers).await.unwrap();
    let site = site().await;
    let (kind, key) = (ObjectKind::Machine, "m1".to_owned());
    site.propose(Command::Delete { kind, key }).await;
    for object in [
        json!({"bootenv": {"name": "bare", "kernel": "live/vmlinuz",
            "kernel_args": "token={{ machine.token }}"}}),
        json!({"machine": {"name": "m1.lab.example", "macs": [MAC, OTHER], "uuid": UUID,
            "bootenv": "bare", "params": {"ssh_authorized_keys": ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG admin"]}}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    let token = token(&site).await.unwrap();
    let fetch = async |name: &str| {
        let file = site.dir.path().join(name.replace('/', "-"));
        let text = site.get(&path(&token, name)).await.ok_text();
        std::fs::write(&file, text).unwrap();
        file
    };
    let mut cloud_init = process::Command::new("/usr/bin/python3");
    let script = std::path::absolute("tests/boot/support/read_metadata.py").unwrap();
    let url = format!("http://{}{}", site.address, path(&token, ""));
    cloud_init
        .arg(script)
        .arg(fetch("var/lib/cloud/seed/nocloud/network-config").await)
        .env("PYTHONPATH", readers.join("lib/python3/dist-packages"))
        .env(
            "DEBUG_PROC_CMDLINE",
            format!("ro ds=nocloud-net;s={url} quiet"),
        );
    let told: Value = serde_json::from_str(&written(cloud_init).await).unwrap();
    assert_eq!(told["instance"], UUID);
    assert_eq!(told["hostname"], "m1");
    assert_eq!(told["user"]["fqdn"], "m1.lab.example");
    assert_eq!(
        told["user"]["ssh_authorized_keys"],
        json!([
            "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG admin"
        ])
    );
    assert_eq!(told["vendor"], json!({}));
    // What an installer puts on the disk names the NIC that the machine boots from, and no other: one that is
    // missing would stop it.
    assert_eq!(told["names"], json!({MAC: "card0"}));
    let networkd = told["networkd"].as_str().unwrap();
    let expected = format!("[Match]\nMACAddress={MAC}\nName=card0\n\n[Network]\nDHCP=ipv4\n");
    assert!(networkd.contains(&expected), "{networkd}");
    let eni = told["eni"].as_str().unwrap();
    assert!(eni.contains("iface card0 inet dhcp\n"), "{eni}");
    let mut ignition = process::Command::new(readers.join("bin/ignition-validate"));
    ignition.arg(fetch("ignition.json").await);
    assert_eq!(written(ignition).await, "");
}

#[tokio::test]
async fn files_with_secrets_are_for_the_machine() {
    let site = site().await;
    let token = token(&site).await.unwrap();
    for (name, open, private) in [
        ("open", Some("for m1"), "for m1"),
        ("secret", None, "pw hunter2"),
        // It could be rendered for everybody, but not as its author meant it.
        ("instead", None, "pw hunter2"),
        ("maybe", None, "token "),
    ] {
        let answer = site.get(&format!("/machines/{UUID}/{name}")).await;
        match open {
            Some(text) => assert_eq!(answer.ok_text(), text),
            None => assert_eq!(answer.status, 403, "{name}"),
        }
        let text = site.get(&path(&token, name)).await.ok_text();
        assert!(text.starts_with(private), "{text}");
    }
}

#[tokio::test]
async fn token_is_told_to_the_address_of_the_machine_only() {
    let site = site().await;
    assert!(token(&site).await.is_some(), "others give out addresses");
    site.lease("127.0.0.2", MAC).await;
    assert_eq!(token(&site).await, None, "nobody was given it");
    let script = site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    assert!(script.contains("machine.token"), "it says why: {script}");
    site.lease("127.0.0.1", OTHER).await;
    assert_eq!(token(&site).await, None, "somebody else has it");
    for object in [
        json!({"bootenv": {"name": "bare", "kernel": "live/vmlinuz",
            "kernel_args": "token={{ machine.token }}"}}),
        json!({"machine": {"name": "m1", "macs": [MAC, OTHER], "uuid": UUID, "bootenv": "bare"}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    assert!(token(&site).await.is_some(), "it has it by its other card");
}

#[tokio::test]
async fn machine_is_asked_for_from_its_networks_and_with_a_lease_from_nowhere_else() {
    let site = site().await;
    assert!(
        token(&site).await.is_some(),
        "others give out all addresses"
    );
    let far = json!({"subnet": {"name": "far", "cidr": "10.9.0.0/24",
        "pools": ["10.9.0.5-10.9.0.9"]}});
    site.apply(&far.to_string()).await;
    assert_eq!(token(&site).await, None, "a network that nobody told of");
    for mode in ["proxy", "reserved-only", "off"] {
        let near = json!({"subnet": {"name": "near", "cidr": "127.0.0.0/24", "mode": mode}});
        site.apply(&near.to_string()).await;
        assert!(token(&site).await.is_some(), "{mode}: others give them out");
    }
    site.lease_in("10.9.0.5", MAC).await;
    assert_eq!(token(&site).await, None);
}

#[tokio::test]
async fn address_that_is_kept_for_the_machine_is_its_own() {
    let site = site().await;
    site.lease("127.0.0.2", OTHER).await;
    assert_eq!(token(&site).await, None);
    let kept = json!({"reservation": {"address": "127.0.0.1", "machine": UUID}});
    site.apply(&kept.to_string()).await;
    assert!(token(&site).await.is_some());
}

#[tokio::test]
async fn machine_for_which_an_address_is_kept_has_no_other_in_that_network() {
    let site = site().await;
    for subnet in [
        json!({"name": "loopback", "cidr": "127.0.0.0/8", "mode": "reserved-only"}),
        json!({"name": "elsewhere", "cidr": "10.9.0.0/24", "mode": "reserved-only"}),
    ] {
        site.apply(&json!({ "subnet": subnet }).to_string()).await;
    }
    for (kept, told) in [
        ("10.9.0.7", true),
        ("127.0.0.2", false),
        ("127.0.0.1", true),
    ] {
        let kept = json!({"reservation": {"address": kept, "mac": MAC}});
        site.apply(&kept.to_string()).await;
        assert_eq!(token(&site).await.is_some(), told, "{kept}");
    }
    // Where others give out the addresses, what is kept here says nothing.
    site.apply(r#"{"subnet": {"name": "loopback", "cidr": "127.0.0.0/8", "mode": "proxy"}}"#)
        .await;
    let kept = ObjectKind::Reservation;
    let key = "127.0.0.1".to_owned();
    site.propose(Command::Delete { kind: kept, key }).await;
    assert!(token(&site).await.is_some());
}

#[tokio::test]
async fn a_token_reads_nothing_from_the_address_of_another() {
    let site = site().await;
    let token = token(&site).await.unwrap();
    site.lease("127.0.0.2", MAC).await;
    for name in ["params.json", "user-data", SEED, "secret"] {
        assert_eq!(site.get(&path(&token, name)).await.status, 403, "{name}");
    }
    let open = site.get(&format!("/machines/{UUID}/open")).await;
    assert_eq!(open.ok_text(), "for m1");
}

/// The param `network`, with one NIC.
fn network(mac: &str, addresses: &[&str]) -> Value {
    json!({"ethernets": {"lan": {"match": {"macaddress": mac}, "addresses": addresses}}})
}

/// Gives `m1` only these plain params, and returns the status of a request from 127.0.0.1.
async fn status_with(site: &BootTestSite, params: &Value, file: &str) -> u16 {
    let params = serde_json::from_value(params.clone()).unwrap();
    change_machine(site, |machine| machine.params = params).await;
    site.get(file).await.status
}

#[tokio::test]
async fn an_os_reads_from_its_static_address_unless_another_has_leased_that() {
    let site = site().await;
    let file = path(&token(&site).await.unwrap(), "secret");
    site.lease("127.0.0.2", MAC).await;
    let arguments = |line: &str| json!({ "install-kernel-args": line });
    let fixed = arguments("quiet ip=127.0.0.1::127.0.0.9:8::eth0:none");
    for (params, status) in [
        (fixed.clone(), 200),
        (arguments("ip=127.0.0.9::127.0.0.1:8::eth0:none"), 403),
        (arguments("netcfg/get_ipaddress=127.0.0.1"), 200),
        (json!({"install-interface": "lan"}), 403),
    ] {
        assert_eq!(status_with(&site, &params, &file).await, status, "{params}");
    }
    site.lease("127.0.0.1", OTHER).await;
    assert_eq!(status_with(&site, &fixed, &file).await, 403);
    let own_nic = json!({"network": network(OTHER, &[])});
    assert_eq!(status_with(&site, &own_nic, &file).await, 200);
}

/// No request can show this, because the param `network` ignores loopback addresses.
#[tokio::test]
async fn an_os_has_the_addresses_of_its_network_unless_another_has_leased_them() {
    let site = site().await;
    let far =
        json!({"subnet": {"name": "far", "cidr": "10.9.0.0/24", "pools": ["10.9.0.5-10.9.0.9"]}});
    site.apply(&far.to_string()).await;
    site.lease_in("10.9.0.5", OTHER).await;
    let fixed = network(MAC, &["10.9.0.5/24", "10.9.0.20/24"]);
    change_machine(&site, |machine| {
        machine.params.insert("network".to_owned(), fixed);
    })
    .await;
    let now = site.cluster.now();
    for (address, is_own) in [
        ("10.9.0.20", true),
        ("10.9.0.21", false),
        ("10.9.0.5", false),
    ] {
        let found = site.cluster.read(|state| {
            let m1 = state.machine("m1").unwrap();
            addressee::is_of_os(state, m1, address.parse().unwrap(), now)
        });
        assert_eq!(found, is_own, "{address}");
    }
}

#[tokio::test]
async fn an_installer_with_its_own_network_reads_from_the_vlan_of_another_server() {
    let site = site().await;
    let file = path(&token(&site).await.unwrap(), "secret");
    for subnet in [
        json!({"name": "far", "cidr": "10.9.0.0/24", "pools": ["10.9.0.5-10.9.0.9"]}),
        json!({"name": "near", "cidr": "127.0.0.0/24", "mode": "off"}),
    ] {
        site.apply(&json!({ "subnet": subnet }).to_string()).await;
    }
    site.lease_in("10.9.0.5", MAC).await;
    for (params, status) in [
        (json!({}), 403),
        (json!({"install-kernel-args": "nomodeset"}), 403),
        (json!({"install-kernel-args": "ip=br0:dhcp"}), 200),
        (json!({"install-interface": "vlan20"}), 200),
    ] {
        assert_eq!(status_with(&site, &params, &file).await, status, "{params}");
    }
}

#[tokio::test]
async fn token_of_a_boot_tells_nothing_of_an_install() {
    let site = site().await;
    let boot = token(&site).await.unwrap();
    let file = path(&boot, "given");
    for object in [
        json!({"template": {"name": "given", "contents": "{{ machine.token }}"}}),
        json!({"bootenv": {"name": "installer", "kernel": "live/vmlinuz", "installs": true,
            "kernel_args": "token={{ machine.token }}",
            "files": [{"path": "given", "template": "given"}]}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    site.propose(Command::OrderInstall {
        machine: UUID.parse().unwrap(),
        bootenv: "installer".into(),
        attempts: None,
    })
    .await;
    assert_eq!(site.get(&file).await.status, 403, "the install is pending");
    let install = token(&site).await.unwrap();
    assert!(install.starts_with("mmt_"), "{install}");
    assert_eq!(site.get(&file).await.status, 403);
    assert_eq!(site.get(&path(&install, "given")).await.ok_text(), install);
}

/// Changes `m1`, and keeps what `change` leaves alone.
async fn change_machine(site: &BootTestSite, change: impl FnOnce(&mut Machine)) {
    let mut machine = site
        .cluster
        .read(|state| state.machine("m1").unwrap().clone());
    change(&mut machine);
    site.apply(&json!({ "machine": machine }).to_string()).await;
}

#[tokio::test]
async fn token_of_a_boot_ends_with_its_bootenv() {
    let site = site().await;
    let params = path(&token(&site).await.unwrap(), "params.json");
    change_machine(&site, |machine| machine.params.clear()).await;
    assert!(site.get(&params).await.ok_text().contains("hunter2"));
    for bootenv in ["told", "local", "hold", "live"] {
        change_machine(&site, |machine| machine.bootenv = bootenv.to_owned()).await;
        assert_eq!(site.get(&params).await.status, 403, "{bootenv}");
    }
    let params = path(&token(&site).await.unwrap(), "params.json");
    assert!(site.get(&params).await.ok_text().contains("hunter2"));
}

#[tokio::test]
async fn token_that_names_no_bootenv_reads_nothing_for_a_disk_or_an_installer() {
    let site = site().await;
    let installer =
        json!({"bootenv": {"name": "installer", "kernel": "live/vmlinuz", "installs": true}});
    site.apply(&installer.to_string()).await;
    let hours = site.cluster.now().secs_since(Timestamp(0)) / 3600;
    let grant = Grant::Boot(Timestamp(0).plus_secs((hours + 24) * 3600));
    let keyring = site.cluster.keyring().unwrap();
    let token = machine_token::text(&keyring, UUID.parse().unwrap(), grant).unwrap();
    let params = path(&token, "params.json");
    assert!(site.get(&params).await.ok_text().contains("hunter2"));
    change_machine(&site, |machine| machine.bootenv = "local".to_owned()).await;
    assert_eq!(site.get(&params).await.status, 403);
    site.propose(Command::OrderInstall {
        machine: UUID.parse().unwrap(),
        bootenv: "installer".into(),
        attempts: None,
    })
    .await;
    assert_eq!(site.get(&params).await.status, 403);
}

#[tokio::test]
async fn install_waits_for_an_address_of_the_machine() {
    let site = site().await;
    site.apply(
        &json!({"bootenv": {"name": "installer", "kernel": "live/vmlinuz", "installs": true}})
            .to_string(),
    )
    .await;
    site.lease("127.0.0.1", OTHER).await;
    site.propose(Command::OrderInstall {
        machine: UUID.parse().unwrap(),
        bootenv: "installer".into(),
        attempts: None,
    })
    .await;
    let script = site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    assert!(
        script.contains("127.0.0.1 is not an address of this machine"),
        "{script}"
    );
    assert!(script.contains("\nifconf -c dhcp ||\n:wait\n"), "{script}");
    let attempts = |state: &State| state.install(UUID.parse().unwrap()).unwrap().attempt;
    assert_eq!(site.cluster.read(attempts), 0, "none is used up");
}

#[tokio::test]
async fn install_that_may_take_other_disks_waits_before_the_cluster_is_finalized() {
    let site = BootTestSite::on(Cluster::solo_at(9).await, tempfile::tempdir().unwrap()).await;
    site.lab().await;
    let installer =
        json!({"bootenv": {"name": "installer", "kernel": "lab/vmlinuz", "installs": true}});
    site.apply(&installer.to_string()).await;
    let machine = UUID.parse().unwrap();
    let report = json!({"mac": MAC, "address": "127.0.0.1", "agent": "07".repeat(32),
        "hardware": {"disks": [{"name": "sda", "serial": "DATA", "size_mb": 480_000}]}});
    let sighting = serde_json::from_value(report).unwrap();
    let order = Command::OrderInstall {
        machine,
        bootenv: "installer".into(),
        attempts: None,
    };
    for command in [
        DiscoveryCommand::Inventory { machine, sighting }.into(),
        order,
    ] {
        site.propose(command).await.result.unwrap();
    }
    let global =
        json!({"profile": {"name": "global", "params": {"install-disk": {"serial": "DATA"}}}});
    site.apply(&global.to_string()).await;
    let script = site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    assert!(script.contains("the install must be cancelled"), "{script}");
    assert_eq!(
        site.cluster
            .read(|state| state.install(machine).unwrap().attempt),
        0
    );
}

#[tokio::test]
async fn report_with_the_token_of_a_boot_is_kept_and_ends_nothing() {
    let site = site().await;
    let token = token(&site).await.unwrap();
    let reported = site.get(&path(&token, "report?up=1")).await;
    assert_eq!(reported.status, 200);
    assert_eq!(site.report().await.unwrap(), "up=1");
    assert_eq!(site.get(&path("mbt_1_2", "report")).await.status, 403);
}

#[tokio::test]
async fn plain_params_have_no_secrets_if_a_file_is_only_for_https() {
    let site = site().await;
    let token = token(&site).await.unwrap();
    let live = json!({"bootenv": {"name": "live", "kernel": "live/vmlinuz",
        "files": [{"path": "secret", "template": "secret", "https_only": true}]}});
    site.apply(&live.to_string()).await;
    // As 0.8.0 has stored it.
    let plain = json!({"profile": {"name": "global", "params": {"user-data": "#!/bin/hunter2"}}});
    site.apply(&plain.to_string()).await;
    for name in ["params.json", "var/lib/cloud/seed/nocloud/params.json"] {
        let text = site.get(&path(&token, name)).await.ok_text();
        assert!(text.contains("rack") && !text.contains("hunter2"), "{text}");
    }
}

#[tokio::test]
async fn a_lease_under_a_client_identifier_counts_in_scripts_and_metadata() {
    let site = site().await;
    for object in [
        json!({"subnet": {"name": "loopback", "cidr": "127.0.0.0/8", "match": "client-id",
            "pools": ["127.0.0.1-127.0.0.9"], "domain_name": "lab.example"}}),
        json!({"bootenv": {"name": "live", "kernel": "live/vmlinuz",
            "kernel_args": "at={{ machine.address | default(value='none') }} token={{ machine.token }}"}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    let address = std::net::Ipv4Addr::LOCALHOST;
    let client = DhcpClient {
        mac: Some(MAC.parse().unwrap()),
        client_id: Some(Octets(vec![255, 1, 2, 3])),
        boots: true,
        link: vec![address],
        requested: Some(address),
        lease_secs: None,
        hostname: None,
        relay: None,
        traits: Default::default(),
    };
    let bind = Bind {
        client,
        address,
        node: NodeId(1),
        sent: None,
    };
    site.propose(Command::Bind(Box::new(bind)))
        .await
        .result
        .unwrap();

    let script = site.get(&format!("/boot.ipxe?mac={MAC}")).await.ok_text();
    assert!(script.contains("at=127.0.0.1"), "{script}");
    let token = token(&site).await.unwrap();
    let told = site.get(&path(&token, "user-data")).await.ok_text();
    assert!(told.contains("m1.lab.example"), "{told}");
}

#[tokio::test]
async fn the_user_data_of_a_claim_is_served_and_the_keys_become_vendor_data() {
    let site = site().await;
    site.apply(r#"{"machine_pool": {"name": "ci", "allow_unerased_disks": true, "shared_secrets": ["pw"]}}"#)
        .await;
    let keys = site
        .cluster
        .read(|state| state.machine("m1").unwrap().params[MachineClaim::SSH_KEYS].clone());
    let offer = ClaimCommand::Offer {
        pool: "ci".to_owned(),
        machines: vec![UUID.parse().unwrap()],
    };
    site.propose(offer.into()).await.result.unwrap();
    let earlier = token(&site).await.unwrap();
    let keyring = site.cluster.keyring().unwrap();
    let place = MachineClaim::place("db", MachineClaim::USER_DATA);
    let sealed = keyring.seal(Purpose::Params, br##""#!/bin/sh""##, &place);
    let claim = ClaimCommand::Claim(ClaimOrder {
        pool: "ci".to_owned(),
        holder: "db".to_owned(),
        count: 1,
        params: [(MachineClaim::SSH_KEYS.to_owned(), keys)].into(),
        sealed: [(MachineClaim::USER_DATA.to_owned(), sealed.unwrap())].into(),
        ..ClaimOrder::default()
    });
    site.propose(claim.into()).await.result.unwrap();
    assert_eq!(site.get(&path(&earlier, "user-data")).await.status, 403);
    let token = token(&site).await.unwrap();
    assert_eq!(
        site.get(&path(&token, "user-data")).await.ok_text(),
        "#!/bin/sh"
    );
    let own = site.get(&path(&token, "vendor-data")).await.ok_text();
    assert!(own.contains("ssh-ed25519") && own.contains("m1"), "{own}");
}

#[tokio::test]
async fn a_machine_in_a_pool_gets_only_the_secrets_that_the_pool_shares() {
    let site = site().await;
    let keyring = site.cluster.keyring().unwrap();
    let seal = |profile: &str, name: &str, value: &str| {
        let (value, place) = (
            json!(value).to_string(),
            format!("profile {profile} param {name}"),
        );
        keyring
            .seal(Purpose::Params, value.as_bytes(), &place)
            .unwrap()
    };
    let mut m1 = site
        .cluster
        .read(|state| state.machine("m1").unwrap().clone());
    m1.profiles.push("compute".to_owned());
    for object in [
        json!({"machine_pool": {"name": "ci", "allow_unerased_disks": true, "shared_secrets": ["licence"]}}),
        json!({"profile": {"name": "global", "sealed": {
            "root-password-hash": seal("global", "root-password-hash", "site-hash"),
            "install-passphrase": seal("global", "install-passphrase", "site-passphrase"),
            "licence": seal("global", "licence", "for-all"),
        }}}),
        json!({"profile": {"name": "compute",
        "params": {"bios-settings": {"BootMode": "Uefi", "Password": "<secure>"}},
        "sealed": {
            "munge-key": seal("compute", "munge-key", "site-key"),
            "bios-settings Password": seal("compute", "bios-settings Password", "site-bios"),
        }}}),
        json!({"machine": m1}),
        json!({"template": {"name": "secret", "contents": "{{ params | json }}"}}),
    ] {
        site.apply(&object.to_string()).await;
    }
    let offer = ClaimCommand::Offer {
        pool: "ci".to_owned(),
        machines: vec![UUID.parse().unwrap()],
    };
    let claim = ClaimCommand::Claim(ClaimOrder {
        pool: "ci".to_owned(),
        holder: "db".to_owned(),
        count: 1,
        ..ClaimOrder::default()
    });
    let release = ClaimCommand::Release {
        machines: Vec::new(),
        holder: Some("db".to_owned()),
        claim: None,
    };
    let withdraw = ClaimCommand::Withdraw {
        machines: vec![UUID.parse().unwrap()],
    };
    for (command, is_listed) in [
        (offer.clone(), false),
        (withdraw.clone(), true),
        (offer, false),
        (claim, false),
        (release, false),
        // The release has failed, so the holder may still be root on it.
        (withdraw, false),
    ] {
        site.propose(command.into()).await.result.unwrap();
        let token = token(&site).await.unwrap();
        for file in ["params.json", "secret"] {
            let text = site.get(&path(&token, file)).await.ok_text();
            for secret in [
                "site-hash",
                "site-passphrase",
                "site-key",
                "site-bios",
                "hunter2",
            ] {
                assert_eq!(
                    text.contains(secret),
                    is_listed,
                    "{secret} in {file}: {text}"
                );
            }
            assert!(
                text.contains("for-all") && text.contains("Uefi"),
                "{file}: {text}"
            );
        }
    }

    let token = token(&site).await.unwrap();
    let needs_key =
        json!({"template": {"name": "secret", "contents": "{{ params['munge-key'] }}"}});
    site.apply(&needs_key.to_string()).await;
    let refusal = site.get(&path(&token, "secret")).await.text();
    assert!(refusal.contains("shared_secrets"), "{refusal}");
}
