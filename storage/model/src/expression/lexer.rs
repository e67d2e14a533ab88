//! Reads the words of a condition or a placeholder from left to right.

use super::Variable;

/// The part of a text that is not read yet.
pub(super) struct Lexer<'a> {
    rest: &'a str,
}

/// Whether a name without quotes can have this character.
pub(crate) fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '-'
}

impl<'a> Lexer<'a> {
    pub fn of(text: &'a str) -> Self {
        Self {
            rest: text.trim_start(),
        }
    }

    /// Reads this sign or keyword, if it comes next.
    pub fn take(&mut self, word: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(word) else {
            return false;
        };
        let is_part_of_name = word.ends_with(is_in_name) && rest.starts_with(is_in_name);
        if !is_part_of_name {
            self.rest = rest.trim_start();
        }
        !is_part_of_name
    }

    pub fn require(&mut self, word: &str) -> Result<(), String> {
        match self.take(word) {
            true => Ok(()),
            false => Err(self.lacks(&format!("`{word}`"))),
        }
    }

    /// Refuses a rest that was not understood.
    pub fn end(&self) -> Result<(), String> {
        match self.rest.chars().next() {
            None => Ok(()),
            Some('|') => Err("filters cannot be used here".to_owned()),
            Some('=') => Err("compare with `==`".to_owned()),
            Some(_) => Err(format!("`{}` is not understood", self.rest.trim_end())),
        }
    }

    /// Reads a text in quotes, a number, `true` or `false`, if one comes next.
    pub fn literal(&mut self) -> Result<Option<&'a str>, String> {
        for (word, capitalized) in [("true", "True"), ("false", "False")] {
            if self.take(word) || self.take(capitalized) {
                return Ok(Some(word));
            }
        }
        let digits = self.rest.strip_prefix('-').unwrap_or(self.rest);
        if digits.starts_with(|c: char| c.is_ascii_digit()) {
            let number = self.take_while(|c| c.is_ascii_digit() || c == '.' || c == '-');
            return Ok(Some(number));
        }
        self.quoted()
    }

    /// Reads a variable. `advice` says which ones can stand here.
    pub fn variable(&mut self, advice: &str) -> Result<Variable, String> {
        let first = self.take_while(is_in_name);
        let unknown = |path: &str| Err(format!("`{path}` is not known; {advice}"));
        match first {
            "" if self.rest.starts_with("{{") => Err("leave out `{{` and `}}`".to_owned()),
            "" => Err(format!("{}; {advice}", self.lacks("a value"))),
            "params" => Ok(Variable::Param(self.member()?.to_owned())),
            "outputs" => Ok(Variable::Output(self.member()?.to_owned())),
            "machine" | "job" => match (first, self.member()?) {
                ("machine", "name") => Ok(Variable::MachineName),
                ("machine", "has_agent") => Ok(Variable::HasAgent),
                ("machine", "has_controller") => Ok(Variable::HasBmc),
                ("machine", "has_os") => Ok(Variable::HasOs),
                ("machine", "labels") => Ok(Variable::Label(self.member()?.to_owned())),
                ("job", "failed") => Ok(Variable::JobFailed),
                (_, second) => unknown(&format!("{first}.{second}")),
            },
            _ => unknown(first),
        }
    }

    /// Reads `.NAME` or `["NAME"]`.
    fn member(&mut self) -> Result<&'a str, String> {
        if self.take("[") {
            let name = self.quoted()?;
            let name = name.ok_or_else(|| self.lacks("a name in quotes"))?;
            self.require("]")?;
            return Ok(name);
        }
        self.require(".")?;
        match self.take_while(is_in_name) {
            "" => Err(self.lacks("a name")),
            name => Ok(name),
        }
    }

    fn quoted(&mut self) -> Result<Option<&'a str>, String> {
        for quote in ['"', '\''] {
            if let Some(inside) = self.rest.strip_prefix(quote) {
                let closed = inside.split_once(quote);
                let (text, rest) = closed.ok_or_else(|| format!("a {quote} is not closed"))?;
                self.rest = rest.trim_start();
                return Ok(Some(text));
            }
        }
        Ok(None)
    }

    fn take_while(&mut self, fits: impl Fn(char) -> bool) -> &'a str {
        let rest = self.rest.trim_start_matches(fits);
        let taken = self.rest.strip_suffix(rest).unwrap_or_default();
        self.rest = rest.trim_start();
        taken
    }

    fn lacks(&self, what: &str) -> String {
        match self.rest.trim_end() {
            "" => format!("{what} is missing at the end"),
            rest => format!("{what} is missing before `{rest}`"),
        }
    }
}
