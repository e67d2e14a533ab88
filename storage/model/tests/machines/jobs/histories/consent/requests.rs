//! The steps of the operator and the tenants.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::command::{ClaimCommand, JobCommand, Steering};
use muster_model::{
    Actor, Command, DiskConsent, Effect, GrantedDisks, MachineClaim, ObjectKind, Octets, Sealed,
};
use serde_json::{Value, json};

use super::ledger::{DATA_DISK, Fault, LISTED, OS_DISK, Request, SecretOwner};
use super::{History, NAME, OWN_INSTALLER};
use crate::machines::jobs::claims::{claim_with, delete, offer, release_by_name, withdraw};
use crate::machines::jobs::histories::disks::install_order;
use crate::machines::jobs::histories::oracle::User;
use crate::machines::jobs::histories::{OPERATOR, TENANTS};
use crate::machines::jobs::lifecycle::rebuild_of;
use crate::machines::put;

/// The secrets in the profile `global`.
const SITE_SECRETS: [&str; 2] = ["root-password-hash", "activation-key"];

/// The digest of a plan that no request has.
const OTHER_PLAN: &str = "other";

/// The disks that the params give an installer.
#[derive(Clone, Copy, Default)]
pub enum Target {
    #[default]
    OsDisk,
    DataDisk,
    Layout {
        keeps_data: bool,
    },
}

/// What the profile `global` says of disks.
#[derive(Default)]
pub struct SiteParams {
    pub target: Target,
    pub only_clears: bool,
    erases_only_os: bool,
}

impl History {
    pub fn change_params(&mut self) {
        match self.chance.below(6) {
            0 => self.params.only_clears = self.one_in(2),
            1 => self.params.erases_only_os = self.one_in(3),
            _ => {
                let (keeping, erasing) = (
                    Target::Layout { keeps_data: true },
                    Target::Layout { keeps_data: false },
                );
                self.params.target =
                    self.chance
                        .of(&[Target::OsDisk, Target::DataDisk, keeping, keeping, erasing]);
            }
        }
        self.store_params();
    }

    pub fn store_params(&mut self) {
        let mut params = match self.params.target {
            Target::OsDisk => json!({"install-disk": {"serial": OS_DISK}}),
            Target::DataDisk => json!({"install-disk": {"serial": DATA_DISK}}),
            Target::Layout { keeps_data } => json!({"install-storage": [
                {"disks": {"serial": OS_DISK}, "volumes": [{"mount": "/"}]},
                {"disks": {"serial": DATA_DISK}, "keep": keeps_data, "volumes": [{"mount": "/data"}]},
            ]}),
        };
        params["erase-method"] = json!(if self.params.only_clears {
            "clear"
        } else {
            "purge"
        });
        if self.params.erases_only_os {
            params["erase-disks"] = json!([OS_DISK]);
        }
        let sealed =
            BTreeMap::from(SITE_SECRETS.map(|name| (name, self.new_secret(SecretOwner::Site))));
        assert!(self.commit(put(
            "profile",
            json!({"name": "global", "params": params, "sealed": sealed})
        )));
    }

    fn new_secret(&mut self, owner: SecretOwner) -> Sealed {
        let octets = Octets(self.ledger.secrets.len().to_be_bytes().to_vec());
        let sealed = Sealed { key: 1, octets };
        self.ledger.secrets.insert(json!(sealed).to_string(), owner);
        sealed
    }

    fn new_ssh_keys(&mut self, owner: SecretOwner) -> Value {
        let keys = json!([format!("ssh-ed25519 {}", self.ledger.secrets.len())]);
        self.ledger.secrets.insert(keys.to_string(), owner);
        keys
    }

    pub fn purpose(&self) -> Option<Value> {
        self.machine().params.get("member").cloned()
    }

    /// Mostly the tenant who has the machine.
    fn some_sender(&mut self) -> User {
        let user = self.ledger.user.unwrap_or(OPERATOR);
        self.chance.of(&[user, user, OPERATOR])
    }

    fn some_consent(&mut self, digest: &str) -> DiskConsent {
        if !self.has_grants() {
            return DiskConsent::default();
        }
        let keys = [OS_DISK, DATA_DISK, NAME]
            .into_iter()
            .filter(|_| self.one_in(2));
        let give_up = keys.map(str::to_owned).collect();
        let reviewed = match self.chance.below(10) {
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

    /// Makes a dry run, and sends the command with some consent. None if it is refused.
    pub fn request(
        &mut self,
        sender: User,
        command: impl Into<Command>,
    ) -> Option<(Request, Effect)> {
        let command = command.into();
        if !self.world.allows(sender, command.clone()) {
            return None;
        }
        let plan = self
            .world
            .state
            .disk_plan(&command, &Actor(sender.to_owned()));
        let shown = plan.takings.first().and_then(|taking| match &taking.disks {
            GrantedDisks::Serials(serials) => Some(serials.clone()),
            GrantedDisks::ChosenByInstaller(_) | GrantedDisks::ChosenAtStep => None,
        });
        let overridden = (!self.one_in(3)).then_some(self.uuid());
        let request = Request {
            sender,
            shown,
            consent: self.some_consent(&plan.digest()),
            may_harm_uses: overridden.is_some() || self.ledger.user == Some(sender),
            purpose: self.purpose(),
        };
        let effect = self.send(sender, command, overridden.as_slice(), &request.consent)?;
        let is_unseen = request.shown.is_some() && request.consent.reviewed.contains(OTHER_PLAN);
        self.ledger
            .fault_if(is_unseen, Fault::UnshownDisk, "another plan was reviewed");
        Some((request, effect))
    }

    pub fn order_install(&mut self) {
        let (sender, bootenv) = (
            self.some_sender(),
            self.chance.of(&["deb", "deb", "deb", OWN_INSTALLER]),
        );
        if let Some((request, _)) = self.request(sender, install_order(self.uuid(), bootenv)) {
            self.install = request;
        }
    }

    pub fn order_erase(&mut self) {
        self.give_agent();
        let sender = self.some_sender();
        let disks = self.chance.of(&[LISTED.as_slice(), &LISTED, &[OS_DISK]]);
        let order = self.world.order_with("purge", |order| {
            order.params.insert("erase-disks".to_owned(), json!(disks));
        });
        if let Some((request, _)) = self.request(sender, order) {
            self.job = request;
        }
    }

    pub fn cancel_or_retry(&mut self) {
        let (sender, machine) = (self.some_sender(), self.uuid());
        let how = self.chance.of(&[Steering::Retry, Steering::Cancel]);
        let command = match self.world.state.open_run(machine) {
            Some(run) => Command::from(JobCommand::Steer {
                job: run.job,
                how,
                machines: Vec::new(),
            }),
            None => Command::CancelInstall { machine },
        };
        self.request(sender, command);
    }

    pub fn offer(&mut self) {
        let machine = self.uuid();
        self.give_agent();
        let accepted = self.request(OPERATOR, offer(vec![machine]));
        if let Some((request, _)) = accepted.filter(|(request, _)| request.shown.is_some()) {
            self.job = request;
        }
    }

    pub fn withdraw(&mut self) {
        self.commit(withdraw(self.uuid()));
    }

    /// A claim owns all disks, so it needs no consent for its install.
    pub fn claim(&mut self) {
        if self.ledger.user.is_some() {
            return;
        }
        let tenant = self.chance.of(&TENANTS);
        let bootenv = self
            .chance
            .of(&[None, Some("deb"), Some("deb"), Some(OWN_INSTALLER)]);
        let owner = SecretOwner::Tenant(tenant);
        let (keys, user_data) = (self.new_ssh_keys(owner), self.new_secret(owner));
        let has_keys = self.one_in(2);
        let order = claim_with(tenant, 1, |order| {
            order.bootenv = bootenv.map(str::to_owned);
            order
                .params
                .extend(has_keys.then_some((MachineClaim::SSH_KEYS.to_owned(), keys)));
            order
                .sealed
                .insert(MachineClaim::USER_DATA.to_owned(), user_data);
        });
        if let Some((mut request, _)) = self.request(tenant, order) {
            request.consent.reinstall = true;
            self.install = request;
            self.ledger.hand_to(tenant);
            self.note("claimed");
        }
    }

    /// A rebuild is meant to replace the OS.
    pub fn rebuild(&mut self) {
        let (sender, machine) = (self.some_sender(), self.uuid());
        let order = self
            .world
            .state
            .claim_of(machine)
            .map(|claim| rebuild_of(claim, machine));
        if let Some((mut request, _)) =
            order.and_then(|order| self.request(sender, ClaimCommand::Rebuild(order)))
        {
            request.consent.reinstall = true;
            self.install = request;
            self.note("rebuilt");
        }
    }

    /// A release is meant to erase all disks.
    pub fn release(&mut self) {
        self.give_agent();
        let sender = self.some_sender();
        let Some((mut request, Effect::Claimed(released))) =
            self.request(sender, release_by_name(self.uuid()))
        else {
            return;
        };
        if released.is_empty() {
            return;
        }
        self.change_user(&request, None);
        request.consent.reinstall = true;
        request.consent.give_up = BTreeSet::from([NAME.to_owned()]);
        self.job = request;
        self.note("released");
    }

    pub fn transfer(&mut self) {
        let Some(claim) = self.world.state.claim_of(self.uuid()) else {
            return;
        };
        let user = TENANTS[usize::from(self.ledger.user == Some(TENANTS[0]))];
        let command = ClaimCommand::Transfer {
            holder: claim.holder.clone(),
            user: user.to_owned(),
            ssh_keys: Vec::new(),
        };
        if let Some((request, _)) = self.request(OPERATOR, command) {
            self.change_user(&request, Some(user));
            self.note("transferred");
        }
    }

    fn change_user(&mut self, request: &Request, user: Option<User>) {
        let is_unnamed = self.ledger.user.is_some() && !request.may_harm_uses;
        self.ledger
            .fault_if(is_unnamed, Fault::MachineInUse, "it is taken from its user");
        self.ledger.user = user;
    }

    pub fn change_purpose(&mut self) {
        let mut params = self.machine().params.clone();
        if params.remove("member").is_none() {
            params.insert(
                "member".to_owned(),
                json!(format!("cluster-{}", self.world.index)),
            );
        }
        self.request(
            OPERATOR,
            self.world.changed(NAME, json!({"params": params})),
        );
    }

    /// What the request for an install stores on a machine that is in no pool.
    pub fn give_own_secrets(&mut self) {
        if self.world.state.pooled(self.uuid()).is_some() {
            return;
        }
        let mut params = self.machine().params.clone();
        params.insert(
            MachineClaim::SSH_KEYS.to_owned(),
            self.new_ssh_keys(SecretOwner::FormerUse),
        );
        let sealed = json!({"install-passphrase": self.new_secret(SecretOwner::FormerUse)});
        self.commit(
            self.world
                .changed(NAME, json!({"params": params, "sealed": sealed})),
        );
    }

    pub fn share_secret(&mut self) {
        let shared = self.chance.of(&[None, Some(SITE_SECRETS[1])]);
        if self.commit(put(
            "pool",
            json!({"name": "lab", "shared_secrets": shared.as_slice()}),
        )) {
            self.ledger.shared = shared;
        }
    }

    pub fn delete_and_add(&mut self) {
        if self
            .request(OPERATOR, delete(ObjectKind::Machine, NAME))
            .is_some()
        {
            self.add_machine();
            self.note("added again");
        }
    }
}
