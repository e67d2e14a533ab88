//! ISOs, made with the programs that distributions use.

use std::path::{Path, PathBuf};
use std::process::Command;

/// As Debian and Ubuntu make them.
pub const XORRISO: &str = "xorriso -as mkisofs -r -J -iso-level 3";
/// As the boot ISOs of the RHEL family are made.
pub const WITH_UDF: &str = "genisoimage -R -J -udf -allow-limited-size";
/// As Windows has them.
pub const UDF: &str = "genisoimage -udf -allow-limited-size -iso-level 3";

/// A folder of which ISOs are made.
pub struct Folder(tempfile::TempDir);

impl Folder {
    /// Each file has its own path as its text.
    pub fn with(paths: &[&str]) -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        for path in paths {
            folder.write(path, path);
        }
        folder
    }

    pub fn path(&self) -> PathBuf {
        self.0.path().join("files")
    }

    pub fn write(&self, path: &str, text: &str) {
        super::write(&self.path(), path, text);
    }

    pub fn link(&self, path: &str, target: &str) {
        std::os::unix::fs::symlink(Path::new(target), self.path().join(path)).unwrap();
    }

    /// Makes an ISO. Its zeros take no room on the disk.
    pub fn iso(&self, maker: &str) -> PathBuf {
        let script = format!(
            "{maker} -quiet -input-charset utf-8 -V 'Made up 1' -publisher 'THE TESTS' files \
             | dd of=made.iso bs=64k conv=sparse iflag=fullblock"
        );
        let mut shell = Command::new("bash");
        shell
            .args(["-o", "pipefail", "-c", &script])
            .env("LC_ALL", "C.UTF-8");
        let output = shell.current_dir(self.0.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        self.0.path().join("made.iso")
    }

    pub fn bytes(&self, maker: &str) -> Vec<u8> {
        std::fs::read(self.iso(maker)).unwrap()
    }
}

/// Where these bytes first are in an image.
pub fn position(image: &[u8], bytes: &[u8]) -> usize {
    image
        .windows(bytes.len())
        .position(|it| it == bytes)
        .unwrap()
}
