//! Completion in real shells, and the man pages.

use std::fs;
use std::net::TcpListener;
use std::time::{Duration, Instant};

use crate::process::workstation::{Workstation, WorkstationSite, until};
use crate::process::{Operator, said};

/// Everything that is printed for a press of Tab at the end of a line.
fn offered(desk: &Workstation, line: &str) -> String {
    let output = desk
        .command("completion bash")
        .arg(format!("--line=muster {line}"))
        .output()
        .unwrap();
    assert!(output.status.success(), "{line}: {}", said(&output));
    said(&output).trim().replace('\n', " ")
}

fn check_names(desk: &Workstation, site: &WorkstationSite) {
    Operator::of(&site.dir).apply(
        "{kind: template, name: hello, contents: hi}\n---\n\
         {kind: bootenv, name: debian, kernel: vmlinuz}\n---\n\
         {kind: subnet, name: lan, cidr: 10.77.0.0/24}\n---\n\
         {kind: reservation, address: 10.77.0.50, machine: lab-1}",
    );
    assert_eq!(offered(desk, "--data-dir ~/lab machines get "), "lab-1");
    desk.done(&format!("{} --context lab", site.login));
    for (line, expected) in [
        ("machines get lab-1", "lab-1"),
        ("machines get x", ""),
        ("machines install l", "lab-1"),
        ("machines install lab-1 --bootenv de", "debian"),
        ("machines list --fields name,mac", "name,macs"),
        ("render lab-1 h", "hello"),
        ("subnets delete ", "lan"),
        ("reservations get 10.7", "10.77.0.50"),
        ("users token ", "admin"),
        ("cluster drain n", "n1"),
        ("context use ", "lab local"),
        ("explain subn", "subnet subnet6"),
        ("explain subnet.classes.ma", "subnet.classes.match"),
        ("pause", ""),
    ] {
        assert_eq!(offered(desk, line), expected, "{line}");
    }
}

#[test]
fn names_come_from_the_cluster() {
    let desk = Workstation::new();
    check_names(&desk, &desk.site("lab"));
}

#[test]
#[ignore = "needs the lab"]
fn names_come_from_a_node_of_the_last_release() {
    let desk = Workstation::new();
    check_names(&desk, &desk.old_site("lab"));
}

#[test]
fn without_an_answer_it_is_quick_and_silent() {
    let desk = Workstation::new();
    let mute = TcpListener::bind("127.0.0.1:0").unwrap();
    let mute = format!("--endpoint https://{}", mute.local_addr().unwrap());
    for flags in ["--data-dir nowhere", "--context unknown", &mute] {
        let begun = Instant::now();
        assert_eq!(
            offered(&desk, &format!("{flags} --timeout 5m machines get ")),
            ""
        );
        assert!(begun.elapsed() < Duration::from_secs(10), "{flags}");
    }
}

#[test]
#[ignore = "needs script, zsh and fish"]
fn tab_completes_in_each_shell() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    desk.done(&format!("{} --context lab", site.login));
    fs::create_dir(desk.path("files")).unwrap();
    fs::write(desk.path("files/a $b.yaml"), "").unwrap();
    fs::write(desk.path("_muster"), desk.done("completion zsh")).unwrap();
    let remote = format!(
        "--endpoint {} --ca-file lab/ca.pem --token {}",
        site.url,
        desk.done("users token admin").trim()
    );
    for (shell, setup) in [
        ("bash --norc", "source <(muster completion bash)"),
        (
            "zsh -f",
            "autoload compinit; compinit -u; source <(muster completion zsh)",
        ),
        ("zsh -f", "fpath+=~; autoload compinit; compinit -u"),
        ("fish --no-config", "muster completion fish | source"),
    ] {
        let mut terminal = desk.terminal(shell);
        terminal.press(&format!("{setup}\n"));
        for (keys, last_word) in [
            ("machi\tget \t", "lab-1"),
            (&format!("{remote} machines get l\t"), "lab-1"),
            ("--context=la\t", "--context=lab"),
            ("apply -f fil\t\t", "files/a $b.yaml"),
            ("apply -f 'files/a \t", "files/a $b.yaml"),
        ] {
            // Ctrl-A goes to the start of the line, so that the words are written to a file instead of run.
            terminal.press(&format!("muster {keys}\x01printf >words '%s\\n' \n"));
            let words = || fs::read_to_string(desk.path("words")).unwrap_or_default();
            until(&format!("{last_word} after {keys:?} and {setup}"), || {
                words().lines().last() == Some(last_word)
            });
            fs::remove_file(desk.path("words")).unwrap();
        }
        terminal.press("exit\n");
        assert_eq!(terminal.exit_code(), 0, "{shell}");
    }
}

#[test]
fn each_command_has_a_man_page() {
    let desk = Workstation::new();
    desk.done("MUSTER_TOKEN=private-value manual --dir man");
    let page = |name: &str| fs::read_to_string(desk.path(&format!("man/{name}.1")));
    let top = page("muster").unwrap();
    assert!(
        top.contains("MUSTER_TOKEN") && !top.contains("private"),
        "{top}"
    );
    assert!(page("muster-login").unwrap().contains("fingerprint"));
    assert!(
        !page("muster-machines-list")
            .unwrap()
            .contains("MUSTER_TOKEN")
    );
    assert!(page("muster-pause-parent").is_err());
}
