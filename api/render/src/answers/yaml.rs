//! Reads and writes YAML without interpreting its values. Installers read YAML 1.1, in which `0644` and `yes` mean
//! something else than in Muster's own files, so each value keeps its spelling and its quotes.

use std::collections::HashMap;
use std::panic::catch_unwind;
use std::rc::Rc;

use libyaml_safer::{
    Emitter, Encoding, Event, EventData, MappingStyle, Mark, Parser, ScalarStyle, SequenceStyle,
};

use super::AnswerFault;

/// The deepest nesting, and the most bytes of a document, both with its aliases expanded.
const DEPTH_MAX: usize = 100;
const SIZE_MAX: usize = 4 << 20;

/// Whose rules a text must meet.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    LibYaml,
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
    Scalar(String, ScalarStyle),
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
        matches!(&*self.value, YamlValue::Scalar(text, ScalarStyle::Plain) if ["", "~", "null", "Null", "NULL"].contains(&text.as_str()))
    }
}

/// The documents of a text.
pub fn documents(text: &str, dialect: Dialect) -> Result<Vec<YamlNode>, AnswerFault> {
    // The parser needs a line end after a block of text.
    let ended = format!("{}\n", text.strip_suffix('\n').unwrap_or(text));
    let read = || {
        let mut parser = Parser::new();
        parser.set_input(ended.as_bytes());
        Reader {
            text: &ended,
            parser,
            dialect,
            anchors: HashMap::new(),
            read_up_to: Mark::default(),
        }
        .documents()
    };
    catch_unwind(read)
        .unwrap_or_else(|_| Err(AnswerFault::doubt(1, "Muster cannot read this YAML")))
}

struct Reader<'a> {
    text: &'a str,
    parser: Parser<&'a [u8]>,
    dialect: Dialect,
    anchors: HashMap<String, YamlNode>,
    read_up_to: Mark,
}

fn line_of(mark: Mark) -> usize {
    mark.line as usize + 1
}

impl Reader<'_> {
    fn documents(&mut self) -> Result<Vec<YamlNode>, AnswerFault> {
        let mut documents = Vec::new();
        loop {
            match self.next_event()?.data {
                EventData::StreamEnd => break,
                EventData::DocumentStart { .. } => documents.extend(self.node(0, false)?),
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

    fn next_event(&mut self) -> Result<Event, AnswerFault> {
        let event = self.parser.parse().map_err(|error| self.fault_of(&error))?;
        if self.dialect == Dialect::PyYaml {
            self.check_tabs(&event)?;
        }
        Ok(event)
    }

    fn fault_of(&self, error: &libyaml_safer::Error) -> AnswerFault {
        let Some(found) = error.problem_mark() else {
            let has_control =
                |line: &str| line.contains(|sign: char| sign.is_control() && !sign.is_whitespace());
            let line = self.text.lines().position(has_control).unwrap_or_default() + 1;
            return AnswerFault::fatal(line, "YAML cannot have control characters");
        };
        let context = error.context().unwrap_or_default();
        // A missing bracket, quote or colon is noticed only on a later line. A block begins long before its fault.
        let begun = error.context_mark().filter(|_| !context.contains("block"));
        // Only libyaml rejects `{key:}`, escaped surrogates, and a block of text that begins with a tab.
        let at_fault = self.text.get(found.index as usize..).unwrap_or_default();
        let is_tolerated = [":}", ":,", ":]", ":[", ":{"]
            .iter()
            .any(|start| at_fault.starts_with(start))
            || (at_fault.starts_with(['d', 'D']) && context.ends_with("quoted scalar"))
            || (at_fault.starts_with('\t') && context.ends_with("block scalar"));
        AnswerFault {
            line: line_of(begun.unwrap_or(found)),
            problem: format!("this is not valid YAML ({})", error.problem()),
            is_fatal: !is_tolerated,
        }
    }

    /// PyYAML takes a tab only in quotes, in blocks of text and in comments.
    fn check_tabs(&mut self, event: &Event) -> Result<(), AnswerFault> {
        let is_quoted =
            matches!(event.data, EventData::Scalar { style, .. } if style != ScalarStyle::Plain);
        let end = if is_quoted {
            event.start_mark
        } else {
            event.end_mark
        };
        let unquoted = self
            .text
            .get(self.read_up_to.index as usize..end.index as usize)
            .unwrap_or_default();
        let has_tab = |line: &str| {
            line.split('#')
                .next()
                .is_some_and(|code| code.contains('\t'))
        };
        if let Some(offset) = unquoted.lines().position(has_tab) {
            return Err(AnswerFault::fatal(
                line_of(self.read_up_to) + offset,
                "cloud-init takes no tab here; use spaces",
            ));
        }
        self.read_up_to = event.end_mark;
        Ok(())
    }

    /// None at the end of a list or a map.
    fn node(
        &mut self,
        depth: usize,
        is_in_brackets: bool,
    ) -> Result<Option<YamlNode>, AnswerFault> {
        let event = self.next_event()?;
        let line = line_of(event.start_mark);
        let too_complex = || {
            AnswerFault::doubt(
                line,
                "this YAML is too large or too deeply nested to be checked and merged",
            )
        };
        let (anchor, tag, value) = match event.data {
            _ if depth > DEPTH_MAX => return Err(too_complex()),
            EventData::Alias { anchor } => {
                let missing = || {
                    AnswerFault::fatal(
                        line,
                        "this alias has no anchor; put a text that begins with * in quotes",
                    )
                };
                return self
                    .anchors
                    .get(&anchor)
                    .cloned()
                    .map(Some)
                    .ok_or_else(missing);
            }
            EventData::Scalar {
                anchor,
                tag,
                value,
                style,
                ..
            } => (anchor, tag, YamlValue::Scalar(value, style)),
            EventData::SequenceStart {
                anchor, tag, style, ..
            } => (
                anchor,
                tag,
                YamlValue::List(self.children(depth, style == SequenceStyle::Flow)?),
            ),
            EventData::MappingStart {
                anchor, tag, style, ..
            } => {
                let mut children = self
                    .children(depth, style == MappingStyle::Flow)?
                    .into_iter();
                (
                    anchor,
                    tag,
                    YamlValue::Map(
                        std::iter::from_fn(|| children.next().zip(children.next())).collect(),
                    ),
                )
            }
            _ => return Ok(None),
        };
        let node = YamlNode {
            tag,
            ..YamlNode::new(line, value)
        };
        if node.size > SIZE_MAX || node.height > DEPTH_MAX {
            return Err(too_complex());
        }
        let is_repeated =
            anchor.is_some_and(|anchor| self.anchors.insert(anchor, node.clone()).is_some());
        match self.dialect {
            Dialect::PyYaml if is_repeated => {
                Err(AnswerFault::fatal(line, "this anchor is defined twice"))
            }
            Dialect::PyYaml => check_for_pyyaml(&node, is_in_brackets).map(|()| Some(node)),
            Dialect::LibYaml => Ok(Some(node)),
        }
    }

    fn children(
        &mut self,
        depth: usize,
        is_in_brackets: bool,
    ) -> Result<Vec<YamlNode>, AnswerFault> {
        std::iter::from_fn(|| self.node(depth + 1, is_in_brackets).transpose()).collect()
    }
}

fn check_for_pyyaml(node: &YamlNode, is_in_brackets: bool) -> Result<(), AnswerFault> {
    if node
        .tag
        .as_ref()
        .is_some_and(|tag| tag != "!" && !tag.starts_with("tag:yaml.org,2002:"))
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
        YamlValue::Scalar(text, ScalarStyle::Plain)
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

/// One document, with its aliases expanded.
pub fn write(root: &YamlNode) -> Option<String> {
    let mut bytes = Vec::new();
    let mut emitter = Emitter::new();
    emitter.set_output_string(&mut bytes);
    emitter.set_unicode(true);
    emitter.set_width(-1);
    emitter.emit(Event::stream_start(Encoding::Utf8)).ok()?;
    emitter.emit(Event::document_start(None, &[], true)).ok()?;
    emit(&mut emitter, root).ok()?;
    emitter.emit(Event::document_end(true)).ok()?;
    drop(emitter);
    String::from_utf8(bytes).ok()
}

fn emit(emitter: &mut Emitter<'_>, node: &YamlNode) -> libyaml_safer::Result<()> {
    let (tag, is_untagged) = (node.tag.as_deref(), node.tag.is_none());
    match &*node.value {
        YamlValue::Scalar(text, style) => {
            // Folding changes where lines end.
            let style = if *style == ScalarStyle::Folded {
                ScalarStyle::Literal
            } else {
                *style
            };
            emitter.emit(Event::scalar(
                None,
                tag,
                text,
                is_untagged,
                is_untagged,
                style,
            ))
        }
        YamlValue::List(items) => {
            emitter.emit(Event::sequence_start(
                None,
                tag,
                is_untagged,
                SequenceStyle::Block,
            ))?;
            items.iter().try_for_each(|item| emit(emitter, item))?;
            emitter.emit(Event::sequence_end())
        }
        YamlValue::Map(pairs) => {
            emitter.emit(Event::mapping_start(
                None,
                tag,
                is_untagged,
                MappingStyle::Block,
            ))?;
            pairs
                .iter()
                .flat_map(|(key, value)| [key, value])
                .try_for_each(|child| emit(emitter, child))?;
            emitter.emit(Event::mapping_end())
        }
    }
}
