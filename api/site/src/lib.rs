//! Checks what is written to a site, and shows what it has. The API and the services of a node share this; it serves no HTTP.

pub mod agents_with_ca;
pub mod backups;
pub mod ca_rotation;
pub mod certificates;
mod cloud_config;
pub mod cluster_error;
pub mod commit;
pub mod dhcp_notes;
pub mod liveness;
pub mod machine_references;
pub mod node;
pub mod param_schemas;
pub mod prepare;
pub mod query;
pub mod rotation_obstacles;
pub mod unknown_machines;
pub mod view;
pub mod visible;
