//! What the folders of the content say.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use muster_content::Catalog;
use muster_storage::model::{Bootenv, Content, Param};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

pub static CATALOG: LazyLock<Catalog> = LazyLock::new(|| Catalog::read(&folder("")).unwrap());
pub static VALUES: LazyLock<Values> = LazyLock::new(|| yaml(&folder("common/tests/values.yaml")));

/// The file explains its fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Values {
    pub base: Value,
    pub templates: BTreeMap<String, String>,
    pub beside: BTreeMap<String, Vec<Value>>,
    pub odd: BTreeMap<String, Value>,
    pub wrong: BTreeMap<String, Vec<Value>>,
}

pub fn repository() -> PathBuf {
    Path::new("..").canonicalize().unwrap()
}

pub fn folder(path: &str) -> PathBuf {
    repository().join("deploy/content").join(path)
}

pub fn yaml<T: DeserializeOwned>(path: &Path) -> T {
    serde_saphyr::from_str_with_options(
        &fs::read_to_string(path).unwrap(),
        serde_saphyr::serde_yaml!(),
    )
    .unwrap()
}

/// What is in a directory, in order.
pub fn entries(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten();
    let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

/// An object with the fields of another one added.
pub fn merged(base: &Value, more: &Value) -> Value {
    let fields = [base, more].into_iter().filter_map(Value::as_object);
    Value::Object(fields.flat_map(Clone::clone).collect())
}

/// Content with a bootenv.
#[derive(Clone, Copy)]
pub struct Os {
    pub name: &'static str,
    pub bootenv: &'static Bootenv,
}

pub fn oses() -> impl Iterator<Item = Os> {
    CATALOG.iter().filter_map(|content| {
        let bootenv = content.bootenvs.first()?;
        Some(Os {
            name: &content.name,
            bootenv,
        })
    })
}

impl Os {
    /// Its own content, and then all that it requires.
    fn family(self) -> Vec<&'static Content> {
        let (mut open, mut found) = (vec![self.name], Vec::new());
        while let Some(name) = open.pop() {
            let content = CATALOG.get(name).unwrap();
            if !found.contains(&content) {
                open.extend(content.requires.iter().map(String::as_str));
                found.push(content);
            }
        }
        found
    }

    pub fn params(self) -> impl Iterator<Item = &'static Param> {
        self.family().into_iter().flat_map(|it| &it.declares)
    }

    /// What is in `tests/` of the OS and its family. Those of another OS are for that one alone.
    pub fn tests(self) -> impl Iterator<Item = PathBuf> {
        let is_shared = move |it: &&Content| it.name == self.name || it.bootenvs.is_empty();
        let family = self.family().into_iter().filter(is_shared);
        family.flat_map(|it| entries(&folder(&it.name).join("tests")))
    }

    pub fn test_file(self, name: &str) -> Option<PathBuf> {
        self.tests().find(|path| path.ends_with(name))
    }

    /// The params that it needs: those of all OSes, and those in its `tests/base.yaml`.
    pub fn base_params(self) -> Value {
        let own = self.test_file("base.yaml");
        merged(&VALUES.base, &own.map_or(Value::Null, |path| yaml(&path)))
    }

    /// Whether it installs an OS with a shell. One that cannot report has none, and so neither logins nor the agent.
    pub fn installs_a_shell(self) -> bool {
        self.bootenv.installs && self.bootenv.final_file.is_none()
    }

    /// The architectures for which it has media.
    pub fn arches(self) -> Vec<&'static str> {
        let mut family = self.family().into_iter();
        let arches = family.find_map(|it| it.media.as_ref()?["arches"].as_object());
        arches
            .expect(self.name)
            .keys()
            .map(String::as_str)
            .collect()
    }
}
