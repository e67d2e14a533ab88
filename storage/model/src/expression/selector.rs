//! Chooses machines by their labels: `rack=r[1-3],role!=db,!spare,row in (a, b),owner="Smith, Ana"`.
//!
//! The command line, the API and workflows all read selectors here.

mod parse;

use std::collections::BTreeMap;

use super::ValuePattern;
use crate::Machine;
use crate::rules::against_labels;

pub(crate) const FORMS: &str =
    "write NAME, !NAME, NAME=VALUE, NAME!=VALUE, NAME in (A, B) or NAME notin (A, B)";

/// A selector that was read. All of its terms must hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selector {
    pub(crate) terms: Vec<Term>,
}

/// What a selector asks of one label.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term {
    /// The name of the label.
    pub label: String,
    /// The test of its value.
    pub test: LabelTest,
    /// Whether the term holds if the test fails.
    pub is_negated: bool,
}

/// A test of the value of a label.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LabelTest {
    /// The machine has the label.
    IsSet,
    /// It has one of these values.
    OneOf(Vec<LabelValue>),
    /// A comparison as `--where` has them, such as `>3` or `~web*`. Only a search can answer it.
    Comparison(String),
}

/// A value in a selector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabelValue {
    /// The value, without quotes. It always stands for itself.
    pub text: String,
    /// Set if it also stands for a range or a list, as `r[1-3]` does.
    pub pattern: Option<ValuePattern>,
}

impl Selector {
    /// Reads a selector. The error says what is wrong with it.
    pub fn parse(text: &str) -> Result<Self, String> {
        parse::selector(text, parse::SelectorReader::Search)
    }

    /// Reads a selector of a workflow or a task, after its placeholders were filled in.
    pub fn of_workflow(text: &str) -> Result<Self, String> {
        parse::selector(text, parse::SelectorReader::Workflow)
    }

    /// Its terms.
    pub fn terms(&self) -> &[Term] {
        &self.terms
    }

    /// Whether a selector of a workflow chooses this machine.
    pub fn fits(&self, machine: &Machine) -> bool {
        self.terms.iter().all(|term| term.fits(machine))
    }
}

impl Term {
    fn fits(&self, machine: &Machine) -> bool {
        let own = machine.labels.get(&self.label);
        let passes = match &self.test {
            LabelTest::IsSet => own.is_some(),
            LabelTest::OneOf(values) => {
                own.is_some_and(|own| values.iter().any(|value| value.stands_for(own)))
            }
            LabelTest::Comparison(_) => return false,
        };
        passes != self.is_negated
    }
}

impl LabelValue {
    pub(crate) fn literal(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            pattern: None,
        }
    }

    fn stands_for(&self, value: &str) -> bool {
        let matches = |pattern: &ValuePattern| pattern.matches(value);
        self.text == value || self.pattern.as_ref().is_some_and(matches)
    }
}

pub(crate) fn is_label_name(name: &str) -> bool {
    against_labels(&BTreeMap::from([(name.to_owned(), String::new())])).is_empty()
}
