//! The commands of a new user. The nodes serve DHCP on no interface, so they probe none.

use std::fs;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::process::workstation::{Workstation, WorkstationSite, until};
use crate::process::{Operator, said};

const MAC: &str = "52:54:00:00:00:51";

fn logged_in() -> (Workstation, WorkstationSite) {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&site.login);
    (desk, site)
}

fn read(desk: &Workstation, line: &str) -> Value {
    serde_json::from_str(&desk.done(&format!("{line} -o json"))).unwrap()
}

fn closed_pipe() -> Stdio {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    writer.into()
}

#[test]
fn a_machine_is_added_and_renamed_without_a_file() {
    let (desk, _site) = logged_in();
    desk.check("machines add web1", 2, "--mac");
    let add = format!("machines add web1 --mac {MAC} --label rack=r1");
    desk.done(&format!("{add} --dry-run"));
    desk.check(&add, 0, "muster machines install web1");
    desk.check(&add, 4, "web1");
    let added = read(&desk, "machines get web1");
    assert_eq!(added["macs"], json!([MAC]));
    assert_eq!(added["labels"], json!({"rack": "r1"}));

    desk.check("machines rename web1 lab-1", 4, "lab-1");
    desk.done("machines rename web1 web2 --dry-run");
    desk.check("machines rename web1 web2", 0, "web1 is renamed to web2");
    assert_eq!(read(&desk, "machines get web2")["uuid"], added["uuid"]);
}

#[test]
fn status_names_the_console_and_the_next_command() {
    let (desk, site) = logged_in();
    let text = desk.done("status");
    for part in [
        "1 of 1 healthy",
        site.url.as_str(),
        "1 (1 unknown)",
        "muster init",
    ] {
        assert!(text.contains(part), "no {part:?} in {text}");
    }
    Operator::of(&site.dir).apply("{kind: subnet, name: office, cidr: 192.0.2.0/24, mode: proxy}");
    desk.check("status", 0, "office (192.0.2.0/24, proxy)");

    // The advice works as it is written.
    let key =
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana";
    fs::write(desk.path("KEY.pub"), key).unwrap();
    let status = read(&desk, "status");
    let next = status["next"].as_str().unwrap();
    assert!(next.starts_with("muster params set "), "{next}");
    desk.done(next.trim_start_matches("muster "));
    assert_eq!(
        read(&desk, "status")["next"],
        "muster media add image --root"
    );
}

#[test]
fn boot_explain_answers_in_its_first_line() {
    let (desk, _site) = logged_in();
    for (machine, answer) in [
        ("lab-1", "lab-1 boots from its disk"),
        (MAC, "waits, because no machine owns"),
    ] {
        let line = format!("boot explain {machine}");
        let text = desk.done(&line);
        assert!(text.lines().next().unwrap().contains(answer), "{text}");
        let plan = read(&desk, &line);
        assert!(plan["summary"].as_str().unwrap().contains(answer), "{plan}");
    }
}

#[test]
fn a_guessed_command_names_the_right_one() {
    let desk = Workstation::new();
    for (guess, right) in [
        ("power", "muster machines power"),
        ("deploy", "muster machines install"),
        ("hosts", "muster machines list"),
        ("import rack.csv", "muster machines import rack.csv"),
        ("machines show m1", "muster machines describe"),
        ("setup", "muster init"),
    ] {
        desk.check(guess, 2, right);
    }
}

#[test]
fn a_closed_pipe_causes_no_panic() {
    let (desk, _site) = logged_in();
    for line in [
        "--help",
        "completion bash",
        "explain subnet",
        "status",
        "machines list",
        "boot explain lab-1",
    ] {
        let output = desk.command(line).stdout(closed_pipe()).output().unwrap();
        assert_eq!(said(&output), "", "{line}");
    }
    for line in ["machines get nobody", "deploy"] {
        let open = desk.command(line).output().unwrap();
        let closed = desk.command(line).stderr(closed_pipe()).output().unwrap();
        assert_eq!(closed.status, open.status, "{line}");
    }
}

#[test]
fn the_first_start_logs_the_url_of_the_console() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    until("the URL in the log", || {
        let log = fs::read_to_string(site.dir.with_extension("log")).unwrap();
        log.lines()
            .any(|line| line.contains(&site.url) && line.contains("muster init"))
    });
}

#[test]
fn the_short_help_fits_one_screen_and_names_every_command() {
    let desk = Workstation::new();
    let (short, long) = (desk.done("-h"), desk.done("--help"));
    assert!(
        short.lines().count() < 40 && short.lines().all(|line| line.len() <= 80),
        "{short}"
    );
    assert!(short.contains("machines install NAME") && long.contains("machines install NAME"));
    let commands = muster_cli::test_support::help::groups()
        .into_iter()
        .flat_map(|(_, names)| names);
    for command in commands {
        assert!(
            short.split_whitespace().any(|word| word == command),
            "no {command} in {short}"
        );
    }
}

#[test]
fn plain_http_at_the_console_is_told_to_use_https() {
    let (desk, site) = logged_in();
    let plain = desk
        .program("curl")
        .args(["-sS", &site.url.replace("https:", "http:")])
        .output()
        .unwrap();
    assert!(said(&plain).contains("https://127.0.0.1:"), "{plain:?}");
}
