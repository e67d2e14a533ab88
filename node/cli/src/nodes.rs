//! `muster nodes`.

use crate::resource::{Look, look};
use crate::{CliError, Context};

/// A verb on nodes, which come and go but are not edited.
pub async fn run(context: &Context, verb: Look) -> Result<(), CliError> {
    let problem = match &verb {
        Look::Delete(it) if it.if_match.is_some() => {
            "--if-match does not work for nodes; leave it out"
        }
        Look::Delete(it) if it.selection.only().is_none() => {
            "nodes are removed one at a time; give the name of one"
        }
        Look::Delete(it) if it.consent.mode.dry_run => {
            "removing a node has no dry run; nothing was done"
        }
        _ => return look(context, "nodes", verb).await,
    };
    Err(CliError::Usage(problem.to_owned()))
}
