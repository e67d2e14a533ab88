//! Reads YAML 1.2 with line numbers, and with the text that was typed for each value.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use granit_parser::{ErrorKind, Event, Parser, ScalarStyle, StrInput, Tag};
use serde_json::{Number, Value};

use super::node::each_once;
use super::room::{MAP_BYTES, Room, VALUE_BYTES};
use super::{Content, DEPTH_MAX, Field, InputFault, InputNode};

/// Advice for a document that has a field twice.
const OUTER: &str = "is a `---` missing before a new object?";

const TOO_DEEP: &str = "this is nested too deeply";

/// Spaces that word processors insert. YAML treats them as letters.
const SPACES: [char; 3] = ['\u{a0}', '\u{202f}', '\u{3000}'];

/// Reading a file stops after this many documents with errors.
const FAULTS_MAX: usize = 20;

/// How many bytes of memory all aliases of a file may expand to. A large file may have a value for each of its bytes.
const REPEATED_MAX: usize = 256 << 20;

/// Advice for a cloud-config that has a key twice.
const JOIN: &str = "cloud-init drops the first value, so join them";

/// What a text is meant as.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    Yaml,
    /// A name without a value is an error, and so is a quote within an unquoted value: then the other quote is missing.
    Json,
    /// It is a secret, so no message quotes a value.
    CloudConfig,
}

/// What was read of a text.
pub(super) struct Documents {
    pub found: Vec<InputNode>,
    pub faults: Vec<InputFault>,
    /// The first of the faults after which a document could not be read on.
    pub failure: Option<InputFault>,
    /// The outermost keys whose values define an anchor.
    pub anchor_holders: HashSet<String>,
}

/// Reads all documents.
pub(super) fn documents(text: &str, dialect: Dialect, room: &Room) -> Documents {
    // Otherwise old line ends would be part of the values.
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let options = granit_parser::options! {
        emit_anchor_events: true,
        emit_unresolved_aliases: true,
    };
    let mut reader = YamlReader {
        dialect,
        text: &text,
        at: 0,
        parser: Parser::new_from_str_with_options(&text, options),
        cause: None,
        anchors: HashMap::new(),
        named: HashMap::new(),
        anchor_holders: HashSet::new(),
        room,
        repeated: Room::new(REPEATED_MAX.max(text.len() * VALUE_BYTES)),
        faults: Vec::new(),
    };
    let (mut found, mut failure) = (Vec::new(), None);
    while let Err(fault) = reader.all(&mut found) {
        let cause = reader.cause.take();
        let fault = explained(fault, cause.as_ref(), &text);
        failure.get_or_insert_with(|| fault.clone());
        reader.faults.push(fault);
        if reader.faults.len() >= FAULTS_MAX
            || !reader.parser.proceed_next_document().unwrap_or(false)
        {
            break;
        }
    }
    Documents {
        found,
        faults: reader.faults,
        failure,
        anchor_holders: reader.anchor_holders,
    }
}

/// Adds the most common cause to an error of the parser.
fn explained(fault: InputFault, cause: Option<&ErrorKind>, text: &str) -> InputFault {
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
    } else if let Some(advice) = cause.and_then(advice_for) {
        (fault.line, advice)
    } else {
        return fault;
    };
    InputFault::new(at, format!("{advice} ({})", fault.problem))
}

fn advice_for(cause: &ErrorKind) -> Option<&'static str> {
    Some(match cause {
        ErrorKind::MappingValueNotAllowed => {
            "put a value that contains `: ` in quotes, and indent all fields of an object equally"
        }
        ErrorKind::SimpleKeyExpected => "a `:` is missing after a field name",
        ErrorKind::ExpectedBlockMappingKey
        | ErrorKind::ExpectedBlockSequenceEntry
        | ErrorKind::ExpectedDocumentStart
        | ErrorKind::ExpectedFlowMappingSeparator
        | ErrorKind::ExpectedNodeContent => {
            "this line does not fit the lines before it; write fields as `name: value`, and indent all \
             fields of an object equally"
        }
        ErrorKind::UnclosedQuotedScalar | ErrorKind::DocumentIndicatorInQuotedScalar => {
            "a quote is opened here and never closed"
        }
        ErrorKind::UnexpectedCharacter { character } if !character.is_ascii_graphic() => {
            "YAML cannot have control characters; remove this one, or write an escape such as `\\e` in double quotes"
        }
        ErrorKind::UnexpectedCharacter { .. }
        | ErrorKind::PlainScalarStartsWithDashFlowIndicator => {
            "put a value that begins with this character in quotes"
        }
        ErrorKind::RecursionLimitExceeded => TOO_DEEP,
        _ => return None,
    })
}

struct YamlReader<'a> {
    dialect: Dialect,
    text: &'a str,
    /// Where the last event starts, in bytes.
    at: usize,
    parser: Parser<'a, StrInput<'a>>,
    /// Why the parser has failed.
    cause: Option<ErrorKind>,
    /// The number of each anchor. The parser forgets them after each document, and people use them in later ones.
    anchors: HashMap<Cow<'a, str>, usize>,
    /// The values that have an anchor.
    named: HashMap<usize, InputNode>,
    anchor_holders: HashSet<String>,
    /// What is left for all values, and for those that aliases repeat.
    room: &'a Room,
    repeated: Room,
    faults: Vec<InputFault>,
}

impl<'a> YamlReader<'a> {
    fn all(&mut self, found: &mut Vec<InputNode>) -> Result<(), InputFault> {
        loop {
            match self.next()? {
                (Event::StreamEnd { .. }, _) => return Ok(()),
                (event, line) if event.is_node() => found.push(self.node(event, line, 0, OUTER)?),
                _ => {}
            }
        }
    }

    fn next(&mut self) -> Result<(Event<'a>, usize), InputFault> {
        loop {
            match self.parser.next_event() {
                Some(Ok((
                    Event::Anchor {
                        anchor_id, name, ..
                    },
                    _,
                ))) => {
                    self.anchors.insert(name, anchor_id);
                }
                Some(Ok((event, span))) => {
                    self.at = span.start.byte_offset().unwrap_or_default();
                    return Ok((event, span.start.line()));
                }
                Some(Err(error)) => {
                    self.cause = Some(error.kind().clone());
                    let line = error.marker().line();
                    return Err(match (self.dialect, error.kind()) {
                        (Dialect::CloudConfig, ErrorKind::UnexpectedCharacter { .. }) => {
                            InputFault::new(line, "unexpected character")
                        }
                        _ => InputFault::new(line, error.info()),
                    });
                }
                None => return Err(InputFault::new(1, "the text ends too early")),
            }
        }
    }

    /// The problem with a field name, judged by what follows it.
    fn wrong_name(&self, name: &str, style: ScalarStyle, value: &Event<'_>) -> Option<String> {
        // Cloud-init takes any key, and its schema refuses the unknown ones.
        if self.dialect == Dialect::CloudConfig {
            return None;
        }
        let (is_plain, is_json) = (style.is_plain(), self.dialect == Dialect::Json);
        if is_plain && (name.starts_with("//") || name.starts_with("/*")) {
            return Some("comments begin with `#` in YAML".to_owned());
        }
        if is_plain && is_json && name.contains('"') {
            return Some(format!("a quote is missing at `{name}`"));
        }
        // In YAML, `{rack:r1}` is a field with the name `rack:r1` and no value.
        let lacks_space = is_plain && name.contains(':');
        let nothing = value.scalar().is_some_and(|(_, style)| style.is_omitted());
        let missing = match lacks_space {
            true => "a space is missing after the `:` in",
            false => "a `:` is missing after",
        };
        ((lacks_space || is_json) && nothing && self.is_at_end_of_field())
            .then(|| format!("{missing} `{name}`"))
    }

    fn is_at_end_of_field(&self) -> bool {
        let rest = self.text.get(self.at..).unwrap_or_default();
        rest.starts_with([',', '}'])
    }

    fn take_room(&self, bytes: usize, line: usize) -> Result<(), InputFault> {
        let taken = self.room.take(bytes);
        taken.map_err(|problem| InputFault::new(line, problem))
    }

    /// Reads the value that starts with `event`. `advice` is for a map that has a field twice.
    fn node(
        &mut self,
        event: Event<'a>,
        line: usize,
        depth: usize,
        advice: &str,
    ) -> Result<InputNode, InputFault> {
        if depth > DEPTH_MAX {
            return Err(InputFault::new(line, TOO_DEEP));
        }
        self.take_room(VALUE_BYTES, line)?;
        if self.dialect == Dialect::CloudConfig && event.tag().is_some_and(|tag| !is_standard(tag))
        {
            let problem = "cloud-init knows no such tag; put a text that begins with `!` in quotes";
            return Err(InputFault::new(line, problem));
        }
        let (anchor, content) = match event {
            Event::Alias { anchor_id, .. } => return self.repeat(anchor_id, line, depth),
            Event::UnresolvedAlias { name, .. } => {
                let problem =
                    "this alias has no anchor; put a value that begins with `*` in quotes";
                let anchor = self.anchors.get(&name).copied();
                return self.repeat(
                    anchor.ok_or_else(|| InputFault::new(line, problem))?,
                    line,
                    depth,
                );
            }
            Event::Scalar { value, style, .. }
                if self.dialect == Dialect::Json && style.is_plain() && value.contains('"') =>
            {
                let problem = format!("a quote is missing at `{value}`");
                return Err(InputFault::new(line, problem));
            }
            Event::Scalar {
                value,
                style,
                anchor_id,
                tag,
                ..
            } => (
                anchor_id,
                scalar(written(&value, style), style, tag.as_deref(), line)?,
            ),
            Event::SequenceStart { anchor_id, tag, .. } => {
                check_tag(tag.as_deref(), &LISTS, line)?;
                let mut items = Vec::new();
                loop {
                    match self.next()? {
                        (Event::SequenceEnd { .. }, _) => break (anchor_id, Content::List(items)),
                        (event, line) => items.push(self.node(event, line, depth + 1, advice)?),
                    }
                }
            }
            Event::MappingStart { anchor_id, tag, .. } => {
                check_tag(tag.as_deref(), &MAPS, line)?;
                self.take_room(MAP_BYTES, line)?;
                (anchor_id, Content::Map(self.fields(depth, advice)?))
            }
            _ => return Err(InputFault::new(line, "a value is missing here")),
        };
        let node = InputNode { line, content };
        if anchor > 0 {
            self.take_room(node.extent().0, line)?;
            self.named.insert(anchor, node.clone());
        }
        Ok(node)
    }

    /// The value that an alias refers to.
    fn repeat(
        &mut self,
        anchor: usize,
        line: usize,
        depth: usize,
    ) -> Result<InputNode, InputFault> {
        let Some(node) = self.named.get(&anchor) else {
            return Err(InputFault::new(
                line,
                "this alias refers to a value that contains it",
            ));
        };
        let (size, height) = node.extent();
        if self.repeated.take(size).is_err() || depth + height > DEPTH_MAX {
            return Err(InputFault::new(
                line,
                "the aliases expand to too many values",
            ));
        }
        self.take_room(size, line)?;
        Ok(InputNode {
            line,
            ..node.clone()
        })
    }

    fn fields(&mut self, depth: usize, advice: &str) -> Result<Vec<Field>, InputFault> {
        let (mut fields, mut merged) = (Vec::new(), Vec::new());
        loop {
            let (name, style, line) = match self.next()? {
                (Event::MappingEnd { .. }, _) => break,
                (Event::Scalar { value, style, .. }, line) => {
                    (written(&value, style).to_owned(), style, line)
                }
                (_, line) => {
                    let problem =
                        "a field name is expected here; put a value with `{` or `[` in quotes";
                    return Err(InputFault::new(line, problem));
                }
            };
            if name.starts_with(SPACES) && style.is_plain() {
                return Err(InputFault::new(line, "it is before a field name"));
            }
            let (event, value_line) = self.next()?;
            if let Some(problem) = self.wrong_name(&name, style, &event) {
                return Err(InputFault::new(line, problem));
            }
            let anchors = self.named.len();
            let value = self.node(event, value_line, depth + 1, "keep one of them")?;
            if depth == 0 && self.named.len() > anchors {
                self.anchor_holders.insert(name.clone());
            }
            if name == "<<" && style.is_plain() {
                merged.push(value);
            } else {
                fields.push(Field { name, line, value });
            }
        }
        let advice = if self.dialect == Dialect::CloudConfig {
            JOIN
        } else {
            advice
        };
        each_once(&mut fields, advice, &mut self.faults);
        if !merged.is_empty() {
            merge(&mut fields, merged)?;
        }
        Ok(fields)
    }
}

/// Adds the fields of the maps after `<<`. The own fields of a map win.
fn merge(fields: &mut Vec<Field>, merged: Vec<InputNode>) -> Result<(), InputFault> {
    let mut names: HashSet<String> = fields.iter().map(|field| field.name.clone()).collect();
    for value in merged {
        let line = value.line;
        let maps = match value.content {
            Content::List(items) => items,
            content => vec![InputNode { line, content }],
        };
        for map in maps {
            let Content::Map(mut more) = map.content else {
                return Err(InputFault::new(line, "`<<` needs a map, or a list of maps"));
            };
            more.retain(|field| names.insert(field.name.clone()));
            fields.append(&mut more);
        }
    }
    Ok(())
}

/// The parser gives `~` where nothing is written.
fn written(text: &str, style: ScalarStyle) -> &str {
    if style.is_omitted() { "" } else { text }
}

fn scalar(
    text: &str,
    style: ScalarStyle,
    tag: Option<&Tag>,
    line: usize,
) -> Result<Content, InputFault> {
    let tag = tag.map(|tag| match of_yaml(tag) {
        Some(known) => Ok(known),
        None if tag.suffix() == "!" => Ok("str".into()),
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
        && style.is_plain()
        && SPACES
            .iter()
            .any(|space| text.contains(&format!(":{space}")))
    {
        let problem = "it is after a `:`";
        return Err(InputFault::new(line, problem));
    }
    match tag.as_deref() {
        Some("int" | "float" | "bool" | "null") => Ok(plain()),
        None if style.is_plain() => Ok(plain()),
        None | Some("str" | "timestamp" | "binary") => Ok(Content::Text(text.to_owned())),
        Some(other) => Err(InputFault::new(
            line,
            format!("the tag `!!{other}` is not supported"),
        )),
    }
}

/// Tags that libraries write before lists and maps. In JSON they make no difference.
const LISTS: [&str; 3] = ["seq", "omap", "pairs"];
const MAPS: [&str; 2] = ["map", "set"];

/// The name of a standard YAML type, from the short or the long form of its tag.
fn of_yaml(tag: &Tag) -> Option<Cow<'_, str>> {
    tag.suffix_in_namespace("tag:yaml.org,2002:")
}

fn is_standard(tag: &Tag) -> bool {
    const SCALARS: [&str; 7] = ["int", "float", "bool", "null", "str", "timestamp", "binary"];
    match of_yaml(tag) {
        Some(known) => SCALARS
            .iter()
            .chain(&LISTS)
            .chain(&MAPS)
            .any(|name| known == *name),
        None => tag.suffix() == "!",
    }
}

fn check_tag(tag: Option<&Tag>, expected: &[&str], line: usize) -> Result<(), InputFault> {
    match tag {
        Some(tag) if !of_yaml(tag).is_some_and(|known| expected.contains(&&*known)) => {
            Err(unknown_tag(tag, line))
        }
        _ => Ok(()),
    }
}

fn unknown_tag(tag: &Tag, line: usize) -> InputFault {
    let problem =
        format!("the tag `{tag}` is not supported; remove it, or put the whole value in quotes");
    InputFault::new(line, problem)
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
