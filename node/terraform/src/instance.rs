//! The resource `muster_instance`: a claim of one machine.
//!
//! The state holds the id of the claim, and only that claim is ever released. A create finishes its claim before the state
//! gets it, because a node lets other creations take an unfinished one over.

mod checks;
mod claims;
mod creation;
mod plan;
mod progress;
mod rebuild;
mod rebuild_plan;
mod timeouts;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use muster_client::{ApiCall, ApiClient};
use muster_types::Code;
use muster_types::claims::{
    Claim, ClaimedMachine, LIST_POOLED, NewClaim, PooledMachine, RELEASE_MACHINES, Release,
};
use tokio_util::sync::CancellationToken;

use crate::change::{Applied, ResourceChange, ResourcePlan, ResourceState};
use crate::site::{self, PATIENCE, PAUSE, RequestFailure, has_code};
use crate::value::Value;
pub use checks::release_warnings;
use claims::{Holding, claims_of, items, only_machine, query};
pub use claims::{import, read};
use creation::{CreationToken, send_claim};
pub use plan::attributes;
use plan::text;
use progress::InstanceProgress;
use timeouts::Wait;

/// How long a create waits for the claim of its holder to end. A resource that gets another name is created and destroyed
/// at the same time.
const HOLDER_WAIT: Duration = Duration::from_secs(10);

/// The instances of one run of OpenTofu.
pub struct Instances {
    stopped: CancellationToken,
    /// The pools and holders of those that were planned.
    planned: RefCell<BTreeSet<(String, String)>>,
    /// Whether this run changes a profile or another object. Those that an instance depends on are planned before it.
    changes_objects: Cell<bool>,
}

impl Instances {
    /// Their waits end when `stopped` is cancelled.
    pub fn new(stopped: CancellationToken) -> Self {
        Self {
            stopped,
            planned: RefCell::default(),
            changes_objects: Cell::new(false),
        }
    }

    /// Notes that the plan has a change of an object.
    pub fn note_changed_object(&self) {
        self.changes_objects.set(true);
    }

    /// The plan. There is no client while the login is unknown.
    pub async fn plan(
        &self,
        client: Option<&ApiClient>,
        prior: &ResourceState,
        config: &Value,
    ) -> Result<ResourcePlan, String> {
        self.check_holder_is_unique(prior, config)?;
        let still_fits = match client.filter(|_| plan::has_other_conditions(&prior.state, config)) {
            Some(client) => checks::machine_fits(client, &prior.state, config).await?,
            None => false,
        };
        let mut plan = plan::planned(&prior.state, config, still_fits)?;
        if prior.state.is_null() {
            if let Some(client) = client.filter(|_| config.get("pool").is_known()) {
                let replaced = uuid::Uuid::try_parse_ascii(&prior.private).ok();
                plan.warnings = checks::try_out(client, &plan.state, config, replaced).await?;
            }
        } else if plan.replaced_by.is_empty() && plan::is_rebuild(&prior.state, &plan.state) {
            let changes_objects = self.changes_objects.get();
            plan =
                rebuild::completed_plan(client, &prior.state, plan.state, config, changes_objects)
                    .await?;
        } else if let Some(client) = client.filter(|_| plan.replaced_by.contains(&"holder")) {
            checks::check_holder_is_free(client, config).await?;
        }
        Ok(plan)
    }

    fn check_holder_is_unique(&self, prior: &ResourceState, config: &Value) -> Result<(), String> {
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
        Ok(())
    }

    /// Claims the machine, changes its claim, or releases it.
    pub async fn apply(
        &self,
        client: &ApiClient,
        change: &ResourceChange,
    ) -> Result<Applied, String> {
        if change.prior.state.is_null() {
            self.create(client, &change.planned).await
        } else if change.planned.is_null() {
            self.destroy(client, &change.prior.state).await
        } else {
            self.update(client, change).await
        }
    }

    async fn update(&self, client: &ApiClient, change: &ResourceChange) -> Result<Applied, String> {
        let (prior, planned) = (&change.prior.state, &change.planned);
        let mut applied = match planned.get("ttl") == prior.get("ttl") {
            true => Applied::to(ResourceState::of(planned.clone())),
            false => claims::extend(client, planned).await?,
        };
        if plan::is_rebuild(prior, planned) {
            let deadline = Instant::now() + Wait::CREATE.of(&change.config)?;
            let claim = rebuild::start(client, planned, &change.config).await?;
            let mut machine = only_machine(&claim)?.clone();
            if let Err(why) = self
                .until_ready(client, &claim, &mut machine, deadline)
                .await
            {
                applied.kept.state = applied
                    .kept
                    .state
                    .with(plan::NEEDS_REBUILD, Value::Bool(true));
                applied.error = Some(format!(
                    "{why}. The next apply tries again, unless the machine is installed by then"
                ));
            }
            applied.warnings.extend(claim.warnings);
        }
        Ok(applied)
    }

    async fn create(&self, client: &ApiClient, planned: &Value) -> Result<Applied, String> {
        let deadline = Instant::now() + Wait::CREATE.of(planned)?;
        let claim_deadline = deadline.min(Instant::now() + Wait::CLAIM.of(planned)?);
        let mut order = plan::order(planned);
        let token = CreationToken::of(&order);
        order.creation = Some(token.id);
        let claim = self.claim(client, &order, claim_deadline).await?;
        let mut machine = only_machine(&claim)?.clone();
        // From here on the state has the machine, whatever goes wrong, if only the claim can be finished.
        let ready = self
            .until_ready(client, &claim, &mut machine, deadline)
            .await;
        match claims::finish(client, &claim).await {
            Ok(()) => token.discard(),
            Err(error) if has_code(&error, Code::Conflict.word()) => return Err(lost(&machine)),
            Err(error) => return Err(unfinished(&claim.holder, &site::told(error))),
        }
        let created = plan::with_claim(planned, &claim, &machine);
        Ok(Applied {
            kept: ResourceState::of(rebuild_plan::refreshed(client, created).await),
            warnings: claim.warnings,
            error: ready.err(),
        })
    }

    async fn claim(
        &self,
        client: &ApiClient,
        order: &NewClaim,
        deadline: Instant,
    ) -> Result<Claim, String> {
        let holder_deadline = deadline.min(Instant::now() + HOLDER_WAIT);
        let mut is_waiting = false;
        loop {
            // A refusal would be in the audit record each time, and that of a dry run is not.
            match send_claim(client, order, is_waiting).await {
                Ok(Some(_)) if is_waiting => is_waiting = false,
                Ok(Some(claim)) => return Ok(claim),
                Ok(None) if Instant::now() >= holder_deadline => return Err(taken(&order.holder)),
                Ok(None) => {
                    is_waiting = true;
                    self.pause(deadline + PAUSE, &taken(&order.holder)).await?;
                }
                Err(error) if has_code(&error, Code::NoMachines.word()) => {
                    is_waiting = true;
                    let why = format!("{error}. To wait longer, set `timeouts.claim`");
                    self.pause(deadline, &why).await?;
                }
                Err(error) => {
                    let failure = RequestFailure::from(error);
                    if !failure.may_pass {
                        return Err(failure.text);
                    }
                    let why = format!(
                        "{}. The claim may have been made; the next apply in this directory finds it",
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
        client: &ApiClient,
        claim: &Claim,
        machine: &mut ClaimedMachine,
        deadline: Instant,
    ) -> Result<(), String> {
        let mut progress = progress::of_claim(machine);
        while self.goes_on(progress, deadline).await? {
            progress = match site::read_once(client, &claims_of(&claim.holder)).await {
                Ok(page) => match claims::with_machine(items(page)?, &machine.uuid) {
                    Some((present, now)) if present.id == claim.id => {
                        *machine = now;
                        progress::of_claim(machine)
                    }
                    _ => InstanceProgress::Failed(lost(machine)),
                },
                Err(failure) => unread(failure),
            };
        }
        Ok(())
    }

    async fn destroy(&self, client: &ApiClient, instance: &Value) -> Result<Applied, String> {
        let (holder, uuid) = (text(instance, "holder"), text(instance, "uuid"));
        let deadline = Instant::now() + Wait::DELETE.of(instance)?;
        let mut gone = Applied::to(ResourceState::of(Value::Null));
        match claims::holding(client, instance).await? {
            Holding::Own(claim, _) => {
                gone.warnings = self.release(client, &claim, uuid, deadline).await?
            }
            Holding::OtherUser(user) => {
                return Err(format!(
                    "user `{user}` has made the present claim of `{holder}`, and this state is too old to tell whether it is \
                     the same claim. Destroy it as that user. If it is another claim, remove the instance with `tofu state rm`"
                ));
            }
            Holding::Hidden => {
                return Err(format!(
                    "you may not release the claim of `{holder}`, so its machine would stay claimed. Destroy it as the user \
                     who has made the claim. If the claim has ended, remove the instance with `tofu state rm`"
                ));
            }
            Holding::Ended => {}
        }
        self.until_free(client, holder, uuid, deadline).await?;
        Ok(gone)
    }

    /// Releases the machine of a claim, and returns the warnings about its other uses.
    async fn release(
        &self,
        client: &ApiClient,
        claim: &Claim,
        uuid: &str,
        deadline: Instant,
    ) -> Result<Vec<String>, String> {
        let order = Release {
            machines: vec![uuid.to_owned()],
            holder: Some(claim.holder.clone()),
            claim: Some(claim.id),
        };
        loop {
            let call = ApiCall::to(&RELEASE_MACHINES, &[]).body(&order);
            match client.ask(call).await {
                Ok(released) => return Ok(released.warnings),
                Err(error) if has_code(&error, Code::NotFound.word()) => return Ok(Vec::new()),
                Err(error) => drop(self.goes_on(unread(error.into()), deadline).await?),
            }
        }
    }

    /// Waits for the release, so that a replacement can have the same machine.
    async fn until_free(
        &self,
        client: &ApiClient,
        holder: &str,
        uuid: &str,
        deadline: Instant,
    ) -> Result<(), String> {
        let call: ApiCall = ApiCall::to(&LIST_POOLED, &[]).with(&query(holder)).cast();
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
    async fn goes_on(&self, progress: InstanceProgress, deadline: Instant) -> Result<bool, String> {
        match progress {
            InstanceProgress::Done => Ok(false),
            InstanceProgress::Failed(why) => Err(why),
            InstanceProgress::Pending(why) => self.pause(deadline, &why).await.map(|()| true),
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

/// The private data of a planned instance. A replacement is planned twice, and so learns which machine it releases.
pub fn private_data(planned: &Value) -> Vec<u8> {
    planned.get("uuid").text().unwrap_or("planned").into()
}

/// Whether this is the second plan of an instance that is replaced: that of its successor.
fn is_replacement(prior: &ResourceState) -> bool {
    prior.state.is_null() && !prior.private.is_empty()
}

fn taken(holder: &str) -> String {
    format!(
        "holder `{holder}` already has a claim, which another state or a person may use. Give this instance another holder, \
         also with `create_before_destroy`, in a test and in each workspace. To manage that claim here, run \
         `tofu import ADDRESS {holder}`"
    )
}

fn unfinished(holder: &str, why: &str) -> String {
    format!(
        "{why}. The claim of `{holder}` exists, but is not in the state; apply again in this directory, or run \
         `tofu import ADDRESS {holder}`"
    )
}

fn lost(machine: &ClaimedMachine) -> String {
    format!(
        "somebody has released `{}`, or another apply has taken its claim over",
        machine.name
    )
}

/// A wait outlasts the death of a node, and an election.
fn unread(failure: RequestFailure) -> InstanceProgress {
    match failure.may_pass {
        true => InstanceProgress::Pending(failure.text),
        false => InstanceProgress::Failed(failure.text),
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
        let mut prior = ResourceState::of(Value::Null);
        assert!(instances.check_holder_is_unique(&prior, &config).is_ok());
        let refusal = instances
            .check_holder_is_unique(&prior, &config)
            .err()
            .unwrap();
        assert!(refusal.contains("web-${count.index}"), "{refusal}");
        prior.private = private_data(&config);
        assert!(instances.check_holder_is_unique(&prior, &config).is_ok());
    }
}
