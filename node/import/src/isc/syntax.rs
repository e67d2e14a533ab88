//! Reads dhcpd.conf into statements, with its includes in their places.

use std::path::Path;

use crate::dhcp::values::Item;
use crate::lease_files::isc::tokens::{Token, Tokens, unescaped};
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::{Import, ImportError};

/// How deeply blocks may be nested.
const DEPTH_MAX: usize = 64;

/// How many items of a statement the report shows.
const SHOWN_ITEMS_MAX: usize = 24;

/// The report shows nothing after a word that contains one of these.
const BEFORE_SECRETS: [&str; 3] = ["pass", "secret", "execute"];

/// Words that end with `;` or with a block.
#[derive(Debug)]
pub struct Statement {
    pub place: SourcePlace,
    pub items: Vec<Item>,
    pub block: Option<Vec<Statement>>,
    /// The items in lower case. One in quotes is `"`.
    words: Vec<String>,
}

impl Statement {
    fn new(place: SourcePlace, items: Vec<Item>) -> Self {
        let word = |item: &Item| match item {
            Item::Word(word) => word.to_ascii_lowercase(),
            Item::Quoted(_) => "\"".to_owned(),
        };
        let items = as_in_configuration(items);
        Self {
            place,
            words: items.iter().map(word).collect(),
            items,
            block: None,
        }
    }

    pub fn words(&self) -> Vec<&str> {
        self.words.iter().map(String::as_str).collect()
    }

    pub fn first(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    /// An item as it is written, without its quotes.
    pub fn text(&self, at: usize) -> String {
        self.items.get(at).map(Item::text).unwrap_or_default()
    }

    pub fn items_from(&self, at: usize) -> &[Item] {
        self.items.get(at..).unwrap_or_default()
    }

    pub fn inner(&self) -> &[Self] {
        self.block.as_deref().unwrap_or_default()
    }

    /// Whether a statement of its block begins with this word.
    pub fn has(&self, word: &str) -> bool {
        self.inner().iter().any(|inner| inner.first() == word)
    }

    /// It, and all statements in its block.
    pub fn visit<'a>(&'a self, each: &mut impl FnMut(&'a Self)) {
        each(self);
        for inner in self.inner() {
            inner.visit(each);
        }
    }

    /// How the report names it.
    pub fn subject(&self) -> String {
        let mut shown = Vec::new();
        for (item, word) in self.items.iter().zip(&self.words).take(SHOWN_ITEMS_MAX) {
            shown.push(match item {
                Item::Word(written) => written.clone(),
                Item::Quoted(_) => format!("{:?}", item.text()),
            });
            if BEFORE_SECRETS.iter().any(|part| word.contains(part)) {
                break;
            }
        }
        shown
            .join(" ")
            .replace(" ,", ",")
            .replace(" ( ", "(")
            .replace(" )", ")")
    }

    pub fn note(
        &self,
        kind: FindingKind,
        fields: &[Field],
        text: &str,
        report: &mut MigrationReport,
    ) {
        report.note(kind, fields, &self.place, &self.subject(), text);
    }

    /// Makes one finding that stands for it and for all in its block.
    pub fn settle(
        &self,
        kind: FindingKind,
        fields: &[Field],
        text: &str,
        report: &mut MigrationReport,
    ) {
        self.note(kind, fields, text, report);
        self.mark_all(report);
    }

    /// Marks it and all in its block.
    pub fn mark_all(&self, report: &mut MigrationReport) {
        self.visit(&mut |statement| report.used(&statement.place));
    }
}

/// A lease file writes each parameter of a host as an option of the space `server`, and its flags as bytes:
/// `supersede server.ddns-updates = 00` is `ddns-updates off`.
fn as_in_configuration(items: Vec<Item>) -> Vec<Item> {
    let [Item::Word(verb), Item::Word(option), value @ ..] = items.as_slice() else {
        return items;
    };
    let (verb, option) = (verb.to_ascii_lowercase(), option.to_ascii_lowercase());
    let ("option" | "supersede" | "send", Some(name)) =
        (verb.as_str(), option.strip_prefix("server."))
    else {
        return items;
    };
    let is_on = match value {
        [Item::Word(sign), Item::Word(byte)]
            if sign == "=" && ["00", "01"].contains(&byte.as_str()) =>
        {
            byte == "01"
        }
        _ => return [&[Item::Word(name.to_owned())], value].concat(),
    };
    let words = match name.trim_start_matches("allow-") {
        whom @ ("booting" | "bootp" | "client-updates" | "declines" | "duplicates") => {
            [if is_on { "allow" } else { "deny" }, whom]
        }
        _ => [name, if is_on { "on" } else { "off" }],
    };
    Vec::from(words.map(|word| Item::Word(word.to_owned())))
}

/// Enters statements into the ledger, and all in their blocks.
pub fn enter(statements: &mut [Statement], report: &mut MigrationReport) {
    for statement in statements {
        statement.place = report.statement(&statement.place, &statement.subject());
        if let Some(block) = &mut statement.block {
            enter(block, report);
        }
    }
}

/// `depth` is the number of blocks around the include that names the file.
pub fn read_file(
    import: &mut Import<'_>,
    path: &Path,
    from: Option<&SourcePlace>,
    depth: usize,
) -> Result<Vec<Statement>, ImportError> {
    let file = import.files.open(path, from)?;
    let statements = read(import, &file.text, path, &|line| file.at(line), depth)?;
    import.files.close();
    Ok(statements)
}

/// `at` gives the place of a line.
pub fn read(
    import: &mut Import<'_>,
    text: &str,
    path: &Path,
    at: &dyn Fn(usize) -> SourcePlace,
    depth: usize,
) -> Result<Vec<Statement>, ImportError> {
    let mut tree = Tree::default();
    for (line, token) in Tokens::of(text) {
        if tree.items.is_empty() {
            tree.begun = at(line);
        }
        let depth = depth + tree.open.len();
        match token {
            Token::Word(word) => tree.items.push(Item::Word(word.to_owned())),
            Token::Text(text) => tree.items.push(Item::Quoted(unescaped(text))),
            Token::Open | Token::Close if tree.is_in_definition() => {}
            Token::Open if depth >= DEPTH_MAX => {
                let problem = format!("blocks are nested more than {DEPTH_MAX} deep");
                return Err(at(line).refusal(&problem));
            }
            Token::Open => tree.open_block(),
            Token::Close => tree.close_block()?,
            Token::End => {
                let statement = tree.take_statement();
                let statements = expanded(import, statement, path, depth)?;
                tree.statements.extend(statements);
            }
        }
    }
    tree.finish()
}

/// What a statement stands for: itself, or all in the file that it includes.
fn expanded(
    import: &mut Import<'_>,
    statement: Statement,
    path: &Path,
    depth: usize,
) -> Result<Vec<Statement>, ImportError> {
    if statement.items.is_empty() {
        return Ok(Vec::new());
    }
    if statement.words() != ["include", "\""] {
        return Ok(vec![statement]);
    }
    let place = &statement.place;
    let named = statement.text(1);
    match import.files.find(&named, path, place, &mut import.report) {
        Some(found) => read_file(import, &found, Some(place), depth),
        None => Ok(Vec::new()),
    }
}

/// The statements of a file that is being read.
#[derive(Default)]
struct Tree {
    open: Vec<OpenBlock>,
    /// Those of the innermost open block.
    statements: Vec<Statement>,
    /// The statement that has not ended yet, and where it has begun.
    items: Vec<Item>,
    begun: SourcePlace,
}

struct OpenBlock {
    head: Statement,
    /// The statements before it in the block around it.
    earlier: Vec<Statement>,
}

impl Tree {
    /// Braces can be part of the definition of an option: `option x code 1 = { text }`.
    fn is_in_definition(&self) -> bool {
        match self.items.as_slice() {
            [Item::Word(first), _, Item::Word(third), ..] => {
                first.eq_ignore_ascii_case("option") && third.eq_ignore_ascii_case("code")
            }
            _ => false,
        }
    }

    fn take_statement(&mut self) -> Statement {
        Statement::new(self.begun.clone(), std::mem::take(&mut self.items))
    }

    fn open_block(&mut self) {
        let head = self.take_statement();
        let earlier = std::mem::take(&mut self.statements);
        self.open.push(OpenBlock { head, earlier });
    }

    fn close_block(&mut self) -> Result<(), ImportError> {
        self.check_end()?;
        let Some(OpenBlock { head, earlier }) = self.open.pop() else {
            return Err(self.begun.refusal("this `}` closes no block"));
        };
        let block = Some(std::mem::replace(&mut self.statements, earlier));
        self.statements.push(Statement { block, ..head });
        Ok(())
    }

    fn check_end(&self) -> Result<(), ImportError> {
        if self.items.is_empty() {
            return Ok(());
        }
        let problem = "this statement has no `;`; check that the file is one of ISC dhcpd";
        Err(self.begun.refusal(problem))
    }

    fn finish(self) -> Result<Vec<Statement>, ImportError> {
        self.check_end()?;
        if let Some(block) = self.open.last() {
            let problem = "this block has no `}`; the file may be cut off";
            return Err(block.head.place.refusal(problem));
        }
        Ok(self.statements)
    }
}
