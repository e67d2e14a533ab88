//! What a released version stored is opened whole: a data directory and a backup that `store.sh` had it write.
//!
//! `VERSION/stored.json` is what the last release reads of them, after `cluster finalize`.

use std::fs;
use std::os::unix::net::UnixStream;
use std::path::Path;

use flate2::read::GzDecoder;
use muster_raft::Inspection;
use muster_storage::model::Zone;
use serde_json::{Value, json};

use super::answer::{lacks, steady};
use super::calls::{argument, exchange};
use super::{is_recorded_now, kept, last_release, read, releases, serve, three_runs};
use crate::process::workstation::until;
use crate::process::{NodeProcess, Operator, muster, started};

const AUDIT_LOG: &str = "audit?order=oldest&limit=40";

/// Everything that can be read, and a text that has a secret in it.
const READ: &[&str] = &[
    "settings",
    "params",
    "profiles",
    "templates",
    "artifacts",
    "bootenvs",
    "machines",
    "subnets",
    "reservations",
    "users",
    "leases",
    "machines/m1/render?template=secret",
    "machines/m3/timeline",
    "machines/m3/install",
    "machines/m2/install",
    "machines/m1/secrets",
    "roles",
    "providers",
    "webhooks",
    "certificates",
    "media",
    "content",
    "tokens?user=deploy",
    "sets/site",
    "history/profiles/past",
    "leases/10.88.0.51/at",
    AUDIT_LOG,
    "audit/verify",
    "tasks",
    "workflows",
    "rules",
    "expected",
    "zones",
    "hosts",
    // Not the list: a node forgets a discovered machine after 30 days, unless it is ignored.
    "discovered/52:54:00:00:02:03",
    "machines/found-1/hardware",
    "machines/w1/power",
    "machines/w1/agent",
    "machines/w2/agent",
    "machines/w1/secrets",
    "jobs",
    "jobs/1/machines",
    "jobs/1/log?machine=w1",
    "jobs/2/machines",
    "jobs/2/log",
    "jobs/3",
    "jobs/3/machines",
    "jobs/3/file?machine=w3&name=etcd.db",
    "jobs/5/machines",
    "jobs/5/log",
    "pools",
    "pooled",
    "claims",
    "machines/p1/secrets",
    "profile-secrets/cluster",
    "zones/far.test/names",
    "subnets6",
    "marks",
    "machines/b1/power",
    "machines/renamed/secrets",
    "drivers",
    "deleted-secrets",
    "machines/bonded/interfaces",
    "machines/bonded/storage",
    "machines/d2/secrets",
    "machines/found-2/hardware",
    "search/machines?fields=name,disk,maintenance,retired",
    "jobs/7/machines",
    "jobs/7/log",
    "cluster/ca-rotation",
    "machines/k1/storage",
    "machines/k1/secrets",
    "search/machines?fields=name,status,host_keys",
];

/// A node on a directory, the port of its API, and what it reads, without what the node adds.
fn open(dir: &Path) -> (NodeProcess, String, Value) {
    let mut command = serve(dir);
    let port = argument(&command, "--api-port");
    let node = started(&mut command, dir);
    let get = |path: &str| {
        let socket = UnixStream::connect(dir.join("muster.sock")).unwrap();
        exchange(socket, &format!("GET /api/v1/{path}"))
    };
    // A restored node has a stand-in for a name until it has told the cluster its own. `nodes` shows its own name
    // from the start, but the holders of artifacts are named as the cluster knows them.
    until("the node's name", || {
        let answer = get("artifacts");
        answer["code"] == "200" && !answer["body"].to_string().contains(r#""restored""#)
    });
    if is_recorded_now(last_release()) {
        Operator::of(dir).done(&["cluster", "finalize"]);
    }
    let answers = READ.iter().filter_map(|path| {
        let answer = get(path);
        let body = &answer["body"];
        let items = body.get("items").unwrap_or(body).clone();
        (answer["code"] == "200").then(|| ((*path).to_owned(), items))
    });
    let mut answers: Value = answers.collect();
    // The invitation of `m2` holds up the rotation only until it expires, so no record may depend on it.
    if let Some(Value::Array(affected)) = answers.pointer_mut("/cluster~1ca-rotation/affected") {
        affected.retain(|it| it["name"] != "m2");
    }
    (node, port, answers)
}

/// Writes the directory `data` and the file `backup` of a version into a directory.
pub fn unpack(version: &str, into: &Path) {
    let archive = fs::File::open(kept(version, "stored.tar.gz")).unwrap();
    tar::Archive::new(GzDecoder::new(archive))
        .unpack(into)
        .unwrap();
}

/// What the program reads of the directory of a version, and of its backup.
fn opened_and_restored(version: &str) -> Value {
    let scratch = tempfile::tempdir().unwrap();
    unpack(version, scratch.path());
    let [data, backup, passphrase, restored] =
        ["data", "backup", "passphrase", "restored"].map(|name| scratch.path().join(name));

    let (node, _, opened) = open(&data);
    assert_eq!(node.stop(), 0);
    fs::write(&passphrase, "correct horse\n").unwrap();
    let restore = [
        "restore",
        backup.to_str().unwrap(),
        "--passphrase-file",
        passphrase.to_str().unwrap(),
    ];
    Operator::of(&restored).done(&["backup", "--check", backup.to_str().unwrap()]);
    Operator::of(&restored).done(&restore);
    let ca = restored.join("ca.pem");
    let (_node, port, answers) = open(&restored);
    // The login shows the result. A release that is recorded may lack the command.
    Operator::of(&restored).run(&["cluster", "pending", "confirm", "user/bob"]);
    let login = muster()
        .args([
            "--endpoint",
            &format!("https://127.0.0.1:{port}"),
            "--ca-file",
        ])
        .arg(ca)
        .args(["--username", "bob", "--password", "correct horse battery"])
        .args(["machines", "list"])
        .output();
    assert!(
        login.unwrap().status.success(),
        "the password is good no more"
    );

    json!({"opened": opened, "restored": answers})
}

/// The status of the cluster has too much of the present run for a record.
#[test]
#[ignore = "slow"]
fn a_removed_node_that_0_7_0_waited_for_is_still_unconfirmed() {
    let scratch = tempfile::tempdir().unwrap();
    unpack("0.7.0", scratch.path());
    let data = scratch.path().join("data");
    let _node = open(&data);
    let socket = UnixStream::connect(data.join("muster.sock")).unwrap();
    let cluster = exchange(socket, "GET /api/v1/cluster");
    assert_eq!(cluster["body"]["unconfirmed_nodes"], json!(["n2"]));
}

/// Restores the backup of a version into `dir`, and starts no node.
fn restore_in(dir: &Path, version: &str) -> Inspection {
    unpack(version, dir);
    let [backup, passphrase, restored] =
        ["backup", "passphrase", "restored"].map(|name| dir.join(name));
    fs::write(&passphrase, "correct horse\n").unwrap();
    Operator::of(&restored).done(&[
        "restore",
        backup.to_str().unwrap(),
        "--passphrase-file",
        passphrase.to_str().unwrap(),
    ]);
    Inspection::open(&restored).unwrap()
}

#[test]
fn dns_names_wait_for_renewals_after_the_restore_of_a_backup_of_0_7_0() {
    let scratch = tempfile::tempdir().unwrap();
    let restored = restore_in(scratch.path(), "0.7.0");
    let state = restored.state();
    let zone = state.get::<Zone>("lab.test").unwrap();
    assert!(!state.unknown_leases(zone, state.time()).is_empty());
}

#[test]
fn a_restore_ends_the_adoption_of_names() {
    let scratch = tempfile::tempdir().unwrap();
    let restored = restore_in(scratch.path(), "0.8.0");
    let zone = restored.state().get::<Zone>("adopted.test").unwrap();
    assert!(!zone.adopt_names);
}

/// A restore writes the zone `adopted.test`, which is the first.
fn is_end_of_adoption(difference: &str) -> bool {
    let place = difference.split(' ').next().unwrap_or_default();
    let field = place.strip_prefix(".restored.zones[0].");
    matches!(field, Some("adopt_names" | "revision" | "updated_at"))
}

/// A migration rewrites these objects at the revision of the last write. `finalize` had a revision of its own.
fn is_revision_of_migration(difference: &str) -> bool {
    let place = difference.split(' ').next().unwrap_or_default();
    let kinds = [".roles[", ".users[", ".settings["];
    place.ends_with("].revision") && kinds.iter().any(|kind| place.contains(kind))
}

/// A node seals the old entries of the journal some time after its start.
fn is_count_of_sealed_files(difference: &str) -> bool {
    let place = difference.split(' ').next().unwrap_or_default();
    place.contains(".audit/verify.streams[") && place.ends_with("].files")
}

/// An inventory no longer has the values of other users' claims, because playbooks trust it.
fn is_param_of_tenant(difference: &str) -> bool {
    let place = difference.split(' ').next().unwrap_or_default();
    place.contains(".hosts[")
        && (place.ends_with("].params.color") || place.ends_with("].tenant_params"))
}

/// Keeps the entries of a recorded audit log that were stored. The later ones came from the recording and its `finalize`.
fn keep_stored_entries(recorded: &mut Value, now: &Value) {
    let entries = now[AUDIT_LOG].as_array().unwrap();
    let Some(migration) = entries.iter().find(|it| it["actor"] == "node:migration") else {
        return;
    };
    let last = migration["revision"].as_u64().unwrap();
    let recorded = recorded[AUDIT_LOG].as_array_mut().unwrap();
    recorded.retain(|entry| entry["revision"].as_u64().is_some_and(|it| it <= last));
}

#[test]
#[ignore = "slow"]
fn what_a_release_stored_is_opened_and_restored_whole() {
    let mut gone = Vec::new();
    for version in releases("0.1.0") {
        let record = kept(version, "stored.json");
        if is_recorded_now(last_release()) {
            let runs = three_runs(|| opened_and_restored(version));
            fs::write(&record, format!("{}\n", steady(&runs, last_release()))).unwrap();
        }
        let mut before: Value = serde_json::from_str(&read(&record)).unwrap();
        let now = opened_and_restored(version);
        for way in ["opened", "restored"] {
            keep_stored_entries(&mut before[way], &now[way]);
        }
        let expected = [
            is_revision_of_migration,
            is_count_of_sealed_files,
            is_param_of_tenant,
            is_end_of_adoption,
        ];
        let lacking = lacks(&before, &now).filter(|it| !expected.iter().any(|is_so| is_so(it)));
        gone.extend(lacking.map(|what| format!("{version}: {what}")));
    }
    assert!(
        gone.is_empty(),
        "releases stored more:\n{}",
        gone.join("\n")
    );
}
