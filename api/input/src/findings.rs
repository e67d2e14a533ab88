//! Lists all problems of a request in one answer.

use std::collections::{BTreeMap, BTreeSet};

use muster_model::{Medium, ObjectKind};
use muster_types::values::to_json;
use muster_types::writes::{ObjectProblem, ProblemCode};
use muster_types::{Code, Problem};
use serde_json::{Map, Value};

/// How many problems one answer lists.
pub(super) const LISTED_MAX: usize = 1000;

/// A problem of one of the objects that were sent.
#[derive(Clone, Debug)]
pub struct Finding {
    /// Position of the object, counted from 0.
    pub index: usize,
    /// Its kind, if it has one.
    pub kind: Option<ObjectKind>,
    /// Its key, if it has one.
    pub key: Option<String>,
    /// The problem.
    pub problem: Problem,
}

impl Finding {
    fn to_value(&self) -> Value {
        to_json(&ObjectProblem {
            index: self.index,
            kind: self.kind.map(|it| it.singular().to_owned()),
            key: self.key.clone(),
            field: self.problem.field().map(str::to_owned),
            code: ProblemCode::from(self.problem.code),
            reason: self.problem.reason(),
            detail: self.problem.detail.clone(),
        })
    }
}

/// Objects that were sent more than once, by their positions.
#[derive(Debug, Default)]
pub struct Repeated {
    /// The first one, and a later one that differs. One of the two would be lost.
    pub differ: Vec<(usize, usize)>,
    /// Later ones that are the same as the first.
    pub same: BTreeSet<usize>,
}

/// Finds repeated objects. Each object is given by its kind, its fields, and further data to compare.
pub fn repeated<'a, T: PartialEq>(
    objects: impl IntoIterator<Item = Option<(ObjectKind, &'a Map<String, Value>, T)>>,
) -> Repeated {
    let mut known = BTreeMap::new();
    let mut found = Repeated::default();
    for (index, object) in objects.into_iter().enumerate() {
        let Some((kind, fields, more)) = object else {
            continue;
        };
        let Some(key) = fields.get(kind.key_field()).and_then(Value::as_str) else {
            continue;
        };
        match known.get(&(kind, key)) {
            Some((first, same, too)) if *same != fields || *too != more => {
                found.differ.push((*first, index));
            }
            Some(_) => {
                found.same.insert(index);
            }
            None => {
                known.insert((kind, key), (index, fields, more));
            }
        }
    }
    found
}

/// The answer that refuses them: the first problem, with all of them in `problems`.
pub fn refusal(findings: Vec<Finding>) -> Problem {
    let first = findings.first().map(|finding| finding.problem.clone());
    let first =
        first.unwrap_or_else(|| Problem::new(Code::Invalid, "the objects cannot be written"));
    listed(first, findings)
}

/// A problem with the list of all that were found.
pub fn listed(first: Problem, mut findings: Vec<Finding>) -> Problem {
    findings.sort_by_key(|finding| finding.index);
    let list = findings.iter().take(LISTED_MAX).map(Finding::to_value);
    first.with("problems", list.collect::<Vec<_>>())
}

/// Ends a sentence about a medium that does not fit its mirror, with the command that fetches a newer one.
pub fn outdated_advice(medium: &Medium, why: &str) -> String {
    let Medium { name, arch, .. } = medium;
    let os = medium.os.as_deref().unwrap_or("SYSTEM");
    format!("is outdated: {why}; run `muster media add {os} --arch {arch} --name {name}`")
}
