//! Walks the pieces of a template, and follows which variables are set where.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use super::calls::{in_order, receiver, unless_missing};
use super::python::Expr;
use super::scope::{Local, Scope};
use super::syntax::{self, Piece};
use super::text::{self, TeraPart};
use super::values::{Level, MAP, Stop, Value, cannot};
use super::{CheetahFault, Surroundings, globals_in};

/// Muster allows no more loops inside each other.
const LOOPS_MAX: usize = 2;
/// Tera nests each `elif` too, and has a limit for tags and expressions together.
const BRANCHES_MAX: usize = 24;
const LOCALS_MAX: usize = 300;
const INLINED_MAX: usize = 30;
const IN_LOOP: Local = Local::Lost(
    "is set in a loop and read after it or in its next round, where Tera has forgotten it",
);

type Locals = BTreeMap<String, Local>;

/// An `if` or a `for` that has not ended yet.
struct Block {
    name: &'static str,
    line: usize,
    /// The locals at its start.
    before: Locals,
    /// The locals at the end of each branch so far.
    branches: Vec<Locals>,
    has_else: bool,
}

struct Walk<'a> {
    scope: Scope<'a>,
    parts: Vec<TeraPart>,
    /// Text that is not in `parts` yet, because a secret may go on in the next piece.
    text: String,
    blocks: Vec<Block>,
    inlined: usize,
    /// For each snippet: its Cheetah text, if it must be inlined.
    sources: BTreeMap<String, Option<String>>,
}

pub fn translate(
    pieces: &[(usize, Piece)],
    around: &mut dyn Surroundings,
) -> Result<String, CheetahFault> {
    let scope = Scope {
        around,
        locals: Locals::new(),
        unsure: BTreeSet::new(),
        suffix: String::new(),
        guards: None,
        depth: 0,
    };
    let mut walk = Walk {
        scope,
        parts: Vec::new(),
        text: String::new(),
        blocks: Vec::new(),
        inlined: 0,
        sources: BTreeMap::new(),
    };
    walk.pieces(pieces)?;
    let mut parts: Vec<_> = walk
        .scope
        .unsure
        .iter()
        .map(|name| TeraPart::Tag(format!("set {name} = unset")))
        .collect();
    parts.append(&mut walk.parts);
    Ok(text::write(&parts))
}

/// The locals after two branches meet.
fn merged(mut all: Locals, mut other: Locals) -> Locals {
    for (name, local) in &mut all {
        *local = match (local.clone(), other.remove(name)) {
            (lost @ Local::Lost(_), _) | (_, Some(lost @ Local::Lost(_))) => lost,
            (Local::Set(a), Some(Local::Set(b))) => {
                Local::Set(a.either(&b, name.clone(), Level::Path))
            }
            (Local::Set(a) | Local::Maybe(a), Some(Local::Set(b) | Local::Maybe(b))) => {
                Local::Maybe(a.either(&b, name.clone(), Level::Path))
            }
            (Local::Set(a) | Local::Maybe(a), None) => Local::Maybe(a),
        };
    }
    all.extend(other.into_iter().map(|(name, it)| {
        (
            name,
            if let Local::Set(value) = it {
                Local::Maybe(value)
            } else {
                it
            },
        )
    }));
    all
}

/// The argument of `$SNIPPET(…)`.
fn snippet_name(expr: &Expr) -> Option<&Expr> {
    match expr {
        Expr::Call(function, arguments)
            if **function == Expr::Name("SNIPPET".into()) && arguments.len() == 1 =>
        {
            arguments.first()
        }
        _ => None,
    }
}

/// The text with which the value of `expr` is sure to start.
fn prefix(mut expr: &Expr) -> &str {
    loop {
        match expr {
            Expr::Binary("+" | "%", inner, _) => expr = inner,
            Expr::Call(function, _) => expr = receiver(function, "format").unwrap_or(&Expr::None),
            Expr::Text(text) => return text.split(['%', '{']).next().unwrap_or(""),
            _ => return "",
        }
    }
}

impl Walk<'_> {
    fn pieces(&mut self, pieces: &[(usize, Piece)]) -> Result<(), CheetahFault> {
        let outer = self.blocks.len();
        for (at, (line, piece)) in pieces.iter().enumerate() {
            let fault = |problem: String| CheetahFault {
                line: *line,
                problem,
            };
            if matches!(
                piece,
                Piece::Elif(_) | Piece::Else | Piece::End(_) | Piece::Jump(_)
            ) && self.blocks.len() == outer
            {
                return Err(fault(
                    "this directive has no `#if` or `#for` before it".into(),
                ));
            }
            self.piece(*line, piece, &pieces[at..])
                .map_err(|it| fault(it.into()))?;
            if self.scope.locals.len() > LOCALS_MAX
                || self
                    .blocks
                    .iter()
                    .map(|it| it.branches.len() + 1)
                    .sum::<usize>()
                    > BRANCHES_MAX
            {
                return Err(fault(
                    "it has too many variables, or too many conditions inside each other".into(),
                ));
            }
        }
        if let Some(block) = self.blocks.get(outer) {
            return Err(CheetahFault {
                line: block.line,
                problem: format!("this `#{}` has no end", block.name),
            });
        }
        self.flush().map_err(|it| CheetahFault {
            line: pieces.last().map_or(1, |(line, _)| *line),
            problem: it.into(),
        })
    }

    fn flush(&mut self) -> Result<(), Stop> {
        let parts = self.scope.parts(&mem::take(&mut self.text))?;
        self.parts.extend(parts);
        Ok(())
    }

    fn push(&mut self, part: TeraPart) -> Result<(), Stop> {
        self.flush()?;
        self.parts.push(part);
        Ok(())
    }

    fn loops(&self) -> usize {
        self.blocks.iter().filter(|it| it.name == "for").count()
    }

    fn open(&mut self, name: &'static str, line: usize) {
        self.blocks.push(Block {
            name,
            line,
            before: self.scope.locals.clone(),
            branches: Vec::new(),
            has_else: false,
        });
    }

    /// Notes that the Tera variable `name` has this value from now on.
    fn note(&mut self, name: String, value: Value) {
        self.scope.locals.insert(
            name.clone(),
            Local::Set(Value {
                code: name,
                level: Level::Path,
                ..value
            }),
        );
    }

    fn set(&mut self, name: String, value: Value) -> Result<(), Stop> {
        self.push(TeraPart::Tag(format!("set {name} = {}", value.code)))?;
        self.note(name, value);
        Ok(())
    }

    /// `rest` is this piece and all after it.
    fn piece(&mut self, line: usize, piece: &Piece, rest: &[(usize, Piece)]) -> Result<(), Stop> {
        match piece {
            Piece::Text(text) => {
                self.text += text;
                Ok(())
            }
            Piece::Placeholder { raw, first, expr } => self.placeholder(raw, first, expr.as_ref()),
            Piece::Echo(expr) if snippet_name(expr).is_some() => {
                self.placeholder("", "", Some(expr))
            }
            Piece::Echo(expr) => {
                let value = self.scope.value(expr)?.printed()?;
                self.push(TeraPart::Print(value.code))
            }
            Piece::Set {
                name,
                is_global,
                value,
            } => self.assign(name, *is_global, value),
            Piece::Import(names) => {
                self.lose(names, &Local::Lost("comes from a Python module"));
                Ok(())
            }
            Piece::For(names, list) => self.start_loop(line, names, list, rest),
            Piece::Jump(_) if self.loops() == 0 => cannot("this directive has no `#for` before it"),
            Piece::Jump(name) => self.push(TeraPart::Tag((*name).into())),
            Piece::If(condition) => {
                self.open("if", line);
                self.condition("if", condition)
            }
            Piece::Elif(condition) => {
                self.next_branch(false)?;
                self.condition("elif", condition)
            }
            Piece::Else => {
                self.next_branch(true)?;
                self.push(TeraPart::Tag("else".into()))
            }
            Piece::End(name) => self.end(name),
        }
    }

    fn assign(&mut self, name: &str, is_global: bool, value: &Expr) -> Result<(), Stop> {
        if is_global && self.loops() > 0 {
            return cannot("`#set global` in a loop is not translated");
        }
        let value = self.scope.value_for(name, value)?;
        if is_global {
            self.set(format!("global_{name}"), value)
        } else {
            self.set(self.scope.local_name(name), value)
        }
    }

    /// Notes that Tera does not have the values of these locals.
    fn lose(&mut self, names: &[String], why: &Local) {
        for name in names {
            self.scope
                .locals
                .insert(self.scope.local_name(name), why.clone());
        }
    }

    fn condition(&mut self, tag: &str, condition: &Expr) -> Result<(), Stop> {
        let code = self.scope.value(condition)?.at(Level::Or);
        self.push(TeraPart::Tag(format!("{tag} {code}")))
    }

    /// Each branch begins with the locals from before the `if`.
    fn next_branch(&mut self, is_else: bool) -> Result<(), Stop> {
        let Some(block) = self
            .blocks
            .last_mut()
            .filter(|it| it.name == "if" && !it.has_else)
        else {
            return cannot("this `#else` or `#elif` belongs to no `#if`");
        };
        let ended = mem::replace(&mut self.scope.locals, block.before.clone());
        block.branches.push(ended);
        block.has_else = is_else;
        Ok(())
    }

    fn end(&mut self, name: &str) -> Result<(), Stop> {
        let Some(mut block) = self.blocks.pop().filter(|it| it.name == name) else {
            return cannot(format!("this `#end` belongs to no `#{name}`"));
        };
        // Without an `else`, it may be that no branch runs.
        if !block.has_else {
            block.branches.push(block.before);
        }
        let last = mem::take(&mut self.scope.locals);
        self.scope.locals = block.branches.into_iter().fold(last, merged);
        self.push(TeraPart::Tag(format!("end{name}")))
    }

    fn start_loop(
        &mut self,
        line: usize,
        names: &[String],
        over: &Expr,
        rest: &[(usize, Piece)],
    ) -> Result<(), Stop> {
        if self.loops() == LOOPS_MAX {
            return cannot("Muster allows only two loops inside each other");
        }
        let mut map = None;
        let pairs_of = receiver(over, "items").or(receiver(over, "iteritems"));
        let list = match (names, over, pairs_of) {
            ([_], Expr::Tuple(items), _) => self.scope.list(items)?,
            ([_], ..) => in_order(self.scope.value(over)?)?,
            ([_, _], _, Some(of)) => {
                let whole = Value {
                    types: MAP,
                    ..self.scope.value(of)?
                };
                map = Some(whole.clone());
                in_order(whole)?
            }
            _ => {
                return cannot(
                    "a loop with several variables is translated only for `$interfaces.items()`",
                );
            }
        };
        self.lose_locals_of_loop(rest);
        self.open("for", line);
        let mut names = names.iter().map(|it| self.scope.local_name(it));
        let key = names.next().unwrap_or_default();
        let second = names.next();
        self.push(TeraPart::Tag(format!(
            "for {key} in {}",
            list.at(Level::Or)
        )))?;
        self.note(
            key.clone(),
            Value::new(String::new(), Level::Path, list.items),
        );
        // Tera goes through the keys, because only their list has the order.
        let Some((name, map)) = second.zip(map) else {
            return Ok(());
        };
        let code = format!("{}[{key}]", map.at(Level::Atom));
        self.set(name, Value::new(code, Level::Atom, MAP))
    }

    /// Tera forgets after each round what a loop has set. `rest` begins with the loop.
    fn lose_locals_of_loop(&mut self, rest: &[(usize, Piece)]) {
        let mut depth = 0;
        for (_, piece) in rest {
            match piece {
                Piece::For(names, _) => {
                    self.lose(names, &IN_LOOP);
                    depth += 1;
                }
                Piece::Set {
                    name,
                    is_global: false,
                    ..
                } => self.lose(std::slice::from_ref(name), &IN_LOOP),
                Piece::End("for") => depth -= 1,
                _ => {}
            }
            if depth == 0 {
                break;
            }
        }
    }

    fn placeholder(&mut self, raw: &str, first: &str, expr: Option<&Expr>) -> Result<(), Stop> {
        let name = expr.and_then(snippet_name);
        if let Some(Expr::Text(name)) = name {
            return self.snippet(name);
        }
        let (value, guards) = self.scope.guarded(|scope| match name.or(expr) {
            Some(expr) => scope.value(expr),
            // Python stops at the first name that it does not find, as in `$(cat /proc/cmdline)`.
            None if first.is_empty() || raw.contains(" else ") => {
                cannot("this form of Python expression is not translated")
            }
            None => scope
                .look_up(first, true)
                .and_then(|_| cannot("this form of Python expression is not translated")),
        });
        let value = match value {
            Err(Stop::NotFound) if !raw.is_empty() => {
                self.text += raw;
                return Ok(());
            }
            other => other?,
        };
        let Some(name) = name else {
            let mut printed = value.printed()?;
            if !guards.is_empty() {
                printed = unless_missing(&printed, &guards, &self.scope.literal(raw)?);
            }
            return self.push(TeraPart::Print(printed.code));
        };
        let tera = self
            .scope
            .around
            .computed_snippet(prefix(name), &value.tight())
            .map_err(Stop::Cannot)?;
        if guards.is_empty() {
            return self.push(TeraPart::Tera(tera));
        }
        self.push(TeraPart::Tag(format!("if {}", guards.join(" and "))))?;
        self.parts
            .extend([TeraPart::Tera(tera), TeraPart::Tag("else".into())]);
        self.text += raw;
        self.push(TeraPart::Tag("endif".into()))
    }

    fn snippet(&mut self, name: &str) -> Result<(), Stop> {
        let Some(source) = self.source_to_inline(name) else {
            let tera = self.scope.around.snippet(name).map_err(Stop::Cannot)?;
            return self.push(TeraPart::Tera(tera));
        };
        self.inlined += 1;
        if self.inlined > INLINED_MAX {
            return cannot("it calls too many snippets with `#set global`");
        }
        let outer = mem::replace(&mut self.scope.suffix, format!("_{}_", self.inlined));
        let result = syntax::parse(&source).and_then(|pieces| self.pieces(&pieces));
        self.scope.suffix = outer;
        result.or_else(
            |CheetahFault { line, problem }| match problem.starts_with("line ") {
                true => cannot(problem),
                false => cannot(format!("line {line} of the snippet `{name}`: {problem}")),
            },
        )
    }

    /// The text of a snippet that sets a global, itself or through other snippets. An include could not hand it back.
    fn source_to_inline(&mut self, name: &str) -> Option<String> {
        if let Some(known) = self.sources.get(name) {
            return known.clone();
        }
        let mut open = vec![name.to_owned()];
        let mut seen = BTreeSet::new();
        let mut sets_global = false;
        while !sets_global && let Some(next) = open.pop() {
            let Some(source) = seen
                .insert(next.clone())
                .then(|| self.scope.around.snippet_source(&next))
                .flatten()
            else {
                continue;
            };
            sets_global = !globals_in(&source).is_empty();
            for (_, piece) in syntax::parse(&source).unwrap_or_default() {
                if let Piece::Placeholder {
                    expr: Some(expr), ..
                }
                | Piece::Echo(expr) = &piece
                    && let Some(Expr::Text(name)) = snippet_name(expr)
                {
                    open.push(name.clone());
                }
            }
        }
        let source = sets_global
            .then(|| self.scope.around.snippet_source(name))
            .flatten();
        self.sources.insert(name.into(), source.clone());
        source
    }
}
