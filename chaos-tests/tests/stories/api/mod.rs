//! The API and the other ports, while nodes fail or clients misbehave.

mod ansible;
mod contract;
mod garbage;
mod names;
mod revocation;
mod secrets;
mod waiting;
