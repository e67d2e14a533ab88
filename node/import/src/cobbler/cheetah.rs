//! Translates Cobbler's Cheetah templates to Tera templates that render the same bytes.
//!
//! `syntax` cuts a template into pieces, and `python` parses their expressions. `flow` walks the pieces, `scope` and
//! `calls` translate the expressions, and `text` writes the result.

mod calls;
mod directives;
mod flow;
mod python;
mod scope;
mod syntax;
#[cfg(test)]
mod tests;
mod text;
mod values;

/// Why a template cannot be translated.
#[derive(Debug)]
pub struct CheetahFault {
    pub line: usize,
    pub problem: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CheetahType {
    Text,
    Number,
    Bool,
    List,
    Map,
    Unknown,
}

/// A variable that Cobbler gives to templates.
pub struct Variable {
    /// In Tera, such as `params.tree`.
    pub expression: String,
    pub kind: CheetahType,
    /// Every system has it.
    pub is_everywhere: bool,
}

/// What a template sees of its site.
pub trait Surroundings {
    /// `None` if no object of the site has it. Asking marks the variable as used.
    fn variable(&mut self, name: &str) -> Option<Variable>;
    /// The kind of a key inside maps, such as `static` of an interface.
    fn kind_of_field(&self, key: &str) -> CheetahType;
    /// The Tera that stands for `$SNIPPET('name')`.
    fn snippet(&mut self, name: &str) -> Result<String, String>;
    /// The Cheetah text of a snippet of the site that has no overrides.
    fn snippet_source(&mut self, name: &str) -> Option<String>;
    /// The Tera for a snippet whose name starts with `prefix` and is the value of `expression`.
    fn computed_snippet(&mut self, prefix: &str, expression: &str) -> Result<String, String>;
    /// Whether some template has `#set global name`.
    fn is_global(&self, name: &str) -> bool;
    /// The Tera expression for a password or hash that stands in the template.
    fn secret(&mut self, value: &str) -> String;
}

/// The Tera template for a Cheetah template or snippet.
pub fn translate(source: &str, around: &mut dyn Surroundings) -> Result<String, CheetahFault> {
    flow::translate(&syntax::parse(source)?, around)
}

/// The names after `#set global`, also in a template that cannot be translated.
pub fn globals_in(source: &str) -> Vec<String> {
    let mut names = Vec::new();
    for (before, _) in source.match_indices("#set") {
        let Some(rest) = source[before + 4..].trim_start().strip_prefix("global") else {
            continue;
        };
        let name = python::word(rest.trim_start().trim_start_matches('$'));
        if rest.starts_with([' ', '\t']) && !name.is_empty() {
            names.push(name.to_owned());
        }
    }
    names.sort();
    names.dedup();
    names
}

/// A Tera template that renders as `text`, and has no secret in it.
pub fn frozen(text: &str, around: &mut dyn Surroundings) -> String {
    text::write(&text::without_secrets(text, around))
}
