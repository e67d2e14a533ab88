//! Decides which content an install or an upgrade writes.

use std::cmp::Ordering;

use muster_model::Content;

use muster_types::nearest::advice;

use crate::{Catalog, ContentRefusal, PackNames};

/// How the version of one content compares with that of another.
pub fn age(one: &Content, other: &Content) -> Ordering {
    let version = |it: &Content| semver::Version::parse(&it.version).ok();
    version(one).cmp(&version(other))
}

/// Content from all places.
#[derive(Debug, Default)]
pub struct Catalogs {
    /// In this program.
    pub built_in: Catalog,
    /// In the cluster.
    pub installed: Catalog,
    /// In a user's folder or archive.
    pub own: Catalog,
}

impl Catalogs {
    /// What an install or an upgrade would take.
    pub fn offered(&self, name: &str) -> Option<&Content> {
        self.own.get(name).or_else(|| self.built_in.get(name))
    }

    /// One of each name: from the file, else as it is installed, else built in.
    pub fn all(&self) -> Catalog {
        let all = [&self.built_in, &self.installed, &self.own];
        all.into_iter().flat_map(Catalog::iter).cloned().collect()
    }

    /// The refusal of a name that no content has.
    pub fn unknown(&self, name: &str) -> ContentRefusal {
        let all = self.all();
        let names: Vec<&str> = all.iter().map(|it| it.name.as_str()).collect();
        ContentRefusal::NotFound(format!(
            "there is no content pack `{name}`; {}",
            advice(name, &names)
        ))
    }

    /// These names with all that they require, each after what it requires.
    pub fn with_required(&self, names: &[String]) -> Result<Vec<&Content>, ContentRefusal> {
        let mut found = Vec::new();
        for name in names {
            self.visit(name, &mut Vec::new(), &mut found)?;
        }
        Ok(found)
    }

    fn visit<'a>(
        &'a self,
        name: &str,
        path: &mut Vec<&'a str>,
        found: &mut Vec<&'a Content>,
    ) -> Result<(), ContentRefusal> {
        if path.contains(&name) {
            return Err(ContentRefusal::Usage(format!(
                "a content pack requires itself: {} > {name}",
                path.join(" > ")
            )));
        }
        if found.iter().any(|it| it.name == name) {
            return Ok(());
        }
        let content = self.offered(name).or_else(|| self.installed.get(name));
        let content = content.ok_or_else(|| self.unknown(name))?;
        path.push(&content.name);
        for required in &content.requires {
            self.visit(required, path, found)?;
        }
        path.pop();
        found.push(content);
        Ok(())
    }

    /// What is missing of this content. An install never changes what is installed.
    pub fn to_install(&self, names: &[String]) -> Result<Vec<&Content>, ContentRefusal> {
        let all = self.with_required(names)?.into_iter();
        let (missing, there): (Vec<_>, Vec<_>) =
            all.partition(|it| self.installed.get(&it.name).is_none());
        // Content that comes together was tested together.
        let is_own = |it: &Content| self.own.get(&it.name).is_some();
        let is_needed = |it: &Content| missing.iter().any(|new| is_own(new) == is_own(it));
        match there
            .into_iter()
            .find(|it| is_needed(it) && self.is_newer_than_installed(it))
        {
            Some(Content { name, version, .. }) => Err(ContentRefusal::Conflict(format!(
                "this needs content pack `{name}` {version}, and an older version is installed; run `muster content upgrade` first"
            ))),
            None => Ok(missing),
        }
    }

    /// These names, and installed content of the same source that is older and shares something with them. Content that
    /// comes together was tested together.
    fn with_older_users(
        &self,
        names: &[String],
        source: &Catalog,
    ) -> Result<Vec<String>, ContentRefusal> {
        let is_older = |it: &&Content| {
            self.installed
                .get(&it.name)
                .is_some_and(|old| age(old, it).is_lt())
        };
        let upgraded = Vec::from_iter(self.with_required(names)?.into_iter().filter(is_older));
        let mut all = names.to_vec();
        for other in source.iter().filter(is_older) {
            let required = self.with_required(std::slice::from_ref(&other.name))?;
            if required
                .iter()
                .any(|it| it.name != other.name && upgraded.contains(it))
            {
                all.push(other.name.clone());
            }
        }
        Ok(all)
    }

    /// The names of the installed packs that are older than this pack expects, itself included.
    pub fn outdated_for(&self, name: &str) -> Vec<String> {
        let required = self.with_required(&[name.to_owned()]).unwrap_or_default();
        let outdated = required
            .into_iter()
            .filter(|pack| self.is_newer_than_installed(pack));
        outdated.map(|pack| pack.name.clone()).collect()
    }

    /// The installed packs that are older than the built-in ones, or differ from them in the same version. A pack that was
    /// installed before an upgrade was finalized may be stored without the fields of the newer schema.
    pub fn behind_built_in(&self) -> Vec<String> {
        let chosen = PackNames::of(&self.installed);
        let differs = |pack: &Content| {
            let installed = self.installed.get(&pack.name);
            installed
                .is_some_and(|old| old.version == pack.version && *old != chosen.applied_to(pack))
        };
        let packs = self.built_in.iter();
        let behind = packs.filter(|pack| self.is_newer_than_installed(pack) || differs(pack));
        behind.map(|pack| pack.name.clone()).collect()
    }

    fn is_newer_than_installed(&self, pack: &Content) -> bool {
        self.installed
            .get(&pack.name)
            .is_some_and(|old| age(old, pack).is_lt())
    }

    /// What differs from the installed content.
    pub fn to_upgrade(
        &self,
        names: &[String],
        chosen: &PackNames,
        downgrade: bool,
    ) -> Result<Vec<&Content>, ContentRefusal> {
        let is_from_file = self.own.iter().next().is_some();
        let source = if is_from_file {
            &self.own
        } else {
            &self.built_in
        };
        for name in names {
            if self.installed.get(name).is_none() {
                return Err(ContentRefusal::NotFound(format!(
                    "content pack `{name}` is not installed; run `muster content install {name}`"
                )));
            }
            if source.get(name).is_none() {
                return Err(ContentRefusal::Usage(format!(
                    "there is no other version of content pack `{name}`; give its folder with -f"
                )));
            }
        }
        let all = source
            .iter()
            .filter_map(|it| Some(self.installed.get(&it.name)?.name.clone()));
        let names = if names.is_empty() {
            all.collect()
        } else {
            self.with_older_users(names, source)?
        };
        let mut changed = Vec::new();
        for new in self.with_required(&names)? {
            match self.installed.get(&new.name) {
                Some(old) if source.get(&new.name).is_none() || *old == chosen.applied_to(new) => {}
                Some(old) if age(new, old).is_lt() && !downgrade => {
                    return Err(ContentRefusal::Conflict(format!(
                        "content pack `{}` {} is installed, which is newer than {}; to go back, add --downgrade",
                        old.name, old.version, new.version
                    )));
                }
                _ => changed.push(new),
            }
        }
        Ok(changed)
    }
}
