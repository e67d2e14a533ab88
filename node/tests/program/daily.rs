//! The views and the commands that operators use every day. curl plays the installers.

mod disk_consent;
mod faults;
mod kept_disks;
mod os_inputs;
mod whole_rack;

use std::fs;

use serde_json::Value;

use crate::process::workstation::{Terminal, Workstation, WorkstationSite, until};
use crate::process::{Operator, said};

const SITE: &str = "
- {kind: bootenv, name: os, installs: true, kernel: kernel, kernel_args: 'url={{ machine.url }} token={{ machine.token }}'}
- {kind: bootenv, name: live, kernel: kernel}
- {kind: profile, name: global, params: {admin-user: ops}}
- {kind: machine, name: web1, macs: ['52:54:00:00:01:01'], labels: {rack: r1}}
- {kind: machine, name: web2, macs: ['52:54:00:00:01:02'], labels: {rack: r1}}
";

/// Its release erases nothing, so an offered machine without known data is free at once.
const POOL: &str = "
- {kind: workflow, name: ask, steps: [{approve: Clean}]}
- {kind: pool, name: ci, release_workflow: ask, allow_unerased_disks: true}
";

const REASON: &str =
    "2 disks found, and neither of them is named by a param of this machine; set install-disk";

struct Rack {
    desk: Workstation,
    site: WorkstationSite,
}

impl Rack {
    fn new() -> Self {
        let desk = Workstation::new();
        let site = desk.site("lab");
        desk.done(&site.login);
        fs::write(desk.path("kernel"), "kernel").unwrap();
        desk.done("artifacts upload kernel --path kernel");
        Operator::of(&site.dir).apply(SITE);
        Self { desk, site }
    }

    fn with_pool(self) -> Self {
        Operator::of(&self.site.dir).apply(POOL);
        self
    }

    fn curl(&self, arguments: &[&str]) -> Result<String, String> {
        let output = self
            .desk
            .program("curl")
            .arg("-fsS")
            .args(arguments)
            .output()
            .unwrap();
        if output.status.success() {
            Ok(said(&output))
        } else {
            Err(format!("{output:?}"))
        }
    }

    /// The machine `webNUMBER` boots its installer.
    fn start_installer(&self, number: u8) -> Installer<'_> {
        let port = &self.site.record["boot_port"];
        let url = format!("http://127.0.0.1:{port}/boot.ipxe?mac=52:54:00:00:01:{number:02}");
        let script = self.curl(&[&url]).unwrap();
        let argument = |name| {
            script
                .split_whitespace()
                .find_map(|word| word.strip_prefix(name))
                .expect(&script)
        };
        Installer {
            rack: self,
            url: argument("url=").to_owned(),
            token: argument("token=").to_owned(),
        }
    }

    /// The same, and the installer reports `done` or `failed`.
    fn boot(&self, number: u8, status: &str) {
        self.start_installer(number)
            .post(&format!("report?status={status}"), REASON)
            .unwrap();
    }

    fn start(&self, line: &str) -> Terminal {
        self.desk.terminal(&format!("muster machines {line}"))
    }

    fn json(&self, line: &str) -> Value {
        let output = self
            .desk
            .command(&format!("machines {line} -o json"))
            .output()
            .unwrap();
        serde_json::from_slice(&output.stdout).expect(line)
    }

    fn names(&self, condition: &str) -> String {
        self.desk
            .done(&format!("machines list -o name --where {condition}"))
    }
}

/// What the kernel arguments of an installer tell it.
struct Installer<'a> {
    rack: &'a Rack,
    url: String,
    token: String,
}

impl Installer<'_> {
    fn post(&self, path: &str, body: &str) -> Result<String, String> {
        self.rack.curl(&[
            "--data-raw",
            body,
            &format!("{}/t/{}/{path}", self.url, self.token),
        ])
    }

    fn get(&self, path: &str) -> String {
        self.rack
            .curl(&[&format!("{}/t/{}/{path}", self.url, self.token)])
            .unwrap()
    }
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "needs script, for a terminal"]
fn one_command_adds_a_machine_and_ends_with_its_ssh_command() {
    let rack = Rack::new();
    let line = "install web3 --mac 52:54:00:00:01:03 --bootenv os --wait";
    rack.desk.check(
        &format!("machines {line} --timeout 3s"),
        7,
        "install of os requested",
    );
    let resumed = rack.start(line);
    resumed.shows("this install was requested");
    rack.boot(3, "done");
    for part in ["boot script sent: os, attempt 1", "installed", "ssh ops@"] {
        resumed.shows(part);
    }
    assert_eq!(resumed.exit_code(), 0);

    rack.desk
        .check(&format!("machines {line}"), 0, "add --reinstall");
    let mut again = rack.start("install web3 --bootenv os");
    assert!(again.shows("[y/N]").contains("loses its OS: web3"));
    again.press("n\n");
    assert_eq!(again.exit_code(), 1);
    assert_eq!(rack.names("status=installed"), "web3\n");
}

#[test]
#[ignore = "needs script, for a terminal"]
fn the_reason_of_a_failed_install_is_in_every_view() {
    let rack = Rack::new();
    let install = rack.start("install -l rack=r1 --bootenv os --attempts 1 --wait --yes");
    install.shows("web2  requested");
    rack.boot(1, "done");
    rack.boot(2, "failed");
    install.shows(REASON);
    install.shows("# web1");
    assert_eq!(install.exit_code(), 6);

    let wait = rack.start("wait web2 --for status=pending");
    wait.shows(&format!("web2: failed (os: {REASON}); still waiting"));
    for view in ["list", "describe web2", "timeline web2", "boots"] {
        rack.desk.check(&format!("machines {view}"), 0, REASON);
        let narrow = rack.desk.terminal(&format!(
            "sh -c 'stty cols 100; muster machines {view}; echo END'"
        ));
        let screen = narrow.shows("END");
        assert!(screen.contains("install-disk"), "{screen}");
        assert!(
            screen.lines().all(|line| line.chars().count() <= 100),
            "{screen}"
        );
    }
    rack.desk
        .done("machines install web2 --bootenv os --reinstall");
    assert_eq!(wait.exit_code(), 0);
}

#[test]
fn people_get_statuses_and_programs_the_released_columns() {
    let rack = Rack::new();
    let desk = &rack.desk;
    desk.done("machines install web1 --bootenv os");
    desk.done("machines lock web2 --reason database");
    let rows = "web1 pending - - - - - gets os web2 unknown - - - - - locked";
    assert_eq!(
        words(&desk.done("machines list -l rack=r1")),
        format!("NAME STATUS OS POWER HEALTH ADDRESS SEEN NOTES {rows}")
    );
    assert_eq!(
        words(&desk.done("machines list -l rack=r1 --no-headers")),
        rows
    );
    desk.check("machines list -o wide", 0, "52:54:00:00:01:02");
    desk.check(
        "machines list -o csv",
        0,
        "name,address,macs,bootenv,phase,locked,last_seen,available,in_use\n",
    );
    desk.check(
        "machines timeline web1 -o csv",
        0,
        "at,node,fact,boots,attempt,address,name,path,phase,why,times,download.received,download.size,download.bytes_per_sec,download.peer\n",
    );
    let text = words(&desk.done("machines describe web1 web2"));
    for part in [
        "Status: pending (os, at its next network boot)",
        "it has no BMC",
        "ago; database",
        "Labels: rack=r1",
    ] {
        assert!(text.contains(part), "no {part:?} in {text}");
    }
}

#[test]
fn writes_take_several_names_or_a_selector() {
    let rack = Rack::new().with_pool();
    for machines in ["web1 web2 52:54:00:00:01:02", "-l rack=r1 --yes"] {
        for (command, condition, expected) in [
            ("install --bootenv os", "status=pending", "web1\nweb2\n"),
            ("cancel", "status=pending", ""),
            ("lock", "locked", "web1\nweb2\n"),
            ("unlock", "locked", ""),
            ("boot --bootenv live", "bootenv=live", "web1\nweb2\n"),
            ("patch -p {\"bootenv\":\"local\"}", "bootenv=live", ""),
            ("offer --pool ci", "claim", "web1\nweb2\n"),
            ("withdraw", "claim", ""),
        ] {
            rack.desk.done(&format!("machines {command} {machines}"));
            assert_eq!(rack.names(condition), expected, "{command} {machines}");
        }
    }
}

#[test]
fn a_typo_a_dry_run_and_an_unconfirmed_selector_write_nothing() {
    let Rack { desk, site: _site } = Rack::new();
    let before = desk.done("export");
    desk.check("machines install web1 wbe2 --bootenv image", 3, "wbe2");
    desk.check("machines install wbe2 --bootenv image", 3, "--mac");
    desk.check("machines delete web1 wbe2", 3, "wbe2");
    desk.check("machines boot -l rack=r1 --bootenv live", 2, "--yes");
    desk.check(
        "machines install web1 web2 --bootenv os --dry-run",
        0,
        "would be requested",
    );
    assert_eq!(desk.done("export"), before);
}

#[test]
fn a_selector_without_a_match_releases_no_machine_of_its_holder() {
    let rack = Rack::new().with_pool();
    rack.desk.done("machines offer web1 web2 --pool ci");
    rack.desk
        .done("machines claim --pool ci --holder db --count 2");
    for command in ["release", "rebuild --bootenv os"] {
        rack.desk.check(
            &format!("machines {command} --holder db -l rack=r2 --yes"),
            3,
            "no machine matches",
        );
    }
    rack.desk.check("machines release -l rack=r1", 2, "--yes");
    assert_eq!(
        rack.json("release --where name=web2 --yes")[0]["machine"],
        "web2"
    );
    assert_eq!(rack.names("claim.phase=held"), "web1\n");
}

#[test]
fn one_name_gives_an_object_and_anything_else_a_list() {
    let rack = Rack::new();
    for command in ["get", "describe", "wait --for exists"] {
        assert_eq!(rack.json(&format!("{command} web1"))["name"], "web1");
        assert_eq!(
            rack.json(&format!("{command} web1 web2"))[1]["name"],
            "web2"
        );
        assert_eq!(
            rack.json(&format!("{command} --where name=web1"))[0]["name"],
            "web1"
        );
    }
    assert_eq!(rack.json("params web1")[0].get("machine"), None);
    assert_eq!(rack.json("params -l rack=r1")[1]["machine"], "web2");
}

#[test]
fn a_wait_that_times_out_hides_neither_a_refusal_nor_a_typo() {
    let rack = Rack::new();
    rack.desk.done("machines lock web1");
    assert_eq!(
        rack.json("install web1 web2 --bootenv os --wait --timeout 2s")[0]["outcome"],
        "refused"
    );
    rack.desk
        .check("machines wait web1 wbe2 --for status=installed", 3, "wbe2");
    let late = rack.desk.check(
        "machines wait -l rack=r1 --for status=installed --timeout 2s",
        7,
        "`web1`",
    );
    assert!(late.contains("in time: pending (os, "), "{late}");
    rack.desk.done("machines wait -l rack=r2 --for deleted");
}

#[test]
fn label_takes_its_names_before_its_labels() {
    let rack = Rack::new();
    for (arguments, code, text) in [
        ("web1 web2", 2, "NAME=VALUE"),
        ("web1 row=a web2", 2, "NAME=VALUE"),
        ("web1 row=a -l rack --yes", 2, "NAME=VALUE"),
        ("web1 gpu row=a", 3, "gpu"),
    ] {
        rack.desk
            .check(&format!("machines label {arguments}"), code, text);
    }
    assert_eq!(rack.names("labels.row"), "");
    rack.desk.done("machines label web1 web2 rack- row=a");
    assert_eq!(rack.names("labels.row=a"), "web1\nweb2\n");
    assert_eq!(rack.names("labels.rack=r1"), "");
}

#[test]
fn each_enrolled_machine_gets_its_own_command() {
    let rack = Rack::new();
    let desk = &rack.desk;
    desk.done("artifacts upload kernel --path muster/agent-x86_64");
    desk.check("machines enroll -l rack=r1", 2, "--yes");
    desk.check("machines enroll web1 web2", 0, "# web2\n");
    let invited = rack.json("enroll -l rack=r1 --yes");
    assert_eq!(invited[1]["machine"], "web2");
    assert_ne!(invited[0]["command"], invited[1]["command"]);
    assert!(rack.json("enroll web1")["command"].is_string());
}

#[test]
fn secrets_takes_a_selector_in_place_of_its_machine() {
    let rack = Rack::new();
    Operator::of(&rack.site.dir).apply(
        "
- {kind: param, name: key, secure: true}
- {kind: param, name: pin, secure: true}
- {kind: profile, name: global, params: {key: grey-crane, pin: green-heron}}
",
    );
    assert_eq!(rack.json("secrets -l rack=r1")[3]["machine"], "web2");
    let pins = rack.json("secrets -l rack=r1 pin");
    assert_eq!(pins[1]["machine"], "web2");
    assert_eq!(pins[1]["value"], "green-heron");
    rack.desk
        .check("machines secrets web1 pin -l rack=r1", 2, "cannot be used");
}

#[test]
fn the_views_say_what_holds_a_machine_up() {
    let rack = Rack::new();
    rack.desk.done("machines boot web1 --bootenv hold");
    assert_eq!(rack.names("status_flag=waiting"), "web1\n");
    for view in ["machines list", "machines describe web1"] {
        rack.desk.check(view, 0, "waiting to boot");
    }
}

#[test]
fn an_install_that_a_broken_file_holds_up_is_shown_as_on_hold() {
    let rack = Rack::new();
    Operator::of(&rack.site.dir).apply(
        "
- {kind: template, name: rack, contents: '{{ machine.labels.rack }}'}
- {kind: bootenv, name: racked, installs: true, kernel: kernel, files: [{path: rack, template: rack}]}
",
    );
    rack.desk.done("machines install web1 --bootenv racked");
    rack.desk.done("machines label web1 rack-");
    let port = &rack.site.record["boot_port"];
    let url = format!("http://127.0.0.1:{port}/boot.ipxe?mac=52:54:00:00:01:01");
    let script = rack.desk.program("curl").args(["-fsS", &url]).output();
    assert!(script.unwrap().status.success());
    until("the machine waits", || {
        rack.names("status_flag=waiting") == "web1\n"
    });
    for view in ["machines list", "machines describe web1"] {
        rack.desk
            .check(view, 0, "on hold: see `muster boot explain`");
    }
    rack.desk.check("boot explain web1", 0, "labels.rack");
}

#[test]
fn a_drill_that_cannot_work_is_refused_before_it_asks_or_measures() {
    let rack = Rack::new();
    for (drill, code, reason) in [
        ("node-loss --node nowhere", 3, "nowhere"),
        ("node-loss --node 1", 4, "needs 3 voters"),
        ("leader-kill", 4, "needs 3 voters"),
    ] {
        rack.desk
            .check(&format!("cluster drill {drill}"), code, reason);
    }
}
