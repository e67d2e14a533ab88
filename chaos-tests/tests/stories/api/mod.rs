//! The API and the other ports, while nodes fail or clients misbehave.

mod contract;
mod garbage;
mod revocation;
mod secrets;
mod waiting;
