//! Network boot: what a machine boots, its install, and its timeline.

pub(super) mod arch;
pub(super) mod bootenv;
mod bootenv_in_row;
pub(super) mod install;
pub(super) mod install_checks;
pub(super) mod loaders;
pub(super) mod media;
pub(super) mod pending_installs;
pub(super) mod plan;
pub(super) mod signed;
pub(super) mod subnet;
pub(super) mod timeline;
