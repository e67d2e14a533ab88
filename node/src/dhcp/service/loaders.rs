//! Caches the file names of the loader directory for a few seconds, so that no reply waits for the disk.

use std::collections::HashSet;
use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;

use super::DhcpService;
use crate::boot::loaders::RHEL_ARM64;

/// How often the directory is read.
const EVERY: Duration = Duration::from_secs(5);

/// The names of the files; none before the directory has been read for the first time.
#[derive(Debug, Default)]
pub struct Loaders(RwLock<Option<HashSet<OsString>>>);

impl Loaders {
    /// Whether a file is known to be missing.
    pub fn lack(&self, name: &str) -> bool {
        let names = self.0.read();
        let names = names.as_ref();
        names.is_some_and(|names| !names.contains(OsStr::new(name)))
    }

    /// Reads the directory, and returns the names. If it cannot be read, it counts as empty.
    pub fn look(&self, dir: &Path) -> Vec<String> {
        let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
        let mut names: HashSet<OsString> = entries.map(|entry| entry.file_name()).collect();
        if dir.join(RHEL_ARM64).is_file() {
            names.insert(RHEL_ARM64.into());
        }
        let texts = names
            .iter()
            .filter_map(|it| it.to_str())
            .map(str::to_owned)
            .collect();
        *self.0.write() = Some(names);
        texts
    }
}

impl DhcpService {
    /// Whether the directory is known to lack a file.
    pub fn lacks_loader(&self, name: &str) -> bool {
        self.loaders.lack(name)
    }

    /// Reads the directory periodically. Never ends.
    pub async fn watch_loaders(self: Arc<Self>) {
        loop {
            let service = Arc::clone(&self);
            let look = move || service.loaders.look(&service.options.loader_dir);
            match tokio::task::spawn_blocking(look).await {
                Ok(names) => self.options.virtual_ips.set_loaders(names),
                Err(error) => tracing::error!(%error, "cannot read the loader directory"),
            }
            tokio::time::sleep(EVERY).await;
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[test]
    fn what_is_not_there_is_known_once_it_was_looked_for() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("ipxe.efi"), "").unwrap();
        let loaders = Loaders::default();
        assert!(!loaders.lack("snponly.efi"));
        loaders.look(dir.path());
        assert!(loaders.lack("snponly.efi") && !loaders.lack("ipxe.efi"));
        loaders.look(&dir.path().join("gone"));
        assert!(loaders.lack("ipxe.efi"));
    }
}
