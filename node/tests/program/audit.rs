//! `muster audit`.

use std::fs;

use jiff::civil::Weekday;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use serde_json::Value;

use crate::process::workstation::{Workstation, until};
use crate::process::{Operator, said, serve, started};

fn json(operator: &Operator<'_>, arguments: &[&str]) -> Value {
    let output = operator.run(arguments);
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", said(&output)))
}

#[test]
fn a_list_is_readable_and_no_text_reaches_the_terminal_as_a_command() {
    let desk = Workstation::new();
    let site = desk.site("a");
    let long = "the same words again and again ".repeat(5);
    for (rack, motd) in [("r1", "old"), ("r2", r"new\e[2J\n\u202e")] {
        Operator::of(&site.dir).apply(&format!(
            "{{kind: machine, name: web1, macs: ['52:54:00:00:00:02'], labels: {{rack: {rack}}}, params: {{motd: \"{long}{motd}\"}}}}"
        ));
    }
    let text = desk.done("--data-dir a audit list --kind machines --key web1 --since 2d");
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines.len() == 3 && lines[1].contains("created"), "{text}");
    assert!(
        lines[2].contains("labels.rack: r1 -> r2; params.motd: …and again old -> …and again new"),
        "{text}"
    );
    assert!(!text.contains(['\u{1b}', '\u{202e}']), "{text:?}");
    let newest = desk.check(
        "--data-dir a audit list --key web1 --limit 1",
        0,
        "there are older entries",
    );
    assert!(newest.contains("updated"), "{newest}");
    desk.check("--data-dir a audit list --kind user", 0, "password changed");
}

#[test]
fn times_are_read_as_people_type_them() {
    let desk = Workstation::new();
    let site = desk.site("a");
    let operator = Operator::of(&site.dir);
    let berlin = "CET-1CEST,M3.5.0,M10.5.0/3";
    let ask = |text: &str| {
        operator
            .command(&["audit", "list", "--since", text])
            .env("TZ", berlin)
            .output()
            .unwrap()
    };
    // The record says what was asked for.
    let read = |text: &str| {
        let output = ask(text);
        assert!(output.status.success(), "{text}: {}", said(&output));
        let newest = json(
            &operator,
            &["audit", "list", "--kind", "audit", "--limit", "1"],
        );
        let time: Timestamp = newest[0]["detail"]
            .as_str()
            .unwrap()
            .split('"')
            .nth(1)
            .unwrap()
            .parse()
            .unwrap();
        time.to_zoned_datetime(TimeZone::posix(berlin).unwrap())
    };
    for text in [
        "2025-07-22 03:14",
        "2025-07-22T03:14:00",
        "2025/7/22 3:14 AM",
        "22.07.2025, 03:14",
        "July 22, 2025 at 3:14",
        "Tue Jul 22 01:14:00 UTC 2025",
        "Tue, 22 Jul 2025 01:14:00 GMT",
        "2025-07-21 20:14:00 -0500",
        "2025-07-22T01:14:00.000Z",
        "@1753146840",
    ] {
        assert_eq!(
            read(text).timestamp().to_string(),
            "2025-07-22T01:14:00Z",
            "{text}"
        );
    }
    for text in ["last tuesday 03:14", "03:14 last Tuesday", "tue 3:14"] {
        let time = read(text);
        assert_eq!(
            (time.weekday(), time.hour(), time.minute()),
            (Weekday::Tuesday, 3, 14),
            "{text}"
        );
    }
    for (text, least, most) in [
        ("2d", 47, 50),
        ("-90m", 1, 2),
        ("1 week ago", 167, 170),
        ("23:59:59", 0, 26),
        ("yesterday 3pm", 8, 35),
        ("last fri", 23, 194),
        ("Dec 31 00:00", 0, 8790),
    ] {
        let (time, now) = (read(text).timestamp(), Timestamp::now());
        assert!(
            (now - i64::hours(most)..=now - i64::hours(least)).contains(&time),
            "{text}: {time}"
        );
    }
    for (text, why) in [
        ("03/04/2025", "which number is the month"),
        ("2", "no unit"),
        ("2025-02-30", "not a time"),
        ("", "not a time"),
        ("22.07.25", "not a time"),
    ] {
        let output = ask(text);
        assert!(
            output.status.code() == Some(2) && said(&output).contains(why),
            "{text}: {}",
            said(&output)
        );
    }
}

#[test]
fn sealed_entries_outlast_the_removal_of_garbage_and_a_restore() {
    let desk = Workstation::new();
    let mut site = desk.site("a");
    let operator = Operator::of(&site.dir);
    operator.apply("{kind: settings, name: cluster, artifacts: {grace_secs: 1}, journal: {audit_entries: 4000}}");
    let profiles: Vec<String> = (0..1100)
        .map(|n| format!("kind: profile\nname: p{n}\n"))
        .collect();
    for some in profiles.chunks(220) {
        operator.apply(&some.join("---\n"));
    }
    until("a sealed file", || {
        json(&operator, &["audit", "verify"])["streams"][0]["files"] == 1
    });
    let blobs = |dir: &str| {
        let fans = fs::read_dir(desk.path(dir).join("artifacts")).unwrap();
        let files = fans.flat_map(|fan| fs::read_dir(fan.unwrap().path()).unwrap());
        files.map(|file| file.unwrap().path()).collect::<Vec<_>>()
    };
    let sealed = blobs("a");
    let (port, digest) = (
        &site.record["boot_port"],
        sealed[0].file_name().unwrap().display(),
    );
    let url = format!("http://127.0.0.1:{port}/artifacts/any?sha256={digest}");
    let fetched = said(&desk.program("curl").args(["-si", &url]).output().unwrap());
    assert!(
        fetched.starts_with("HTTP/1.1 404"),
        "machines get the journal"
    );
    // A running node would take a minute to notice the short grace.
    assert_eq!(site.node.take().unwrap().stop(), 0);
    site.node = Some(started(&mut serve(&site.dir), &site.dir));
    desk.done("--data-dir a artifacts upload password --path garbage");
    desk.done("--data-dir a artifacts delete garbage");
    until("the garbage to be removed", || blobs("a") == sealed);

    let export = desk.done("--data-dir a audit export --outcome done");
    assert!(export.lines().count() > 1100);
    for (number, line) in (1..).zip(export.lines()) {
        assert_eq!(
            serde_json::from_str::<Value>(line).unwrap()["id"],
            format!("audit-{number}")
        );
    }
    let report = desk.check("--data-dir a audit verify", 0, "is intact");
    desk.done("--data-dir a backup file --passphrase-file password");
    assert_eq!(site.node.take().unwrap().stop(), 0);
    desk.done("SUDO_USER=rita --data-dir b restore file --passphrase-file password");
    let _node = started(&mut serve(&desk.path("b")), &desk.path("b"));
    assert!(
        desk.done("--data-dir b audit export --outcome done")
            .starts_with(&export)
    );
    desk.done(&format!(
        "--data-dir b audit verify --head {}",
        report.lines().last().unwrap()
    ));
    desk.check("--data-dir b audit list --actor rita", 0, "restored");

    fs::write(&blobs("b")[0], "other").unwrap();
    desk.check("--data-dir b audit verify", 1, "audit-1 to audit-1000");
    desk.check("--data-dir b audit export", 6, "no node has the file");
    desk.check(
        "--data-dir b backup file --passphrase-file password",
        0,
        "lacks a part of the journal",
    );
}

#[test]
fn a_backup_can_be_tested_without_its_receivers() {
    let desk = Workstation::new();
    let site = desk.site("a");
    let address = format!("localhost:{}", site.record["boot_port"]);
    Operator::of(&site.dir).apply(&format!(
        "[{{kind: settings, name: cluster, lease_secs: 777, syslog: {{address: '{address}'}}}},
          {{kind: webhook, name: cmdb, url: 'https://{address}', secret: correct-horse-battery-staple}}]"
    ));
    desk.done("--data-dir a backup file --passphrase-file password");
    let restore = "restore file --passphrase-file password";
    desk.check(&format!("--data-dir b {restore}"), 0, "--without-receivers");
    desk.done(&format!("--data-dir c {restore} --without-receivers"));
    let _node = started(&mut serve(&desk.path("c")), &desk.path("c"));
    desk.check("--data-dir c webhooks get cmdb", 3, "");
    let settings = desk.check("--data-dir c settings get cluster", 0, "777");
    assert!(!settings.contains(&address), "{settings}");
    desk.check("--data-dir c audit verify", 0, "is intact");
}
