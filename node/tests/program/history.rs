//! Going back in time from the command line.

use serde_json::Value;

use crate::process::Operator;
use crate::process::workstation::Workstation;

fn json(desk: &Workstation, line: &str) -> Value {
    serde_json::from_str(&desk.done(&format!("{line} -o json"))).unwrap()
}

#[test]
#[ignore = "needs script, for a terminal"]
fn a_mistake_is_found_and_undone() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&site.login);
    let describe = |text: &str| {
        Operator::of(&site.dir).apply(&format!(
            "{{kind: profile, name: os/web, description: {text}}}"
        ))
    };
    let description = || json(&desk, "profiles get os/web")["description"].take();
    describe("good");
    describe(r#""bad\e[2J""#);
    desk.check("history profiles os/web", 0, "updated  description");
    let lines = desk.check(
        "history profile os/web --diff --limit 1",
        0,
        "-description: good",
    );
    assert!(
        !lines.contains("created") && !lines.contains('\x1b'),
        "{lines:?}"
    );

    let first = json(&desk, "history profile os/web")[0]["revision"].take();
    let revert = format!("revert profile os/web --to {first}");
    desk.check(&format!("{revert} --dry-run"), 0, "+description: good");
    // A no writes nothing, and neither does a yes to a difference that is no longer true.
    for (meanwhile, answer, code, result) in [
        (None, "n\n", 1, "bad\x1b[2J"),
        (Some("other"), "y\n", 4, "other"),
        (None, "y\n", 0, "good"),
    ] {
        let mut terminal = desk.terminal(&format!("muster {revert}"));
        terminal.shows("+description: good");
        terminal.shows("[y/N]");
        meanwhile.into_iter().for_each(describe);
        terminal.press(answer);
        assert_eq!(terminal.exit_code(), code, "{result}");
        assert_eq!(description(), result);
    }

    desk.check("undelete profile os/web", 4, "muster revert");
    desk.done("profiles delete os/web");
    desk.check(&revert, 4, "muster undelete profile os/web");
    desk.check("undelete profile os/web", 0, "exists again");
    assert_eq!(description(), "good");

    Operator::of(&site.dir).apply("{kind: webhook, name: cmdb, url: 'http://localhost:9/x', secret: a-long-secret-for-the-hook}");
    desk.done("webhooks delete cmdb");
    desk.check("undelete webhook cmdb", 1, "--secret-file");
    std::fs::write(desk.path("secret"), "another-long-secret-for-it\r\n").unwrap();
    desk.done("undelete webhook cmdb --secret-file secret");

    for (line, code, part) in [
        ("history machine lab-2", 3, "did you mean `lab-1`"),
        ("history machin lab-1", 2, "`machine`"),
        ("history lease 10.77.0.50", 2, "muster leases at"),
        (
            "revert machine lab-1 --to 7",
            1,
            "muster history machine lab-1",
        ),
        ("leases at now 10.77.0.50", 0, "Nobody had 10.77.0.50"),
        (
            "leases at last tuesday 03:14 10.77.0.50",
            3,
            "goes back only",
        ),
        ("leases at 10.77.0.50 2d -o json", 3, "goes back only"),
        ("leases at 2d lab-1", 2, "one IPv4 address"),
        ("leases at 2999-01-01 10.77.0.50", 1, "future"),
    ] {
        desk.check(line, code, part);
    }
}
