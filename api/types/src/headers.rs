//! Names and values of HTTP headers that nodes and clients share.

/// The media type of an RFC 6902 patch.
pub const JSON_PATCH: &str = "application/json-patch+json";

/// In this header the command line sends `SUDO_USER`.
pub const LOGIN_HEADER: &str = "muster-login";
