//! `muster node recover`: the last resort after a majority of the nodes is lost for good.

use std::fmt::Write as _;
use std::path::Path;

use muster_cli::{CliError, Printer};
use muster_raft::{Loss, Survivor};
use serde_json::json;

use crate::DataError;

/// Says what would be lost, and recovers the node only if that was accepted.
pub fn run(printer: Printer, dir: &Path, accepted: bool) -> Result<(), DataError> {
    let survivor = Survivor::open(dir)?;
    let loss = survivor.loss()?;
    muster_cli::tell(format_args!("{}", warning(&loss)), "");
    if !accepted {
        return Err(CliError::Usage(
            "nothing was changed; to recover this node, add --i-know-writes-may-be-lost".to_owned(),
        )
        .into());
    }
    super::keep_private();
    let (refounded, aside) = survivor.recover()?;
    super::backup::tell_of_adoptions(&refounded.ended_adoptions);
    printer.object(&json!({
        "data_dir": dir,
        "cluster_id": refounded.cluster_id,
        "node_id": refounded.node_id.0,
        "revision": refounded.revision.0,
        "old_data": aside,
        "pending": super::backup::report_pending(&refounded.pending),
    }))?;
    Ok(printer.done(
        "Start this node with `muster serve`, let new nodes join with empty directories, and run `muster cluster resume`.",
    )?)
}

/// `muster node reinstate`.
pub fn reinstate(printer: Printer, dir: &Path) -> Result<(), DataError> {
    let successor = muster_raft::reinstate(dir)?;
    Ok(printer.done(&format!(
        "this node now ignores cluster {successor}; make sure that no node of that cluster runs, and restart this node"
    ))?)
}

fn warning(loss: &Loss) -> String {
    let (term, index) = loss.last;
    let mut text = format!(
        "\n*** WRITES MAY BE LOST ***\n\n\
         Node {} of cluster {} has all writes up to log entry {index} of term {term}:\n\
         revision {}, written at {}.\n\
         All writes that the cluster acknowledged after that are lost for good.\n\n\
         First run `muster node check` on all other nodes that are left. If one of them has a later\n\
         entry (a higher term, or the same term and a higher index), recover that node instead.\n\n",
        loss.node_name, loss.cluster_id, loss.revision, loss.at
    );
    for member in &loss.given_up {
        let _ = writeln!(
            text,
            "You give up node {} ({}). Never start it again with its present data directory.",
            member.name, member.address
        );
    }
    for write in &loss.refused {
        let _ = writeln!(text, "You lose {write}.");
    }
    if loss.is_witness {
        text.push_str("This node is a witness, so the new cluster has no artifacts: no machine can boot until you upload them again.\n\
             It becomes a normal node, so start it without --witness (MUSTER_WITNESS).\n");
    }
    if !loss.can_stop_others {
        text.push_str("The file node.key cannot be read, so those nodes will not stop by themselves if they start again.\n");
    }
    text.push('\n');
    text
}
