//! Which fields somebody may select and sort by. A hidden field must not count as absent, or `!=` would select all.

use muster_storage::access::{AccessTarget, Denied, Permissions, Verb};
use muster_types::Problem;
use muster_types::fields::splits;
use muster_types::resource::Resource;

use super::field::Field;
use crate::visible;

/// Checks the fields of a condition or an order.
pub fn require<'a>(
    permissions: &Permissions,
    resource: Resource,
    fields: impl IntoIterator<Item = &'a Field>,
) -> Result<(), Problem> {
    let target = AccessTarget::any(resource.scope());
    Ok(fields
        .into_iter()
        .try_for_each(|field| field.require(permissions, &target))?)
}

impl Field {
    /// Whether it may be read, or the value that it is inside of.
    pub(super) fn is_readable(&self, permissions: &Permissions, target: &AccessTarget<'_>) -> bool {
        splits(&self.path).any(|(name, _)| visible::field(permissions, target, name))
    }

    /// Checks that it may be read on the target.
    pub fn require(
        &self,
        permissions: &Permissions,
        target: &AccessTarget<'_>,
    ) -> Result<(), Denied> {
        match self.is_readable(permissions, target) {
            true => Ok(()),
            false => permissions.require(Verb::Read, &target.field(&self.path)),
        }
    }
}
