//! Derives the passwords that Muster gives to BMCs, so that a restored cluster can find them again (ADR 52).

use muster_bmc::Password;
use muster_bmc::order::NewPassword;
use muster_raft::{Cluster, Purpose};
use muster_site::prepare::seal_bmc_password;
use muster_storage::model::{Bmc, BmcProblem, KeptPassword, Machine};
use muster_storage::{State, Timestamp};

use crate::problem::failed;

/// How many passwords the first pass of a search goes through, the stored ones included.
const FIRST_PASS: u32 = 8;

/// For so many rounds of refusals, polls go on with a search. That is about a day, and reaches 16 passwords.
const POLLED_ROUNDS: u32 = 64;

/// The next password for the BMC of a machine.
pub(crate) fn next(cluster: &Cluster, machine: &Machine) -> Result<NewPassword, BmcProblem> {
    let (bmc, last) = cluster.read(|state| last_derived(state, machine));
    derive(cluster, machine, &bmc, last.saturating_add(1))
}

/// The passwords that the cluster may have generated between its backup and its restore, the earliest first.
pub(crate) fn since_backup(
    cluster: &Cluster,
    machine: &Machine,
) -> Result<Vec<NewPassword>, BmcProblem> {
    let search = cluster.read(|state| {
        state.searches_bmc_password(machine).then(|| {
            let refused = state.power_or_blank(machine.uuid).refused_logins;
            let pass = pass_length(refused.map_or(0, |refused| refused.rounds));
            let stored = u32::try_from(state.bmc_passwords(machine).len()).unwrap_or(pass);
            (last_derived(state, machine), pass.saturating_sub(stored))
        })
    });
    let Some(((bmc, last), count)) = search else {
        return Ok(Vec::new());
    };
    (1..=count)
        .map(|step| derive(cluster, machine, &bmc, last.saturating_add(step)))
        .collect()
}

/// Whether a poll is to try more of these at a BMC that has a problem with the login.
pub(crate) fn is_search_due(state: &State, machine: &Machine, now: Timestamp) -> bool {
    let refused = state
        .power(machine.uuid)
        .and_then(|power| power.refused_logins);
    refused.is_none_or(|refused| refused.rounds < POLLED_ROUNDS && refused.counted(now) == 0)
        && state.searches_bmc_password(machine)
}

/// Whether a password was generated before the present key, which may have replaced one that has leaked.
pub(crate) fn is_of_former_key(cluster: &Cluster, new: &NewPassword) -> bool {
    text(cluster, &new.kept.bmc, new.kept.number).is_ok_and(|text| text != new.password.text)
}

/// Logins go on by one password in two rounds. Later passes are twice as long each, so no password is out of reach.
fn pass_length(rounds: u32) -> u32 {
    1 << (rounds / 2).max(FIRST_PASS).ilog2()
}

/// The BMC with which a new password is stored, and the number of its last one.
fn last_derived(state: &State, machine: &Machine) -> (Bmc, u32) {
    let kept = state.bmc_passwords(machine);
    // An SSH host key counts only if it was accepted together with a password that has worked.
    let working = kept.iter().find(|kept| kept.has_worked);
    let bmc = working
        .map(|kept| &kept.bmc)
        .or(machine.bmc.as_deref())
        .cloned()
        .unwrap_or_default();
    let last = state.last_password_number(machine, &bmc);
    (bmc, last)
}

fn derive(
    cluster: &Cluster,
    machine: &Machine,
    bmc: &Bmc,
    number: u32,
) -> Result<NewPassword, BmcProblem> {
    let text = text(cluster, bmc, number)?;
    let sealed = seal_bmc_password(cluster, &machine.name, bmc.clone(), &text)
        .map_err(|problem| failed(problem.detail))?;
    let kept = KeptPassword { number, ..sealed };
    let password = Password {
        text,
        id: kept.id(),
        is_generated: true,
        has_worked: false,
    };
    Ok(NewPassword { password, kept })
}

/// None is generated while there are two keys, so the older one has derived all.
fn text(cluster: &Cluster, bmc: &Bmc, number: u32) -> Result<String, BmcProblem> {
    let message = message(bmc, number);
    let seed = cluster
        .keyring()
        .and_then(|keyring| keyring.sign_with_oldest(Purpose::BmcPasswords, message.as_bytes()))
        .map_err(|error| failed(error.to_string()))?;
    Ok(Password::from_seed(&seed))
}

/// It has all that a kept password is bound to, so no other host is sent the passwords of this BMC.
fn message(bmc: &Bmc, number: u32) -> String {
    let certificate = bmc.certificate.map(|it| it.to_string()).unwrap_or_default();
    let place = bmc.key().unwrap_or_default();
    format!("{number}\n{certificate}\n{place}\n{}", bmc.user)
}

#[cfg(test)]
mod tests {
    use muster_storage::model::Sha256;

    use super::*;

    /// A later version must find the passwords of this one.
    #[test]
    fn what_a_password_follows_from_never_changes() {
        let bmc = Bmc {
            address: "https://10.0.1.1".to_owned(),
            user: "root".to_owned(),
            certificate: Some(Sha256([0xab; 32])),
            ..Bmc::default()
        };
        let expected = format!("3\n{}\n10.0.1.1 0 \nroot", "ab".repeat(32));
        assert_eq!(message(&bmc, 3), expected);
    }

    #[test]
    fn each_pass_of_a_search_begins_with_the_stored_password_and_skips_none() {
        let places = (0..64).map(|step| step % pass_length(2 * step));
        let expected = [8, 8, 16, 32].into_iter().flat_map(|length| 0..length);
        assert_eq!(Vec::from_iter(places), Vec::from_iter(expected));
    }
}
