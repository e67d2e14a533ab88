//! One thing that a report says.

use std::fmt;

use muster_input::options;
use serde::{Serialize, Serializer};

/// What a report says about one statement of the source.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Finding {
    /// The part of the report.
    #[serde(rename = "part")]
    pub kind: FindingKind,
    /// What became of the statement, in whole sentences.
    pub text: String,
    /// What DHCP clients may get differently. Empty if it is not about them, or if that is not known.
    pub fields: Vec<Field>,
    /// The file that has the statement.
    pub file: String,
    /// Its line, counted from 1.
    pub line: usize,
    /// The statement, or the name of what it declares.
    #[serde(rename = "subject")]
    pub statement: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}:{}: `{}`: {}",
            self.file, self.line, self.statement, self.text
        )
    }
}

/// The parts of a report, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum FindingKind {
    /// The old server refuses it too.
    #[serde(rename = "errors")]
    SourceError,
    /// The old server follows it, and Muster will not.
    LeftOut,
    /// It is translated, but not exactly.
    #[serde(rename = "different")]
    Differs,
    /// Somebody has to look at it, or to run a command.
    Check,
    /// No client will notice that it is gone.
    NoEffect,
}

impl FindingKind {
    /// The heading of its part.
    pub fn title(self) -> &'static str {
        match self {
            Self::SourceError => "Errors in the source",
            Self::LeftOut => "Not carried over",
            Self::Differs => "Carried over, with a difference",
            Self::Check => "To check or to do",
            Self::NoEffect => "Without effect on clients",
        }
    }

    /// Whether it explains why a statement becomes nothing.
    pub(super) fn settles(self) -> bool {
        match self {
            Self::SourceError | Self::LeftOut | Self::NoEffect => true,
            Self::Differs | Self::Check => false,
        }
    }
}

/// Something that a DHCP client gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Field {
    /// Whether it gets an answer at all.
    Answer,
    /// Its address, or the pool that this is from.
    Address,
    /// The time of its lease.
    LeaseTime,
    /// The field `siaddr`.
    NextServer,
    /// The field `sname`.
    ServerName,
    /// The field `file`.
    File,
    /// The option with this code.
    Option(u8),
    /// An option whose code is not known.
    AnyOption,
    /// All of these.
    Everything,
}

impl fmt::Display for Field {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Answer => f.write_str("answer"),
            Self::Address => f.write_str("address"),
            Self::LeaseTime => f.write_str("lease time"),
            Self::NextServer => f.write_str("next server"),
            Self::ServerName => f.write_str("server name"),
            Self::File => f.write_str("boot file"),
            Self::Option(code) => write!(f, "option {}", options::name_of(*code)),
            Self::AnyOption => f.write_str("options"),
            Self::Everything => f.write_str("everything"),
        }
    }
}

impl Serialize for Field {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
