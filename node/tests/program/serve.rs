//! `muster serve` as a process: what it takes from its environment, and what it leaves on the disk.
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use crate::process::workstation::{Workstation, until};
use crate::process::{NodeProcess, check_private, free_port, serve, started};
use nix::fcntl::{FcntlArg, OFlag, fcntl};

#[test]
fn a_node_is_founded_by_its_environment_and_keeps_its_data_to_itself() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path().join("made-before");
    std::fs::create_dir(&dir).unwrap();
    std::fs::set_permissions(&dir, std::fs::Permissions::from_mode(0o755)).unwrap();

    let node = started(serve(&dir).env("MUSTER_FOUND", "1"), &dir);
    check_private(&dir);
    assert_eq!(node.stop(), 0);

    // Once the directory belongs to a cluster, both are ignored, and no token is needed.
    let mut again = serve(&dir);
    again.env("MUSTER_FOUND", "true").args(["--join", "a:8093"]);
    assert_eq!(started(&mut again, &dir).stop(), 0);
}

#[test]
fn an_empty_directory_says_what_it_needs() {
    let dir = tempfile::tempdir().unwrap();
    let code = |command: &mut Command| command.status().unwrap().code();
    assert_eq!(code(&mut serve(dir.path())), Some(2));
    for nothing in ["", "0", "false", "no"] {
        let mut command = serve(dir.path());
        command.env("MUSTER_FOUND", nothing).env("MUSTER_JOIN", "");
        assert_eq!(code(&mut command), Some(2), "{nothing:?}");
    }
    assert_eq!(code(serve(dir.path()).args(["--join", "a:8093"])), Some(2));
    let both = ["--found", "--join", "a:8093", "--join-token-file", "/x"];
    assert_eq!(code(serve(dir.path()).args(both)), Some(2));
}

#[test]
fn a_service_manager_retries_an_empty_directory_because_its_volume_may_still_come() {
    let dir = tempfile::tempdir().unwrap();
    let code = |flags: &[&str]| {
        let mut command = serve(&dir.path().join("data"));
        command.env("NOTIFY_SOCKET", dir.path().join("notify"));
        command.args(flags).status().unwrap().code()
    };
    assert_eq!(code(&[]), Some(1));
    assert_eq!(code(&["--join", "a:8093"]), Some(1));
    assert_eq!(code(&["--found", "--join", "a:8093"]), Some(2));
    assert_eq!(code(&["--found", "--backup-dir", "backups"]), Some(2));
}

#[test]
fn a_token_that_cannot_be_read_yet_is_waited_for() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("token");
    let peer = format!("127.0.0.1:{}", free_port());
    // First a directory in its place, then the first half of a token.
    std::fs::create_dir(&file).unwrap();
    let data = dir.path().join("data");
    let mut command = serve(&data);
    command
        .args(["--join", &peer, "--join-token-file"])
        .arg(&file);
    let mut node = NodeProcess(command.spawn().unwrap());
    // The second attempt shows that the node has gone on after the first.
    let mut tries_again = |warning: &str| {
        until(warning, || {
            let log = std::fs::read_to_string(data.with_extension("log")).unwrap();
            assert!(node.0.try_wait().unwrap().is_none(), "it ended: {log}");
            log.matches(warning).count() > 1
        });
    };
    tries_again("cannot read the join token yet");
    std::fs::remove_dir(&file).unwrap();
    std::fs::write(&file, "mustertoken").unwrap();
    tries_again("cannot join the cluster yet");
    assert_eq!(node.stop(), 0);
}

#[test]
fn a_join_at_another_port_of_a_node_names_the_peer_port() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    let token = desk.path("token");
    std::fs::write(&token, desk.done("--data-dir lab cluster join-token")).unwrap();
    for port in ["api_port", "boot_port"] {
        let peer = format!("127.0.0.1:{}", site.record[port]);
        let data = desk.path(port);
        let mut command = serve(&data);
        command
            .args(["--join", &peer, "--join-token-file"])
            .arg(&token);
        let node = NodeProcess(command.spawn().unwrap());
        let advice = format!("{peer} is not the peer port of a node; give --join the port 8093");
        until(&advice, || {
            let log = std::fs::read_to_string(data.with_extension("log")).unwrap();
            log.contains(&advice)
        });
        assert_eq!(node.stop(), 0);
    }
}

/// A collector of logs that hangs does not make the node hang.
#[test]
fn a_log_that_nobody_reads_holds_nothing_up() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("n1");
    let (reader, writer) = std::io::pipe().unwrap();
    // As full as the kernel lets it be: the first line finds no room.
    let flags = |flags| fcntl(&writer, FcntlArg::F_SETFL(flags)).unwrap();
    flags(OFlag::O_NONBLOCK);
    while (&writer).write(&[b'\n'; 4096]).is_ok() {}
    flags(OFlag::empty());
    let node = started(serve(&data).arg("--found").stderr(writer), &data);
    assert_eq!(node.stop(), 0);
    drop(reader);
}

#[test]
fn a_client_can_finish_sending_a_body_that_is_refused() {
    use std::io::{Read as _, Write as _};

    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    let _node = started(serve(&dir).arg("--found"), &dir);
    let mut stream = std::os::unix::net::UnixStream::connect(dir.join("muster.sock")).unwrap();
    // More than the socket holds.
    let body = " ".repeat(1_000_000);
    let head = "POST /api/v1/apply?force=maybe HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000";
    write!(stream, "{head}\r\n\r\n{body}").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 400 "), "{answer}");
}

#[test]
fn a_host_that_has_lost_its_address_names_the_flag() {
    let user = crate::process::workstation::Workstation::new();
    let line = "serve --found --data-dir a --advertise 192.0.2.77";
    user.check(
        line,
        1,
        "does not have the address 192.0.2.77 of --advertise",
    );
    assert!(!user.path("a/node.json").exists());
}

#[test]
fn a_first_password_with_the_placeholder_founds_no_cluster() {
    let scratch = tempfile::tempdir().unwrap();
    let (dir, file) = (scratch.path().join("n1"), scratch.path().join("password"));
    std::fs::write(&file, "<secure>-and-long-enough\n").unwrap();
    let mut command = serve(&dir);
    command
        .args(["--found", "--admin-password-file"])
        .arg(&file);
    let mut node = NodeProcess(command.spawn().unwrap());
    let mut status = None;
    until("the refusal", || {
        status = node.0.try_wait().unwrap();
        status.is_some()
    });
    assert_eq!(status.unwrap().code(), Some(2));
    assert!(!dir.join("node.json").exists());
}

#[test]
fn the_console_is_served_without_credentials_and_beside_the_api() {
    let desk = crate::process::workstation::Workstation::new();
    let site = desk.site("a");
    let get = |path: &str, flags: &[&str]| {
        let mut curl = desk.program("curl");
        curl.args(["-sSi", "--cacert", "a/ca.pem"]).args(flags);
        let output = curl.arg(format!("{}{path}", site.url)).output().unwrap();
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let page = get("/console/machines/a.b%2Fc", &[]);
    assert!(
        page.contains("default-src 'none'") && page.contains("<title>Muster"),
        "{page}"
    );
    assert_eq!(
        get("/", &[]).split_once("<!doctype").map(|it| it.1),
        page.split_once("<!doctype").map(|it| it.1)
    );
    for (path, status) in [("/assets/missing.js", "404"), ("/api/v1/machines", "401")] {
        assert_eq!(get(path, &[]).split(' ').nth(1), Some(status), "{path}");
    }
}

#[test]
fn a_node_that_may_not_read_its_files_does_not_advise_to_delete_them() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path().join("n1");
    assert_eq!(started(serve(&dir).arg("--found"), &dir).stop(), 0);
    let identity = dir.join("node.json");
    std::fs::set_permissions(identity, std::fs::Permissions::from_mode(0o000)).unwrap();
    let node = serve(&dir);
    let refused = Command::new("setpriv")
        .args([
            "--inh-caps=-all",
            "--bounding-set=-dac_override,-dac_read_search",
        ])
        .arg(node.get_program())
        .args(node.get_args())
        .output();
    let advice = crate::process::said(&refused.unwrap());
    assert!(
        advice.contains("chown") && !advice.contains("empty"),
        "{advice}"
    );
}
