//! What machines are given: rendered templates, kernel command lines, DHCP options and their tokens.
//!
//! The boot services use this to answer machines. The API uses it to check a write before it is made.

pub mod addressee;
pub mod agent;
mod answers;
pub mod kernel;
pub mod machine_token;
mod nodes;
pub mod param_schemas;
pub mod template;
pub mod virtual_media;

pub use answers::unreadable_cloud_config;
