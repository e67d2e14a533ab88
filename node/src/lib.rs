//! One node: the services that provision machines, and what wires them together. The program is in `bin/muster`.

pub mod agents;
pub mod alert;
pub mod backups;
mod batch_socket;
pub mod boot;
pub mod dhcp;
pub mod dhcp6;
pub mod dns;
pub mod doctor;
mod ethernet;
pub mod event_log;
pub mod fault_injection;
mod gossip;
pub mod minority;
pub mod notify;
pub mod peers;
pub mod ra;
pub mod reachability;
pub mod recent_log;
pub mod reconcile;
pub mod scrape;
pub mod serve;
pub mod service_address;
pub mod spans;
pub mod telemetry;
pub mod tftp;
pub mod upkeep;
