//! Data directories whose schema is older than the rules of this version. `offered/store-older.sh` says what they hold.

use std::collections::BTreeMap;
use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use flate2::read::GzDecoder;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::offered::calls::{argument, exchange};
use crate::offered::{kept, serve, stored};
use crate::process::workstation::{Workstation, until};
use crate::process::{NodeProcess, Operator, free_port, muster, said, started};

fn older() -> TempDir {
    let scratch = tempfile::tempdir().unwrap();
    let archive = fs::File::open(kept("0.8.0", "older.tar.gz")).unwrap();
    let mut archive = tar::Archive::new(GzDecoder::new(archive));
    archive.unpack(scratch.path()).unwrap();
    scratch
}

/// The files of the stores and of the identity, with their contents.
fn stores(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let folders = ["log", "state"].map(|part| fs::read_dir(dir.join(part)).unwrap());
    let files = folders.into_iter().flatten().map(|it| it.unwrap().path());
    let files = files.chain(["node.json", "node.key", "keyring"].map(|name| dir.join(name)));
    files
        .map(|path| (path.clone(), fs::read(path).unwrap()))
        .collect()
}

fn json_of(dir: &Path, arguments: &[&str]) -> Value {
    let output = Operator::of(dir).run(arguments);
    assert!(output.status.success(), "{arguments:?}: {}", said(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn has_profile(dir: &Path, name: &str) -> bool {
    let output = Operator::of(dir).run(&["profiles", "get", name]);
    output.status.success()
}

/// What a node says that refuses to start. It must leave the stores as they are.
fn refusal(dir: &Path) -> String {
    let (before, log) = (stores(dir), dir.with_extension("log"));
    fs::write(&log, "").unwrap();
    assert_eq!(serve(dir).status().unwrap().code(), Some(2));
    assert!(stores(dir) == before, "the stores have changed");
    fs::read_to_string(log).unwrap()
}

fn damage_rows(dir: &Path) {
    fs::write(dir.join("state/CURRENT"), "MANIFEST-999999\n").unwrap();
}

/// Lets a new node of this program join the node on `member`, which `command` has started.
fn join(mut joiner: Command, member: &Path, command: &Command, dir: &Path) -> NodeProcess {
    let token = dir.with_extension("token");
    let made = muster()
        .args(["cluster", "join-token", "--data-dir"])
        .arg(member)
        .output();
    fs::write(&token, made.unwrap().stdout).unwrap();
    let peer = format!("127.0.0.1:{}", argument(command, "--peer-port"));
    joiner.args([
        "serve",
        "--node-name",
        "new",
        "--advertise",
        "127.0.0.1",
        "--join",
        &peer,
    ]);
    joiner
        .args(["--dhcp-interfaces", "none", "--join-token-file"])
        .arg(token);
    for port in [
        "--api-port",
        "--boot-port",
        "--peer-port",
        "--tftp-port",
        "--dns-port",
    ] {
        joiner.args([port, &free_port()]);
    }
    let log = fs::File::create(dir.with_extension("log")).unwrap();
    joiner
        .arg("--data-dir")
        .arg(dir)
        .stderr(log.try_clone().unwrap())
        .stdout(log);
    let node = started(&mut joiner, dir);
    Operator::of(member).done(&[
        "nodes",
        "wait",
        "new",
        "--for",
        "role=voter",
        "--timeout",
        "60s",
    ]);
    node
}

/// Stops two nodes, and compares their digests after the whole log.
fn assert_same_state(nodes: [(NodeProcess, &Path); 2]) {
    let dirs = nodes.each_ref().map(|(_, dir)| *dir);
    let applied = |dir: &Path| {
        let inspection = muster_raft::Inspection::open(dir).unwrap();
        let mut digests =
            BTreeMap::from([(inspection.state().revision(), inspection.state().digest())]);
        let noted = inspection.replay(|state, _| {
            digests.insert(state.revision(), state.digest());
            Ok::<_, muster_raft::ClusterError>(())
        });
        noted.unwrap();
        digests
    };
    until("both nodes to have the same revision", || {
        let nodes = json_of(dirs[0], &["nodes", "list"]);
        nodes[0]["applied_revision"] == nodes[1]["applied_revision"]
    });
    drop(nodes);
    let [one, other] = dirs.map(applied);
    let common = Vec::from_iter(
        one.iter()
            .filter(|(revision, _)| other.contains_key(revision)),
    );
    assert!(!common.is_empty(), "{one:?} {other:?}");
    for (revision, digest) in common {
        assert_eq!(other[revision], *digest, "at {revision}");
    }
}

#[test]
fn one_member_migrates_at_its_start_with_the_writes_that_only_its_log_has() {
    let scratch = older();
    let dir = scratch.path().join("behind");
    let (identity, rows) = (fs::read(dir.join("node.json")).unwrap(), stores(&dir));

    let node = started(&mut serve(&dir), &dir);

    assert!(has_profile(&dir, "first") && has_profile(&dir, "second"));
    assert_eq!(json_of(&dir, &["cluster", "status"])["schema"], 9);
    assert_eq!(fs::read(dir.join("node.json")).unwrap(), identity);
    for (path, bytes) in rows.iter().filter(|(path, _)| path.parent() != Some(&dir)) {
        let kept = dir
            .join("before-migration-2")
            .join(path.strip_prefix(&dir).unwrap());
        assert!(fs::read(kept).unwrap() == *bytes, "{}", path.display());
    }
    Operator::of(&dir).apply("{kind: profile, name: later}");
    assert_eq!(node.stop(), 0);
    Operator::of(&dir).done(&["node", "check"]);
    let _node = started(&mut serve(&dir), &dir);
    assert!(has_profile(&dir, "second") && has_profile(&dir, "later"));
}

#[test]
fn a_write_that_the_present_rules_refuse_is_listed_and_left_out_only_by_force() {
    let scratch = older();
    let dir = scratch.path().join("refused");

    let told = refusal(&dir);

    let command = format!("muster node migrate --force --data-dir {}", dir.display());
    assert!(
        told.contains("10.77.0.1") && told.contains(&command),
        "{told}"
    );
    let unforced = Operator::of(&dir).run(&["node", "migrate"]);
    assert_eq!(unforced.status.code(), Some(2));
    let migrated = json_of(&dir, &["node", "migrate", "--force"]);
    assert_eq!(migrated["left_out"].as_array().unwrap().len(), 1);
    let _node = started(&mut serve(&dir), &dir);
    assert!(has_profile(&dir, "second") && has_profile(&dir, "third"));
}

#[test]
fn doctor_names_a_pack_that_is_too_old_until_it_is_upgraded() {
    let scratch = tempfile::tempdir().unwrap();
    stored::unpack("0.7.0", scratch.path());
    let dir = scratch.path().join("data");
    let _node = started(&mut serve(&dir), &dir);
    let operator = Operator::of(&dir);
    let is_named = || said(&operator.run(&["doctor"])).contains("`common` 1.4.0 is too old");
    assert!(is_named());

    operator.done(&["content", "upgrade", "--yes"]);

    assert!(!is_named());
}

#[test]
fn old_entries_are_not_replayed_in_place_of_damaged_rows() {
    let scratch = older();
    for name in ["behind", "finalized"] {
        let dir = scratch.path().join(name);
        damage_rows(&dir);

        let told = refusal(&dir);

        assert!(
            told.contains("muster 0.8.0") && told.contains("damaged"),
            "{told}"
        );
    }
}

#[test]
fn damaged_rows_are_migrated_from_an_old_snapshot() {
    let scratch = older();
    let dir = scratch.path().join("behind");
    muster_raft::test_support::snapshot_rows(&dir).unwrap();
    damage_rows(&dir);

    let _node = started(&mut serve(&dir), &dir);

    assert!(has_profile(&dir, "first") && has_profile(&dir, "second"));
}

/// Each directory is what a kill leaves: the new stores are being written, or so many of the six moves are made.
#[test]
#[ignore = "slow"]
fn a_migration_that_is_killed_at_any_step_is_finished_by_the_next_start() {
    let parts = ["log", "state", "snapshots"];
    for moves in [None].into_iter().chain((0..=6).map(Some)) {
        let scratch = older();
        let dir = scratch.path().join("behind");
        json_of(&dir, &["node", "migrate"]);
        let (prepared, aside) = (dir.join("recovered"), dir.join("before-migration-2"));
        fs::create_dir(&prepared).unwrap();
        let out = parts.map(|part| (dir.join(part), aside.join(part)));
        let into = parts.map(|part| (prepared.join(part), dir.join(part)));
        let all = Vec::from_iter(out.into_iter().chain(into.into_iter().rev()));
        for (from, to) in all[moves.unwrap_or(0)..].iter().rev() {
            fs::rename(to, from).unwrap();
        }
        match moves {
            Some(_) => fs::write(prepared.join("aside"), "before-migration-2").unwrap(),
            None => {
                fs::remove_dir(&aside).unwrap();
                fs::remove_file(prepared.join("state/CURRENT")).unwrap();
            }
        }

        let _node = started(&mut serve(&dir), &dir);

        assert!(has_profile(&dir, "second"), "{moves:?}");
        assert!(
            aside.join("log/CURRENT").exists() && !prepared.exists(),
            "{moves:?}"
        );
    }
}

#[test]
fn a_migration_survives_sigkill_while_it_writes() {
    let scratch = older();
    let dir = scratch.path().join("behind");
    let node = NodeProcess(serve(&dir).spawn().unwrap());
    let has_begun = || dir.join("recovered").exists() || dir.join("before-migration-2").exists();
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(60);
    while !has_begun() {
        assert!(std::time::Instant::now() < deadline, "no migration");
        std::thread::yield_now();
    }
    drop(node);

    let _node = started(&mut serve(&dir), &dir);

    assert!(has_profile(&dir, "first") && has_profile(&dir, "second"));
}

#[test]
#[ignore = "slow"]
fn of_three_members_only_the_furthest_migrates_and_the_others_join_again() {
    let scratch = older();
    let [n1, n2, n3, new] = ["n1", "n2", "n3", "new"].map(|name| scratch.path().join(name));
    let mut positions = Vec::new();
    for dir in [&n3, &n2, &n1] {
        let told = refusal(dir);
        for words in ["cluster finalize", "node check", "node migrate --furthest"] {
            let command = format!("muster {words} --data-dir {}", dir.display());
            assert!(told.contains(&command), "{told}");
        }
        assert!(
            !Operator::of(dir)
                .run(&["node", "migrate", "--force"])
                .status
                .success()
        );
        let log = &json_of(dir, &["node", "check"])["log"];
        positions.push((log["last_term"].as_u64(), log["last"].as_u64()));
    }
    assert!(positions.is_sorted_by(|a, b| a < b), "{positions:?}");
    let old_id = json_of_file(&n1.join("node.json"))["cluster_id"].clone();

    let migrated = json_of(&n1, &["node", "migrate", "--furthest"]);

    assert_eq!(migrated["former_members"], json!(["n2", "n3"]));
    assert_ne!(migrated["cluster_id"], old_id);
    let mut command = serve(&n1);
    let first = started(&mut command, &n1);
    let joined = join(muster(), &n1, &command, &new);
    assert!(
        ["all", "two", "last"]
            .iter()
            .all(|name| has_profile(&new, name))
    );
    // Unlike a recovery, it revokes no token, suspends no install and does not pause.
    assert_eq!(
        json_of(&new, &["tokens", "list", "--user", "deploy"])[0]["name"],
        "ci"
    );
    assert_eq!(
        json_of(&new, &["machines", "get", "m3"])["install"]["attempts"],
        3
    );
    assert_ne!(json_of(&new, &["cluster", "status"])["paused"], true);
    assert_same_state([(first, &n1), (joined, &new)]);
}

/// Installers that run in the old cluster cannot report to the new one.
#[test]
#[ignore = "needs the last release"]
fn with_the_last_release_a_running_install_needs_force_and_gets_no_further_attempt() {
    let scratch = tempfile::tempdir().unwrap();
    crate::offered::stored::unpack("0.7.0", scratch.path());
    let [dir, other] = ["data", "other"].map(|name| scratch.path().join(name));
    let mut command = last_release(&dir);
    let old = started(&mut command, &dir);
    Operator::of(&dir).apply("{kind: machine, name: busy, macs: ['52:54:00:00:09:01']}");
    Operator::of(&dir).done(&[
        "machines",
        "install",
        "busy",
        "--bootenv",
        "tokens",
        "--yes",
    ]);
    let boot = TcpStream::connect(format!("127.0.0.1:{}", argument(&command, "--boot-port")));
    exchange(boot.unwrap(), "GET /boot.ipxe?mac=52:54:00:00:09:01 text");
    drop((join(last_release_program(), &dir, &command, &other), old));

    let refused = said(&Operator::of(&dir).run(&["node", "migrate", "--furthest"]));
    assert!(refused.contains("running install of `busy`"), "{refused}");
    json_of(&dir, &["node", "migrate", "--furthest", "--force"]);

    let _node = started(&mut serve(&dir), &dir);
    let attempts = |name| json_of(&dir, &["machines", "get", name])["install"]["attempts"].clone();
    assert_eq!([attempts("busy"), attempts("m3")], [0, 3]);
}

/// A node of the last release on a directory.
fn last_release(dir: &Path) -> Command {
    let mut old = last_release_program();
    old.args(serve(dir).get_args())
        .args(["--dns-port", &free_port()]);
    old.stdout(Stdio::null()).stderr(Stdio::null());
    old
}

fn last_release_program() -> Command {
    let mut old = Workstation::new().old_program();
    old.current_dir("/");
    old
}

#[test]
#[ignore = "needs the last release"]
fn with_the_last_release_a_migrated_node_goes_back_and_a_refused_one_loses_nothing() {
    let scratch = older();
    let [migrated, refused] = ["behind", "refused"].map(|name| scratch.path().join(name));
    assert_eq!(started(&mut serve(&migrated), &migrated).stop(), 0);
    let _old = started(&mut last_release(&migrated), &migrated);
    assert!(has_profile(&migrated, "second"));

    refusal(&refused);
    let old = started(&mut last_release(&refused), &refused);
    Operator::of(&refused).done(&["profiles", "wait", "third", "--for", "exists"]);
    Operator::of(&refused).done(&["cluster", "finalize"]);
    assert_eq!(old.stop(), 0);
    let _new = started(&mut serve(&refused), &refused);
    Operator::of(&refused).done(&["reservations", "get", "10.77.0.1"]);
}

fn json_of_file(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

/// The log of this cluster begins with entries of 0.7.0.
#[test]
#[ignore = "slow"]
fn a_node_that_joins_or_is_repaired_after_two_upgrades_has_the_state_of_the_other() {
    let scratch = older();
    let [old, new] = ["finalized", "new"].map(|name| scratch.path().join(name));
    let first = started(&mut serve(&old), &old);
    until("the log to be cut", || {
        let told = fs::read_to_string(old.with_extension("log")).unwrap();
        told.contains("shortening the log")
    });
    Operator::of(&old).apply("{kind: profile, name: later}");
    assert_eq!(first.stop(), 0);
    assert!(json_of(&old, &["node", "check"])["log"]["first"].as_u64() > Some(100));
    damage_rows(&old);

    let mut command = serve(&old);
    let repaired = started(&mut command, &old);
    let joined = join(muster(), &old, &command, &new);

    assert!(has_profile(&new, "later") && has_profile(&new, "rack"));
    assert!(!old.join("before-migration-9").exists());
    assert_same_state([(repaired, &old), (joined, &new)]);
}
