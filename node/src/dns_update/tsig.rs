//! Signs requests and checks the signatures of replies (RFC 8945).
//!
//! hickory writes what is signed. Its own signer comes only with all of DNSSEC, lacks SHA-1, and cannot follow a transfer
//! in which only some messages are signed.

use std::time::{SystemTime, UNIX_EPOCH};

use hickory_proto::ProtoError;
use hickory_proto::op::Message;
use hickory_proto::rr::Name;
use hickory_proto::rr::rdata::tsig::{self, TSIG, TsigError};
use hickory_proto::serialize::binary::BinEncoder;
use muster_storage::model::TsigAlgorithm;
use ring::hmac;

/// How far the clocks may differ, in seconds (RFC 8945 §10).
const FUDGE_SECS: u16 = 300;

/// The most messages of a transfer in a row that may come without a signature (RFC 8945 §5.3.1).
const UNSIGNED_MAX: usize = 99;

/// Why a reply does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    #[error(
        "it knows no key with this name and algorithm, or allows it nothing in the zone (BADKEY)"
    )]
    UnknownKey,
    #[error("its key with this name has another secret (BADSIG)")]
    WrongSecret,
    #[error("its clock and that of the leader differ by more than 5 minutes (BADTIME)")]
    WrongTime,
    #[error("it answers NOTAUTH, and only its log has the reason")]
    NotAuthorized,
    #[error("its reply is not signed with the key")]
    NotSigned,
}

/// A key that Muster shares with the server.
pub struct DnsUpdateKey {
    name: Name,
    algorithm: tsig::TsigAlgorithm,
    secret: hmac::Key,
}

/// Checks the replies to one request.
pub struct Verifier<'a> {
    key: &'a DnsUpdateKey,
    /// The last MAC with its length, and the unsigned messages since.
    covered: Vec<u8>,
    is_first: bool,
    unsigned: usize,
}

impl DnsUpdateKey {
    pub fn new(name: Name, algorithm: TsigAlgorithm, secret: &[u8]) -> Self {
        use tsig::TsigAlgorithm as Wire;
        let (algorithm, hash) = match algorithm {
            TsigAlgorithm::HmacSha1 => (Wire::HmacSha1, hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY),
            TsigAlgorithm::HmacSha256 => (Wire::HmacSha256, hmac::HMAC_SHA256),
            TsigAlgorithm::HmacSha384 => (Wire::HmacSha384, hmac::HMAC_SHA384),
            TsigAlgorithm::HmacSha512 => (Wire::HmacSha512, hmac::HMAC_SHA512),
        };
        Self {
            name,
            algorithm,
            secret: hmac::Key::new(hash, secret),
        }
    }

    /// Adds the signature to a request.
    pub fn sign(&self, request: &mut Message) -> Result<Verifier<'_>, ProtoError> {
        let (algorithm, id) = (self.algorithm.clone(), request.metadata.id);
        let unsigned = TSIG::new(
            algorithm,
            wall_secs(),
            FUDGE_SECS,
            Vec::new(),
            id,
            None,
            Vec::new(),
        );
        let covered = tsig::message_tbs(request, &unsigned, &self.name)?;
        let mac = hmac::sign(&self.secret, &covered).as_ref().to_vec();
        let verifier = Verifier {
            key: self,
            covered: with_length(&mac),
            is_first: true,
            unsigned: 0,
        };
        let record = tsig::make_tsig_record(self.name.clone(), unsigned.set_mac(mac));
        request.signature = Some(Box::new(record));
        Ok(verifier)
    }
}

impl Verifier<'_> {
    /// Checks the next reply. `message` is the reply as it was before its signature was added.
    pub fn check(&mut self, message: &[u8], signature: Option<&TSIG>) -> Result<(), KeyError> {
        self.covered.extend_from_slice(message);
        let Some(signature) = signature else {
            self.unsigned += 1;
            return match self.is_first || self.unsigned > UNSIGNED_MAX {
                true => Err(KeyError::NotSigned),
                false => Ok(()),
            };
        };
        match signature.error {
            None => {}
            Some(TsigError::BadKey) => return Err(KeyError::UnknownKey),
            Some(TsigError::BadTime) => return Err(KeyError::WrongTime),
            Some(_) => return Err(KeyError::WrongSecret),
        }
        let variables = self.variables(signature).map_err(|_| KeyError::NotSigned)?;
        self.covered.extend(variables);
        // The MAC covers that of the request, so an old reply cannot be replayed, whatever its time.
        hmac::verify(&self.key.secret, &self.covered, &signature.mac)
            .map_err(|_| KeyError::NotSigned)?;
        self.covered = with_length(&signature.mac);
        (self.is_first, self.unsigned) = (false, 0);
        Ok(())
    }

    /// Whether a signature covers all replies so far.
    pub fn is_complete(&self) -> bool {
        self.unsigned == 0
    }

    /// The fields of a signature that its MAC covers: all in the first message, later only the timers (RFC 8945 §5.3.1).
    fn variables(&self, signature: &TSIG) -> Result<Vec<u8>, ProtoError> {
        let mut bytes = Vec::new();
        if self.is_first {
            signature.emit_tsig_for_mac(&mut BinEncoder::new(&mut bytes), &self.key.name)?;
        } else {
            let [_, _, time @ ..] = signature.time.to_be_bytes();
            bytes.extend(time.into_iter().chain(signature.fudge.to_be_bytes()));
        }
        Ok(bytes)
    }
}

fn with_length(mac: &[u8]) -> Vec<u8> {
    let length = u16::try_from(mac.len()).unwrap_or(u16::MAX);
    [&length.to_be_bytes(), mac].concat()
}

/// The server compares with its own wall clock, so the time of the cluster does not count here.
fn wall_secs() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    since.map_or(0, |since| since.as_secs())
}
