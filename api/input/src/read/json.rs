//! Reads JSON with line numbers.

use std::cell::{Cell, RefCell};
use std::{fmt, io};

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Number, Value};

use super::node::each_once;
use super::room::{MAP_BYTES, Room, VALUE_BYTES};
use super::{Content, Field, InputFault, InputNode, SMALL_ROOM, relaxed, text};

/// Advice for an object that has a field twice.
const OUTER: &str = "is `}, {` missing before a new object?";

/// Why a text cannot be read.
pub(super) enum Unread {
    /// It is not JSON.
    Not(InputFault),
    /// A string in it continues on the next line.
    Torn(InputFault),
}

/// Reads a short JSON text with one value.
pub fn json(bytes: &[u8]) -> Result<Value, InputFault> {
    json_within(bytes, SMALL_ROOM).map(Value::from)
}

/// Reads a JSON text with one value, which may take about `room` bytes of memory. The result has no line numbers.
pub fn json_within(bytes: &[u8], room: usize) -> Result<InputNode, InputFault> {
    let text = text(bytes)?;
    // The fast way gives no line numbers. They are only needed for errors.
    let reader = serde_json::Deserializer::from_str(&text);
    let without_lines = JsonSource {
        seen: Cell::new((0, 0)),
        ..JsonSource::new(&text, room)
    };
    whole(&without_lines, reader).or_else(|_| {
        let source = JsonSource::new(&text, room);
        whole(&source, serde_json::Deserializer::from_reader(&source))
    })
}

/// Reads one value, and checks that nothing follows it.
fn whole<'a>(
    source: &JsonSource<'_>,
    mut reader: serde_json::Deserializer<impl serde_json::de::Read<'a>>,
) -> Result<InputNode, InputFault> {
    let node = source.outer().deserialize(&mut reader).map_err(no_json)?;
    reader.end().map_err(no_json)?;
    match source.faults.take().into_iter().next() {
        Some(fault) => Err(fault),
        None => Ok(node),
    }
}

/// Reads several values in a row. Also returns fields that are defined twice.
pub(super) fn documents(
    text: &str,
    room: usize,
) -> Result<(Vec<InputNode>, Vec<InputFault>), Unread> {
    let source = JsonSource::new(text, room);
    let mut reader = serde_json::Deserializer::from_reader(&source);
    let mut found = Vec::new();
    while found.is_empty() || reader.end().is_err() {
        let node = source.outer().deserialize(&mut reader);
        found.push(node.map_err(|error| unread(text, error))?);
    }
    Ok((found, source.faults.take()))
}

fn unread(text: &str, error: serde_json::Error) -> Unread {
    let line = match error.column() {
        // The last byte was a line break.
        0 => error.line().saturating_sub(1),
        _ => error.line(),
    };
    let octet = || {
        let line = text.split('\n').nth(line.checked_sub(1)?)?;
        line.as_bytes().get(error.column().checked_sub(1)?)
    };
    let ends = error.column() == 0 || octet() == Some(&b'\r');
    if ends && error.is_syntax() && relaxed::has_broken_string(text) {
        let advice =
            "a string continues on the next line; close its quote, or write \\n for a line break";
        return Unread::Torn(InputFault::new(line, advice));
    }
    Unread::Not(no_json(error))
}

fn no_json(error: serde_json::Error) -> InputFault {
    let text = error.to_string();
    let place = format!(" at line {} column {}", error.line(), error.column());
    let mut problem = text
        .strip_suffix(place.as_str())
        .unwrap_or(&text)
        .to_owned();
    if error.is_eof() {
        problem.insert_str(0, "the text ends too early, a part of it may be missing: ");
    }
    InputFault::new(error.line().max(1), problem)
}

/// A text that is read byte by byte, so that the position of the reader is known.
struct JsonSource<'a> {
    text: &'a str,
    read: Cell<usize>,
    /// An earlier position, and its line.
    seen: Cell<(usize, usize)>,
    faults: RefCell<Vec<InputFault>>,
    room: Room,
}

impl io::Read for &JsonSource<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let octet = self.text.as_bytes().get(self.read.get());
        match (buffer.first_mut(), octet) {
            (Some(place), Some(octet)) => {
                *place = *octet;
                self.read.set(self.read.get() + 1);
                Ok(1)
            }
            _ => Ok(0),
        }
    }
}

impl<'a> JsonSource<'a> {
    fn new(text: &'a str, room: usize) -> Self {
        Self {
            text,
            read: Cell::new(0),
            seen: Cell::new((0, 1)),
            faults: RefCell::default(),
            room: Room::new(room),
        }
    }

    fn outer(&self) -> Reading<'_> {
        let advice = OUTER;
        Reading {
            source: self,
            advice,
        }
    }

    /// The line that was read last.
    fn line(&self) -> usize {
        let (from, line) = self.seen.get();
        let last = self.read.get().saturating_sub(1).max(from);
        let between = self.text.as_bytes().get(from..last).unwrap_or_default();
        let line = line + between.iter().filter(|octet| **octet == b'\n').count();
        self.seen.set((last, line));
        line
    }

    /// The number that was read last. The reader may already be a little further.
    fn number(&self) -> Option<String> {
        let read = self.text.as_bytes().get(..self.read.get())?;
        let part = |octet: &u8| octet.is_ascii_digit() || b"+-.eE".contains(octet);
        let end = read.iter().rposition(part)? + 1;
        let before = read[..end].iter().rposition(|octet| !part(octet));
        let digits = &read[before.map_or(0, |at| at + 1)..end];
        String::from_utf8(digits.to_vec()).ok()
    }
}

/// Builds nodes from JSON.
#[derive(Clone, Copy)]
struct Reading<'a> {
    source: &'a JsonSource<'a>,
    /// Advice for a map that has a field twice.
    advice: &'a str,
}

impl Reading<'_> {
    fn node(self, content: Content) -> InputNode {
        let line = self.source.line();
        InputNode { line, content }
    }

    fn take_room<E: Error>(self, bytes: usize) -> Result<(), E> {
        self.source.room.take(bytes).map_err(E::custom)
    }

    fn inner(self) -> Self {
        let advice = "keep one of them";
        Self { advice, ..self }
    }

    fn number<E>(self, value: impl Into<Value>) -> Result<InputNode, E> {
        let value = value.into();
        Ok(self.node(match self.source.number() {
            None => InputNode::from(value).content,
            typed => Content::Plain { typed, value },
        }))
    }
}

impl<'de> DeserializeSeed<'de> for Reading<'_> {
    type Value = InputNode;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<InputNode, D::Error> {
        self.take_room::<D::Error>(VALUE_BYTES)?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Reading<'_> {
    type Value = InputNode;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E: Error>(self) -> Result<InputNode, E> {
        Ok(self.node(Content::Plain {
            typed: Some("null".to_owned()),
            value: Value::Null,
        }))
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<InputNode, E> {
        Ok(self.node(Content::Plain {
            typed: Some(value.to_string()),
            value: value.into(),
        }))
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<InputNode, E> {
        self.number(value)
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<InputNode, E> {
        self.number(value)
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<InputNode, E> {
        self.number(Number::from_f64(value).map_or(Value::Null, Value::Number))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<InputNode, E> {
        Ok(self.node(Content::Text(text.to_owned())))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<InputNode, A::Error> {
        let line = self.source.line();
        let mut found = Vec::new();
        while let Some(item) = items.next_element_seed(self)? {
            found.push(item);
        }
        let content = Content::List(found);
        Ok(InputNode { line, content })
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<InputNode, A::Error> {
        self.take_room::<A::Error>(MAP_BYTES)?;
        let line = self.source.line();
        let mut fields = Vec::new();
        while let Some(name) = entries.next_key()? {
            let line = self.source.line();
            let value = entries.next_value_seed(self.inner())?;
            fields.push(Field { name, line, value });
        }
        each_once(
            &mut fields,
            self.advice,
            &mut self.source.faults.borrow_mut(),
        );
        let content = Content::Map(fields);
        Ok(InputNode { line, content })
    }
}
