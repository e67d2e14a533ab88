//! Draws configurations from a grammar. Grammars are read when the test runs, so a change needs no compiler.
//!
//! A grammar is a list of rules, and begins at the rule `file`. Each indented line of a rule has a number and a text.
//!
//! | rule | gives |
//! |---|---|
//! | `one NAME` | one of its texts; the numbers are weights |
//! | `some NAME` | each text with its chance in percent, in a random order, on lines of their own |
//! | `list NAME` | the same, with commas between them |
//!
//! | in a text | means |
//! |---|---|
//! | `<NAME a=1>` | this rule; in it and below it, `$a` is `1` |
//! | `<number>` | a new number, so that a value shows from which statement it comes |
//! | `<+flag>` | sets a flag for the rest of the configuration |
//! | `?flag`, `?!flag` at the start | the text is drawn only with this flag, or only without it |
//! | `\n` | a new line |
//! | `@server`, `@import` at the start of a line | only this one reads the line |
//!
//! The variables `host` and `link` also say to which clients a line belongs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::Path;

use crate::clients::AskingClient;

type Variables = BTreeMap<String, String>;

pub struct Grammar {
    rules: BTreeMap<String, GrammarRule>,
}

struct GrammarRule {
    /// What stands between its texts. None if it gives only one.
    separator: Option<&'static str>,
    choices: Vec<GrammarChoice>,
}

struct GrammarChoice {
    weight: u64,
    condition: Option<String>,
    text: String,
}

impl Grammar {
    pub fn read(server: &str) -> Self {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/imports");
        let text = std::fs::read_to_string(folder.join(format!("{server}.grammar"))).unwrap();
        let mut rules = BTreeMap::new();
        for paragraph in text.split("\n\n") {
            let mut lines = paragraph.lines().filter(|line| !line.starts_with('#'));
            let Some(head) = lines.next() else {
                continue;
            };
            let (separator, name) = match head.split_once(' ') {
                Some(("one", name)) => (None, name),
                Some(("some", name)) => (Some("\n"), name),
                Some(("list", name)) => (Some(",\n"), name),
                _ => panic!("`{head}` begins no rule"),
            };
            let choices = lines.map(GrammarChoice::read).collect();
            rules.insert(name.to_owned(), GrammarRule { separator, choices });
        }
        Self { rules }
    }

    pub fn draw(&self, seed: u64) -> Configuration {
        let mut drawing = Drawing {
            grammar: self,
            random: seed,
            flags: BTreeSet::new(),
            last_number: 0,
        };
        let pieces = drawing.rule("file", &Variables::new());
        Configuration {
            seed,
            lines: lines_of(&pieces),
        }
    }
}

impl GrammarChoice {
    fn read(line: &str) -> Self {
        let (weight, rest) = first_word(line.trim());
        let (condition, text) = match rest.strip_prefix('?').map(first_word) {
            Some((flag, text)) => (Some(flag.to_owned()), text),
            None => (None, rest),
        };
        Self {
            weight: weight.parse().expect("a number before each text"),
            condition,
            text: text.replace("\\n", "\n"),
        }
    }
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

/// The clients to which a statement belongs.
#[derive(Clone, Copy)]
enum Owner {
    Everyone,
    Link(u8),
    Host(u8),
}

impl Owner {
    /// A host comes first, because ISC dhcpd knows it also outside the subnet in which it stands.
    fn of(variables: &Variables) -> Self {
        let number = |name: &str| variables.get(name)?.parse::<u8>().ok();
        match (number("host"), number("link")) {
            (Some(host), _) => Self::Host(host),
            (None, Some(link)) => Self::Link(link),
            (None, None) => Self::Everyone,
        }
    }
}

/// Some text of a configuration.
struct Piece {
    text: String,
    owner: Owner,
}

/// A configuration that is being drawn.
struct Drawing<'a> {
    grammar: &'a Grammar,
    random: u64,
    flags: BTreeSet<String>,
    last_number: u32,
}

impl Drawing<'_> {
    /// SplitMix64. The generators of `rand` may change with its version, and a seed must keep its configuration.
    fn below(&mut self, limit: u64) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.random;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % limit
    }

    fn allows(&self, choice: &GrammarChoice) -> bool {
        let Some(condition) = &choice.condition else {
            return true;
        };
        match condition.strip_prefix('!') {
            Some(flag) => !self.flags.contains(flag),
            None => self.flags.contains(condition),
        }
    }

    fn rule(&mut self, name: &str, variables: &Variables) -> Vec<Piece> {
        let grammar = self.grammar;
        let Some(rule) = grammar.rules.get(name) else {
            panic!("the grammar has no rule `{name}`");
        };
        match rule.separator {
            None => self.one(&rule.choices, variables),
            Some(separator) => self.some(&rule.choices, separator, variables),
        }
    }

    fn one(&mut self, choices: &[GrammarChoice], variables: &Variables) -> Vec<Piece> {
        let allowed = Vec::from_iter(choices.iter().filter(|choice| self.allows(choice)));
        let total: u64 = allowed.iter().map(|choice| choice.weight).sum();
        let mut point = self.below(total);
        for choice in allowed {
            if point < choice.weight {
                return self.text(&choice.text, variables);
            }
            point -= choice.weight;
        }
        unreachable!("the point is below the sum of the weights")
    }

    fn some(
        &mut self,
        choices: &[GrammarChoice],
        separator: &str,
        variables: &Variables,
    ) -> Vec<Piece> {
        let mut left = Vec::from_iter(choices);
        let mut pieces = Vec::new();
        while !left.is_empty() {
            let position = self.below(left.len() as u64);
            let choice = left.remove(position as usize);
            if !self.allows(choice) || self.below(100) >= choice.weight {
                continue;
            }
            let drawn = self.text(&choice.text, variables);
            if !pieces.is_empty() && !drawn.is_empty() {
                pieces.push(Piece {
                    text: separator.to_owned(),
                    owner: Owner::of(variables),
                });
            }
            pieces.extend(drawn);
        }
        pieces
    }

    fn text(&mut self, text: &str, variables: &Variables) -> Vec<Piece> {
        let mut text = text.to_owned();
        for (name, value) in variables {
            text = text.replace(&format!("${name}"), value);
        }
        let owner = Owner::of(variables);
        let piece = |text: String| Piece { text, owner };
        let mut pieces = Vec::new();
        let mut rest = text.as_str();
        while let Some((before, after)) = rest.split_once('<') {
            let (call, after) = after.split_once('>').expect("a `>` after each `<`");
            pieces.push(piece(before.to_owned()));
            if let Some(flag) = call.strip_prefix('+') {
                self.flags.insert(flag.to_owned());
            } else if call == "number" {
                self.last_number += 1;
                pieces.push(piece(self.last_number.to_string()));
            } else {
                pieces.extend(self.call(call, variables));
            }
            rest = after;
        }
        pieces.push(piece(rest.to_owned()));
        pieces.retain(|piece| !piece.text.is_empty());
        pieces
    }

    fn call(&mut self, call: &str, variables: &Variables) -> Vec<Piece> {
        let (name, arguments) = first_word(call);
        let mut variables = variables.clone();
        for argument in arguments.split_whitespace() {
            let (variable, value) = argument.split_once('=').expect("a variable, as in a=1");
            variables.insert(variable.to_owned(), value.to_owned());
        }
        self.rule(name, &variables)
    }
}

/// A piece for each line that is not empty. It has the owner of its first character.
fn lines_of(pieces: &[Piece]) -> Vec<Piece> {
    let mut lines = Vec::new();
    let mut open: Option<Piece> = None;
    for piece in pieces {
        for character in piece.text.chars() {
            if character == '\n' {
                lines.extend(open.take());
                continue;
            }
            let line = open.get_or_insert_with(|| Piece {
                text: String::new(),
                owner: piece.owner,
            });
            line.text.push(character);
        }
    }
    lines.extend(open);
    lines
}

/// Who reads a configuration.
#[derive(Clone, Copy)]
pub enum ConfigReader {
    Server,
    Import,
}

pub struct Configuration {
    pub seed: u64,
    lines: Vec<Piece>,
}

impl Configuration {
    /// The file. A line has the same number for both readers.
    pub fn text(&self, reader: ConfigReader) -> String {
        let mut text = String::new();
        for line in &self.lines {
            text.push_str(match (first_word(&line.text), reader) {
                (("@server", rest), ConfigReader::Server)
                | (("@import", rest), ConfigReader::Import) => rest,
                (("@server" | "@import", _), _) => "",
                _ => line.text.as_str(),
            });
            text.push('\n');
        }
        text
    }

    /// The lines with their numbers, for people.
    pub fn listing(&self) -> Vec<String> {
        let lines = self.lines.iter().enumerate();
        lines
            .map(|(index, line)| format!("{:4} {}", index + 1, line.text))
            .collect()
    }

    /// Whether there is a line with this number, and it is neither of another host nor of another link.
    pub fn concerns(&self, number: usize, client: &AskingClient) -> bool {
        let line = number.checked_sub(1).and_then(|at| self.lines.get(at));
        line.is_some_and(|line| match line.owner {
            Owner::Everyone => true,
            Owner::Link(link) => link == client.link.number(),
            Owner::Host(host) => Some(host) == client.host,
        })
    }

    /// Whether the address stands in the host of this client.
    pub fn fixes(&self, client: &AskingClient, address: Ipv4Addr) -> bool {
        let address = address.to_string();
        self.lines.iter().any(|line| {
            let is_own = matches!(line.owner, Owner::Host(host) if Some(host) == client.host);
            is_own && line.text.contains(&address)
        })
    }
}
