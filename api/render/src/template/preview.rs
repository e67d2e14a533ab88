//! Renders scripts at the order, when outputs, kept params and the delegate are not known, and secrets are hidden.
//!
//! Their values are made up, so code such as `outputs.n | int` fails though nothing is wrong with it. Such a tag is
//! replaced by one that cannot fail, and the script is rendered again. So a true mistake further down still shows.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use muster_input::secrets::{hidden_code, hidden_text};

use super::context::{OUTPUTS, PARAMS};
use super::tags::{Tag, fields_of, is_in_word, tags};
use super::withheld::not_shared;
use super::{Problem, RenderJob, What, run_all};

/// What a dry run shows for a value that comes later.
pub(super) const LATER: &str = "<output>";

/// For how long scripts are rendered again. The caller does not wait much longer.
const BUDGET: Duration = Duration::from_millis(700);

/// The parts of `delegate` that differ between machines.
const OF_DELEGATE: [&str; 4] = [
    "delegate.address",
    "delegate.labels",
    "delegate.params",
    "delegate.hardware",
];

/// What only some machines have.
const OF_SOME_MACHINES: [&str; 4] = [PARAMS, "labels", "hardware", "address"];

/// What the engine says of arithmetic and comparisons with the wrong types.
const WRONG_TYPES: [&str; 3] = [
    "Cannot compare",
    "Math operations",
    "requires both operands",
];

/// With one of these, a tag can do without a param that it names.
const GUARDS: [&str; 5] = ["default", "defined", "if", "or", "and"];

/// A script with made-up values, ready to be rendered.
#[derive(Debug)]
pub struct Preview {
    job: RenderJob,
    /// The params whose values are made up.
    made_up: BTreeSet<String>,
    /// Whether its step has a condition. It may then use what exists only if that holds.
    is_conditional: bool,
    lacking: BTreeSet<String>,
}

/// A script in which no mistake was found.
#[derive(Debug)]
pub struct Previewed {
    /// Its text. None if that cannot be shown without the real values.
    pub script: Option<String>,
    /// The params that it uses and the machine lacks. It fails if the condition of its step holds.
    pub lacking: BTreeSet<String>,
}

/// Renders scripts. Blocks, so do not call it from an async task.
pub fn preview_all(previews: Vec<Preview>) -> Vec<Result<Previewed, Problem>> {
    let began = Instant::now();
    let mut open = Vec::from_iter(previews.into_iter().enumerate());
    let mut ended = Vec::new();
    while !open.is_empty() {
        let texts = run_all(open.iter().map(|(_, it)| it.job.clone()).collect());
        let has_time = began.elapsed() < BUDGET;
        for ((number, mut preview), text) in std::mem::take(&mut open).into_iter().zip(texts) {
            let script = match text {
                // As with secure params, nobody is shown the credentials.
                Ok(script) => Ok(Some(hidden_code(&script))),
                Err(problem) => match preview.mend(problem) {
                    Ok(true) if has_time => {
                        open.push((number, preview));
                        continue;
                    }
                    mended => mended.map(|_| None).map_err(without_credentials),
                },
            };
            let lacking = preview.lacking;
            ended.push((number, script.map(|script| Previewed { script, lacking })));
        }
    }
    ended.sort_by_key(|(number, _)| *number);
    ended.into_iter().map(|(_, result)| result).collect()
}

/// The messages of the engine and of `throw` quote values.
fn without_credentials(problem: Problem) -> Problem {
    Problem {
        message: hidden_text(&problem.message),
        ..problem
    }
}

impl Preview {
    pub(super) fn new(job: RenderJob, made_up: BTreeSet<String>, is_conditional: bool) -> Self {
        Self {
            job,
            made_up,
            is_conditional,
            lacking: BTreeSet::new(),
        }
    }

    /// Replaces the tag that has failed, and returns whether it could. The error is a true mistake.
    fn mend(&mut self, problem: Problem) -> Result<bool, Problem> {
        let text = self.job.text_of(&problem).unwrap_or_default().to_owned();
        let all = tags(&text);
        let place = offset_of(&text, &problem);
        let found = place.and_then(|at| all.iter().find(|it| (it.start..it.end()).contains(&at)));
        let Some(tag) = found.filter(|it| self.excuses(it, &all, &problem)) else {
            return Err(problem);
        };
        for name in self.lacking_in(tag) {
            if !self.is_conditional && self.job.seen.withheld.contains(&name) {
                return Err(Problem {
                    message: not_shared(&name),
                    param: None,
                    ..problem
                });
            }
            if !self.is_conditional {
                return Err(Problem {
                    message: format!("param `{name}` is not defined"),
                    param: Some(name),
                    ..problem
                });
            }
            self.lacking.insert(name);
        }
        // An included template is compiled with all others, and cannot be changed for one script.
        let Some(other) = stand_in(tag).filter(|it| problem.template.is_none() && it != tag.text)
        else {
            return Ok(false);
        };
        let mut mended = text.clone();
        mended.replace_range(tag.start..tag.end(), &other);
        self.job.what = What::Text(mended);
        Ok(true)
    }

    /// Whether the tag could work with the real values.
    fn excuses(&self, tag: &Tag<'_>, all: &[Tag<'_>], problem: &Problem) -> bool {
        let message = problem.message.as_str();
        if message.contains("Variable `") {
            return false;
        }
        let may_be_absent = OF_SOME_MACHINES.iter().any(|word| has_word(tag.text, word));
        // The message begins with a quote of the tag, which may have `is defined` in it.
        let complaint = message.split_once("`: ").map_or(message, |(_, rest)| rest);
        if self.is_conditional && may_be_absent && complaint.contains("defined") {
            return true;
        }
        let unknown = self.unknown_in(all);
        let uses_unknown = |it: &Tag<'_>| unknown.iter().any(|word| has_word(it.text, word));
        if has_word(tag.text, "throw") {
            let is_choice =
                |it: &&Tag<'_>| it.start < tag.start && matches!(it.word(), Some("if" | "elif"));
            return self.is_conditional || all.iter().filter(is_choice).any(uses_unknown);
        }
        // A real output is a text too.
        if message.contains("`string`") && WRONG_TYPES.iter().any(|it| message.contains(it)) {
            let mut others = unknown.iter().filter(|word| **word != OUTPUTS);
            return others.any(|word| has_word(tag.text, word));
        }
        // The failure of a template that `render` names comes as a message.
        uses_unknown(tag) || message.contains(LATER)
    }

    /// The names of all that is made up, and of the variables that are computed from it.
    fn unknown_in<'a>(&'a self, all: &[Tag<'a>]) -> BTreeSet<&'a str> {
        let mut unknown = BTreeSet::from([OUTPUTS, LATER]);
        unknown.extend(OF_DELEGATE);
        unknown.extend(self.made_up.iter().map(String::as_str));
        for tag in all {
            if unknown.iter().any(|word| has_word(tag.text, word)) {
                unknown.extend(variables_of(tag));
            }
        }
        unknown
    }

    /// The params that a tag cannot do without, and that have no value.
    fn lacking_in(&self, tag: &Tag<'_>) -> Vec<String> {
        let is_guarded = GUARDS.iter().any(|word| has_word(tag.text, word));
        if is_guarded || tag.text.contains(".params") {
            return Vec::new();
        }
        let params = &self.job.seen.variables[PARAMS];
        fields_of(PARAMS, tag.text)
            .filter(|name| params.get(*name).is_none() && !self.made_up.contains(*name))
            .map(str::to_owned)
            .collect()
    }
}

/// Where a problem is in its text, in bytes.
fn offset_of(text: &str, problem: &Problem) -> Option<usize> {
    let lines = text
        .split_inclusive('\n')
        .take(problem.line?.checked_sub(1)?);
    let start: usize = lines.map(str::len).sum();
    let (inside, _) = text
        .get(start..)?
        .char_indices()
        .nth(problem.column?.checked_sub(1)?)?;
    Some(start + inside)
}

fn has_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| {
        let (before, from) = text.split_at(at);
        let (_, after) = from.split_at(word.len());
        !before.ends_with(is_in_word) && !after.starts_with(is_in_word)
    })
}

/// The variables to which a `set` or a `for` gives values.
fn variables_of<'a>(tag: &Tag<'a>) -> Vec<&'a str> {
    let words = tag
        .text
        .split(|c| !is_in_word(c))
        .filter(|it| !it.is_empty());
    match tag.word() {
        Some("set") => words.skip(1).take(1).collect(),
        Some("for") => words.skip(1).take_while(|it| *it != "in").collect(),
        _ => Vec::new(),
    }
}

/// A tag of the same kind that cannot fail. It has as many lines, so that other mistakes keep their places.
fn stand_in(tag: &Tag<'_>) -> Option<String> {
    let lines = "\n".repeat(tag.text.matches('\n').count());
    let code = match (tag.word(), variables_of(tag).as_slice()) {
        (None, _) => return Some(format!("{{{{ \"{LATER}\" {lines}}}}}")),
        (Some(word @ ("if" | "elif")), _) => format!("{word} false"),
        (Some("set"), [name]) if tag.text.contains('=') => format!("set {name} = \"{LATER}\""),
        (Some("for"), [name, ..]) => format!("for {name} in []"),
        _ => return None,
    };
    Some(format!("{{% {code} {lines}%}}"))
}
