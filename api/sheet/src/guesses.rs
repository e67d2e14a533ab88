//! A column whose meaning was only guessed never fails an import. It is left out, with a note.

use std::collections::BTreeMap;

use crate::headers::{is_guess, names_provisioning};
use crate::{Meaning, SheetFault};

/// Only so many columns are tried one by one. Each attempt reads the whole sheet.
const TRIED_MAX: usize = 4;

/// The headers of the guessed columns, in groups that are left out together. The last group is the first to go.
#[derive(Clone, Debug, Default)]
pub struct Guesses(Vec<Vec<String>>);

/// The headers of columns to leave out.
#[derive(Debug, PartialEq)]
pub struct Omission(Vec<String>);

impl Guesses {
    pub(crate) fn of<'a>(columns: impl Iterator<Item = &'a (String, Meaning)>) -> Self {
        let (mut groups, mut addresses) = (Vec::new(), Vec::new());
        for (header, meaning) in columns.filter(|(header, _)| is_guess(header)) {
            match meaning {
                Meaning::Mac => groups.push(vec![header.clone()]),
                // Nothing says which of two addresses is the right one.
                Meaning::Address => addresses.push(header.clone()),
                _ => {}
            }
        }
        groups.sort_by_key(|headers| !names_provisioning(&headers.concat()));
        addresses.dedup();
        groups.extend((!addresses.is_empty()).then_some(addresses));
        Self(groups)
    }

    /// What to try without, the least first: each group, all but each group, and all.
    pub fn omissions(&self) -> Vec<Omission> {
        let groups = &self.0;
        let all_but = |kept: &Vec<String>| {
            groups
                .iter()
                .filter(|group| *group != kept)
                .flatten()
                .cloned()
                .collect()
        };
        let single = groups.iter().rev().take(TRIED_MAX).cloned();
        let others = groups.iter().take(TRIED_MAX).map(all_but);
        let mut omissions = Vec::new();
        for omission in single.chain(others).chain([groups.concat()]).map(Omission) {
            if !omission.0.is_empty() && !omissions.contains(&omission) {
                omissions.push(omission);
            }
        }
        omissions
    }
}

impl Omission {
    /// The meanings that somebody has given to columns, and `ignore` for these.
    pub fn added_to(&self, told: &BTreeMap<String, String>) -> BTreeMap<String, String> {
        let ignored = self
            .0
            .iter()
            .map(|header| (header.clone(), Meaning::Ignored.to_string()));
        ignored.chain(told.clone()).collect()
    }

    /// `faults` are those of the sheet with these columns.
    pub fn note(&self, faults: &[SheetFault]) -> String {
        let why = faults
            .first()
            .map(SheetFault::to_string)
            .unwrap_or_default();
        format!(
            "column `{}` was left out, because its meaning was only guessed, and it does not fit: {why}",
            self.0.join("` and `")
        )
    }
}
