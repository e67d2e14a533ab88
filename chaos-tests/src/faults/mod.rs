//! Faults that tests inject.

pub mod clock;
pub mod disk;
pub mod network;
pub mod outage;
pub mod slow_disk;
pub mod slow_link;
