//! A backup of a running cluster, and a new cluster made of it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::time::Duration;

use muster_raft::{Backup, Cluster, ClusterError, Inspection, Purpose, Start, restore};
use muster_storage::command::PutMode;
use muster_storage::model::{Artifact, JoinToken, Object, Sha256, Token};
use muster_storage::state::StateRow;
use muster_storage::{Actor, Command, State, Timestamp};

use crate::common::{found, has, options, proposal, until, write};
use crate::leases;

const PASSPHRASE: &str = "correct horse";

async fn done(cluster: &Cluster, command: Command) {
    let outcome = cluster.propose(proposal(command)).await.unwrap();
    outcome.result.unwrap();
}

/// Objects, a lease, tokens and an artifact.
async fn fill(cluster: &Cluster) {
    done(cluster, leases::subnet()).await;
    done(cluster, leases::bind(cluster, 100)).await;
    let mode = PutMode::Create;
    let mut blob = cluster.blobs().writer().unwrap();
    blob.write(b"kernel").unwrap();
    let (sha256, size) = blob.finish(None).unwrap();
    let path = "lab/vmlinuz".to_owned();
    let object = Object::Artifact(Artifact {
        path,
        sha256,
        size,
        ..Artifact::default()
    });
    done(cluster, Command::Put { object, mode }).await;
    let (hash, expires_at) = (Sha256([7; 32]), Timestamp(u64::MAX));
    let user = "admin".to_owned();
    done(
        cluster,
        Command::AddToken(Token {
            hash,
            user,
            expires_at,
            ..Token::default()
        }),
    )
    .await;
    done(
        cluster,
        Command::AddJoinToken(JoinToken {
            hash,
            expires_at,
            made_by: None,
        }),
    )
    .await;
    for number in 0..20 {
        write(cluster, &format!("p{number}")).await;
    }
}

async fn back_up(cluster: &Cluster, file: &Path, artifacts: bool) {
    let (cluster, out) = (cluster.clone(), File::create(file).unwrap());
    let written =
        tokio::task::spawn_blocking(move || cluster.backup(PASSPHRASE, artifacts, out).map(drop));
    written.await.unwrap().unwrap();
}

/// The rows that a new cluster must not change, without the mark that suspends a password.
fn kept(state: &State) -> BTreeMap<Vec<u8>, StateRow> {
    let rows = state.rows().unwrap().into_iter();
    rows.filter_map(|stored| {
        let (_, mut row) = StateRow::decode(&stored.key, &stored.value?).unwrap();
        match &mut row {
            StateRow::Object(record) => {
                if let Object::User(user) = &mut record.object {
                    user.password_hash = user.confirmed_hash().to_owned();
                }
            }
            StateRow::Lease(_) | StateRow::Report(_) | StateRow::Remembered(_) => {}
            _ => return None,
        }
        Some((stored.key, row))
    })
    .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_cluster_is_made_of_a_backup() {
    let dirs = [(); 4].map(|()| tempfile::tempdir().unwrap());
    let file = dirs[3].path().join("backup");
    let old = Cluster::start(options(dirs[0].path(), "old", found()))
        .await
        .unwrap();
    fill(&old).await;
    let keyring = old.keyring().unwrap();
    let sealed = keyring.seal(Purpose::Params, b"hunter2", "here").unwrap();
    let proof = keyring.sign(Purpose::MachineTokens, b"m1").unwrap();
    let before = old.read(|state| (kept(state), state.revision(), state.digest()));
    back_up(&old, &file, true).await;
    write(&old, "too-late").await;
    let last = old.read(State::revision);

    let backup = Backup::check(&file, Some(PASSPHRASE)).unwrap();
    assert_eq!(backup.header.cluster_id, old.cluster_id());
    assert_eq!(
        (backup.header.revision, backup.header.digest),
        (before.1, before.2)
    );
    assert!(backup.artifacts.iter().all(|artifact| artifact.included));
    let why = restore(&file, dirs[1].path(), "battery staple", "new", |_| {
        Vec::new()
    })
    .err();
    assert!(matches!(why, Some(ClusterError::Refused(_))), "{why:?}");
    let restored = restore(&file, dirs[1].path(), PASSPHRASE, "new", |_| Vec::new()).unwrap();
    assert!(restored.missing.is_empty());
    let again = restore(&file, dirs[1].path(), PASSPHRASE, "new", |_| Vec::new()).err();
    assert!(
        matches!(&again, Some(ClusterError::Refused(why)) if why.contains("not empty")),
        "{again:?}"
    );
    let inspection = Inspection::open(dirs[1].path()).unwrap();
    assert_eq!(kept(inspection.state()), before.0);
    drop(inspection);

    // It is another cluster, under the same authority, and goes on above all that was ever written.
    let new = Cluster::start(options(dirs[1].path(), "new", Start::Resume))
        .await
        .unwrap();
    until("it leads itself", || new.has_quorum()).await;
    assert_ne!(new.cluster_id(), old.cluster_id());
    assert_eq!(new.ca_pem(), old.ca_pem());
    assert!(new.read(State::revision) > last);
    assert!(has(&new, "p19") && !has(&new, "too-late"));
    let tokens = new.read(|state| {
        let hash = Sha256([7; 32]);
        state.token(&hash, Timestamp(0)).is_some() || state.join_token(&hash).is_some()
    });
    assert!(!tokens, "a token may have been revoked since");
    let admin = new.read(|state| state.user("admin").cloned()).unwrap();
    assert!(admin.is_password_suspended(), "so may a password");
    let kernel = new.read(|state| match &state.artifact("lab/vmlinuz") {
        Some(artifact) => artifact.sha256,
        None => panic!("the artifact is not recorded"),
    });
    assert_eq!(fs::read(new.blobs().path(&kernel)).unwrap(), b"kernel");
    write(&new, "goes-on").await;
    old.stop().await;

    let start = Start::Join {
        peers: vec![format!("127.0.0.1:{}", new.peer_port())],
        token: new
            .join_token(Duration::from_secs(60), Actor("test".into()))
            .await
            .unwrap(),
    };
    let second = Cluster::start(options(dirs[2].path(), "second", start))
        .await
        .unwrap();
    until("both agree", || {
        let of = |node: &Cluster| node.read(|state| (state.revision(), state.digest()));
        of(&new) == of(&second) && second.status().nodes.len() == 2 && second.has_quorum()
    })
    .await;
    assert!(has(&second, "goes-on") && has(&second, "p0"));
    // What the old one sealed opens on every node of the new one; what it signed means nothing there.
    for node in [&new, &second] {
        let keyring = node.keyring().unwrap();
        let opened = keyring.open_sealed(Purpose::Params, &sealed, "here");
        assert_eq!(opened.unwrap(), b"hunter2");
        assert!(!keyring.verify(Purpose::MachineTokens, b"m1", &proof));
    }
    // And after a restart.
    second.stop().await;
    new.stop().await;
    let new = Cluster::start(options(dirs[1].path(), "new", Start::Resume))
        .await
        .unwrap();
    assert!(has(&new, "goes-on"));
    new.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_backup_makes_nothing() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let file = dirs[0].path().join("backup");
    let cluster = Cluster::solo().await;
    fill(&cluster).await;
    back_up(&cluster, &file, false).await;
    cluster.stop().await;
    let backup = Backup::check(&file, Some(PASSPHRASE)).unwrap();
    assert!(!backup.artifacts.is_empty());
    assert!(backup.artifacts.iter().all(|artifact| !artifact.included));

    let whole = fs::read(&file).unwrap();
    let target = dirs[1].path().join("data");
    // Damaged keys are not taken for a wrong passphrase.
    for section in ["keys.json", "encrypted/000000"] {
        let mut bytes = whole.clone();
        let mut windows = whole.windows(section.len());
        let name = windows.position(|it| it == section.as_bytes()).unwrap();
        // The contents begin after the 512 bytes of tar's header.
        bytes[name + 512 + 150] ^= 1;
        fs::write(&file, &bytes).unwrap();
        let why = restore(&file, &target, PASSPHRASE, "new", |_| Vec::new())
            .err()
            .unwrap();
        assert!(why.to_string().contains(section), "{why}");
        assert!(!target.exists());
    }
}
