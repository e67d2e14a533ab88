//! Sign-on with OpenID Connect.
//!
//! The client talks to the provider, and hands the ID token to any node. The node checks it with keys from the state, and
//! begins a session. So nodes keep nothing between the steps, and a node needs no way to the provider.

mod keys;
mod offer;
mod sessions;
mod signature;

pub use keys::{KeyFetches, run};
pub use offer::check;
pub use sessions::{sign_off, sign_on};
