//! The expressions of Kea's classes, as far as a class of Muster can say them.

use std::sync::LazyLock;

use regex::Regex;

use super::options::{code_of, unquoted};
use crate::dhcp::clients::{Clients, PARTS_MAX};
use crate::dhcp::comparisons::{self, ComparedBytes, NoCondition, Sent, WHOLE};
use crate::dhcp::values;
use crate::lookup;

/// The built-in classes of clients with a reservation, and without one.
pub const KNOWN: &str = "KNOWN";
pub const UNKNOWN: &str = "UNKNOWN";

/// The only option whose `.text` is sure to be its bytes.
pub const VENDOR_CLASS: u8 = 60;

static TOKEN: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"'[^']*'|[0-9]+(\.[0-9]+){3}|[\w-]+|==|\S").ok());

/// What an expression comes to.
pub struct Test {
    pub clients: Clients,
    /// It compares values that are never equal, which its author will not have meant.
    pub is_suspect: bool,
    /// Where `clients` only comes close to it.
    pub caveats: Vec<&'static str>,
}

fn tokens_of(text: &str) -> Vec<&str> {
    let tokens = TOKEN.iter().flat_map(|regex| regex.find_iter(text));
    tokens.map(|token| token.as_str()).collect()
}

/// The classes that an expression names.
pub fn named_classes(text: &str) -> Vec<&str> {
    let tokens = tokens_of(text);
    let mut names = Vec::new();
    for window in tokens.windows(3) {
        if let ["member", "(", name] = window {
            names.extend(unquoted(name));
        }
    }
    if tokens.contains(&"known") || tokens.contains(&"unknown") {
        names.push(KNOWN);
    }
    names
}

/// None if Muster cannot say it. `members` gives the clients of a class.
pub fn read(text: &str, members: &dyn Fn(&str) -> Option<Clients>) -> Option<Test> {
    let tokens = tokens_of(text);
    // Each of these is a level of recursion.
    let levels = tokens.iter().filter(|token| matches!(**token, "(" | "not"));
    if levels.count() > PARTS_MAX {
        return None;
    }
    let mut parser = Parser {
        tokens: &tokens,
        members,
        is_suspect: false,
        caveats: Vec::new(),
    };
    let clients = parser.any()?;
    let is_whole = parser.tokens.is_empty() && clients.parts() <= PARTS_MAX;
    is_whole.then_some(Test {
        clients,
        is_suspect: parser.is_suspect,
        caveats: parser.caveats,
    })
}

/// One side of a comparison.
enum Data {
    Constant(Vec<u8>),
    Sent(Sent, ComparedBytes),
    /// Bytes as `hexstring` gives them, with this mark between them.
    Printed(Sent, ComparedBytes, String),
    Exists(Sent),
}

/// Each method returns None where the expression is wrong, or beyond Muster.
struct Parser<'a> {
    tokens: &'a [&'a str],
    members: &'a dyn Fn(&str) -> Option<Clients>,
    is_suspect: bool,
    caveats: Vec<&'static str>,
}

impl<'a> Parser<'a> {
    fn token(&mut self) -> Option<&'a str> {
        self.tokens.split_off_first().copied()
    }

    fn eats(&mut self, wanted: &str) -> bool {
        self.tokens.first() == Some(&wanted) && self.token().is_some()
    }

    fn demand(&mut self, sign: &str) -> Option<()> {
        self.eats(sign).then_some(())
    }

    /// The token after a sign.
    fn after(&mut self, sign: &str) -> Option<&'a str> {
        self.demand(sign)?;
        self.token()
    }

    /// Stops early if it grows too large. Then tokens are left, and the caller gives up.
    fn any(&mut self) -> Option<Clients> {
        let mut clients = self.all()?;
        while clients.parts() <= PARTS_MAX && self.eats("or") {
            clients = clients.or(self.all()?);
        }
        Some(clients)
    }

    fn all(&mut self) -> Option<Clients> {
        let mut clients = self.operand()?;
        while clients.parts() <= PARTS_MAX && self.eats("and") {
            clients = clients.and(self.operand()?);
        }
        Some(clients)
    }

    fn operand(&mut self) -> Option<Clients> {
        if self.eats("not") {
            self.operand().map(Clients::negated)
        } else if self.eats("(") {
            let clients = self.any()?;
            self.demand(")")?;
            Some(clients)
        } else if self.eats("member") {
            let name = unquoted(self.after("(")?)?;
            self.demand(")")?;
            (self.members)(name)
        } else if self.eats("known") {
            (self.members)(KNOWN)
        } else if self.eats("unknown") {
            (self.members)(UNKNOWN)
        } else {
            self.comparison()
        }
    }

    fn comparison(&mut self) -> Option<Clients> {
        let left = self.data()?;
        if let Data::Exists(sent) = left {
            self.caveats.extend(comparisons::caveat_of_exists(sent));
            return comparisons::exists(sent).ok();
        }
        self.demand("==")?;
        match equal(left, self.data()?) {
            Ok(clients) => Some(clients),
            // The rest of the expression still counts.
            Err(NoCondition::Wrong) => {
                self.is_suspect = true;
                Some(Clients::NOBODY)
            }
            Err(NoCondition::Unknown) => None,
        }
    }

    fn data(&mut self) -> Option<Data> {
        match self.token()? {
            "option" => self.option(Sent::Option),
            "relay4" => self.option(Sent::Agent),
            "pkt4" => match self.after(".")? {
                "mac" => Some(Data::Sent(Sent::Mac, WHOLE)),
                "giaddr" => Some(Data::Sent(Sent::Relay, WHOLE)),
                _ => None,
            },
            "substring" => self.substring(),
            "hexstring" => self.hexstring(),
            token => constant(token).map(Data::Constant),
        }
    }

    /// `[60].hex` and the like.
    fn option(&mut self, with_code: fn(u8) -> Sent) -> Option<Data> {
        let name = self.after("[")?;
        let sent = with_code(name.parse().ok().or_else(|| code_of(name))?);
        self.demand("]")?;
        match self.after(".")? {
            "exists" => Some(Data::Exists(sent)),
            "hex" => Some(Data::Sent(sent, WHOLE)),
            "text" if sent == Sent::Option(VENDOR_CLASS) => Some(Data::Sent(sent, WHOLE)),
            _ => None,
        }
    }

    /// `(data, start, length)`.
    fn substring(&mut self) -> Option<Data> {
        self.demand("(")?;
        let whole = self.data()?;
        let start: usize = self.after(",")?.parse().ok()?;
        let length: Option<usize> = match self.after(",")? {
            "all" => None,
            number => Some(number.parse().ok()?),
        };
        self.demand(")")?;
        match whole {
            Data::Sent(sent, WHOLE) => Some(Data::Sent(sent, (start, length))),
            Data::Printed(sent, WHOLE, mark) if start == 0 => {
                // A byte takes two digits and a mark, but the last has no mark.
                let bytes = length?.saturating_add(mark.len()) / (2 + mark.len());
                Some(Data::Printed(sent, (0, Some(bytes)), mark))
            }
            _ => None,
        }
    }

    /// `(data, mark)`.
    fn hexstring(&mut self) -> Option<Data> {
        self.demand("(")?;
        let Data::Sent(sent, part) = self.data()? else {
            return None;
        };
        let mark = unquoted(self.after(",")?)?;
        self.demand(")")?;
        Some(Data::Printed(sent, part, mark.to_owned()))
    }
}

/// The clients for which both sides are equal.
fn equal(left: Data, right: Data) -> Result<Clients, NoCondition> {
    match (left, right) {
        (Data::Constant(left), Data::Constant(right)) if left == right => Ok(Clients::EVERYONE),
        (Data::Constant(_), Data::Constant(_)) => Ok(Clients::NOBODY),
        (Data::Sent(sent, part), Data::Constant(value))
        | (Data::Constant(value), Data::Sent(sent, part)) => {
            comparisons::equals(sent, part, &value)
        }
        (Data::Printed(sent, part, mark), Data::Constant(text))
        | (Data::Constant(text), Data::Printed(sent, part, mark)) => {
            comparisons::equals(sent, part, &printed_bytes(&text, &mark)?)
        }
        _ => Err(NoCondition::Unknown),
    }
}

/// The bytes of which `hexstring` makes this text.
fn printed_bytes(text: &[u8], mark: &str) -> Result<Vec<u8>, NoCondition> {
    let text = String::from_utf8_lossy(text);
    // Kea prints small letters.
    if text.contains(|letter: char| letter.is_ascii_uppercase()) {
        return Err(NoCondition::Wrong);
    }
    let bytes = values::bytes(&text).ok_or(NoCondition::Unknown)?;
    let pairs = Vec::from_iter(bytes.iter().map(|byte| format!("{byte:02x}")));
    if pairs.join(mark) == text {
        Ok(bytes)
    } else {
        Err(NoCondition::Unknown)
    }
}

fn constant(token: &str) -> Option<Vec<u8>> {
    if let Some(text) = unquoted(token) {
        return Some(text.into());
    }
    if token.to_ascii_lowercase().starts_with("0x") {
        return values::bytes(token);
    }
    // A number has four bytes, as an address has.
    lookup::address(token)
        .map(|address| address.octets().to_vec())
        .or_else(|| values::number(token, 4))
}
