//! Lets a user without root build the lab: inside a user namespace, this process may make networks of its own.

use std::fs;

use anyhow::{Context, Result};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{getegid, geteuid};

/// Moves this process into new user, mount and network namespaces. It must have only one thread. Sockets that are open
/// already stay on the host's network.
pub fn enter() -> Result<()> {
    let (user, group) = (geteuid(), getegid());
    unshare(CloneFlags::CLONE_NEWUSER | CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWNET)
        .context("creating a user namespace; if this host allows none, run the demo as root")?;
    for (file, text) in [
        ("/proc/self/setgroups", "deny".to_owned()),
        ("/proc/self/uid_map", format!("0 {user} 1")),
        ("/proc/self/gid_map", format!("0 {group} 1")),
    ] {
        fs::write(file, text).with_context(|| format!("writing {file}"))?;
    }
    // `ip netns` keeps its namespaces below /run. Only this process and its children see the mount.
    mount(
        Some("tmpfs"),
        "/run",
        Some("tmpfs"),
        MsFlags::empty(),
        None::<&str>,
    )
    .context("mounting a private /run")
}
