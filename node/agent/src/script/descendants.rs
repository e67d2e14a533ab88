//! All processes that a script has started. The runner adopts those whose parents end, so none gets away by `setsid` or
//! by forking twice. What systemd starts for a script is not among them.

use nix::errno::Errno;
use nix::sys::prctl::set_child_subreaper;
use nix::sys::signal::{Signal, kill, killpg};
use nix::sys::wait::{WaitStatus, wait};
use nix::unistd::Pid;
use procfs::process::{Stat, all_processes};

/// Makes this process the parent of all orphans below it.
pub fn adopt() -> nix::Result<()> {
    set_child_subreaper(true)
}

/// Waits until a child ends. None if no descendant is left.
pub fn next_to_end() -> Option<WaitStatus> {
    loop {
        match wait() {
            Ok(status) => return Some(status),
            Err(Errno::ECHILD) => return None,
            Err(_) => {}
        }
    }
}

/// Sends each descendant a signal, once. `group` is that of the script, where no fork can escape it.
pub fn signal(group: Pid, signal: Signal) {
    let all = find();
    // The number of a group that has become empty may be given to another process.
    if all.iter().any(|it| it.pgrp == group.as_raw()) {
        killpg(group, signal).ok();
    }
    for process in all.iter().filter(|it| it.pgrp != group.as_raw()) {
        kill(Pid::from_raw(process.pid), signal).ok();
    }
}

fn find() -> Vec<Stat> {
    let processes = all_processes().into_iter().flatten().flatten();
    let mut others = Vec::from_iter(processes.filter_map(|process| process.stat().ok()));
    let mut found = Vec::new();
    let mut parents = vec![Pid::this().as_raw()];
    while let Some(parent) = parents.pop() {
        for child in others.extract_if(.., |it| it.ppid == parent) {
            parents.push(child.pid);
            found.push(child);
        }
    }
    found
}
