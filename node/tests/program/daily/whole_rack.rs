//! What people read when they install forty machines.

use super::{Operator, REASON, Rack, words};

const INSTALL: &str = "install -l rack=r1 --bootenv os --attempts 1 --wait --yes";

/// The machines `web1` to `web40`.
fn forty() -> Rack {
    let rack = Rack::new();
    let machine = |number| {
        format!(
            "- {{kind: machine, name: web{number}, macs: ['52:54:00:00:01:{number:02}'], labels: {{rack: r1}}}}\n"
        )
    };
    Operator::of(&rack.site.dir).apply(&String::from_iter((3..=40).map(machine)));
    rack
}

/// `web30` and `web31` fail.
fn boot_up_to(rack: &Rack, last: u8) {
    for number in 1..=last {
        rack.boot(
            number,
            if matches!(number, 30 | 31) {
                "failed"
            } else {
                "done"
            },
        );
    }
}

fn failure_line() -> String {
    format!("failed: web30, web31: {REASON}; see `muster machines report NAME`")
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_terminal_gets_the_failures_and_a_summary() {
    let rack = forty();
    let install = rack.start(INSTALL);
    let mut screen = install.shows("and 35 more  requested");
    boot_up_to(&rack, 40);
    screen += &install.shows("2 of 40 installs have not succeeded");
    assert_eq!(install.exit_code(), 6);
    assert!(screen.lines().count() <= 12, "{screen}");
    for part in [
        &format!("web30 failed: {REASON}"),
        "38 installed, 2 failed, 0 unfinished",
        "installed: web1, web2, web3, web4, web5 and 33 more;",
        &failure_line(),
    ] {
        assert!(words(&screen).contains(part), "no {part:?} in {screen}");
    }
}

#[test]
#[ignore = "needs script, for a terminal"]
fn the_counts_are_live_and_ctrl_c_ends_with_the_summary() {
    let rack = forty();
    let mut install = rack
        .desk
        .terminal(&format!("env TERM=xterm muster machines {INSTALL}"));
    install.shows("requested");
    boot_up_to(&rack, 38);
    rack.start_installer(39);
    install.shows("36 installed, 2 failed, 2 unfinished ...");
    install.press("\x03");
    let screen = words(&install.shows("the cluster goes on"));
    assert!(screen.contains(&failure_line()), "{screen}");
    assert!(
        screen.contains("unfinished: web40: it has not booted yet"),
        "{screen}"
    );
    assert_eq!(install.exit_code(), 130);
}

#[test]
#[ignore = "slow"]
fn a_pipe_keeps_the_steps_and_gets_the_same_summary() {
    let rack = forty();
    rack.desk
        .done("machines install -l rack=r1 --bootenv os --attempts 1 --yes");
    let mut command = rack.desk.command(&format!("machines {INSTALL}"));
    let mut install = command
        .stdout(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines =
        std::io::BufRead::lines(std::io::BufReader::new(install.stdout.take().unwrap()))
            .map(Result::unwrap);
    assert!(
        lines.any(|line| line.starts_with("web9 ")),
        "the table has no row for each machine"
    );
    boot_up_to(&rack, 40);
    let text = words(&Vec::from_iter(lines).join("\n"));
    assert_eq!(install.wait().unwrap().code(), Some(6));
    assert_eq!(text.matches("boot script sent").count(), 40, "{text}");
    assert_eq!(text.matches("ssh ops@").count(), 38, "{text}");
    assert!(
        text.contains("38 installed, 2 failed, 0 unfinished") && text.contains(&failure_line()),
        "{text}"
    );
}

#[test]
fn a_timeout_names_the_unfinished_machines() {
    let rack = Rack::new();
    rack.desk
        .done("machines install web1 --bootenv os --attempts 1");
    rack.start_installer(1);
    let text = rack
        .desk
        .command(&format!("machines {INSTALL} --timeout 3s"))
        .output()
        .unwrap();
    assert_eq!(text.status.code(), Some(7));
    let text = words(&String::from_utf8_lossy(&text.stdout));
    for part in [
        "0 installed, 0 failed, 2 unfinished",
        "web1: its installer is running",
        "web2: it has not booted yet",
    ] {
        assert!(text.contains(part), "no {part:?} in {text}");
    }
}

#[test]
#[ignore = "needs script, for a terminal"]
fn one_cause_of_many_refusals_is_printed_once() {
    let rack = forty();
    rack.desk
        .done("machines lock -l rack=r1 --reason audit --yes");
    let screen = rack
        .start("install -l rack=r1 --bootenv os --yes")
        .shows("40 refused");
    assert_eq!(screen.matches("audit").count(), 1, "{screen}");
}

#[test]
fn the_doctor_counts_the_installs_that_are_failed_now() {
    let rack = forty();
    let findings = || {
        let output = rack.desk.command("doctor -o json").output().unwrap();
        let all: Vec<serde_json::Value> = serde_json::from_slice(&output.stdout).unwrap();
        let of_installs = all
            .iter()
            .filter(|it| it["check"] == "machines" || it["check"] == "alerts");
        Vec::from_iter(of_installs.map(|it| it["finding"].as_str().unwrap().to_owned()))
    };
    rack.desk
        .done("machines install -l rack=r1 --bootenv os --attempts 1 --yes");
    (1..=12).for_each(|number| rack.boot(number, "failed"));
    assert_eq!(
        findings(),
        [format!(
            "12 installs have failed: {REASON} (web1, web2, web3, web4, web5 and 7 more)"
        )]
    );

    rack.desk
        .done("machines install --where status=failed --bootenv os --reinstall --yes");
    (1..=11).for_each(|number| rack.boot(number, "done"));
    rack.boot(12, "failed");
    assert_eq!(
        findings(),
        [format!(
            "the install of machine `web12` has failed: {REASON}"
        )]
    );
}

#[test]
fn a_remark_on_many_objects_of_a_file_is_printed_once() {
    let rack = Rack::new();
    for number in [3, 4] {
        rack.desk.done(&format!(
            "machines add db{number} --mac 52:54:00:00:02:0{number}"
        ));
    }
    let file = "- {kind: machine, name: db3, description: a}\n- {kind: machine, name: db4, description: b}\n";
    std::fs::write(rack.desk.path("more.yaml"), file).unwrap();
    let told = rack.desk.check("apply -f more.yaml", 0, "db3, db4: ");
    assert_eq!(told.matches("does not name").count(), 1, "{told}");
}
