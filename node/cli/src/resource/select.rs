//! The flags that choose objects by their labels and fields.

use clap::Args;
use muster_types::selector::label_condition;

/// Which objects a command is about. All conditions must hold.
#[derive(Clone, Debug, Default, Args)]
#[group(id = "selector", multiple = true)]
pub struct Selector {
    /// Only machines with this label: NAME, NAME=VALUE or NAME!=VALUE. Repeat the flag or use commas for several.
    #[arg(short, long, value_name = "LABEL[=VALUE]", value_delimiter = ',')]
    pub label: Vec<String>,
    /// Only those that meet this condition, as in 'name~web* and not locked'.
    ///
    /// Compare fields with =, !=, <, <=, >, >=, `in (A, B)` and ~ (a pattern). Combine them with `and`, `or`, `not`
    /// and parentheses.
    #[arg(long = "where", value_name = "EXPR")]
    pub conditions: Vec<String>,
}

impl Selector {
    /// All flags as one condition, if there are any.
    pub fn condition(&self) -> Option<String> {
        let labels = self.label.iter().map(|label| match label.split_once('=') {
            Some((name, value)) if value.starts_with('=') => {
                label_condition(&format!("{name}{value}"))
            }
            _ => label_condition(label),
        });
        let all: Vec<String> = labels.chain(self.conditions.iter().cloned()).collect();
        match all.as_slice() {
            [] => None,
            [one] => Some(one.clone()),
            all => Some(format!("({})", all.join(") and ("))),
        }
    }
}
