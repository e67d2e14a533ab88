//! The public SSH host keys of a machine's OS. The OS makes them at its first boot, and reports them with the token of its
//! install. Only the first report counts, so the token is worth nothing afterwards.

use uuid::Uuid;

use crate::command::Rejection;
use crate::rules::invalid;
use crate::state::table::State;
use crate::{Attempt, InstallPhase};

/// The most bytes in all keys of a machine. The three usual ones take less than a quarter of this.
const BYTES_MAX: usize = 4 << 10;

fn unusable() -> Rejection {
    let problem =
        format!("send the lines of /etc/ssh/ssh_host_*_key.pub, with at most {BYTES_MAX} bytes");
    invalid("keys", &problem)
}

pub(super) fn check_size(keys: &[String]) -> Result<(), Rejection> {
    match keys.iter().map(String::len).sum::<usize>() {
        ..=BYTES_MAX => Ok(()),
        _ => Err(unusable()),
    }
}

impl State {
    /// The host keys of the OS that a machine has, or may still have.
    pub fn host_keys(&self, machine: Uuid) -> &[String] {
        if let Some(boot) = self.running_diskless(machine) {
            return &boot.report.host_keys;
        }
        let lifecycle = self.lifecycles.present.get(&machine);
        lifecycle
            .filter(|lifecycle| lifecycle.all_disks().any(|disk| disk.last_os().is_some()))
            .map_or(&[], |lifecycle| &lifecycle.host_keys)
    }

    /// Whether a report of these keys would be stored, or why it is refused. A repeated one is neither.
    pub fn takes_host_keys(
        &self,
        machine: Uuid,
        attempt: Attempt,
        keys: &[String],
    ) -> Result<bool, Rejection> {
        let refused = |why: &str| Err(Rejection::Conflict(why.to_owned()));
        if keys.is_empty() {
            return Err(unusable());
        }
        check_size(keys)?;
        let has_installed = self.install(machine).is_some_and(|install| {
            install.is(attempt)
                && matches!(
                    install.phase,
                    InstallPhase::Installed | InstallPhase::Unconfirmed
                )
        });
        match self.lifecycle(machine).host_keys.as_slice() {
            _ if !has_installed => refused(
                "the token is not that of the machine's last install, or that has not succeeded",
            ),
            [] => Ok(true),
            known if known == keys => Ok(false),
            _ => refused(
                "this OS has reported other host keys already; they change only with the next install",
            ),
        }
    }

    pub(super) fn store_host_keys(
        &mut self,
        machine: Uuid,
        attempt: Attempt,
        keys: &[String],
    ) -> Result<(), Rejection> {
        if self.takes_host_keys(machine, attempt, keys)? {
            let mut lifecycle = self.lifecycle(machine).into_owned();
            lifecycle.host_keys = keys.to_vec();
            self.put_lifecycle(lifecycle);
        }
        Ok(())
    }
}
