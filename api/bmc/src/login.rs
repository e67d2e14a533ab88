//! The passwords of a session, and how many wrong ones it may send (ADR 52).

use std::sync::Arc;
use std::time::Duration;

use muster_model::{KeptPassword, LoginOutcome, RefusedLogins, Sha256, Timestamp};
use parking_lot::Mutex;
use tokio::time::Instant;

/// A generated password has each of these classes. Characters that look alike are left out.
const CLASSES: [&str; 4] = [
    "ABCDEFGHJKLMNPQRSTUVWXYZ",
    "abcdefghijkmnopqrstuvwxyz",
    "23456789",
    "-_",
];

/// A password that a BMC may have. It has no `Debug`.
#[derive(Clone)]
pub struct Password {
    /// The password itself.
    pub text: String,
    /// What the cluster calls it.
    pub id: Sha256,
    /// Whether Muster has generated it.
    pub is_generated: bool,
    /// Whether it is known to have worked.
    pub has_worked: bool,
}

impl Password {
    /// The length of a generated one. Every known vendor takes it, and so does IPMI.
    pub(crate) const LENGTH: usize = 16;

    /// A text of about 90 bits that fits the rules of all known vendors. A seed must give the same one in every
    /// version, because a restored cluster finds passwords by it.
    pub fn from_seed(seed: &[u8; 32]) -> String {
        let alphabet = CLASSES.concat().into_bytes();
        let mut block = Sha256(*seed);
        loop {
            block = Sha256::of(&block.0);
            // Places beyond the alphabet are skipped, so that all characters are equally likely.
            let places = block.0.map(|byte| usize::from(byte % 64));
            let drawn = places.into_iter().filter_map(|place| alphabet.get(place));
            let text = String::from_iter(drawn.take(Self::LENGTH).map(|byte| char::from(*byte)));
            if text.len() == Self::LENGTH && is_acceptable(&text) {
                return text;
            }
        }
    }
}

/// Lenovo refuses repeats and sequences. A leading `-` would be a flag for the tools to which people give it.
fn is_acceptable(text: &str) -> bool {
    let lower = text.to_ascii_lowercase();
    let mut neighbours = lower.bytes().zip(lower.bytes().skip(1));
    CLASSES
        .iter()
        .all(|class| text.contains(|letter| class.contains(letter)))
        && text.starts_with(char::is_alphabetic)
        && neighbours.all(|(left, right)| left.abs_diff(right) > 1)
}

/// How many logins a BMC has refused to all sessions of one node, and when the last. The cluster learns of a refusal
/// only when its session ends, and never without a quorum. Clones share it.
#[derive(Clone, Default)]
pub struct NodeRefusals {
    refused: Arc<Mutex<Option<(u8, Instant)>>>,
    /// The id of the password that the BMC has accepted, if it has refused none since.
    accepted: Arc<Mutex<Option<Sha256>>>,
}

impl NodeRefusals {
    /// How many count now.
    pub fn recent(&self) -> u8 {
        let pause = Duration::from_secs(RefusedLogins::PAUSE_SECS);
        self.refused
            .lock()
            .filter(|(_, at)| at.elapsed() < pause)
            .map_or(0, |(count, _)| count)
    }

    fn add_one(&self) {
        let count = self.recent().saturating_add(1);
        *self.refused.lock() = Some((count, Instant::now()));
        *self.accepted.lock() = None;
    }
}

/// The logins of one session.
#[derive(Clone)]
pub struct Logins {
    /// The one in use.
    current: Password,
    /// Those to try if it is refused, in this order.
    others: Vec<Password>,
    /// Whether the last login has succeeded.
    is_accepted: bool,
    /// How many were refused since the last success.
    refused: u8,
    /// How many recent refusals of other sessions count, if the cluster has reserved these logins.
    refused_before: Option<u8>,
    of_node: NodeRefusals,
    /// The id of the password that the cluster has first.
    first: Sha256,
    /// Those of the passwords that a restored cluster has derived, as it would keep them.
    derived: Vec<KeptPassword>,
}

/// The logins with one password that the cluster does not keep.
impl From<String> for Logins {
    fn from(text: String) -> Self {
        let password = Password {
            text,
            id: Sha256::of(&[]),
            is_generated: false,
            has_worked: false,
        };
        Self::new(password, Vec::new())
    }
}

impl Logins {
    /// Tries `first`, and then `others`.
    pub fn new(first: Password, others: Vec<Password>) -> Self {
        Self {
            first: first.id,
            derived: Vec::new(),
            current: first,
            others,
            is_accepted: false,
            refused: 0,
            refused_before: None,
            of_node: NodeRefusals::default(),
        }
    }

    /// Counts its refusals together with those of the node's other sessions.
    #[must_use]
    pub fn sharing(self, of_node: NodeRefusals) -> Self {
        Self { of_node, ..self }
    }

    /// Whether the last login of this node has succeeded with the password that the cluster has first.
    pub fn is_first_proven(&self) -> bool {
        *self.of_node.accepted.lock() == Some(self.first)
    }

    /// After all others, tries a password that may have been generated since the backup of a restored cluster.
    pub fn add_derived(&mut self, password: Password, kept: KeptPassword) {
        self.others.push(password);
        self.derived.push(kept);
    }

    /// Whether it tries such passwords.
    pub(crate) fn is_searching(&self) -> bool {
        !self.derived.is_empty()
    }

    /// Whether a search has ended with another password than the one that the cluster has first.
    pub(crate) fn has_found_other(&self) -> bool {
        self.is_searching() && self.is_accepted && self.current.id != self.first
    }

    /// Counts the recent refusals of other sessions too.
    pub(crate) fn count_earlier(&mut self, refused: u8) {
        self.refused_before = Some(refused);
    }

    pub(crate) fn current(&self) -> &Password {
        &self.current
    }

    /// The password with which the last login has succeeded.
    pub fn accepted(&self) -> Option<&Password> {
        self.is_accepted.then_some(&self.current)
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Password> {
        [&self.current].into_iter().chain(&self.others)
    }

    pub(crate) fn has_others(&self) -> bool {
        !self.others.is_empty()
    }

    pub(crate) fn refused(&self) -> u8 {
        self.refused
    }

    /// Whether one more refusal could not lock the account.
    pub(crate) fn may_try(&self) -> bool {
        let of_cluster = self
            .refused
            .saturating_add(self.refused_before.unwrap_or(0));
        of_cluster.max(self.of_node.recent()) < RefusedLogins::MAX
    }

    /// A success clears the count of the BMC too.
    pub(crate) fn note_success(&mut self) {
        (self.is_accepted, self.current.has_worked) = (true, true);
        self.current.is_generated |= self.others.iter().any(|other| self.is_original(other));
        *self.of_node.accepted.lock() = Some(self.current.id);
        self.forget_refusals();
    }

    /// Whether the password in use is a copy of this generated one, which somebody has read and given back.
    fn is_original(&self, other: &Password) -> bool {
        other.is_generated && other.text == self.current.text
    }

    pub(crate) fn note_refusal(&mut self) {
        self.is_accepted = false;
        self.refused = self.refused.saturating_add(1);
        self.of_node.add_one();
    }

    pub(crate) fn forget_refusals(&mut self) {
        self.refused = 0;
        *self.of_node.refused.lock() = None;
        self.refused_before = self.refused_before.and(Some(0));
    }

    /// Goes on with the next password. False if there is only one.
    pub(crate) fn take_next(&mut self) -> bool {
        if self.others.is_empty() {
            return false;
        }
        let next = self.others.remove(0);
        self.others.push(std::mem::replace(&mut self.current, next));
        self.is_accepted = false;
        true
    }

    /// Makes this password the next to try after the one in use.
    pub(crate) fn expect(&mut self, new: &Password) {
        if self.current.id != new.id {
            self.others.retain(|other| other.id != new.id);
            self.others.insert(0, new.clone());
        }
    }

    /// Tries the expected password first, and the one in use after it.
    pub(crate) fn swap(&mut self) {
        if let Some(next) = self.others.first_mut() {
            std::mem::swap(&mut self.current, next);
            self.is_accepted = false;
        }
    }

    /// What the cluster must know of them.
    pub fn outcome(&self, at: Timestamp) -> LoginOutcome {
        let outdated = self
            .others
            .iter()
            .filter(|other| self.is_accepted && other.has_worked && !self.is_original(other));
        let worked = self.accepted().map(|password| password.id);
        let found = self.derived.iter().find(|kept| Some(kept.id()) == worked);
        LoginOutcome {
            at,
            worked,
            found: found.cloned(),
            outdated: outdated.map(|other| other.id).collect(),
            refused: self.refused,
            refused_before: self.refused_before,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{Logins, NodeRefusals, Password, Sha256};

    #[test]
    fn a_password_is_proven_for_later_sessions_until_a_login_is_refused() {
        let of_node = NodeRefusals::default();
        let session = |id: u8| {
            let first = Password {
                text: String::new(),
                id: Sha256([id; 32]),
                is_generated: true,
                has_worked: true,
            };
            Logins::new(first, Vec::new()).sharing(of_node.clone())
        };
        assert!(!session(1).is_first_proven());
        session(1).note_success();
        assert!(session(1).is_first_proven() && !session(2).is_first_proven());
        session(1).note_refusal();
        assert!(!session(1).is_first_proven());
    }

    #[test]
    fn the_password_of_a_seed_never_changes() {
        assert_eq!(Password::from_seed(&[7; 32]), "Vkpsi64CP-qeTgnc");
    }

    #[test]
    fn generated_passwords_differ_and_fit_the_vendors() {
        let all = BTreeSet::from_iter((0..200).map(|seed| Password::from_seed(&[seed; 32])));
        assert_eq!(all.len(), 200);
        for text in all {
            assert!((13..=16).contains(&text.len()), "{text}");
            for class in [
                char::is_ascii_uppercase,
                char::is_ascii_lowercase,
                char::is_ascii_digit,
                char::is_ascii_punctuation,
            ] {
                assert!(text.chars().any(|letter| class(&letter)), "{text}");
            }
            assert!(
                text.as_bytes().windows(2).all(|pair| pair[0] != pair[1]),
                "{text}"
            );
        }
    }
}
