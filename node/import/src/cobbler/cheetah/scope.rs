//! Translates names, literals and operators to Tera.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::LazyLock;

use regex::Regex;

use super::python::Expr;
use super::text::{self, TeraPart, quoted};
use super::values::{
    ANY, BOOL, LIST, Level, MAP, NONE, NUMBER, Stop, TEXT, Types, Value, cannot, types_of,
};
use super::{Surroundings, Variable};
use crate::site::is_secret;

/// Names that a placeholder finds in Python or Cheetah, if the site does not have them.
const BUILT_IN: &str = "abs all any ascii bin bool bytes chr compile copyright credits dict dir eval exec exit filter float format \
    hash help hex id input int iter len license list locals map max min next object oct open ord pow print property quit range repr \
    round set slice sorted str sum super tuple type vars zip self trans write os sys time types exists unicode request session \
    shutdown respond application getVar varExists SNIPPET";
/// Variables that Cobbler computes from all its objects.
const COMPUTED: [&str; 4] = [
    "children",
    "mgmt_parameters",
    "repo_data",
    "template_universe",
];
const TERA_WORDS: &str = "true false loop self and or not is in if else for continue break none null super \
    params machine node nodes medium ca ca_sha256 agent unset it";
/// Tera refuses expressions that are much longer or deeper.
const LENGTH_MAX: usize = 1500;
const DEPTH_MAX: usize = 16;

static AT_SIGNS: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"@@\S*?@@").ok());

/// What is known of a variable that the template sets.
#[derive(Clone)]
pub enum Local {
    Set(Value),
    Maybe(Value),
    /// Tera does not have its value, for this reason.
    Lost(&'static str),
}

/// What names mean at one place in a template.
pub struct Scope<'a> {
    pub around: &'a mut dyn Surroundings,
    /// By their names in Tera.
    pub locals: BTreeMap<String, Local>,
    /// Locals that are read where they may not be set. They must not have the value of an including template.
    pub unsure: BTreeSet<String>,
    /// Keeps the locals of an inlined snippet apart.
    pub suffix: String,
    /// While a placeholder is translated: what must hold so that Cheetah finds all its names.
    pub guards: Option<Vec<String>>,
    pub depth: usize,
}

impl Scope<'_> {
    pub fn local_name(&self, name: &str) -> String {
        let is_taken = TERA_WORDS.split(' ').any(|it| it == name) || name.ends_with('_');
        let prefix = if name.starts_with("global_") || name.starts_with("local_") {
            "local_"
        } else {
            ""
        };
        format!(
            "{prefix}{name}{}{}",
            if is_taken { "_" } else { "" },
            self.suffix
        )
    }

    pub fn guard(&mut self, condition: String) {
        if let Some(guards) = self.guards.as_mut().filter(|it| !it.contains(&condition)) {
            guards.push(condition);
        }
    }

    /// The result of `work`, and the conditions under which Cheetah finds its names.
    pub fn guarded<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> (T, Vec<String>) {
        let outer = self.guards.replace(Vec::new());
        let result = work(self);
        (
            result,
            mem::replace(&mut self.guards, outer).unwrap_or_default(),
        )
    }

    /// The value of a name. Cheetah looks at the locals, then at the globals, then at the site.
    pub fn look_up(&mut self, name: &str, sees_locals: bool) -> Result<Value, Stop> {
        let local = self.local_name(name);
        let global = format!("global_{name}");
        let inherited = Value::new(global.clone(), Level::Path, ANY);
        let mut found = Vec::new();
        let mut is_sure = false;
        if sees_locals && let Some(state) = self.locals.get(&local).cloned() {
            is_sure = matches!(state, Local::Set(_));
            found.push(self.read(name, state)?);
        }
        if !is_sure {
            match self.locals.get(&global) {
                Some(Local::Set(value)) => {
                    found.push(value.clone());
                    is_sure = true;
                }
                state if state.is_some() || self.around.is_global(name) => found.push(inherited),
                _ => {}
            }
        }
        if !is_sure && COMPUTED.contains(&name) {
            return cannot(format!(
                "Cobbler computes `${name}`, and the import does not"
            ));
        }
        if !is_sure && let Some(variable) = self.around.variable(name) {
            is_sure = variable.is_everywhere;
            found.push(self.of_site(name, variable));
        }
        let Some(value) = found
            .into_iter()
            .reduce(|first, next| first.or_default(&next))
        else {
            let is_built_in = sees_locals && BUILT_IN.split(' ').any(|it| it == name);
            return if is_built_in {
                cannot(format!("`${name}` is a part of Python or Cheetah"))
            } else {
                Err(Stop::NotFound)
            };
        };
        if !is_sure {
            self.guard(format!("{} is defined", value.tight()));
        }
        Ok(value)
    }

    fn of_site(&mut self, name: &str, variable: Variable) -> Value {
        let level = level_of(&variable.expression);
        let mut value = Value::new(variable.expression, level, types_of(variable.kind));
        if name == "interfaces" {
            let names = self.around.variable("interface_names");
            value.order = names.map(|it| it.expression);
        }
        value
    }

    fn read(&mut self, name: &str, local: Local) -> Result<Value, Stop> {
        match local {
            Local::Set(value) => Ok(value),
            Local::Maybe(value) => {
                self.unsure.insert(value.code.clone());
                Ok(value)
            }
            Local::Lost(reason) => cannot(format!("`{name}` {reason}")),
        }
    }

    /// Finished text, with its secrets taken out and its `@@name@@` filled in.
    pub fn parts(&mut self, text: &str) -> Result<Vec<TeraPart>, Stop> {
        let mut parts = Vec::new();
        let mut done = 0;
        for found in AT_SIGNS.iter().flat_map(|it| it.find_iter(text)) {
            let Some(variable) = self.around.variable(found.as_str().trim_matches('@')) else {
                return cannot("the name between `@@` and `@@` is no variable of the site");
            };
            parts.extend(text::without_secrets(
                &text[done..found.start()],
                self.around,
            ));
            parts.push(TeraPart::Print(variable.expression));
            done = found.end();
        }
        parts.extend(text::without_secrets(&text[done..], self.around));
        Ok(parts)
    }

    pub fn literal(&mut self, text: &str) -> Result<Value, Stop> {
        let texts = self.parts(text)?.into_iter().map(|part| match part {
            TeraPart::Text(text) => Value::new(quoted(&text), Level::Atom, TEXT),
            TeraPart::Print(code) | TeraPart::Tag(code) | TeraPart::Tera(code) => {
                Value::new(code.clone(), level_of(&code), TEXT)
            }
        });
        Ok(Value::joined(texts.collect()))
    }

    /// The value for a variable. A text is a secret if the name says so.
    pub fn value_for(&mut self, name: &str, expr: &Expr) -> Result<Value, Stop> {
        match expr {
            Expr::Text(text) if is_secret(name, &text.as_str().into()) && !text.contains("@@") => {
                Ok(Value::new(self.around.secret(text), Level::Path, TEXT))
            }
            _ => self.value(expr),
        }
    }

    pub fn value(&mut self, expr: &Expr) -> Result<Value, Stop> {
        // A row of operators is flat in Tera.
        let step = usize::from(!matches!(expr, Expr::Binary(..)));
        self.depth += step;
        let value = if self.depth > DEPTH_MAX {
            cannot("an expression is nested too deeply")
        } else {
            self.translate(expr)
        };
        self.depth -= step;
        match value {
            Ok(value) if value.level != Level::Atom && value.code.len() > LENGTH_MAX => {
                cannot("an expression is too long")
            }
            // Outside a placeholder Cobbler fails, but only if it gets there.
            Err(Stop::NotFound) if self.guards.is_none() => {
                let name = if let Expr::Name(name) | Expr::Field(_, name) = expr {
                    name
                } else {
                    "a variable"
                };
                Ok(Value::new(
                    format!(
                        "throw(message={})",
                        quoted(&format!("{name} is not defined"))
                    ),
                    Level::Filter,
                    TEXT,
                ))
            }
            other => other,
        }
    }

    /// The value of an operand that Python may skip.
    fn lazy(&mut self, expr: &Expr) -> Result<Value, Stop> {
        if self.guards.is_none() {
            return self.value(expr);
        }
        match self.guarded(|it| it.value(expr)) {
            (Ok(value), guards) if guards.is_empty() => Ok(value),
            (Err(Stop::Cannot(problem)), _) => cannot(problem),
            _ => cannot("a placeholder has a condition and a variable that may be missing"),
        }
    }

    pub fn list(&mut self, items: &[Expr]) -> Result<Value, Stop> {
        let values = items
            .iter()
            .map(|it| self.value(it))
            .collect::<Result<Vec<_>, _>>()?;
        if values
            .iter()
            .any(|it| it.types == LIST && it.items & LIST != 0)
        {
            return cannot("lists are nested too deeply");
        }
        let codes: Vec<_> = values.iter().map(|it| it.code.as_str()).collect();
        Ok(Value::list(
            format!("[{}]", codes.join(", ")),
            Level::Atom,
            values.iter().fold(0, |all, it| all | it.types),
        ))
    }

    fn translate(&mut self, expr: &Expr) -> Result<Value, Stop> {
        Ok(match expr {
            Expr::Text(text) => self.literal(text)?,
            Expr::Number(number) => Value::new(number.to_string(), Level::Filter, NUMBER),
            Expr::Bool(value) => Value::new(value.to_string(), Level::Filter, BOOL),
            Expr::None => Value::new("none".into(), Level::Filter, NONE),
            Expr::Name(name) => self.look_up(name, true)?,
            Expr::Bare(name) => match self.locals.get(&self.local_name(name)).cloned() {
                Some(local) => self.read(name, local)?,
                None => return cannot("a name without `$` is not set in this template"),
            },
            Expr::List(items) => self.list(items)?,
            Expr::Tuple(_) => return cannot("a tuple is translated only after `in` and `%`"),
            Expr::Map(pairs) => self.map(pairs)?,
            Expr::Field(of, name) => self.field(of, name)?,
            Expr::Call(function, arguments) => self.call(function, arguments)?,
            Expr::Index(of, index) => self.item(of, index)?,
            Expr::Slice(of, start, end) => {
                let of = self.value(of)?;
                let start = self.bound(start.as_deref())?;
                let end = self.bound(end.as_deref())?;
                Value {
                    code: format!("{}[{start}:{end}]", of.at(Level::Atom)),
                    level: Level::Atom,
                    ..of
                }
            }
            Expr::Not(inner) => Value::new(
                format!("not {}", self.value(inner)?.tight()),
                Level::And,
                BOOL,
            ),
            Expr::Choice(parts) => {
                let [condition, yes, no] = &**parts;
                let condition = self.value(condition)?.at(Level::Or);
                self.lazy(yes)?.only_if(&condition, &self.lazy(no)?)
            }
            Expr::Binary(sign, left, right) => self.binary(sign, left, right)?,
        })
    }

    fn map(&mut self, pairs: &[(Expr, Expr)]) -> Result<Value, Stop> {
        let mut codes = Vec::new();
        for (key, value) in pairs {
            let Expr::Text(key) = key else {
                return cannot("the key of a map is not a plain text");
            };
            codes.push(format!("{}: {}", quoted(key), self.value(value)?.code));
        }
        let code = format!("{{ {} }}", codes.join(", "));
        Ok(Value::new(code, Level::Atom, MAP))
    }

    /// `of[index]`.
    fn item(&mut self, of: &Expr, index: &Expr) -> Result<Value, Stop> {
        let of = self.value(of)?;
        let key = self.value(index)?;
        let types = match index {
            _ if of.order.is_some() => MAP,
            Expr::Text(key) => self.field_types(&of, key),
            _ if of.types == TEXT => TEXT,
            _ if of.types & !(TEXT | LIST) == 0 => (of.types & TEXT) | of.items,
            _ => ANY,
        };
        let code = format!("{}[{}]", of.at(Level::Atom), key.code);
        Ok(Value::new(code, Level::Atom, types))
    }

    /// One end of a slice, which may be open.
    fn bound(&mut self, end: Option<&Expr>) -> Result<String, Stop> {
        match end {
            Some(end) => Ok(self.value(end)?.code),
            None => Ok(String::new()),
        }
    }

    fn binary(&mut self, sign: &str, left: &Expr, right: &Expr) -> Result<Value, Stop> {
        if let Some(value) = self.idiom(sign, left, right)? {
            return Ok(value);
        }
        let a = self.value(left)?;
        if let "and" | "or" = sign {
            let b = self.lazy(right)?;
            let level = if sign == "or" { Level::Or } else { Level::And };
            return Ok(a.either(&b, format!("{} {sign} {}", a.at(level), b.at(level)), level));
        }
        if let "in" | "not in" = sign {
            return self.membership(sign, &a, right);
        }
        let b = self.value(right)?;
        operation(sign, &a, &b, right)
    }

    /// `in` and `not in`.
    fn membership(&mut self, sign: &str, item: &Value, among: &Expr) -> Result<Value, Stop> {
        let mut bag = self.bag(among)?;
        if let Expr::List(items) | Expr::Tuple(items) = among
            && mixes(item.types, bag.items)
        {
            let twins = items.iter().filter_map(|it| match it {
                Expr::Number(number @ (0 | 1)) => Some(Expr::Bool(*number == 1)),
                Expr::Bool(value) => Some(Expr::Number(i64::from(*value))),
                _ => None,
            });
            bag = self.list(&Vec::from_iter(items.iter().cloned().chain(twins)))?;
        }
        Ok(Value::test(format!(
            "{} {sign} {}",
            item.tight(),
            bag.tight()
        )))
    }
}

/// Whether a truth value may meet a number. In Python, True is 1 and False is 0, but not in Tera.
fn mixes(one: Types, other: Types) -> bool {
    one & BOOL != 0 && other & NUMBER != 0 || one & NUMBER != 0 && other & BOOL != 0
}

/// A comparison or a calculation. `b` is the value of `right`.
fn operation(sign: &str, a: &Value, b: &Value, right: &Expr) -> Result<Value, Stop> {
    let x = a.tight();
    let y = b.tight();
    let sum = format!("{} {sign} {}", a.at(Level::Sum), b.at(Level::Product));
    let sum = Value::new(sum, Level::Sum, NUMBER);
    let factor = a.at(Level::Product);
    let joined = Value::new(format!("{factor} ~ {y}"), Level::Product, TEXT);
    Ok(match (sign, right) {
        ("is" | "is not", Expr::None) => Value::test(format!("{x} {sign} none")),
        ("==" | "!=", Expr::Number(0 | 1) | Expr::Bool(_)) if mixes(a.types, b.types) => {
            let is_true = matches!(right, Expr::Number(1) | Expr::Bool(true));
            let both = if is_true { "[1, true]" } else { "[0, false]" };
            let test = if sign == "==" { "in" } else { "not in" };
            Value::test(format!("{x} {test} {both}"))
        }
        ("==" | "!=", _) if a.types == b.types => Value::test(format!("{x} {sign} {y}")),
        _ if (a.types | b.types) & !NUMBER == BOOL => {
            return cannot("it uses a truth value as a number");
        }
        ("==" | "!=" | "<" | ">" | "<=" | ">=", _) => Value::test(format!("{x} {sign} {y}")),
        ("+", _) if a.types == LIST || b.types == LIST => {
            a.either(b, format!("[...{x}, ...{y}]"), Level::Atom)
        }
        ("+", _) if a.types & TEXT == 0 || b.types & TEXT == 0 => sum,
        ("+", _) if a.types & b.types & NUMBER != 0 => {
            sum.only_if(&format!("{x} is number"), &joined)
        }
        ("+", _) => joined,
        ("-", _) => sum,
        // Tera rounds in another way if the divisor is negative.
        ("*", _) | ("//" | "%", Expr::Number(1..)) if a.types & b.types & NUMBER != 0 => {
            Value::new(format!("{factor} {sign} {y}"), Level::Product, NUMBER)
        }
        _ => return cannot(format!("`{sign}` is not translated for these values")),
    })
}

/// How tightly an expression from the surroundings binds.
fn level_of(code: &str) -> Level {
    match code {
        _ if code.contains(' ') => Level::Choice,
        _ if code
            .split('.')
            .all(|it| !it.is_empty() && super::python::word(it) == it) =>
        {
            Level::Path
        }
        _ if code.ends_with(']') => Level::Atom,
        _ => Level::Filter,
    }
}
