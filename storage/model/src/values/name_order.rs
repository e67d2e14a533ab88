//! The order of names, in which `node2` comes before `node10`.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

/// Ends the cursors of [`NameOrder::Numbers`]. No name has it, and so no cursor from a node that knows only bytes.
const NUMBERS_CURSOR: char = '!';

/// How names are sorted. Both orders are total, and keep the names together that begin with the same text, unless that
/// ends in a digit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum NameOrder {
    /// The order of stored rows, and of everything until the cluster has schema 10.
    #[default]
    Bytes,
    /// Each run of digits counts by its value. Of equal numbers, the one with fewer leading zeros comes first.
    Numbers,
}

impl NameOrder {
    /// Compares two names.
    pub fn compare(self, one: &str, other: &str) -> Ordering {
        match self {
            Self::Bytes => one.cmp(other),
            Self::Numbers => compare_with_numbers(one.as_bytes(), other.as_bytes()),
        }
    }

    /// Whether a name belongs on a page that begins after `cursor`, or else at the start.
    pub fn is_after(self, name: &str, cursor: Option<&str>) -> bool {
        cursor.is_none_or(|cursor| self.compare(name, cursor).is_gt())
    }

    /// The `next` of a page that ends with this name.
    pub fn cursor(self, name: &str) -> String {
        match self {
            Self::Bytes => name.to_owned(),
            Self::Numbers => format!("{name}{NUMBERS_CURSOR}"),
        }
    }

    /// The order of a page, and the name after which it begins. A list goes on in the order with which it began, even if
    /// the cluster has been finalized since.
    pub fn resume(self, cursor: Option<&str>) -> (Self, Option<&str>) {
        let Some(cursor) = cursor else {
            return (self, None);
        };
        match cursor.strip_suffix(NUMBERS_CURSOR) {
            Some(name) => (Self::Numbers, Some(name)),
            None => (Self::Bytes, Some(cursor)),
        }
    }

    /// A name as the key of a map in this order.
    pub fn key(self, name: &str) -> NameKey {
        NameKey(self, name.into())
    }
}

/// A name that sorts in a [`NameOrder`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameKey(NameOrder, Box<str>);

impl Ord for NameKey {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_name = || self.0.compare(&self.1, &other.1);
        self.0.cmp(&other.0).then_with(by_name)
    }
}

impl PartialOrd for NameKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

fn compare_with_numbers(mut one: &[u8], mut other: &[u8]) -> Ordering {
    while let ([left, left_rest @ ..], [right, right_rest @ ..]) = (one, other) {
        let order = if left.is_ascii_digit() && right.is_ascii_digit() {
            take_number(&mut one).cmp(&take_number(&mut other))
        } else {
            (one, other) = (left_rest, right_rest);
            left.cmp(right)
        };
        if order.is_ne() {
            return order;
        }
    }
    one.len().cmp(&other.len())
}

/// Takes the digits from the start of a text. The result sorts by their value, however many they are.
fn take_number<'a>(text: &mut &'a [u8]) -> (usize, &'a [u8], usize) {
    let whole: &'a [u8] = text;
    let length = whole.iter().take_while(|it| it.is_ascii_digit()).count();
    let (digits, rest) = whole.split_at(length);
    *text = rest;
    let zeros = digits.iter().take_while(|it| **it == b'0').count();
    let (_, value) = digits.split_at(zeros);
    (value.len(), value, zeros)
}
