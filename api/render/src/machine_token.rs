//! The token that a machine is given with what it boots: it reads what is for this machine alone,
//! and while the machine is installed it ends that.
//!
//! Every node makes and checks it by the cluster's keyring, so it is nowhere stored.

use muster_raft::{Cluster, Keyring, Purpose};
use muster_storage::model::{Attempt, Machine, Revision, Sha256};
use muster_storage::{State, Timestamp};
use uuid::Uuid;

/// Marks our tokens, so that leaked ones are found by scanners: of an install, and of another boot.
const INSTALL: &str = "mmt_";
const BOOT: &str = "mbt_";

/// How long the token of a boot is good at least, in seconds. It ends in the minute after a full hour, so that what
/// is rendered again for the same boot is the same.
const LIFE_SECS: u64 = 24 * 3600;
const HOUR_SECS: u64 = 3600;
const MINUTE_MS: u64 = 60_000;

/// What stands for a token where the machine is not the one that reads.
pub const HIDDEN: &str = "<token>";

/// A text for somebody else, as long as the machine gets it.
pub fn as_long(text: &str) -> String {
    // A mark, a time in milliseconds, and 32 octets in hexadecimal.
    let length = BOOT.len() + 13 + 1 + 64;
    text.replace(HIDDEN, &"x".repeat(length))
}

/// What a token is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grant {
    /// Reading while this attempt to install the machine is open, and ending it.
    Install(Attempt),
    /// Reading until then.
    Boot(Timestamp),
    /// Reporting a diskless boot and enrolling its agent, once each, until then. It is in no boot script.
    Diskless(Timestamp),
}

/// The token for a machine now: of the attempt to install it that is open, or of a boot that begins
/// now. Absent when the cluster has no keyring, or no such machine.
pub fn issue(state: &State, keyring: &Keyring, machine: Uuid, now: Timestamp) -> Option<String> {
    match open_attempt(state, machine) {
        Some(attempt) => text(keyring, machine, Grant::Install(attempt)),
        None => {
            let tag = bootenv_tag(state, state.machine_with_uuid(machine)?);
            let until = Timestamp(end_of_boot(steady(state, now)).0.saturating_add(tag));
            text(keyring, bearer(state, machine), Grant::Boot(until))
        }
    }
}

/// The token for the private files of a diskless OS. Each is later than the one before.
pub fn issue_for_diskless(
    state: &State,
    keyring: &Keyring,
    machine: Uuid,
    now: Timestamp,
) -> Option<String> {
    let grant = Grant::Diskless(steady(state, now).plus_secs(LIFE_SECS));
    text(keyring, bearer(state, machine), grant)
}

/// The end of a token from [`issue_for_diskless`], if it is good for this machine now.
pub fn end_of_diskless(cluster: &Cluster, machine: Uuid, token: &str) -> Option<Timestamp> {
    match read_now(cluster, &cluster.keyring().ok()?, machine, token)? {
        Grant::Diskless(until) if !has_ended(cluster, until) => Some(until),
        _ => None,
    }
}

/// For whom the token of a boot is signed. For a machine of a pool this changes with each claim and each release, so
/// that nobody reads the secrets of the next holder.
fn bearer(state: &State, machine: Uuid) -> Uuid {
    match state.tenancy(machine) {
        Some(revision) => Uuid::new_v5(&machine, &revision.0.to_be_bytes()),
        None => machine,
    }
}

/// As [`read`], for the machine as it is now: the token of a boot under a former holder grants nothing.
pub fn read_now(cluster: &Cluster, keyring: &Keyring, machine: Uuid, token: &str) -> Option<Grant> {
    let signed_for = match token.starts_with(BOOT) {
        true => cluster.read(|state| bearer(state, machine)),
        false => machine,
    };
    read(keyring, signed_for, token)
}

fn open_attempt(state: &State, machine: Uuid) -> Option<Attempt> {
    let present = state.active_install(machine)?.present();
    Some(present).filter(|attempt| state.admits(machine, *attempt))
}

/// The token that grants this to a machine; absent when the cluster has no keyring.
pub fn text(keyring: &Keyring, machine: Uuid, grant: Grant) -> Option<String> {
    let message = message(machine, grant);
    let proof = keyring.sign(Purpose::MachineTokens, &message).ok()?;
    let proof = hex::encode(proof);
    Some(match grant {
        Grant::Install(Attempt { order, number }) => format!("{INSTALL}{number}_{order}_{proof}"),
        Grant::Boot(until) | Grant::Diskless(until) => format!("{BOOT}{}_{proof}", until.0),
    })
}

/// What a token grants to this machine, whether that is over or not; nothing when no node made it
/// for this machine.
pub fn read(keyring: &Keyring, machine: Uuid, token: &str) -> Option<Grant> {
    let (head, proof) = token.rsplit_once('_')?;
    let grants = if let Some(attempt) = head.strip_prefix(INSTALL) {
        let (number, order) = attempt.split_once('_')?;
        vec![Grant::Install(Attempt {
            order: Revision(order.parse().ok()?),
            number: number.parse().ok()?,
        })]
    } else {
        let until = Timestamp(head.strip_prefix(BOOT)?.parse().ok()?);
        vec![Grant::Boot(until), Grant::Diskless(until)]
    };
    let proof = hex::decode(proof).ok()?;
    let is_authentic =
        |grant: &Grant| keyring.verify(Purpose::MachineTokens, &message(machine, *grant), &proof);
    grants.into_iter().find(is_authentic)
}

/// Whether a token is good for this machine now, as far as this node knows: who has to be sure
/// confirms with a quorum first.
pub fn is_good(cluster: &Cluster, machine: Uuid, token: &str) -> bool {
    let Ok(keyring) = cluster.keyring() else {
        return false;
    };
    match read_now(cluster, &keyring, machine, token) {
        Some(Grant::Install(attempt)) => cluster.read(|state| state.admits(machine, attempt)),
        // What is read while a machine is installed is for who installs it.
        Some(Grant::Boot(until)) => {
            !has_ended(cluster, until)
                && cluster.read(|state| open_attempt(state, machine).is_none())
        }
        Some(Grant::Diskless(_)) | None => false,
    }
}

/// As [`is_good`], for whatever may reveal a secret: the token of a boot also ends when the machine gets another bootenv.
pub fn may_read(cluster: &Cluster, machine: Uuid, token: &str) -> bool {
    let keyring = cluster.keyring().ok();
    let grant = keyring.and_then(|keyring| read_now(cluster, &keyring, machine, token));
    let has_its_bootenv = match grant {
        Some(Grant::Boot(until)) => cluster.read(|state| has_bootenv_of(state, machine, until)),
        // An attempt ends with its bootenv anyway.
        Some(Grant::Install(_)) => true,
        Some(Grant::Diskless(_)) | None => false,
    };
    has_its_bootenv && is_good(cluster, machine, token)
}

/// Whether a machine has never left the bootenv for which the token with this end was made.
fn has_bootenv_of(state: &State, machine: Uuid, until: Timestamp) -> bool {
    let Some(machine) = state.machine_with_uuid(machine) else {
        return false;
    };
    match until.0 % MINUTE_MS {
        // Nodes of 0.8.0 name no bootenv. But they give such a token neither to a disk nor to an installer.
        0 => {
            let bootenv = state.bootenv(state.bootenv_of(machine));
            bootenv.is_some_and(|bootenv| !bootenv.installs)
                && left_bootenv(state, machine).is_none()
        }
        tag => tag == bootenv_tag(state, machine),
    }
}

fn left_bootenv(state: &State, machine: &Machine) -> Option<Revision> {
    state.timeline(machine.uuid)?.left_bootenv
}

/// The milliseconds after the full hour at which the tokens of a bootenv end; never 0. The end is signed, so it binds a
/// token to one stay in its bootenv, in a format that the nodes of 0.8.0 accept too.
fn bootenv_tag(state: &State, machine: &Machine) -> u64 {
    let since = left_bootenv(state, machine).unwrap_or_default();
    let stay = format!("{} {since}", state.bootenv_of(machine));
    let [a, b, c, d, ..] = Sha256::of(stay.as_bytes()).0;
    1 + u64::from(u32::from_be_bytes([a, b, c, d])) % (MINUTE_MS - 1)
}

/// Whether the token of a boot has expired.
pub fn has_ended(cluster: &Cluster, until: Timestamp) -> bool {
    let now = cluster.now();
    cluster.read(|state| steady(state, now)) >= until
}

/// The time as if it had never been set back. Nothing can change the end that is written in a token.
fn steady(state: &State, now: Timestamp) -> Timestamp {
    Timestamp(now.0.saturating_add(state.time_set_back()))
}

fn end_of_boot(now: Timestamp) -> Timestamp {
    let hours = now.secs_since(Timestamp(0)).div_ceil(HOUR_SECS);
    Timestamp(0).plus_secs(hours.saturating_mul(HOUR_SECS).saturating_add(LIFE_SECS))
}

fn message(machine: Uuid, grant: Grant) -> Vec<u8> {
    let machine = &machine.as_bytes()[..];
    match grant {
        Grant::Install(Attempt { order, number }) => [
            b"install ",
            machine,
            &order.0.to_be_bytes(),
            &number.to_be_bytes(),
        ]
        .concat(),
        Grant::Boot(until) => [b"boot ", machine, &until.0.to_be_bytes()].concat(),
        Grant::Diskless(until) => [b"diskless ", machine, &until.0.to_be_bytes()].concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_of_a_boot_is_good_for_a_day_and_the_same_for_an_hour() {
        let hour = |count: u64| Timestamp(0).plus_secs(count * HOUR_SECS);
        assert_eq!(end_of_boot(hour(5)), hour(29));
        assert_eq!(end_of_boot(Timestamp(hour(5).0 + 1000)), hour(30));
        assert_eq!(end_of_boot(hour(6)), hour(30));
        assert_eq!(end_of_boot(Timestamp(u64::MAX)), Timestamp(u64::MAX));
    }
}
