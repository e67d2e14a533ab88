//! Compiles a set of templates, of which some may have errors.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};
use std::io::Write;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, LazyLock};

use muster_storage::model::{Object, ObjectKind, StoredRecord, Template};
use muster_storage::{Revision, State, Timestamp};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tera::{Context, ErrorKind, Tera};

use super::context::{OUTPUTS, PARAMS};
use super::engine::{NOT_DEFINED, NOT_ONE_WORD, engine};
use super::tags::first_field;
use super::withheld::NOT_SHARED;
use super::{SharedSet, What, limits, worker};
use crate::answers::declared_format;

/// An error in a template, and its place.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub struct Problem {
    /// The template, when it has a name.
    pub template: Option<String>,
    /// Line, from 1.
    pub line: Option<usize>,
    /// Column, from 1.
    pub column: Option<usize>,
    /// The error.
    pub message: String,
    /// The param that has no value.
    pub param: Option<String>,
    /// Whether it is `medium`, or a part of it, that has no value.
    #[serde(default)]
    pub lacks_medium: bool,
    /// Whether this text was not rendered at all, because others used up the time.
    #[serde(default)]
    pub unreached: bool,
    /// Whether the message is one of ours, which quotes no value.
    #[serde(default)]
    pub(super) quotes_nothing: bool,
    /// The part of the text with the error, as byte positions.
    pub(super) range: Option<Box<Range<usize>>>,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(template) = &self.template {
            write!(f, "template `{template}`: ")?;
        }
        if let Some(line) = self.line {
            write!(f, "line {line}")?;
            if let Some(column) = self.column {
                write!(f, ", column {column}")?;
            }
            f.write_str(": ")?;
        }
        f.write_str(&self.message)
    }
}

/// The name that the engine gives to a text without a name.
const NAMELESS: &str = "__tera_one_off";

impl Problem {
    pub(super) fn message(message: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            ..Self::default()
        }
    }

    /// Whether the message has no secret in it, even if the template has some.
    pub fn is_public(&self) -> bool {
        self.quotes_nothing || self.param.is_some()
    }

    /// The error as everybody may read it. Messages of the engine quote values, which may be secrets.
    #[must_use]
    pub fn told_to_all(self, has_secrets: bool) -> Self {
        match has_secrets && !self.is_public() {
            true => Self {
                message:
                    "it does not render; the reason is hidden because it may contain secrets: \
                          `muster render` shows it"
                        .to_owned(),
                ..self
            },
            false => self,
        }
    }

    fn about(template: &str, message: impl Into<String>) -> Self {
        Self {
            template: Some(template.to_owned()).filter(|name| name != NAMELESS),
            ..Self::message(message)
        }
    }

    pub(super) fn from_tera(error: &tera::Error) -> Self {
        match error.kind() {
            ErrorKind::SyntaxError(report) | ErrorKind::RenderingError(report) => Self {
                line: Some(report.span().start_line),
                column: Some(report.span().start_col + 1),
                range: Some(Box::new(report.span().range.clone())),
                ..Self::about(report.filename(), with_advice(report.message()))
            },
            ErrorKind::Msg(text) => Self::from_report(text),
            ErrorKind::CircularExtend { tpl, .. } => Self::about(tpl, "extends itself"),
            ErrorKind::CircularInclude { tpl, .. } => Self::about(tpl, "includes itself"),
            ErrorKind::MissingParent { current, parent } => {
                Self::about(current, format!("extends `{parent}`, which does not exist"))
            }
            other => Self::message(other.to_string()),
        }
    }

    /// The engine calls a template unknown if it was set aside. This adds the reason why it was.
    fn because_of(mut self, bad: &BTreeMap<String, Self>) -> Self {
        let lacks = ["Unknown template ", "extends "];
        if !lacks.iter().any(|words| self.message.starts_with(words)) {
            return self;
        }
        let cause = Template::quoted(&self.message).find_map(|name| bad.get_key_value(name));
        if let Some((name, cause)) = cause {
            self.message = format!("`{name}` cannot be used: {}", cause.message);
        }
        self
    }

    /// Adds the expression that has the error, taken from the text. If it is a param without a value, also adds
    /// the reason from `lacking`.
    pub(super) fn explained(
        mut self,
        text: Option<&str>,
        lacking: &BTreeMap<String, &'static str>,
    ) -> Self {
        let mut range = self.range.take().map(|it| *it);
        let is_about_input = [NOT_DEFINED, NOT_ONE_WORD].contains(&self.message.as_str());
        if is_about_input || self.message.contains("of type undefined") {
            range = text
                .zip(range.as_ref())
                .and_then(|(text, it)| input_of_filter(text, it.start))
                .or(range);
        }
        let Some(expression) = text
            .zip(range)
            .and_then(|(text, range)| path_at(text, &range))
        else {
            return self;
        };
        if expression.is_empty() || expression.len() > EXPRESSION_MAX {
            return self;
        }
        self.message = format!("`{expression}`: {}", self.message);
        if !self.message.contains("defined") {
            return self;
        }
        self.lacks_medium = expression.split(['.', '[']).next() == Some("medium");
        let is_withheld = |name: &str| lacking.get(name) == Some(&NOT_SHARED);
        if let Some(name) = field_in(OUTPUTS, expression) {
            self.message = match is_withheld(name) {
                true => format!("`{expression}`: output `{name}` {NOT_SHARED}"),
                false => format!(
                    "`{expression}`: no earlier step has left the output `{name}` for this machine; write it to `outputs/{name}` there, or add `| default(value=…)` here"
                ),
            };
            self.quotes_nothing = true;
        }
        if let Some(name) = field_in(PARAMS, expression) {
            if let Some(why) = lacking.get(name) {
                let _ = write!(self.message, "; param `{name}` {why}");
            }
            // A withheld param has a value, so nobody must be told to set one.
            match is_withheld(name) {
                true => self.quotes_nothing = true,
                false => self.param = Some(name.to_owned()),
            }
        }
        self
    }

    /// Reads the first of the reports `error: MESSAGE\n --> FILE:LINE:COLUMN\n …` that the engine writes about
    /// unknown names.
    fn from_report(text: &str) -> Self {
        let message = text.lines().next().unwrap_or(text);
        let message = message.strip_prefix("error: ").unwrap_or(message);
        let place = text
            .lines()
            .find_map(|line| line.trim_start().strip_prefix("--> "));
        let mut parts = place.unwrap_or_default().rsplitn(3, ':');
        let column = parts.next().and_then(|part| part.parse().ok());
        let line = parts.next().and_then(|part| part.parse().ok());
        Self {
            line,
            column,
            ..Self::about(parts.next().unwrap_or(NAMELESS), message)
        }
    }
}

/// Jinja takes arguments without names, and the engine says only what it has expected there.
fn with_advice(message: &str) -> String {
    match message.ends_with("but expected identifier.") {
        true => {
            format!("{message} If this is an argument, give its name, as in `default(value='-')`.")
        }
        false => message.to_owned(),
    }
}

/// Longest expression that is quoted, in bytes.
const EXPRESSION_MAX: usize = 200;

/// The expression at this place. If that is only the last part of a path, returns the whole path.
fn path_at<'a>(text: &'a str, range: &Range<usize>) -> Option<&'a str> {
    let before = text.get(..range.start)?;
    let path = |c: char| c.is_alphanumeric() || c == '_' || c == '.';
    let start = before.trim_end_matches(path).len();
    Some(text.get(start..range.end)?.trim())
}

/// The path before the `|` of the filter that begins at this place.
fn input_of_filter(text: &str, filter: usize) -> Option<Range<usize>> {
    let before = text.get(..filter)?.trim_end().strip_suffix('|')?.trim_end();
    let start = before
        .trim_end_matches(|c: char| c.is_alphanumeric() || "_-.[]\"'".contains(c))
        .len();
    (start < before.len()).then_some(start..before.len())
}

/// The name in `ROOT.NAME…` or `ROOT["NAME"]…`.
fn field_in<'a>(root: &str, expression: &'a str) -> Option<&'a str> {
    first_field(expression.strip_prefix(root)?)
}

/// The templates of a state at one moment. Cheap to take.
#[derive(Clone, Debug, Default)]
pub struct Sources(Arc<Vec<Arc<StoredRecord<Object>>>>);

impl Sources {
    /// All templates of `state`.
    pub fn of(state: &State) -> Self {
        let templates = state.objects_after(ObjectKind::Template, None);
        Self(Arc::new(templates.cloned().collect()))
    }

    /// Only some of these templates.
    pub(super) fn only(self, keeps: impl Fn(&Object) -> bool) -> Self {
        let mut records = Arc::unwrap_or_clone(self.0);
        records.retain(|record| keeps(&record.object));
        Self(Arc::new(records))
    }

    /// The length of each template, in bytes.
    pub fn lengths(&self) -> BTreeMap<&str, usize> {
        let texts = self.texts();
        texts.map(|(name, text)| (name, text.len())).collect()
    }

    /// These templates with some changes. A template without an object is removed.
    pub(super) fn with<'a>(
        self,
        changed: impl Iterator<Item = (&'a str, Option<&'a Object>)>,
    ) -> Self {
        let changed: BTreeMap<_, _> = changed.collect();
        if changed.is_empty() {
            return self;
        }
        let stays = |record: &Arc<StoredRecord<Object>>| match &record.object {
            Object::Template(template) => !changed.contains_key(template.name.as_str()),
            _ => false,
        };
        let mut records = Arc::unwrap_or_clone(self.0);
        records.retain(stays);
        records.extend(changed.values().flatten().map(|object| {
            Arc::new(StoredRecord {
                revision: Revision::default(),
                created_at: Timestamp::default(),
                updated_at: Timestamp::default(),
                object: (*object).clone(),
            })
        }));
        Self(Arc::new(records))
    }

    /// The templates of these names, and those that may include or extend one of them.
    pub(super) fn mentioning(&self, names: &BTreeSet<String>) -> BTreeSet<String> {
        let known: BTreeSet<&str> = self.texts().map(|(name, _)| name).collect();
        let is_name = |name: &&str| known.contains(name) || names.contains(*name);
        let mut users: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (by, text) in self.texts() {
            for name in Template::quoted(text).filter(is_name) {
                users.entry(name).or_default().push(by);
            }
        }
        let found = closure(names.iter().map(String::as_str), |name| {
            users.get(name).into_iter().flatten().copied()
        });
        found.into_iter().map(str::to_owned).collect()
    }

    /// These templates, compiled. The last set is kept, as templates change rarely.
    pub fn compiled(&self) -> SharedSet {
        // The records are kept alive by the cache, so equal pointers are equal templates.
        static LAST: Mutex<Option<(Sources, SharedSet)>> = Mutex::new(None);
        static EMPTY: LazyLock<SharedSet> = LazyLock::new(|| Arc::new(Compiled::new([])));
        if self.0.is_empty() {
            return Arc::clone(&EMPTY);
        }
        let last = || LAST.lock();
        if let Some((sources, set)) = &*last()
            && sources.same(self)
        {
            return Arc::clone(set);
        }
        // If the worker fails, no template can be blamed. Each rendering then says why.
        let set = Arc::new(self.compile_all(|_| BTreeMap::new()));
        *last() = Some((self.clone(), Arc::clone(&set)));
        set
    }

    /// These templates with others added or replaced, compiled.
    pub fn compiled_with<'a>(
        &'a self,
        others: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> Compiled {
        let object = |(name, contents): (&'a str, &'a str)| {
            let template = Template {
                name: name.to_owned(),
                description: None,
                contents: contents.to_owned(),
            };
            (name, Object::Template(template))
        };
        let written: BTreeMap<&str, Object> = others.into_iter().map(object).collect();
        let changed = written.iter().map(|(name, object)| (*name, Some(object)));
        self.clone().with(changed).compile_all(|failure| {
            let problem = Problem::message(format!(
                "the templates cannot be compiled: {}; look for long chains of `elif` or of includes, and for many \
                 unknown names",
                failure.message
            ));
            let blamed = written.keys().map(|name| (*name).to_owned());
            blamed.map(|name| (name, problem.clone())).collect()
        })
    }

    /// Compiles in a worker, if there are workers. `blame` says which templates are bad if the worker fails.
    fn compile_all(&self, blame: impl FnOnce(Problem) -> BTreeMap<String, Problem>) -> Compiled {
        let Some(answer) = worker::inquire(self, &What::Problems) else {
            return Compiled::new(self.texts());
        };
        let bad = answer.and_then(|json| {
            serde_json::from_str(&json).map_err(|error| Problem::message(error.to_string()))
        });
        Compiled {
            tera: Tera::default(),
            bad: bad.unwrap_or_else(blame),
            formats: BTreeMap::new(),
            sources: self.clone(),
        }
    }

    pub(super) fn same(&self, other: &Self) -> bool {
        let equal = |(a, b)| Arc::ptr_eq(a, b);
        Arc::ptr_eq(&self.0, &other.0)
            || self.0.len() == other.0.len() && self.0.iter().zip(&*other.0).all(equal)
    }

    /// The revision of each template.
    pub(super) fn revisions(&self) -> impl Iterator<Item = Revision> {
        self.0.iter().map(|record| record.revision)
    }

    /// A template's text by name.
    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.texts()
            .find(|(known, _)| *known == name)
            .map(|(_, text)| text)
    }

    pub(super) fn texts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().filter_map(|record| match &record.object {
            Object::Template(template) => {
                Some((template.name.as_str(), template.contents.as_str()))
            }
            _ => None,
        })
    }
}

/// These templates, and all others that can be reached through `next`.
pub(super) fn closure<T: Ord + Copy, I: Iterator<Item = T>>(
    first: impl IntoIterator<Item = T>,
    next: impl Fn(T) -> I,
) -> BTreeSet<T> {
    let mut open: Vec<T> = first.into_iter().collect();
    let mut found = BTreeSet::new();
    while let Some(template) = open.pop() {
        if found.insert(template) {
            open.extend(next(template));
        }
    }
    found
}

/// A set of compiled templates, of which some may have errors.
#[derive(Debug, Default)]
pub struct Compiled {
    /// It has no templates if a worker has compiled them.
    tera: Tera,
    bad: BTreeMap<String, Problem>,
    /// The formats that templates declare.
    formats: BTreeMap<String, String>,
    /// What the worker has compiled.
    sources: Sources,
}

impl Compiled {
    /// Compiles the templates. One with an error, or one that includes such a template, is set aside.
    pub(super) fn new<'a>(texts: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let mut good: BTreeMap<&str, &str> = texts.into_iter().collect();
        let mut bad = BTreeMap::new();
        good.retain(|name, text| match limits::check(text) {
            Ok(()) => true,
            Err(problem) => {
                let template = Some((*name).to_owned());
                bad.insert(
                    (*name).to_owned(),
                    Problem {
                        template,
                        ..problem
                    },
                );
                false
            }
        });
        loop {
            match add_all(good.iter()) {
                Ok(tera) => {
                    let formats = good.iter().filter_map(|(name, text)| {
                        Some(((*name).to_owned(), declared_format(text)?.to_owned()))
                    });
                    return Self {
                        formats: formats.collect(),
                        ..Self::here(tera, bad)
                    };
                }
                Err(problem) => {
                    let named = problem.template.clone().unwrap_or_default();
                    let culprit = match good.contains_key(named.as_str()) {
                        true => named,
                        // The engine did not name the template, so each one is tried separately.
                        false => match culprit(&good) {
                            Some(name) => name,
                            None => return Self::here(engine(), bad),
                        },
                    };
                    good.remove(culprit.as_str());
                    let problem = problem.because_of(&bad);
                    bad.insert(culprit, problem);
                }
            }
        }
    }

    fn here(tera: Tera, bad: BTreeMap<String, Problem>) -> Self {
        Self {
            tera,
            bad,
            formats: BTreeMap::new(),
            sources: Sources::default(),
        }
    }

    /// The name of the format that a template declares.
    pub(super) fn format_of(&self, name: &str) -> Option<&str> {
        self.formats.get(name).map(String::as_str)
    }

    pub(super) fn write_problems(&self, to: &mut impl Write) -> Result<(), Problem> {
        serde_json::to_writer(to, &self.bad).map_err(|error| Problem::message(error.to_string()))
    }

    /// Why a template cannot be used. `None` when it can be used, or does not exist.
    pub fn problem(&self, name: &str) -> Option<&Problem> {
        self.bad.get(name)
    }

    /// Whether a template exists.
    pub(super) fn has(&self, name: &str) -> bool {
        self.tera.contains_template(name) || self.bad.contains_key(name)
    }

    /// Why a text that may include templates cannot be used.
    pub fn check_text(&self, text: &str) -> Result<(), Problem> {
        match worker::inquire(&self.sources, &What::Check(text.to_owned())) {
            Some(answer) => answer.map(drop),
            None => self.check_text_here(text),
        }
    }

    pub(super) fn check_text_here(&self, text: &str) -> Result<(), Problem> {
        limits::check(text)?;
        let mut tera = self.tera.clone();
        guarded(|| tera.add_raw_template(NAMELESS, text))
    }

    pub(super) fn render(
        &self,
        name: &str,
        context: &Context,
        to: &mut impl Write,
    ) -> Result<(), Problem> {
        if let Some(problem) = self.bad.get(name) {
            return Err(problem.clone());
        }
        if !self.tera.contains_template(name) {
            return Err(Problem::about(name, "does not exist"));
        }
        self.tera
            .render_to(name, context, to)
            .map_err(|error| Problem::from_tera(&error))
    }

    pub(super) fn render_text(
        &self,
        text: &str,
        context: &Context,
        to: &mut impl Write,
    ) -> Result<(), Problem> {
        limits::check(text)?;
        self.tera
            .render_str_to(text, context, false, to)
            .map_err(|error| Problem::from_tera(&error))
    }
}

/// Checks the syntax of one template on its own, and that the filters and functions it names exist.
pub fn compile(name: &str, text: &str) -> Result<(), Problem> {
    let set = Compiled::new([(name, text)]);
    match set.bad.into_values().next() {
        Some(problem) => Err(problem),
        None => Ok(()),
    }
}

fn add_all<'a>(texts: impl Iterator<Item = (&'a &'a str, &'a &'a str)>) -> Result<Tera, Problem> {
    let mut tera = engine();
    guarded(|| tera.add_raw_templates(texts))?;
    Ok(tera)
}

/// The first template that does not compile together with those before it.
fn culprit(texts: &BTreeMap<&str, &str>) -> Option<String> {
    let mut tera = engine();
    texts
        .iter()
        .find(|(name, text)| guarded(|| tera.add_raw_template(name, text)).is_err())
        .map(|(name, _)| (*name).to_owned())
}

/// People wrote the text. If the engine panics on it, only this template may fail.
fn guarded(compile: impl FnOnce() -> tera::TeraResult<()>) -> Result<(), Problem> {
    catch_unwind(AssertUnwindSafe(compile))
        .map_err(|_| Problem::message("the template engine crashed"))?
        .map_err(|error| Problem::from_tera(&error))
}
