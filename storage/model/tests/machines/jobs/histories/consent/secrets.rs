//! The steps that give, share, replace and end secrets. An encrypted secret is its own text here, so the ledger knows it
//! under every key.

use muster_model::command::{
    ClaimCommand, JobCommand, KeyCommand, LifecycleCommand, PowerCommand, PutMode,
};
use muster_model::state::Kept;
use muster_model::{
    ChangeNote, Command, DeletedMachine, KeptPassword, LoginOutcome, MachineClaim, Octets,
    PowerPhase, PowerStep, Reading, Sealed, SealedKey, Sha256, State,
};
use serde_json::json;
use uuid::Uuid;

use super::ledger::{Fault, SecretOwner};
use super::{History, POOL, SIGN_UP};
use crate::machines::jobs::histories::generator::Generator;
use crate::machines::{bmc_changes, power, put};

pub const PASSPHRASE: &str = "install-passphrase";

/// The secrets in the profile `global`.
pub const SITE_SECRETS: [&str; 3] = ["root-password-hash", "activation-key", PASSPHRASE];

pub fn text_of(sealed: &Sealed) -> &str {
    str::from_utf8(&sealed.octets.0).unwrap()
}

fn keyring(state: &State) -> &[SealedKey] {
    &state.cluster().unwrap().keyring
}

fn newest_key(state: &State) -> u32 {
    keyring(state).last().map_or(0, |key| key.id)
}

impl History {
    pub fn new_text(&mut self, owner: SecretOwner) -> String {
        let text = format!("secret-{}", self.ledger.secrets.len());
        self.ledger.secrets.insert(text.clone(), owner);
        text
    }

    pub fn new_secret(&mut self, owner: SecretOwner) -> Sealed {
        Sealed {
            key: newest_key(&self.world.state),
            octets: Octets(self.new_text(owner).into_bytes()),
        }
    }

    /// Shows the oracle what the cluster would send to a machine, and which of its secrets the cluster can still read.
    pub fn show_secrets(&mut self, machine: Uuid) {
        let (state, record) = (&self.world.state, self.ledger.record(machine));
        let object = state.machine_with_uuid(machine).unwrap();
        let is_readable = |sealed: &Sealed| keyring(state).iter().any(|it| it.id == sealed.key);
        let is_for_holders =
            record.claim.is_some() || record.has_former_holder || !self.is_unoffered(machine);
        let mut params = state.params(Some(object));
        if self.has_grants() {
            let withheld = state.withheld_secrets(machine, &params);
            params.retain(|name, _| !withheld.contains(*name));
        }
        for (name, found) in params {
            let text = match found.value {
                Kept::Plain(keys) => keys[0].as_str().unwrap_or_default(),
                Kept::Sealed(sealed) if is_readable(sealed) => text_of(sealed),
                Kept::Sealed(_) => {
                    let case = format!("the key of `{name}` is gone");
                    return self.ledger.fault(Fault::LostSecret, machine, &case);
                }
            };
            if is_for_holders {
                self.ledger.deliver(machine, name, text);
            }
        }
        let (lifecycle, passwords) = (state.lifecycle(machine), state.bmc_passwords(object));
        let passphrases = lifecycle.passphrases.iter().map(|kept| &kept.sealed);
        let stored = passphrases.chain(passwords.iter().filter_map(KeptPassword::sealed));
        let stored = Vec::from_iter(stored.filter(|it| is_readable(it)).map(text_of));
        self.ledger.check_stored(machine, &stored);
    }

    /// What the request for an install stores on a machine that is in no pool.
    pub fn give_own_secrets(&mut self, machine: Uuid) -> bool {
        let keys = json!([self.new_text(SecretOwner::FormerUse)]);
        let sealed = [MachineClaim::USER_DATA, PASSPHRASE]
            .map(|name| (name.to_owned(), self.new_secret(SecretOwner::FormerUse)));
        !self.is_pooled(machine)
            && self.edit(machine, |object| {
                object.sealed.extend(sealed);
                object
                    .params
                    .insert(MachineClaim::SSH_KEYS.to_owned(), keys);
            })
    }

    pub fn share_secret(&mut self, _: Uuid) -> bool {
        let shared = (!self.one_in(4)).then(|| self.chance.of(&SITE_SECRETS));
        let pool = json!({"name": POOL, "shared_secrets": shared.as_slice()});
        let is_stored = self.commit(put("pool", pool));
        if is_stored {
            self.ledger.site.shared = shared;
        }
        is_stored && shared.is_some()
    }

    /// A node gives the BMC a new password. Some die before they have logged in with it.
    pub fn change_bmc_password(&mut self, machine: Uuid) -> bool {
        if self.one_in(4) {
            self.commit(PowerCommand::Forget { machine });
        }
        if !self.commit(bmc_changes::change(machine, json!("new_password"))) {
            return false;
        }
        let by = self.take_turn(machine, PowerStep::Configure);
        let mut new = KeptPassword::given(&self.object(machine), false, self.world.now).unwrap();
        let password = self.new_secret(SecretOwner::Unchecked);
        let text = text_of(&password).to_owned();
        (new.is_generated, new.bmc.password_sealed) = (true, Some(password));
        let note = ChangeNote::SendsPassword(Box::new(new.clone()));
        let is_sent = by.turn.is_some() && self.commit(PowerCommand::Note { by, note });
        if is_sent {
            self.ledger.record_mut(machine).bmc_password = Some(text);
        }
        if is_sent && !self.one_in(4) {
            self.log_in(machine, &new);
            self.must(power::report(by, PowerPhase::Done));
        } else {
            self.must(PowerCommand::Cancel { machine });
        }
        is_sent
    }

    fn log_in(&mut self, machine: Uuid, with: &KeptPassword) {
        let mut former = self.world.state.bmc_passwords(&self.object(machine));
        former.retain(|kept| kept.has_worked);
        let outcome = LoginOutcome {
            at: self.world.now,
            worked: Some(with.id()),
            outdated: former.iter().map(KeptPassword::id).collect(),
            refused: 0,
            refused_before: None,
            found: None,
        };
        self.must(PowerCommand::Saw(vec![Reading {
            machine,
            address: with.bmc.address.clone(),
            state: None,
            identity: power::identity("S1"),
            problem: None,
            login: Some(Box::new(outcome)),
        }]));
    }

    /// Ends the secrets of a deleted machine.
    pub fn purge_secrets(&mut self, _: Uuid) -> bool {
        let deleted = Vec::from_iter(self.world.state.deleted_sealed_below(u32::MAX));
        let deleted = self.chance.of(&deleted);
        let (machine, revision) = (deleted.lifecycle.machine, deleted.revision);
        self.commit(LifecycleCommand::PurgeSecrets { machine, revision })
    }

    /// Adds a key to the keyring, alone or with a new key of the members. Returns its number.
    pub fn add_key(&mut self) -> u32 {
        let cluster = self.world.state.cluster().unwrap();
        let id = newest_key(&self.world.state) + 1;
        let key = SealedKey {
            id,
            key: Octets::default(),
        };
        let replace = KeyCommand::ReplaceKeyring {
            generation: cluster.keyring_generation + 1,
            trusted_sha256: Sha256::of(cluster.trusted_pem().as_bytes()),
            ca_key_sealed: Octets::default(),
            next_ca_key_sealed: None,
            keyring: [cluster.keyring.clone(), vec![key.clone()]].concat(),
        };
        let command = self.chance.of(&[Command::AddKey(key), replace.into()]);
        self.must(command);
        id
    }

    /// Encrypts the secrets with a new key, and deletes the old ones. Some rotations miss a kind of secret.
    pub fn rotate_keys(&mut self, machine: Uuid) -> bool {
        // Few jobs have a secret, and they are short.
        if self.one_in(2) {
            self.order_named_job(machine, SIGN_UP);
        }
        let key = self.add_key();
        let mut kinds = reseals(&self.world.state, key);
        let missed = self.chance.below(2 * kinds.len() as u64) as usize;
        if let Some(commands) = kinds.get_mut(missed) {
            commands.clear();
        }
        for command in kinds.into_iter().flatten() {
            self.must(command);
        }
        self.commit(Command::DropKeys { below: key })
    }
}

/// For each kind of secret, the commands that encrypt it with this key.
fn reseals(state: &State, key: u32) -> [Vec<Command>; 6] {
    let renewed = |sealed: &Sealed| Sealed {
        key,
        octets: sealed.octets.clone(),
    };
    let objects = state.sealed_below(key).map(|record| {
        let (mut object, mode) = (record.object.clone(), PutMode::Reseal);
        for (_, sealed) in object.sealed_mut() {
            sealed.key = key;
        }
        Command::Put { object, mode }
    });
    let claims = state.claims_sealed_below(key).map(|claim| {
        let mut sealed = claim.sealed.clone();
        sealed.values_mut().for_each(|it| it.key = key);
        Command::from(ClaimCommand::Reseal {
            holder: claim.holder.clone(),
            pool: claim.pool.clone(),
            id: claim.id,
            sealed,
        })
    });
    let deleted = state.deleted_sealed_below(key);
    let deleted = deleted.map(|deleted| reseal_of_deleted(deleted.clone(), key));
    let passwords = state.bmc_passwords_below(key).map(|(machine, kept)| {
        Command::from(PowerCommand::ResealPassword {
            machine,
            id: kept.id(),
            sealed: renewed(kept.sealed().unwrap()),
        })
    });
    let passphrases = state.passphrases_below(key).map(|(machine, kept)| {
        Command::from(LifecycleCommand::ResealPassphrase {
            machine,
            former: kept.sealed.clone(),
            sealed: renewed(&kept.sealed),
        })
    });
    let jobs = state.job_secrets_below(key);
    let jobs = jobs.map(|it| Command::from(JobCommand::Reseal(it.resealed(renewed(it.sealed)))));
    [
        objects.collect(),
        claims.collect(),
        deleted.collect(),
        passwords.collect(),
        passphrases.collect(),
        jobs.collect(),
    ]
}

fn reseal_of_deleted(mut deleted: DeletedMachine, key: u32) -> Command {
    let kept = deleted.bmc_passwords.iter_mut().map(|kept| &mut kept.bmc);
    let logins = kept.chain(deleted.bmc.as_deref_mut());
    let passwords = logins.filter_map(|bmc| bmc.password_sealed.as_mut());
    for sealed in passwords.chain(deleted.sealed.values_mut()) {
        sealed.key = key;
    }
    LifecycleCommand::ResealSecrets(Box::new(deleted)).into()
}
