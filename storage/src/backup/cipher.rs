//! Encrypts the site's data piece by piece, so that a backup of any size takes little memory.
//!
//! No change goes unnoticed: the nonce of a piece is its number, its associated data is the header of the backup, and
//! only the last piece is not full.

use std::collections::VecDeque;
use std::io::{self, Read, Write};

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, MAX_TAG_LEN, NONCE_LEN, Nonce, UnboundKey};

use super::sections::{Sections, damaged, unreadable};
use super::{Archive, BackupFileError, ENCRYPTED, HEADER, Header, KEYS, Writer};

/// The bytes in a full piece, before encryption. Each piece costs about 1 KiB more in the file.
pub(super) const PIECE: usize = 1 << 20;

/// The key to the data of one backup. It must never encrypt another one, because all backups use the same nonces.
pub type DataKey = [u8; 32];

/// ChaCha20-Poly1305 (RFC 8439) for the pieces of one backup, in their order.
struct Cipher {
    key: LessSafeKey,
    header: Vec<u8>,
    number: u64,
}

impl Cipher {
    fn new(key: &DataKey, header: Vec<u8>) -> io::Result<Self> {
        let key = UnboundKey::new(&CHACHA20_POLY1305, key)
            .map_err(|_| io::Error::other("cannot use the key of the backup"))?;
        Ok(Self {
            key: LessSafeKey::new(key),
            header,
            number: 0,
        })
    }

    /// The name of the next piece's section, and its nonce.
    fn advance(&mut self) -> (String, Nonce) {
        let number = self.number;
        self.number = number.saturating_add(1);
        let mut nonce = [0; NONCE_LEN];
        nonce[4..].copy_from_slice(&number.to_be_bytes());
        let name = format!("{ENCRYPTED}{number:06}");
        (name, Nonce::assume_unique_for_key(nonce))
    }
}

/// Writes the file of a backup, and encrypts what it is given. Without [`Encrypting::finish`] the file has no end.
pub struct Encrypting<W: Write> {
    file: Writer<W>,
    cipher: Cipher,
    piece: Vec<u8>,
}

impl<W: Write> Encrypting<W> {
    /// Begins the file with its two sections that are not encrypted.
    pub fn new(out: W, header: &Header, keys: &[u8], key: &DataKey) -> io::Result<Self> {
        let header = serde_json::to_vec_pretty(header)?;
        let mut file = Writer::new(out);
        file.section(HEADER, &header)?;
        file.section(KEYS, keys)?;
        Ok(Self {
            file,
            cipher: Cipher::new(key, header)?,
            piece: Vec::with_capacity(PIECE + MAX_TAG_LEN),
        })
    }

    /// Writes the last piece, which may be empty, and the end.
    pub fn finish(mut self) -> io::Result<W> {
        self.write_piece()?;
        self.file.finish()
    }

    fn write_piece(&mut self) -> io::Result<()> {
        let (name, nonce) = self.cipher.advance();
        let (key, header) = (&self.cipher.key, Aad::from(self.cipher.header.as_slice()));
        let written = match key.seal_in_place_append_tag(nonce, header, &mut self.piece) {
            Ok(()) => self.file.section(&name, &self.piece),
            Err(_) => Err(io::Error::other("cannot encrypt the backup")),
        };
        self.piece.clear();
        written
    }
}

impl<W: Write> Write for Encrypting<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len().min(PIECE - self.piece.len());
        self.piece.extend_from_slice(&bytes[..count]);
        if self.piece.len() == PIECE {
            self.write_piece()?;
        }
        Ok(count)
    }

    /// Does nothing, because a piece that is not full would be the last.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads what [`Encrypting`] was given. It hands out no byte of a piece that was changed.
pub(super) struct Decrypting<'a, R: Read> {
    file: Sections<'a, R>,
    cipher: Cipher,
    /// What is left of the present piece.
    rest: VecDeque<u8>,
    is_last: bool,
    /// Why a piece could not be read. It says more than what its readers make of the error.
    failure: Option<BackupFileError>,
}

impl<'a, R: Read> Decrypting<'a, R> {
    /// The next section of `file` must be the first piece.
    pub fn new(file: Sections<'a, R>, header: Vec<u8>, key: &DataKey) -> io::Result<Self> {
        Ok(Self {
            file,
            cipher: Cipher::new(key, header)?,
            rest: VecDeque::new(),
            is_last: false,
            failure: None,
        })
    }

    /// Gives `each` all sections of the encrypted archive, and checks the end of the file.
    pub fn for_each<E: From<BackupFileError>>(
        mut self,
        each: impl FnMut(&str, &mut dyn Read) -> Result<(), E>,
    ) -> Result<(), E> {
        let result = read_archive(&mut self, each);
        if let Some(failure) = self.failure.take() {
            return Err(failure.into());
        }
        result?;
        self.file
            .for_each(|name, _| Err(E::from(damaged(name, "it comes after the last piece"))))
    }

    fn read_piece(&mut self) -> Result<(), BackupFileError> {
        let (name, nonce) = self.cipher.advance();
        let piece = self.file.next_with(|found, contents| {
            if found != name {
                return Err(damaged(&name, format!("`{found}` is in its place")));
            }
            // With one byte more, a section that is too long does not decrypt.
            let most = PIECE + MAX_TAG_LEN + 1;
            let mut piece = Vec::with_capacity(most);
            let read = Read::take(contents, most as u64).read_to_end(&mut piece);
            read.map_err(|error| unreadable(found, error))?;
            Ok(piece)
        })?;
        let mut piece = piece.ok_or_else(|| damaged(&name, "it is missing"))?;
        let header = Aad::from(self.cipher.header.as_slice());
        let opened = self.cipher.key.open_in_place(nonce, header, &mut piece);
        let length = opened
            .map_err(|_| damaged(&name, format!("it or `{HEADER}` was changed")))?
            .len();
        piece.truncate(length);
        self.is_last = length < PIECE;
        self.rest = piece.into();
        Ok(())
    }
}

impl<R: Read> Read for Decrypting<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.rest.is_empty() && !self.is_last && self.failure.is_none() {
            self.failure = self.read_piece().err();
        }
        match &self.failure {
            Some(failure) => Err(io::Error::other(failure.to_string())),
            None => self.rest.read(buffer),
        }
    }
}

/// Gives `each` all sections of the archive in `plain`, and reads `plain` to its end.
fn read_archive<E: From<BackupFileError>>(
    mut plain: impl Read,
    each: impl FnMut(&str, &mut dyn Read) -> Result<(), E>,
) -> Result<(), E> {
    Sections::new(&mut Archive::new(&mut plain))?.for_each(each)?;
    io::copy(&mut plain, &mut io::sink()).map_err(BackupFileError::Disk)?;
    Ok(())
}
