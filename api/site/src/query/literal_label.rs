//! Up to 0.5.0, the parameter `label` was one name and one literal value. Since 0.6.0 it is a selector, in which commas,
//! brackets and quotes mean something. Programs of both kinds must get the machines that they mean.

use std::collections::BTreeSet;

use muster_raft::Cluster;
use muster_storage::access::Rights;
use muster_types::Problem;
use muster_types::resource::Resource;
use muster_types::selector::{label_field, quoted};

use super::{Condition, Order, Scan};

/// The parameters `where` and `label` of a request.
pub struct Selection<'a> {
    /// Only what these let the caller read counts.
    pub rights: &'a Rights,
    /// Where to search.
    pub cluster: &'a Cluster,
    /// What to search.
    pub resource: Resource,
    /// The parameter `where`.
    pub text: Option<&'a str>,
    /// The parameter `label`.
    pub label: Option<&'a str>,
}

/// The two readings of a `label` choose different items.
pub struct LabelDoubt {
    /// The keys of the items that only one of them chooses.
    pub differing: BTreeSet<String>,
    /// How to write each reading without doubt.
    pub advice: String,
    literal: Condition,
}

impl Selection<'_> {
    /// The condition for a read, and a warning if the caller may mean other items.
    pub async fn for_read(&self) -> Result<(Condition, Option<String>), Problem> {
        match self.resolve().await? {
            (condition, None) => Ok((condition, None)),
            (condition, Some(doubt)) if self.keys(condition.clone()).await?.is_empty() => {
                Ok((doubt.literal, None))
            }
            (condition, Some(doubt)) => Ok((
                condition,
                Some(format!(
                    "`label` was read as a selector, but {}",
                    doubt.advice
                )),
            )),
        }
    }

    /// The condition. A write must not go on if there is a doubt about its items.
    pub async fn resolve(&self) -> Result<(Condition, Option<LabelDoubt>), Problem> {
        let as_selector = Condition::selector(self.resource, self.text, self.label);
        let label = self.label.unwrap_or_default();
        let Some((literal, spelling)) = self.literal_reading(label).await? else {
            return Ok((as_selector?, None));
        };
        let Some(condition) = as_selector.ok().filter(|condition| self.may_ask(condition)) else {
            return Ok((literal, None));
        };
        let differing = &self.keys(condition.clone()).await? ^ &self.keys(literal.clone()).await?;
        let advice = format!(
            "`{label}` is also a label with a literal value here; for that value write {spelling}, and for the selector write where={}",
            Condition::text_of_labels(label)?
        );
        let doubt = LabelDoubt {
            differing,
            advice,
            literal,
        };
        Ok((
            condition,
            Some(doubt).filter(|doubt| !doubt.differing.is_empty()),
        ))
    }

    /// The whole condition as 0.5.0 read it, and how to write its label now. None unless an item has exactly this value.
    async fn literal_reading(&self, label: &str) -> Result<Option<(Condition, String)>, Problem> {
        let is_plain = |sign: char| sign.is_alphanumeric() || "-_.:/".contains(sign);
        let Some((left, value)) = label
            .split_once('=')
            .filter(|(_, value)| !value.chars().all(is_plain))
        else {
            return Ok(None);
        };
        let (name, is_negated) = (left.trim_end_matches('!').trim(), left.ends_with('!'));
        let equals = format!("{}={}", label_field(name), quoted(value));
        let parsed = Condition::parse(self.resource, "label", &equals);
        let Some(has_value) = parsed.ok().filter(|condition| self.may_ask(condition)) else {
            return Ok(None);
        };
        if self.keys(has_value.clone()).await?.is_empty() {
            return Ok(None);
        }
        let (literal, not) = if is_negated {
            (has_value.negated(), "not ")
        } else {
            (has_value, "")
        };
        let spelling = if value.contains('"') {
            format!("where={not}{equals}")
        } else {
            format!("label={left}=\"{value}\"")
        };
        let rest = Condition::selector(self.resource, self.text, None)?;
        Ok(Some((Condition::All(vec![literal, rest]), spelling)))
    }

    fn may_ask(&self, condition: &Condition) -> bool {
        super::require(self.rights, self.resource, condition.fields()).is_ok()
    }

    async fn keys(&self, condition: Condition) -> Result<BTreeSet<String>, Problem> {
        let mut scan = Scan::new(
            self.rights,
            self.cluster,
            self.resource,
            condition,
            Order::default(),
            None,
        );
        let mut keys = BTreeSet::new();
        while let Some(matches) = scan.next().await? {
            keys.extend(matches.iter().map(|(_, item)| item.key()));
        }
        Ok(keys)
    }
}
