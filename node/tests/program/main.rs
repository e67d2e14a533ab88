//! The program, as an operator calls it.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod process;

mod apply;
mod backup;
mod completion;
mod contexts;
mod diff;
mod doctor;
mod explain;
mod files;
mod login;
mod offered;
mod render;
mod secrets;
mod serve;
mod upload;
