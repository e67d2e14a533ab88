//! The parts of the server, each alone. They are here so that the library is compiled only once.

mod auth_hashing;
mod auth_login_throttle;
mod files_incoming;
mod jobs_logs;
mod layers_pace;
mod rest_handlers;
mod server;
mod write_conditions;
