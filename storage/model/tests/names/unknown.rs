//! Names that no version has yet.

use std::collections::BTreeMap;

use muster_model::schema::{CURRENT, needs};
use serde::Serialize;

#[derive(Serialize)]
struct Template {
    name: &'static str,
    contents: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    language: Option<Language>,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Language {
    Tera,
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
enum Platform {
    Bios,
    Riscv,
}

/// These types stand for later versions of types with the same names.
#[test]
fn what_no_released_version_knows_needs_the_newest_schema() {
    let template = |language| Template {
        name: "a",
        contents: "b",
        language,
    };
    assert_eq!(needs(&template(None)), 1);
    assert_eq!(needs(&template(Some(Language::Tera))), CURRENT, "a field");
    assert_eq!(needs(&vec![Some(Language::Tera)]), CURRENT, "a type");
    let keyed = |platform| BTreeMap::from([(1, vec![platform])]);
    assert_eq!(needs(&keyed(Platform::Bios)), 1);
    assert_eq!(needs(&keyed(Platform::Riscv)), CURRENT, "a variant");
}
