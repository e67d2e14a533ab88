//! The scripts that report and fetch secrets, against a real node while the first node of their list is dead.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use serde_json::json;

use crate::folders::{VALUES, merged, oses};
use crate::process::said;
use crate::site::{ContentTestSite, MAC, MACHINE, machine};

fn printed(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", said(&output));
    String::from_utf8(output.stdout).unwrap()
}

/// Asks for the boot script as the machine does, which opens an attempt. Returns its token.
fn boot(site: &ContentTestSite) -> String {
    let url = site.evaluate("{{ node.url }}") + "/boot.ipxe?mac=" + MAC;
    let script = printed(Command::new("curl").args(["-fsS", "--noproxy", "*", &url]));
    let (_, rest) = script.split_once("/t/").expect(&script);
    rest.split('/').next().unwrap().to_owned()
}

#[test]
#[ignore = "needs the lab"]
fn secrets_and_reports_reach_the_node_that_lives() {
    let site = ContentTestSite::start();
    let found = oses().find_map(|os| {
        let file = os
            .bootenv
            .files
            .iter()
            .find(|it| it.template == "common/passphrase")?;
        Some((os, &file.path))
    });
    let (os, path) = found.unwrap();
    let passphrase = &VALUES.odd["install-passphrase"];
    let machine = machine(&merged(
        &VALUES.base,
        &json!({"install-passphrase": passphrase}),
    ));
    // A port of our own on which nobody listens.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let dead = format!("http://{}", closed.local_addr().unwrap());

    for client in ["curl", "wget"] {
        let tools = site.home.path().join(client);
        fs::create_dir(&tools).unwrap();
        for tool in [client, "sleep", "rm"] {
            symlink(format!("/usr/bin/{tool}"), tools.join(tool)).unwrap();
        }
        assert_eq!(site.assign(os, &machine), None);
        let functions =
            ["common/report.sh", "common/secret.sh"].map(|name| site.render(name).unwrap());
        let functions = functions
            .concat()
            .replace("TOKEN", &boot(&site))
            .replace("for url in", &format!("for url in {dead}"));
        let run = |line: &str| {
            let mut sh = Command::new("/bin/sh");
            sh.env_clear()
                .env("PATH", &tools)
                .envs([("http_proxy", &dead), ("https_proxy", &dead)]);
            printed(sh.args(["-euc", &format!("{functions}{line}")]))
        };

        // The secret can be had only as long as the note has not ended the install.
        run("muster_report '' '@a note'");
        assert_eq!(
            run(&format!("muster_secret {path}")),
            *passphrase,
            "{client}"
        );
        run("muster_report done installed");
        assert_eq!(
            site.evaluate("{{ machine.bootenv }}"),
            "local",
            "{MACHINE} with {client}"
        );
    }
}
