//! An expression of Tera, and the types that its value can have.

use super::CheetahType;
use super::text::quoted;

/// The types that a value can have, one bit for each.
pub type Types = u8;
pub const TEXT: Types = 1;
pub const NUMBER: Types = 2;
pub const BOOL: Types = 4;
pub const LIST: Types = 8;
pub const MAP: Types = 16;
pub const NONE: Types = 32;
pub const ANY: Types = 63;

/// How tightly Tera binds an expression.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub enum Level {
    Choice,
    Or,
    And,
    Test,
    Sum,
    Product,
    Filter,
    Atom,
    /// A variable with its fields.
    Path,
}

#[derive(Clone)]
pub struct Value {
    pub code: String,
    pub level: Level,
    pub types: Types,
    /// The types of the items, if it is a list.
    pub items: Types,
    /// If it is the map of the interfaces: their names in Cobbler's order.
    pub order: Option<String>,
}

impl Value {
    pub fn new(code: String, level: Level, types: Types) -> Self {
        Self {
            code,
            level,
            types,
            items: TEXT | NUMBER | MAP,
            order: None,
        }
    }

    pub fn list(code: String, level: Level, items: Types) -> Self {
        Self {
            items,
            ..Self::new(code, level, LIST)
        }
    }

    pub fn test(code: String) -> Self {
        Self::new(code, Level::Test, BOOL)
    }

    /// The code, for a place that needs at least `level`.
    pub fn at(&self, level: Level) -> String {
        if self.level >= level {
            self.code.clone()
        } else {
            format!("({})", self.code)
        }
    }

    /// The code as the operand of a filter, a test or a comparison.
    pub fn tight(&self) -> String {
        self.at(Level::Filter)
    }

    pub fn filter(&self, filter: &str, types: Types) -> Self {
        Self::new(format!("{} | {filter}", self.tight()), Level::Filter, types)
    }

    /// A value that is this one or `other`.
    pub fn either(&self, other: &Self, code: String, level: Level) -> Self {
        let items = [self, other]
            .iter()
            .filter(|it| it.types & LIST != 0)
            .fold(0, |all, it| all | it.items);
        let order = self.order.clone().filter(|_| self.order == other.order);
        Self {
            code,
            level,
            types: self.types | other.types,
            items,
            order,
        }
    }

    pub fn or_default(&self, other: &Self) -> Self {
        self.either(
            other,
            format!("{} | default(value={})", self.tight(), other.code),
            Level::Filter,
        )
    }

    pub fn only_if(&self, condition: &str, other: &Self) -> Self {
        self.either(
            other,
            format!("{} if {condition} else {}", self.at(Level::Or), other.code),
            Level::Choice,
        )
    }

    /// What Cheetah prints for it. `None` stays, because Tera also prints nothing for it.
    pub fn printed(&self) -> Result<Self, Stop> {
        if self.types == MAP {
            return cannot("it prints a whole map, whose order is lost");
        }
        if self.types & LIST != 0 && self.items & (BOOL | NONE) != 0 {
            return cannot("it prints a list with truth values or `None`");
        }
        // Python has other quotes than Tera, and changes them if an item has one.
        let refusal = Self::new(
            r#"throw(message="a printed list has quotes")"#.into(),
            Level::Filter,
            TEXT,
        );
        let list = self.filter(r#"str | replace(from='"', to="'")"#, TEXT);
        let list = list.only_if(
            &format!(
                r#""'" not in {} | str | replace(from='\\"', to="'")"#,
                self.tight()
            ),
            &refusal,
        );
        let mut printed = self.clone();
        for (types, test, text) in [
            (LIST, "array", list),
            (BOOL, "bool", self.filter("str | capitalize", TEXT)),
        ] {
            if self.types == types {
                printed = text;
            } else if self.types & types != 0 {
                printed = text.only_if(&format!("{} is {test}", self.tight()), &printed);
            }
        }
        Ok(printed)
    }

    /// Python's `str`.
    pub fn as_text(&self) -> Result<Self, Stop> {
        let mut text = self.printed()?;
        if text.types != TEXT {
            text = text.filter("str", TEXT);
        }
        if self.types & NONE != 0 {
            text = Self::new(quoted("None"), Level::Atom, TEXT)
                .only_if(&format!("{} is none", self.tight()), &text);
        }
        Ok(text)
    }

    /// The texts, one after the other.
    pub fn joined(mut texts: Vec<Self>) -> Self {
        if texts.len() > 1 {
            return Self::new(
                texts
                    .iter()
                    .map(Self::tight)
                    .collect::<Vec<_>>()
                    .join(" ~ "),
                Level::Product,
                TEXT,
            );
        }
        texts
            .pop()
            .unwrap_or(Self::new(quoted(""), Level::Atom, TEXT))
    }
}

/// Why an expression has no value.
pub enum Stop {
    /// Cheetah never finds a name in it.
    NotFound,
    Cannot(String),
}

impl From<Stop> for String {
    fn from(stop: Stop) -> Self {
        match stop {
            Stop::NotFound => "it needs a variable or a field that the site does not have".into(),
            Stop::Cannot(problem) => problem,
        }
    }
}

pub fn cannot<T>(problem: impl Into<String>) -> Result<T, Stop> {
    Err(Stop::Cannot(problem.into()))
}

pub fn types_of(kind: CheetahType) -> Types {
    match kind {
        CheetahType::Text => TEXT,
        CheetahType::Number => NUMBER,
        CheetahType::Bool => BOOL,
        CheetahType::List => LIST,
        CheetahType::Map => MAP,
        CheetahType::Unknown => ANY,
    }
}
