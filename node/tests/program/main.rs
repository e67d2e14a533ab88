//! The program, as an operator calls it.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod planted_secrets;
mod process;

mod agents;
mod ansible;
mod apply;
mod audit;
mod backup;
mod blank_files;
mod certificates;
mod claims;
mod completion;
mod content;
mod contexts;
mod daily;
mod dhcp_compare;
mod diff;
mod discovery;
mod doctor;
mod examples;
mod explain;
mod export;
mod files;
mod first_steps;
mod folders;
mod history;
mod hostile;
mod import;
mod import_cobbler;
mod import_netbox;
mod import_provisioners;
mod in_use;
mod ipv6;
mod job_metrics;
mod lease_files;
mod login;
mod media;
mod missing;
mod newer_node;
mod offered;
mod older_node;
mod params;
mod proxy;
mod render;
mod roles;
mod secrets;
mod selectors;
mod serve;
mod sign_on;
mod site_files;
mod tokens;
mod unknown_boots;
mod upload;
