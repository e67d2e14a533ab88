//! Content before it is installed: what the binary carries, and what is in a user's folder or archive. Its rules
//! also recognise [`media`].

mod files;
mod folder;
pub mod media;
mod names;
mod plan;
mod walk;

pub use names::{PackNames, copy};
pub use plan::{Catalogs, age};

use std::collections::BTreeMap;
use std::path::Path;

use muster_model::Content;

/// The files of `deploy/content`, by path.
const BUILT_IN: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/content.rs"));

/// The file that makes a folder content.
pub const MANIFEST: &str = "content.yaml";

/// Why content cannot be read.
#[derive(Debug, thiserror::Error)]
#[error("{file}: {problem}")]
pub struct ContentError {
    file: String,
    problem: String,
}

impl ContentError {
    fn new(file: impl ToString, problem: impl ToString) -> Self {
        Self {
            file: file.to_string(),
            problem: problem.to_string(),
        }
    }
}

/// Why content cannot be chosen, or a medium cannot be made.
#[derive(Debug, thiserror::Error)]
pub enum ContentRefusal {
    /// What was asked for or given is wrong.
    #[error("{0}")]
    Usage(String),
    /// It does not exist.
    #[error("{0}")]
    NotFound(String),
    /// It does not go with what is installed.
    #[error("{0}")]
    Conflict(String),
    /// The work has failed.
    #[error("{0}")]
    Failed(String),
    /// A file cannot be read.
    #[error("cannot read {path}: {source}")]
    Unreadable {
        /// Which.
        path: String,
        /// Why.
        source: std::io::Error,
    },
}

/// Content that can be installed, by name.
#[derive(Clone, Debug, Default)]
pub struct Catalog(BTreeMap<String, Content>);

impl Catalog {
    /// The content that this binary carries.
    pub fn built_in() -> Result<Self, ContentError> {
        Self::of(BUILT_IN)
    }

    /// The content in a folder, a folder of such folders, or a tar archive of either.
    pub fn read(path: &Path) -> Result<Self, ContentError> {
        let files = files::read(path).map_err(|error| ContentError::new(path.display(), error))?;
        let files: Vec<_> = files
            .iter()
            .map(|(path, bytes)| (&**path, &**bytes))
            .collect();
        let catalog = Self::of(&files)
            .map_err(|error| ContentError::new(path.join(error.file).display(), error.problem))?;
        if catalog.0.is_empty() {
            let problem = format!(
                "there is no {MANIFEST}; `muster content copy` makes a folder to begin with"
            );
            return Err(ContentError::new(path.display(), problem));
        }
        Ok(catalog)
    }

    fn of(files: &[(&str, &[u8])]) -> Result<Self, ContentError> {
        let mut catalog = Self::default();
        let folders = files
            .iter()
            .filter_map(|(path, _)| path.strip_suffix(MANIFEST));
        for prefix in folders.filter(|it| {
            (it.is_empty() || it.ends_with('/')) && !it.split('/').any(|it| it == "templates")
        }) {
            let content = folder::read(prefix, files)?;
            if let Some(Content { name, .. }) = catalog.0.insert(content.name.clone(), content) {
                let problem = format!("another folder has the name `{name}` too");
                return Err(ContentError::new(format!("{prefix}{MANIFEST}"), problem));
            }
        }
        Ok(catalog)
    }

    /// The content of this name.
    pub fn get(&self, name: &str) -> Option<&Content> {
        self.0.get(name)
    }

    /// All content, ordered by name.
    pub fn iter(&self) -> impl Iterator<Item = &Content> {
        self.0.values()
    }
}

/// Of two with the same name, the later one counts.
impl FromIterator<Content> for Catalog {
    fn from_iter<I: IntoIterator<Item = Content>>(all: I) -> Self {
        Self(all.into_iter().map(|it| (it.name.clone(), it)).collect())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{BUILT_IN, Catalog, Content, PackNames};

    /// Commands install it by themselves, also in a cluster that is upgraded and not finalized.
    #[test]
    fn built_in_content_needs_no_newer_schema_than_the_last_release() {
        for content in Catalog::built_in().unwrap().iter() {
            assert!(
                muster_model::schema::needs(content) <= 9,
                "{}",
                content.name
            );
        }
    }

    #[test]
    fn a_renamed_param_is_renamed_in_all_fields_of_steps() {
        let content = |name: &str| -> Content {
            let step = json!({
                "task": format!("${name}"),
                "on": format!("rack in (${name}, $size-of-rack)"),
                "at_once": format!("${name}"),
                "when": format!("params[\"{name}\"] > 1"),
                "delegate_to": {"on": format!("${name}"), "when": format!("params[\"{name}\"]")},
                "params": {name: 1},
            });
            let workflow = json!({"name": "w", "steps": [step], "always": [step]});
            serde_json::from_value(
                json!({"name": "c", "version": "1.0.0", "workflows": [workflow]}),
            )
            .unwrap()
        };
        let names = PackNames {
            renamed: [("param/size".to_owned(), "c-size".to_owned())].into(),
            ..PackNames::default()
        };
        assert_eq!(names.applied_to(&content("size")), content("c-size"));
    }

    #[test]
    fn built_in_content_adds_at_most_5_mb_to_the_binary() {
        let sizes = BUILT_IN.iter().map(|(path, file)| path.len() + file.len());
        let size: usize = sizes.sum();
        assert!(size <= 5_000_000, "{size} bytes");
    }
}
