//! The steps by which an operator changes what the cluster has stored: edits, site files, deletions and restores.

use std::sync::Arc;

use muster_model::command::{DiscoveryCommand, LifecycleCommand, PutMode};
use muster_model::state::StateRow;
use muster_model::{Command, Install, Object, ObjectKind, PoolPhase, Pooled, SetName, State};
use serde_json::json;
use uuid::Uuid;

use super::drives::{report_of, serial};
use super::generator::Generator;
use super::oracle::{Bar, Intent};
use super::{History, Mutant, OPERATOR};
use crate::machines::jobs::claims::delete;
use crate::machines::{bmc, mac};

const KIND: ObjectKind = ObjectKind::Machine;

impl History {
    /// Creates a machine by an apply, so that a prune can delete it.
    pub fn create(&mut self, number: usize) {
        self.servers[number].forget();
        let (sighting, params) = (
            report_of(number, false),
            json!({"install-disk": {"serial": serial("DISK", number)}}),
        );
        let number = number as u16 + 1;
        let fields = json!({"name": format!("m{number}"), "macs": [mac(number)], "params": params, "bmc": bmc(&format!("10.0.1.{number}"))});
        assert!(self.commit(self.world.applying(serde_json::from_value(fields).unwrap())));
        if !self.one_in(8) {
            let machine = self.world.uuid(&format!("m{number}"));
            self.commit(DiscoveryCommand::Inventory { machine, sighting });
        }
    }

    pub fn is_marked(&self, machine: Uuid) -> bool {
        self.world
            .state
            .purposes_of(&self.object(machine))
            .next()
            .is_some()
    }

    /// Exports a machine, or applies its labels and params from an earlier export.
    pub fn export_or_apply(&mut self, machine: Uuid) -> Result<(), String> {
        let (present, was_marked) = (self.object(machine), self.is_marked(machine));
        let exported = self.server(machine).exported.clone();
        let Some(exported) = exported.filter(|_| !was_marked || self.one_in(3)) else {
            self.server(machine).exported = Some(present);
            return Ok(());
        };
        let mut merged = present.clone();
        merged.labels.extend(exported.labels);
        merged.params.extend(exported.params);
        if self.mutant != Some(Mutant::ExportBringsPurposes) {
            self.world.state.keep_purposes(&mut merged, &present);
        }
        if self
            .request(
                OPERATOR,
                self.world.applying(merged),
                Intent::Forget,
                &[machine],
            )
            .is_some()
        {
            self.server(machine).bars.remove(&Bar::Pruned);
        }
        match self.holder_of(machine) {
            Some(holder) if !was_marked && self.is_marked(machine) => Err(format!(
                "an old export marks the machine of {holder} as a member"
            )),
            _ => Ok(()),
        }
    }

    /// Starts or ends maintenance or retirement.
    pub fn set_service(&mut self, machine: Uuid, bar: Bar) {
        let starts = !self.server(machine).bars.remove(&bar) && self.one_in(3);
        let reason = starts.then(String::new);
        let command = match bar == Bar::Maintenance {
            true => LifecycleCommand::Maintenance { machine, reason },
            false => LifecycleCommand::Retirement { machine, reason },
        };
        if self.commit(command) && starts {
            self.server(machine).bars.insert(bar);
        }
    }

    pub fn edit(&mut self, machine: Uuid) {
        let name = self.object(machine).name;
        let command = match self.chance.below(5) {
            0 => return self.rename(machine),
            1 => Command::LockMachine {
                machine,
                reason: String::new(),
            },
            2 => Command::LabelMachine {
                machine,
                set: [("cluster".to_owned(), "prod".to_owned())].into(),
                remove: [].into(),
            },
            _ => self.world.changed(
                &name,
                json!({"bootenv": self.chance.of(&["local", "local", "ram", "deb"])}),
            ),
        };
        self.request(OPERATOR, command, Intent::Harmless, &[machine]);
    }

    fn rename(&mut self, machine: Uuid) {
        // It leaves its set.
        if self.rename_to(machine, format!("renamed-{}", self.world.index)) {
            self.server(machine).bars.remove(&Bar::Pruned);
        }
    }

    pub fn change_set(&mut self, machine: Uuid) {
        let (key, set) = (self.object(machine).name, SetName::default());
        if self.one_in(4) {
            self.commit(Command::ForgetSet { set });
            for server in &mut self.servers {
                server.bars.remove(&Bar::Pruned);
            }
        } else {
            self.commit(Command::LeaveSet {
                kind: KIND,
                key,
                set,
            });
            self.server(machine).bars.remove(&Bar::Pruned);
        }
    }

    /// Deletes or prunes a machine. A prune notes one that it has to keep.
    pub fn delete(&mut self, machine: Uuid) {
        let (number, object) = (self.number_of(machine).unwrap(), self.object(machine));
        let (name, set) = (object.name.clone(), SetName::default());
        let prunes = self.one_in(3) && self.world.state.sets_of(KIND, &name).next().is_some();
        let command = match prunes {
            true => Command::Prune {
                kind: KIND,
                key: name.clone(),
                set: set.clone(),
            },
            false => delete(KIND, &name),
        };
        if self
            .request(OPERATOR, command, Intent::Forget, &[machine])
            .is_some()
        {
            self.servers[number].deleted = Some(object);
            self.servers[number].bars.remove(&Bar::Pruned);
            if self.mutant == Some(Mutant::DeleteForgetsRelease) {
                self.edit_rows(|row| Some(row).filter(|row| !matches!(row, StateRow::Unerased(_))));
            }
        } else if prunes && self.commit(LifecycleCommand::KeepPruned { name, set }) {
            self.servers[number].bars.insert(Bar::Pruned);
        }
    }

    /// What can happen to a deleted machine.
    pub fn bring_back(&mut self, number: usize) {
        match (self.chance.below(6), self.servers[number].deleted.clone()) {
            (0, _) => self.discover(number),
            (1, _) => self.tend_deleted_secrets(),
            (2 | 3, Some(machine)) => assert!(self.commit(Command::Put {
                object: Object::Machine(machine),
                mode: PutMode::Create
            })),
            _ => self.create(number),
        }
    }

    fn tend_deleted_secrets(&mut self) {
        for deleted in Vec::from_iter(self.world.state.deleted_machines().cloned()) {
            self.commit(LifecycleCommand::RestoreDisk {
                machine: deleted.lifecycle.machine,
            });
            let purge = LifecycleCommand::PurgeSecrets {
                machine: deleted.lifecycle.machine,
                revision: deleted.revision,
            };
            let command = self
                .chance
                .of(&[purge, LifecycleCommand::ResealSecrets(Box::new(deleted))]);
            self.commit(command);
        }
    }

    pub fn back_up_or_restore(&mut self) {
        let Some((backup, servers)) = self.backup.take() else {
            self.log.write(|| "backup".to_owned());
            self.backup = Some((self.world.state.clone(), self.servers.clone()));
            return;
        };
        self.restore_from(backup.clone());
        for (server, then) in self.servers.iter_mut().zip(servers) {
            server.restore(then);
        }
        if self.mutant == Some(Mutant::RestoreKeepsInstalls) {
            self.edit_rows(|row| match row {
                StateRow::Install(install) => Some(StateRow::Install(
                    Install::clone(backup.install(install.machine)?).into(),
                )),
                other => Some(other),
            });
        }
        if self.mutant == Some(Mutant::RestoreTrustsClaims) {
            self.edit_pooled(|pooled| pooled.needs_confirmation = false);
        }
    }

    /// The cluster forgets that an operator has taken over a machine whose release has failed.
    pub fn forget_reuses(&mut self) {
        let is_taken_over = |pooled: &Pooled| {
            pooled.phase == PoolPhase::Failed && (pooled.is_reused || pooled.is_withdrawn)
        };
        if self.world.state.all_pooled().any(is_taken_over) {
            self.edit_pooled(|pooled| {
                if is_taken_over(pooled) {
                    (pooled.is_reused, pooled.is_withdrawn) = (false, false);
                }
            });
        }
    }

    fn edit_pooled(&mut self, edit: impl Fn(&mut Pooled)) {
        self.edit_rows(|mut row| {
            if let StateRow::Pooled(pooled) = &mut row {
                edit(Arc::make_mut(pooled));
            }
            Some(row)
        });
    }

    pub fn edit_rows(&mut self, edit: impl Fn(StateRow) -> Option<StateRow>) {
        let rows = self.world.state.rows().unwrap().into_iter();
        let edited = rows.filter_map(|stored| {
            let (_, row) = StateRow::decode(&stored.key, &stored.value?).unwrap();
            Some((stored.key, edit(row)?.encode().unwrap()))
        });
        self.world.state = State::load(edited).unwrap();
    }
}
