//! The pages of the reference say what the code has.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../common/built.rs"]
mod built;
mod sources;

mod history;
mod links;
mod logs;
mod pages;
