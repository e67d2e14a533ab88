//! The machine that a node runs on, or is to run on.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::Path;

use muster_raft::ListenAddresses;
use nix::sys::resource::{Resource, getrlimit};
use nix::sys::statvfs::statvfs;
use nix::unistd::{AccessFlags, access};

use super::facts::{DiskFacts, HostFacts};
use crate::boot::loaders::{STANDARD, names};
use crate::ports::{self, WantedPort};
use muster_config::{OsFamily, ServeOptions};

/// How many files are counted for the size of a directory; the rest counts as nothing.
const FILES_COUNTED: usize = 100_000;

/// Looks at this host, as far as this process may, and for the loaders in `chosen`. Blocks.
pub fn look(
    data_dir: &Path,
    options: &ServeOptions,
    running: bool,
    chosen: &BTreeSet<String>,
) -> HostFacts {
    let loader_dir = options.effective_loader_dir();
    let mut host = HostFacts {
        data_dir: data_dir.to_owned(),
        loader_dir: loader_dir.clone(),
        os_family: OsFamily::of_host(),
        ports: ports::look(&wanted(options), &ListenAddresses::new(&options.listen)),
        open_files: getrlimit(Resource::RLIMIT_NOFILE)
            .ok()
            .map(|(_, hard)| hard),
        running,
        ..HostFacts::default()
    };
    look_at_data(data_dir, &mut host);
    if !options.witness {
        look_at_loaders(&loader_dir, chosen, &mut host);
    }
    host
}

/// Where a node with these options listens.
fn wanted(options: &ServeOptions) -> Vec<WantedPort> {
    let tcp = |service, port| WantedPort {
        service,
        protocol: "tcp",
        port,
    };
    let udp = |service, port| WantedPort {
        service,
        protocol: "udp",
        port,
    };
    let mut wanted = vec![
        tcp("API", options.api_port),
        tcp("boot files", options.boot_port),
        tcp("peer link", options.peer_port),
        udp("TFTP", options.tftp_port),
    ];
    if options.witness {
        wanted.retain(|wanted| [options.api_port, options.peer_port].contains(&wanted.port));
        return wanted;
    }
    if options.dhcp_interfaces.trim() != "none" {
        wanted.push(udp(ports::DHCP, options.dhcp_port));
        wanted.push(udp("proxyDHCP", options.proxy_dhcp_port));
    }
    wanted
}

fn look_at_data(dir: &Path, host: &mut HostFacts) {
    let shown = dir.display();
    let mut problem = |text: String| host.data_problems.push(text);
    match std::fs::metadata(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return problem(format!("{shown} does not exist"));
        }
        Err(error) => return problem(format!("{shown} cannot be read: {error}")),
        Ok(found) if !found.is_dir() => return problem(format!("{shown} is not a directory")),
        Ok(found) => {
            host.data_exposed = found.permissions().mode() & 0o077 != 0 && has_secrets(dir);
            let own = nix::unistd::geteuid().as_raw();
            if own != 0 && found.uid() != own {
                let owner = found.uid();
                problem(format!(
                    "{shown} belongs to user {owner}, not to user {own}"
                ));
            } else if let Err(error) = access(dir, AccessFlags::R_OK | AccessFlags::W_OK) {
                problem(format!("{shown} cannot be written to: {error}"));
            }
        }
    }
    match muster_raft::belongs_to_cluster(dir) {
        Ok(true) => {}
        Ok(false) if host.running => problem(format!("{shown} does not belong to a cluster")),
        Ok(false) => {}
        Err(error) => problem(error.to_string()),
    }
    if let Some(why) = muster_raft::out_of_service(dir) {
        problem(format!("the node is out of service: {why}"));
    }
    host.sizes = sizes(dir);
    host.disk = statvfs(dir).ok().map(|found| {
        let block = found.fragment_size();
        DiskFacts {
            size: found.blocks().saturating_mul(block),
            free: found.blocks_available().saturating_mul(block),
        }
    });
}

/// Octets of each thing in a directory, with all that is below it.
fn sizes(dir: &Path) -> BTreeMap<String, u64> {
    let mut left = FILES_COUNTED;
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    entries
        .map(|entry| {
            let name = entry.file_name().to_string_lossy().into_owned();
            (name, size(&entry.path(), &mut left))
        })
        .collect()
}

fn size(path: &Path, left: &mut usize) -> u64 {
    *left = left.saturating_sub(1);
    match std::fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() && *left > 0 => {
            let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
            entries.fold(0, |sum: u64, entry| {
                sum.saturating_add(size(&entry.path(), left))
            })
        }
        Ok(found) => found.len(),
        Err(_) => 0,
    }
}

/// Whether a file with a key can be read by others than its owner.
fn has_secrets(dir: &Path) -> bool {
    let mut entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let exposed = |entry: std::fs::DirEntry| {
        let public = ["ca.pem", "muster.sock"];
        let name = entry.file_name();
        let known = name.to_str().is_some_and(|name| public.contains(&name));
        let mode = entry.metadata().map(|it| it.permissions().mode());
        !known && mode.is_ok_and(|mode| mode & 0o077 != 0)
    };
    entries.any(exposed)
}

fn look_at_loaders(dir: &Path, chosen: &BTreeSet<String>, host: &mut HostFacts) {
    if let Err(error) = std::fs::read_dir(dir) {
        host.loader_problem = Some(format!("{} cannot be read: {error}", dir.display()));
        return;
    }
    let standard = STANDARD.iter().map(|it| it.name);
    let others = chosen.iter().map(String::as_str);
    let others = others.filter(|name| STANDARD.iter().all(|it| it.name != *name));
    let is_missing = |name: &&str| !names(name).any(|name| dir.join(name).is_file());
    let missing = standard.chain(others).filter(is_missing);
    host.loaders_missing = missing.map(str::to_owned).collect();
}
