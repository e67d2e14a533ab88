//! Reads the directives of Cheetah.

use super::python::{self, Expr, word};
use super::syntax::{BLANKS, CheetahReader, Piece};

impl CheetahReader<'_> {
    fn expression(&mut self, ends: &str) -> Result<Expr, String> {
        python::parse(self.code(ends)?)
            .ok_or_else(|| "this form of Python expression is not translated".into())
    }

    pub fn directive(&mut self, name: &'static str) -> Result<(), String> {
        let is_clear = self.is_line_clear();
        let start = self.at;
        self.at += 1 + name.len();
        self.take_blanks();
        if name == "raw" {
            return self.raw(is_clear, start);
        }
        let piece = self.piece_of(name)?;
        let opens = matches!(
            piece,
            Some(Piece::If(_) | Piece::Elif(_) | Piece::Else | Piece::For(..))
        );
        if self.is_short && (opens || name == "end") {
            return Err(format!(
                "`#{name}` inside a one-line directive is not translated"
            ));
        }
        let is_short = opens && self.take_colon();
        if !is_short {
            self.end_directive(is_clear, start)?;
        }
        match piece {
            Some(piece) if is_short => return self.short(piece),
            Some(piece) => self.push(piece),
            None => self.is_pending = false,
        }
        Ok(())
    }

    /// Reads what follows the name of a directive. None if the directive does nothing.
    fn piece_of(&mut self, name: &'static str) -> Result<Option<Piece>, String> {
        let piece = match name {
            "if" => {
                let code = self.code(":#\n")?;
                let piece = python::parse(code)
                    .map(Piece::If)
                    .or_else(|| python::parse_choice(code).map(Piece::Echo));
                Some(piece.ok_or("this form of Python expression is not translated")?)
            }
            "unless" => Some(Piece::If(Expr::Not(self.expression(":#\n")?.into()))),
            "else" if word(self.rest()) != "if" => Some(Piece::Else),
            "else" | "elif" => {
                self.at += if name == "else" { 2 } else { 0 };
                Some(Piece::Elif(self.expression(":#\n")?))
            }
            "for" => {
                let mut names = vec![self.take_word().to_owned()];
                while self.take(",") {
                    names.push(self.take_word().to_owned());
                }
                if self.take_word() != "in" || names.iter().any(String::is_empty) {
                    return Err("this form of `#for` is not translated".into());
                }
                Some(Piece::For(names, self.expression(":#\n")?))
            }
            "end" => match word(self.code("#\n")?) {
                "if" | "unless" => Some(Piece::End("if")),
                "for" => Some(Piece::End("for")),
                _ => return Err("this `#end` is not translated".into()),
            },
            "set" => Some(self.set()?),
            "echo" => Some(Piece::Echo(self.expression("#\n")?)),
            "break" | "continue" => Some(Piece::Jump(name)),
            "import" | "from" => Some(Piece::Import(
                self.code("#\n")?
                    .split([' ', ',', '.'])
                    .map(String::from)
                    .collect(),
            )),
            "pass" => None,
            "errorCatcher" if ["Echo", "ListErrors"].contains(&self.take_word()) => None,
            _ => return Err(format!("the directive `#{name}` is not translated")),
        };
        Ok(piece)
    }

    /// Takes a `:`, and says whether the body follows in this line.
    fn take_colon(&mut self) -> bool {
        let is_short = self.take(":")
            && Some(self.rest_of_line().trim())
                .is_some_and(|it| !it.is_empty() && !it.starts_with("##"));
        if is_short {
            self.at += usize::from(self.rest().starts_with(BLANKS));
        } else {
            self.take_blanks();
        }
        is_short
    }

    fn end_directive(&mut self, is_clear: bool, start: usize) -> Result<(), String> {
        if !self.rest().is_empty() && !self.rest().starts_with(['#', '\n']) {
            return Err("something follows the directive that does not belong to it".into());
        }
        let mut is_closed = self.take("#");
        if is_closed && self.sees("#") && self.directive_name().is_none() {
            self.at -= 1;
            self.comment();
            is_closed = false;
        }
        if is_clear && !is_closed {
            self.take("\n");
        }
        self.end_line(is_clear, start);
        Ok(())
    }

    /// A directive whose body is the rest of its line.
    fn short(&mut self, piece: Piece) -> Result<(), String> {
        let end = if matches!(piece, Piece::For(..)) {
            "for"
        } else {
            "if"
        };
        if matches!(piece, Piece::Elif(_) | Piece::Else)
            && !matches!(self.pieces.pop(), Some((_, Piece::End("if"))))
        {
            return Err("a one-line `#else` must follow its `#if` immediately".into());
        }
        self.push(piece);
        let whole = self.source;
        self.source = whole
            .get(..=self.at + self.rest_of_line().len())
            .unwrap_or(whole);
        self.is_short = true;
        self.pieces()?;
        self.source = whole;
        self.is_short = false;
        self.push(Piece::End(end));
        Ok(())
    }

    fn set(&mut self) -> Result<Piece, String> {
        // Cheetah takes any word with such a start as the scope.
        let has_scope = ["global", "local", "module"]
            .iter()
            .any(|it| self.rest().starts_with(it));
        let scope = if has_scope { self.take_word() } else { "local" };
        let name = self.take_word().to_owned();
        let sign = ["+", "-"].into_iter().find(|it| self.take(it));
        if name.is_empty() || !self.take("=") || !["global", "local"].contains(&scope) {
            return Err("only a `#set` of one plain name is translated".into());
        }
        let is_global = scope == "global";
        let mut value = self.expression("#\n")?;
        if let Some(sign) = sign {
            let old = if is_global {
                Expr::Name(name.clone())
            } else {
                Expr::Bare(name.clone())
            };
            value = Expr::Binary(sign, old.into(), value.into());
        }
        Ok(Piece::Set {
            name,
            is_global,
            value,
        })
    }

    fn raw(&mut self, is_clear: bool, start: usize) -> Result<(), String> {
        if self.take_colon() {
            let text = self.rest_of_line();
            self.at += text.len();
            self.push(Piece::Text(text.into()));
            return Ok(());
        }
        self.end_directive(is_clear, start)?;
        let start = self.at;
        let mut text = self.rest();
        while !self.rest().is_empty() {
            if self.directive_name() == Some("end")
                && self.rest()[4..]
                    .trim_start_matches(BLANKS)
                    .starts_with("raw")
            {
                let is_clear = self.is_line_clear();
                text = &self.source[start..self.at];
                self.at += 4;
                self.take_blanks();
                self.at += 3;
                self.take_blanks();
                if !self.take("#") && is_clear && self.take("\n") {
                    self.drop_indentation();
                }
                if is_clear {
                    text = &text[..text.rfind('\n').map_or(0, |it| it + 1)];
                }
                break;
            }
            self.take_char();
        }
        self.push(Piece::Text(text.into()));
        Ok(())
    }
}
