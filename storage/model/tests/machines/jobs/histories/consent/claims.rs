//! The steps by which machines change hands.

use std::collections::BTreeMap;

use muster_model::command::{ClaimCommand, RebuildOrder};
use muster_model::{ClaimCreation, DiskConsent, Effect, MachineClaim, Sealed};
use serde_json::{Value, json};
use uuid::Uuid;

use super::ledger::{BOTH_BAYS, Fault, Request, SecretOwner};
use super::secrets::PASSPHRASE;
use super::{History, NODE, OWN_INSTALLER};
use crate::machines::jobs::claims::{claim_with, offer, release, release_by_name, withdraw};
use crate::machines::jobs::histories::generator::{Generator, TTL_SECS, expiry_of};
use crate::machines::jobs::histories::oracle::{Tenancy, User};
use crate::machines::jobs::histories::{OPERATOR, TENANTS};
use crate::machines::jobs::lifecycle::diskless::DISKLESS;
use crate::machines::jobs::lifecycle::rebuild_of;

const OSES: [&str; 4] = ["deb", "deb", OWN_INSTALLER, DISKLESS];

impl History {
    /// A release cannot begin without one.
    fn give_agents(&mut self) {
        for machine in self.machines() {
            self.give_agent(machine);
        }
    }

    /// Some offers are of all machines. An offer that is a release needs consent for both disks at once.
    pub fn offer(&mut self, machine: Uuid) -> bool {
        self.give_agents();
        let (mut new, is_for_all) = (self.machines(), self.one_in(3));
        new.retain(|it| (is_for_all || *it == machine) && self.is_unoffered(*it));
        let Some((_, released)) = self.order(OPERATOR, offer(new.clone())) else {
            return false;
        };
        for machine in new {
            self.ledger.offer(machine);
        }
        self.note_if(!released.is_empty(), "an offer is a release");
        for machine in released {
            for bay in BOTH_BAYS {
                self.ledger.check_loss(machine, *bay);
            }
            let work = &mut self.ledger.record_mut(machine).work;
            (work.consent.reinstall, work.is_release) = (true, true);
        }
        true
    }

    pub fn withdraw(&mut self, machine: Uuid) -> bool {
        let is_withdrawn = self.commit(withdraw(machine));
        if is_withdrawn {
            let record = self.ledger.record_mut(machine);
            (record.is_offered, record.is_doubted) = (false, false);
        }
        is_withdrawn
    }

    /// Some of the keys and secrets that a user can give a claim: the plain ones, and the encrypted ones.
    fn some_inputs(&mut self, user: User) -> (BTreeMap<String, Value>, BTreeMap<String, Sealed>) {
        let (mut params, mut sealed) = (BTreeMap::new(), BTreeMap::new());
        let owner = SecretOwner::User(user);
        if !self.one_in(3) {
            let keys = json!([self.new_text(owner)]);
            params.insert(MachineClaim::SSH_KEYS.to_owned(), keys);
        }
        for name in [MachineClaim::USER_DATA, PASSPHRASE] {
            if self.one_in(2) {
                sealed.insert(name.to_owned(), self.new_secret(owner));
            }
        }
        (params, sealed)
    }

    /// A holder asks for one or two more machines. Those of a claim that exists get its inputs.
    pub fn claim(&mut self, _: Uuid) -> bool {
        let holder = self.chance.of(&TENANTS);
        let held = self.ledger.held_by(holder);
        let known = held.first().and_then(|it| self.ledger.record(*it).claim);
        let user = known.map_or(holder, |claim| claim.user);
        let count = held.len() + self.chance.of(&[1, 1, 2]);
        let (params, sealed) = self.some_inputs(user);
        let bootenv = (!self.one_in(4)).then(|| self.chance.of(&OSES));
        let creation = self.one_in(2).then_some(ClaimCreation {
            id: Uuid::from_u128(self.world.index.into()),
            inputs: 1,
        });
        let command = claim_with(holder, count as u32, |order| {
            if known.is_none() {
                (order.params, order.sealed) = (params, sealed);
                (order.bootenv, order.creation) = (bootenv.map(str::to_owned), creation);
            }
        });
        let Some((accepted, installed)) = self.order(user, command) else {
            return false;
        };
        for machine in installed {
            self.ledger.record_mut(machine).work.skip_plan();
        }
        let Effect::Claimed(all) = accepted.effect else {
            panic!("a claim names its machines");
        };
        self.note_if(count > 1, "a claim has several machines");
        if all.len() != count {
            let case = format!("its claim has asked for {count} machines");
            self.ledger.fault(Fault::WrongMachine, all[0], &case);
        }
        for machine in all.into_iter().filter(|machine| !held.contains(machine)) {
            self.hand_to(machine, Tenancy { holder, user });
        }
        true
    }

    fn hand_to(&mut self, machine: Uuid, claim: Tenancy) {
        let is_released = self.ledger.record(machine).work.is_release;
        self.note_if(is_released, "a released machine is claimed");
        self.ledger.hand_to(machine, claim);
        if self.one_in(2) {
            self.log.write(|| "  its holder uses all disks".to_owned());
            self.ledger.use_blank_disks(machine);
        }
    }

    /// Ends the creation of a claim, or encrypts its SSH keys as if their param had become secure.
    pub fn tend_claim(&mut self, machine: Uuid) -> bool {
        let claim = self.world.state.claim_of(machine).unwrap().clone();
        let (holder, pool, id) = (claim.holder, claim.pool, claim.id);
        if claim.is_unfinished {
            return self.commit(ClaimCommand::Finish { holder, pool, id });
        }
        let owner = SecretOwner::User(self.ledger.record(machine).owner());
        let sealed = [(MachineClaim::SSH_KEYS.to_owned(), self.new_secret(owner))].into();
        claim.params.contains_key(MachineClaim::SSH_KEYS)
            && self.commit(ClaimCommand::Seal {
                holder,
                pool,
                id,
                sealed,
            })
    }

    /// A rebuild is meant to replace the OS.
    pub fn rebuild(&mut self, machine: Uuid) -> bool {
        let sender = self.some_sender(machine);
        let (params, sealed) = self.some_inputs(self.ledger.record(machine).owner());
        let order = RebuildOrder {
            bootenv: self.chance.of(&OSES).to_owned(),
            params,
            sealed,
            ..rebuild_of(self.world.state.claim_of(machine).unwrap(), machine)
        };
        let Some((_, installed)) = self.order(sender, ClaimCommand::Rebuild(order)) else {
            return false;
        };
        for machine in installed {
            self.ledger.record_mut(machine).work.consent.reinstall = true;
        }
        true
    }

    pub fn transfer(&mut self, machine: Uuid) -> bool {
        let owner = self.ledger.record(machine).owner();
        self.transfer_to(machine, TENANTS[usize::from(owner == TENANTS[0])])
    }

    /// Gives the claim on a machine to a user. That also confirms it after a restore.
    pub fn transfer_to(&mut self, machine: Uuid, user: User) -> bool {
        let holder = self.ledger.record(machine).claim.unwrap().holder;
        let owner = SecretOwner::User(user);
        let key = self.one_in(3).then(|| self.new_text(owner));
        let command = ClaimCommand::Transfer {
            holder: holder.to_owned(),
            user: user.to_owned(),
            ssh_keys: Vec::from_iter(key),
        };
        let Some(accepted) = self.ask(OPERATOR, command) else {
            return false;
        };
        for machine in self.ledger.held_by(holder) {
            self.ledger
                .change_user(machine, &accepted.request, Some(user));
        }
        true
    }

    /// Releases a machine by its name, or all machines of its holder.
    pub fn release(&mut self, machine: Uuid) -> bool {
        let (sender, claim) = (self.some_sender(machine), self.ledger.record(machine).claim);
        let command = match claim.filter(|_| self.one_in(2)) {
            Some(claim) => release(claim.holder),
            None => release_by_name(machine),
        };
        self.send_release(sender, command)
    }

    pub fn send_release(&mut self, sender: User, command: ClaimCommand) -> bool {
        self.give_agents();
        let Some((accepted, begun)) = self.order(sender, command) else {
            return false;
        };
        let Effect::Claimed(released) = accepted.effect else {
            panic!("a release names its machines");
        };
        for machine in released {
            self.ledger.release(machine, &accepted.request);
        }
        !begun.is_empty()
    }

    /// A tenant gives its claim a lifetime, and does not react to the warning. That stands for its release.
    pub fn let_expire(&mut self, machine: Uuid) -> bool {
        let Tenancy { holder, user } = self.ledger.record(machine).claim.unwrap();
        let (extend, expire) = expiry_of(holder);
        self.give_agents();
        if self.ask(user, extend).is_none() {
            return false;
        }
        let before = self.works();
        for _ in 0..2 {
            self.world.pass(TTL_SECS / 2);
            self.send(NODE, expire.clone().into(), &[], DiskConsent::NONE)
                .expect("accepted");
        }
        let request = Request {
            sender: user,
            ..Request::default()
        };
        self.assign_new_work(&before, &request, &[]);
        let has_ended = self.world.state.claim_of(machine).is_none();
        if has_ended {
            for machine in self.ledger.held_by(holder) {
                self.ledger.release(machine, &request);
            }
        }
        has_ended
    }
}
