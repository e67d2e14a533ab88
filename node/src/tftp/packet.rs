//! The packets of TFTP (RFC 1350) and its options (RFC 2347 to 2349, 7440). Both senders read requests with this.

use serde::{Deserialize, Serialize};

use super::WINDOW_MAX;

/// Error codes.
pub const OTHER: u8 = 0;
pub const NOT_FOUND: u8 = 1;
pub const DENIED: u8 = 2;

/// The smallest block that a client may ask for (RFC 2348).
pub const BLOCK_MIN: u16 = 8;

/// DHCP's end option. Some old PXE ROMs read the name of their loader up to the next NUL, and so append it.
const DHCP_END: u8 = 255;

/// What a client sends.
#[derive(Debug, PartialEq, Eq)]
pub enum TftpPacket {
    Read(Request),
    Write,
    Ack(u16),
    Error,
}

/// The form in which a client wants a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode {
    #[default]
    Octet,
    Netascii,
    /// Any other, also `mail`, which exists only for writes.
    Unknown,
}

/// A read request, with the options that the server knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    pub path: String,
    pub mode: Mode,
    pub block: Option<u16>,
    pub window: Option<u16>,
    pub wants_size: bool,
}

impl TftpPacket {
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

impl Mode {
    pub fn named(name: &str) -> Self {
        [Self::Octet, Self::Netascii]
            .into_iter()
            .find(|mode| mode.name().eq_ignore_ascii_case(name))
            .unwrap_or(Self::Unknown)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Octet => "octet",
            Self::Netascii => "netascii",
            Self::Unknown => "unknown",
        }
    }
}

impl Request {
    /// Options that are unknown or too small are left out of the answer, and so refused. Padding is ignored.
    fn parse(bytes: &[u8]) -> Option<Self> {
        let mut fields = bytes.split(|byte| *byte == 0);
        let path = fields.next()?.split(|byte| *byte == DHCP_END).next()?;
        let mut words = fields.map(String::from_utf8_lossy);
        let mut request = Self {
            path: String::from_utf8_lossy(path).into_owned(),
            mode: Mode::named(&words.next()?),
            ..Self::default()
        };
        while let Some((name, value)) = words.next().zip(words.next()) {
            let number = value.parse::<u64>().ok();
            let within = |least: u16, most: u16| {
                let number = u16::try_from(number?).unwrap_or(u16::MAX);
                (number >= least).then_some(number.min(most))
            };
            match name.to_ascii_lowercase().as_str() {
                "blksize" => request.block = within(BLOCK_MIN, u16::MAX),
                "windowsize" => request.window = within(1, WINDOW_MAX),
                "tsize" => request.wants_size = number.is_some(),
                _ => {}
            }
        }
        Some(request)
    }

    /// The options as they stand in a packet, with `size` for `tsize`.
    pub fn options(&self, size: u64) -> String {
        let options = [
            ("blksize", self.block.map(u64::from)),
            ("tsize", self.wants_size.then_some(size)),
            ("windowsize", self.window.map(u64::from)),
        ];
        let text = |(name, value): (&str, Option<u64>)| Some(format!("{name}\0{}\0", value?));
        options.into_iter().filter_map(text).collect()
    }

    /// The OACK for a file of this length. None if no option is granted.
    pub fn granted(&self, length: u64) -> Option<Vec<u8>> {
        let options = self.options(length);
        (!options.is_empty()).then(|| [&[0, 6], options.as_bytes()].concat())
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

    fn request(packet: &[u8]) -> Request {
        match TftpPacket::parse(packet) {
            Some(TftpPacket::Read(request)) => request,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn only_known_options_in_their_range_are_granted() {
        let answer = |packet| request(packet).granted(7);
        assert_eq!(answer(b"\0\x01a\0octet\0"), None);
        assert_eq!(
            answer(b"\0\x01a\0octet\0blksize\x007\0windowsize\x000\0timeout\x001\0tsize"),
            None
        );
        let granted = answer(b"\0\x01a\0OCTET\0TSIZE\x000\0blksize\x00900\0windowsize\x0099\0\0\0");
        assert_eq!(
            granted.as_deref(),
            Some(&b"\0\x06blksize\x00900\0tsize\x007\0windowsize\x0064\0"[..])
        );
        for short in [&b""[..], b"\0\x01", b"\0\x01a", b"\0\x04\0"] {
            assert_eq!(TftpPacket::parse(short), None);
        }
    }

    #[test]
    fn the_end_of_dhcp_options_is_no_part_of_a_name() {
        for packet in [
            &b"\0\x01snponly.efi\xff\0octet\0"[..],
            b"\0\x01snponly.efi\xff\xff\x01\0octet\0",
        ] {
            assert_eq!(request(packet).path, "snponly.efi", "{packet:?}");
        }
    }

    #[test]
    fn padding_is_not_an_option() {
        let plain = b"\0\x01a\0octet\0tsize\x000\0";
        for padding in [
            &b"\0"[..],
            b"\0\0",
            b"\0\0\0",
            b"\xff",
            b"blksize",
            b"blksize\0",
            b"\xe9\x001\0",
        ] {
            let padded = [plain, padding].concat();
            assert_eq!(request(&padded), request(plain), "{padding:?}");
        }
    }
}
