//! What keeps machines from being switched or discovered, and jobs from going on.

use muster_render::agent;
use muster_storage::model::{Arch, BmcCause, Mac};
use muster_storage::state::{DISCOVERED_MAX, PendingAction};

use super::super::machines::{ExpiringClaim, Machines};
use super::cluster::MANY;
use super::{Finding, Severity, found};

pub fn findings(facts: &Machines) -> Vec<Finding> {
    let warning = |check, finding: String, meaning, next: &str| {
        found(Severity::Warning, check, finding, meaning, next)
    };
    let paused = facts.is_paused.then(|| {
        let finding = "this cluster was restored, and is paused".to_owned();
        warning(
            "power",
            finding,
            "it powers no machine on or off, runs no job, makes no claim, applies no rule, and sends no DNS updates, webhooks or syslog messages",
            "make sure that the old cluster is gone, then run `muster cluster resume`",
        )
    });
    let problems = facts.problems.iter().map(|(cause, (names, first))| {
        let name = names.first().map_or("", |it| it);
        let finding = match names.len() {
            1 => format!("the BMC of `{name}` cannot be used: {first}"),
            count => {
                format!("the BMCs of {count} machines cannot be used; for `{name}`: {first}")
            }
        };
        warning(
            "power",
            finding,
            "these machines cannot be powered on or off",
            &format!("see `muster machines power status --cached --where power.cause={cause}`"),
        )
        .because(of_bmcs(*cause, names))
    });
    let sharing = facts.sharing.iter().take(MANY).map(|names| {
        let finding = format!(
            "machines {} have the same BMC",
            names
                .iter()
                .take(MANY)
                .cloned()
                .collect::<Vec<_>>()
                .join(", ")
        );
        warning(
            "power",
            finding,
            "none of them can be powered on or off",
            "correct the address with `muster machines bmc set`",
        )
        .about("machine", names.first().map_or("", |it| it))
    });
    let without_medium = facts.without_medium.iter().take(MANY).map(|(kind, name)| {
        let finding = format!("{kind} `{name}` has discovery, but there is no discovery system");
        warning(
            "discovery",
            finding,
            "unknown machines wait in their boot loader",
            "run `muster media add discovery` on Debian, or elsewhere `muster media import` with the archive of a release",
        )
        .because("there is no discovery system")
    });
    let idle = facts.has_idle_rules.then(|| {
        let finding = "there are rules, but no subnet has discovery".to_owned();
        warning(
            "discovery",
            finding,
            "no machine comes to the rules",
            "run `muster subnets patch NAME -p 'discovery: true'`",
        )
    });
    let full = (facts.discovered >= DISCOVERED_MAX).then(|| {
        let finding = format!("the list of discovered machines is full, with {DISCOVERED_MAX}");
        warning(
            "discovery",
            finding,
            "no further machine is discovered",
            "see `muster machines discovered`, and accept or forget some",
        )
    });
    let jobs = facts.paused_jobs.iter().take(MANY).map(|(job, why)| {
        let next = format!("see `muster jobs get {job}`, then retry, skip, resume or cancel it");
        warning(
            "jobs",
            format!("job {job} is paused: {why}"),
            "its machines take no other job and no install",
            &next,
        )
        .because(format!("job {job} is paused"))
        .about("job", &job.to_string())
    });
    let budgets = facts.short_budgets.iter().map(|budget| {
        let finding = format!(
            "more than 90 % of the memory for `{}` is used",
            budget.word()
        );
        warning(
            "budgets",
            finding,
            "when all of it is used, nothing more of this kind is stored",
            budget.advice(),
        )
    });
    paused
        .into_iter()
        .chain(problems)
        .chain(sharing)
        .chain(without_medium)
        .chain(idle)
        .chain(full)
        .chain(of_held_unknown(&facts.held_unknown))
        .chain(jobs)
        .chain(of_the_rest(
            "jobs",
            facts.paused_jobs.len(),
            "jobs are paused",
            "muster jobs list",
        ))
        .chain(facts.without_agent.iter().map(of_missing_agent))
        .chain(budgets)
        .chain(facts.set_aside.iter().take(MANY).map(of_set_aside))
        .chain(of_the_rest(
            "claims",
            facts.set_aside.len(),
            "machines are set aside",
            "muster machines pools",
        ))
        .chain(facts.expiring.iter().take(MANY).map(of_expiring))
        .chain(of_the_rest(
            "claims",
            facts.expiring.len(),
            "claims expire soon",
            "muster machines claims",
        ))
        .chain(facts.pending_after_restore.iter().map(of_pending))
        .collect()
}

/// Counts what a rule has not listed of `all`.
fn of_the_rest(check: &str, all: usize, what: &str, command: &str) -> Option<Finding> {
    let finding = format!(
        "{} more {what}",
        all.checked_sub(MANY).filter(|more| *more > 0)?
    );
    let meaning = "the doctor lists only the first ones";
    Some(found(
        Severity::Warning,
        check,
        finding,
        meaning,
        format!("see `{command}`"),
    ))
}

/// Only a note: any host can cause it, and many sites hold new machines on purpose.
fn of_held_unknown(macs: &[Mac]) -> Option<Finding> {
    let first = macs.first()?;
    let finding = match macs.len() {
        1 => format!("the unknown machine {first} waits in its boot loader"),
        count => format!("{count} unknown machines, such as {first}, wait in their boot loaders"),
    };
    let meaning = "it may be a new server, a machine with a mistyped MAC, or somebody's PC that tries PXE first";
    let next = format!(
        "see `muster machines unknown`, then run `muster machines install NAME --mac {first} --bootenv OS`; to let \
         such machines boot their disks, run `muster settings patch cluster -p 'unknown_bootenv: local'`",
    );
    Some(found(Severity::Note, "discovery", finding, meaning, next))
}

fn of_missing_agent((arch, machines): (&Arch, &Vec<String>)) -> Finding {
    let first = machines.first().map_or("", String::as_str);
    let who = match machines.len() {
        1 => format!("machine `{first}` is"),
        count => format!("{count} machines, such as `{first}`, are"),
    };
    found(
        Severity::Note,
        "jobs",
        format!("{who} {arch}, but the cluster has no agent for that architecture"),
        "such machines cannot run tasks or be erased",
        format!("if they should, run `{}`", agent::upload_command(*arch)),
    )
    .about("machine", first)
}

/// All of them are listed, because each needs a decision.
fn of_pending(pending: &PendingAction) -> Finding {
    let meaning = "it waits for you, because the old cluster may have gone on, and it could erase or open what somebody uses now";
    let finding = found(
        Severity::Warning,
        "restore",
        pending.to_string(),
        meaning,
        format!(
            "run `muster cluster pending list` to see what confirming or cancelling `{}` does",
            pending.id()
        ),
    );
    match pending {
        PendingAction::Install { machine, .. } | PendingAction::Release { machine, .. } => {
            finding.about("machine", machine)
        }
        PendingAction::Claim { holder, .. } => finding.about("claim", holder),
        PendingAction::Offer { pool, .. } => finding.about("pool", pool),
        PendingAction::Job { id, .. } => finding.about("job", &id.to_string()),
        PendingAction::Rule(name) => finding.about("rule", name),
        PendingAction::User(name) => finding.about("user", name),
    }
}

fn of_expiring(claim: &ExpiringClaim) -> Finding {
    let ExpiringClaim {
        holder,
        pool,
        at,
        obstacle,
    } = claim;
    let due = format!("the claim of `{holder}` on pool `{pool}` is set to expire at {at}");
    let extend = format!("`muster machines extend --pool {pool} --holder {holder} --ttl TIME`");
    let (finding, meaning, next) = match obstacle {
        None => (
            due,
            "its machines are released and erased then",
            format!("to keep them, run {extend}"),
        ),
        Some(obstacle) => (
            format!("{due}, but {obstacle}"),
            "its machines stay claimed while this lasts",
            format!(
                "find out who uses them, then release them or run {extend}; \
                 after a restore, the claim waits in `muster cluster pending list`"
            ),
        ),
    };
    found(Severity::Warning, "claims", finding, meaning, next).about("pool", pool)
}

fn of_set_aside((machine, pool): &(String, String)) -> Finding {
    let finding = format!("machine `{machine}` is set aside, because its install has failed");
    let meaning = "a claim gets it only if no other fitting machine is free";
    let next = format!(
        "see `muster machines report {machine}`, fix the cause, then run `muster machines offer {machine} --pool {pool}`"
    );
    found(Severity::Warning, "claims", finding, meaning, next).about("machine", machine)
}

fn of_bmcs(cause: BmcCause, machines: &[String]) -> String {
    let what = match cause {
        BmcCause::Unreachable => "no answer from",
        BmcCause::Certificate => "unaccepted certificate at",
        BmcCause::Login => "login refused by",
        BmcCause::Identity => "another machine behind",
        BmcCause::Answer => "bad answer from",
    };
    match machines {
        [name] => format!("{what} the BMC of `{name}`"),
        _ => format!("{what} the BMCs of {} machines", machines.len()),
    }
}
