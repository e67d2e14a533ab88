//! The journal on a running node: how it is sealed into files, read, shown, verified and sent.
//!
//! The state adds the entries ([`muster_storage::journal`]). Nothing here can change one.

mod files;
mod index;
mod reader;
mod seal;
mod search;
mod show;
mod verify;
pub mod webhooks;

pub use files::store as store_blob;
pub use index::{IndexTerm, KeyIndex};
pub use reader::{FoundEntry, JournalReader};
pub use seal::{describe_metrics, keep};
pub use search::{Filter, Search, SearchPosition};
pub use show::{reads_everything, shown, shown_tenure};
pub use verify::verify;

use muster_storage::Timestamp;
use muster_storage::journal::Stream;

/// The streams that people know as the audit record.
pub const RECORD: [Stream; 3] = [Stream::Audit, Stream::Refusals, Stream::Machines];

/// Reads a time of RFC 3339.
pub fn parse_time(text: &str) -> Result<Timestamp, String> {
    let text = text.trim();
    // In a query, a `+` that was not escaped arrives as a space.
    let with_plus = || {
        let (time, offset) = text.rsplit_once(' ')?;
        format!("{time}+{offset}").parse().ok()
    };
    let time: Option<jiff::Timestamp> = text.parse().ok().or_else(with_plus);
    let time = time.ok_or(
        "must be a time with its zone, as in 2026-12-22T03:14:00Z or 2026-12-22T04:14:00+01:00",
    )?;
    Ok(Timestamp(
        u64::try_from(time.as_millisecond()).unwrap_or_default(),
    ))
}
