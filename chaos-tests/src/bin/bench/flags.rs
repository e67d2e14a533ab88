//! Flags that several benchmarks have.

use std::path::PathBuf;

/// Parses `--before`, so that a wrong path is refused before any server starts.
pub fn existing_binary(path: &str) -> anyhow::Result<PathBuf> {
    let binary = PathBuf::from(path);
    anyhow::ensure!(
        binary.is_file(),
        "no such file; `make bench-dhcp SHORT=1` builds the binary of a commit and keeps it"
    );
    Ok(binary)
}
