//! Where something stands in the files of a source.

use std::fmt;
use std::rc::Rc;

use crate::ImportError;

/// A line of a file. A place that the ledger has given out also stands for one statement on that line.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SourcePlace {
    pub file: Rc<str>,
    pub line: usize,
    /// The number of the statement in the ledger.
    entry: Option<usize>,
}

impl SourcePlace {
    pub fn new(file: impl Into<Rc<str>>, line: usize) -> Self {
        Self {
            file: file.into(),
            line,
            entry: None,
        }
    }

    /// A line of the same file. It stands for no statement, so nothing is marked through it.
    pub fn at(&self, line: usize) -> Self {
        Self::new(Rc::clone(&self.file), line)
    }

    /// The error that ends an import here.
    pub fn refusal(&self, problem: &str) -> ImportError {
        ImportError::Usage(format!("{self}: {problem}"))
    }

    pub(super) fn of_entry(&self, entry: usize) -> Self {
        Self {
            entry: Some(entry),
            ..self.clone()
        }
    }

    pub(super) fn entry(&self) -> Option<usize> {
        self.entry
    }
}

impl fmt::Display for SourcePlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line.max(1))
    }
}
