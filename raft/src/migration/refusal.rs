//! What a person is told when old data cannot be migrated without a decision. Each text has the commands to run.

use std::path::Path;

use muster_storage::schema::OLDEST;

use crate::ClusterError;
use crate::store::join_anew;

/// The last version that has the rules of all schemas before [`OLDEST`].
const LAST_WITH_OLD_RULES: &str = "0.8.0";

/// How many losses are listed.
const LISTED_MAX: usize = 50;

fn refused(dir: &Path, schema: u16, what_now: &str) -> ClusterError {
    ClusterError::NeedsDecision(format!(
        "the data in {} has schema {schema}, and this version runs only schema {OLDEST} and newer. Nothing was changed.\n{what_now}",
        dir.display()
    ))
}

fn command(dir: &Path, words: &str) -> String {
    let dir = dir.to_string_lossy();
    let quoted = shlex::try_quote(&dir).unwrap_or_default();
    format!("    muster {words} --data-dir {quoted}")
}

/// The cluster has other members.
pub fn several_members(
    dir: &Path,
    schema: u16,
    (term, index): (u64, u64),
    others: &[String],
) -> ClusterError {
    let what_now = format!(
        "The cluster has other members ({}), so this node cannot migrate by itself. There are two ways:\n\
         1. Without an outage: run muster {LAST_WITH_OLD_RULES} on all nodes, run this on one, and then upgrade them again:\n{}\n\
         2. Stop all nodes, and find the furthest: the one with the highest `last_term`, and then the highest `last`. This \
         node has term {term} and index {index}. On each node, run:\n{}\n   \
         On the furthest node only, run this, and start the node. The others then join it with empty data directories:\n{}",
        others.join(", "),
        command(dir, "cluster finalize"),
        command(dir, "node check"),
        command(dir, "node migrate --furthest"),
    );
    refused(dir, schema, &what_now)
}

/// The cluster was finalized, but the state of this node is from before that.
pub fn behind_the_others(dir: &Path, schema: u16) -> ClusterError {
    let what_now = format!(
        "Its log shows that the cluster was finalized since, so the other nodes need no migration. Run muster \
         {LAST_WITH_OLD_RULES} on this node until it is healthy, and then upgrade it again. If the cluster has gone on to a newer \
         schema, {}\n\
         Only if no other node has the data any more, run:\n{}",
        join_anew(dir),
        command(dir, "node migrate --furthest --force"),
    );
    refused(dir, schema, &what_now)
}

/// The migration would leave something out.
pub fn losses(dir: &Path, schema: u16, left_out: &[String], is_alone: bool) -> ClusterError {
    let mut listed = String::from_iter(
        left_out
            .iter()
            .take(LISTED_MAX)
            .map(|it| format!("  - {it}\n")),
    );
    if let Some(more @ 1..) = left_out.len().checked_sub(LISTED_MAX) {
        listed += &format!("  - {more} more\n");
    }
    let (nodes, forced) = match is_alone {
        true => ("this node", "node migrate --force"),
        false => ("all nodes", "node migrate --furthest --force"),
    };
    let what_now = format!(
        "A migration would leave out:\n{listed}\
         To lose nothing, run muster {LAST_WITH_OLD_RULES} on {nodes}, run this, and then upgrade again:\n{}\n\
         To migrate without these, run:\n{}",
        command(dir, "cluster finalize"),
        command(dir, forced),
    );
    refused(dir, schema, &what_now)
}

/// Neither rows nor a snapshot have the state, so it would have to be replayed by rules that this version lacks.
pub fn only_in_the_log(dir: &Path, schema: u16) -> ClusterError {
    let what_now = format!(
        "Its state is damaged or missing, and only the rules of that schema can restore it from the log. Run muster \
         {LAST_WITH_OLD_RULES} on this node until it is healthy, run this, and then upgrade again:\n{}\n\
         If other nodes have the data, you can instead {}",
        command(dir, "cluster finalize"),
        join_anew(dir),
    );
    refused(dir, schema, &what_now)
}

/// The node was removed, or had not finished joining.
pub fn no_member(dir: &Path, schema: u16) -> ClusterError {
    let what_now = format!(
        "By its own data, this node is not a member of the cluster. Upgrade the other nodes, {}",
        join_anew(dir)
    );
    refused(dir, schema, &what_now)
}
