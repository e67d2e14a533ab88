//! Debian's own installers, with the shipped content and the commands that a user types.

mod disks;
mod site;
mod start;
