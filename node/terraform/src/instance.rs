//! The resource `muster_instance`: a claim of one machine.
//!
//! Its holder identifies the claim, and the same claim again gives the same machine. So any request here can be
//! repeated, at another node or by the next apply, and no machine is lost with a state that was never saved.

mod plan;
mod progress;
mod timeouts;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use muster_client::{Call, Client, Error};
use muster_types::Code;
use muster_types::claims::{
    CLAIM_MACHINES, Claim, ClaimedMachine, ClaimsQuery, LIST_CLAIMS, LIST_POOLED, NewClaim,
    PooledMachine, RELEASE_MACHINES, Release,
};
use serde::de::DeserializeOwned;
use serde_json::Value as Json;
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio_util::sync::CancellationToken;

use crate::change::{Applied, Change, Kept, Plan};
use crate::site::{self, Failure, PATIENCE, PAUSE, has_code};
use crate::value::Value;
pub use plan::attributes;
use plan::text;
use progress::Progress;
use timeouts::Wait;

/// The private data of an instance that was planned. A replacement is planned twice, and has it the second time.
pub const PLANNED: &[u8] = b"planned";

/// The holder in a dry run. The real one still has its former claim, which cannot change.
const TRIAL_HOLDER: &str = "trial-of-a-plan";

/// The instances of one run of OpenTofu.
pub struct Instances {
    stopped: CancellationToken,
    /// The pools and holders of those that were planned.
    planned: RefCell<BTreeSet<(String, String)>>,
    /// The UUIDs of the machines that new ones have got.
    claimed: RefCell<BTreeSet<String>>,
    /// A lock for each holder.
    turns: RefCell<BTreeMap<String, Arc<Mutex<()>>>>,
}

impl Instances {
    /// Their waits end when `stopped` is cancelled.
    pub fn new(stopped: CancellationToken) -> Self {
        Self {
            stopped,
            planned: RefCell::default(),
            claimed: RefCell::default(),
            turns: RefCell::default(),
        }
    }

    /// The plan. It refuses two instances with one holder, which would share a machine.
    pub fn plan(&self, prior: &Kept, config: &Value) -> Result<Plan, String> {
        if let Some(pool) = config.get("pool").text()
            && let Some(holder) = config.get("holder").text()
            && !is_replacement(prior)
            && !self
                .planned
                .borrow_mut()
                .insert((pool.to_owned(), holder.to_owned()))
        {
            return Err(format!(
                "another instance has the holder `{holder}` too; give each one its own, as in \"{holder}-${{count.index}}\""
            ));
        }
        plan::planned(&prior.state, config)
    }

    /// Claims or releases the machine.
    pub async fn apply(&self, client: &Client, change: &Change) -> Result<Applied, String> {
        if change.prior.state.is_null() {
            self.create(client, &change.planned).await
        } else if change.planned.is_null() {
            self.destroy(client, &change.prior.state).await
        } else {
            Ok(Applied::to(Kept::of(change.planned.clone())))
        }
    }

    /// A resource that gets another name is created and destroyed at once. Without turns, the new one could get the
    /// machine of its holder just before the old one releases it.
    async fn turn_of(&self, holder: &str) -> OwnedMutexGuard<()> {
        let lock = {
            let mut turns = self.turns.borrow_mut();
            Arc::clone(turns.entry(holder.to_owned()).or_default())
        };
        lock.lock_owned().await
    }

    async fn create(&self, client: &Client, planned: &Value) -> Result<Applied, String> {
        let deadline = Instant::now() + Wait::CREATE.of(planned)?;
        let claim_deadline = deadline.min(Instant::now() + Wait::CLAIM.of(planned)?);
        let turn = self.turn_of(text(planned, "holder")).await;
        let claim = self
            .claim(client, &plan::order(planned), claim_deadline)
            .await?;
        let mut machine = only_machine(&claim)?.clone();
        self.claimed.borrow_mut().insert(machine.uuid.clone());
        drop(turn);
        // From here on the state has the machine, whatever goes wrong.
        let ready = self
            .until_ready(client, &claim.holder, &mut machine, deadline)
            .await;
        Ok(Applied {
            kept: Kept::of(plan::with_machine(planned, &machine)),
            warnings: claim.warnings,
            error: ready.err(),
        })
    }

    async fn claim(
        &self,
        client: &Client,
        order: &NewClaim,
        deadline: Instant,
    ) -> Result<Claim, String> {
        let call = Call::to(&CLAIM_MACHINES, &[]).newer().body(order);
        let mut is_waiting = false;
        loop {
            // A refusal would be in the audit record each time, and that of a dry run is not.
            let asked = match is_waiting {
                true => call.clone().dry_run(),
                false => call.clone(),
            };
            match client.ask(asked).await {
                Ok(_) if is_waiting => is_waiting = false,
                Ok(claim) => return Ok(claim),
                Err(error) if has_code(&error, "no_machines") => {
                    is_waiting = true;
                    let why = format!("{error}. To wait longer, set `timeouts.claim`");
                    self.pause(deadline, &why).await?;
                }
                Err(error) => {
                    let failure = Failure::from(error);
                    if !failure.may_pass {
                        return Err(failure.text);
                    }
                    let why = format!(
                        "{}. The claim may have been made; the next apply finds it",
                        failure.text
                    );
                    self.pause(deadline + PATIENCE, &why).await?;
                }
            }
        }
    }

    /// Waits for the install, and keeps `machine` up to date.
    async fn until_ready(
        &self,
        client: &Client,
        holder: &str,
        machine: &mut ClaimedMachine,
        deadline: Instant,
    ) -> Result<(), String> {
        let mut progress = progress::of_claim(machine);
        while self.goes_on(progress, deadline).await? {
            progress = match site::read_once(client, &claims_of(holder)).await {
                Ok(page) => match held(page, &machine.uuid)? {
                    Some(now) => {
                        *machine = now;
                        progress::of_claim(machine)
                    }
                    None => Progress::Failed(format!("somebody has released `{}`", machine.name)),
                },
                Err(failure) => unread(failure),
            };
        }
        Ok(())
    }

    async fn destroy(&self, client: &Client, instance: &Value) -> Result<Applied, String> {
        let (holder, uuid) = (text(instance, "holder"), text(instance, "uuid"));
        let mut gone = Applied::to(Kept::of(Value::Null));
        let turn = self.turn_of(holder).await;
        if self.claimed.borrow().contains(uuid) {
            gone.warnings.push(format!(
                "machine `{}` was neither released nor installed again, because a new instance with the holder `{holder}` \
                 has taken it over. With `create_before_destroy`, give a replacement another holder",
                text(instance, "name")
            ));
            return Ok(gone);
        }
        let deadline = Instant::now() + Wait::DELETE.of(instance)?;
        let order = Release {
            machines: vec![uuid.to_owned()],
            holder: Some(holder.to_owned()),
        };
        let call = Call::to(&RELEASE_MACHINES, &[]).newer().body(&order);
        loop {
            let progress = match client.json(call.clone()).await {
                Err(error) if !has_code(&error, "not_found") => unread(error.into()),
                _ => Progress::Done,
            };
            if !self.goes_on(progress, deadline).await? {
                break;
            }
        }
        drop(turn);
        self.until_free(client, holder, uuid, deadline).await?;
        Ok(gone)
    }

    /// Waits for the release, so that a replacement can have the same machine.
    async fn until_free(
        &self,
        client: &Client,
        holder: &str,
        uuid: &str,
        deadline: Instant,
    ) -> Result<(), String> {
        let call: Call = Call::to(&LIST_POOLED, &[])
            .newer()
            .with(&query(holder))
            .cast();
        loop {
            let progress = match site::read_once(client, &call).await {
                Ok(page) => {
                    let listed: Vec<PooledMachine> = items(page)?;
                    progress::of_release(listed.iter().find(|it| it.uuid == uuid))
                }
                Err(failure) => unread(failure),
            };
            if !self.goes_on(progress, deadline).await? {
                return Ok(());
            }
        }
    }

    /// Whether to ask again. It says so after a pause.
    async fn goes_on(&self, progress: Progress, deadline: Instant) -> Result<bool, String> {
        match progress {
            Progress::Done => Ok(false),
            Progress::Failed(why) => Err(why),
            Progress::Pending(why) => self.pause(deadline, &why).await.map(|()| true),
        }
    }

    /// Fails with `why` after the deadline, and after Ctrl-C.
    async fn pause(&self, deadline: Instant, why: &str) -> Result<(), String> {
        if Instant::now() >= deadline {
            return Err(format!("timed out: {why}"));
        }
        let slept = self.stopped.run_until_cancelled(tokio::time::sleep(PAUSE));
        slept.await.ok_or_else(|| format!("interrupted: {why}"))
    }
}

/// Whether this is the second plan of an instance that is replaced: that of its successor.
pub fn is_replacement(prior: &Kept) -> bool {
    prior.state.is_null() && !prior.private.is_empty()
}

/// Fails if the cluster would refuse what a claim brings. A typo must not show only after a machine has been erased.
pub async fn try_out(client: &Client, planned: &Value) -> Result<(), String> {
    let order = NewClaim {
        holder: TRIAL_HOLDER.to_owned(),
        ..plan::order(planned)
    };
    let call = Call::to(&CLAIM_MACHINES, &[]).newer().body(&order);
    // The release makes room in a full pool, and the user of a plan may have fewer rights than that of the apply.
    let is_mistake = |error: &Error| {
        let codes = [Code::Invalid, Code::NotFound, Code::Unrenderable];
        codes.iter().any(|code| has_code(error, code.word()))
    };
    match client.json(call.dry_run()).await {
        Err(error) if is_mistake(&error) => Err(site::told(error)),
        _ => Ok(()),
    }
}

/// The instance as it is now. Null if its holder no longer has the machine.
pub async fn read(client: &Client, instance: &Value) -> Result<Kept, String> {
    let page = site::read(client, &claims_of(text(instance, "holder"))).await?;
    let machine = held(page, text(instance, "uuid"))?;
    let state = machine.map_or(Value::Null, |it| plan::with_machine(instance, &it));
    Ok(Kept::of(state))
}

/// The instance of a holder.
pub async fn import(client: &Client, holder: &str) -> Result<Kept, String> {
    let claims: Vec<Claim> = items(site::read(client, &claims_of(holder)).await?)?;
    let [claim] = claims.as_slice() else {
        return Err(format!(
            "holder `{holder}` has {} claims, and an instance is one; `muster machines claims` shows the holders",
            claims.len()
        ));
    };
    Ok(Kept::of(plan::imported(claim, only_machine(claim)?)))
}

fn only_machine(claim: &Claim) -> Result<&ClaimedMachine, String> {
    match claim.machines.as_slice() {
        [machine] => Ok(machine),
        all => Err(format!(
            "holder `{}` has {} machines, and an instance is one; give it a holder of its own",
            claim.holder,
            all.len()
        )),
    }
}

fn query(holder: &str) -> ClaimsQuery {
    ClaimsQuery {
        holder: Some(holder.to_owned()),
        pool: None,
    }
}

fn claims_of(holder: &str) -> Call {
    Call::to(&LIST_CLAIMS, &[])
        .newer()
        .with(&query(holder))
        .cast()
}

/// This machine, if one of the claims on the page has it.
fn held(page: Option<Json>, uuid: &str) -> Result<Option<ClaimedMachine>, String> {
    let claims: Vec<Claim> = items(page)?;
    let mut machines = claims.into_iter().flat_map(|claim| claim.machines);
    Ok(machines.find(|it| it.uuid == uuid))
}

/// The items of a list. A list that is missing is not empty.
fn items<T: DeserializeOwned>(page: Option<Json>) -> Result<Vec<T>, String> {
    let page =
        page.ok_or("this cluster has no claims; upgrade it, and run `muster cluster finalize`")?;
    serde_json::from_value(page["items"].clone())
        .map_err(|error| Error::Unreadable(error).to_string())
}

/// A wait outlasts the death of a node, and an election.
fn unread(failure: Failure) -> Progress {
    match failure.may_pass {
        true => Progress::Pending(failure.text),
        false => Progress::Failed(failure.text),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn two_instances_cannot_have_one_holder() {
        let instances = Instances::new(CancellationToken::new());
        let config = Value::config(&attributes(), &json!({"pool": "lab", "holder": "web"}));
        let mut prior = Kept::of(Value::Null);
        assert!(instances.plan(&prior, &config).is_ok());
        let refusal = instances.plan(&prior, &config).err().unwrap();
        assert!(refusal.contains("web-${count.index}"), "{refusal}");
        prior.private = PLANNED.to_vec();
        assert!(instances.plan(&prior, &config).is_ok());
    }
}
