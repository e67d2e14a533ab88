//! What DHCP decides, packet by packet, and what the cluster does about leases and members by itself.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod devices;
#[path = "../boot/support/pcap.rs"]
#[allow(dead_code)]
mod pcap;
mod world;

mod cluster;
mod decide;
mod exact;
mod foreign;
mod fuzz;
mod interfaces;
mod ipv6;
mod layers;
mod loaders;
mod moves;
mod names;
mod options;
mod ports;
mod published;
mod reconcile;
mod redirects;
mod replay;
mod reply;
mod service;
mod several_nics;
mod signed;
mod takeover;
