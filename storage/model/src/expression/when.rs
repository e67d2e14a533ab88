//! The condition of a step, written as in a template: `outputs.member == "no" and not params.dry`.
//!
//! ```text
//! any        = all { "or" all }
//! all        = term { "and" term }
//! term       = "not" term | "(" any ")" | comparison
//! comparison = operand [ sign operand | [ "not" ] "in" operand | "is" [ "not" ] ( "defined" | "undefined" ) ]
//! sign       = "==" | "!=" | "<=" | ">=" | "<" | ">"
//! operand    = literal | variable | "[" [ literal { "," literal } [ "," ] ] "]"
//! ```
//!
//! A condition is an `any`. The [`Lexer`] reads literals and variables.

use std::cell::RefCell;
use std::cmp::Ordering;

use serde_json::Value;

use super::lexer::Lexer;
use super::{KnownVariable, Lookup, Variable, as_text};

/// The longest condition, in bytes.
const LENGTH_MAX: usize = 1000;

/// How deep `not` and parentheses may be nested.
const DEPTH_MAX: usize = 32;

/// What can be asked for, for people.
const VARIABLES: &str = "write params.NAME, outputs.NAME, machine.name, machine.labels.NAME, machine.has_controller, machine.has_agent, machine.has_os or job.failed, and texts in quotes";

/// The texts that count as false.
const FALSE: [&str; 6] = ["", "false", "no", "off", "0", "{}"];

/// The signs that compare numbers, each with the orders for which it holds.
const ORDERS: [(&str, &[Ordering]); 4] = [
    ("<=", &[Ordering::Less, Ordering::Equal]),
    (">=", &[Ordering::Greater, Ordering::Equal]),
    ("<", &[Ordering::Less]),
    (">", &[Ordering::Greater]),
];

/// A condition that was read.
#[derive(Clone, Debug, PartialEq)]
pub enum When {
    Any(Vec<When>),
    All(Vec<When>),
    Not(Box<When>),
    IsTrue(Operand),
    IsDefined(Operand),
    Equals(Operand, Operand),
    IsIn(Operand, Operand),
    Ordered(Operand, &'static [Ordering], Operand),
}

/// One side of a comparison.
#[derive(Clone, Debug, PartialEq)]
pub enum Operand {
    Variable(Variable),
    Literal(Value),
}

impl When {
    /// Reads a condition. The error says what is wrong with it.
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.len() > LENGTH_MAX {
            return Err(format!("a condition can have at most {LENGTH_MAX} bytes"));
        }
        let mut words = Lexer::of(text);
        let condition = read_any(&mut words, 0)?;
        words.end().map(|()| condition)
    }

    /// Whether it holds. The error says why that cannot be decided.
    pub fn holds(&self, lookup: Lookup<'_>) -> Result<bool, String> {
        Ok(match self {
            Self::Any(parts) => has_part(parts, true, lookup)?,
            Self::All(parts) => !has_part(parts, false, lookup)?,
            Self::Not(inner) => !inner.holds(lookup)?,
            Self::IsDefined(Operand::Variable(variable)) => {
                lookup(variable) != KnownVariable::Undefined
            }
            Self::IsDefined(Operand::Literal(_)) => true,
            Self::IsTrue(operand) => operand
                .text(lookup)?
                .is_some_and(|text| !FALSE.iter().any(|it| text.eq_ignore_ascii_case(it))),
            Self::Equals(left, right) => {
                let both = left.text(lookup)?.zip(right.text(lookup)?);
                both.is_some_and(|(left, right)| left == right)
            }
            Self::IsIn(item, list) => match item.text(lookup)?.zip(list.value(lookup)?) {
                Some((item, Value::Array(items))) => items.iter().any(|it| as_text(it) == item),
                Some((part, text)) => as_text(&text).contains(&part),
                None => false,
            },
            Self::Ordered(left, orders, right) => {
                let both = left.number(lookup)?.zip(right.number(lookup)?);
                both.is_some_and(|(left, right)| orders.contains(&left.cmp(&right)))
            }
        })
    }

    /// Whether it asks for a variable for which `is_meant` holds.
    pub fn asks(&self, is_meant: &dyn Fn(&Variable) -> bool) -> bool {
        let is_it = |operand: &Operand| matches!(operand, Operand::Variable(it) if is_meant(it));
        match self {
            Self::Any(parts) | Self::All(parts) => parts.iter().any(|it| it.asks(is_meant)),
            Self::Not(inner) => inner.asks(is_meant),
            Self::IsTrue(only) | Self::IsDefined(only) => is_it(only),
            Self::Equals(left, right) | Self::IsIn(left, right) | Self::Ordered(left, _, right) => {
                is_it(left) || is_it(right)
            }
        }
    }

    fn negated_if(self, is_negated: bool) -> Self {
        match is_negated {
            true => Self::Not(Box::new(self)),
            false => self,
        }
    }
}

/// The names of the outputs that a condition asks for.
pub fn outputs_in(condition: &str) -> Vec<String> {
    let names = RefCell::new(Vec::new());
    if let Ok(when) = When::parse(condition) {
        when.asks(&|variable| {
            if let Variable::Output(name) = variable {
                names.borrow_mut().push(name.clone());
            }
            false
        });
    }
    names.into_inner()
}

/// Whether one of the parts has this result. Later parts are not looked at.
fn has_part(parts: &[When], result: bool, lookup: Lookup<'_>) -> Result<bool, String> {
    for part in parts {
        if part.holds(lookup)? == result {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Operand {
    fn value(&self, lookup: Lookup<'_>) -> Result<Option<Value>, String> {
        match self {
            Self::Literal(value) => Ok(Some(value.clone())),
            Self::Variable(variable) => match lookup(variable) {
                KnownVariable::Undefined => Ok(None),
                KnownVariable::Value(value) => Ok(Some(value)),
                KnownVariable::Secret => Err(format!(
                    "{variable} is a secret, so only `is defined` can be asked of it"
                )),
            },
        }
    }

    fn text(&self, lookup: Lookup<'_>) -> Result<Option<String>, String> {
        Ok(self.value(lookup)?.as_ref().map(as_text))
    }

    fn number(&self, lookup: Lookup<'_>) -> Result<Option<i128>, String> {
        let parse = |text: String| {
            let number = text.parse();
            number.map_err(|_| format!("`{text}` is no whole number, so it has no order"))
        };
        self.text(lookup)?.map(parse).transpose()
    }
}

fn read_any(words: &mut Lexer<'_>, depth: usize) -> Result<When, String> {
    let mut parts = vec![read_all(words, depth)?];
    while words.take("or") {
        parts.push(read_all(words, depth)?);
    }
    Ok(When::Any(parts))
}

fn read_all(words: &mut Lexer<'_>, depth: usize) -> Result<When, String> {
    let mut parts = vec![read_term(words, depth)?];
    while words.take("and") {
        parts.push(read_term(words, depth)?);
    }
    Ok(When::All(parts))
}

fn read_term(words: &mut Lexer<'_>, depth: usize) -> Result<When, String> {
    if depth >= DEPTH_MAX {
        return Err(format!(
            "a condition can be nested at most {DEPTH_MAX} deep"
        ));
    }
    if words.take("not") {
        return Ok(read_term(words, depth + 1)?.negated_if(true));
    }
    if words.take("(") {
        let inner = read_any(words, depth + 1)?;
        return words.require(")").map(|()| inner);
    }
    read_comparison(words)
}

fn read_comparison(words: &mut Lexer<'_>) -> Result<When, String> {
    let left = read_operand(words)?;
    for (sign, is_negated) in [("==", false), ("!=", true)] {
        if words.take(sign) {
            return Ok(When::Equals(left, read_operand(words)?).negated_if(is_negated));
        }
    }
    for (sign, orders) in ORDERS {
        if words.take(sign) {
            let right = read_operand(words)?;
            // Without variables, only a literal can fail.
            left.number(&|_| KnownVariable::Undefined)?;
            right.number(&|_| KnownVariable::Undefined)?;
            return Ok(When::Ordered(left, orders, right));
        }
    }
    if words.take("is") {
        let is_negated = words.take("not");
        if words.take("undefined") {
            return Ok(When::IsDefined(left).negated_if(!is_negated));
        }
        words.require("defined")?;
        return Ok(When::IsDefined(left).negated_if(is_negated));
    }
    let is_negated = words.take("not");
    if is_negated {
        words.require("in")?;
    } else if !words.take("in") {
        return Ok(When::IsTrue(left));
    }
    Ok(When::IsIn(left, read_operand(words)?).negated_if(is_negated))
}

fn read_operand(words: &mut Lexer<'_>) -> Result<Operand, String> {
    if words.take("[") {
        let mut items = Vec::new();
        while let Some(item) = words.literal()? {
            items.push(Value::from(item));
            if !words.take(",") {
                break;
            }
        }
        words.require("]")?;
        return Ok(Operand::Literal(items.into()));
    }
    match words.literal()? {
        Some(text) => Ok(Operand::Literal(text.into())),
        None => words.variable(VARIABLES).map(Operand::Variable),
    }
}
