//! The life of a machine: what is on its disk, repairs, rebuilds, and what a deletion leaves.

mod deferred_release;
mod deleted;
mod disk;
pub(super) mod diskless;
mod former_holders;
mod handover;
mod passphrases;
mod raid_plans;
mod rebuild;
mod service;
mod single_disks;

use muster_model::command::RebuildOrder;
use muster_model::{Command, InstallStatus, Machine, MachineClaim, Object, ObjectKind, SetName};
use uuid::Uuid;

use crate::machines::World;

/// Installs one machine of a claim with `deb` and without params.
pub(super) fn rebuild_of(claim: &MachineClaim, machine: Uuid) -> RebuildOrder {
    RebuildOrder {
        holder: claim.holder.clone(),
        pool: claim.pool.clone(),
        id: claim.id,
        machines: vec![machine],
        bootenv: "deb".into(),
        ..RebuildOrder::default()
    }
}

impl World {
    /// The apply of a site file with this machine.
    pub(super) fn applying(&self, machine: Machine) -> Command {
        let stored = self.state.object(ObjectKind::Machine, &machine.name);
        Command::Apply {
            read: stored.map(|record| record.revision).unwrap_or_default(),
            object: Object::Machine(machine),
            digested_by: 0,
            fields: muster_model::AppliedFields::new(),
            bootenv: None,
            file: None,
            set: SetName::default(),
        }
    }

    /// The status of a machine and its reason.
    fn status(&self, name: &str) -> String {
        let (status, reason) = self.state.machine_status(self.state.machine(name).unwrap());
        format!("{}: {reason}", status.word())
    }

    /// The names of the params that templates get for a machine.
    fn param_names(&self, name: &str) -> Vec<&str> {
        self.state
            .params(self.state.machine(name))
            .into_keys()
            .collect()
    }

    /// Orders an install with `deb`, whose installer reports this.
    fn run_installer(&mut self, name: &str, status: InstallStatus) {
        let machine = self.uuid(name);
        self.run(self.install_order(name));
        let attempt = self.begin_install(machine);
        self.run(self.kernel_sent(machine));
        self.end_install(machine, attempt, status);
        self.pass(60);
    }

    fn order_and_cancel_install(&mut self, name: &str) {
        self.run(self.install_order(name));
        self.run(Command::CancelInstall {
            machine: self.uuid(name),
        });
    }
}
