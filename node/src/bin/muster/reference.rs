//! The reference pages, which are written from the code: commands, objects, metrics, problems and routes.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::path::Path;

use metrics::{
    Counter, Gauge, Histogram, Key, KeyName, Metadata, Recorder, SharedString, Unit,
    with_local_recorder,
};
use muster_cli::reference::{NOTE, commands, objects};
use muster_node::telemetry;
use muster_types::Code;
use parking_lot::Mutex;

/// Writes the reference into a directory, and deletes the pages of commands that are gone.
pub fn write(dir: &Path) -> io::Result<()> {
    let folder = dir.join("commands");
    std::fs::create_dir_all(&folder)?;
    for entry in std::fs::read_dir(&folder)? {
        let path = entry?.path();
        if std::fs::read_to_string(&path).is_ok_and(|page| page.contains(NOTE)) {
            std::fs::remove_file(&path)?;
        }
    }
    for (name, text) in pages() {
        std::fs::write(dir.join(name), text)?;
    }
    Ok(())
}

/// File names and contents.
fn pages() -> BTreeMap<String, String> {
    let others = [
        ("metrics.md", metrics()),
        ("objects.md", objects()),
        ("problems.md", problems()),
        (
            "openapi.json",
            format!("{:#}\n", muster_api::rest::openapi_document()),
        ),
    ];
    let others = others.map(|(name, text)| (name.to_owned(), text));
    commands().into_iter().chain(others).collect()
}

fn metrics() -> String {
    let described = Described::default();
    with_local_recorder(&described, telemetry::describe);
    let mut text = format!(
        "# Metrics\n\n{NOTE}\nServed at `/metrics` of the API in the text format of Prometheus \
         ([monitoring](../operate/monitoring.md)). A gauge with the unit `count` can also mean yes (1) or no (0).\n\n\
         | name | kind | unit | meaning |\n|---|---|---|---|\n"
    );
    let rows = described.0.into_inner();
    for (name, (kind, unit, meaning)) in rows {
        let unit = unit.map_or("count", |unit| unit.as_str());
        let _ = writeln!(text, "| `{name}` | {kind} | {unit} | {meaning} |");
    }
    text
}

fn problems() -> String {
    let mut text = format!(
        "# Problems\n\n{NOTE}\nErrors of the API are `application/problem+json` (RFC 9457) with these codes.\n\n\
         | code | status | title |\n|---|---|---|\n"
    );
    for code in Code::ALL {
        let status = code.status().as_u16();
        let _ = writeln!(text, "| `{}` | {status} | {} |", code.word(), code.title());
    }
    text
}

/// Kind, unit and meaning of metrics by name.
type Rows = BTreeMap<String, (&'static str, Option<Unit>, String)>;

/// Collects the descriptions of metrics, and records no values.
#[derive(Default)]
struct Described(Mutex<Rows>);

impl Described {
    fn add(&self, key: &KeyName, kind: &'static str, unit: Option<Unit>, meaning: &SharedString) {
        let row = (kind, unit, meaning.to_string());
        let mut rows = self.0.lock();
        rows.insert(key.as_str().to_owned(), row);
    }
}

impl Recorder for Described {
    fn describe_counter(&self, key: KeyName, unit: Option<Unit>, meaning: SharedString) {
        self.add(&key, "counter", unit, &meaning);
    }

    fn describe_gauge(&self, key: KeyName, unit: Option<Unit>, meaning: SharedString) {
        self.add(&key, "gauge", unit, &meaning);
    }

    fn describe_histogram(&self, key: KeyName, unit: Option<Unit>, meaning: SharedString) {
        self.add(&key, "histogram", unit, &meaning);
    }

    fn register_counter(&self, _: &Key, _: &Metadata<'_>) -> Counter {
        Counter::noop()
    }

    fn register_gauge(&self, _: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::noop()
    }

    fn register_histogram(&self, _: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::noop()
    }
}
