//! Who may use the API: passwords, tokens, permissions and sign-on.

pub mod allowed;
pub mod sign_on;
pub mod tokens;
pub mod users;
pub mod whoami;
