//! With which passwords this node logs in to a BMC, and whether it may try now (ADR 52).

use std::collections::HashMap;
use std::net::Ipv4Addr;
use std::sync::LazyLock;
use std::time::Duration;

use muster_bmc::order::NewPassword;
use muster_bmc::{BmcSession, BmcTarget, Logins, NodeRefusals, Password};
use muster_raft::Cluster;
use muster_site::prepare::open_secret;
use muster_storage::command::PowerCommand;
use muster_storage::model::{
    Bmc, BmcCause, BmcProblem, ClientKey, KeptPassword, LeaseState, LoginOutcome, Mac, Machine,
    Octets, Power, RefusedLogins,
};
use muster_storage::{NodeId, State};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use crate::derived_passwords;
use crate::problem::failed;

/// For how long a login waits while another one is tried, and the pause between two looks.
const OTHER_LOGIN: (Duration, Duration) = (Duration::from_secs(5), Duration::from_millis(100));

/// Why this node does not log in.
pub(crate) enum NoLogin {
    /// It may later, and nothing speaks against the password.
    NotYet(String),
    Problem(BmcProblem),
}

impl From<BmcProblem> for NoLogin {
    fn from(problem: BmcProblem) -> Self {
        Self::Problem(problem)
    }
}

impl From<NoLogin> for BmcProblem {
    fn from(why: NoLogin) -> Self {
        match why {
            NoLogin::NotYet(why) => failed(why),
            NoLogin::Problem(problem) => problem,
        }
    }
}

/// The target for a reading or a console. These wait while the password is changed.
pub(crate) async fn for_reading(
    cluster: &Cluster,
    machine: &Machine,
) -> Result<BmcTarget, NoLogin> {
    if cluster.read(|state| {
        state
            .power(machine.uuid)
            .is_some_and(Power::changes_password)
    }) {
        let why = "the password of the BMC is being changed; try again in a moment";
        return Err(NoLogin::NotYet(why.to_owned()));
    }
    for_action(cluster, machine).await
}

/// The target for a power action. Store the [`outcome`] of its session.
pub(crate) async fn for_action(cluster: &Cluster, machine: &Machine) -> Result<BmcTarget, NoLogin> {
    let bmc = machine
        .bmc
        .as_ref()
        .ok_or_else(|| failed("the machine has no BMC"))?;
    if bmc.driver.is_some() {
        return Err(failed(Bmc::ONLY_POWER).into());
    }
    let kept = cluster.read(|state| state.bmc_passwords(machine));
    let mut passwords = kept.iter().map(|kept| opened(cluster, kept));
    let first = passwords
        .next()
        .ok_or_else(|| failed("the BMC has no password; run `muster machines bmc set`"))??;
    let of_node = node_refusals(cluster, machine);
    let mut logins = Logins::new(first, passwords.flatten().collect()).sharing(of_node.clone());
    let was_refused = cluster.read(|state| {
        let power = state.power(machine.uuid);
        power.is_some_and(|power| power.refused_logins.is_some())
    });
    // A search reads the passwords of all machines, which is too slow for every poll. A restore starts a new process,
    // so a success that this node knows is from after it.
    if was_refused || !logins.is_first_proven() {
        for derived in derived_passwords::since_backup(cluster, machine)? {
            logins.add_derived(derived.password, derived.kept);
        }
    }
    let mut target = target_with(cluster, bmc, logins)?;
    cluster.read(|state| {
        target.recall(&state.power_or_blank(machine.uuid));
        target.set_site_quirks(&state.settings().bmc_quirks);
    });
    match reserve(cluster, machine).await? {
        Some(refused) => target.follow_refusals(&refused, cluster.now()),
        None if of_node.recent() >= RefusedLogins::MAX => {
            let why = "the BMC has refused logins, and more could lock its account; try again in a minute";
            return Err(NoLogin::NotYet(why.to_owned()));
        }
        None => {}
    }
    Ok(target)
}

/// Polls, actions, consoles and requests have nothing else in common, so the process keeps these.
fn node_refusals(cluster: &Cluster, machine: &Machine) -> NodeRefusals {
    type ByNodeAndMachine = HashMap<(Uuid, NodeId, Uuid), NodeRefusals>;
    static ALL: LazyLock<Mutex<ByNodeAndMachine>> = LazyLock::new(Mutex::default);
    let key = (cluster.cluster_id(), cluster.node_id(), machine.uuid);
    ALL.lock().entry(key).or_default().clone()
}

/// The target for a BMC that may not be stored yet.
pub fn target_with(
    cluster: &Cluster,
    bmc: &Bmc,
    logins: impl Into<Logins>,
) -> Result<BmcTarget, BmcProblem> {
    BmcTarget::new(bmc, logins, |mac| cluster.read(|state| leased(state, mac)))
}

/// Most BMCs send a client identifier, which is their MAC after the type of Ethernet (RFC 2132 §9.14). An iLO has its own.
fn leased(state: &State, mac: Mac) -> Option<Ipv4Addr> {
    let keys = [
        ClientKey::Mac(mac),
        ClientKey::Id(Octets([&[1], &mac.0[..]].concat())),
    ];
    let leases = keys.iter().flat_map(|key| state.leases_of(key));
    let bound = leases
        .map(|record| &record.object)
        .filter(|lease| lease.state == LeaseState::Bound)
        .chain(state.identified_lease(mac));
    let latest = bound.max_by_key(|lease| lease.bound_at);
    latest
        .map(|lease| lease.address)
        .or_else(|| state.reserved_for_mac(mac))
}

fn opened(cluster: &Cluster, kept: &KeptPassword) -> Result<Password, BmcProblem> {
    Ok(Password {
        text: open_secret(cluster, &kept.owner()).map_err(|problem| failed(problem.detail))?,
        id: kept.id(),
        is_generated: kept.is_generated,
        has_worked: kept.has_worked,
    })
}

/// After a refusal, only the node that a quorum has allowed it tries again. Returns the refusals so far.
async fn reserve(cluster: &Cluster, machine: &Machine) -> Result<Option<RefusedLogins>, NoLogin> {
    let end = Instant::now() + OTHER_LOGIN.0;
    loop {
        let power = cluster.read(|state| state.power_or_blank(machine.uuid));
        let Some(known) = power.refused_logins else {
            return Ok(None);
        };
        let obstacle = known.obstacle(cluster.now());
        let obstacle = obstacle.or_else(|| spared_for_correction(cluster, machine, &known));
        let command = PowerCommand::ReserveLogins {
            machine: machine.uuid,
            known,
        };
        if obstacle.is_none() && commit(cluster, command).await {
            return Ok(Some(known));
        }
        if Instant::now() >= end || obstacle.is_some() && !known.is_reserved {
            let why = obstacle.unwrap_or_else(|| {
                "the BMC has refused logins, and another one needs a quorum".to_owned()
            });
            return Err(
                match power
                    .problem
                    .filter(|problem| problem.cause == BmcCause::Login)
                {
                    Some(problem) => NoLogin::Problem(BmcProblem {
                        detail: format!("{} ({why})", problem.detail),
                        ..problem
                    }),
                    None => NoLogin::NotYet(why),
                },
            );
        }
        sleep(OTHER_LOGIN.1).await;
    }
}

/// A password that has just been refused does not get the last try. So a person who corrects it does not have to wait.
fn spared_for_correction(
    cluster: &Cluster,
    machine: &Machine,
    known: &RefusedLogins,
) -> Option<String> {
    let was_refused = known.rounds > 0 && known.counted(cluster.now()) > 0;
    let passwords = cluster.read(|state| state.bmc_passwords(machine));
    let has_no_other = passwords.len() == 1 || passwords.iter().all(KeptPassword::is_untried);
    (was_refused && has_no_other).then(|| {
        let secs = known.forgotten_at().secs_since(cluster.now()) + 1;
        format!("Muster tries the same password again in {secs} s, and a new one at once")
    })
}

async fn commit(cluster: &Cluster, command: PowerCommand) -> bool {
    let proposed = cluster.propose(cluster.own_proposal(command.into()));
    let Ok(Ok(outcome)) = timeout(OTHER_LOGIN.0, proposed).await else {
        return false;
    };
    cluster.applied(outcome.revision).await;
    outcome.result.is_ok()
}

/// What the cluster must know of the logins of a session.
pub(crate) fn outcome(cluster: &Cluster, session: &BmcSession) -> Box<LoginOutcome> {
    Box::new(session.target().logins().outcome(cluster.now()))
}

/// The password for a change. One that may have been sent before is sent again, so that a BMC never has a choice of three.
pub(crate) fn new_password(
    cluster: &Cluster,
    machine: &Machine,
) -> Result<NewPassword, BmcProblem> {
    if let Some(why) = cluster.read(|state| state.why_no_new_password(machine)) {
        return Err(failed(why));
    }
    let kept = cluster.read(|state| state.bmc_passwords(machine));
    let Some(kept) = kept.into_iter().find(KeptPassword::is_unconfirmed) else {
        return derived_passwords::next(cluster, machine);
    };
    Ok(NewPassword {
        password: opened(cluster, &kept)?,
        kept,
    })
}

/// Refuses to send a password to an SSH host key that was not accepted together with it.
pub(crate) fn check_for_ssh(
    cluster: &Cluster,
    machine: &Machine,
    target: &BmcTarget,
) -> Result<(), BmcProblem> {
    let ssh = machine.bmc.as_ref().and_then(|bmc| bmc.ssh.as_ref());
    let id = target.logins().accepted().map(|password| password.id);
    let mut kept = cluster
        .read(|state| state.bmc_passwords(machine))
        .into_iter();
    match ssh.is_none() || kept.any(|kept| Some(kept.id()) == id && kept.bmc.ssh.as_ref() == ssh) {
        true => Ok(()),
        false => Err(failed(
            "the SSH host key was accepted with another password than the BMC has; run `muster machines bmc ssh` with the one from `muster machines bmc password`",
        )),
    }
}
