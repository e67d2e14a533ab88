//! Sets: which objects an apply is responsible for, and which of them it may delete.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use crate::command::{Effect, Rejection};
use crate::state::row::RowKey;
use crate::state::table::{Context, State};
use crate::state::uses::MachineUse;
use crate::{Applied, AppliedField, Machine, Object, ObjectKind, SetName};

impl State {
    /// What each set has written into each object, by kind and key.
    pub fn all_applied(&self) -> impl Iterator<Item = &Arc<Applied>> {
        self.applied.values().flat_map(BTreeMap::values)
    }

    /// What each set has written into one object.
    pub fn sets_of<'a>(
        &'a self,
        kind: ObjectKind,
        key: &'a str,
    ) -> impl Iterator<Item = &'a Arc<Applied>> {
        let from = (Bound::Included(key), Bound::Unbounded);
        let rows = self.applied.get(&kind).into_iter();
        rows.flat_map(move |rows| rows.range::<str, _>(from))
            .map(|(_, applied)| applied)
            .take_while(move |applied| applied.key == key)
    }

    /// Why an object is in use, so that no apply deletes it: a machine, a profile in which jobs have stored values,
    /// or the declaration of a purpose.
    pub fn why_in_use(&self, kind: ObjectKind, key: &str) -> Option<String> {
        match &self.object(kind, key)?.object {
            Object::Machine(machine) => self.why_busy(machine).or_else(|| {
                let uses = self.uses_of(machine);
                (!uses.is_empty()).then(|| format!("it is {}", MachineUse::list(&uses)))
            }),
            profile @ Object::Profile(_) => {
                let names = self.only_copies_in(profile);
                let reason = format!(
                    "jobs have stored values in it that no file has: {}; to delete it anyway, run `muster profiles delete {key}`",
                    names.join(", ")
                );
                (!names.is_empty()).then_some(reason)
            }
            other => self.why_purpose_is_needed(other),
        }
    }

    /// The params that jobs have stored in a profile, and that no file can bring back. An export has no secrets.
    pub fn only_copies_in<'a>(&self, profile: &'a Object) -> Vec<&'a str> {
        let key = profile.key();
        let is_in_file = |name: &String| {
            self.sets_of(ObjectKind::Profile, &key).any(|applied| {
                matches!(applied.fields.get("params"), Some(AppliedField::Fields(params)) if params.contains_key(name))
            })
        };
        let stored = self.stored_by_jobs(profile).into_iter();
        stored
            .filter(|name| self.is_secure(name) || !is_in_file(name))
            .map(String::as_str)
            .collect()
    }

    /// The reasons to keep a machine, apart from its uses.
    fn why_busy(&self, machine: &Machine) -> Option<String> {
        if self.lock(machine.uuid).is_some() {
            return Some("it is locked".to_owned());
        }
        if self.maintenance(machine.uuid).is_some() {
            return Some("it is in maintenance".to_owned());
        }
        if let Some(pooled) = self.pooled(machine.uuid).filter(|it| !it.is_withdrawn) {
            return Some(format!("it is in pool `{}`", pooled.pool));
        }
        if self.active_install(machine.uuid).is_some() {
            return Some("it is being installed".to_owned());
        }
        let lease = self.leases_on_nics(machine).next()?;
        Some(format!("it holds a lease for {}", lease.address))
    }

    pub(in crate::state) fn prune(
        &mut self,
        context: Context<'_>,
        kind: ObjectKind,
        key: &str,
        set: &SetName,
    ) -> Result<Effect, Rejection> {
        let is_own = self.sets_of(kind, key).map(|it| &it.set).eq([set]);
        let machine = self
            .get::<Machine>(key)
            .filter(|_| kind == ObjectKind::Machine);
        if !is_own || self.why_in_use(kind, key).is_some() {
            // This changed after the node had planned the apply. It plans again.
            let current = self.revision_of(kind, key);
            return Err(Rejection::Stale { current });
        }
        let uuid = machine.map(|machine| machine.uuid);
        let effect = self.delete_object(context, kind, key)?;
        if let Some(uuid) = uuid {
            self.note_pruned(context, uuid);
        }
        Ok(effect)
    }

    /// Whether a prune would have deleted this machine, had it not been in use.
    pub fn is_pruned(&self, machine: &Machine) -> bool {
        let sets = || self.sets_of(ObjectKind::Machine, &machine.name);
        sets().next().is_some() && sets().all(|applied| applied.is_pruned)
    }

    pub(in crate::state) fn keep_pruned(&mut self, name: &str, set: &SetName) {
        if let Some(known) = self.applied(ObjectKind::Machine, name, set) {
            self.put_applied(Applied {
                is_pruned: true,
                ..Applied::clone(known)
            });
        }
    }

    pub(in crate::state) fn leave_set(&mut self, kind: ObjectKind, key: &str, set: &SetName) {
        if self.applied(kind, key, set).is_some() {
            self.put(RowKey::Applied(kind, set.row_key(key)), None);
        }
    }

    pub(in crate::state) fn leave_all_sets(&mut self, kind: ObjectKind, key: &str) {
        for applied in self.sets_of(kind, key).cloned().collect::<Vec<_>>() {
            self.leave_set(kind, key, &applied.set);
        }
    }

    pub(in crate::state) fn forget_set(&mut self, set: &SetName) -> Result<Effect, Rejection> {
        let members = self.all_applied().filter(|it| it.set == *set);
        let members: Vec<_> = members.cloned().collect();
        if members.is_empty() {
            return Err(Rejection::NotFound {
                kind: "set".to_owned(),
                key: set.to_string(),
            });
        }
        for applied in members {
            self.leave_set(applied.kind, &applied.key, set);
        }
        Ok(Effect::Done)
    }
}
