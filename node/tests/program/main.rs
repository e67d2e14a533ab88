//! The program, as an operator calls it.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod process;

mod apply;
mod backup;
mod completion;
mod content;
mod contexts;
mod diff;
mod doctor;
mod examples;
mod explain;
mod files;
mod login;
mod media;
mod offered;
mod older_node;
mod render;
mod roles;
mod secrets;
mod tokens;
mod sign_on;
mod audit;
mod history;
mod certificates;
mod selectors;
mod serve;
mod site_files;
mod upload;
