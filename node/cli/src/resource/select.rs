//! The flags that choose objects by their labels and fields.

use std::collections::BTreeMap;

use clap::Args;
use muster_model::{LabelTest, Term};
use muster_types::selector::term_condition;

use crate::CliError;

/// Which objects a command is about. All conditions must be true.
#[derive(Clone, Debug, Default, Args)]
#[group(id = "selector", multiple = true)]
pub struct Selector {
    /// Only those with this label: NAME, NAME=VALUE or NAME!=VALUE. Repeat the flag or use commas for several.
    ///
    /// A value can be a range such as `r[1-3]`. Put a value with a comma in quotes, as in 'owner="Smith, Ana"'.
    #[arg(short, long, value_name = "LABEL[=VALUE]")]
    pub label: Vec<String>,
    /// Only those that meet this condition, as in 'name~web* and not locked'.
    ///
    /// Compare fields with =, !=, <, <=, >, >=, `in (A, B)` and ~ (a pattern). Combine them with `and`, `or`, `not`
    /// and parentheses.
    #[arg(long = "where", value_name = "EXPR")]
    pub conditions: Vec<String>,
}

impl Selector {
    /// Whether no flag was given.
    pub fn is_empty(&self) -> bool {
        self.label.is_empty() && self.conditions.is_empty()
    }

    /// All flags as one condition, if there are any.
    pub fn condition(&self) -> Result<Option<String>, CliError> {
        let mut terms = Vec::new();
        for text in &self.label {
            let selector = muster_model::Selector::parse(text)
                .map_err(|why| CliError::Usage(format!("--label: {why}")))?;
            terms.extend_from_slice(selector.terms());
        }
        check_possible(&terms)?;
        let labels = terms.iter().map(term_condition);
        let all: Vec<String> = labels.chain(self.conditions.iter().cloned()).collect();
        Ok(match all.as_slice() {
            [] => None,
            [one] => Some(one.clone()),
            all => Some(format!("({})", all.join(") and ("))),
        })
    }
}

/// A label has one value, so two values for it would match nothing.
fn check_possible(terms: &[Term]) -> Result<(), CliError> {
    let mut wanted = BTreeMap::new();
    for Term { label, test, .. } in terms.iter().filter(|term| !term.is_negated) {
        if let LabelTest::OneOf(values) = test
            && let [value] = values.as_slice()
            && value.pattern.is_none()
            && let Some(other) = wanted.insert(label, &value.text)
            && *other != value.text
        {
            return Err(CliError::Usage(format!(
                "all labels must match, and `{label}` cannot have two values; for either one, write -l '{label} in ({other}, {})'",
                value.text
            )));
        }
    }
    Ok(())
}
