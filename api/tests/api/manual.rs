//! The examples of the manual do not undo each other.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::common::Api;

const SETTINGS: &str = "/api/v1/settings/cluster";

/// The ways in which the manual gives a patch: how it begins, and how it ends.
const PATCHES: [(&str, &str); 3] = [
    ("-p '", "'"),
    ("-f - <<< '", "'"),
    ("-f - <<'END'\n", "\nEND"),
];

/// The text of each page, by its name.
fn pages() -> BTreeMap<String, String> {
    let mut pages = BTreeMap::new();
    let mut paths = vec![PathBuf::from("../docs")];
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(
                fs::read_dir(path)
                    .unwrap()
                    .map(|entry| entry.unwrap().path()),
            );
        } else if path.extension().is_some_and(|extension| extension == "md") {
            pages.insert(
                path.display().to_string(),
                fs::read_to_string(path).unwrap(),
            );
        }
    }
    pages.retain(|_, text| !text.contains("<!-- Written by `muster reference"));
    pages
}

fn documents(yaml: &str) -> Vec<Value> {
    let documents = muster_input::read::documents(yaml.as_bytes());
    documents.into_iter().flatten().map(Value::from).collect()
}

/// The objects in the site files that a page shows.
fn objects(page: &str) -> Vec<Value> {
    let blocks = [("```yaml\n", "```"), (".yaml <<'END'\n", "\nEND")];
    let files = blocks.into_iter().flat_map(|(start, end)| {
        let rests = page.split(start).skip(1);
        rests.filter_map(move |rest| Some(rest.split_once(end)?.0))
    });
    let all = files.flat_map(documents);
    all.filter(|it| it["kind"].is_string()).collect()
}

/// The patches of the settings that a page shows.
fn patches(page: &str) -> Vec<Value> {
    let rests = page.split("muster settings patch cluster ").skip(1);
    let texts = rests.filter_map(|rest| {
        let text = |(start, end): (&str, &str)| Some(rest.strip_prefix(start)?.split_once(end)?.0);
        PATCHES.into_iter().find_map(text)
    });
    texts.flat_map(documents).collect()
}

#[tokio::test]
async fn the_settings_of_all_pages_are_written_in_turn_and_all_stay() {
    let api = Api::new().await;
    let mut written = BTreeMap::new();
    for page in pages().values() {
        let files = objects(page).into_iter();
        let files = files.filter(|it| it["kind"] == "settings");
        for example in files.chain(patches(page)) {
            let answer = match example.get("kind") {
                Some(_) => api.apply(&json!([example])).await,
                None => api.patch(SETTINGS, &example).await,
            };
            answer.expect(200);
            let stored = api.get(SETTINGS).await.expect(200).json();
            for field in example.as_object().unwrap().keys() {
                written.insert(field.clone(), stored[field].clone());
            }
        }
    }
    for field in ["dhcp", "dns_forwarders", "service_addresses", "syslog"] {
        assert!(written.contains_key(field), "no example has {field}");
    }
    let stored = api.get(SETTINGS).await.expect(200).json();
    for (field, value) in &written {
        assert_eq!(stored[field], *value, "a later example has undone {field}");
    }
}

#[test]
fn site_files_that_have_the_same_object_name_the_same_fields() {
    let mut known = BTreeMap::new();
    for (name, page) in pages() {
        for object in objects(&page) {
            let key = format!(
                "{} {} {}",
                object["kind"], object["name"], object["address"]
            );
            let fields = BTreeSet::from_iter(object.as_object().unwrap().keys().cloned());
            if let Some((other, theirs)) = known.insert(key.clone(), (name.clone(), fields.clone()))
            {
                assert_eq!(fields, theirs, "{key} in {name} undoes that in {other}");
            }
        }
    }
    assert!(known.len() > 20, "{known:?}");
}
