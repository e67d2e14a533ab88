//! Collects what people must know of an import. Statements for which the same holds stand together.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};
use std::rc::Rc;

use crate::Error;

/// The longest subject of a note, in characters.
const SUBJECT_MAX: usize = 300;

/// A line of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub file: Rc<str>,
    pub line: usize,
}

impl Place {
    /// Another line of the same file.
    pub fn at(&self, line: usize) -> Self {
        Self {
            file: Rc::clone(&self.file),
            line,
        }
    }

    /// The error that ends an import here.
    pub fn refusal(&self, problem: &str) -> Error {
        Error::Usage(format!("{self}: {problem}"))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line.max(1))
    }
}

/// The parts of a report, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    Errors,
    LeftOut,
    Different,
    Check,
    NoEffect,
}

impl Part {
    pub fn title(self) -> &'static str {
        match self {
            Self::Errors => "Errors in the source",
            Self::LeftOut => "Not carried over",
            Self::Different => "Carried over, with a difference",
            Self::Check => "To check or to do",
            Self::NoEffect => "Without effect on clients",
        }
    }
}

/// For each sentence, the statements that it is about. A subject must never have a secret in it.
#[derive(Debug, Default)]
pub struct Report {
    notes: BTreeMap<(Part, String), BTreeSet<(Place, String)>>,
    /// For a file that was read with its includes in it, where each line really is.
    pub joined: BTreeMap<Rc<str>, Vec<Place>>,
}

impl Report {
    pub fn note(&mut self, part: Part, place: &Place, subject: &str, text: impl Into<String>) {
        let plain = |c: char| if c.is_control() { ' ' } else { c };
        let subject =
            String::from_iter(subject.chars().take(SUBJECT_MAX).map(plain)).replace('`', "'");
        let place = self
            .joined
            .get(&place.file)
            .and_then(|it| it.get(place.line.checked_sub(1)?))
            .unwrap_or(place);
        let text = text.into();
        let text = if text.contains(char::is_control) {
            text.chars().map(plain).collect()
        } else {
            text
        };
        self.notes
            .entry((part, text))
            .or_default()
            .insert((place.clone(), subject));
    }

    /// The source is wrong here, or lacks something. The text says what became of it.
    pub fn error(&mut self, place: &Place, subject: &str, text: impl Into<String>) {
        self.note(Part::Errors, place, subject, text);
    }

    /// Muster cannot do this. The text says what will be different.
    pub fn left_out(&mut self, place: &Place, subject: &str, text: impl Into<String>) {
        self.note(Part::LeftOut, place, subject, text);
    }

    pub fn differs(&mut self, place: &Place, subject: &str, text: impl Into<String>) {
        self.note(Part::Different, place, subject, text);
    }

    /// Somebody has to look at this, or to run a command.
    pub fn check(&mut self, place: &Place, subject: &str, text: impl Into<String>) {
        self.note(Part::Check, place, subject, text);
    }

    /// It is only about how the old server runs.
    pub fn no_effect(&mut self, place: &Place, subject: &str) {
        self.note(
            Part::NoEffect,
            place,
            subject,
            "This is about how the old server runs, or Muster does it anyway.",
        );
    }

    /// All notes: the part, the sentence, the place and the subject.
    pub fn notes(&self) -> impl Iterator<Item = (Part, &str, &Place, &str)> {
        self.notes.iter().flat_map(|((part, text), all)| {
            all.iter()
                .map(move |(place, subject)| (*part, &**text, place, &**subject))
        })
    }

    /// The notes as Markdown.
    pub fn text(&self) -> String {
        let (mut text, mut last) = (String::new(), None);
        for ((part, sentence), statements) in &self.notes {
            if last.replace(part) != Some(part) {
                let _ = writeln!(text, "\n## {}", part.title());
            }
            let _ = writeln!(text, "\n{sentence}\n");
            for (place, subject) in statements {
                let _ = writeln!(text, "- {place}: `{subject}`");
            }
        }
        text
    }
}
