//! Checks that a file comes from its publisher. `gpgv` or `sqv` does the cryptography.

use std::io::{self, ErrorKind, Write as _};
use std::path::Path;
use std::process::Command;

use muster_model::Sha256;
use tempfile::NamedTempFile;

use super::unwritable;
use crate::CliError;

const MESSAGE: &str = "-----BEGIN PGP SIGNED MESSAGE-----";
const SIGNATURE: &str = "-----BEGIN PGP SIGNATURE-----";

/// What the user relies on.
pub struct Trust {
    /// Public keys, without armor.
    pub keys: Vec<u8>,
    /// A digest that the user vouches for. It takes the place of a signature.
    pub sha256: Option<Sha256>,
    /// What `--sha256` is the digest of, for messages.
    pub vouched: &'static str,
}

enum SignatureVerdict {
    /// With the fingerprint of the key.
    Good(String),
    /// With what the program said.
    Bad(String),
}

impl Trust {
    /// The text that the publisher has signed. The signature is in the file, or `detached`.
    pub fn text(
        &self,
        url: &str,
        bytes: &[u8],
        detached: Option<&[u8]>,
    ) -> Result<String, CliError> {
        let whole = String::from_utf8_lossy(bytes).into_owned();
        match (self.sha256, split(&whole)) {
            (Some(expected), _) => match Sha256::of(bytes) {
                found if found == expected => Ok(whole),
                found => Err(CliError::Failed(format!(
                    "{url} has the SHA-256 {found}, not {expected} as expected; nothing was uploaded"
                ))),
            },
            // Only the checked text is used, so nothing around it can be slipped in.
            (None, Some((text, signature))) => {
                self.check(
                    url,
                    temporary(text.as_bytes())?.path(),
                    signature.as_bytes(),
                )?;
                Ok(text)
            }
            (None, None) => {
                self.check(
                    url,
                    temporary(bytes)?.path(),
                    detached.ok_or_else(|| self.unsigned(url))?,
                )?;
                Ok(whole)
            }
        }
    }

    pub fn unsigned(&self, url: &str) -> CliError {
        CliError::Usage(format!(
            "{url} has no signature; give the SHA-256 of {} with --sha256",
            self.vouched
        ))
    }

    /// Checks a detached signature of a file. One good signature by one of the keys is enough.
    pub fn check(&self, url: &str, file: &Path, signature: &[u8]) -> Result<(), CliError> {
        let advice = format!(
            "give the publisher's key with --keyring FILE, or the SHA-256 of {} with --sha256",
            self.vouched
        );
        if self.keys.is_empty() {
            return Err(CliError::Usage(format!(
                "there is no key to check {url}; {advice}"
            )));
        }
        let (keyring, signature) = (temporary(&self.keys)?, temporary(signature)?);
        let files = [keyring.path(), signature.path(), file];
        let verdict = match gpgv(files) {
            Err(error) if error.kind() == ErrorKind::NotFound => sqv(files),
            verdict => verdict,
        };
        match verdict {
            Ok(SignatureVerdict::Good(key)) => {
                eprintln!("muster: {url} is signed by key {key}");
                Ok(())
            }
            Ok(SignatureVerdict::Bad(why)) => Err(CliError::Failed(format!(
                "{url} has no valid signature: {why}. Nothing was uploaded. Use another mirror, or {advice}"
            ))),
            Err(error) => Err(CliError::Failed(format!(
                "cannot run gpgv or sqv to check a signature: {error}; install one of them"
            ))),
        }
    }
}

/// Whether the signature is in the file itself.
pub fn is_inside(bytes: &[u8]) -> bool {
    bytes.starts_with(MESSAGE.as_bytes())
}

/// The text and the signature of a message that is signed in clear text (RFC 9580 §7).
fn split(message: &str) -> Option<(String, String)> {
    let (body, signature) = message
        .strip_prefix(MESSAGE)?
        .split_once(&format!("\n{SIGNATURE}"))?;
    let lines = body
        .split('\n')
        .skip(1)
        .map(|line| line.trim_end_matches([' ', '\t', '\r']));
    let lines = lines.skip_while(|header| !header.is_empty()).skip(1);
    let text: Vec<_> = lines
        .map(|line| line.strip_prefix("- ").unwrap_or(line))
        .collect();
    Some((text.join("\n"), format!("{SIGNATURE}{signature}")))
}

/// The exit code of `gpgv` tells too little: it is 2 if one of several keys is unknown, and 0 for an expired key.
fn gpgv(files: [&Path; 3]) -> io::Result<SignatureVerdict> {
    let output = Command::new("gpgv")
        .args(["--status-fd", "1", "--keyring"])
        .args(files)
        .output()?;
    let status = String::from_utf8_lossy(&output.stdout);
    let line = |text: &str, word: &str| {
        let start = format!("[GNUPG:] {word} ");
        text.lines()
            .find_map(|line| Some(line.strip_prefix(&start)?.rsplit(' ').next()?.to_owned()))
    };
    let mut signatures = status.split("\n[GNUPG:] NEWSIG");
    let good = signatures.find_map(|it| line(it, "GOODSIG").and(line(it, "VALIDSIG")));
    Ok(
        match (line(&status, "BADSIG"), good, line(&status, "NO_PUBKEY")) {
            (Some(_), _, _) => {
                SignatureVerdict::Bad("it was changed after it was signed".to_owned())
            }
            (None, Some(key), _) => SignatureVerdict::Good(key),
            (None, None, Some(key)) => {
                SignatureVerdict::Bad(format!("it is signed by the unknown key {key}"))
            }
            (None, None, None) => SignatureVerdict::Bad(
                "the signature is damaged, or its key is expired or revoked".to_owned(),
            ),
        },
    )
}

fn sqv(files: [&Path; 3]) -> io::Result<SignatureVerdict> {
    let output = Command::new("sqv").arg("--keyring").args(files).output()?;
    let words = |bytes| {
        String::from_utf8_lossy(bytes)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
    };
    Ok(match output.status.success() {
        true => SignatureVerdict::Good(words(&output.stdout)),
        false => SignatureVerdict::Bad(words(&output.stderr)),
    })
}

fn temporary(bytes: &[u8]) -> Result<NamedTempFile, CliError> {
    let written = NamedTempFile::new().and_then(|mut file| file.write_all(bytes).map(|()| file));
    written.map_err(unwritable(&std::env::temp_dir()))
}
