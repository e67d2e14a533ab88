//! DHCP, with simulated and real clients.

mod beside_router;
mod conflict;
mod devices;
mod dns_update;
mod foreign_server;
mod interfaces;
mod leader_dies;
mod lease_history;
mod load_tool;
mod lone_node;
mod mass_start;
mod minority;
mod old_server;
mod protocol;
mod race;
mod real_clients;
mod release;
mod router_advertisement;
mod routes;
