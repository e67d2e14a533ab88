//! Users, roles and tokens, and what stops when a permission is revoked.

pub(super) mod accounts;
pub(super) mod lost_permissions;
pub(super) mod owners;
pub(super) mod tokens;
