//! The template engine, with the functions and filters that Muster adds to it.

use std::cell::{Cell, RefCell};
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use muster_input::read;
use serde_json::Value;
use tera::{Kwargs, State, TeraResult};

use super::context::{PARAMS, PUBLIC_PARAMS};
use super::inspection::Inspector;
use super::variables::Variables;
use super::{OUTPUT_MAX, Problem, RANGE_MAX, SharedSet, What, artifacts};
use crate::answers::AnswerFormat;

/// How deeply calls of `render` may be nested. A hook that names itself ends here.
const DEPTH_MAX: u8 = 5;

/// The longest input of `from_yaml`, in bytes. [`read::SMALL_ROOM`] bounds what its aliases expand to.
const YAML_MAX: usize = 1 << 20;

/// A rendering that is running. Functions of the engine get no data of ours, so they find it through their thread.
struct RunningRendering {
    templates: SharedSet,
    context: tera::Context,
    /// The list for `artifact`, if the rendering has asked for it.
    artifacts: Option<Value>,
    /// What is left of [`RANGE_MAX`].
    range_left: Cell<u64>,
    /// How many calls of `render` are open.
    depth: Cell<u8>,
    /// Set if the rendered texts are parsed.
    inspector: RefCell<Option<Inspector>>,
}

thread_local! {
    static RUNNING: RefCell<Option<Rc<RunningRendering>>> = const { RefCell::new(None) };
}

fn running() -> TeraResult<Rc<RunningRendering>> {
    RUNNING
        .with_borrow(Clone::clone)
        .ok_or_else(|| tera::Error::message("nothing is being rendered"))
}

/// Renders in this process, without limits for time and memory.
pub(super) fn render_here(
    templates: &SharedSet,
    variables: Variables,
    what: &What,
) -> Result<String, Problem> {
    let running = Rc::new(RunningRendering {
        templates: Arc::clone(templates),
        inspector: RefCell::new(
            matches!(what, What::Inspect(_)).then(|| Inspector::new(&variables.context)),
        ),
        context: variables.context,
        artifacts: variables.artifacts,
        range_left: Cell::new(RANGE_MAX),
        depth: Cell::new(0),
    });
    RUNNING.set(Some(Rc::clone(&running)));
    let text = match what {
        What::Named(name) => running.render_as(name, None),
        What::Inspect(name) => running.inspect(name),
        _ => running.render(what),
    };
    RUNNING.set(None);
    text
}

impl RunningRendering {
    /// Renders a template in this format, or else in the one that it declares.
    fn render_as(&self, name: &str, format: Option<&str>) -> Result<String, Problem> {
        let mut text = self.render(&What::Named(name.to_owned()))?;
        // Within another file, the byte-order mark of a hook would become part of its first word.
        if self.depth.get() > 0 && text.starts_with('\u{feff}') {
            text.remove(0);
        }
        let format = format
            .or(self.templates.format_of(name))
            .map(AnswerFormat::named);
        if let Some(inspector) = self.inspector.borrow_mut().as_mut() {
            let faults = match &format {
                Some(Ok(format)) => format.check(&text),
                Some(Err(unknown)) => vec![unknown.clone()],
                None => Vec::new(),
            };
            inspector.note(name, &text, faults);
        }
        let merged = format.and_then(|format| format.ok()?.merged(&text));
        match merged {
            Some(merged) if merged.len() > OUTPUT_MAX => Err(too_long()),
            merged => Ok(merged.unwrap_or(text)),
        }
    }

    /// Whether a template gives another text, or none, without the secure params.
    fn uses_secrets(&self, name: &str) -> TeraResult<bool> {
        // Neither rendering has this variable, so a template that asks about itself comes to an end.
        let mut with = self.context.clone();
        let Some(public) = with.remove(PUBLIC_PARAMS) else {
            return Ok(false);
        };
        let mut without = with.clone();
        without.insert_value(PARAMS, public);
        match [with, without].map(|context| self.render_aside(name, context)) {
            texts if texts.iter().any(artifacts::is_wanted_by) => {
                Err(tera::Error::message(artifacts::WANTED))
            }
            [Ok(with), Ok(without)] => Ok(with != without),
            _ => Ok(true),
        }
    }

    /// Renders a template with other variables. Nobody gets the text, so it is not inspected.
    fn render_aside(&self, name: &str, context: tera::Context) -> Result<String, Problem> {
        let aside = Rc::new(Self {
            templates: Arc::clone(&self.templates),
            context,
            artifacts: self.artifacts.clone(),
            range_left: self.range_left.clone(),
            depth: self.depth.clone(),
            inspector: RefCell::new(None),
        });
        let outer = RUNNING.replace(Some(Rc::clone(&aside)));
        let text = aside.render(&What::Named(name.to_owned()));
        RUNNING.set(outer);
        text
    }

    fn inspect(&self, name: &str) -> Result<String, Problem> {
        let text = self.render_as(name, None)?;
        let inspection = self
            .inspector
            .take()
            .map(|inspector| inspector.conclude(&text));
        serde_json::to_string(&inspection).map_err(|error| Problem::message(error.to_string()))
    }

    fn render(&self, what: &What) -> Result<String, Problem> {
        let mut output = Limited(Vec::new());
        // People wrote the text. If the engine panics on it, only this answer may fail.
        let result = catch_unwind(AssertUnwindSafe(|| match what {
            What::Named(name) | What::Trial(name) | What::Inspect(name) => {
                self.templates.render(name, &self.context, &mut output)
            }
            What::Text(text) => self.templates.render_text(text, &self.context, &mut output),
            What::Check(text) => self.templates.check_text_here(text),
            What::Problems => self.templates.write_problems(&mut output),
            What::Refusal(why) => Err(Problem {
                quotes_nothing: true,
                ..Problem::message(why)
            }),
        }))
        .unwrap_or_else(|_| Err(Problem::message("the template engine crashed")));
        match result {
            Ok(()) if matches!(what, What::Trial(_)) => Ok(String::new()),
            Ok(()) => String::from_utf8(output.0)
                .map_err(|_| Problem::message("the rendered text is not UTF-8")),
            Err(_) if output.0.len() > OUTPUT_MAX => Err(too_long()),
            Err(problem) => Err(problem),
        }
    }
}

fn too_long() -> Problem {
    Problem::message(format!(
        "the rendered text is longer than {OUTPUT_MAX} bytes"
    ))
}

/// Accepts one byte more than allowed, and then fails.
struct Limited(Vec<u8>);

impl Write for Limited {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let room = (OUTPUT_MAX + 1).saturating_sub(self.0.len());
        let taken = bytes.get(..room.min(bytes.len())).unwrap_or_default();
        self.0.extend_from_slice(taken);
        if taken.len() < bytes.len() {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        Ok(taken.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The functions and filters of templates: those of Tera, with a limit for `range`, and ours.
pub(super) fn engine() -> tera::Tera {
    let mut tera = tera::Tera::new();
    tera.autoescape_on(Vec::<String>::new());
    tera.register_function("range", range);
    tera.register_filter("json", json);
    tera.register_filter("from_yaml", from_yaml);
    tera.register_filter("shell", shell);
    tera.register_filter("base64", base64);
    tera.register_filter("netmask", netmask);
    tera.register_function("render", render);
    tera.register_function("has_template", has_template);
    tera.register_function("artifact", artifact);
    tera
}

fn range(arguments: Kwargs, _: &State<'_>) -> TeraResult<Vec<i64>> {
    let start = arguments.get::<i64>("start")?.unwrap_or_default();
    let end = arguments.must_get::<i64>("end")?;
    let step = arguments.get::<i64>("step_by")?.unwrap_or(1);
    let span = if step > 0 {
        end.checked_sub(start)
    } else {
        start.checked_sub(end)
    };
    let (Some(span), Some(step_size @ 1..)) = (span, step.checked_abs()) else {
        return Err(tera::Error::message(
            "`range` cannot count with these arguments",
        ));
    };
    let count = u64::try_from(span)
        .unwrap_or(0)
        .div_ceil(step_size.unsigned_abs());
    let running = running()?;
    let left = running.range_left.get();
    if count > left {
        return Err(tera::Error::message(format!(
            "all `range` calls of a rendering together may return at most {RANGE_MAX} numbers"
        )));
    }
    running.range_left.set(left - count);
    let number = |index: u64| {
        i64::try_from(index)
            .ok()?
            .checked_mul(step)?
            .checked_add(start)
    };
    Ok((0..count).map_while(number).collect())
}

fn json(value: tera::Value, _: Kwargs, _: &State<'_>) -> TeraResult<String> {
    serde_json::to_string(&value)
        .map_err(|error| tera::Error::chain("the value cannot be written as JSON", error))
}

/// The value of a YAML or JSON document. With `all`, the list of all documents that are not empty.
fn from_yaml(text: &str, arguments: Kwargs, _: &State<'_>) -> TeraResult<tera::Value> {
    let wants_all = arguments.get::<bool>("all")?.unwrap_or_default();
    let documents = yaml_documents(text)?;
    match documents.as_slice() {
        _ if wants_all => tera::Value::try_from_serializable(&documents),
        [] => Ok(tera::Value::none()),
        [document] => tera::Value::try_from_serializable(document),
        _ => Err(tera::Error::message(
            "the text has several YAML documents; use `from_yaml(all=true)`",
        )),
    }
}

fn yaml_documents(text: &str) -> TeraResult<Vec<Value>> {
    if text.len() > YAML_MAX {
        let problem = format!("`from_yaml` takes at most {YAML_MAX} bytes");
        return Err(tera::Error::message(problem));
    }
    // The parser's message can quote the text, which is often a secret.
    read::stored_values(text).map_err(|faults| {
        let line = faults.first().map_or(1, |fault| fault.line);
        tera::Error::message(format!(
            "the input of `from_yaml` is invalid or too complex at line {line}"
        ))
    })
}

/// What a filter says of an input that does not exist.
pub(super) const NOT_DEFINED: &str = "the value is not defined";

/// What `shell` says of an input that has parts.
pub(super) const NOT_ONE_WORD: &str =
    "`shell` takes no list or map; use `join(sep=\" \")` or `json` first";

/// The value as one word of a POSIX shell.
fn shell(value: tera::Value, _: Kwargs, _: &State<'_>) -> TeraResult<String> {
    if value.is_undefined() {
        return Err(tera::Error::message(NOT_DEFINED));
    }
    if value.is_array() || value.is_map() {
        return Err(tera::Error::message(NOT_ONE_WORD));
    }
    Ok(format!("'{}'", value.to_string().replace('\'', r"'\''")))
}

fn base64(text: &str, _: Kwargs, _: &State<'_>) -> String {
    BASE64_STANDARD.encode(text)
}

fn netmask(text: &str, _: Kwargs, _: &State<'_>) -> TeraResult<String> {
    let network = text.parse::<ipnet::IpNet>().map_err(|_| {
        tera::Error::message("`netmask` needs an address with a prefix length, as in 192.0.2.5/24")
    })?;
    Ok(network.netmask().to_string())
}

/// Renders a template whose name is a value. `include` takes only fixed names.
fn render(arguments: Kwargs, _: &State<'_>) -> TeraResult<String> {
    let name = arguments.must_get::<String>("template")?;
    let format = arguments.get::<&str>("format")?;
    let fallback = arguments.get::<String>("fallback")?;
    let running = running()?;
    let depth = running.depth.get();
    if depth == DEPTH_MAX {
        let problem = format!("calls of `render` may be nested at most {DEPTH_MAX} deep");
        return Err(tera::Error::message(problem));
    }
    running.depth.set(depth + 1);
    let text = running.render_as(&name, format);
    running.depth.set(depth);
    match fallback {
        // A template that asks for the artifacts has not failed: it is rendered again with them.
        Some(fallback) if !artifacts::is_wanted_by(&text) => Ok(text.unwrap_or(fallback)),
        _ => text.map_err(tera::Error::message),
    }
}

/// Whether a template exists. With `with_secrets`, its text must also depend on a secure param.
fn has_template(arguments: Kwargs, _: &State<'_>) -> TeraResult<bool> {
    let name = arguments.must_get::<&str>("name")?;
    let with_secrets = arguments.get::<bool>("with_secrets")?.unwrap_or_default();
    let running = running()?;
    Ok(running.templates.has(name) && (!with_secrets || running.uses_secrets(name)?))
}

/// The URL, digest and size of an artifact. With `optional`, none if it does not exist.
fn artifact(arguments: Kwargs, _: &State<'_>) -> TeraResult<tera::Value> {
    let path = arguments.must_get::<&str>("path")?;
    let is_optional = arguments.get::<bool>("optional")?.unwrap_or_default();
    let running = running()?;
    let Some(list) = &running.artifacts else {
        return Err(tera::Error::message(artifacts::WANTED));
    };
    match artifacts::find(list, path) {
        Some(found) => tera::Value::try_from_serializable(&found),
        None if is_optional => Ok(tera::Value::none()),
        None => Err(tera::Error::message(format!(
            "artifact `{path}` does not exist; run `muster artifacts upload FILE --path {path}`"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_with(filter: &str, text: &str) -> Result<String, String> {
        let mut context = tera::Context::new();
        context.insert("text", text);
        let template = format!("{{{{ text | {filter} | json }}}}");
        let rendered = engine().render_str(&template, &context, false);
        rendered.map_err(|error| error.to_string())
    }

    #[test]
    fn shell_takes_a_list_or_a_map_only_as_a_text() {
        for text in ["[hunter2]", "{a: hunter2}", "[]"] {
            let problem = read_with("from_yaml | shell", text).unwrap_err();
            assert!(problem.contains("`json` first"), "{problem}");
            assert!(!problem.contains("hunter2"), "{problem}");
        }
        for (filter, text, expected) in [
            ("from_yaml | join(sep=' ') | shell", "[a, b]", r#""'a b'""#),
            ("from_yaml | json | shell", "[1]", r#""'[1]'""#),
            ("from_yaml | shell", "1", r#""'1'""#),
        ] {
            assert_eq!(read_with(filter, text), Ok(expected.to_owned()), "{filter}");
        }
    }

    #[test]
    fn from_yaml_reads_one_document_or_all() {
        for (filter, text, expected) in [
            ("from_yaml", "a: [0o10, no]", r#"{"a":[8,"no"]}"#),
            ("from_yaml", "# nothing", "null"),
            (
                "from_yaml(all=true)",
                "a: 1\n---\n---\nb: 2\n",
                r#"[{"a":1},{"b":2}]"#,
            ),
        ] {
            assert_eq!(read_with(filter, text), Ok(expected.to_owned()), "{text}");
        }
    }

    #[test]
    fn from_yaml_refuses_without_quoting_its_input() {
        let mut aliases = vec!["a0: &a0 hunter2".to_owned()];
        aliases
            .extend((1..24).map(|level| format!("a{level}: &a{level} [*a{0}, *a{0}]", level - 1)));
        for (text, expected) in [
            ("hunter2: 1\nhunter2: 2".to_owned(), "at line 2"),
            ("a: hunter2\n---\nb: 2".to_owned(), "all=true"),
            ("a".repeat(YAML_MAX + 1), "at most"),
            (aliases.join("\n"), "too complex"),
        ] {
            let problem = read_with("from_yaml", &text).err().unwrap_or_default();
            assert!(problem.contains(expected), "{expected}: {problem}");
            assert!(!problem.contains("hunter2"), "{problem}");
        }
    }
}
