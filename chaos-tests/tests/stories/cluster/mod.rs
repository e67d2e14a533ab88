//! Nodes join, leave, fail and come back.

mod backups_and_keys;
mod chaos;
mod disk_faults;
mod diverged;
mod drills;
mod half_working;
mod hand_over;
mod join;
mod last_copies;
mod new_addresses;
mod operator;
mod power_cut;
mod replace;
mod restart;
mod rollback;
mod scheduled_backups;
mod slow_commits;
mod superseded;
mod two_rooms;
