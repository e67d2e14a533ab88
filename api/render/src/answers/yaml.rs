//! Reads and writes YAML without interpreting its values. Installers read YAML 1.1, in which `0644` and `yes` mean
//! something else than in Muster's own files, so each value keeps its spelling and its quotes.

use std::borrow::Cow;
use std::collections::HashMap;
use std::rc::Rc;

use granit_parser::{
    ErrorKind, Event, Parser, ScalarKind, ScanError, Span, StrInput, StructureStyle,
};
use muster_input::read::mended_for_cloud_init;
use serde_saphyr::DoubleQuoted;

use super::AnswerFault;

/// The deepest nesting, and the most bytes of a document, both with its aliases expanded.
const DEPTH_MAX: usize = 100;
const SIZE_MAX: usize = 4 << 20;

/// The longest key that needs no `?` before it.
const KEY_MAX: usize = 1000;

/// What `!!` stands for in a tag.
const STANDARD_TAGS: &str = "tag:yaml.org,2002:";

/// Whose rules a text must meet.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// Any reader of YAML.
    Common,
    /// The `SafeLoader` of PyYAML, which cloud-init uses. It rejects a little more.
    PyYaml,
}

#[derive(Clone)]
pub struct YamlNode {
    pub line: usize,
    pub value: Rc<YamlValue>,
    tag: Option<String>,
    size: usize,
    height: usize,
}

pub enum YamlValue {
    Scalar(String, ScalarKind),
    List(Vec<YamlNode>),
    /// With repeated keys, as they were written.
    Map(Vec<Pair>),
}

pub type Pair = (YamlNode, YamlNode);

impl YamlNode {
    pub fn new(line: usize, value: YamlValue) -> Self {
        let (own_size, children): (usize, Vec<&Self>) = match &value {
            YamlValue::Scalar(text, _) => (text.len(), Vec::new()),
            YamlValue::List(items) => (0, items.iter().collect()),
            YamlValue::Map(pairs) => (
                0,
                pairs.iter().flat_map(|(key, value)| [key, value]).collect(),
            ),
        };
        let size = children
            .iter()
            .fold(own_size + 1, |size, child| size.saturating_add(child.size));
        let height = children
            .iter()
            .map(|child| child.height + 1)
            .max()
            .unwrap_or_default();
        Self {
            line,
            value: Rc::new(value),
            tag: None,
            size,
            height,
        }
    }

    pub fn text(&self) -> Option<&str> {
        match &*self.value {
            YamlValue::Scalar(text, _) => Some(text),
            _ => None,
        }
    }

    pub fn items(&self) -> Option<&[Self]> {
        match &*self.value {
            YamlValue::List(items) => Some(items),
            _ => None,
        }
    }

    pub fn pairs(&self) -> Option<&[Pair]> {
        match &*self.value {
            YamlValue::Map(pairs) => Some(pairs),
            _ => None,
        }
    }

    /// The value of a key. Of several, readers take the last.
    pub fn get(&self, name: &str) -> Option<&Self> {
        self.pairs()?
            .iter()
            .rfind(|(key, _)| key.text() == Some(name))
            .map(|(_, value)| value)
    }

    pub fn is_null(&self) -> bool {
        matches!(&*self.value, YamlValue::Scalar(text, ScalarKind::Plain) if ["", "~", "null", "Null", "NULL"].contains(&text.as_str()))
    }
}

/// The documents of a text.
pub fn documents(text: &str, dialect: Dialect) -> Result<Vec<YamlNode>, AnswerFault> {
    let is_forbidden = |sign: char| sign.is_control() && !"\t\r\u{85}".contains(sign);
    if let Some(index) = text.lines().position(|line| line.contains(is_forbidden)) {
        return Err(AnswerFault::fatal(
            index + 1,
            "YAML cannot have control characters",
        ));
    }
    let text = mended_for_cloud_init(text);
    let options = granit_parser::options! {
        bom_inside_document_as_content: true,
        emit_anchor_events: true,
        emit_unresolved_aliases: true,
    };
    VerbatimYamlReader {
        text: &text,
        parser: Parser::new_from_str_with_options(&text, options),
        dialect,
        numbers: HashMap::new(),
        anchors: HashMap::new(),
        checked: Span::default(),
    }
    .documents()
}

struct VerbatimYamlReader<'a> {
    text: &'a str,
    parser: Parser<'a, StrInput<'a>>,
    dialect: Dialect,
    /// The number that each name of an anchor has at present, and the value of each number.
    numbers: HashMap<Cow<'a, str>, usize>,
    anchors: HashMap<usize, YamlNode>,
    /// The last value that was checked for tabs.
    checked: Span,
}

impl<'a> VerbatimYamlReader<'a> {
    fn documents(&mut self) -> Result<Vec<YamlNode>, AnswerFault> {
        let mut documents = Vec::new();
        loop {
            match self.next_event(None)?.0 {
                Event::StreamEnd { .. } => break,
                Event::DocumentStart { .. } => documents.extend(self.node(0, None)?),
                _ => {}
            }
        }
        match documents
            .iter()
            .find(|root| root.text().is_some() && !root.is_null())
        {
            Some(root) => Err(AnswerFault::fatal(
                root.line,
                "this is plain text, and not YAML with `key: value`",
            )),
            None => Ok(documents),
        }
    }

    /// `bracket` is the line of the innermost open bracket.
    fn next_event(&mut self, bracket: Option<usize>) -> Result<(Event<'a>, usize), AnswerFault> {
        while let Some(next) = self.parser.next_event() {
            let (event, span) = next.map_err(|error| fault_of(&error, bracket))?;
            let (is_strict, line) = (self.dialect == Dialect::PyYaml, span.start.line());
            if let Event::Anchor {
                anchor_id, name, ..
            } = event
            {
                if self.numbers.insert(name, anchor_id).is_some() && is_strict {
                    return Err(AnswerFault::fatal(line, "this anchor is defined twice"));
                }
                continue;
            }
            if is_strict {
                self.check_tabs(&event, span)?;
            }
            return Ok((event, line));
        }
        Err(AnswerFault::doubt(1, "Muster cannot read this YAML"))
    }

    /// PyYAML takes a tab only in quotes, in blocks of text and in comments.
    fn check_tabs(&mut self, event: &Event<'_>, span: Span) -> Result<(), AnswerFault> {
        let end = match event {
            Event::Scalar { style, .. } if !style.is_plain() => span.start,
            Event::Scalar { style, .. } if !style.is_omitted() => span.end,
            Event::StreamEnd { .. } => span.end,
            _ => return Ok(()),
        };
        let start = std::mem::replace(&mut self.checked, span).end;
        let range = start.byte_offset().unwrap_or_default()..end.byte_offset().unwrap_or_default();
        let has_tab = |line: &str| {
            line.split('#')
                .next()
                .is_some_and(|code| code.contains('\t'))
        };
        match self
            .text
            .get(range)
            .unwrap_or_default()
            .lines()
            .position(has_tab)
        {
            Some(offset) => Err(AnswerFault::fatal(
                start.line().max(1) + offset,
                "cloud-init takes no tab here; use spaces",
            )),
            None => Ok(()),
        }
    }

    /// None at the end of a list or a map.
    fn node(
        &mut self,
        depth: usize,
        bracket: Option<usize>,
    ) -> Result<Option<YamlNode>, AnswerFault> {
        let (event, line) = self.next_event(bracket)?;
        let value = match &event {
            _ if depth > DEPTH_MAX => return Err(too_complex(line)),
            Event::Alias { anchor_id, .. } => {
                return self.repeated(Some(anchor_id), line).map(Some);
            }
            Event::UnresolvedAlias { name, .. } => {
                return self.repeated(self.numbers.get(name), line).map(Some);
            }
            // The parser gives `~` where nothing is written.
            Event::Scalar { style, .. } if style.is_omitted() => {
                YamlValue::Scalar(String::new(), ScalarKind::Plain)
            }
            Event::Scalar { value, style, .. } => {
                YamlValue::Scalar(value.to_string(), style.kind())
            }
            Event::SequenceStart { style, .. } => {
                YamlValue::List(self.children(depth, *style, line)?)
            }
            Event::MappingStart { style, .. } => {
                let mut children = self.children(depth, *style, line)?.into_iter();
                YamlValue::Map(
                    std::iter::from_fn(|| children.next().zip(children.next())).collect(),
                )
            }
            _ => return Ok(None),
        };
        let node = YamlNode {
            tag: event.tag().map(ToString::to_string),
            ..YamlNode::new(line, value)
        };
        if node.size > SIZE_MAX || node.height > DEPTH_MAX {
            return Err(too_complex(line));
        }
        if self.dialect == Dialect::PyYaml {
            check_for_pyyaml(&node, bracket.is_some())?;
        }
        self.anchors
            .extend(event.anchor_id().map(|number| (number, node.clone())));
        Ok(Some(node))
    }

    fn children(
        &mut self,
        depth: usize,
        style: StructureStyle,
        line: usize,
    ) -> Result<Vec<YamlNode>, AnswerFault> {
        let bracket = (style == StructureStyle::Flow).then_some(line);
        std::iter::from_fn(|| self.node(depth + 1, bracket).transpose()).collect()
    }

    fn repeated(&self, anchor: Option<&usize>, line: usize) -> Result<YamlNode, AnswerFault> {
        let problem = "this alias has no anchor; put a text that begins with * in quotes";
        let node = anchor.and_then(|number| self.anchors.get(number));
        node.cloned()
            .ok_or_else(|| AnswerFault::fatal(line, problem))
    }
}

fn too_complex(line: usize) -> AnswerFault {
    AnswerFault::doubt(
        line,
        "this YAML is too large or too deeply nested to be checked and merged",
    )
}

fn fault_of(error: &ScanError, bracket: Option<usize>) -> AnswerFault {
    let line = error.marker().line();
    let problem = format!("this is not valid YAML ({})", error.kind());
    match error.kind() {
        ErrorKind::RecursionLimitExceeded => too_complex(line),
        // The parser's message quotes it.
        ErrorKind::UnexpectedCharacter { .. } => AnswerFault::fatal(
            line,
            "this is not valid YAML (a value cannot begin with this character; put it in quotes)",
        ),
        // A missing bracket is noticed only on a later line.
        ErrorKind::BlockEntryInFlowCollection
        | ErrorKind::ExpectedFlowMappingSeparator
        | ErrorKind::ExpectedFlowSequenceSeparator
        | ErrorKind::InvalidColonPlacement => AnswerFault::fatal(bracket.unwrap_or(line), problem),
        // The parsers of installers may take these.
        ErrorKind::CommentNotSeparated
        | ErrorKind::FlowMappingValueAdjacentCollection
        | ErrorKind::InvalidBlockScalarIndent
        | ErrorKind::InvalidLowSurrogate
        | ErrorKind::InvalidUnicodeEscape
        | ErrorKind::MissingDocumentEndBeforeDirective
        | ErrorKind::MissingLowSurrogate
        | ErrorKind::PlainScalarStartsWithDashFlowIndicator
        | ErrorKind::TabAtBlockScalarStart
        | ErrorKind::UnpairedLowSurrogate => AnswerFault::doubt(line, problem),
        _ => AnswerFault::fatal(line, problem),
    }
}

fn check_for_pyyaml(node: &YamlNode, is_in_brackets: bool) -> Result<(), AnswerFault> {
    if node
        .tag
        .as_ref()
        .is_some_and(|tag| tag != "!" && !tag.starts_with(STANDARD_TAGS))
    {
        return Err(AnswerFault::fatal(
            node.line,
            "cloud-init knows no such tag; put a text that begins with ! in quotes",
        ));
    }
    if let Some((key, _)) = node
        .pairs()
        .into_iter()
        .flatten()
        .find(|(key, _)| key.text().is_none())
    {
        return Err(AnswerFault::fatal(
            key.line,
            "a key cannot be a list or a map; put a text with brackets in quotes",
        ));
    }
    match &*node.value {
        YamlValue::Scalar(text, ScalarKind::Plain)
            if text == "=" || (is_in_brackets && text.contains('?')) =>
        {
            Err(AnswerFault::fatal(
                node.line,
                "cloud-init needs quotes around a lone =, and within brackets around a text with ?",
            ))
        }
        _ => Ok(()),
    }
}

/// One document, with its aliases expanded. The library writes only values, and would put `0644` in quotes.
pub fn write(root: &YamlNode) -> Option<String> {
    let lines = lines(root)?.into_iter();
    Some(lines.map(|line| line + "\n").collect())
}

/// The lines of a value without its tag. Those of a text, after the first, are indented.
fn lines(node: &YamlNode) -> Option<Vec<String>> {
    let entries: Option<Vec<_>> = match &*node.value {
        YamlValue::Scalar(text, kind) => return scalar_lines(text, *kind),
        YamlValue::List(items) if items.is_empty() => return Some(vec!["[]".to_owned()]),
        YamlValue::Map(pairs) if pairs.is_empty() => return Some(vec!["{}".to_owned()]),
        YamlValue::List(items) => items.iter().map(|item| entry("-", item)).collect(),
        YamlValue::Map(pairs) => pairs.iter().map(pair_lines).collect(),
    };
    Some(entries?.concat())
}

fn pair_lines((key, value): &Pair) -> Option<Vec<String>> {
    match (lines(key)?.as_slice(), &key.tag) {
        ([name], None) if (1..=KEY_MAX).contains(&name.len()) => entry(&format!("{name}:"), value),
        _ => Some([entry("?", key)?, entry(":", value)?].concat()),
    }
}

/// A value after a key or a dash.
fn entry(start: &str, node: &YamlNode) -> Option<Vec<String>> {
    let mut lines = lines(node)?.into_iter();
    let tag = node
        .tag
        .as_ref()
        .map(|tag| tag.replace(STANDARD_TAGS, "!!"));
    let (indent, begins_below) = match &*node.value {
        YamlValue::List(items) if !items.is_empty() && start != "-" => ("", true),
        YamlValue::List(items) => ("  ", !items.is_empty() && tag.is_some()),
        YamlValue::Map(pairs) => ("  ", !pairs.is_empty() && (start != "-" || tag.is_some())),
        YamlValue::Scalar(..) => ("", false),
    };
    let first = if begins_below { None } else { lines.next() };
    let words = [Some(start.to_owned()), tag, first].into_iter().flatten();
    let head = Vec::from_iter(words.filter(|word| !word.is_empty())).join(" ");
    let rest = lines.map(|line| {
        if line.is_empty() {
            line
        } else {
            format!("{indent}{line}")
        }
    });
    Some(std::iter::once(head).chain(rest).collect())
}

fn scalar_lines(text: &str, kind: ScalarKind) -> Option<Vec<String>> {
    let has_lines = text.contains('\n');
    let spelled = match kind {
        ScalarKind::Plain if !has_lines => text.to_owned(),
        ScalarKind::SingleQuoted if !has_lines => format!("'{}'", text.replace('\'', "''")),
        ScalarKind::Literal | ScalarKind::Folded => muster_input::yaml::yaml(&text.into()),
        _ => serde_saphyr::to_string(&DoubleQuoted(text)).ok()?,
    };
    let lines = spelled.strip_suffix('\n').unwrap_or(&spelled).split('\n');
    Some(lines.map(str::to_owned).collect())
}
