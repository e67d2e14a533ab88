//! Private parts that the tests in `api/tests/api/parts` call, by the module that has them.
#![allow(missing_docs)]

pub mod auth_hashing {
    pub use crate::auth::hashing::{
        CHECKS_MAX, CHECKS_WAITING_MAX, Checks, hash_password, is_password,
    };
}
pub mod auth_login_throttle {
    pub use crate::auth::login_throttle::LoginThrottle;
}
pub mod auth_socket {
    pub use crate::auth::socket::Peer;
}
pub mod files_incoming {
    pub use crate::rest::files::incoming::{Sink, pour};
}
pub mod jobs_logs {
    pub use crate::rest::jobs::logs::{plain, whole_part};
}
pub mod layers_pace {
    pub use crate::rest::layers::pace::{PACE, keep};
}
pub mod rest_handlers {
    /// The names of the endpoints that have a handler.
    pub fn bound_names() -> Vec<&'static str> {
        crate::rest::handlers().names().collect()
    }
}
pub mod server {
    use std::time::Duration;

    pub const HANDSHAKE_TIMEOUT: Duration = crate::server::HANDSHAKE_TIMEOUT;
    pub const IDLE_TIMEOUT: Duration = crate::server::IDLE_TIMEOUT;
}
pub mod write_conditions {
    pub use crate::rest::write::conditions::{Now, Tag, digest, etag};
}
