//! Public keys of OpenPGP, with and without ASCII armor (RFC 9580 §6.2). `gpgv` reads only those without.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::unreadable;
use crate::CliError;

const BEGIN: &str = "-----BEGIN PGP PUBLIC KEY BLOCK-----";
const END: &str = "-----END PGP PUBLIC KEY BLOCK-----";

/// The first bytes that a packet with a public key can have (RFC 9580 §4.2).
const PUBLIC_KEY: [u8; 4] = [0x98, 0x99, 0x9a, 0xc6];

/// How many bytes one line of armor holds.
const LINE_BYTES: usize = 48;

/// The keys in a file, without armor.
pub fn read(file: &Path) -> Result<Vec<u8>, CliError> {
    binary(
        &std::fs::read(file).map_err(unreadable(file))?,
        &file.display().to_string(),
    )
}

/// Keys without armor. `place` says where they come from.
pub fn binary(keys: &[u8], place: &str) -> Result<Vec<u8>, CliError> {
    let is_key = |bytes: &Vec<u8>| bytes.first().is_some_and(|it| PUBLIC_KEY.contains(it));
    let bytes = match std::str::from_utf8(keys) {
        Ok(text) => text
            .split(BEGIN)
            .skip(1)
            .map(block)
            .collect::<Option<Vec<_>>>()
            .map(|it| it.concat()),
        Err(_) => Some(keys.to_vec()),
    };
    let none = || {
        CliError::Usage(format!(
            "{place} has no public OpenPGP key; use what `gpg --export` writes"
        ))
    };
    bytes.filter(is_key).ok_or_else(none)
}

fn block(text: &str) -> Option<Vec<u8>> {
    let lines = text.split_once(END)?.0.lines().map(str::trim);
    let data: String = lines
        .filter(|line| !line.contains(':') && !line.starts_with('='))
        .collect();
    STANDARD.decode(data).ok()
}

pub fn armor(keys: &[u8]) -> String {
    let lines: String = keys
        .chunks(LINE_BYTES)
        .map(|it| STANDARD.encode(it) + "\n")
        .collect();
    format!("{BEGIN}\n\n{lines}{END}\n")
}
