//! Makes templates of Cobbler's templates and snippets, and of its output where they cannot be translated.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::LazyLock;

use muster_model::{Object, ObjectKind, Template};
use regex::Regex;
use serde_json::{Value, json};

use super::blend::{self, Variables};
use super::cheetah::{self, CheetahType, Surroundings, Variable};
use super::own::{self, Format};
use super::source::CobblerSource;
use crate::Import;
use crate::files::Text;
use crate::report::SourcePlace;
use crate::site::{is_secret, plain_name};

/// How deeply snippets may call each other.
const DEPTH_MAX: usize = 12;

static URL_LINE: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(?m)^[ \t]*url [^#\n]*--url[^#\n]*$").ok());
static LATE_COMMAND: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"(?m)^[ \t]*\w[\w-]*[ \t]+preseed/late_command[ \t]+string\b").ok()
});
static CALL_BACK: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"\b(curl|wget) [^;&|\n]*/cblr/svc/op/(nopxe|trig)/[^;&|<\\\n]*").ok()
});

/// What the objects of the site say about a variable.
#[derive(Clone, Copy)]
struct VariableUse {
    kind: CheetahType,
    /// How many of the systems have it.
    systems: usize,
}

/// Why a text cannot be translated.
struct Untranslatable {
    place: SourcePlace,
    problem: String,
}

/// A template or a snippet that is being translated.
struct Open<'a> {
    name: String,
    text: &'a Text,
}

pub struct Texts<'a, 'b> {
    pub import: &'a mut Import<'b>,
    source: &'a CobblerSource,
    known: BTreeMap<String, VariableUse>,
    systems: usize,
    /// Some object has its tree on NFS.
    has_nfs: bool,
    /// The first line of each text that was looked at.
    seen: BTreeSet<SourcePlace>,
    fields: BTreeMap<String, CheetahType>,
    globals: BTreeSet<String>,
    /// The variables that become params.
    pub used: BTreeSet<String>,
    /// The words of all that was translated.
    pub words: BTreeSet<&'a str>,
    /// Values of the params for passwords that stood in texts.
    pub secrets: Variables,
    secret_prefix: &'static str,
    snippets: BTreeMap<String, Result<String, String>>,
    answers: BTreeMap<(String, Format), Option<String>>,
    /// The texts that are being translated, the innermost last.
    open: Vec<Open<'a>>,
    /// The answer files that take a frozen text.
    pub frozen: BTreeSet<String>,
}

impl<'a, 'b> Texts<'a, 'b> {
    pub fn new(import: &'a mut Import<'b>, source: &'a CobblerSource) -> Self {
        Self {
            import,
            source,
            known: BTreeMap::new(),
            systems: 0,
            has_nfs: false,
            seen: BTreeSet::new(),
            fields: BTreeMap::new(),
            globals: source
                .templates
                .values()
                .chain(source.snippets.values())
                .flat_map(|it| cheetah::globals_in(&it.text))
                .collect(),
            used: BTreeSet::new(),
            words: BTreeSet::new(),
            secrets: Variables::new(),
            secret_prefix: "cobbler_secret",
            snippets: BTreeMap::new(),
            answers: BTreeMap::new(),
            open: Vec::new(),
            frozen: BTreeSet::new(),
        }
    }

    /// Learns the variables of an object.
    pub fn count(&mut self, variables: &Variables, is_system: bool) {
        self.systems += usize::from(is_system);
        self.has_nfs |= variables
            .get("tree")
            .is_some_and(|it| blend::text(it).starts_with("nfs://"));
        for (name, value) in variables {
            let known = self.known.entry(name.clone()).or_insert(VariableUse {
                kind: kind_of(value),
                systems: 0,
            });
            known.kind = common(known.kind, value);
            known.systems += usize::from(is_system);
        }
        let nics = variables
            .get("interfaces")
            .and_then(Value::as_object)
            .into_iter()
            .flat_map(|it| it.values());
        for (key, value) in nics.filter_map(Value::as_object).flatten() {
            let kind = self.fields.entry(key.clone()).or_insert(kind_of(value));
            *kind = common(*kind, value);
        }
    }

    /// The name of the answer file for a template of Cobbler.
    pub fn answers(&mut self, name: &str, text: &'a Text, format: Format) -> Option<String> {
        if let Some(known) = self.answers.get(&(name.to_owned(), format)) {
            return known.clone();
        }
        let place = text.at(1);
        let answers = template_name("answers", name);
        let state = self.import.site.state();
        if state
            .object(ObjectKind::Template, own::REPORT_NAME)
            .is_none()
        {
            self.add(own::REPORT_NAME, own::REPORT.to_owned(), &place);
        }
        let made = self
            .body(name, text, &answers)
            .and_then(|it| self.add(&answers, format.answers(&it), &place))
            .map(|_| answers);
        if let Some(answers) = &made {
            self.explain_report(name, text, format, answers);
        }
        self.answers.insert((name.to_owned(), format), made.clone());
        made
    }

    /// What an answer file includes: the translated template, or the frozen text of each machine.
    fn body(&mut self, name: &str, text: &'a Text, answers: &str) -> Option<String> {
        let Untranslatable { place, problem } = match self.translate(name, text) {
            Ok(tera) => return self.add(&template_name("templates", name), tera, &text.at(1)),
            Err(fault) => fault,
        };
        if self.import.options.rendered.is_none() {
            let said = format!(
                "It cannot be translated, and has no bootenv: {problem}. Change it, or save the output of `cobbler system \
                 get-autoinstall --name NAME` (2.8: `getks`) as DIR/NAME for each of its systems, and give `--rendered DIR`."
            );
            self.import.report.left_out(&place, name, said);
            return None;
        }
        let said = format!(
            "It cannot be translated: {problem}. Its systems get frozen texts, which do not follow their params."
        );
        self.import.report.differs(&place, name, said);
        self.frozen.insert(answers.to_owned());
        Some("{{ render(template=\"cobbler/frozen/\" ~ machine.name) }}".to_owned())
    }

    /// Says how an install tells Muster that it is done, unless a snippet of the template does that.
    fn explain_report(&mut self, name: &str, text: &Text, format: Format, answers: &str) {
        let calls_done =
            words_of(&text.text).any(|it| ["kickstart_done", "autoinstall_done"].contains(&it));
        if calls_done && !self.frozen.contains(answers) && format != Format::Preseed {
            return;
        }
        let place = text.at(1);
        let report = &mut self.import.report;
        match format {
            Format::Kickstart => {
                let said = "Unless a snippet reports to Muster, a last `%post` section does.";
                report.differs(&place, name, said);
            }
            Format::Preseed => {
                let said = "When its `late_command` has succeeded, it reports to Muster.";
                report.differs(&place, name, said);
            }
            Format::Autoyast => {
                let said = "Make its last script report with `{% include \"cobbler/report\" %}`, or each attempt installs the machine again.";
                report.check(&place, name, said);
            }
        }
    }

    /// Makes the template of one machine from Cobbler's output. Returns the params with the secrets that were in it.
    pub fn freeze(
        &mut self,
        system: &str,
        machine: &str,
        variables: &Variables,
        place: &SourcePlace,
    ) -> Option<Variables> {
        let folder = self.import.options.rendered.as_ref()?;
        let file = self.import.files.read(&folder.join(system)).ok();
        // Where Cobbler has no answer file, it prints a short message instead.
        let Some(file) =
            file.filter(|it| it.text.trim().contains('\n') && !it.text.starts_with("# This "))
        else {
            let said = "The directory of --rendered has no answer file for it, so it has no label `bootenv`.";
            self.import.report.left_out(place, system, said);
            return None;
        };
        let text = CALL_BACK.as_ref()?.replace_all(&file.text, "true ");
        self.warn_of_urls(system, &text, &file);
        let text = marked(&text);
        let secrets = secrets_pattern(variables);
        let mut tera = String::new();
        let mut from = 0;
        self.secret_prefix = "cobbler_frozen";
        for found in secrets.iter().flat_map(|it| it.find_iter(&text)) {
            tera += &cheetah::frozen(text.get(from..found.start())?, self);
            let _ = write!(tera, "{{{{ {} }}}}", self.secret(found.as_str()));
            from = found.end();
        }
        tera += &cheetah::frozen(text.get(from..)?, self);
        let secrets = std::mem::take(&mut self.secrets);
        self.add(&format!("cobbler/frozen/{machine}"), tera, &file.at(1))
            .map(|_| secrets)
    }

    /// Names the templates and snippets that no translation has reached.
    pub fn name_unused(&mut self) {
        for (name, text) in self.source.templates.iter().chain(&self.source.snippets) {
            if !self.seen.contains(&text.at(1)) && !self.snippets.contains_key(name) {
                self.import.report.left_out(
                    &text.at(1),
                    name,
                    "No bootenv needs this template or snippet, so it is not translated.",
                );
            }
        }
    }

    /// Returns what includes it.
    fn add(&mut self, name: &str, contents: String, place: &SourcePlace) -> Option<String> {
        let template = Object::Template(Template {
            name: name.to_owned(),
            description: None,
            contents,
        });
        self.import
            .site
            .add(template, place, &mut self.import.report)
            .then(|| format!("{{% include \"{name}\" %}}"))
    }

    fn translate(&mut self, name: &str, text: &'a Text) -> Result<String, Untranslatable> {
        let mut source = marked(&text.text);
        if self.open.is_empty() {
            let language = self
                .source
                .settings
                .iter()
                .map(|it| blend::field_text(it, "default_template_type"));
            if language.eq(["jinja2"]) && !source.starts_with("#template=") {
                source.insert_str(0, "#template=jinja2\n");
            } else if let Some(url) = URL_LINE.as_ref().filter(|_| self.has_nfs) {
                source = url.replace_all(&source, own::URL_OR_NFS).into_owned();
            }
        }
        self.seen.insert(text.at(1));
        self.open.push(Open {
            name: name.to_owned(),
            text,
        });
        let tera = cheetah::translate(&source, self);
        self.open.pop();
        let tera = tera.map_err(|fault| Untranslatable {
            place: text.at(fault.line),
            problem: fault.problem,
        })?;
        self.words.extend(words_of(&text.text));
        self.warn_of_urls(name, &text.text, text);
        Ok(tera)
    }

    fn warn_of_urls(&mut self, name: &str, text: &str, file: &Text) {
        for (_, line) in text
            .lines()
            .zip(1..)
            .filter(|(it, _)| !it.trim_start().starts_with("# ") && has_url(it))
        {
            self.import.report.check(&file.at(line), name, URL_NOTE);
        }
    }

    /// The line that calls a snippet.
    fn caller(&self, name: &str) -> SourcePlace {
        let Some(Open { text, .. }) = self.open.last() else {
            return self.source.place.clone();
        };
        let calls_it = |line: &str| line.contains("SNIPPET") && line.contains(name);
        text.at(text.text.lines().position(calls_it).map_or(1, |it| it + 1))
    }

    /// The objects of a kind that have their own version of a snippet, each with the name of that version.
    fn overrides(&self, kind: &str, name: &str) -> Vec<(&'a str, &'a str)> {
        let folder = format!("per_{kind}/{name}/");
        let all = self
            .source
            .snippets
            .range(folder.clone()..)
            .map_while(|(path, _)| Some((path.strip_prefix(&folder)?, path.as_str())));
        all.filter(|(object, _)| !object.contains('/')).collect()
    }

    fn make_snippet(&mut self, name: &str) -> Result<String, String> {
        let place = self.caller(name);
        let mut tera = String::new();
        for kind in ["system", "profile", "distro"] {
            let overrides = self.overrides(kind, name);
            let Some(variable) = overrides
                .first()
                .and_then(|_| self.variable(&format!("{kind}_name")))
            else {
                continue;
            };
            let cases = overrides
                .iter()
                .map(|(it, path)| Ok(((*it).to_owned(), self.snippet(path)?)))
                .collect::<Result<Vec<_>, String>>()?;
            let _ = write!(
                tera,
                "{{% {} {}",
                if tera.is_empty() { "if" } else { "elif" },
                choice(&variable.expression, &cases)
            );
        }
        let usual = self.usual(name, &place, !tera.is_empty())?;
        let tera = if tera.is_empty() {
            usual
        } else {
            format!("{tera}{{% else %}}{usual}{{% endif %}}")
        };
        self.add(&template_name("snippets", name), tera, &place)
            .ok_or_else(|| format!("a cluster would refuse the snippet `{name}`"))
    }

    /// Names a word that looks like a variable, where the text that is being translated first has it.
    fn note_unknown(&mut self, name: &str) {
        let Some(open) = self.open.last() else { return };
        // Capitals are for the shell, and Cobbler's own snippets ask for much that no site has.
        if own::is_dispensable(&open.name) || !name.contains(char::is_lowercase) {
            return;
        }
        let has_it = |line: &str| line.contains('$') && words_of(line).any(|word| word == name);
        if let Some(before) = open.text.text.lines().position(has_it) {
            let subject = format!("${name} in {}", open.name);
            let said = "No object has this variable. As in Cobbler, it stays as text or has its default, even if you set a param.";
            self.import
                .report
                .check(&open.text.at(before + 1), &subject, said);
        }
    }

    /// A snippet as those get it that have no version of their own.
    fn usual(
        &mut self,
        name: &str,
        place: &SourcePlace,
        has_overrides: bool,
    ) -> Result<String, String> {
        if let Some((tera, note)) = own::replacement(name) {
            if name == "network_config" {
                self.used.insert("hostname".to_owned());
            }
            self.import.report.differs(place, name, note);
            return Ok(tera);
        }
        match self
            .source
            .snippets
            .get(name)
            .map(|it| self.translate(name, it))
        {
            // An include cannot hand a variable back.
            Some(Ok(tera)) if tera.contains("{% set global_") && !own::is_dispensable(name) => {
                Err(format!(
                    "the snippet `{name}` has `#set global`, and its name is computed or it has overrides"
                ))
            }
            Some(Ok(tera)) => Ok(tera),
            _ if own::is_dispensable(name) => {
                let said = "This snippet of Cobbler is missing or cannot be translated. It is replaced by a comment.";
                self.import.report.left_out(place, name, said);
                Ok(own::comment(name))
            }
            Some(Err(Untranslatable { place, problem })) => Err(format!("{place}: {problem}")),
            None => {
                if !has_overrides {
                    let said =
                        "The snippet is missing. As in Cobbler, a comment stands in its place.";
                    self.import.report.check(place, name, said);
                }
                Ok(format!("{MISSING}{{{{ {} }}}}\n", json!(name)))
            }
        }
    }
}

pub const URL_NOTE: &str = "This has a URL of the Cobbler server, which Muster does not take over. Change it before you shut Cobbler down.";
const MISSING: &str = "# Error: no snippet data for ";

impl Surroundings for Texts<'_, '_> {
    fn variable(&mut self, name: &str) -> Option<Variable> {
        if ["name", "system_name"].contains(&name) && !self.used.contains(name) {
            return Some(Variable {
                expression: "machine.name".to_owned(),
                kind: CheetahType::Text,
                is_everywhere: true,
            });
        }
        let Some(VariableUse { kind, systems }) = self.known.get(name).copied() else {
            self.note_unknown(name);
            return None;
        };
        self.used.insert(name.to_owned());
        let param = self.import.site.param_name(name);
        let is_word = param.starts_with(|c: char| c.is_ascii_alphabetic())
            && words_of(&param).next() == Some(&param);
        let expression = if is_word {
            format!("params.{param}")
        } else {
            format!("params[{}]", json!(param))
        };
        Some(Variable {
            expression,
            kind,
            is_everywhere: systems > 0 && systems == self.systems,
        })
    }

    fn kind_of_field(&self, key: &str) -> CheetahType {
        self.fields
            .get(key)
            .copied()
            .unwrap_or(CheetahType::Unknown)
    }

    fn snippet(&mut self, name: &str) -> Result<String, String> {
        if self.open.iter().skip(1).any(|it| it.name == name) || self.open.len() > DEPTH_MAX {
            return Err(format!(
                "the snippet `{name}` calls itself, or snippets are nested more than {DEPTH_MAX} deep"
            ));
        }
        let made = self
            .snippets
            .get(name)
            .cloned()
            .unwrap_or_else(|| self.make_snippet(name));
        self.snippets.insert(name.to_owned(), made.clone());
        made
    }

    fn snippet_source(&mut self, name: &str) -> Option<String> {
        let has_overrides = ["system", "profile", "distro"]
            .iter()
            .any(|kind| !self.overrides(kind, name).is_empty());
        let is_shipped = own::replacement(name).is_some() || own::is_dispensable(name);
        let text = self
            .source
            .snippets
            .get(name)
            .filter(|_| !has_overrides && !is_shipped)?;
        self.words.extend(words_of(&text.text));
        self.seen.insert(text.at(1));
        self.warn_of_urls(name, &text.text, text);
        Some(marked(&text.text))
    }

    fn computed_snippet(&mut self, prefix: &str, expression: &str) -> Result<String, String> {
        let mut cases = Vec::new();
        for name in self.source.snippets.keys().filter(|it| {
            it.starts_with(prefix) && (!it.starts_with("per_") || prefix.starts_with("per_"))
        }) {
            // Without a prefix it may be any snippet, so one that cannot be translated fails only those who take it.
            let tera = match self.snippet(name) {
                Err(problem) if prefix.is_empty() => {
                    let said = format!(
                        "It cannot be translated: {problem}. A machine for which a template computes this name cannot be installed."
                    );
                    self.import.report.left_out(&self.caller(""), name, said);
                    format!(
                        "{{{{ throw(message={}) }}}}",
                        json!(format!("the snippet {name} is not translated"))
                    )
                }
                made => made?,
            };
            cases.push((name.clone(), tera));
        }
        Ok(format!(
            "{{% if {}{{% else %}}{MISSING}{{{{ {expression} }}}}\n{{% endif %}}",
            choice(expression, &cases)
        ))
    }

    fn is_global(&self, name: &str) -> bool {
        self.globals.contains(name)
    }

    fn secret(&mut self, value: &str) -> String {
        let known = self.secrets.iter().find(|(_, secret)| *secret == value);
        let known = known.map(|(name, _)| name.clone());
        let name =
            known.unwrap_or_else(|| format!("{}_{}", self.secret_prefix, self.secrets.len() + 1));
        self.import.site.make_secure(&name);
        self.secrets.insert(name.clone(), value.into());
        format!("params.{name}")
    }
}

/// What finds the values of an object's secrets in a text, the longest first. None if it has none.
fn secrets_pattern(variables: &Variables) -> Option<Regex> {
    let mut secrets = Vec::new();
    for (name, value) in variables {
        if is_secret(name, value) {
            secrets.push(regex::escape(&blend::text(value)));
        }
    }
    if secrets.is_empty() {
        return None;
    }
    secrets.sort_by_key(|it| std::cmp::Reverse(it.len()));
    Regex::new(&secrets.join("|")).ok()
}

/// A branch after its `{% if`. The cases are not nested, so there can be many.
fn choice(expression: &str, cases: &[(String, String)]) -> String {
    let names = Value::from_iter(cases.iter().map(|(name, _)| name.as_str()));
    match cases {
        [(name, tera)] => format!("({expression}) == {} %}}{tera}", json!(name)),
        _ => cases.iter().fold(
            format!("({expression}) in {names} %}}"),
            |all, (name, tera)| {
                format!(
                    "{all}{{% if ({expression}) == {} %}}{tera}{{% endif %}}",
                    json!(name)
                )
            },
        ),
    }
}

/// Marks where a preseed's `late_command` begins, so that the report to Muster can go there.
fn marked(text: &str) -> String {
    LATE_COMMAND.as_ref().map_or_else(
        || text.to_owned(),
        |it| {
            it.replace_all(text, format!("$0 {}", own::LATE_MARK))
                .into_owned()
        },
    )
}

fn template_name(folder: &str, name: &str) -> String {
    format!(
        "cobbler/{folder}/{}",
        Vec::from_iter(name.split('/').map(plain_name)).join("/")
    )
}

pub fn has_url(text: &str) -> bool {
    text.contains("/cblr/")
        || text
            .split_whitespace()
            .any(|it| it.contains("://") && it.contains("/cobbler/"))
}

/// All that could be the name of a variable or a key.
pub fn words_of(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_')
        .filter(|it| !it.is_empty())
}

fn common(kind: CheetahType, value: &Value) -> CheetahType {
    if kind == kind_of(value) {
        kind
    } else {
        CheetahType::Unknown
    }
}

fn kind_of(value: &Value) -> CheetahType {
    match value {
        Value::String(_) => CheetahType::Text,
        Value::Number(_) => CheetahType::Number,
        Value::Bool(_) => CheetahType::Bool,
        Value::Array(_) => CheetahType::List,
        Value::Object(_) => CheetahType::Map,
        Value::Null => CheetahType::Unknown,
    }
}
