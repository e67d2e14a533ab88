//! What the texts in an object may name. References are declared; these names are found by reading.

use serde_json::Value;

use crate::{Object, Template};

/// The texts of an object that are rendered.
pub(super) fn rendered(object: &Object) -> Vec<&str> {
    match object {
        Object::Template(it) => vec![&it.contents],
        Object::Bootenv(it) => vec![&it.kernel_args],
        Object::Task(it) => vec![&it.script],
        Object::Machine(it) => it.options.values().map(String::as_str).collect(),
        Object::Subnet(it) => it.options.values().map(String::as_str).collect(),
        Object::Subnet6(subnet) => subnet.options.values().map(String::as_str).collect(),
        Object::Reservation(it) => {
            let classes = it.classes.iter().flat_map(|class| class.options.values());
            let values = it.options.values().chain(classes);
            values.map(String::as_str).collect()
        }
        Object::Settings(it) => {
            let classes = it.dhcp.classes.iter().flat_map(|it| it.options.values());
            it.dhcp
                .options
                .values()
                .chain(classes)
                .map(String::as_str)
                .collect()
        }
        _ => Vec::new(),
    }
}

/// The texts in the values of its params.
fn values(object: &Object) -> Vec<&str> {
    texts_in(match object {
        Object::Param(it) => it.default.iter().collect(),
        _ => Vec::from_iter(object.params().into_iter().flat_map(|it| it.plain.values())),
    })
}

/// The texts in these values, also inside lists and maps.
pub(super) fn texts_in(mut open: Vec<&Value>) -> Vec<&str> {
    let mut texts = Vec::new();
    while let Some(value) = open.pop() {
        match value {
            Value::String(text) => texts.push(text.as_str()),
            Value::Array(items) => open.extend(items),
            Value::Object(fields) => open.extend(fields.values()),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
    texts
}

/// What may name a template: quoted strings in what is rendered, and values of params, which can be hooks.
pub(super) fn template_names(object: &Object) -> Vec<&str> {
    let quoted = rendered(object).into_iter().flat_map(Template::quoted);
    quoted.chain(values(object)).collect()
}

/// Whether the path of an artifact stands anywhere in its texts, for example in a URL.
pub(super) fn mentions(object: &Object, path: &str) -> bool {
    let mut all = rendered(object).into_iter().chain(values(object));
    all.any(|text| text.contains(path))
}

/// The names that it gives to `render` as expressions, and not as quoted strings.
pub(super) fn computed_names(object: &Object) -> impl Iterator<Item = &str> {
    let rests = rendered(object)
        .into_iter()
        .flat_map(|text| text.split("render").skip(1));
    let names = rests.filter_map(|rest| {
        let arguments = rest.trim_start().strip_prefix('(')?;
        let arguments = arguments.split_once(')').map_or(arguments, |(it, _)| it);
        let name = ["template", "="]
            .into_iter()
            .try_fold(arguments, |rest, word| rest.trim_start().strip_prefix(word));
        // Other arguments may stand before the name.
        match name {
            Some(name) => Some(name.trim()),
            None => arguments.contains('=').then_some(arguments),
        }
    });
    names.filter(|name| !is_quoted(name))
}

/// Whether an expression is the value of one param, as that of a hook is.
pub(super) fn is_param(expression: &str) -> bool {
    let is_word = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    let indexed = || expression.strip_prefix("params[")?.strip_suffix(']');
    expression.strip_prefix("params.").is_some_and(is_word) || indexed().is_some_and(is_quoted)
}

fn is_quoted(expression: &str) -> bool {
    Template::QUOTES.into_iter().any(|quote| {
        let inner = expression
            .strip_prefix(quote)
            .and_then(|it| it.strip_suffix(quote));
        inner.is_some_and(|it| !it.contains([quote, '\\']))
    })
}
