//! Reads YAML 1.2 with line numbers, and with the text that was typed for each value.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{HashMap, HashSet};

use saphyr_parser::{Event, Parser, ScalarStyle, ScanError, StrInput, Tag};
use serde_json::{Number, Value};

use super::node::each_once;
use super::room::{MAP_BYTES, Room, VALUE_BYTES};
use super::{Content, DEPTH_MAX, Fault, Field, Node};

/// Advice for a document that has a field twice.
const OUTER: &str = "is a `---` missing before a new object?";

/// Spaces that word processors insert. YAML treats them as letters.
const SPACES: [char; 3] = ['\u{a0}', '\u{202f}', '\u{3000}'];

/// Reading a file stops after this many documents with errors.
const FAULTS_MAX: usize = 20;

/// How many bytes of memory all aliases of a file may expand to. A large file may have a value for each of its bytes.
const REPEATED_MAX: usize = 256 << 20;

/// What can separate two tokens within brackets.
const MARKS: &[u8] = b",:?[]{}&*!\"'\n";

/// Reads all documents. If the text is meant as JSON, a name without a value is an error, and so is a quote
/// within an unquoted value: then the other quote is missing.
pub(super) fn documents(text: &str, is_json: bool, room: &Room) -> (Vec<Node>, Vec<Fault>) {
    // Otherwise old line ends would be part of the values.
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    // The parser keeps all tokens between two brackets before it gives the first.
    let marks = text.bytes().filter(|octet| MARKS.contains(octet)).count();
    if let Err(problem) = room.clone().take(marks * VALUE_BYTES) {
        return (Vec::new(), vec![Fault::new(1, problem)]);
    }
    let left = room.left.get();
    let (found, faults) = read(&text, is_json, room);
    let whole = || {
        surrogates::read(&text, |text| {
            room.left.set(left);
            read(text, is_json, room)
        })
    };
    match faults.is_empty() {
        true => (found, faults),
        false => whole().map_or((found, faults), |found| (found, Vec::new())),
    }
}

fn read(text: &str, is_json: bool, room: &Room) -> (Vec<Node>, Vec<Fault>) {
    let repeated = Room::new(REPEATED_MAX.max(text.len() * VALUE_BYTES));
    let (mut found, mut faults) = (Vec::new(), Vec::new());
    let mut rest = Cow::Borrowed(text);
    let mut begins = 0;
    loop {
        let mut reader = Reader {
            is_json,
            text: &rest,
            at: 0,
            parser: Parser::new_from_str(&rest),
            named: HashMap::new(),
            room,
            repeated: &repeated,
            ends: OnceCell::new(),
            faults: Vec::new(),
        };
        let all = reader.all(&mut found);
        faults.append(&mut reader.faults);
        let Err(fault) = all else { break };
        let next = next_document(text, fault.line.max(begins + 1));
        let fault = explained(fault, text);
        // An error on the line of a `---` may belong to the document before it or after it.
        if faults.last() != Some(&fault) {
            faults.push(fault);
        }
        let Some((line, text)) = next.filter(|_| faults.len() < FAULTS_MAX) else {
            break;
        };
        begins = line;
        rest = Cow::Owned(text);
    }
    (found, faults)
}

/// Finds the first document that starts on line `from` or later. Returns its line, and the text from there on,
/// after empty lines that keep the line numbers.
fn next_document(text: &str, from: usize) -> Option<(usize, String)> {
    let mut at = 0;
    for (before, line) in text.split_inclusive('\n').enumerate() {
        let begins = line.strip_prefix("---");
        if before + 1 >= from && begins.is_some_and(|rest| rest.starts_with(char::is_whitespace)) {
            return Some((before + 1, "\n".repeat(before) + &text[at..]));
        }
        at += line.len();
    }
    None
}

/// Adds the most common cause to an error of the parser.
fn explained(fault: Fault, text: &str) -> Fault {
    let line_at = |number: usize| text.lines().nth(number.wrapping_sub(1)).unwrap_or_default();
    let line = line_at(fault.line);
    let indent: String = line.chars().take_while(|c| c.is_whitespace()).collect();
    // An invalid value often causes an error on the next line.
    let before = fault.line.saturating_sub(1);
    let (at, advice) = if indent.contains('\t') {
        (fault.line, "this line is indented with a tab; use spaces")
    } else if line.contains(SPACES) {
        (
            fault.line,
            "this line contains a non-breaking space; replace it with a normal one",
        )
    } else if line_at(before).contains(SPACES) {
        (
            before,
            "this line contains a non-breaking space; replace it with a normal one",
        )
    } else if line.starts_with("```") {
        (fault.line, "this line is Markdown, not YAML; remove it")
    } else if line.contains("{{") || line.contains("{%") {
        (fault.line, "put a value with `{{` or `{%` in quotes")
    } else {
        let advice = match fault.problem.as_str() {
            problem if problem.starts_with("mapping values are not allowed") => {
                "put a value that contains `: ` in quotes, and indent all fields of an object equally"
            }
            problem if problem.starts_with("simple key expect") => {
                "a `:` is missing after a field name"
            }
            problem if problem.contains("did not find expected") => {
                "this line does not fit the lines before it; write fields as `name: value`, and indent all \
                 fields of an object equally"
            }
            problem if problem.contains("quoted scalar, found unexpected end") => {
                "a quote is opened here and never closed"
            }
            _ => return fault,
        };
        (fault.line, advice)
    };
    Fault::new(at, format!("{advice} ({})", fault.problem))
}

struct Reader<'a> {
    is_json: bool,
    text: &'a str,
    /// Where the last event starts, in characters.
    at: usize,
    parser: Parser<'a, StrInput<'a>>,
    /// The values that have an anchor.
    named: HashMap<usize, Node>,
    /// What is left for all values, and for those that aliases repeat.
    room: &'a Room,
    repeated: &'a Room,
    /// The positions of the commas and closing braces, in characters.
    ends: OnceCell<Vec<usize>>,
    faults: Vec<Fault>,
}

impl<'a> Reader<'a> {
    fn all(&mut self, found: &mut Vec<Node>) -> Result<(), Fault> {
        loop {
            match self.next()? {
                (Event::StreamEnd, _) => return Ok(()),
                (Event::StreamStart | Event::DocumentStart(_) | Event::DocumentEnd, _) => {}
                (event, line) => found.push(self.node(event, line, 0, OUTER)?),
            }
        }
    }

    fn next(&mut self) -> Result<(Event<'a>, usize), Fault> {
        let broken = |error: ScanError| Fault::new(error.marker().line(), error.info());
        let event = self.parser.next_event().transpose().map_err(broken)?;
        let Some((event, span)) = event else {
            return Ok((Event::StreamEnd, 0));
        };
        self.at = span.start.index();
        Ok((event, span.start.line()))
    }

    /// The problem with a field name, judged by what follows it.
    fn wrong_name(&self, name: &str, style: ScalarStyle, value: &Event<'_>) -> Option<String> {
        let is_plain = style == ScalarStyle::Plain;
        if is_plain && (name.starts_with("//") || name.starts_with("/*")) {
            return Some("comments begin with `#` in YAML".to_owned());
        }
        if is_plain && self.is_json && name.contains('"') {
            return Some(format!("a quote is missing at `{name}`"));
        }
        // In YAML, `{rack:r1}` is a field with the name `rack:r1` and no value.
        let lacks_space = is_plain && name.contains(':');
        let nothing = matches!(value, Event::Scalar(text, ..) if text.is_empty());
        let missing = match lacks_space {
            true => "a space is missing after the `:` in",
            false => "a `:` is missing after",
        };
        ((lacks_space || self.is_json) && nothing && self.is_at_end_of_field())
            .then(|| format!("{missing} `{name}`"))
    }

    fn is_at_end_of_field(&self) -> bool {
        let ends = self.ends.get_or_init(|| {
            let characters = self.text.chars().enumerate();
            let ends = characters.filter(|(_, character)| matches!(character, ',' | '}'));
            ends.map(|(position, _)| position).collect()
        });
        ends.binary_search(&self.at).is_ok()
    }

    fn take_room(&self, bytes: usize, line: usize) -> Result<(), Fault> {
        let taken = self.room.take(bytes);
        taken.map_err(|problem| Fault::new(line, problem))
    }

    /// Reads the value that starts with `event`. `advice` is for a map that has a field twice.
    fn node(
        &mut self,
        event: Event<'a>,
        line: usize,
        depth: usize,
        advice: &str,
    ) -> Result<Node, Fault> {
        if depth > DEPTH_MAX {
            return Err(Fault::new(line, "this is nested too deeply"));
        }
        self.take_room(VALUE_BYTES, line)?;
        let (anchor, content) = match event {
            Event::Alias(anchor) => return self.repeat(anchor, line, depth),
            Event::Scalar(text, ScalarStyle::Plain, ..) if self.is_json && text.contains('"') => {
                let problem = format!("a quote is missing at `{text}`");
                return Err(Fault::new(line, problem));
            }
            Event::Scalar(text, style, anchor, tag) => {
                (anchor, scalar(&text, style, tag.as_deref(), line)?)
            }
            Event::SequenceStart(anchor, tag) => {
                check_tag(tag.as_deref(), &LISTS, line)?;
                let mut items = Vec::new();
                loop {
                    match self.next()? {
                        (Event::SequenceEnd, _) => break (anchor, Content::List(items)),
                        (event, line) => items.push(self.node(event, line, depth + 1, advice)?),
                    }
                }
            }
            Event::MappingStart(anchor, tag) => {
                check_tag(tag.as_deref(), &MAPS, line)?;
                self.take_room(MAP_BYTES, line)?;
                (anchor, Content::Map(self.fields(depth, advice)?))
            }
            _ => return Err(Fault::new(line, "a value is missing here")),
        };
        let node = Node { line, content };
        if anchor > 0 {
            self.take_room(node.extent().0, line)?;
            self.named.insert(anchor, node.clone());
        }
        Ok(node)
    }

    /// The value that an alias refers to.
    fn repeat(&mut self, anchor: usize, line: usize, depth: usize) -> Result<Node, Fault> {
        let Some(node) = self.named.get(&anchor) else {
            return Err(Fault::new(
                line,
                "this alias refers to a value that contains it",
            ));
        };
        let (size, height) = node.extent();
        if self.repeated.take(size).is_err() || depth + height > DEPTH_MAX {
            return Err(Fault::new(line, "the aliases expand to too many values"));
        }
        self.take_room(size, line)?;
        Ok(Node {
            line,
            ..node.clone()
        })
    }

    fn fields(&mut self, depth: usize, advice: &str) -> Result<Vec<Field>, Fault> {
        let (mut fields, mut merged) = (Vec::new(), Vec::new());
        loop {
            let (name, style, line) = match self.next()? {
                (Event::MappingEnd, _) => break,
                (Event::Scalar(name, style, ..), line) => (name, style, line),
                (_, line) => {
                    let problem =
                        "a field name is expected here; put a value with `{` or `[` in quotes";
                    return Err(Fault::new(line, problem));
                }
            };
            if name.starts_with(SPACES) && style == ScalarStyle::Plain {
                return Err(Fault::new(line, "it is before a field name"));
            }
            let (event, value_line) = self.next()?;
            if let Some(problem) = self.wrong_name(&name, style, &event) {
                return Err(Fault::new(line, problem));
            }
            let value = self.node(event, value_line, depth + 1, "keep one of them")?;
            if name == "<<" && style == ScalarStyle::Plain {
                merged.push(value);
            } else {
                let name = name.into_owned();
                fields.push(Field { name, line, value });
            }
        }
        each_once(&mut fields, advice, &mut self.faults);
        if !merged.is_empty() {
            merge(&mut fields, merged)?;
        }
        Ok(fields)
    }
}

/// Adds the fields of the maps after `<<`. The own fields of a map win.
fn merge(fields: &mut Vec<Field>, merged: Vec<Node>) -> Result<(), Fault> {
    let mut names: HashSet<String> = fields.iter().map(|field| field.name.clone()).collect();
    for value in merged {
        let line = value.line;
        let maps = match value.content {
            Content::List(items) => items,
            content => vec![Node { line, content }],
        };
        for map in maps {
            let Content::Map(mut more) = map.content else {
                return Err(Fault::new(line, "`<<` needs a map, or a list of maps"));
            };
            more.retain(|field| names.insert(field.name.clone()));
            fields.append(&mut more);
        }
    }
    Ok(())
}

fn scalar(
    text: &str,
    style: ScalarStyle,
    tag: Option<&Tag>,
    line: usize,
) -> Result<Content, Fault> {
    let tag = tag.map(|tag| match of_yaml(tag) {
        Some(known) => Ok(known),
        None if tag.suffix.is_empty() || tag.suffix == "!" => Ok("str"),
        None => Err(unknown_tag(tag, line)),
    });
    // There may be spaces around it that YAML treats as letters.
    let typed = text.trim();
    let plain = || Content::Plain {
        typed: Some(typed.to_owned()),
        value: plain_value(typed),
    };
    let tag = tag.transpose()?;
    if tag.is_none()
        && style == ScalarStyle::Plain
        && SPACES
            .iter()
            .any(|space| text.contains(&format!(":{space}")))
    {
        let problem = "it is after a `:`";
        return Err(Fault::new(line, problem));
    }
    match tag {
        Some("int" | "float" | "bool" | "null") => Ok(plain()),
        None if style == ScalarStyle::Plain => Ok(plain()),
        None | Some("str" | "timestamp" | "binary") => Ok(Content::Text(text.to_owned())),
        Some(other) => Err(Fault::new(
            line,
            format!("the tag `!!{other}` is not supported"),
        )),
    }
}

/// Tags that libraries write before lists and maps. In JSON they make no difference.
const LISTS: [&str; 3] = ["seq", "omap", "pairs"];
const MAPS: [&str; 2] = ["map", "set"];

/// The name of a standard YAML type, from the short or the long form of its tag.
fn of_yaml(tag: &Tag) -> Option<&str> {
    match tag.is_yaml_core_schema() {
        true => Some(&tag.suffix),
        false => tag.suffix.strip_prefix("tag:yaml.org,2002:"),
    }
}

fn check_tag(tag: Option<&Tag>, expected: &[&str], line: usize) -> Result<(), Fault> {
    match tag {
        Some(tag) if !of_yaml(tag).is_some_and(|known| expected.contains(&known)) => {
            Err(unknown_tag(tag, line))
        }
        _ => Ok(()),
    }
}

fn unknown_tag(tag: &Tag, line: usize) -> Fault {
    let problem =
        format!("the tag `{tag}` is not supported; remove it, or put the whole value in quotes");
    Fault::new(line, problem)
}

/// The value of unquoted text, by the core schema of YAML 1.2.
fn plain_value(text: &str) -> Value {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => return Value::Null,
        "true" | "True" | "TRUE" => return true.into(),
        "false" | "False" | "FALSE" => return false.into(),
        _ => {}
    }
    let (negative, digits) = match text.strip_prefix('-') {
        Some(digits) => (true, digits),
        None => (false, text.strip_prefix('+').unwrap_or(text)),
    };
    let (radix, digits) = match digits.get(..2) {
        Some("0x") => (16, &digits[2..]),
        Some("0o") => (8, &digits[2..]),
        Some("0b") => (2, &digits[2..]),
        _ => (10, digits),
    };
    if !digits.starts_with(|c: char| c.is_digit(radix) || c == '.') {
        return text.into();
    }
    let whole = digits.bytes().all(|octet| octet.is_ascii_digit());
    if radix == 10 && whole && digits.len() > 1 && digits.starts_with('0') {
        return text.into();
    }
    let number = match u64::from_str_radix(digits, radix) {
        Ok(value) if !negative => Some(value.into()),
        Ok(value) => i64::try_from(-i128::from(value)).ok().map(Number::from),
        // The number has too many digits: the last ones would be lost.
        Err(_) if whole || radix != 10 => None,
        Err(_) => text.parse().ok().and_then(Number::from_f64),
    };
    number.map_or_else(|| text.into(), Value::Number)
}

/// Surrogate pairs: JSON writes characters above `\uffff` as two escapes, which YAML does not know. We read each
/// half as a character that nobody uses, and then join them.
mod surrogates {
    use super::{Content, Fault, Node, plain_value};

    /// The offset that is added to each half, and how the result starts as an escape.
    const MOVED: u32 = 0x10_0000;
    const ESCAPE: &str = "\\U0010";

    /// Reads a text with the offset added. `None` if that does not help.
    pub fn read(text: &str, read: impl Fn(&str) -> (Vec<Node>, Vec<Fault>)) -> Option<Vec<Node>> {
        let mut moved = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(at) = rest.find('\\') {
            let (before, escape) = rest.split_at(at);
            moved.push_str(before);
            let code = escape.strip_prefix("\\u").and_then(|code| code.get(..4));
            let half = code.filter(|code| {
                let code = u32::from_str_radix(code, 16);
                code.is_ok_and(|code| (0xd800..0xe000).contains(&code))
            });
            let read = if let Some(half) = half {
                moved.push_str(ESCAPE);
                moved.push_str(half);
                6
            } else {
                let read = if escape.starts_with("\\\\") { 2 } else { 1 };
                moved.push_str(&escape[..read]);
                read
            };
            rest = &escape[read..];
        }
        moved.push_str(rest);
        let (mut found, faults) = read(&moved);
        if !faults.is_empty() {
            return None;
        }
        found.iter_mut().try_for_each(join_all)?;
        Some(found)
    }

    fn join_all(node: &mut Node) -> Option<()> {
        match &mut node.content {
            Content::Text(text) => *text = joined(text)?,
            Content::Plain {
                typed: Some(typed),
                value,
            } if typed.contains(ESCAPE) => {
                *typed = joined(typed)?;
                *value = plain_value(typed);
            }
            Content::Plain { .. } => {}
            Content::List(items) => items.iter_mut().try_for_each(join_all)?,
            Content::Map(fields) => {
                for field in fields {
                    field.name = joined(&field.name)?;
                    join_all(&mut field.value)?;
                }
            }
        }
        Some(())
    }

    fn joined(text: &str) -> Option<String> {
        let mut units = Vec::with_capacity(text.len());
        for character in text.chars() {
            match u32::from(character).checked_sub(MOVED) {
                Some(half @ 0xd800..0xe000) => units.push(u16::try_from(half).ok()?),
                _ => units.extend_from_slice(character.encode_utf16(&mut [0; 2])),
            }
        }
        // Where a backslash has no special meaning, the escape is plain text.
        Some(String::from_utf16(&units).ok()?.replace(ESCAPE, "\\u"))
    }
}
