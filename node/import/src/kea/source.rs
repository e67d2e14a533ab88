//! Reads Kea's files. They are JSON with comments, with includes, and with numbers such as `.5`.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use muster_input::file;
use muster_input::read::{self, InputNode};
use regex::Regex;

use crate::files::{self, Text};
use crate::record::{self, SourceObject};
use crate::report::{MigrationReport, SourcePlace};
use crate::{Import, ImportError};

/// Strings, comments, includes and bare words. The first two are found only so that nothing in them is changed.
static TOKEN: LazyLock<Option<Regex>> = LazyLock::new(|| {
    let kinds = [
        r#""(?:[^"\\\n]|\\.)*"?"#,
        r"(?:#|//).*|/\*(?s:.*?)(?:\*/|\z)",
        r#"<\?include[ \t]*"[^"\n]*"[ \t]*\?>"#,
        r"[-+.0-9A-Za-z]+",
    ];
    Regex::new(&kinds.join("|")).ok()
});

/// The named files, and those in the named directories that configure a server.
pub fn main_files(paths: &[PathBuf]) -> Result<Vec<PathBuf>, ImportError> {
    let has_server = |path: &PathBuf| files::glance(path).contains("\"Dhcp4\"");
    let mut found = Vec::new();
    for path in paths {
        let mut below = files::below(path)?;
        if path.is_dir() {
            below.retain(|path| has_server(path) || is_of_ddns(path));
        }
        found.extend(below);
    }
    Ok(found)
}

/// Whether a file configures only kea-dhcp-ddns.
pub fn is_of_ddns(path: &Path) -> bool {
    let text = files::glance(path);
    text.contains("\"DhcpDdns\"") && !text.contains("\"Dhcp4\"")
}

/// The object of a daemon in a file, such as `Dhcp4`. It is entered into the ledger.
pub fn daemon(
    path: &Path,
    name: &str,
    import: &mut Import<'_>,
) -> Result<SourceObject, ImportError> {
    let mut joined = Joined::default();
    let start = joined.add_file(path, None, import)?;
    let documents = joined.documents(&start)?;
    import
        .report
        .joined
        .insert(start.file.clone(), joined.lines);
    let found = documents
        .into_iter()
        .find_map(|document| daemon_in(document, name, &start, &mut import.report));
    found.ok_or_else(|| {
        start.refusal(
            "there is no `Dhcp4` here; name the configuration of kea-dhcp4, which has the includes",
        )
    })
}

/// The daemon in a configuration, or in an answer to `config-get`.
fn daemon_in(
    document: InputNode,
    name: &str,
    file: &SourcePlace,
    report: &mut MigrationReport,
) -> Option<SourceObject> {
    let mut outer = SourceObject::of(record::items_of(document).into_iter().next()?, file)?;
    if let Some(arguments) = outer.records("arguments").pop() {
        outer = arguments;
    }
    let mut server = outer.records(name).pop()?;
    outer.skip("Logging hash", report);
    outer.finish(&format!("beside {name}"), report);
    server.enter(name, report);
    Some(server)
}

/// A file with all that it includes.
#[derive(Default)]
struct Joined {
    text: String,
    /// Where each line of the text is from.
    lines: Vec<SourcePlace>,
}

impl Joined {
    /// Adds a file in the place of the include `from`. Returns its first line.
    fn add_file(
        &mut self,
        path: &Path,
        from: Option<&SourcePlace>,
        import: &mut Import<'_>,
    ) -> Result<SourcePlace, ImportError> {
        let file = import.files.open(path, from)?;
        let mut line = 1;
        let mut copied = 0;
        self.begin_line(file.at(line));
        for token in TOKEN.iter().flat_map(|regex| regex.find_iter(&file.text)) {
            let before = file.text.get(copied..token.start()).unwrap_or_default();
            if let Some(named) = included(token.as_str()) {
                self.copy(before, &file, &mut line);
                let include = file.at(line);
                let found = find(named, path, &include, import)?;
                self.add_file(&found, Some(&include), import)?;
                self.begin_line(include);
                copied = token.end();
            } else if let Some(number) = loose_number(token.as_str()) {
                self.copy(before, &file, &mut line);
                self.text.push_str(&number.to_string());
                copied = token.end();
            }
        }
        self.copy(
            file.text.get(copied..).unwrap_or_default(),
            &file,
            &mut line,
        );
        import.files.close();
        Ok(file.at(1))
    }

    fn begin_line(&mut self, place: SourcePlace) {
        if !self.lines.is_empty() {
            self.text.push('\n');
        }
        self.lines.push(place);
    }

    /// Adds a piece of a file that begins on `line`, and counts that on.
    fn copy(&mut self, piece: &str, file: &Text, line: &mut usize) {
        for (position, part) in piece.split('\n').enumerate() {
            if position > 0 {
                *line += 1;
                self.begin_line(file.at(*line));
            }
            self.text.push_str(part);
        }
    }

    fn documents(&self, start: &SourcePlace) -> Result<Vec<InputNode>, ImportError> {
        read::documents(self.text.as_bytes()).map_err(|faults| {
            let mut messages = Vec::new();
            for fault in faults {
                let place = self.lines.get(fault.line.saturating_sub(1));
                let place = place.or(self.lines.last()).unwrap_or(start);
                messages.push(format!(
                    "{place}: {}; check that this is the JSON of Kea",
                    fault.problem
                ));
            }
            ImportError::Usage(file::lines(&messages))
        })
    }
}

/// The file that a token includes.
fn included(token: &str) -> Option<&str> {
    token.strip_prefix("<?include")?.split('"').nth(1)
}

/// Any part of the configuration may be in an included file, so the import cannot go on without it.
fn find(
    named: &str,
    from: &Path,
    include: &SourcePlace,
    import: &mut Import<'_>,
) -> Result<PathBuf, ImportError> {
    let found = import.files.find(named, from, include, &mut import.report);
    found.ok_or_else(|| include.refusal(&format!("{named} is missing; copy it, and give --root")))
}

/// A number that Kea takes and JSON does not, such as `.5`, `5.` or `007`.
fn loose_number(token: &str) -> Option<f64> {
    let number = token
        .parse::<f64>()
        .ok()
        .filter(|number| number.is_finite())?;
    let is_json = serde_json::from_str::<f64>(token).is_ok();
    (!is_json).then_some(number)
}
