//! Finds the code in the text of a template, without compiling it.

use muster_storage::model::Template;

/// One `{{ … }}` or `{% … %}`.
#[derive(Clone, Copy, Debug)]
pub struct Tag<'a> {
    /// Where it begins in the text, in bytes.
    pub start: usize,
    /// All of it, with its braces.
    pub text: &'a str,
}

impl<'a> Tag<'a> {
    /// The first word of a `{% … %}`.
    pub fn word(&self) -> Option<&'a str> {
        let inside = self.text.strip_prefix("{%")?;
        let inside = inside.trim_start_matches('-').trim_start();
        inside.split(|c| !is_in_word(c)).next()
    }

    /// Where the text goes on after it.
    pub fn end(&self) -> usize {
        self.start + self.text.len()
    }
}

/// Whether a character can be part of the name of a variable.
pub fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// The tags of a text, without those in comments and in `raw` blocks.
pub fn tags(text: &str) -> Vec<Tag<'_>> {
    let mut found = Vec::new();
    let mut raw = false;
    let mut rest = text;
    while let Some(before) = rest.find('{') {
        let (_, from) = rest.split_at(before);
        let (length, is_code) = match from.as_bytes().get(1) {
            Some(b'%') => (end_of(from, "%}"), true),
            Some(b'{') if !raw => (end_of(from, "}}"), true),
            Some(b'#') if !raw => (from.find("#}").map_or(from.len(), |end| end + 2), false),
            _ => (1, false),
        };
        let (own, after) = from.split_at(length);
        let tag = Tag {
            start: text.len() - from.len(),
            text: own,
        };
        match tag.word() {
            Some("raw") => raw = true,
            Some("endraw") => raw = false,
            _ if is_code && !raw => found.push(tag),
            _ => {}
        }
        rest = after;
    }
    found
}

/// The names in `ROOT.NAME` and `ROOT["NAME"]`.
pub fn fields_of<'a>(root: &'static str, text: &'a str) -> impl Iterator<Item = &'a str> {
    text.split(root).skip(1).filter_map(first_field)
}

/// The name in a text that begins with `.NAME` or `["NAME"]`.
pub fn first_field(text: &str) -> Option<&str> {
    let name = match text.strip_prefix('.') {
        Some(rest) => rest.split(|c| !is_in_word(c)).next(),
        None => {
            let quoted = text.strip_prefix('[')?.trim_start();
            quoted
                .strip_prefix(Template::QUOTES)?
                .split(Template::QUOTES)
                .next()
        }
    };
    name.filter(|it| !it.is_empty())
}

/// Whether the code of a text uses a variable as a whole, or computes the name of a field of it.
pub fn takes_any_field(root: &str, text: &str) -> bool {
    tags(text).iter().any(|tag| {
        let code = String::from_iter(outside_quotes(tag.text).map(|(_, c)| c)).replace("...", " ");
        code.match_indices(root).any(|(start, _)| {
            let (before, after) = (&code[..start], &code[start + root.len()..]);
            let is_root =
                !before.ends_with(|c| is_in_word(c) || c == '.') && !after.starts_with(is_in_word);
            is_root && !after.starts_with("[]") && first_field(after).is_none()
        })
    })
}

/// Where a tag ends. An end mark within quotes does not count.
fn end_of(tag: &str, close: &str) -> usize {
    let mut places = outside_quotes(tag).skip(2).map(|(index, _)| index);
    let end = places.find(|index| tag[*index..].starts_with(close));
    end.map_or(tag.len(), |index| index + close.len())
}

/// The characters of a tag that are no part of a string, each with its place.
fn outside_quotes(tag: &str) -> impl Iterator<Item = (usize, char)> {
    let mut quote = None;
    let mut escaped = false;
    tag.char_indices().filter(move |&(_, c)| {
        match quote {
            Some(_) if escaped => escaped = false,
            Some(_) if c == '\\' => escaped = true,
            Some(open) if open == c => quote = None,
            Some(_) => {}
            None if Template::QUOTES.contains(&c) => quote = Some(c),
            None => return true,
        }
        false
    })
}
