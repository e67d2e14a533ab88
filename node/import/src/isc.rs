//! ISC dhcpd, as dhcpd.conf(5) describes it. A lease file can have hosts too: Foreman keeps its own there.
//!
//! `syntax` reads the statements, and `declarations` makes a tree of their blocks, each with what it sets
//! (`parameters`). `translate` then puts the blocks in the order in which dhcpd runs them for a client.

mod classes;
mod conditions;
mod declarations;
mod definitions;
mod derivation;
mod dns;
mod formulas;
mod hosts;
mod layers;
mod others;
mod parameters;
mod pools;
mod syntax;
#[cfg(test)]
mod tests;
mod translate;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ipnet::Ipv4Net;

use crate::dhcp::ScopeKey;
use crate::report::{Field, FindingKind, MigrationReport, SourcePlace};
use crate::{Import, ImportError, files};
use definitions::Definitions;
use syntax::Statement;

/// Whether a file that is named beside those of another source is one of ISC dhcpd.
pub fn is_its_file(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.is_file()
        && !name.ends_with(".json")
        && (name.starts_with("dhcpd")
            || name.ends_with(".leases")
            || name.starts_with("dhcp") && name.ends_with(".conf"))
}

pub fn read(import: &mut Import<'_>, paths: &[PathBuf]) -> Result<(), ImportError> {
    let mut statements = Vec::new();
    for path in files_in(paths)? {
        // A file that another one includes counts only there.
        if !import.files.has_read(&path) {
            statements.extend(syntax::read_file(import, &path, None, 0)?);
        }
    }
    drop_leases(&mut statements, &mut import.report);
    drop_replaced_hosts(&mut statements, &mut import.report);
    syntax::enter(&mut statements, &mut import.report);
    dns::take(&mut statements, import);

    import.dhcp.global.set_secs(formulas::DEFAULT_LEASE_SECS);
    // dhcpd never fills this field from option 67.
    import.dhcp.global.values.insert(ScopeKey::File, Vec::new());
    let mut reader = IscTranslator {
        import,
        definitions: Definitions::of(&statements),
        is_snippet: false,
    };
    let server = reader.server(&statements, None);
    reader.translate(&server);
    Ok(())
}

/// Reads statements that another server has stored, for a subnet that is already there or for the whole site.
pub fn read_snippet(
    import: &mut Import<'_>,
    text: &str,
    place: &SourcePlace,
    subnet: Option<Ipv4Net>,
) -> Result<(), ImportError> {
    let path = Path::new(&*place.file);
    let mut statements = syntax::read(import, text, path, &|_| place.clone(), 0)?;
    syntax::enter(&mut statements, &mut import.report);
    let mut reader = IscTranslator {
        import,
        definitions: Definitions::of(&statements),
        is_snippet: true,
    };
    let server = reader.server(&statements, subnet);
    reader.translate(&server);
    Ok(())
}

/// The files to read. Those that may include others come first.
fn files_in(paths: &[PathBuf]) -> Result<Vec<PathBuf>, ImportError> {
    let is_main = |path: &PathBuf| path.ends_with("dhcpd.conf") || path.ends_with("dhcpd.leases");
    let mut found = Vec::new();
    for path in paths {
        let mut below = files::below(path)?;
        if below.iter().any(is_main) {
            below.retain(is_main);
        }
        found.extend(below);
    }
    found.sort_by_cached_key(|path| !path.ends_with("dhcpd.conf") && !has_include(path));
    Ok(found)
}

fn has_include(path: &Path) -> bool {
    let text = files::glance(path);
    text.lines()
        .any(|line| line.trim_start().starts_with("include"))
}

fn drop_leases(statements: &mut Vec<Statement>, report: &mut MigrationReport) {
    let is_lease = |statement: &Statement| statement.first() == "lease";
    if let Some(lease) = statements.iter().find(|statement| is_lease(statement)) {
        let text = "Leases are not in site files. `muster leases import` takes them.";
        report.check(&lease.place, "lease, and all that follow", text);
    }
    statements.retain(|statement| !is_lease(statement));
}

/// A lease file is a log: the last record of a host counts, also against dhcpd.conf.
fn drop_replaced_hosts(statements: &mut Vec<Statement>, report: &mut MigrationReport) {
    let mut last_records = BTreeMap::new();
    for (at, host) in statements.iter().enumerate() {
        if host.first() == "host" && (host.has("dynamic") || host.has("deleted")) {
            last_records.insert(host.text(1), at);
        }
    }
    for (at, statement) in std::mem::take(statements).into_iter().enumerate() {
        let last = last_records.get(&statement.text(1));
        let is_outdated = last.is_some_and(|last| *last != at || statement.has("deleted"));
        if statement.first() == "host" && is_outdated {
            let text = "This host was deleted, or a later record replaces it.";
            statement.note(FindingKind::NoEffect, &[], text, report);
        } else {
            statements.push(statement);
        }
    }
}

/// What all steps of the translation need.
struct IscTranslator<'a, 'b> {
    import: &'a mut Import<'b>,
    definitions: Definitions,
    /// Whether the statements are a part of a configuration whose rest is not known.
    is_snippet: bool,
}

impl IscTranslator<'_, '_> {
    fn used(&mut self, statement: &Statement) {
        self.import.report.used(&statement.place);
    }

    fn differs(&mut self, statement: &Statement, fields: &[Field], text: &str) {
        statement.note(FindingKind::Differs, fields, text, &mut self.import.report);
    }

    /// Reports a statement, together with its block.
    fn leave_out(&mut self, statement: &Statement, fields: &[Field], text: &str) {
        statement.settle(FindingKind::LeftOut, fields, text, &mut self.import.report);
    }

    /// Reports a statement with which dhcpd does not start.
    fn refuse(&mut self, statement: &Statement, text: &str) {
        if self.is_snippet {
            // What it lacks may stand in the rest of the configuration.
            self.leave_out(statement, &[Field::Everything], text);
        } else {
            statement.settle(FindingKind::SourceError, &[], text, &mut self.import.report);
        }
    }
}
