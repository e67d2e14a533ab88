//! The limits of requests.

use muster_model::CommandEntry;

/// Longest body of a request that is neither an upload nor an apply, in bytes.
pub const BODY_MAX: usize = 16 << 20;

/// The most objects of one apply, and their size together in bytes.
pub const BUNDLE_OBJECTS_MAX: usize = 250_000;
/// See [`BUNDLE_OBJECTS_MAX`].
pub const BUNDLE_BYTES_MAX: usize = 128 << 20;

/// The most bytes of a spreadsheet. It fits into a request as base64.
pub const SHEET_MAX: usize = 10 << 20;

/// Items on a page when the client does not say.
pub const PAGE_DEFAULT: usize = 1000;

/// The most items on a page.
pub const PAGE_MAX: usize = 5000;

/// The most objects that one call changes. Their writes fit into one log entry.
pub const PIECE_MAX: usize = CommandEntry::PROPOSALS_MAX;

/// How many objects an apply may delete, unless the request allows more.
pub const DELETIONS_DEFAULT: usize = 10;
