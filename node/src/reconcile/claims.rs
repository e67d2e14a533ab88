//! The leader's writes about claims: their expiry, and the encryption of params that have become secure.

use std::collections::BTreeMap;

use muster_raft::{Keyring, Purpose};
use muster_storage::command::ClaimCommand;
use muster_storage::model::MachineClaim;
use muster_storage::{Command, NodeId, State, Timestamp};

/// How many claims are handled at a time, so that the other housekeeping gets its turn.
const CLAIMS_MAX: usize = 64;

/// The warnings and releases that are due. `node` has led a quorum for `led_secs`.
pub fn expiries(state: &State, node: NodeId, now: Timestamp, led_secs: u64) -> Vec<Command> {
    let due = state
        .claims()
        .filter(|claim| state.is_expiry_due(claim, now));
    let commands = due.take(CLAIMS_MAX).map(|claim| ClaimCommand::Expire {
        holder: claim.holder.clone(),
        pool: claim.pool.clone(),
        node,
        led_secs,
    });
    commands.map(Command::from).collect()
}

/// Encrypts the plain values of secure params. The write that declares a param does not, so no claim can block it.
pub fn encryptions(state: &State, keyring: &Keyring) -> Vec<Command> {
    let secure = state.declared().filter(|param| param.secure);
    let secure = Vec::from_iter(secure.map(|param| param.name.as_str()));
    let commands = state
        .claims()
        .filter_map(|claim| encryption(claim, &secure, keyring));
    commands.take(CLAIMS_MAX).map(Command::from).collect()
}

fn encryption(claim: &MachineClaim, secure: &[&str], keyring: &Keyring) -> Option<ClaimCommand> {
    let mut sealed = BTreeMap::new();
    for (name, value) in secure
        .iter()
        .filter_map(|name| claim.params.get_key_value(*name))
    {
        let place = MachineClaim::place(&claim.holder, name);
        let secret = keyring.seal(Purpose::Params, value.to_string().as_bytes(), &place);
        sealed.insert(name.clone(), secret.ok()?);
    }
    (!sealed.is_empty()).then(|| ClaimCommand::Seal {
        holder: claim.holder.clone(),
        pool: claim.pool.clone(),
        id: claim.id,
        sealed,
    })
}
