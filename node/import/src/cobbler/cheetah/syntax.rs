//! Cuts a Cheetah template into texts, placeholders and directives. Blanks and line ends vanish where Cheetah drops them.

use std::sync::LazyLock;

use regex::Regex;

use super::CheetahFault;
use super::python::{self, Expr, word};

pub const BLANKS: [char; 3] = [' ', '\t', '\x0c'];
const TRANSLATED: &str =
    "import from slurp raw echo set if for else elif pass break continue unless errorCatcher end";
const OTHERS: &str = "extends implements super include cache filter silent transform call arg capture attr def block defmacro closure \
    del while stop return yield repeat assert raise try except finally breakpoint compiler compiler-settings shBang encoding i18n";

static SNIPPET: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"SNIPPET::([A-Za-z0-9_/.-]+)").ok());
/// Cheetah's `#unicode`, which may look like a comment, and `@@…@@` with a computed name.
static UNUSUAL: LazyLock<Option<Regex>> = LazyLock::new(|| {
    Regex::new(r"(?m)^[ \t]*#[ \t]{0,5}unicode[: \t]*[-A-Za-z0-9_.]*[ \t]*$|@@[^\s@]*\$[^\s@]*@@")
        .ok()
});

#[derive(Debug)]
pub enum Piece {
    Text(String),
    /// `raw` is what Cobbler prints if a name is not found. `first` is the name with which it starts.
    Placeholder {
        raw: String,
        first: String,
        expr: Option<Expr>,
    },
    Echo(Expr),
    Set {
        name: String,
        is_global: bool,
        value: Expr,
    },
    /// The names that an `#import` may define.
    Import(Vec<String>),
    If(Expr),
    Elif(Expr),
    Else,
    For(Vec<String>, Expr),
    /// `break` or `continue`.
    Jump(&'static str),
    /// The end of an `if` or a `for`.
    End(&'static str),
}

/// The pieces, each with its line.
pub fn parse(source: &str) -> Result<Vec<(usize, Piece)>, CheetahFault> {
    let mut source = source
        .replace("\r\n", "\n")
        .replace('\r', "\n")
        .replace("TEMPLATE::", "$");
    if let Some(snippet) = SNIPPET.as_ref() {
        source = snippet.replace_all(&source, "$$SNIPPET('$1')").into_owned();
    }
    if let Some(found) = UNUSUAL.as_ref().and_then(|it| it.find(&source)) {
        let line = source[..found.start()].matches('\n').count() + 1;
        return Err(CheetahFault {
            line,
            problem: "`#unicode` and placeholders inside `@@…@@` are not translated".into(),
        });
    }
    let mut reader = CheetahReader {
        source: &source,
        at: 0,
        line: 1,
        pieces: Vec::new(),
        is_pending: false,
        is_short: false,
    };
    reader.all().map_err(|problem| CheetahFault {
        line: reader.line,
        problem,
    })?;
    Ok(reader.pieces)
}

pub struct CheetahReader<'a> {
    pub source: &'a str,
    pub at: usize,
    line: usize,
    pub pieces: Vec<(usize, Piece)>,
    /// The last piece is a text from which a directive can still take its indentation.
    pub is_pending: bool,
    /// This is the rest of a line after `#if …:`.
    pub is_short: bool,
}

impl<'a> CheetahReader<'a> {
    fn all(&mut self) -> Result<(), String> {
        if self.take("#template=") {
            if !self.take_line().trim().eq_ignore_ascii_case("cheetah") {
                return Err("it is not a Cheetah template".into());
            }
            self.line += 1;
        }
        self.pieces()
    }

    pub fn rest(&self) -> &'a str {
        self.source.get(self.at..).unwrap_or("")
    }

    pub fn rest_of_line(&self) -> &'a str {
        self.rest().split('\n').next().unwrap_or("")
    }

    pub fn take(&mut self, start: &str) -> bool {
        let is_next = self.rest().starts_with(start);
        self.at += if is_next { start.len() } else { 0 };
        is_next
    }

    fn take_line(&mut self) -> &'a str {
        let line = self.rest_of_line();
        self.at += line.len();
        self.take("\n");
        line
    }

    pub fn take_blanks(&mut self) {
        self.at = self.source.len() - self.rest().trim_start_matches(BLANKS).len();
    }

    pub fn take_word(&mut self) -> &'a str {
        self.take_blanks();
        self.take("$");
        let name = word(self.rest());
        self.at += name.len();
        self.take_blanks();
        name
    }

    pub fn take_char(&mut self) {
        self.at += self.rest().chars().next().map_or(0, char::len_utf8);
    }

    fn before(&self) -> &'a str {
        self.source.get(..self.at).unwrap_or("")
    }

    /// Whether `start` comes next, with no `\` before it.
    pub fn sees(&self, start: &str) -> bool {
        self.rest().starts_with(start) && !self.before().ends_with('\\')
    }

    pub fn is_line_clear(&self) -> bool {
        self.before()
            .chars()
            .rev()
            .take_while(|it| *it != '\n')
            .all(char::is_whitespace)
    }

    pub fn push(&mut self, piece: Piece) {
        self.is_pending = matches!(piece, Piece::Text(_));
        self.pieces.push((self.line, piece));
    }

    pub fn drop_indentation(&mut self) {
        if let (true, Some((_, Piece::Text(text)))) = (self.is_pending, self.pieces.last_mut()) {
            text.truncate(text.rfind('\n').map_or(0, |it| it + 1));
        }
    }

    pub fn directive_name(&self) -> Option<&'static str> {
        let rest = self.rest().strip_prefix('#').filter(|_| self.sees("#"))?;
        if rest
            .strip_prefix('@')
            .is_some_and(|it| !word(it).is_empty())
        {
            return Some("@");
        }
        let name = rest
            .split(|it: char| !it.is_ascii_alphanumeric() && !"_-@".contains(it))
            .next()?;
        TRANSLATED
            .split(' ')
            .chain(OTHERS.split(' '))
            .find(|it| *it == name)
    }

    fn sees_placeholder(&self) -> bool {
        let Some(rest) = self.rest().strip_prefix('$').filter(|_| self.sees("$")) else {
            return false;
        };
        let plain = rest.strip_prefix('!').unwrap_or(rest);
        let plain = plain.strip_prefix('*').unwrap_or(plain);
        match plain.strip_prefix(['{', '(', '[']) {
            Some(inner) if rest.starts_with('!') => {
                !word(inner.trim_start_matches(BLANKS)).is_empty()
            }
            Some(inner) => inner.starts_with(|it| !")}]".contains(it)),
            None => !word(plain).is_empty(),
        }
    }

    fn sees_slurp(&self) -> bool {
        self.rest()
            .strip_prefix('#')
            .is_some_and(|it| it.trim_start_matches(BLANKS).starts_with('\n'))
    }

    fn sees_text(&self) -> bool {
        let is_markup =
            ["##", "#*", "<%"].iter().any(|it| self.sees(it)) || self.directive_name().is_some();
        !(is_markup || self.sees_placeholder() || self.sees_slurp() || self.rest().is_empty())
    }

    pub fn pieces(&mut self) -> Result<(), String> {
        while !self.rest().is_empty() {
            let start = self.at;
            let line = self.line;
            if self.sees("##") {
                self.comment();
            } else if self.sees("#*") {
                self.long_comment();
            } else if self.sees_placeholder() {
                self.placeholder()?;
            } else if self.sees_slurp() || self.directive_name() == Some("slurp") {
                if self.is_line_clear() {
                    self.drop_indentation();
                }
                self.is_pending = false;
                self.take_line();
            } else if let Some(name) = self.directive_name() {
                self.directive(name)?;
            } else if self.sees("<%") {
                return Err("Python code in `<% %>` is not translated".into());
            } else {
                while self.sees_text() {
                    self.at += self
                        .rest()
                        .char_indices()
                        .skip(1)
                        .find(|(_, next)| "#$<".contains(*next))
                        .map_or(self.rest().len(), |(at, _)| at);
                }
                self.push(Piece::Text(
                    self.source[start..self.at]
                        .replace("\\$", "$")
                        .replace("\\#", "#"),
                ));
            }
            self.line = line + self.source[start..self.at].matches('\n').count();
        }
        Ok(())
    }

    pub fn comment(&mut self) {
        let is_clear = self.is_line_clear();
        let comment = self.rest_of_line();
        self.at += comment.len();
        if is_clear {
            self.drop_indentation();
            self.take("\n");
        }
        self.is_pending &= comment.chars().all(|it| it == '#');
    }

    fn long_comment(&mut self) {
        let is_clear = self.is_line_clear();
        let start = self.at;
        self.at += 2;
        let mut depth = 1;
        while depth > 0 && !self.rest().is_empty() {
            if self.sees("#*") || self.sees("*#") {
                depth += if self.sees("#*") { 1 } else { -1 };
                self.at += 2;
            }
            if depth > 0 {
                self.take_char();
            }
        }
        if !self.rest().is_empty() {
            if self
                .rest()
                .chars()
                .take_while(|it| *it != '\n')
                .all(char::is_whitespace)
            {
                self.at += self.rest_of_line().len();
                if is_clear {
                    self.take("\n");
                }
            }
            self.end_line(is_clear, start);
        }
        self.is_pending = false;
    }

    /// What began at `start` loses its indentation, if it had its line for itself.
    pub fn end_line(&mut self, is_clear: bool, start: usize) {
        if is_clear && (self.rest().is_empty() || self.source[start..self.at].contains('\n')) {
            self.drop_indentation();
        }
    }

    /// Takes Python code up to one of `ends` outside brackets and strings. Without `ends`, takes one pair of brackets.
    pub fn code(&mut self, ends: &str) -> Result<&'a str, String> {
        let start = self.at;
        let mut depth = 0_usize;
        while let Some(next) = self.rest().chars().next() {
            match next {
                _ if depth == 0 && (ends.contains(next) || ends.is_empty() && self.at > start) => {
                    break;
                }
                '\'' | '"' => {
                    self.at += python::string(self.rest()).ok_or("a string has no end")?.1 - 1
                }
                '(' | '[' | '{' => depth += 1,
                ')' | ']' | '}' => {
                    depth = depth
                        .checked_sub(1)
                        .ok_or("a bracket is closed that is not open")?
                }
                '#' => return Err("a `#` inside brackets is not translated".into()),
                '\\' if self.rest().starts_with("\\\n") => self.at += 1,
                _ => {}
            }
            self.take_char();
        }
        if depth > 0 {
            Err("a bracket is not closed".into())
        } else {
            Ok(&self.source[start..self.at])
        }
    }

    fn placeholder(&mut self) -> Result<(), String> {
        let start = self.at;
        self.at += 1;
        self.take("!");
        if self.take("*") {
            return Err("a cached placeholder, with `$*`, is not translated".into());
        }
        let mut code = String::new();
        if self.rest().starts_with(['{', '(', '[']) {
            let enclosed = self.code("")?;
            code += enclosed[1..enclosed.len() - 1].trim_matches(BLANKS);
            if self.rest().starts_with(['{', '(', '[']) && code.split('.').any(|it| word(it) != it)
            {
                return Err(
                    "a bracket right after a placeholder with an expression is not translated"
                        .into(),
                );
            }
        } else {
            // A name right after a bracket is a field, as if it had a dot.
            while let name @ [_, ..] =
                word(self.rest().strip_prefix('.').unwrap_or(self.rest())).as_bytes()
            {
                self.take(".");
                code += if code.is_empty() { "" } else { "." };
                code += &self.rest()[..name.len()];
                self.at += name.len();
                if self.rest().starts_with('(') {
                    code += self.code("")?;
                } else if self.rest().starts_with('[') {
                    while self.rest().starts_with(['{', '(', '[']) {
                        code += self.code("")?;
                    }
                }
            }
        }
        let first = word(&code).to_owned();
        // Cheetah reads the escapes in a placeholder twice.
        let expr = python::parse(&format!(
            "{}{code}",
            if first.is_empty() { "" } else { "$" }
        ))
        .filter(|_| !code.contains('\\'));
        self.push(Piece::Placeholder {
            raw: self.source[start..self.at].into(),
            first,
            expr,
        });
        Ok(())
    }
}
