//! The packets of RMCP+ (§13.6), with the cipher suites 17 and 3.

use aes::Aes128;
use aes::cipher::block_padding::NoPadding;
use aes::cipher::{BlockModeDecrypt as _, BlockModeEncrypt as _, KeyIvInit as _};
use ring::hmac;

/// The header of RMCP for IPMI, without an acknowledgement.
pub const RMCP: [u8; 4] = [0x06, 0x00, 0xff, 0x07];

/// The format of the session header that IPMI 2.0 has added.
const RMCP_PLUS: u8 = 0x06;

/// The type of a payload that is an encrypted and authenticated message.
const PROTECTED: u8 = 0xc0;

/// The same for Serial over LAN.
pub const SERIAL: u8 = 0xc1;

/// The addresses of the BMC and of remote software (§5.5).
const BMC: u8 = 0x20;
const CONSOLE: u8 = 0x81;

/// How a session authenticates. All suites here encrypt by AES-CBC-128.
#[derive(Clone, Copy)]
pub struct Suite {
    /// The numbers of its algorithms for the login and for integrity (§13.28).
    pub algorithms: (u8, u8),
    pub hash: &'static hmac::Algorithm,
    /// The length of an authentication code.
    pub code_octets: usize,
}

/// The better one first. Suite 0 has no login at all, and the others have MD5.
pub const SUITES: [Suite; 2] = [
    Suite {
        algorithms: (3, 4),
        hash: &hmac::HMAC_SHA256,
        code_octets: 16,
    },
    Suite {
        algorithms: (1, 1),
        hash: &hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        code_octets: 12,
    },
];

impl Suite {
    pub fn sign(&self, key: &[u8], parts: &[&[u8]]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(*self.hash, key), &parts.concat())
            .as_ref()
            .to_vec()
    }
}

/// The keys of a session (§13.32).
pub struct Keys {
    suite: Suite,
    integrity: Vec<u8>,
    secrecy: [u8; 16],
}

impl Keys {
    pub fn new(suite: Suite, session_key: &[u8]) -> Self {
        let [integrity, second] = [1, 2].map(|number| suite.sign(session_key, &[&[number; 20]]));
        Self {
            suite,
            integrity,
            secrecy: second.first_chunk().copied().unwrap_or_default(),
        }
    }

    /// The packet of a message in a session.
    pub fn seal(&self, session: [u8; 4], sequence: u32, message: &[u8]) -> Vec<u8> {
        self.seal_as(PROTECTED, session, sequence, message)
    }

    /// The packet of a payload of this type.
    pub fn seal_as(&self, kind: u8, session: [u8; 4], sequence: u32, message: &[u8]) -> Vec<u8> {
        // §13.29: the bytes 1, 2, 3 … fill the block, and the last one says how many they are.
        let padding = 15 - message.len() as u8 % 16;
        let mut secret =
            Vec::from_iter(message.iter().copied().chain(1..=padding).chain([padding]));
        let (vector, length) = (rand::random::<[u8; 16]>(), secret.len());
        let cipher = cbc::Encryptor::<Aes128>::new(&self.secrecy.into(), &vector.into());
        let secret = cipher
            .encrypt_padded::<NoPadding>(&mut secret, length)
            .unwrap_or_default();
        let mut signed = header(kind, session, sequence, &[&vector, secret].concat());
        let padding = (4 - (signed.len() + 2) % 4) % 4;
        signed.extend(std::iter::repeat_n(0xff, padding).chain([padding as u8, 0x07]));
        [&RMCP[..], &signed, &self.code(&signed)].concat()
    }

    /// The message in a packet of this session, if it is authentic.
    pub fn open(&self, packet: &[u8]) -> Option<Vec<u8>> {
        self.open_as(PROTECTED, packet)
    }

    /// The payload in a packet of this session, if it is authentic and of this type.
    pub fn open_as(&self, kind: u8, packet: &[u8]) -> Option<Vec<u8>> {
        let (signed, code) = packet.get(RMCP.len()..)?.split_at_checked(
            packet
                .len()
                .checked_sub(RMCP.len() + self.suite.code_octets)?,
        )?;
        let (vector, secret) = payload(packet, kind)
            .filter(|_| self.code(signed) == code)?
            .split_first_chunk::<16>()?;
        let mut secret = secret.to_vec();
        let cipher = cbc::Decryptor::<Aes128>::new(&self.secrecy.into(), &(*vector).into());
        let (padding, padded) = cipher
            .decrypt_padded::<NoPadding>(&mut secret)
            .ok()?
            .split_last()?;
        Some(
            padded
                .get(..padded.len().checked_sub(usize::from(*padding))?)?
                .to_vec(),
        )
    }

    fn code(&self, signed: &[u8]) -> Vec<u8> {
        let mut code = self.suite.sign(&self.integrity, &[signed]);
        code.truncate(self.suite.code_octets);
        code
    }
}

fn header(kind: u8, session: [u8; 4], sequence: u32, payload: &[u8]) -> Vec<u8> {
    let length = payload.len() as u16;
    [
        &[RMCP_PLUS, kind][..],
        &session,
        &sequence.to_le_bytes(),
        &length.to_le_bytes(),
        payload,
    ]
    .concat()
}

/// A packet of the login.
pub fn plain(kind: u8, payload: &[u8]) -> Vec<u8> {
    [&RMCP[..], &header(kind, [0; 4], 0, payload)].concat()
}

/// The payload of a packet, if it is of this type.
pub fn payload(packet: &[u8], kind: u8) -> Option<&[u8]> {
    let (head, rest) = packet.split_first_chunk::<16>()?;
    let [_, _, _, _, format, found, .., low, high] = *head;
    rest.get(..usize::from(u16::from_le_bytes([low, high])))
        .filter(|_| (format, found) == (RMCP_PLUS, kind))
}

/// A request (§13.8). `number` has six bits.
pub fn request((function, command): (u8, u8), number: u8, data: &[u8]) -> Vec<u8> {
    let checked = |part: &[u8]| {
        [
            part,
            &[part.iter().fold(0, |sum: u8, it| sum.wrapping_sub(*it))],
        ]
        .concat()
    };
    [
        checked(&[BMC, function << 2]),
        checked(&[&[CONSOLE, number << 2, command], data].concat()),
    ]
    .concat()
}

/// The completion code and the data of the answer to this request.
pub fn answer(message: &[u8], (_, command): (u8, u8), number: u8) -> Option<(u8, Vec<u8>)> {
    match message {
        [_, _, _, _, echo, found, code, data @ .., _]
            if (echo >> 2, *found) == (number, command) =>
        {
            Some((*code, data.to_vec()))
        }
        _ => None,
    }
}
