//! What nodes and their clients say to each other: endpoints, requests, answers, problems and limits.
//!
//! The server, the client, the command line and the OpenAPI document all use these types.
//! Each subject has a module with its endpoints and their types. [`endpoint`] says how one is declared.

#[macro_use]
pub mod endpoint;
#[macro_use]
pub mod query;
#[macro_use]
pub mod values;

pub mod access;
pub mod apply;
pub mod audit;
pub mod bearer;
pub mod bulk;
pub mod claims;
pub mod cluster;
pub mod consoles;
pub mod dhcp;
pub mod discovery;
pub mod duration;
pub mod events;
pub mod exec;
pub mod fields;
pub mod headers;
pub mod health;
pub mod interfaces;
pub mod jobs;
pub mod leases;
pub mod lifecycle;
pub mod limits;
pub mod liveness;
pub mod machines;
pub mod nearest;
pub mod objects;
pub mod pending;
mod plan;
pub mod power;
pub mod problem;
pub mod random;
pub mod resource;
pub mod resource_schemas;
pub mod routes;
pub mod schema;
pub mod selector;
pub mod service;
pub mod setup;
pub mod storage;
pub mod uploads;
pub mod writes;
pub mod zones;

pub use muster_agent_protocol::{escapes, mask, messages as agent};
pub use problem::{Code, Problem, ProblemReason};
