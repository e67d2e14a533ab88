//! The numbering and acknowledging of SOL payloads (§15.9), without a socket.

/// Flags of the BMC.
const REFUSED: u8 = 0x40;
const DEACTIVATED: u8 = 0x10;

/// So many keys fit into a packet of any BMC.
const KEYS_MAX: usize = 32;

/// How often the same keys are sent. Keys that arrive much later could do harm.
const TRIES_MAX: u8 = 10;

/// Both directions of a console.
#[derive(Default)]
pub struct SolStream {
    /// The number and the length of the last output.
    last_output: (u8, usize),
    /// The keys that the BMC has not accepted yet.
    keys: Vec<u8>,
    /// The number of the payload with keys, from 1 to 15.
    number: u8,
    is_in_flight: bool,
    tries: u8,
}

/// What a payload of the BMC means.
#[derive(Default)]
pub struct Received<'a> {
    /// The output that is new.
    pub output: &'a [u8],
    pub acknowledgement: Option<[u8; 4]>,
    pub has_accepted_keys: bool,
}

impl SolStream {
    pub fn has_keys(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Call this only when no keys wait.
    pub fn queue(&mut self, keys: Vec<u8>) {
        self.keys = keys;
    }

    /// The payload with the first keys that wait. None after too many tries.
    pub fn next_payload(&mut self) -> Option<Vec<u8>> {
        if self.tries == TRIES_MAX {
            return None;
        }
        self.tries += 1;
        if !self.is_in_flight {
            self.number = self.number % 15 + 1;
            self.is_in_flight = true;
        }
        let keys = self.keys.iter().copied().take(KEYS_MAX);
        Some([self.number, 0, 0, 0].into_iter().chain(keys).collect())
    }

    /// None if the BMC has deactivated SOL.
    pub fn receive<'a>(&mut self, payload: &'a [u8]) -> Option<Received<'a>> {
        let mut received = Received::default();
        let [number, acknowledged, count, flags, output @ ..] = payload else {
            return Some(received);
        };
        if flags & DEACTIVATED != 0 {
            return None;
        }
        if self.is_in_flight && acknowledged & 0x0f == self.number {
            received.has_accepted_keys = self.accept(*count, flags & REFUSED != 0);
        }
        let number = number & 0x0f;
        if number != 0 {
            // A repeated payload can have grown.
            let known = match self.last_output {
                (last, length) if last == number => length,
                _ => 0,
            };
            self.last_output = (number, output.len().max(known));
            received.output = output.get(known..).unwrap_or_default();
            received.acknowledgement = Some([0, number, output.len() as u8, 0]);
        }
        Some(received)
    }

    fn accept(&mut self, count: u8, is_refused: bool) -> bool {
        let sent = self.keys.len().min(KEYS_MAX);
        let accepted = match count {
            // An acknowledgement without a count is for all. Otherwise the keys could be typed twice.
            0 if !is_refused => sent,
            _ => sent.min(count.into()),
        };
        self.keys.drain(..accepted);
        self.is_in_flight = false;
        if accepted > 0 {
            self.tries = 0;
        }
        accepted > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_output_is_acknowledged_and_only_its_new_end_is_kept() {
        let mut stream = SolStream::default();
        for (payload, new, acknowledgement) in [
            ("\x01\0\0\0ab", "ab", Some([0, 1, 2, 0])),
            ("\x01\0\0\0ab", "", Some([0, 1, 2, 0])),
            ("\x01\0\0\0abc", "c", Some([0, 1, 3, 0])),
            ("\x02\0", "", None),
            ("\x02\0\0\0ab", "ab", Some([0, 2, 2, 0])),
        ] {
            let received = stream.receive(payload.as_bytes()).unwrap();
            assert_eq!(received.output, new.as_bytes(), "{payload:?}");
            assert_eq!(received.acknowledgement, acknowledgement, "{payload:?}");
        }
        assert!(stream.receive(&[0, 0, 0, DEACTIVATED]).is_none());
    }

    #[test]
    fn keys_that_were_not_accepted_are_sent_again_for_a_while() {
        let mut stream = SolStream::default();
        stream.queue(b"abc".to_vec());
        assert_eq!(stream.next_payload().unwrap(), b"\x01\0\0\0abc");
        stream.receive(&[0, 1, 1, REFUSED]).unwrap();
        stream.receive(&[0, 1, 1, REFUSED]).unwrap();
        for _ in 0..TRIES_MAX {
            assert_eq!(stream.next_payload().unwrap(), b"\x02\0\0\0bc");
        }
        assert_eq!(stream.next_payload(), None);
    }
}
