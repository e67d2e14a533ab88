//! What an operator does with a discovered machine, and what this machine gets before. curl plays its agent.

use std::fs;
use std::net::UdpSocket;

use serde_json::{Value, json};

use crate::process::Operator;
use crate::process::workstation::{Workstation, WorkstationSite};

const MAC: &str = "52:54:00:00:00:57";
const SECRET: &str = "seven-green-herons";

/// Another DHCP server gives out the addresses on loopback, so a report from there needs no lease.
const OBJECTS: &str = "
- {kind: subnet, name: lo, cidr: 127.0.0.0/24, mode: proxy, discovery: true}
- {kind: param, name: pin, secure: true}
- {kind: profile, name: global, params: {pin: seven-green-herons}}
- {kind: bootenv, name: installer, kernel: kernel, installs: true, kernel_args: 'model={{ machine.hardware.model }}'}
";

fn site() -> (Workstation, WorkstationSite) {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&site.login);
    fs::write(desk.path("kernel"), "kernel").unwrap();
    desk.done("artifacts upload kernel --path kernel");
    Operator::of(&site.dir).apply(OBJECTS);
    (desk, site)
}

fn curl(desk: &Workstation, arguments: &[&str]) -> String {
    let output = desk
        .program("curl")
        .args(["-sS", "--cacert", "lab/ca.pem"])
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Reports a machine with two disks and a hostile model. Returns the reply.
fn report(desk: &Workstation, site: &WorkstationSite) -> Value {
    let disk =
        |name, serial| json!({"name": name, "size_mb": 960_000, "serial": serial, "blank": true});
    let hardware = json!({"serial": "7XK2Q53", "model": "R1\u{1b}[2J$(reboot)", "memory_gb": 512,
        "disks": [disk("sda", "S4EVNX0A"), disk("sdb", "S4EVNX0B")], "cards": [{"mac": MAC}]});
    let report = json!({"mac": MAC, "secret": "any", "hardware": hardware}).to_string();
    let url = format!("{}/agent/v1/report", site.url);
    serde_json::from_str(&curl(desk, &["-d", &report, &url])).unwrap()
}

fn script(desk: &Workstation, site: &WorkstationSite) -> String {
    curl(
        desk,
        &[&format!(
            "http://127.0.0.1:{}/boot.ipxe?mac={MAC}",
            site.record["boot_port"]
        )],
    )
}

#[test]
fn a_machine_is_accepted_and_its_order_names_the_disk() {
    let (desk, site) = site();
    report(&desk, &site);
    let listed = desk.check("machines discovered", 0, "no rule matches it");
    assert!(!listed.contains('\u{1b}'), "{listed}");
    desk.check("machines accept 7XK2Q54", 3, "7XK2Q54");
    desk.done("machines accept 7xk2q53 --name web1");
    assert_eq!(report(&desk, &site)["restart"], false);
    desk.check("machines hardware web1", 0, "S4EVNX0B");
    desk.check(
        "machines list --where hardware.memory_gb>=512 --fields name",
        0,
        "web1",
    );

    let choose = |serial| {
        desk.done(&format!(
            r#"machines patch web1 -p {{"params":{{"install-disk":{{"serial":"{serial}"}}}}}}"#
        ))
    };
    choose("S4EVNX0C");
    let refused = desk
        .command("machines install web1 --bootenv installer")
        .output()
        .unwrap();
    let why = String::from_utf8_lossy(&refused.stderr);
    assert!(
        !refused.status.success() && why.contains("install-disk"),
        "{refused:?}"
    );
    choose("S4EVNX0B");
    let ordered = desk.check("machines install web1 --bootenv installer", 0, "sdb");
    assert!(!ordered.contains("sda"), "{ordered}");
    assert_eq!(report(&desk, &site)["restart"], true);
    let script = script(&desk, &site);
    assert!(script.contains("model=R1__2J__reboot_"), "{script}");
}

#[test]
fn a_storage_layout_is_shown_on_the_discovered_disks() {
    let (desk, site) = site();
    report(&desk, &site);
    desk.done("machines accept 7xk2q53 --name web1");
    desk.done("content install common");
    let set = |layout: &str| {
        fs::write(desk.path("layout.yaml"), layout).unwrap();
        "params set install-storage -f layout.yaml --machine web1"
    };
    desk.done(set("
- {disks: {serial: S4EVNX0A}, lvm: true, volumes: [{mount: /, size: 30G}, {mount: /var, size: 50%, fs: xfs}]}
- {disks: {serial: S4EVNX0B}, keep: true, volumes: [{mount: /data}]}"));
    let shown = desk.done("machines storage web1");
    let rows: Vec<String> = shown
        .lines()
        .map(|row| row.split_whitespace().collect::<Vec<_>>().join(" "))
        .collect();
    assert_eq!(
        rows[1..],
        [
            "sda disk 894.1G ERASED serial S4EVNX0A",
            "├─sda1 part 4M",
            "├─sda2 part 600M vfat /boot/efi",
            "├─sda3 part 2G ext4 /boot",
            "└─sda4 part 891.5G",
            "├─root lvm 30G ext4 /",
            "└─var lvm 445.7G xfs /var",
            "sdb disk 894.1G kept serial S4EVNX0B, no data found in the last two hours",
            "└─sdb1 part 894.1G ext4 /data",
        ]
    );

    desk.done(set(
        "- {disks: {size: 960GB}, count: 2, raid: 1, volumes: [{mount: /, size: 2T}]}",
    ));
    desk.check(
        "machines storage web1",
        0,
        "sda has 915527 MiB, but the volumes need",
    );
    let refused = desk
        .command(set("- {volumes: [{mount: /}, {mount: /var}]}"))
        .output()
        .unwrap();
    assert!(
        String::from_utf8_lossy(&refused.stderr).contains("only one volume can take the rest"),
        "{refused:?}"
    );
}

#[test]
fn a_stranger_gets_no_secure_param() {
    let (desk, site) = site();
    let arguments = "all={{ params | json }}";
    Operator::of(&site.dir).apply(&format!(
        "{{kind: bootenv, name: discovery, kernel: kernel, kernel_args: '{arguments}'}}"
    ));
    report(&desk, &site);
    let script = script(&desk, &site);
    assert!(
        script.contains("all=") && !script.contains(SECRET),
        "{script}"
    );
    desk.done(&format!("machines ignore {MAC}"));
    assert_eq!(report(&desk, &site)["restart"], true);
}

#[test]
fn a_report_that_is_too_large_is_told_the_limit() {
    let (desk, site) = site();
    // The sockets cannot hold this much, so curl is still sending when the node has seen enough.
    let report = json!({"mac": MAC, "hardware": {"model": "x".repeat(12 << 20)}});
    fs::write(desk.path("report"), report.to_string()).unwrap();
    let url = format!("{}/agent/v1/report", site.url);
    let answer = curl(
        &desk,
        &[
            "-d",
            "@report",
            "-H",
            "Expect:",
            "-w",
            "%{http_code} of %{size_upload}",
            &url,
        ],
    );
    assert!(
        answer.contains("at most 131072 bytes")
            && answer.ends_with(&format!("413 of {}", report.to_string().len())),
        "{answer}"
    );
}

#[test]
fn the_marks_of_a_deleted_machine_are_counted_and_forgotten() {
    let (desk, site) = site();
    report(&desk, &site);
    desk.done("machines accept 7xk2q53 --name web1");
    desk.done("machines delete web1 --yes");
    report(&desk, &site);
    desk.check("machines marks", 0, "web1");
    desk.check(
        "machines forget-marks web2 --yes",
        3,
        "no former MAC or serial matches",
    );
    desk.check(
        "machines forget-marks web1 --removed-by bob --yes",
        3,
        "no former MAC or serial matches",
    );
    desk.check("machines forget-marks web1", 2, "--yes");
    desk.check("machines forget-marks web1 --dry-run", 0, MAC);
    desk.check("machines discovered", 0, "has known it as `web1`");
    desk.check("machines forget-marks web1 --yes", 0, "forgotten: 4");
    desk.check("machines discovered", 0, "no rule matches it");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_terminal_is_asked_before_a_machine_is_switched_off() {
    let (desk, _site) = site();
    // Nobody listens on a port that was just free, so the state of the machine is not known.
    let address = UdpSocket::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let set = format!(
        "machines bmc set lab-1 --address ipmi://{address} --user root --password-file password"
    );
    desk.check(&set, 0, "cannot be used yet");
    let mut terminal = desk.terminal("muster machines power off lab-1");
    terminal.shows("lab-1 may be on");
    terminal.press("n\n");
    assert_ne!(terminal.exit_code(), 0);
    let status = desk.done("machines power status lab-1 --cached -o json");
    assert!(!status.contains("ordered_at"), "{status}");
}

#[test]
fn accept_takes_several_machines_unless_it_gives_a_name() {
    let (desk, site) = site();
    report(&desk, &site);
    let accept = "machines accept 7XK2Q54 7XK2Q53";
    desk.check(&format!("{accept} --name web1"), 2, "for one machine");
    desk.check(&format!("{accept} --dry-run"), 6, "1 would be done");
    desk.check(accept, 6, "1 done, 0 unchanged, 1 refused");
    desk.done(&format!("machines get {MAC}"));
}
