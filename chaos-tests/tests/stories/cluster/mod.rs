//! Nodes join, leave, fail and come back.

mod chaos;
mod disk_faults;
mod diverged;
mod drills;
mod hand_over;
mod join;
mod power_cut;
mod replace;
mod restart;
