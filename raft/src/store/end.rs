//! Notes where the log of a node ended when the node was stopped properly.
//!
//! Without this note, a log that was cut short would look like one that lost its end in a power cut.

use std::io;

use muster_storage::engine::{Engine, LogEngine, Rows};

use super::note;

/// Index of the last entry, purged or not, and the vote as stored.
fn end(log: &dyn LogEngine) -> io::Result<Vec<u8>> {
    let last = log.bounds()?.map_or(0, |bounds| *bounds.end());
    let vote = log.note(note::VOTE)?.unwrap_or_default();
    Ok([&last.to_be_bytes()[..], &vote].concat())
}

/// Notes how the log ends. Nothing may be written to it afterwards.
pub fn note_end(engine: &Engine) -> io::Result<()> {
    engine.log.sync()?;
    let end = end(&*engine.log)?;
    engine.rows.write(&[], &[(note::LOG_END, end)])?;
    engine.rows.sync()
}

/// Refuses a log that does not end as it did when the node was stopped.
pub fn check_end(log: &dyn LogEngine, rows: &dyn Rows) -> io::Result<()> {
    match rows.note(note::LOG_END)? {
        Some(noted) if !noted.is_empty() && noted != end(log)? => Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "the log does not end where it did when this node was stopped: its end was lost, or it was replaced \
             by a copy",
        )),
        _ => Ok(()),
    }
}

/// Removes the note. This has to happen before anything is written to the log.
pub fn forget_end(rows: &dyn Rows) -> io::Result<()> {
    if rows
        .note(note::LOG_END)?
        .is_none_or(|noted| noted.is_empty())
    {
        return Ok(());
    }
    rows.write(&[], &[(note::LOG_END, Vec::new())])?;
    rows.sync()
}
