//! Applies objects from files, and remembers which fields each file had.

use std::sync::Arc;

use crate::command::{Effect, PutMode, Rejection};
use crate::rules::is_at;
use crate::state::budgets::{Budget, row_cost};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{Applied, AppliedField, AppliedFields, Object, ObjectKind, Revision, SetName};

impl State {
    /// The fields that the last apply of a set wrote into an object. None if it was not applied since schema 3.
    pub fn applied(&self, kind: ObjectKind, key: &str, set: &SetName) -> Option<&Arc<Applied>> {
        self.applied.get(&kind)?.get(&set.row_key(key))
    }

    /// Writes an object that was merged from a file and from the stored object at
    /// revision `read`. Remembers the fields of the file.
    pub(in crate::state) fn apply_object(
        &mut self,
        context: Context<'_>,
        object: &Object,
        read: Revision,
        applied: Applied,
    ) -> Result<Effect, Rejection> {
        let (kind, key) = (object.kind(), object.key());
        let now = self.revision_of(kind, &key);
        // An earlier command in the same proposal may have encrypted its secrets with a new key.
        if now != context.revision {
            is_at(now, read)?;
        }
        if self.overwrites_installer(object) {
            return Err(Rejection::Stale { current: now });
        }
        let effect = self.put_object(
            context,
            &self.merged(object, &context.actor.0),
            PutMode::Apply,
        )?;
        let known = self.applied(kind, &key, &applied.set);
        if known.is_none_or(|it| **it != applied) {
            let freed = known.map_or(0, row_cost);
            self.check_room(Budget::Applied, freed, row_cost(&applied))?;
            self.put_applied(applied);
        }
        Ok(effect)
    }

    pub(super) fn put_applied(&mut self, applied: Applied) {
        let key = RowKey::Applied(applied.kind, applied.set.row_key(&applied.key));
        self.put(key, Some(StateRow::Applied(Arc::new(applied))));
    }

    /// Forgets the field names inside the values of a param that becomes secure, because they are secrets from now on.
    pub(in crate::state) fn forget_inside(&mut self, param: &str) {
        let named = |applied: &&Arc<Applied>| match applied.fields.get("params") {
            Some(AppliedField::Fields(params)) => matches!(
                params.get(param),
                Some(AppliedField::Fields(inside)) if !inside.is_empty()
            ),
            _ => false,
        };
        let all = self.all_applied();
        for applied in all.filter(named).cloned().collect::<Vec<_>>() {
            let mut applied = Applied::clone(&applied);
            if let Some(AppliedField::Fields(params)) = applied.fields.get("params").cloned() {
                let params = params.with(param, AppliedField::Fields(AppliedFields::new()));
                applied.fields = applied.fields.with("params", AppliedField::Fields(params));
            }
            self.put_applied(applied);
        }
    }
}
