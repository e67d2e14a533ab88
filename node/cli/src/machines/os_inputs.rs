//! The SSH keys and the user data that an install or a claim gives to an OS.

use std::path::PathBuf;

use clap::Args;
use muster_input::params::ssh_keys;

use crate::{CliError, file_text};

/// The flags.
#[derive(Debug, Args)]
pub struct OsInputFiles {
    /// Let the public SSH keys in this file log in. Repeat the flag for several.
    #[arg(long = "ssh-key-file", value_name = "FILE")]
    ssh_key_files: Vec<PathBuf>,
    /// Give this file to the OS as user data; `-` for standard input. It may be gzip, and is stored as a secret.
    #[arg(long, value_name = "FILE")]
    user_data_file: Option<PathBuf>,
}

/// What the files have.
#[derive(Clone, Debug, Default)]
pub struct OsInputs {
    pub ssh_keys: Vec<String>,
    pub user_data: Option<String>,
}

impl OsInputFiles {
    pub fn read(&self) -> Result<OsInputs, CliError> {
        let user_data = self.user_data_file.as_deref().map(file_text::user_data);
        Ok(OsInputs {
            ssh_keys: keys_in(&self.ssh_key_files)?,
            user_data: user_data.transpose()?,
        })
    }
}

/// The public keys in these files.
pub fn keys_in(files: &[PathBuf]) -> Result<Vec<String>, CliError> {
    let mut keys = Vec::new();
    for file in files {
        let found = ssh_keys::read(&file_text::text(file)?);
        keys.extend(found.map_err(|why| CliError::Usage(format!("{}: {why}", file.display())))?);
    }
    Ok(keys)
}

impl OsInputs {
    pub fn is_empty(&self) -> bool {
        self.ssh_keys.is_empty() && self.user_data.is_none()
    }
}
