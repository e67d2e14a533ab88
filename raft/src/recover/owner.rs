//! Keeps the owner of a data directory that root recovers.

use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Gives all files of a data directory back to their owner when it is dropped. Root may have written some, even by only
/// opening the stores, and then the service could not start.
pub struct OwnerKeeper {
    dir: PathBuf,
    /// None if this process is not root, or the files are root's.
    owner: Option<(u32, u32)>,
}

impl OwnerKeeper {
    pub fn new(dir: &Path) -> Self {
        // The root of a volume may belong to root. A recovery never moves `ca.pem`.
        let found = fs::metadata(dir.join("ca.pem")).or_else(|_| fs::metadata(dir));
        let owner = found.ok().map(|found| (found.uid(), found.gid()));
        Self {
            dir: dir.to_owned(),
            owner: owner.filter(|(user, _)| *user != 0 && nix::unistd::geteuid().is_root()),
        }
    }
}

impl Drop for OwnerKeeper {
    fn drop(&mut self) {
        if let Some(owner) = self.owner
            && let Err(error) = give_back(&self.dir, owner)
        {
            let dir = self.dir.display();
            eprintln!(
                "muster: cannot give the files in {dir} back to user {}: {error}; run `chown -R`",
                owner.0
            );
        }
    }
}

/// Changes the owner of what root has created below `dir`. It follows no symbolic link.
fn give_back(dir: &Path, (user, group): (u32, u32)) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_name() == "lost+found" {
            continue;
        }
        let found = entry.metadata()?;
        if found.is_dir() {
            give_back(&entry.path(), (user, group))?;
        }
        if found.uid() == 0 {
            lchown(entry.path(), Some(user), Some(group))?;
        }
    }
    Ok(())
}
