//! The expressions of dhcp-eval(5), as far as a class of Muster can say them.

use super::IscTranslator;
use super::definitions::Definitions;
use super::syntax::Statement;
use crate::dhcp::clients::{Clients, PARTS_MAX};
use crate::dhcp::comparisons::{self, ComparedBytes, NoCondition, Sent, WHOLE};
use crate::dhcp::values::{self, Item};
use crate::report::Field;

const CLIENT_IDENTIFIER: u8 = 61;

/// Where a packet has the address of its relay, and how long that is.
const RELAY_FIELD: (usize, usize) = (24, 4);

/// The base and the width with which `binary-to-ascii` prints a MAC.
const HEXADECIMAL_BYTES: (usize, usize) = (16, 8);

/// A value in an expression.
#[derive(Clone, Debug)]
pub enum Data {
    Constant(Vec<u8>),
    Sent(Sent, ComparedBytes),
    /// Bytes as text, as `binary-to-ascii(16, 8, ":", …)` gives them.
    Printed(Sent, ComparedBytes),
}

impl IscTranslator<'_, '_> {
    /// The clients that meet the condition with which a statement ends, from the item `start` on. `fields` depend on it.
    pub(super) fn condition(
        &mut self,
        statement: &Statement,
        start: usize,
        fields: &[Field],
    ) -> Clients {
        let items = statement.items_from(start);
        let clients = match Parser::whole(items, &self.definitions, Parser::clients) {
            // A part that nobody meets does not make the whole false.
            Err(NoCondition::Wrong) if items.iter().any(widens) => Err(NoCondition::Unknown),
            clients => clients,
        };
        if clients.is_ok() && !fields.is_empty() {
            self.report_inexact(statement, items, fields);
        }
        self.clients_of(statement, clients, fields)
    }

    /// Reports where Muster only comes close to an expression that it can translate.
    pub(super) fn report_inexact(
        &mut self,
        statement: &Statement,
        items: &[Item],
        fields: &[Field],
    ) {
        if negates_conjunction(items) {
            let text = "In dhcpd `not (A and B)` is false for a client that does not meet A. In Muster it is true.";
            self.differs(statement, fields, text);
        }
        for pair in items.windows(2) {
            if let [word, option] = pair
                && is_word(word, "exists")
                && let Some(text) = self.caveat_of_exists(&option.text())
            {
                self.differs(statement, fields, text);
            }
        }
        if items.iter().any(|item| is_word(item, "pick-first-value")) {
            let text = "Muster compares only the MAC. dhcpd compared the client identifier instead, if a client sent one.";
            self.differs(statement, fields, text);
        }
    }

    fn caveat_of_exists(&self, option: &str) -> Option<&'static str> {
        comparisons::caveat_of_exists(self.definitions.sent(&option.to_ascii_lowercase())?)
    }

    /// Settles a statement that chooses clients. If Muster cannot tell them, it is nobody, and the report names `fields`.
    pub(super) fn clients_of(
        &mut self,
        statement: &Statement,
        clients: Result<Clients, NoCondition>,
        fields: &[Field],
    ) -> Clients {
        let place = &statement.place;
        let subject = statement.subject();
        if fields.is_empty() && clients == Err(NoCondition::Unknown) {
            self.import.report.no_effect(place, &subject);
            return Clients::NOBODY;
        }
        self.import.report.decides(place, fields);
        self.used(statement);
        self.import.clients_or_nobody(clients, place, &subject)
    }
}

/// The value that all of these items stand for.
pub fn data(items: &[Item], definitions: &Definitions) -> Result<Data, NoCondition> {
    Parser::whole(items, definitions, Parser::data)
}

/// The same, unless it depends on the request.
pub fn constant(items: &[Item], definitions: &Definitions) -> Option<Vec<u8>> {
    match data(items, definitions) {
        Ok(Data::Constant(bytes)) => Some(bytes),
        _ => None,
    }
}

pub fn is_word(item: &Item, wanted: &str) -> bool {
    matches!(item, Item::Word(word) if word.eq_ignore_ascii_case(wanted))
}

fn widens(item: &Item) -> bool {
    ["or", "not", "!="].iter().any(|word| is_word(item, word))
}

/// Whether there is an `and` in the brackets after a `not`.
fn negates_conjunction(items: &[Item]) -> bool {
    // For each open bracket, whether it is negated.
    let mut brackets = Vec::new();
    let mut follows_not = false;
    for item in items {
        if is_word(item, "(") {
            brackets.push(follows_not);
        } else if is_word(item, ")") {
            brackets.pop();
        } else if is_word(item, "and") && brackets.contains(&true) {
            return true;
        }
        follows_not = is_word(item, "not");
    }
    false
}

struct Parser<'a> {
    items: &'a [Item],
    definitions: &'a Definitions,
}

impl<'a> Parser<'a> {
    /// Reads all of the items by one of the other functions.
    fn whole<T>(
        items: &'a [Item],
        definitions: &'a Definitions,
        read: impl FnOnce(&mut Self) -> Result<T, NoCondition>,
    ) -> Result<T, NoCondition> {
        // This also limits the depth of the recursion.
        let nests = |item: &&Item| is_word(item, "(") || is_word(item, "not");
        if items.iter().filter(nests).count() > PARTS_MAX {
            return Err(NoCondition::Unknown);
        }
        let mut parser = Self { items, definitions };
        let found = read(&mut parser)?;
        if !parser.items.is_empty() {
            return Err(NoCondition::Unknown);
        }
        Ok(found)
    }

    fn next(&mut self) -> Result<&'a Item, NoCondition> {
        self.items.split_off_first().ok_or(NoCondition::Unknown)
    }

    /// Takes the next item if it is this word.
    fn eats(&mut self, wanted: &str) -> bool {
        let is_next = self.items.first().is_some_and(|item| is_word(item, wanted));
        is_next && self.next().is_ok()
    }

    fn expect(&mut self, wanted: &str) -> Result<(), NoCondition> {
        self.eats(wanted).then_some(()).ok_or(NoCondition::Unknown)
    }

    /// dhcpd gives `and` and `or` the same precedence.
    fn clients(&mut self) -> Result<Clients, NoCondition> {
        let mut clients = self.operand()?;
        while clients.parts() <= PARTS_MAX {
            if self.eats("and") {
                clients = clients.and(self.operand()?);
            } else if self.eats("or") {
                clients = clients.or(self.operand()?);
            } else {
                return Ok(clients);
            }
        }
        Err(NoCondition::Unknown)
    }

    fn operand(&mut self) -> Result<Clients, NoCondition> {
        if self.eats("not") {
            self.operand().map(Clients::negated)
        } else if self.eats("exists") {
            comparisons::exists(self.option()?)
        } else if self.eats("known") {
            Ok(self.definitions.known.clone())
        } else if self.eats("static") {
            Ok(Clients::reserved())
        } else {
            self.comparison_or_brackets()
        }
    }

    /// A bracket can begin a value or a condition, so this tries both.
    fn comparison_or_brackets(&mut self) -> Result<Clients, NoCondition> {
        let before = self.items;
        if let Ok(left) = self.data() {
            let sign = self.next()?.text();
            return compared(left, &sign, self.data()?);
        }
        self.items = before;
        self.expect("(")?;
        let clients = self.clients()?;
        self.expect(")")?;
        Ok(clients)
    }

    fn option(&mut self) -> Result<Sent, NoCondition> {
        let name = self.next()?.text().to_ascii_lowercase();
        match name.as_str() {
            "agent.circuit-id" => Ok(Sent::Agent(1)),
            "agent.remote-id" => Ok(Sent::Agent(2)),
            _ => self.definitions.sent(&name).ok_or(NoCondition::Unknown),
        }
    }

    /// Two arguments that are numbers.
    fn numbers(&mut self) -> Result<(usize, usize), NoCondition> {
        let first = self.number()?;
        self.expect(",")?;
        Ok((first, self.number()?))
    }

    fn number(&mut self) -> Result<usize, NoCondition> {
        let text = self.next()?.text();
        text.parse().map_err(|_| NoCondition::Unknown)
    }

    fn data(&mut self) -> Result<Data, NoCondition> {
        let word = match self.next()? {
            Item::Quoted(bytes) => return Ok(Data::Constant(bytes.clone())),
            Item::Word(word) => word.to_ascii_lowercase(),
        };
        let data = match word.as_str() {
            "option" => return Ok(Data::Sent(self.option()?, WHOLE)),
            "hardware" => return Ok(Data::Sent(Sent::Hardware, WHOLE)),
            "(" => self.data()?,
            function if self.eats("(") => self.call(function)?,
            digits => {
                return values::bytes(digits)
                    .map(Data::Constant)
                    .ok_or(NoCondition::Unknown);
            }
        };
        self.expect(")")?;
        Ok(data)
    }

    /// Reads the arguments of a function.
    fn call(&mut self, function: &str) -> Result<Data, NoCondition> {
        match function {
            "substring" => self.substring(),
            "binary-to-ascii" => self.printed(),
            "concat" => concatenated(self.arguments()?),
            "packet" if self.numbers()? == RELAY_FIELD => Ok(Data::Sent(Sent::Relay, WHOLE)),
            "pick-first-value" => match self.arguments()?.as_slice() {
                // Most identifiers are the same as the hardware address. The report names the others.
                [Data::Sent(Sent::Option(CLIENT_IDENTIFIER), WHOLE), hardware] => {
                    Ok(hardware.clone())
                }
                _ => Err(NoCondition::Unknown),
            },
            _ => Err(NoCondition::Unknown),
        }
    }

    fn arguments(&mut self) -> Result<Vec<Data>, NoCondition> {
        let mut arguments = vec![self.data()?];
        while self.eats(",") {
            arguments.push(self.data()?);
        }
        Ok(arguments)
    }

    fn substring(&mut self) -> Result<Data, NoCondition> {
        let Data::Sent(sent, WHOLE) = self.data()? else {
            return Err(NoCondition::Unknown);
        };
        self.expect(",")?;
        let (start, length) = self.numbers()?;
        Ok(Data::Sent(sent, (start, Some(length))))
    }

    fn printed(&mut self) -> Result<Data, NoCondition> {
        let form = self.numbers()?;
        self.expect(",")?;
        match self.arguments()?.as_slice() {
            [Data::Constant(mark), Data::Sent(sent, part)]
                if form == HEXADECIMAL_BYTES && mark == b":" =>
            {
                Ok(Data::Printed(*sent, *part))
            }
            _ => Err(NoCondition::Unknown),
        }
    }
}

fn concatenated(parts: Vec<Data>) -> Result<Data, NoCondition> {
    let mut all = Vec::new();
    for part in parts {
        let Data::Constant(bytes) = part else {
            return Err(NoCondition::Unknown);
        };
        all.extend(bytes);
    }
    Ok(Data::Constant(all))
}

fn compared(left: Data, sign: &str, right: Data) -> Result<Clients, NoCondition> {
    match (left, sign, right) {
        (left, "=", right) => equals(left, right),
        (left, "!=", right) => equals(left, right).map(Clients::negated),
        (Data::Sent(sent, WHOLE), "~=" | "~~", Data::Constant(pattern)) => {
            let start = plain_start(&pattern).ok_or(NoCondition::Unknown)?;
            comparisons::equals(sent, (0, Some(start.len())), start)
        }
        _ => Err(NoCondition::Unknown),
    }
}

/// The text of a regular expression that only says how something begins.
fn plain_start(pattern: &[u8]) -> Option<&[u8]> {
    let start = pattern.strip_prefix(b"^")?;
    let start = start.strip_suffix(b".*").unwrap_or(start);
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b" :_-".contains(byte);
    start.iter().all(is_plain).then_some(start)
}

pub fn equals(left: Data, right: Data) -> Result<Clients, NoCondition> {
    match (left, right) {
        (Data::Sent(sent, part), Data::Constant(value))
        | (Data::Constant(value), Data::Sent(sent, part)) => {
            comparisons::equals(sent, part, &value)
        }
        (Data::Printed(sent, part), Data::Constant(text)) => {
            let value = printed_as(&String::from_utf8_lossy(&text)).ok_or(NoCondition::Wrong)?;
            comparisons::equals(sent, part, &value)
        }
        _ => Err(NoCondition::Unknown),
    }
}

/// The bytes that dhcpd prints as this text: in lower case, and without a zero before a digit.
fn printed_as(text: &str) -> Option<Vec<u8>> {
    let bytes = values::bytes(text)?;
    let printed = Vec::from_iter(bytes.iter().map(|byte| format!("{byte:x}")));
    (printed.join(":") == text).then_some(bytes)
}
