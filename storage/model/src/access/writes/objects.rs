//! The permissions for writing an object: on its fields before and after, on what it names, and on the machines that use it.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::{Check, Denied, hidden};
use crate::access::dependents::Dependents;
use crate::access::texts::{computed_names, rendered, template_names};
use crate::access::{AccessTarget, Permissions, Scope, Verb};
use crate::command::PutMode;
use crate::{
    Agents, Content, Mac, Machine, Object, ObjectKind, Reference, Reservation, State, Task,
};

impl Permissions {
    /// Checks what a change of these fields of a stored object needs, besides the verb on the object itself.
    pub fn check_reach(
        &self,
        state: &State,
        verb: Verb,
        object: &Object,
        fields: &[String],
    ) -> Result<(), Denied> {
        Check::unless_administrator(self, state, |check| {
            check.labels(&AccessTarget::object(state, object), fields)?;
            check.account(verb, object)?;
            check.machines_of(object, fields)
        })
    }
}

impl Check<'_> {
    pub(super) fn put(&self, object: &Object, mode: PutMode) -> Result<(), Denied> {
        let (permissions, state) = (self.permissions, self.state);
        let (kind, key) = (object.kind(), object.key());
        let new = &state.completed(object, permissions.user());
        let is_switch = matches!(new, Object::Machine(it) if state.switches_bootenv(it, mode));
        // The end of a temporary bootenv is a change of the field `bootenv`.
        let stored = state.object(kind, &key).map(|record| match is_switch {
            true => state.as_booted(&record.object),
            false => Cow::Borrowed(&record.object),
        });
        let stored = stored.as_deref();
        let fields = stored
            .map(|old| old.changed_fields(new))
            .unwrap_or_default();
        if mode == PutMode::Replace && self.is_own_password(new, &fields) {
            return Ok(());
        }
        permissions.require(Verb::Write, &AccessTarget::any(kind))?;
        let after = self.target(new);
        let old = stored.filter(|old| permissions.sees(&AccessTarget::object(state, old)));
        match old.filter(|_| mode != PutMode::Create) {
            None if mode == PutMode::Replace => return Err(hidden(kind, &key)),
            // The same answer as for a name that is free but not allowed.
            None if stored.is_some() && old.is_none() => {
                return Err(permissions.lacks(Verb::Write, &after));
            }
            None => permissions.require(Verb::Write, &after)?,
            Some(old) => {
                let before = AccessTarget::object(state, old);
                permissions.require(Verb::Write, &before.any_field())?;
                if fields.is_empty() {
                    return Ok(());
                }
                for field in &fields {
                    permissions.require(Verb::Write, &before.field(field))?;
                }
                self.labels(&before, &fields)?;
                fields
                    .iter()
                    .try_for_each(|field| permissions.require(Verb::Write, &after.field(field)))?;
            }
        }
        if let Object::Machine(machine) = new {
            if old.is_none() {
                self.first_labels(machine)?;
            } else if is_switch && state.active_install(machine.uuid).is_some() {
                // Another bootenv needs the install to be cancelled.
                permissions.require(Verb::Install, &after)?;
            }
        }
        if let Object::Machine(machine) = new
            && (fields.iter().any(|it| it.starts_with("bmc."))
                || old.is_none() && machine.bmc.is_some())
        {
            permissions.require_by_rule(Verb::Power, &after)?;
            // Also if it had the driver before, because another id is another outlet.
            Reference::to_driver(machine.bmc.as_deref())
                .map_or(Ok(()), |driver| self.names(&driver))?;
        }
        if let Object::Expected(expected) = new {
            self.put(&Object::Machine(expected.machine()), PutMode::Create)?;
            if expected.address.is_some() {
                permissions.require(
                    Verb::Write,
                    &AccessTarget::all(ObjectKind::Reservation).labelled(Some(&expected.labels)),
                )?;
            }
        }
        if let Object::Reservation(reservation) = new {
            self.other_macs_of(old, reservation)?;
            self.boot_of(reservation)?;
        }
        self.neighbours(old, new)?;
        self.pool_in(old, new)?;
        if let Object::Content(content) = new {
            content
                .objects()
                .try_for_each(|it| self.put(&it, PutMode::Apply))?;
            self.dropped_from(&key, Some(content))?;
        }
        self.new_names(old, new)?;
        for version in old.into_iter().chain([new]) {
            self.account(Verb::Write, version)?;
            self.machines_of(version, &fields)?;
        }
        Ok(())
    }

    /// The objects of installed content go with it, and with a version that lacks them.
    fn dropped_from(&self, content: &str, next: Option<&Content>) -> Result<(), Denied> {
        let kept: BTreeSet<_> = next.into_iter().flat_map(Content::names).collect();
        let installed = self.state.get::<Content>(content);
        for (kind, key) in installed.into_iter().flat_map(Content::names) {
            if !kept.contains(&(kind, key)) {
                // The content names it, so it need not seem to be missing.
                self.permissions
                    .require(Verb::Delete, &AccessTarget::named(kind, key))?;
                self.delete(kind, key)?;
            }
        }
        Ok(())
    }

    pub(super) fn delete(&self, kind: ObjectKind, key: &str) -> Result<(), Denied> {
        let stored = self.stored(Verb::Delete, kind, key)?;
        if kind == ObjectKind::Content {
            self.dropped_from(key, None)?;
        }
        match stored {
            None => Ok(()),
            // The built-in settings take their place.
            Some(Object::Settings(_)) => {
                self.account(Verb::Delete, &Object::Settings(Box::default()))
            }
            Some(object) => self
                .account(Verb::Delete, object)
                .and_then(|()| self.machines_of(object, &[])),
        }
    }

    /// Any MAC may be that of another team's machine, now or later. So only who hands out all addresses adds one.
    fn other_macs_of(&self, old: Option<&Object>, new: &Reservation) -> Result<(), Denied> {
        let is_stored = |mac: &Mac| matches!(old, Some(Object::Reservation(old)) if old.other_macs.contains(mac));
        if new.other_macs.iter().all(is_stored) {
            return Ok(());
        }
        let all = AccessTarget::all(ObjectKind::Reservation);
        self.permissions.require(Verb::Write, &all)
    }

    /// The options and the boot server of a reservation decide what a machine boots, as its own options do.
    fn boot_of(&self, reservation: &Reservation) -> Result<(), Denied> {
        if !reservation.may_decide_boot() {
            return Ok(());
        }
        let machine = match (reservation.machine, reservation.mac) {
            (Some(uuid), _) => self.known_machine(uuid),
            (None, mac) => mac.and_then(|it| self.state.machine_with_mac(it)),
        };
        self.options_of(machine)?;
        for mac in &reservation.other_macs {
            self.options_of(self.state.machine_with_mac(*mac))?;
        }
        Ok(())
    }

    fn options_of(&self, machine: Option<&Machine>) -> Result<(), Denied> {
        // Any other client may be a machine, or become one.
        let machine = machine
            .map(AccessTarget::machine)
            .filter(|it| self.permissions.sees(it));
        let target = machine.unwrap_or_else(|| AccessTarget::all(Scope::MACHINES));
        self.permissions
            .require(Verb::Write, &target.field("options"))
    }

    fn labels(&self, machine: &AccessTarget<'_>, fields: &[String]) -> Result<(), Denied> {
        let mut labels = fields.iter().filter_map(|it| it.strip_prefix("labels."));
        labels
            .find(|it| self.permissions.depends_on(it))
            .map_or(Ok(()), |label| Err(decides_permissions(machine, label)))
    }

    /// A new machine may have a label that decides about permissions only if the user could not create it otherwise.
    fn first_labels(&self, machine: &Machine) -> Result<(), Denied> {
        for label in machine
            .labels
            .keys()
            .filter(|it| self.permissions.depends_on(it))
        {
            let mut others = machine.labels.clone();
            others.remove(label);
            let without = AccessTarget::machine(machine).labelled(Some(&others));
            if self.permissions.may(Verb::Write, &without) {
                return Err(decides_permissions(&without, label));
            }
        }
        Ok(())
    }

    /// Checks what an object names that it did not name before.
    fn new_names(&self, old: Option<&Object>, new: &Object) -> Result<(), Denied> {
        if computed_names(new).next().is_some()
            && old.is_none_or(|old| rendered(old) != rendered(new))
        {
            self.permissions
                .require(Verb::Use, &AccessTarget::all(ObjectKind::Template))?;
        }
        let known = old.map(|old| self.names_in(old)).unwrap_or_default();
        self.names_in(new)
            .iter()
            .filter(|it| !known.contains(it))
            .try_for_each(|it| self.names(it))
    }

    fn names_in<'o>(&self, object: &'o Object) -> Vec<Reference<'o>> {
        let mut templates = template_names(object);
        templates.retain(|name| self.state.template(name).is_some());
        templates.sort_unstable();
        templates.dedup();
        let templates = templates
            .into_iter()
            .map(|name| Reference::needed(ObjectKind::Template, name));
        object.references().chain(templates).collect()
    }

    pub(super) fn names(&self, reference: &Reference<'_>) -> Result<(), Denied> {
        match reference.kind {
            // `account` compares them with the user's own permissions.
            ObjectKind::Role => Ok(()),
            ObjectKind::Machine if self.permissions.sees(&AccessTarget::all(Scope::MACHINES)) => {
                Ok(())
            }
            ObjectKind::Machine => self
                .machine(reference.key.parse().unwrap_or_default())
                .map(drop),
            kind => match self.state.covering_step(reference) {
                Some(older)
                    if self
                        .permissions
                        .may(Verb::Use, &AccessTarget::named(kind, older)) =>
                {
                    Ok(())
                }
                _ => self
                    .permissions
                    .require(Verb::Use, &AccessTarget::named(kind, &*reference.key)),
            },
        }
    }

    /// Whoever changes what agents run is root on their machines.
    fn scripts_of(&self, object: &Object) -> Result<(), Denied> {
        match object {
            Object::Artifact(it) if Agents::is_program(&it.path) => self
                .permissions
                .require(Verb::Run, &AccessTarget::all(Scope::MACHINES)),
            Object::Template(it) if self.state.all::<Task>().next().is_some() => {
                let tasks = self
                    .dependents
                    .get_or_init(|| Dependents::of(self.state))
                    .tasks(&it.name);
                tasks.into_iter().try_for_each(|task| {
                    self.permissions
                        .require(Verb::Write, &AccessTarget::object(self.state, task))
                })
            }
            _ => Ok(()),
        }
    }

    /// Changing what machines use is changing these machines. The refusal names none of them.
    fn machines_of(&self, object: &Object, fields: &[String]) -> Result<(), Denied> {
        use ObjectKind::{Artifact, Bootenv, Content, Medium, Param, Profile, Template};
        let kind = object.kind();
        self.scripts_of(object)?;
        // A profile sets the same fields as a machine.
        let may_write = |machine: &AccessTarget<'_>| match kind == Profile && !fields.is_empty() {
            true => fields
                .iter()
                .all(|it| self.permissions.may(Verb::Write, &machine.field(it))),
            false => self.permissions.may(Verb::Write, machine),
        };
        if !matches!(
            kind,
            Artifact | Bootenv | Content | Medium | Param | Profile | Template
        ) || may_write(&AccessTarget::all(Scope::MACHINES))
        {
            return Ok(());
        }
        let machines = self
            .dependents
            .get_or_init(|| Dependents::of(self.state))
            .machines(object);
        if machines.is_some_and(|all| {
            all.into_iter()
                .all(|it| may_write(&AccessTarget::machine(it)))
        }) {
            return Ok(());
        }
        let why = format!(
            "to change {kind} `{}`, user `{}` needs the permission `write` on every machine that uses it; change a copy instead",
            object.key(),
            self.permissions.user()
        );
        Err(Denied::because(
            Verb::Write,
            &AccessTarget::object(self.state, object),
            why,
        ))
    }
}

fn decides_permissions(machine: &AccessTarget<'_>, label: &str) -> Denied {
    let why = format!(
        "the label `{label}` determines your own permissions, so you may not write it; ask an administrator"
    );
    Denied::because(Verb::Write, machine, why)
}
