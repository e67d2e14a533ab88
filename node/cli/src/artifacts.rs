//! `muster artifacts`.

use std::path::PathBuf;

use clap::Subcommand;
use muster_model::{ObjectKind, Sha256};

use crate::resource::edit::{self, EditOptions};
use crate::resource::write::{self, PatchOptions};
use crate::resource::{Look, look, upload};
use crate::{CliError, Context};

/// What can be done with artifacts.
#[derive(Debug, Subcommand)]
pub enum ArtifactVerb {
    /// List, get, delete, watch.
    #[command(flatten)]
    Look(Look),
    /// Change the description of an artifact (JSON merge patch, RFC 7396).
    Patch(PatchOptions),
    /// Change the description of an artifact in your editor.
    Edit(EditOptions),
    /// Upload files, which all nodes then store.
    ///
    /// An interrupted upload continues where it stopped, even after a restart of the node.
    Upload {
        /// Files or directories to upload.
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        /// Store the file under this path. Several files, and files of directories, are stored
        /// below it.
        #[arg(long)]
        path: String,
        /// Upload the file only if it has this SHA-256.
        #[arg(long, value_name = "HEX")]
        sha256: Option<Sha256>,
    },
}

/// A verb on artifacts.
pub async fn run(context: &Context, verb: ArtifactVerb) -> Result<(), CliError> {
    match verb {
        ArtifactVerb::Look(verb) => look(context, "artifacts", verb).await,
        ArtifactVerb::Patch(options) => write::patch(context, "artifacts", options).await,
        ArtifactVerb::Edit(options) => edit::run(context, ObjectKind::Artifact, options).await,
        ArtifactVerb::Upload {
            files,
            path,
            sha256,
        } => upload::run(context, &files, &path, sha256).await,
    }
}
