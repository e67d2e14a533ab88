//! Talks to an OpenID Connect provider. `muster login` gets an ID token there, and nodes get the keys that check it.

pub mod claims;
pub mod flow;
pub mod remote;
