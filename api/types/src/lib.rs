//! What nodes and their clients say to each other: endpoints, requests, answers, problems and limits.
//!
//! The server, the client, the command line and the OpenAPI document all use these types.

pub mod bearer;
pub mod fields;
pub mod headers;
pub mod limits;
pub mod nearest;
pub mod problem;
pub mod resource;
pub mod selector;

pub use problem::Problem;
