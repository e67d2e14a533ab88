//! Every link of the docs leads somewhere, and so does every page that code, alerts or content cite.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use regex::Regex;

const ROOT: &str = "..";

/// The text files of the repository that match these patterns.
pub fn files(patterns: &[&str]) -> Vec<(PathBuf, String)> {
    let list = [
        "-C",
        ROOT,
        "ls-files",
        "--cached",
        "--others",
        "--exclude-standard",
        "--",
    ];
    let listed = Command::new("git")
        .args(list)
        .args(patterns)
        .output()
        .unwrap();
    let names = String::from_utf8(listed.stdout).unwrap();
    assert!(!names.is_empty(), "no file matches {patterns:?}");
    let paths = names.lines().map(|name| Path::new(ROOT).join(name));
    paths
        .filter_map(|path| Some((path.clone(), fs::read_to_string(path).ok()?)))
        .collect()
}

/// The lines of a page that are in no code block.
fn prose(page: &str) -> impl Iterator<Item = &str> {
    let mut is_code = false;
    page.lines().filter(move |line| {
        is_code ^= line.trim_start().starts_with("```");
        !is_code
    })
}

/// As GitHub makes it of a heading.
fn anchor(heading: &str) -> String {
    let words = heading
        .trim_start_matches('#')
        .trim()
        .to_lowercase()
        .replace(' ', "-");
    words
        .chars()
        .filter(|sign| sign.is_alphanumeric() || "-_".contains(*sign))
        .collect()
}

fn anchors(page: &Path) -> Vec<String> {
    let text = fs::read_to_string(page).unwrap_or_default();
    prose(&text)
        .filter(|line| line.starts_with('#'))
        .map(anchor)
        .collect()
}

/// The file and the anchor of each link into the repository.
fn links(page: &Path, text: &str) -> Vec<(PathBuf, String)> {
    let link = Regex::new(r"(?:\]\(|^\[[^\]]+\]: )([^)#\s]*)#?([^)\s]*)").unwrap();
    let found = prose(text).flat_map(|line| link.captures_iter(line));
    let local = found.filter(|parts| !parts[1].contains(':'));
    local
        .map(|parts| match &parts[1] {
            "" => (page.to_owned(), parts[2].to_owned()),
            relative => (page.with_file_name(relative), parts[2].to_owned()),
        })
        .collect()
}

#[test]
fn every_link_resolves() {
    let mut broken = Vec::new();
    for (page, text) in files(&[":(glob)*.md", "docs/*.md", "deploy/*.md"]) {
        for (file, anchor) in links(&page, &text) {
            if !file.exists() || !(anchor.is_empty() || anchors(&file).contains(&anchor)) {
                broken.push(format!("{}: {}#{anchor}", page.display(), file.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_index_links_to_every_page_of_the_manual() {
    let (index, text) = files(&["docs/README.md"]).remove(0);
    let listed: BTreeSet<_> = links(&index, &text)
        .into_iter()
        .map(|(file, _)| file)
        .collect();
    let pages = files(&[
        "docs/*/*.md",
        ":!docs/reference/commands/",
        ":!docs/development/adr/",
    ]);
    let unlisted: Vec<_> = pages
        .iter()
        .map(|(page, _)| page)
        .filter(|page| !listed.contains(*page))
        .collect();
    assert!(unlisted.is_empty(), "{unlisted:#?}");
}

#[test]
fn every_cited_page_exists_and_has_the_cited_heading() {
    // Messages name a heading before the page, and alerts after it.
    let citation =
        Regex::new(r#"(?:see `([^`]+)` in )?(docs/[\w/-]+\.md)(?:, "([^"]+)")?"#).unwrap();
    // Recordings of released versions stay as they are, and the runner of suites is tested on made-up files.
    let sources = files(&[":!*.json", ":!*.jsonl", ":!*/test_suites.py"]);
    let (mut broken, mut headings) = (Vec::new(), 0);
    for (source, text) in sources.iter().filter(|(_, text)| text.contains("docs/")) {
        let words: Vec<_> = text
            .split_whitespace()
            .filter(|word| *word != "\\")
            .collect();
        for cited in citation.captures_iter(&words.join(" ")) {
            let page = Path::new(ROOT).join(&cited[2]);
            let heading = cited
                .get(1)
                .or(cited.get(3))
                .map(|heading| anchor(heading.as_str()));
            headings += usize::from(heading.is_some());
            let is_there = |heading: String| {
                anchors(&page)
                    .iter()
                    .any(|anchor| anchor.starts_with(&heading))
            };
            if !page.exists() || !heading.is_none_or(is_there) {
                broken.push(format!("{}: {}", source.display(), &cited[0]));
            }
        }
    }
    assert!(broken.is_empty() && headings > 0, "{broken:#?}");
}
