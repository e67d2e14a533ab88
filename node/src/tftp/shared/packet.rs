//! The packets of TFTP (RFC 1350) and its options (RFC 2347 to 2349, 7440).

use crate::tftp::{BLOCK_MAX_V4, WINDOW_MAX};

/// Error codes.
pub const OTHER: u8 = 0;
pub const NOT_FOUND: u8 = 1;
pub const DENIED: u8 = 2;

/// What a client sends.
#[derive(Debug, PartialEq, Eq)]
pub enum Packet {
    Read(Request),
    Write,
    Ack(u16),
    Error,
}

/// A read request, with the options that the server grants.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    pub path: String,
    pub block: Option<u16>,
    pub window: Option<u16>,
    pub wants_size: bool,
}

impl Packet {
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [0, 1, rest @ ..] => Request::parse(rest).map(Self::Read),
            [0, 2, ..] => Some(Self::Write),
            [0, 4, high, low, ..] => Some(Self::Ack(u16::from_be_bytes([*high, *low]))),
            [0, 5, ..] => Some(Self::Error),
            _ => None,
        }
    }
}

impl Request {
    /// Options that are unknown or out of range are left out of the answer, and so refused.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let mut words = bytes.split(|it| *it == 0).map(String::from_utf8_lossy);
        let (path, _mode) = (words.next()?.into_owned(), words.next()?);
        let mut request = Self {
            path,
            ..Self::default()
        };
        while let Some((name, value)) = words.next().zip(words.next()) {
            let within = |least, most| {
                value
                    .parse()
                    .ok()
                    .filter(|it| *it >= least)
                    .map(|it: u16| it.min(most))
            };
            match name.to_ascii_lowercase().as_str() {
                "blksize" => request.block = within(8, BLOCK_MAX_V4),
                "windowsize" => request.window = within(1, WINDOW_MAX),
                "tsize" => request.wants_size = true,
                _ => {}
            }
        }
        Some(request)
    }

    /// The OACK for a file of this length. None if no option is granted.
    pub fn granted(&self, length: u64) -> Option<Vec<u8>> {
        let options = [
            ("blksize", self.block.map(u64::from)),
            ("tsize", self.wants_size.then_some(length)),
            ("windowsize", self.window.map(u64::from)),
        ];
        let text = |(name, value): &(&str, Option<u64>)| Some(format!("{name}\0{}\0", (*value)?));
        let text: String = options.iter().filter_map(text).collect();
        (!text.is_empty()).then(|| [&[0, 6], text.as_bytes()].concat())
    }
}

/// The head of a block. Its number goes on with 0 after 65,535.
pub fn data(block: u64) -> Vec<u8> {
    let [.., high, low] = block.to_be_bytes();
    vec![0, 3, high, low]
}

pub fn error(code: u8, message: &str) -> Vec<u8> {
    [&[0, 5, 0, code], message.as_bytes(), &[0]].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(request: &[u8]) -> Option<Vec<u8>> {
        match Packet::parse(request) {
            Some(Packet::Read(request)) => request.granted(7),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn only_known_options_in_their_range_are_granted() {
        assert_eq!(answer(b"\0\x01a\0octet\0"), None);
        assert_eq!(
            answer(b"\0\x01a\0octet\0blksize\x007\0windowsize\x000\0timeout\x001\0tsize"),
            None
        );
        let granted = answer(b"\0\x01a\0OCTET\0TSIZE\x000\0blksize\x009000\0windowsize\x004\0\0\0");
        assert_eq!(
            granted.as_deref(),
            Some(&b"\0\x06blksize\x001468\0tsize\x007\0windowsize\x004\0"[..])
        );
        for short in [&b""[..], b"\0\x01", b"\0\x01a", b"\0\x04\0"] {
            assert_eq!(Packet::parse(short), None);
        }
    }
}
