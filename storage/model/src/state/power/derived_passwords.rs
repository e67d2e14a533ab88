//! When a BMC may get a generated password, and when a restored cluster looks for one (ADR 52).
//!
//! Such a password follows from a key of the cluster, the BMC and a number. So a backup that has the key loses none.

use crate::state::table::State;
use crate::{Bmc, Feature, KeptPassword, Machine, Power};

impl State {
    /// The highest number of a password that this machine or this BMC is known to have had.
    pub fn last_password_number(&self, machine: &Machine, bmc: &Bmc) -> u32 {
        let own = self.power(machine.uuid);
        let own = own.map_or(0, |power| power.last_password_number);
        self.passwords_kept_for(bmc)
            .map(|kept| kept.number)
            .fold(own, u32::max)
    }

    /// Whether the password that is in use at the BMC of a machine is a generated one.
    pub fn uses_generated_password(&self, machine: &Machine) -> bool {
        let passwords = self.bmc_passwords(machine);
        let in_use = passwords.iter().find(|kept| !kept.is_unconfirmed());
        in_use.is_some_and(|kept| kept.is_generated)
    }

    /// Why the BMC of a machine may get no generated password now: a restore would lose it, or it may not be new.
    pub fn why_no_new_password(&self, machine: &Machine) -> Option<&'static str> {
        if !self.supports(Feature::DerivedBmcPasswords) {
            return Some(
                "during an upgrade, a restore could lose a new BMC password; upgrade all nodes, then run `muster cluster finalize`",
            );
        }
        if self.cluster()?.keyring.len() > 1 {
            return Some(
                "new BMC passwords follow from the cluster's key, which is being replaced; finish that with `muster cluster rotate-ca` \
                 or `muster cluster rotate-keys`, then run `muster backup`",
            );
        }
        if self.key_change_without_backup().is_some() {
            return Some(
                "new BMC passwords follow from the cluster's new key, which no backup has; run `muster backup` first",
            );
        }
        // Only a generated password that works shows how far the lost cluster has counted.
        (self.has_keys_of_lost_cluster() && !self.uses_generated_password(machine)).then_some(
            "this cluster was restored, and could repeat a BMC password of the old one; when it can log in to all BMCs, run \
             `muster cluster rotate-keys` and `muster backup`",
        )
    }

    /// Whether the BMC of a machine may have a password from after the backup, which the present key can derive.
    pub fn may_lack_bmc_password(&self, machine: &Machine) -> bool {
        let bmc = machine.bmc.as_deref();
        self.has_keys_of_lost_cluster() && bmc.is_some_and(|bmc| bmc.certificate.is_some())
    }

    /// Whether logins try those passwords. Nobody gets the password of a BMC by naming it in a second machine.
    pub fn searches_bmc_password(&self, machine: &Machine) -> bool {
        self.may_lack_bmc_password(machine)
            && self.supports(Feature::DerivedBmcPasswords)
            && self.foreign_bmc(machine).is_none()
    }

    fn has_keys_of_lost_cluster(&self) -> bool {
        self.cluster()
            .is_some_and(|cluster| cluster.restored_at.is_some() && cluster.key_change.is_none())
    }

    /// Keeps a password from after the backup that has worked. It has replaced all earlier generated ones.
    pub(super) fn keep_found(&self, power: &mut Power, found: &KeptPassword) {
        // Two sessions may find the same one.
        if found.number > power.last_password_number && !self.has_dropped_key(found) {
            power
                .passwords
                .retain(|kept| !(kept.is_generated && kept.is_for(&found.bmc)));
            power.put_first(found.clone());
        }
    }
}
