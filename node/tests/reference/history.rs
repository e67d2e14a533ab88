//! The pages for users describe this version. Only the page on upgrades and the changelog name older ones.

use regex::Regex;

use crate::links::files;

const USER_PAGES: [&str; 5] = [
    "README.md",
    "SECURITY.md",
    "docs/*.md",
    "deploy/content/*/README.md",
    ":!docs/development",
];

/// These say how versions follow each other.
const WITH_HISTORY: [&str; 2] = [":!docs/operate/upgrade.md", ":!docs/ARCHITECTURE.md"];

#[test]
fn no_page_for_users_names_an_older_version_or_a_schema() {
    let releases = std::fs::read_to_string("../deploy/releases").unwrap();
    let versions = releases.lines().filter(|line| !line.starts_with('#'));
    let older = versions
        .filter_map(|line| line.split(' ').next())
        .filter(|version| *version != env!("CARGO_PKG_VERSION"));
    let older = Vec::from_iter(older.map(regex::escape)).join("|");
    // Digits around it make it a part of an address.
    let past = format!(r"(^|[^\d.])({older})($|[^\d.]|\.$|\.\D)|(?i)\bschemas? \d");
    let past = Regex::new(&past).unwrap();

    let mut found = Vec::new();
    for (path, page) in files(&[&USER_PAGES[..], &WITH_HISTORY].concat()) {
        let lines = page.lines().filter(|line| past.is_match(line));
        found.extend(lines.map(|line| format!("{}: {line}", path.display())));
    }
    assert!(
        found.is_empty(),
        "move this to the changelog or to docs/operate/upgrade.md:\n{}",
        found.join("\n")
    );
}
