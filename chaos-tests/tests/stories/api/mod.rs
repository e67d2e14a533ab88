//! The API and the other ports, while nodes fail or clients misbehave.

mod garbage;
mod revocation;
mod secrets;
mod waiting;
