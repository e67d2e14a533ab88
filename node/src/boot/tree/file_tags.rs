//! The entity tags of the files in the loader directory. A tag is the digest of its file, so all nodes give the same one,
//! and one node can go on with the transfer of another.

use std::collections::HashMap;
use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muster_storage::model::Sha256;
use parking_lot::Mutex;

/// A longer file is no loader. Its tag is its stamp.
const HASHED_MAX: u64 = 8 << 20;

/// The tag of each file that was asked for, with the stamp that the file had then. Clones share it.
#[derive(Clone, Default)]
pub(super) struct FileTags(Arc<Mutex<HashMap<PathBuf, (String, String)>>>);

impl FileTags {
    pub async fn of(&self, path: &Path, file: &Metadata) -> io::Result<String> {
        let stamp = format!(
            "{:x}-{:x}.{:x}",
            file.len(),
            file.ctime(),
            file.ctime_nsec()
        );
        if file.len() > HASHED_MAX {
            return Ok(stamp);
        }
        let known = self.0.lock().get(path).cloned();
        if let Some((_, tag)) = known.filter(|(of, _)| *of == stamp) {
            return Ok(tag);
        }
        let tag = Sha256::of(&tokio::fs::read(path).await?).to_string();
        self.0.lock().insert(path.to_owned(), (stamp, tag.clone()));
        Ok(tag)
    }
}
