//! Compares renderings with the files in `tests/CASE/`. `MUSTER_REWRITE=1` writes these files instead.

use std::fs;
use std::path::{Path, PathBuf};

use similar::TextDiff;

use crate::assert_none;
use crate::folders::{entries, oses};
use crate::renderings::{ALL, IPV6_FILE, Purpose, Rendering};

/// How a file differs from the text that it should have.
pub fn difference(path: &Path, text: &str) -> Option<String> {
    let expected = fs::read_to_string(path).unwrap();
    let diff = TextDiff::from_lines(expected.as_str(), text);
    (expected != text).then(|| format!("{}\n{}", path.display(), diff.unified_diff()))
}

pub fn rewrite_if_asked(path: &Path, text: &str) {
    if std::env::var_os("MUSTER_REWRITE").is_some() && difference(path, text).is_some() {
        fs::write(path, text).unwrap();
    }
}

/// A text with the name of each shared script in place of its lines.
fn folded(text: &str, shared: &[(&str, String)]) -> String {
    let mut lines: Vec<String> = text.split_inclusive('\n').map(str::to_owned).collect();
    for (name, script) in shared {
        let script: Vec<_> = script.trim().lines().map(str::trim).collect();
        let is_script = |part: &[String]| part.iter().zip(&script).all(|(a, b)| a.trim() == *b);
        while let Some(start) = lines.windows(script.len()).position(is_script) {
            let line = lines[start].replace(script[0], &format!("[{name}]"));
            lines.splice(start..start + script.len(), [line]);
        }
    }
    lines.concat()
}

/// An Ignition config has this script in Base64, where the port of the node cannot be replaced.
fn without_host_keys_script(text: &str) -> String {
    let line = |line: &str| match line.split_once("base64,") {
        Some((start, rest)) if start.contains("/etc/muster/host-keys") => {
            let end = rest.trim_start_matches(|sign| sign != '"');
            format!("{start}base64,[common/host-keys-script]{end}")
        }
        _ => line.to_owned(),
    };
    text.split_inclusive('\n').map(line).collect()
}

fn files_below(path: PathBuf) -> Vec<PathBuf> {
    match path.is_dir() {
        true => entries(&path).into_iter().flat_map(files_below).collect(),
        false => vec![path],
    }
}

/// The files of a case, each with the text that was rendered for it.
pub fn files(rendering: &Rendering) -> Vec<(PathBuf, String)> {
    let Purpose::Case { dir, shared } = &rendering.purpose else {
        return Vec::new();
    };
    let paths = files_below(dir.clone())
        .into_iter()
        .filter(|path| !path.ends_with("site.yaml") && !path.ends_with(IPV6_FILE));
    let files = paths.map(|path| {
        let text = rendering
            .texts
            .get(path.strip_prefix(dir).unwrap().to_str().unwrap());
        let text = text.unwrap_or_else(|| {
            panic!(
                "{} is not rendered: {:?}",
                path.display(),
                rendering.refusal
            )
        });
        (path, without_host_keys_script(&folded(text, shared)))
    });
    files.collect()
}

#[test]
#[ignore = "needs the lab"]
fn each_case_renders_as_expected() {
    let all: Vec<_> = ALL.iter().flat_map(files).collect();
    for (path, text) in &all {
        rewrite_if_asked(path, text);
    }
    assert_none(all.iter().filter_map(|(path, text)| difference(path, text)));
}

#[test]
#[ignore = "needs the lab"]
fn each_os_has_a_case() {
    let without = oses().filter(|it| !it.tests().any(|dir| dir.join("site.yaml").exists()));
    assert_none(without.map(|it| format!("{} has no tests/CASE/site.yaml", it.name)));
}
