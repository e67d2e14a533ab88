//! The parts of the command line, each alone. They are here so that the library is compiled only once.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod ansible;
mod command;
mod connection;
mod context_store;
mod drill_report;
mod drill_site;
mod duration;
mod file_text;
mod help;
mod help_examples;
mod hints;
mod jobs_exec;
mod jobs_steps;
mod jobs_wait;
mod output_cells;
mod output_table;
mod params_given;
mod resource_upload;
mod support;
mod terminal;
mod terraform;
