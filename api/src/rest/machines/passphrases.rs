//! Shows the passphrases that may open the disks of a machine. Each read is in the audit log before it is answered.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use axum::extract::State;
use muster_raft::{Keyring, Purpose};
use muster_render::template::may_open;
use muster_site::cluster_error::OrProblem as _;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::{HIDDEN, KeptPassphrase, Machine};
use muster_types::Problem;
use muster_types::lifecycle::{self as api, DiskPassphrase};
use muster_types::values::Page;

use super::secrets::{NO_STORE, reading, source};
use crate::access::Access;
use crate::rest::handlers::{Encoded, Handlers};
use crate::rest::lookup;
use crate::rest::request::extract::KeyInPath;
use crate::{SharedApp, audit, auth};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_DISK_PASSPHRASES, list);
}

async fn list(
    State(app): State<SharedApp>,
    access: Access,
    KeyInPath(key): KeyInPath,
) -> Result<Encoded<Page<DiskPassphrase>>, Problem> {
    auth::informed_for(&app, &access).await?;
    let permissions = &access.permissions;
    let ((machine, found), revision) = app
        .cluster
        .read(|state| find(permissions, state, &key).map(|found| (found, state.revision())))?;
    let keyring = app.cluster.keyring().or_problem()?;
    let (mut items, mut sources) = (Vec::new(), BTreeSet::new());
    for kept in found {
        let from = source(kept.owner());
        let passphrase = if may_open(permissions, &machine, kept.owner()) {
            sources.insert(from.clone());
            opened(&keyring, &kept)?
        } else {
            HIDDEN.to_owned()
        };
        items.push(DiskPassphrase {
            passphrase,
            from,
            disks: kept.disks.map(Vec::from_iter),
            since: kept.since.into(),
        });
    }
    let sources = Vec::from_iter(sources);
    if let Some(act) = reading(&access, &machine, "disk passphrases from", &sources) {
        audit::record(&app, act).await?;
    }
    Ok(Encoded::with(NO_STORE, Page::whole(items, revision)))
}

/// The passphrases of a machine and those from before its deletions, the last used first.
fn find(
    permissions: &Permissions,
    state: &muster_storage::State,
    key: &str,
) -> Result<(Machine, Vec<KeptPassphrase>), Problem> {
    let present = lookup::machine(permissions, state, key);
    let mut deletions = Vec::from_iter(state.deleted_machines().filter(|deleted| match &present {
        Ok(machine) => deleted.name == machine.name || deleted.is_hardware_of(machine),
        Err(_) => deleted.name == key,
    }));
    deletions.retain(|deleted| {
        permissions.may(Verb::Secrets, &AccessTarget::machine(&deleted.machine()))
    });
    let newest = deletions.iter().max_by_key(|deleted| deleted.revision);
    let (machine, mut found) = match (present, newest) {
        (Ok(machine), _) => {
            permissions.require(Verb::Secrets, &AccessTarget::machine(machine))?;
            let kept = state.lifecycle(machine.uuid).passphrases.clone();
            (machine.clone(), kept)
        }
        (Err(_), Some(deleted)) => (deleted.machine(), Vec::new()),
        (Err(missing), None) => return Err(missing),
    };
    for deleted in deletions {
        found.extend_from_slice(&deleted.lifecycle.passphrases);
    }
    found.retain(|kept| {
        kept.former_machine.as_ref().is_none_or(|former| {
            let target = AccessTarget::named(Scope::MACHINES, former.name.as_str());
            permissions.may(Verb::Secrets, &target.labelled(Some(&former.labels)))
        })
    });
    found.sort_by_key(|kept| Reverse((kept.order, kept.since)));
    Ok((machine, found))
}

/// The text of a passphrase.
pub fn opened(keyring: &Keyring, kept: &KeptPassphrase) -> Result<String, Problem> {
    let json = keyring
        .open_sealed(Purpose::Params, &kept.sealed, &kept.place())
        .or_problem()?;
    // A site's own declaration may allow other values than texts.
    let text = serde_json::from_slice::<String>(&json);
    Ok(text.unwrap_or_else(|_| String::from_utf8_lossy(&json).into_owned()))
}
