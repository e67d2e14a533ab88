//! Reads the files of dnsmasq into lines, with its includes in their places. Each line is a statement of the ledger.

use std::path::{Path, PathBuf};

use crate::dhcp::values::Item;
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::{Import, ImportError, files};

/// `name=value`. The value has fields between commas.
#[derive(Clone, Debug)]
pub struct DnsmasqLine {
    pub place: SourcePlace,
    pub name: String,
    pub fields: Vec<Item>,
}

impl DnsmasqLine {
    /// Enters a line into the ledger.
    pub fn enter(
        place: SourcePlace,
        name: &str,
        fields: Vec<Item>,
        report: &mut MigrationReport,
    ) -> Self {
        let mut line = Self {
            place,
            name: name.to_owned(),
            fields,
        };
        line.place = report.statement(&line.place, &line.subject());
        line
    }

    pub fn words(&self) -> Vec<String> {
        self.fields.iter().map(Item::text).collect()
    }

    /// All fields as one text.
    pub fn value(&self) -> String {
        self.words().join(",")
    }

    /// How the report names it.
    pub fn subject(&self) -> String {
        if self.fields.is_empty() {
            self.name.clone()
        } else {
            format!("{}={}", self.name, self.value())
        }
    }

    /// The file in which it stands.
    pub fn file(&self) -> &Path {
        Path::new(&*self.place.file)
    }

    /// Without `fields`, the finding has all that the line decides.
    pub fn left_out(&self, report: &mut MigrationReport, fields: &[Field], text: &str) {
        report.note(
            FindingKind::LeftOut,
            fields,
            &self.place,
            &self.subject(),
            text,
        );
    }

    /// Without `fields`, the finding has all that the line decides.
    pub fn differs(&self, report: &mut MigrationReport, fields: &[Field], text: &str) {
        report.note(
            FindingKind::Differs,
            fields,
            &self.place,
            &self.subject(),
            text,
        );
    }

    pub fn check(&self, report: &mut MigrationReport, text: &str) {
        report.check(&self.place, &self.subject(), text);
    }

    /// Only for what `dnsmasq --test` refuses too.
    pub fn refused(&self, report: &mut MigrationReport, text: &str) {
        report.old_server_refuses(&self.place, &self.subject(), text);
    }
}

/// The lines that nothing has taken yet, in the order in which dnsmasq reads them.
#[derive(Default)]
pub struct Lines {
    all: Vec<DnsmasqLine>,
    /// Those of files with only hosts or options. dnsmasq reads these last, wherever they are named.
    late: Vec<DnsmasqLine>,
}

impl Lines {
    pub fn read(import: &mut Import<'_>) -> Result<Self, ImportError> {
        let mut lines = Self::default();
        let options = import.options;
        for path in &options.paths {
            let main = path.join("dnsmasq.conf");
            let path = if main.is_file() { &main } else { path };
            for file in listed(path, None)? {
                lines.read_file(import, &file, None)?;
            }
        }
        lines.all.append(&mut lines.late);
        Ok(lines)
    }

    /// Where findings about the whole server stand. It marks no statement.
    pub fn start(&self) -> Option<SourcePlace> {
        let first = &self.all.first()?.place;
        Some(first.at(first.line))
    }

    pub fn named<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a DnsmasqLine> {
        self.all.iter().filter(move |line| line.name == name)
    }

    /// Takes out the lines with these names. They are still to be marked.
    pub fn take(&mut self, names: &[&str]) -> Vec<DnsmasqLine> {
        let is_wanted = |line: &mut DnsmasqLine| names.contains(&line.name.as_str());
        self.all.extract_if(.., is_wanted).collect()
    }

    /// Takes out a switch of the server, which becomes nothing by itself. Its last line counts.
    pub fn last_used(&mut self, name: &str, report: &mut MigrationReport) -> Option<DnsmasqLine> {
        let mut lines = self.take(&[name]);
        for line in &lines {
            report.used(&line.place);
        }
        lines.pop()
    }

    pub fn into_rest(self) -> Vec<DnsmasqLine> {
        self.all
    }

    fn read_file(
        &mut self,
        import: &mut Import<'_>,
        path: &Path,
        from: Option<&DnsmasqLine>,
    ) -> Result<(), ImportError> {
        // dnsmasq reads no file twice. It is opened all the same, because one that includes itself is a mistake.
        let was_read = import.files.has_read(path);
        let file = import.files.open(path, from.map(|line| &line.place))?;
        let text = if was_read { "" } else { file.text.as_str() };
        for (number, text) in (1..).zip(text.lines()) {
            let text = without_comment(text).trim();
            if text.is_empty() {
                continue;
            }
            let place = file.at(number);
            match from.and_then(implied_name) {
                Some(name) => {
                    let line = DnsmasqLine::enter(place, name, fields(text), &mut import.report);
                    self.late.push(line);
                }
                None => self.read_line(import, path, place, text)?,
            }
        }
        import.files.close();
        Ok(())
    }

    fn read_line(
        &mut self,
        import: &mut Import<'_>,
        path: &Path,
        place: SourcePlace,
        text: &str,
    ) -> Result<(), ImportError> {
        let (name, value) = text.split_once('=').unwrap_or((text, ""));
        let name = name.trim().to_ascii_lowercase();
        if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-') {
            let problem = "this is no option of dnsmasq; check that it is the right file";
            return Err(place.refusal(problem));
        }
        let line = DnsmasqLine::enter(place, &name, fields(value), &mut import.report);
        let has_whole_lines = matches!(name.as_str(), "conf-file" | "conf-dir" | "servers-file");
        if !has_whole_lines && implied_name(&line).is_none() {
            self.all.push(line);
            return Ok(());
        }
        let named = line.fields.first().map(Item::text).unwrap_or_default();
        let report = &mut import.report;
        if let Some(found) = import.files.find(&named, path, &line.place, report) {
            report.used(&line.place);
            for file in listed(&found, Some(&line))? {
                self.read_file(import, &file, Some(&line))?;
            }
        }
        Ok(())
    }
}

/// The option whose values are the lines of an included file.
fn implied_name(include: &DnsmasqLine) -> Option<&'static str> {
    match include.name.as_str() {
        "dhcp-hostsfile" | "dhcp-hostsdir" => Some("dhcp-host"),
        "dhcp-optsfile" | "dhcp-optsdir" => Some("dhcp-option"),
        _ => None,
    }
}

/// The file itself, or those of a directory that dnsmasq reads.
fn listed(path: &Path, include: Option<&DnsmasqLine>) -> Result<Vec<PathBuf>, ImportError> {
    let mut all = files::below(path)?;
    if path.is_dir() {
        let words = include.map(DnsmasqLine::words).unwrap_or_default();
        let endings = words.get(1..).unwrap_or_default();
        all.retain(|file| file.parent() == Some(path) && is_wanted(file, endings));
    }
    Ok(all)
}

/// `conf-dir` names endings to leave out, or with `*` the only ones to take. Backups of editors are never read.
fn is_wanted(file: &Path, endings: &[String]) -> bool {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let taken = Vec::from_iter(endings.iter().filter_map(|it| it.strip_prefix('*')));
    let is_taken = taken.is_empty() || taken.iter().any(|ending| name.ends_with(*ending));
    let is_left = |ending: &String| !ending.is_empty() && name.ends_with(ending.as_str());
    is_taken && !name.ends_with(['~', '#']) && !endings.iter().any(is_left)
}

/// The positions at which a character stands outside of quotes.
fn unquoted_positions(text: &str, wanted: char) -> Vec<usize> {
    let mut positions = Vec::new();
    let mut is_inside = false;
    let mut characters = text.char_indices();
    while let Some((at, character)) = characters.next() {
        match character {
            '"' => is_inside = !is_inside,
            '\\' if is_inside => {
                characters.next();
            }
            _ if character == wanted && !is_inside => positions.push(at),
            _ => {}
        }
    }
    positions
}

/// `#` begins a comment only after a space, because it also negates a tag.
fn without_comment(text: &str) -> &str {
    unquoted_positions(text, '#')
        .into_iter()
        .filter_map(|at| text.get(..at))
        .find(|before| before.is_empty() || before.ends_with(char::is_whitespace))
        .unwrap_or(text)
}

fn fields(value: &str) -> Vec<Item> {
    if value.trim().is_empty() {
        return Vec::new();
    }
    let mut ends = unquoted_positions(value, ',');
    ends.push(value.len());
    let mut fields = Vec::new();
    let mut start = 0;
    for end in ends {
        let field = value.get(start..end).unwrap_or_default().trim();
        fields.push(match field.contains('"') {
            true => Item::Quoted(without_quotes(field).into_bytes()),
            false => Item::Word(field.to_owned()),
        });
        start = end + 1;
    }
    fields
}

/// Quotes may stand anywhere in a field. Escapes count only inside of them.
fn without_quotes(field: &str) -> String {
    let mut text = String::new();
    let mut is_inside = false;
    let mut characters = field.chars();
    while let Some(character) = characters.next() {
        match character {
            '"' => is_inside = !is_inside,
            '\\' if is_inside => match characters.next() {
                Some('t') => text.push('\t'),
                Some('n') => text.push('\n'),
                Some('r') => text.push('\r'),
                Some('b') => text.push('\x08'),
                Some('e') => text.push('\x1b'),
                Some(plain @ ('"' | '\\')) => text.push(plain),
                Some(other) => text.extend(['\\', other]),
                None => text.push('\\'),
            },
            other => text.push(other),
        }
    }
    text
}
