//! Which passwords are kept for a BMC, and when a login may be tried (ADR 52).
//!
//! A password that has worked is dropped only after a login with another one.

use uuid::Uuid;

use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::table::{Context, State};
use crate::{
    Bmc, DeletedMachine, KeptPassword, LoginOutcome, Machine, Power, RefusedLogins, Revision,
    Sealed, Sha256, Timestamp,
};

/// The most passwords of one machine. Up to four are for its present BMC, the others for earlier addresses or certificates.
const KEPT_MAX: usize = 8;

impl State {
    /// The passwords to try at the BMC of a machine, in their order.
    pub fn bmc_passwords(&self, machine: &Machine) -> Vec<KeptPassword> {
        let power = self.power(machine.uuid);
        let kept = power.zip(machine.bmc.as_deref());
        let kept = kept.map(|(power, bmc)| Vec::from_iter(power.passwords_for(bmc).cloned()));
        match kept {
            Some(kept) if !kept.is_empty() => kept,
            _ => Vec::from_iter(KeptPassword::given(machine, true, Timestamp::default())),
        }
    }

    /// Whether a present or a deleted machine has a generated password for this BMC.
    pub fn has_generated_password_for(&self, bmc: &Bmc) -> bool {
        self.passwords_kept_for(bmc).any(|kept| kept.is_generated)
    }

    /// The passwords that present and deleted machines keep for this BMC.
    pub(super) fn passwords_kept_for<'a>(
        &'a self,
        bmc: &'a Bmc,
    ) -> impl Iterator<Item = &'a KeptPassword> {
        let (place, first, last) = (bmc.key(), Uuid::nil(), Uuid::max());
        let present = (place.clone(), first)..=(place.clone(), last);
        let present = self.power.password_places.range(present);
        let present = present.filter_map(|(_, uuid)| self.power(*uuid));
        let deleted = (place.clone(), Revision(0), first)..=(place, Revision(u64::MAX), last);
        let deleted = self.lifecycles.deleted_by_bmc.range(deleted);
        let deleted = deleted.filter_map(|(_, at, uuid)| self.deleted_machine(*uuid, *at));
        present
            .flat_map(|power| &power.passwords)
            .chain(deleted.flat_map(|deleted| &deleted.bmc_passwords))
            .filter(move |kept| kept.is_for(bmc))
    }

    /// When Muster has last generated a password. None while more are being changed, so that one backup gets them all.
    pub fn last_generated_password(&self) -> Option<Timestamp> {
        if self
            .open_power_orders()
            .any(|(power, _)| power.changes_password())
        {
            return None;
        }
        let kept = self.powers().flat_map(|power| &power.passwords);
        kept.filter(|kept| kept.is_generated)
            .map(|kept| kept.since)
            .max()
    }

    /// The kept passwords that are encrypted with a key older than this one, each with its machine.
    pub fn bmc_passwords_below(&self, key: u32) -> impl Iterator<Item = (Uuid, &KeptPassword)> {
        let all = self
            .powers()
            .flat_map(|power| power.passwords.iter().map(|kept| (power.machine, kept)));
        all.filter(move |(_, kept)| kept.sealed().is_some_and(|sealed| sealed.key < key))
    }

    /// A write has replaced a machine. Its new password is tried first, and the one that has worked stays behind it.
    pub(in crate::state) fn follow_given_password(
        &mut self,
        context: Context<'_>,
        old: &Machine,
        new: &Machine,
    ) {
        let (before, after) = (
            KeptPassword::given(old, true, context.at),
            KeptPassword::given(new, false, context.at),
        );
        if before.as_ref().map(KeptPassword::id) == after.as_ref().map(KeptPassword::id) {
            return;
        }
        let Some(mut power) = self.power(new.uuid).cloned() else {
            return;
        };
        let Some(after) = after else {
            // Whoever removes a BMC has no copy of a generated password.
            power.passwords.retain(|kept| kept.is_generated);
            return self.write_power(context, power);
        };
        if let Some(before) = before
            && power.passwords_for(&before.bmc).next().is_none()
        {
            power.passwords.insert(0, before);
        }
        power.try_first(after);
        self.write_power(context, power);
    }

    /// A person has named the BMC of a machine again, so its password is tried first, even if it is the same as before.
    pub(super) fn try_given_password(&mut self, context: Context<'_>, machine: Uuid) {
        let given = self
            .machine_with_uuid(machine)
            .and_then(|machine| KeptPassword::given(machine, false, context.at));
        if let Some((mut power, given)) = self.power(machine).cloned().zip(given) {
            power.try_first(given);
            self.write_power(context, power);
        }
    }

    /// A deleted machine is back. With another name or other labels, other users may read its passwords, so it gets none.
    pub(in crate::state) fn take_back_passwords(
        &mut self,
        context: Context<'_>,
        machine: &Machine,
        deleted: &DeletedMachine,
    ) {
        if deleted.bmc_passwords.is_empty()
            || (&deleted.name, &deleted.labels) != (&machine.name, &machine.labels)
        {
            return;
        }
        let mut power = self.power_or_blank(machine.uuid);
        power.passwords.clone_from(&deleted.bmc_passwords);
        let numbers = deleted.bmc_passwords.iter().map(|kept| kept.number);
        power.last_password_number = numbers.fold(power.last_password_number, u32::max);
        if let Some(given) = KeptPassword::given(machine, false, context.at) {
            power.try_first(given);
        }
        self.write_power(context, power);
    }

    /// The servers of one chassis may share an account. The others would go on with its old password, and lock it.
    pub(super) fn check_account_is_own(&self, machine: &Machine) -> Result<(), Rejection> {
        let Some((bmc, key)) = machine.bmc.as_ref().and_then(|bmc| Some((bmc, bmc.key()?))) else {
            return Ok(());
        };
        let mut words = key.split(' ');
        let (host, port) = (
            words.next().unwrap_or_default(),
            words.next().unwrap_or_default(),
        );
        let mut neighbours = self
            .machines_controlled_at(host, &format!("{port} "))
            .into_iter();
        let has_account = |other: &Machine| {
            other
                .bmc
                .as_ref()
                .is_some_and(|other| other.user == bmc.user)
        };
        if machine.has_real_bmc()
            && neighbours.any(|other| other.uuid != machine.uuid && has_account(other))
        {
            return Err(Rejection::Conflict(format!(
                "another machine logs in to the BMC of `{}` as the same user, and would lose its password; give each a user of its own",
                machine.name
            )));
        }
        Ok(())
    }

    /// Keeps a generated password before it is sent.
    pub(super) fn keep_generated(
        &self,
        context: Context<'_>,
        power: &mut Power,
        new: &KeptPassword,
    ) -> Result<(), Rejection> {
        let machine = self.named_machine(power.machine)?;
        self.check_sealed(&new.owner())?;
        let is_for_present = machine.bmc.as_ref().is_some_and(|bmc| new.is_for(bmc));
        let has_other = power
            .passwords_for(&new.bmc)
            .any(|kept| kept.is_unconfirmed() && kept.id() != new.id());
        if !power.changes_password() || !is_for_present || has_other {
            return Err(Rejection::Conflict(
                "the BMC or its passwords have changed meanwhile".to_owned(),
            ));
        }
        if self.has_dropped_key(new) {
            return Err(Rejection::Conflict(
                "the keys were rotated meanwhile, so nothing was sent; try again".to_owned(),
            ));
        }
        if power.passwords_for(&new.bmc).next().is_none() {
            let given = KeptPassword::given(machine, true, context.at);
            power.passwords.splice(..0, given);
        }
        power.put_first(KeptPassword {
            is_generated: true,
            has_worked: false,
            since: context.at,
            ..new.clone()
        });
        Ok(())
    }

    /// Whether a rotation has ended since a node encrypted this password.
    pub(super) fn has_dropped_key(&self, password: &KeptPassword) -> bool {
        let oldest_key = self.cluster().and_then(|cluster| cluster.keyring.first());
        password
            .sealed()
            .zip(oldest_key)
            .is_some_and(|(sealed, oldest)| sealed.key < oldest.id)
    }

    /// Follows the logins of a reading.
    pub(super) fn note_logins(&self, power: &mut Power, outcome: &LoginOutcome) {
        power.refused_logins = RefusedLogins::after(power.refused_logins, outcome);
        if let Some(found) = &outcome.found {
            self.keep_found(power, found);
        }
        let mut all = power.passwords.iter();
        let Some(working) = all.find(|kept| Some(kept.id()) == outcome.worked).cloned() else {
            return;
        };
        power
            .passwords
            .retain(|kept| !outcome.outdated.contains(&kept.id()));
        power.put_first(KeptPassword {
            has_worked: true,
            ..working
        });
        let machine = self.machine_with_uuid(power.machine);
        let given = machine.and_then(|machine| KeptPassword::given(machine, true, outcome.at));
        let Some(given) = given else {
            return;
        };
        // The machine's own stays, because its owner may be about to change the BMC.
        power
            .passwords
            .retain(|kept| !kept.is_untried() || kept.id() == given.id());
        if power
            .passwords_for(&given.bmc)
            .all(|kept| kept.id() == given.id())
        {
            power.passwords.retain(|kept| kept.id() != given.id());
        }
    }

    pub(super) fn reserve_logins(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        known: RefusedLogins,
    ) -> Result<(), Rejection> {
        let mut power = self.power_or_blank(machine);
        if power.refused_logins != Some(known) || known.obstacle(context.at).is_some() {
            return Err(Rejection::Conflict(
                "another login is being tried".to_owned(),
            ));
        }
        power.refused_logins = Some(RefusedLogins {
            recent: RefusedLogins::MAX,
            at: context.at,
            is_reserved: true,
            ..known
        });
        self.write_power(context, power);
        Ok(())
    }

    pub(super) fn reseal_password(
        &mut self,
        context: Context<'_>,
        machine: Uuid,
        id: Sha256,
        sealed: &Sealed,
    ) -> Result<(), Rejection> {
        let mut power = self.power_or_blank(machine);
        let Some(kept) = power.passwords.iter_mut().find(|kept| kept.id() == id) else {
            return Ok(());
        };
        if kept.sealed().is_some_and(|old| old.key >= sealed.key) {
            return Err(invalid("sealed", "only the keys of secrets may change"));
        }
        kept.bmc.password_sealed = Some(sealed.clone());
        self.write_power(context, power);
        Ok(())
    }
}

impl Power {
    /// Takes a password that somebody has given. Of the earlier ones that have never worked, only the last stays.
    fn try_first(&mut self, mut given: KeptPassword) {
        if let Some(refused) = &mut self.refused_logins {
            refused.rounds = 0;
        }
        let mut untried = self
            .passwords
            .iter()
            .filter(|kept| kept.is_untried() && kept.id() != given.id());
        let last = untried.next().map(KeptPassword::id);
        self.passwords
            .retain(|kept| !kept.is_untried() || Some(kept.id()) == last);
        given.has_worked = self.passwords.iter().any(|kept| kept.id() == given.id());
        if self.passwords_for(&given.bmc).next().is_some() {
            self.put_first(given);
        }
    }

    /// Beyond the limit, it drops the oldest password for another address or certificate, a given one if there is one.
    pub(super) fn put_first(&mut self, first: KeptPassword) {
        self.last_password_number = self.last_password_number.max(first.number);
        self.passwords.retain(|kept| kept.id() != first.id());
        let others = self.passwords.iter().enumerate();
        let others = others.filter(|(_, kept)| !kept.is_for(&first.bmc));
        let oldest = others.min_by_key(|(_, kept)| (kept.is_generated, kept.since));
        if let Some((place, _)) = oldest.filter(|_| self.passwords.len() >= KEPT_MAX) {
            self.passwords.remove(place);
        }
        self.passwords.insert(0, first);
    }
}
