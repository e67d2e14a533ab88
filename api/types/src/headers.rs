//! Names and values of HTTP headers that nodes and clients share.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The bytes that are escaped in the name of a file.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'_').remove(b'-');

/// The media type of an RFC 6902 patch.
pub const JSON_PATCH: &str = "application/json-patch+json";

/// In this header the command line sends `SUDO_USER`.
pub const LOGIN_HEADER: &str = "muster-login";

/// With `true` in this header, a client accepts that only one node or one room has its uploads at first.
pub const SINGLE_COPY_HEADER: &str = "muster-accept-single-copy";

/// With `true` in this header, the `creation` of a claim neither takes over another one nor can be taken over. It is no
/// field, because the provider must also work with nodes that would refuse that.
pub const EXCLUSIVE_CREATION_HEADER: &str = "muster-exclusive-creation";

/// In this header the command line says which files the objects of an apply come from: [`Files`].
pub const FILES_HEADER: &str = "muster-files";

/// With this header the command line says that `muster export` has written all files of an apply.
pub const EXPORT_HEADER: &str = "muster-export";

/// In this header the command line says which objects of an apply come from an export, as in `export=3,other=1`. It is
/// read like [`Files`].
pub const ORIGINS_HEADER: &str = "muster-origins";

/// In [`ORIGINS_HEADER`], the word for objects from an export.
pub const FROM_EXPORT: &str = "export";

/// The files of an apply in their order, each with the number of its objects, as in `subnets.yaml=3,dns.yaml=1`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Files {
    /// Each name, with the position after its last object.
    ends: Vec<(String, usize)>,
    /// Whether the request has [`EXPORT_HEADER`].
    pub are_export: bool,
}

impl Files {
    /// Stands for input without a name, such as standard input.
    pub const NAMELESS: &str = "-";

    /// The longest name, in bytes. The cluster keeps one for each object.
    const NAME_MAX: usize = 100;

    /// The longest header, in bytes. Proxies refuse much longer ones.
    const HEADER_MAX: usize = 4000;

    /// The header for objects that come from these files, one name for each object. If there are too many files for a
    /// header, all are nameless.
    pub fn header(names: &[&str]) -> String {
        let files = names.chunk_by(|one, other| one == other).map(|same| {
            let name = same.first().copied().unwrap_or_default();
            format!("{}={}", Self::escaped(name), same.len())
        });
        let header = Vec::from_iter(files).join(",");
        match header.len() > Self::HEADER_MAX {
            true => format!("{}={}", Self::NAMELESS, names.len()),
            false => header,
        }
    }

    /// Reads a header. `None` if it is not valid.
    pub fn read(header: &str) -> Option<Self> {
        if header.len() > Self::HEADER_MAX {
            return None;
        }
        let mut files = Self::default();
        let mut end = 0_usize;
        for file in header.split_terminator(',') {
            let (name, count) = file.split_once('=')?;
            let is_escaped = name.split('%').all(|part| Self::escaped(part) == part);
            if !is_escaped || !(1..=Self::NAME_MAX).contains(&name.len()) {
                return None;
            }
            end = end.checked_add(count.parse::<usize>().ok()?)?;
            files.ends.push((name.to_owned(), end));
        }
        Some(files)
    }

    /// The file of the object at this position.
    pub fn name_at(&self, position: usize) -> Option<&str> {
        let file = self.ends.partition_point(|(_, end)| *end <= position);
        self.ends.get(file).map(|(name, _)| name.as_str())
    }

    /// A name as in a URL, so that it is harmless in a header and on a screen.
    fn escaped(name: &str) -> String {
        let mut escaped = utf8_percent_encode(name, ESCAPED).to_string();
        escaped.truncate(Self::NAME_MAX);
        escaped
    }
}
