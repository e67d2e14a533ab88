//! Sends requests with some consent, and tells the oracle which work is for which request. Also the steps that order
//! installs and jobs.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::command::Steering;
use muster_model::state::DiskTaking;
use muster_model::{Actor, Command, DiskConsent, Effect, GrantedDisks, Revision};
use serde_json::json;
use uuid::Uuid;

use super::ledger::{BOTH_BAYS, Fault, OS_BAY, Request, SecretOwner};
use super::{History, OWN_INSTALLER, SIGN_UP};
use crate::machines::DAY;
use crate::machines::jobs::histories::OPERATOR;
use crate::machines::jobs::histories::generator::{Generator, install_order, steering};
use crate::machines::jobs::histories::oracle::User;

/// The digest of a plan that no request has.
const OTHER_PLAN: &str = "other";

/// For how long an install with `reinstall` waits for its machine.
const REINSTALL_SECS: u64 = 7 * DAY;

/// The install and the job of each machine.
type Works = BTreeMap<Uuid, (Option<Revision>, Option<u64>)>;

/// A request that the cluster has accepted.
pub struct Accepted {
    pub request: Request,
    /// Its dry run.
    pub takings: Vec<DiskTaking>,
    pub effect: Effect,
}

impl History {
    /// Mostly the tenant who has the machine.
    pub fn some_sender(&mut self, machine: Uuid) -> User {
        let owner = self.ledger.record(machine).owner();
        self.chance.of(&[owner, owner, OPERATOR])
    }

    /// Gives up nothing, some disks and machines, or all.
    fn some_consent(&mut self, digest: &str) -> DiskConsent {
        if !self.has_grants() {
            return DiskConsent::default();
        }
        let serials = self.ledger.servers.into_iter().flat_map(|it| it.disks);
        let names = self.ledger.site.machines.values().map(|it| it.name.clone());
        let mut give_up = BTreeSet::from_iter(serials.map(str::to_owned).chain(names));
        match self.chance.below(3) {
            0 => give_up.clear(),
            1 => give_up.retain(|_| self.one_in(2)),
            _ => {}
        }
        let reviewed = match self.chance.below(12) {
            0 => Some(OTHER_PLAN),
            1..4 => Some(digest),
            _ => None,
        };
        DiskConsent {
            reinstall: !self.one_in(4),
            give_up,
            reviewed: reviewed.map(str::to_owned).into_iter().collect(),
        }
    }

    /// Makes a dry run, and sends the command with some consent.
    pub fn ask(&mut self, sender: User, command: impl Into<Command>) -> Option<Accepted> {
        let command = command.into();
        if !self.world.allows(sender, command.clone()) {
            return None;
        }
        let by = Actor(sender.to_owned());
        let plan = self.world.state.disk_plan(&command, &by);
        let request = Request {
            sender,
            consent: self.some_consent(&plan.digest()),
            overrides: !self.one_in(3),
            ..Request::default()
        };
        let mut overridden = self.machines();
        overridden.retain(|_| request.overrides);
        let effect = self.send(sender, command, &overridden, &request.consent);
        Some(Accepted {
            effect: effect.ok()?,
            request,
            takings: plan.takings,
        })
    }

    /// The same for a command that may begin work. Also returns the machines on which it has.
    pub fn order(
        &mut self,
        sender: User,
        command: impl Into<Command>,
    ) -> Option<(Accepted, Vec<Uuid>)> {
        let before = self.works();
        let accepted = self.ask(sender, command)?;
        let begun = self.assign_new_work(&before, &accepted.request, &accepted.takings);
        Some((accepted, begun))
    }

    pub fn works(&self) -> Works {
        let state = &self.world.state;
        let work_of = |machine: Uuid| {
            let install = state.active_install(machine).map(|install| install.order);
            let job = state.open_run(machine).map(|run| run.job);
            (machine, (install, job))
        };
        self.machines().into_iter().map(work_of).collect()
    }

    /// The installs and jobs that are new since `before` are for this request. Returns their machines.
    pub fn assign_new_work(
        &mut self,
        before: &Works,
        request: &Request,
        takings: &[DiskTaking],
    ) -> Vec<Uuid> {
        let mut begun = Vec::new();
        for (machine, (install, job)) in self.works() {
            let (old_install, old_job) = before[&machine];
            if install.is_some() && install != old_install || job.is_some() && job != old_job {
                self.assign(machine, request, takings);
                begun.push(machine);
            }
        }
        begun
    }

    /// What a machine does from now on is for this request.
    pub fn assign(&mut self, machine: Uuid, request: &Request, takings: &[DiskTaking]) {
        if !takings.is_empty() && request.consent.reviewed.contains(OTHER_PLAN) {
            let case = "another plan was reviewed";
            self.ledger.fault(Fault::UnshownDisk, machine, case);
        }
        let (state, params) = (&self.world.state, self.ledger.site.params);
        let install = state.active_install(machine);
        // A job orders its install anew at each retry.
        let expires = request.consent.reinstall && state.open_run(machine).is_none();
        let record = self.ledger.record_mut(machine);
        record.work = Request {
            shown: shown_disks(takings, &record.name),
            bays: install.map_or(BOTH_BAYS, |install| params.bays_of(&install.bootenv)),
            only_clears: params.only_clears,
            purpose: record.purpose.clone(),
            expires_at: expires.then_some(self.world.now.plus_secs(REINSTALL_SECS)),
            is_suspended: record.awaits_confirmation && request.sender != OPERATOR,
            ..request.clone()
        };
        (record.is_doubted, record.has_former_holder) = (false, false);
    }

    /// Some requests are for all machines.
    pub fn order_install(&mut self, machine: Uuid) -> bool {
        let bootenv = self.chance.of(&["deb", "deb", "deb", OWN_INSTALLER]);
        if self.one_in(8) {
            let all = self.machines().into_iter();
            let orders = all.map(|machine| install_order(machine, bootenv));
            let bulk = Command::Many(orders.collect());
            return self.order(OPERATOR, bulk).is_some();
        }
        let sender = self.some_sender(machine);
        self.order(sender, install_order(machine, bootenv))
            .is_some()
    }

    pub fn cancel_install(&mut self, machine: Uuid) -> bool {
        let sender = self.some_sender(machine);
        self.ask(sender, Command::CancelInstall { machine })
            .is_some()
    }

    pub fn order_job(&mut self, machine: Uuid) -> bool {
        let names = ["purge", "purge", "purge", "reinstall", "renew", SIGN_UP];
        let name = self.chance.of(&names);
        self.order_named_job(machine, name)
    }

    pub fn order_named_job(&mut self, machine: Uuid, name: &str) -> bool {
        self.give_agent(machine);
        let sender = self.some_sender(machine);
        let (mut params, mut sealed) = (BTreeMap::new(), BTreeMap::new());
        if name == "purge" {
            let disks = self.ledger.server_of(machine).disks;
            let listed = match self.one_in(3) {
                true => json!([disks[OS_BAY]]),
                false => json!(disks),
            };
            params.insert("erase-disks".to_owned(), listed);
        } else if name == SIGN_UP {
            let invitation = self.new_secret(SecretOwner::Unchecked);
            sealed.insert("invitation".to_owned(), invitation);
        }
        let order = self.world.order_with(name, |order| {
            (order.machines, order.params, order.sealed) = (vec![machine], params, sealed);
        });
        self.order(sender, order).is_some()
    }

    pub fn steer(&mut self, machine: Uuid) -> bool {
        use Steering::{Cancel, Resume, Retry};
        let sender = self.some_sender(machine);
        let how = self.chance.of(&[Retry, Retry, Resume, Cancel]);
        self.steer_job(sender, machine, how)
    }

    /// A retry is still for the request that has ordered the job. To resume a job after a restore confirms it.
    pub fn steer_job(&mut self, sender: User, machine: Uuid, how: Steering) -> bool {
        let job = self.world.state.open_run(machine).map(|run| run.job);
        let is_accepted = job.is_some_and(|job| self.ask(sender, steering(job, how)).is_some());
        let record = self.ledger.record_mut(machine);
        let may_confirm = sender == OPERATOR || !record.awaits_confirmation;
        if is_accepted && how == Steering::Resume && may_confirm {
            record.work.is_suspended = false;
        }
        is_accepted
    }
}

/// The serials that a dry run names for a machine. None if it says that any disk may be erased.
fn shown_disks(takings: &[DiskTaking], machine: &str) -> Option<BTreeSet<String>> {
    let mut shown = BTreeSet::new();
    for taking in takings.iter().filter(|taking| taking.machine == machine) {
        let GrantedDisks::Serials(serials) = &taking.disks else {
            return None;
        };
        shown.extend(serials.iter().cloned());
    }
    Some(shown)
}
