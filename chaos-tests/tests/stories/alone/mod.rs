//! Stories that measure time, and so need the host to themselves.

mod failover;
mod idle;
mod slow_site;
