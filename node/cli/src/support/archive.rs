//! The file itself: a compressed tar archive. [`scrub`] removes secrets from everything in it.

use std::fs::File;
use std::io;

use flate2::Compression;
use flate2::write::GzEncoder;
use muster_common::reserve::Guarded;
use muster_input::secrets::scrub;
use serde_json::Value;

use crate::CliError;

/// An archive that is being written.
pub struct Archive {
    tar: tar::Builder<GzEncoder<Guarded<File>>>,
    /// The top directory in the archive.
    name: String,
}

impl Archive {
    /// An archive in a file, with everything in one directory.
    pub fn new(file: Guarded<File>, name: String) -> Self {
        let compressed = GzEncoder::new(file, Compression::default());
        Self {
            tar: tar::Builder::new(compressed),
            name,
        }
    }

    /// Adds a text.
    pub fn text(&mut self, file: &str, text: &str) -> Result<(), CliError> {
        self.add(file, &scrub::text(text))
    }

    /// Adds a value.
    pub fn json(&mut self, file: &str, value: &Value) -> Result<(), CliError> {
        self.add(file, &format!("{:#}\n", scrub::value(value)))
    }

    fn add(&mut self, file: &str, text: &str) -> Result<(), CliError> {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o600);
        let path = format!("{}/{file}", self.name);
        let added = self.tar.append_data(&mut header, &path, text.as_bytes());
        added.map_err(|error| CliError::Failed(format!("cannot write {path}: {error}")))
    }

    /// Ends it.
    pub fn finish(self) -> io::Result<Guarded<File>> {
        self.tar.into_inner()?.finish()
    }
}
