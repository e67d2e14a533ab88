//! The reference in the repository is the one that the code writes.
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

fn write_reference(dir: &Path) {
    let mut program = Command::new(crate::built::program("muster"));
    let status = program.args(["reference", "--dir"]).arg(dir).status();
    assert!(status.expect("the program").success());
}

/// The pages as the program writes them, by their file names.
fn pages() -> BTreeMap<String, String> {
    let dir = tempfile::tempdir().expect("a directory");
    write_reference(dir.path());
    let folders = [dir.path().to_owned(), dir.path().join("commands")];
    let entries = folders
        .iter()
        .flat_map(|folder| std::fs::read_dir(folder).expect("the pages").flatten());
    let files = entries.filter(|entry| entry.path().is_file());
    let read = |file: std::fs::DirEntry| {
        let text = std::fs::read_to_string(file.path()).expect("a page");
        (
            file.path()
                .strip_prefix(&dir)
                .unwrap()
                .display()
                .to_string(),
            text,
        )
    };
    let pages: BTreeMap<_, _> = files.map(read).collect();
    assert!(pages.contains_key("commands/machines.md"));
    pages
}

#[test]
fn the_reference_is_not_stale() {
    let dir = Path::new("../docs/reference");
    let pages = pages();
    for entry in std::fs::read_dir(dir.join("commands")).unwrap() {
        let name = format!("commands/{}", entry.unwrap().file_name().to_string_lossy());
        assert!(
            pages.contains_key(&name),
            "docs/reference/{name} is the page of no command"
        );
    }
    for (name, text) in pages {
        let kept = std::fs::read_to_string(dir.join(&name)).unwrap_or_default();
        assert!(
            kept == text,
            "docs/reference/{name} is stale: muster reference --dir docs/reference"
        );
    }
}

#[test]
fn the_page_of_a_command_that_is_gone_is_deleted_and_other_files_stay() {
    let dir = tempfile::tempdir().unwrap();
    let folder = dir.path().join("commands");
    write_reference(dir.path());
    std::fs::rename(folder.join("status.md"), folder.join("gone.md")).unwrap();
    std::fs::write(folder.join("notes.md"), "# Notes\n").unwrap();
    write_reference(dir.path());
    assert!(!folder.join("gone.md").exists());
    assert!(folder.join("status.md").exists() && folder.join("notes.md").exists());
}

#[test]
fn shared_verbs_flags_and_fields_are_described_once() {
    let pages = pages();
    for (home, description) in [
        ("commands/shared-flags.md", "Only those with this label"),
        ("commands/shared-verbs.md", "Usage: muster KINDS list"),
        ("objects.md", "Vendor class (DHCP option 60)"),
        ("objects.md", "Reboots the machine, and waits"),
    ] {
        assert_eq!(pages[home].matches(description).count(), 1, "{description}");
    }
    let roles = &pages["commands/roles.md"];
    assert!(roles.contains("(shared-verbs.md#muster-kinds-list)"));
    assert!(!roles.contains("muster roles list"));
    let machines = &pages["commands/machines.md"];
    assert!(machines.contains("(shared-flags.md#--label)"));
    assert!(!machines.contains("Only those with this label"));
}

/// A link leads to the first of two equal headings.
#[test]
fn no_heading_of_a_generated_page_is_repeated() {
    for (name, text) in pages() {
        let mut seen = BTreeSet::new();
        for heading in text.lines().filter(|line| line.starts_with("##")) {
            assert!(seen.insert(heading), "{name}: {heading}");
        }
    }
}

/// A row of the catalogue of metrics.
struct MetricRow {
    name: String,
    kind: String,
    unit: String,
    meaning: String,
}

fn catalogue() -> Vec<MetricRow> {
    let pages = pages();
    let page = pages.get("metrics.md").expect("a page of metrics");
    let rows = page.lines().filter(|line| line.starts_with("| `"));
    let rows: Vec<MetricRow> = rows
        .map(|line| {
            let mut cells = line.trim_matches('|').split(" | ").map(str::trim);
            let mut cell = || cells.next().expect("four cells").to_owned();
            MetricRow {
                name: cell().trim_matches('`').to_owned(),
                kind: cell(),
                unit: cell(),
                meaning: cell(),
            }
        })
        .collect();
    assert!(rows.len() > 60, "{} metrics", rows.len());
    rows
}

/// Whose metrics are not ours, and named by another convention.
fn is_foreign(name: &str) -> bool {
    name.starts_with("process_")
}

/// A name ends with its unit, and a counter with `total`, as Prometheus has it.
#[test]
fn metrics_are_named_by_their_units() {
    for row in catalogue() {
        let MetricRow {
            name,
            kind,
            unit,
            meaning,
        } = row;
        assert!(meaning.len() > 10, "{name} is not explained");
        if is_foreign(&name) {
            continue;
        }
        assert!(name.starts_with("muster_"), "{name}");
        assert_eq!(kind == "counter", name.ends_with("_total"), "{name}");
        let stem = name.trim_end_matches("_total");
        let by_name = match stem.rsplit('_').next() {
            Some("seconds") => "seconds",
            Some("bytes") => "bytes",
            _ => "count",
        };
        assert_eq!(unit, by_name, "the unit of {name}");
    }
}

/// What the code measures is in the catalogue, as the same kind, and what is in the catalogue is
/// measured.
#[test]
fn the_catalogue_is_what_is_measured() {
    let rows = catalogue();
    let known: BTreeMap<&str, &str> = rows
        .iter()
        .filter(|row| !is_foreign(&row.name))
        .map(|row| (row.name.as_str(), row.kind.as_str()))
        .collect();
    let mut measured: BTreeSet<String> = muster_node::scrape::names().map(str::to_owned).collect();
    let sources = crate::sources::all();
    let elsewhere: Vec<_> = sources.iter().map(|(_, text)| constants(text)).collect();
    for (path, source) in &sources {
        let constants = constants(source);
        for kind in ["counter", "gauge", "histogram"] {
            for argument in arguments(source, kind) {
                let name = match argument.strip_prefix('"') {
                    Some(literal) => literal.trim_end_matches('"').to_owned(),
                    // The name of a function's argument is no name of a metric.
                    None if argument == "name" => continue,
                    None => {
                        let constant = argument.rsplit("::").next().unwrap_or_default();
                        let other = || elsewhere.iter().find_map(|all| all.get(constant));
                        let found = constants.get(constant).or_else(other);
                        found
                            .unwrap_or_else(|| panic!("{path:?}: {argument}"))
                            .clone()
                    }
                };
                let described = known.get(name.as_str());
                assert_eq!(described, Some(&kind), "{name} in {}", path.display());
                measured.insert(name);
            }
        }
    }
    let known: BTreeSet<String> = known.into_keys().map(str::to_owned).collect();
    assert_eq!(known, measured);
}

/// The first arguments of a macro's calls; `describe_counter!` is no call of `counter!`.
fn arguments<'a>(source: &'a str, name: &str) -> Vec<&'a str> {
    let call = format!("{name}!(");
    let calls = source.match_indices(&call).filter(|(at, _)| {
        let before = source.get(..*at).and_then(|text| text.chars().last());
        before != Some('_')
    });
    calls
        .filter_map(|(at, call)| {
            let rest = source.get(at + call.len()..)?.trim_start();
            let end = rest.find([',', ')'])?;
            Some(rest.get(..end)?.trim())
        })
        .collect()
}

/// The constants of a file that are names of metrics.
fn constants(source: &str) -> BTreeMap<&str, String> {
    let lines = source.lines().filter_map(|line| {
        let (name, value) = line.split_once("const ")?.1.split_once(": &str = \"")?;
        let is_metric = value.starts_with("muster_");
        is_metric.then(|| (name, value.trim_end_matches("\";").to_owned()))
    });
    lines.collect()
}
