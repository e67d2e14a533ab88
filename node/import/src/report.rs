//! Collects what people must know of an import. Nothing is lost without a finding, because of the ledger:
//!
//! An importer enters each statement with [`MigrationReport::statement`] as it parses it, and gets its [`SourcePlace`]. The place goes
//! along with what the statement becomes. It is marked when that is written, or when a finding says why it is not.
//! [`MigrationReport::finish`] reports the others. So a translation that forgets something cannot do so silently.

mod finding;
mod markdown;
mod place;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

pub use finding::{Field, Finding, FindingKind};
pub use markdown::markdown;
pub use place::SourcePlace;

/// The longest statement in a finding, in characters.
const STATEMENT_MAX: usize = 300;

const NOT_USED: &str = "This has no effect in Muster: there is no translation for it here, or no client meets its conditions.";
const NOT_READ: &str = "This has no effect in Muster: there is no translation for it here.";
const NO_EFFECT: &str = "This is about how the old server runs, or Muster does it anyway.";

/// A statement in the ledger.
#[derive(Debug)]
struct LedgerEntry {
    place: SourcePlace,
    statement: String,
    /// What it decides for clients, as far as that is known.
    fields: BTreeSet<Field>,
    is_marked: bool,
    /// What the report says if nothing marks it.
    if_unmarked: &'static str,
}

/// The ledger and the findings.
///
/// A statement must never have a secret in it. A sentence should have no names or values, so that equal findings stand
/// together.
#[derive(Debug, Default)]
pub struct MigrationReport {
    ledger: Vec<LedgerEntry>,
    findings: BTreeSet<Finding>,
    /// For a file that was read with its includes in it, where each line really is.
    pub joined: BTreeMap<Rc<str>, Vec<SourcePlace>>,
}

impl MigrationReport {
    /// Enters a statement into the ledger. Unless the returned place is marked, the statement is reported as left out.
    #[must_use = "the statement is marked through this place"]
    pub fn statement(&mut self, place: &SourcePlace, statement: &str) -> SourcePlace {
        self.enter(place, statement, NOT_USED)
    }

    /// As [`MigrationReport::statement`], for a field of an export, which depends on no condition.
    #[must_use = "the field is marked through this place"]
    pub fn plain_field(&mut self, place: &SourcePlace, name: &str) -> SourcePlace {
        self.enter(place, name, NOT_READ)
    }

    fn enter(
        &mut self,
        place: &SourcePlace,
        statement: &str,
        if_unmarked: &'static str,
    ) -> SourcePlace {
        let entered = place.of_entry(self.ledger.len());
        self.ledger.push(LedgerEntry {
            place: entered.clone(),
            statement: shown(statement),
            fields: BTreeSet::new(),
            is_marked: false,
            if_unmarked,
        });
        entered
    }

    /// Says what a statement decides for clients. Each later finding about it names these fields, unless it has its own.
    pub fn decides(&mut self, place: &SourcePlace, fields: &[Field]) {
        if let Some(entry) = self.entry_mut(place) {
            entry.fields.extend(fields);
        }
    }

    /// Marks a statement as translated.
    ///
    /// The site and the writer of DHCP do this for the places of all that they are given. An importer does it only for
    /// a statement that becomes nothing by itself, such as a definition or an include.
    pub fn used(&mut self, place: &SourcePlace) {
        if let Some(entry) = self.entry_mut(place) {
            entry.is_marked = true;
        }
    }

    fn entry_mut(&mut self, place: &SourcePlace) -> Option<&mut LedgerEntry> {
        self.ledger.get_mut(place.entry()?)
    }

    /// The old server does not start with this, or skips it with an error. What it accepts is never an error.
    pub fn old_server_refuses(
        &mut self,
        place: &SourcePlace,
        statement: &str,
        text: impl Into<String>,
    ) {
        self.note(FindingKind::SourceError, &[], place, statement, text);
    }

    /// Muster cannot do this. The text says what will be different.
    pub fn left_out(&mut self, place: &SourcePlace, statement: &str, text: impl Into<String>) {
        self.note(FindingKind::LeftOut, &[], place, statement, text);
    }

    /// The translation is not exact. The text says what will be different. The statement must still be used.
    pub fn differs(&mut self, place: &SourcePlace, statement: &str, text: impl Into<String>) {
        self.note(FindingKind::Differs, &[], place, statement, text);
    }

    /// Somebody has to look at this, or to run a command. The statement must still be used.
    pub fn check(&mut self, place: &SourcePlace, statement: &str, text: impl Into<String>) {
        self.note(FindingKind::Check, &[], place, statement, text);
    }

    /// It is only about how the old server runs.
    pub fn no_effect(&mut self, place: &SourcePlace, statement: &str) {
        self.note(FindingKind::NoEffect, &[], place, statement, NO_EFFECT);
    }

    /// A finding that names the fields in which DHCP clients will see it.
    pub fn note(
        &mut self,
        kind: FindingKind,
        fields: &[Field],
        place: &SourcePlace,
        statement: &str,
        text: impl Into<String>,
    ) {
        let mut fields = BTreeSet::from_iter(fields.iter().copied());
        if let Some(entry) = self.entry_mut(place) {
            entry.is_marked |= kind.settles();
            if fields.is_empty() && kind != FindingKind::NoEffect {
                fields.clone_from(&entry.fields);
            }
        }
        let real = self.real_place(place);
        let finding = Finding {
            kind,
            text: text.into().replace(char::is_control, " "),
            fields: Vec::from_iter(fields),
            file: real.file.to_string(),
            line: real.line.max(1),
            statement: shown(statement),
        };
        self.findings.insert(finding);
    }

    fn real_place<'a>(&'a self, place: &'a SourcePlace) -> &'a SourcePlace {
        let line = || {
            self.joined
                .get(&place.file)?
                .get(place.line.checked_sub(1)?)
        };
        line().unwrap_or(place)
    }

    /// All findings in their order, with one for each statement that nothing has marked.
    pub fn finish(mut self) -> Vec<Finding> {
        for entry in std::mem::take(&mut self.ledger) {
            if !entry.is_marked {
                let fields = Vec::from_iter(entry.fields);
                self.note(
                    FindingKind::LeftOut,
                    &fields,
                    &entry.place,
                    &entry.statement,
                    entry.if_unmarked,
                );
            }
        }
        Vec::from_iter(self.findings)
    }
}

/// A statement as one short line that can stand between backticks.
fn shown(statement: &str) -> String {
    let plain = |c: char| match c {
        '`' => '\'',
        _ if c.is_control() => ' ',
        _ => c,
    };
    statement.chars().take(STATEMENT_MAX).map(plain).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(line: usize) -> SourcePlace {
        SourcePlace::new("a.conf", line)
    }

    #[test]
    fn a_statement_that_nothing_has_used_is_reported() {
        let mut report = MigrationReport::default();
        let [used, forgotten, refused, inexact] = ["used", "forgotten", "refused", "inexact"]
            .map(|statement| report.statement(&line(1), statement));
        report.used(&used);
        report.decides(&forgotten, &[Field::LeaseTime]);
        report.old_server_refuses(&refused, "refused", "It is wrong.");
        report.differs(&inexact, "inexact", "It is nearly the same.");

        let findings = report.finish();
        let found = findings
            .iter()
            .map(|it| (it.kind, it.statement.as_str(), it.fields.clone()));
        let expected = [
            (FindingKind::SourceError, "refused", vec![]),
            (FindingKind::LeftOut, "inexact", vec![]),
            (FindingKind::LeftOut, "forgotten", vec![Field::LeaseTime]),
            (FindingKind::Differs, "inexact", vec![]),
        ];
        assert_eq!(Vec::from_iter(found), expected);
    }

    #[test]
    fn equal_findings_stand_together() {
        let mut report = MigrationReport::default();
        for number in 1..=1000 {
            report.left_out(&line(number), "on commit", "No program is run.");
            report.differs(&line(number), &format!("host h{number}"), "It differs.");
        }
        let text = markdown(&report.finish());
        assert!(
            text.contains("- a.conf:1: `on commit`, also at a.conf:2-1000\n"),
            "{text}"
        );
        assert!(text.contains("- 950 more at a.conf:51-1000;"), "{text}");
        assert!(text.lines().count() < 70, "{text}");
    }
}
