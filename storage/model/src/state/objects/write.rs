//! Writes and deletes objects, and checks the rules that all kinds have in common.

use std::collections::BTreeMap;

use uuid::Uuid;

use crate::command::{Command, Effect, PutMode, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::rules::{invalid, is_at, not_found};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{Bootenv, Feature, Listed as _, Machine, Object, ObjectKind, Revision, StoredRecord};

impl State {
    pub(in crate::state) fn check_revision(
        &self,
        if_match: Option<Revision>,
        command: &Command,
    ) -> Result<(), Rejection> {
        let Some(expected) = if_match else {
            return Ok(());
        };
        let current = match command {
            Command::Put { object, .. } => self.revision_of(object.kind(), &object.key()),
            Command::Delete { kind, key } => self.revision_of(*kind, key),
            Command::EndLease { address } => self
                .leases
                .get(address)
                .map_or_else(Revision::default, |record| record.revision),
            _ => Revision::default(),
        };
        is_at(current, expected)
    }

    pub(in crate::state) fn expect(
        &self,
        kind: ObjectKind,
        key: &str,
        revision: Revision,
    ) -> Result<Effect, Rejection> {
        is_at(self.revision_of(kind, key), revision).map(|()| Effect::Done)
    }

    pub(in crate::state) fn revision_of(&self, kind: ObjectKind, key: &str) -> Revision {
        let record = self.object(kind, key);
        record.map_or_else(Revision::default, |record| record.revision)
    }

    /// Writes an object that is not from a site file.
    ///
    /// Only such a write is refused for reserving the address of a node or a router. Files are also generated from
    /// inventories, which list these hosts like all others, and one reservation must not hold up the rest (invariant 9).
    pub(in crate::state) fn put_single_object(
        &mut self,
        context: Context<'_>,
        object: &Object,
        mode: PutMode,
    ) -> Result<Effect, Rejection> {
        if let Object::Reservation(reservation) = object {
            reservation.check_address(self)?;
        }
        self.put_object(context, object, mode)
    }

    pub(in crate::state) fn put_object(
        &mut self,
        context: Context<'_>,
        object: &Object,
        mode: PutMode,
    ) -> Result<Effect, Rejection> {
        let (kind, key) = (object.kind(), object.key());
        if let Err(read_only) = self.check_writable(kind, &key)
            && self
                .object(kind, &key)
                .is_some_and(|known| known.object != *object)
        {
            return Err(read_only);
        }
        self.store_object(context, object, mode)
    }

    /// Writes an object, even one that belongs to content.
    pub(in crate::state) fn store_object(
        &mut self,
        context: Context<'_>,
        object: &Object,
        mode: PutMode,
    ) -> Result<Effect, Rejection> {
        let (kind, key) = (object.kind(), object.key());
        let known = self.object(kind, &key).cloned();
        match (mode, &known) {
            (PutMode::Create, Some(_)) => {
                return Err(Rejection::Exists {
                    kind: kind.to_string(),
                    key,
                });
            }
            (PutMode::Replace | PutMode::Reseal | PutMode::SwitchBootenv, None) => {
                return Err(not_found(kind, &key));
            }
            (PutMode::Reseal, Some(known)) if !known.object.is_but_resealed(object) => {
                return Err(invalid("sealed", "only the keys of secrets may change"));
            }
            _ => {}
        }
        let mut object = self.completed(object, &context.actor.0);
        if let Object::Machine(machine) = &mut object {
            self.settle_uuid(context, machine)?;
        }
        if let Object::Param(param) = &object
            && !param.secure
        {
            self.check_shown(&param.name, true)?;
        }
        if let Some(first) = object.against(self).into_iter().next() {
            return Err(first);
        }
        self.check_sealed(&object)?;
        if !object.goes_without_secret()
            && let Some(secret) = object
                .secret()
                .filter(|it| it.plain.is_some() || it.sealed.is_none())
        {
            return Err(invalid(secret.name, "is required"));
        }
        let created = known.is_none();
        let old = known.as_ref().map(|record| &record.object);
        let is_switch = matches!(&object, Object::Machine(new) if self.switches_bootenv(new, mode));
        // An object that is written again as it is does not change. So people can apply the same file many times.
        if old != Some(&object) || is_switch {
            self.check_object_cost(old, &object)?;
            if let Object::Machine(machine) = &object {
                if mode != PutMode::Reseal {
                    self.check_unlocked(machine)?;
                }
                if !self.supports(Feature::TemporaryBootenvs) {
                    self.supersede_install(context, machine);
                } else if is_switch {
                    self.make_way_for_bootenv(machine)?;
                }
            }
            if let Object::Param(param) = &object
                && param.secure
                && !self.is_secure(&param.name)
            {
                self.forget_inside(&param.name);
            }
            if let Object::Content(content) = &object {
                self.unpack(context, &key, Some(content))?;
            }
            if let (Some(Object::Machine(old)), Object::Machine(new)) = (old, &object)
                && mode != PutMode::Reseal
            {
                self.follow_given_password(context, old, new);
            }
            self.write_object(context, object);
            self.follow_change(context, old, kind, &key)?;
        }
        Ok(Effect::Stored { kind, key, created })
    }

    pub(in crate::state) fn write_object(&mut self, context: Context<'_>, object: Object) {
        let (kind, key) = (object.kind(), object.key());
        let known = self.object(kind, &key);
        let action = match known {
            Some(_) => ChangeAction::Updated,
            None => ChangeAction::Created,
        };
        let record = StoredRecord {
            revision: context.revision,
            created_at: known.map_or(context.at, |record| record.created_at),
            updated_at: context.at,
            object: object.clone(),
        };
        self.block_before_change(context, kind, &key, Some(&object));
        self.note_network_author(context, &object);
        if let Object::Machine(machine) = &object {
            self.note_left_bootenv(context, machine);
        }
        self.put(
            RowKey::Object(kind, key),
            Some(StateRow::Object(Box::new(record))),
        );
        if let Object::Machine(machine) = &object {
            self.open_disks_to_holder(machine.uuid);
        }
        if let Some(bootenv) = Bootenv::of(&object) {
            self.mark_disks_of_installer(bootenv);
        }
        self.changed(context, action, Subject::Object(object));
    }

    /// Refuses to make a secure param readable while it has values. If `default` is true, the default in its
    /// declaration counts as a value too.
    fn check_shown(&self, name: &str, default: bool) -> Result<(), Rejection> {
        let Some(declared) = self.param(name).filter(|param| param.secure) else {
            return Ok(());
        };
        let has_default = declared.default.is_some() || declared.default_sealed.is_some();
        let own = (default && has_default).then(|| "its default".to_owned());
        let holders = self
            .holders(name)
            .map(|holder| format!("{} `{}`", holder.object.kind(), holder.object.key()));
        let named: Vec<String> = own.into_iter().chain(holders).take(5).collect();
        if named.is_empty() {
            return Ok(());
        }
        Err(Rejection::InUse {
            kind: ObjectKind::Param.to_string(),
            key: name.to_owned(),
            by: format!("{}, whose secrets would become visible", named.join(", ")),
        })
    }

    pub(in crate::state) fn delete_object(
        &mut self,
        context: Context<'_>,
        kind: ObjectKind,
        key: &str,
    ) -> Result<Effect, Rejection> {
        self.check_writable(kind, key)?;
        self.remove_object(context, kind, key)
    }

    /// Deletes an object, even one that belongs to content.
    pub(in crate::state) fn remove_object(
        &mut self,
        context: Context<'_>,
        kind: ObjectKind,
        key: &str,
    ) -> Result<Effect, Rejection> {
        let record = self
            .object(kind, key)
            .cloned()
            .ok_or_else(|| not_found(kind, key))?;
        if kind == ObjectKind::User && key == "admin" {
            return Err(Rejection::Conflict(
                "the user `admin` cannot be deleted; change its password instead".into(),
            ));
        }
        if kind == ObjectKind::Param {
            self.check_shown(key, false)?;
        }
        let reserved = match &record.object {
            Object::Machine(machine) => self.reservations_of(machine),
            Object::Medium(medium) => self.user_of_medium(medium),
            Object::MachinePool(pool) => self.user_of_pool(&pool.name),
            _ => None,
        };
        if let Some(by) = reserved.or_else(|| self.user_of(kind, key)) {
            return Err(Rejection::InUse {
                kind: kind.to_string(),
                key: key.to_owned(),
                by,
            });
        }
        if let Object::Machine(machine) = &record.object {
            self.check_unlocked(machine)?;
            self.check_not_held(machine)?;
            self.check_no_flash(machine.uuid)?;
            self.check_in_no_job(machine)?;
            self.note_temporary_bootenv(machine.uuid);
            self.keep_deleted(context, machine);
            self.remove_from_pool(context, machine);
            self.forget_boots(machine.uuid);
            self.forget_agents(machine.uuid);
        }
        if kind == ObjectKind::Content {
            self.unpack(context, key, None)?;
        }
        self.block_before_change(context, kind, key, None);
        self.forget_network_author(&record.object);
        self.put(RowKey::Object(kind, key.to_owned()), None);
        self.leave_all_sets(kind, key);
        self.follow_change(context, Some(&record.object), kind, key)?;
        let deleted = self.as_booted_before(&record.object).into_owned();
        self.changed(context, ChangeAction::Deleted, Subject::Object(deleted));
        Ok(Effect::Done)
    }

    /// The reservations of a machine. If the machine were deleted, they would keep their addresses from everybody.
    fn reservations_of(&self, machine: &Machine) -> Option<String> {
        let addresses = self.reservations.of_machine(machine.uuid);
        let named = addresses.map(|address| {
            format!("reservation `{address}` (`muster reservations delete {address}`)")
        });
        let named: Vec<String> = named.collect();
        (!named.is_empty()).then(|| named.join(", "))
    }

    /// The first object that needs this one, so that this one cannot be deleted.
    pub fn user_of(&self, kind: ObjectKind, key: &str) -> Option<String> {
        if !kind.can_be_needed() {
            return None;
        }
        let boots_it = |object: &Object| match object {
            Object::Machine(machine) if kind == ObjectKind::Bootenv => {
                self.bootenv_of(machine) == key
            }
            _ => false,
        };
        let objects = self.objects.values().flat_map(BTreeMap::values);
        objects
            .map(|record| &record.object)
            .find(|object| object.needs(kind, key) || boots_it(object))
            .map(|object| format!("{} `{}`", object.kind(), object.key()))
    }

    /// Sets the UUID of a machine. It can never change. A new machine without a UUID gets one that is computed, so
    /// that it is the same on every node.
    pub(in crate::state) fn settle_uuid(
        &self,
        context: Context<'_>,
        machine: &mut Machine,
    ) -> Result<(), Rejection> {
        let known = self.get::<Machine>(&machine.name);
        let known = known.map(|known| known.uuid);
        machine.uuid = match (known, machine.uuid) {
            (Some(known), given) if given.is_nil() || given == known => known,
            (Some(known), _) => {
                return Err(Rejection::Conflict(format!(
                    "machine `{}` has the UUID {known}, which cannot be changed",
                    machine.name
                )));
            }
            (None, given) if given.is_nil() => {
                // Nobody can guess this UUID, because the request id is random
                // (unless a client chose an idempotency key).
                let unique = format!("{} {} {}", context.revision, context.at.0, machine.name);
                Uuid::new_v5(&context.request.0, unique.as_bytes())
            }
            (None, given) => given,
        };
        Ok(())
    }
}
