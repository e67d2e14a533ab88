//! A MAC decides which hardware gets the installs of a machine. So a machine that takes the MAC of an installed one would
//! have that one erased in its place.

use std::fmt;

use uuid::Uuid;

use super::mac_swaps::written_machine;
use crate::command::{Command, Rejection};
use crate::state::table::State;
use crate::{Mac, Machine, Mark};

/// A machine that gets a MAC of another machine, which has an OS.
#[derive(Clone, Debug)]
pub struct MacTakeover<'a> {
    /// The name of the machine that gets it.
    pub taker: String,
    /// The MAC.
    pub mac: Mac,
    /// The machine that has had it, or whose inventory has it.
    pub former: &'a Machine,
    /// Whether an install or a job would erase the taker at its next boot.
    pub is_pending: bool,
}

impl State {
    /// The takeovers in a command. All parts of it are compared with the present state.
    pub fn mac_takeovers(&self, command: &Command) -> Vec<MacTakeover<'_>> {
        if let Command::Many(commands) = command {
            return commands
                .iter()
                .flat_map(|part| self.mac_takeovers(part))
                .collect();
        }
        let Some(new) = written_machine(command) else {
            return Vec::new();
        };
        let stored = self.get::<Machine>(&new.name);
        let gained = new
            .macs
            .iter()
            .filter(|mac| stored.is_none_or(|stored| !stored.macs.contains(mac)));
        let takeover = |mac: &Mac| {
            let former = self
                .former_owner(*mac)
                .filter(|former| former.name != new.name && former.uuid != new.uuid)
                .filter(|former| self.has_os(former.uuid))?;
            let is_pending = stored.is_some_and(|taker| {
                self.active_install(taker.uuid).is_some()
                    || self
                        .open_runs_of(taker.uuid)
                        .any(|run| self.may_still_erase(run))
            });
            Some(MacTakeover {
                taker: new.name.clone(),
                mac: *mac,
                former,
                is_pending,
            })
        };
        gained.filter_map(takeover).collect()
    }

    /// An earlier write may have taken the MAC away already.
    fn former_owner(&self, mac: Mac) -> Option<&Machine> {
        self.machine_with_mac(mac).or_else(|| {
            let mut with_nic = self
                .discovery
                .marks
                .range(Mark::of_mac(mac).all(Uuid::nil(), Uuid::max()));
            self.machine_with_uuid(with_nic.next()?.1)
        })
    }

    /// Refuses a command after which an installed machine would be erased at its next boot.
    pub(in crate::state) fn check_mac_takeovers(&self, command: &Command) -> Result<(), Rejection> {
        match self
            .mac_takeovers(command)
            .iter()
            .find(|takeover| takeover.is_pending)
        {
            Some(takeover) => Err(Rejection::Conflict(takeover.to_string())),
            None => Ok(()),
        }
    }
}

impl fmt::Display for MacTakeover<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (taker, former, mac) = (&self.taker, &self.former.name, self.mac);
        write!(
            f,
            "machine `{taker}` takes the MAC {mac} of machine `{former}`, which has an OS; "
        )?;
        if self.is_pending {
            write!(
                f,
                "the pending install or job of `{taker}` would erase that OS, so cancel it first, with \
                 `muster machines cancel {taker}` or `muster jobs cancel`"
            )
        } else {
            write!(
                f,
                "unless the NIC was moved, an install of `{taker}` will erase that OS"
            )
        }
    }
}
