//! Finds and reads the files of a Cobbler server. It looks only where Cobbler keeps them, and so walks no mirror.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::ImportError;
use crate::files::{self, Text};
use crate::record::{self, SourceObject};
use crate::report::{FindingKind, SourcePlace};
use crate::{Import, isc};

const COLLECTIONS: &str = "distros profiles systems repos images mgmtclasses packages files menus";
const TEMPLATES: [&str; 3] = ["kickstarts", "templates", "autoinstall_templates"];
const SNIPPETS: [&str; 2] = ["snippets", "autoinstall_snippets"];
const SETTINGS: [&str; 2] = ["settings.yaml", "settings"];

/// The fields of Cobbler 2, each with its name in Cobbler 3.
const RENAMED: [(&str, &str); 4] = [
    ("kickstart", "autoinstall"),
    ("ks_meta", "autoinstall_meta"),
    ("default_kickstart", "default_autoinstall"),
    ("default_ownership", "default_owners"),
];

/// Objects and texts by their names.
#[derive(Default)]
pub struct CobblerSource {
    pub settings: Option<SourceObject>,
    pub distros: BTreeMap<String, SourceObject>,
    pub profiles: BTreeMap<String, SourceObject>,
    pub systems: BTreeMap<String, SourceObject>,
    pub repos: BTreeMap<String, SourceObject>,
    pub templates: BTreeMap<String, Text>,
    pub snippets: BTreeMap<String, Text>,
    pub dhcpd: Vec<PathBuf>,
    /// For notes about the site as a whole.
    pub place: SourcePlace,
}

impl CobblerSource {
    pub fn read(import: &mut Import<'_>) -> Result<Self, ImportError> {
        let options = import.options;
        let first = options.paths.first().map(|it| it.display().to_string());
        let mut source = Self {
            place: SourcePlace::new(first.unwrap_or_default(), 1),
            ..Self::default()
        };
        for path in &options.paths {
            source.path(import, path)?;
        }
        if source.distros.is_empty() && source.profiles.is_empty() && source.systems.is_empty() {
            return Err(ImportError::Usage(format!(
                "{}: there is no distro, profile or system. Templates alone cannot be translated, because only these say which \
                 words are variables. Name /var/lib/cobbler or a copy of it, with `config` (2.8) or `collections` (3)",
                source.place.file
            )));
        }
        // The files of this host belong only to its own Cobbler.
        let is_own = options
            .paths
            .iter()
            .any(|it| it.starts_with("/var/lib/cobbler"));
        let is_here = is_own || options.root.is_some();
        if source.settings.is_none()
            && let Some(path) = find_settings(import, is_here)
        {
            source.settings = settings(import, &path)?;
        }
        if is_here {
            source.templates_elsewhere(import)?;
        }
        Ok(source)
    }

    /// Reads a path of the command line.
    fn path(&mut self, import: &mut Import<'_>, path: &Path) -> Result<(), ImportError> {
        if path.is_dir() {
            self.folder(import, path)?;
            self.folder(import, &path.join("var/lib/cobbler"))?;
        } else if isc::is_its_file(path) {
            self.dhcpd.push(path.to_owned());
        } else if SETTINGS.iter().any(|it| path.ends_with(it)) {
            self.settings = settings(import, path)?;
        } else if path.extension().is_some_and(|it| it == "json") {
            self.add(import, path)?;
        } else {
            self.templates
                .insert(last_part(path), import.files.read(path)?);
        }
        Ok(())
    }

    fn folder(&mut self, import: &mut Import<'_>, home: &Path) -> Result<(), ImportError> {
        for path in object_files(import, home)? {
            self.add(import, &path)?;
        }
        // Those of Cobbler 3 come later, and replace the ones that an upgrade has left.
        for folder in folders(home, &TEMPLATES) {
            read_texts(import, &folder, &mut self.templates)?;
        }
        for folder in folders(home, &SNIPPETS) {
            read_texts(import, &folder, &mut self.snippets)?;
        }
        for folder in folders(home, &["scripts", "triggers"]) {
            for path in files::below(&folder)? {
                let place = SourcePlace::new(muster_input::file::name(&path), 1);
                let text = "Muster does not serve Cobbler's scripts, or run its triggers.";
                import.report.left_out(&place, &last_part(&path), text);
            }
        }
        let dhcpd = ["dhcpd.conf", "etc/dhcp/dhcpd.conf", "etc/dhcpd.conf"].map(|it| home.join(it));
        self.dhcpd.extend(dhcpd.into_iter().find(|it| it.is_file()));
        Ok(())
    }

    /// Reads an object, and enters it into the ledger.
    fn add(&mut self, import: &mut Import<'_>, path: &Path) -> Result<(), ImportError> {
        if import.files.has_read(path) {
            return Ok(());
        }
        let Some(mut record) = object(import, path)? else {
            return Ok(());
        };
        let report = &mut import.report;
        let name = record.text("name").unwrap_or_default();
        record.place = report.statement(&record.place, &name);
        // A file does not say what it is, and may be named outside its folder.
        let all = if record.has("interfaces") {
            &mut self.systems
        } else if record.has("kernel") {
            &mut self.distros
        } else if record.has("mirror") {
            &mut self.repos
        } else if record.has("distro") {
            &mut self.profiles
        } else {
            let text = "Only distros, profiles, systems and repos are imported.";
            report.left_out(&record.place, &name, text);
            return Ok(());
        };
        if name.is_empty() || all.contains_key(&name) {
            let text = "It has no name, or the name of another one, and is left out.";
            report.left_out(&record.place, &name, text);
        } else {
            all.insert(name, record);
        }
        Ok(())
    }

    /// Cobbler 2 takes a template from any path.
    fn templates_elsewhere(&mut self, import: &mut Import<'_>) -> Result<(), ImportError> {
        let objects = self.profiles.values().chain(self.systems.values());
        for named in objects.filter_map(|it| it.peek("autoinstall")) {
            let name = template_name(&named);
            let path = import.files.rooted(&named);
            if named.starts_with('/') && !self.templates.contains_key(name) && path.is_file() {
                self.templates
                    .insert(name.to_owned(), import.files.read(&path)?);
            }
        }
        Ok(())
    }

    /// The template that a profile or a system names.
    pub fn template(&self, named: &str) -> Option<(&String, &Text)> {
        let found = self.templates.get_key_value(template_name(named));
        found.or_else(|| {
            self.templates
                .get_key_value(&last_part(Path::new(named)))
                .filter(|_| named.starts_with('/'))
        })
    }
}

/// The folders with these names in `home`. That may be such a folder itself.
fn folders(home: &Path, names: &[&str]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for name in names {
        let mut candidates = [home.join(name), home.to_owned()].into_iter();
        found.extend(candidates.find(|it| it.ends_with(name) && it.is_dir()));
    }
    found
}

/// The files of a folder that have this extension, in the order of their names.
fn files_in(folder: &Path, extension: &str) -> Result<Vec<PathBuf>, ImportError> {
    let entries = std::fs::read_dir(folder)
        .map_err(|error| ImportError::Usage(format!("{}: {error}", folder.display())))?;
    let mut paths = Vec::from_iter(entries.flatten().map(|it| it.path()));
    paths.retain(|path| path.extension().is_some_and(|it| it == extension));
    paths.sort();
    Ok(paths)
}

/// The files of all objects below `home`.
///
/// An upgrade to Cobbler 3 leaves `config` as it was. It still has the systems that were changed or deleted since.
fn object_files(import: &mut Import<'_>, home: &Path) -> Result<Vec<PathBuf>, ImportError> {
    let mut current = Vec::new();
    let mut of_version_2 = Vec::new();
    for kind in COLLECTIONS.split(' ') {
        for folder in folders(
            home,
            &[&format!("collections/{kind}"), &format!("{kind}.d"), kind],
        ) {
            current.extend(files_in(&folder, "json")?);
        }
        for folder in folders(home, &[&format!("config/{kind}.d")]) {
            of_version_2.extend(files_in(&folder, "json")?);
        }
    }
    let collections = home.join("collections");
    if !current.iter().any(|it| it.starts_with(&collections)) {
        of_version_2.extend(current);
        return Ok(of_version_2);
    }
    if !of_version_2.is_empty() {
        let place = SourcePlace::new(muster_input::file::name(&home.join("config")), 1);
        let text = "This is left from Cobbler 2. Cobbler 3 reads only `collections`, and so does the import.";
        import
            .report
            .note(FindingKind::NoEffect, &[], &place, "config", text);
    }
    Ok(current)
}

fn read_texts(
    import: &mut Import<'_>,
    folder: &Path,
    texts: &mut BTreeMap<String, Text>,
) -> Result<(), ImportError> {
    for path in files::below(folder)? {
        // An editor's leftovers need not be text. What is needed and missing is reported later.
        if let Ok(text) = import.files.read(&path) {
            let name = path.strip_prefix(folder).unwrap_or(&path);
            texts.insert(name.display().to_string(), text);
        }
    }
    Ok(())
}

fn find_settings(import: &Import<'_>, is_here: bool) -> Option<PathBuf> {
    let mut folders = Vec::new();
    for path in &import.options.paths {
        folders.extend([path.clone(), path.join("etc/cobbler")]);
    }
    if is_here {
        folders.push(import.files.rooted("/etc/cobbler"));
    }
    let mut paths = folders
        .iter()
        .flat_map(|folder| SETTINGS.map(|name| folder.join(name)));
    paths.find(|it| it.is_file())
}

/// The settings in a file, and those in `settings.d` beside it, which override them.
fn settings(import: &mut Import<'_>, path: &Path) -> Result<Option<SourceObject>, ImportError> {
    let Some(mut settings) = object(import, path)? else {
        return Ok(None);
    };
    settings.place = import.report.statement(&settings.place, "settings");
    let (usual, others): (Vec<_>, Vec<_>) = settings
        .texts("include")
        .into_iter()
        .partition(|it| it.ends_with("/settings.d/*.settings"));
    for pattern in others {
        let text = "Of the files that the settings include, only `settings.d/*.settings` are read.";
        import
            .report
            .left_out(&settings.place.at(1), &pattern, text);
    }
    let folder = path.with_file_name("settings.d");
    if !folder.is_dir() {
        return Ok(Some(settings));
    }
    for path in files_in(&folder, "settings")? {
        let Some(more) = object(import, &path)? else {
            continue;
        };
        if usual.is_empty() {
            let text = "The import reads this file, but no `include` of the settings names it. Remove it if Cobbler does not use it.";
            import.report.check(&more.place, &last_part(&path), text);
        }
        settings.fields.retain(|field| !more.has(&field.name));
        settings.fields.extend(more.fields);
    }
    Ok(Some(settings))
}

fn template_name(named: &str) -> &str {
    let below = named.strip_prefix("/var/lib/cobbler/");
    match below.and_then(|it| it.split_once('/')) {
        Some((folder, name)) if TEMPLATES.contains(&folder) => name,
        _ => named.trim_start_matches('/'),
    }
}

pub fn last_part(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// The object in a file, with the names that Cobbler 3 has for its fields.
fn object(import: &mut Import<'_>, path: &Path) -> Result<Option<SourceObject>, ImportError> {
    let file = import.files.read(path)?;
    let first = record::documents(&file)?.into_iter().next();
    let Some(mut record) = first.and_then(|it| SourceObject::of(it, &file.at(1))) else {
        let text = "The file has no object of Cobbler, and is left out.";
        import.report.left_out(&file.at(1), &last_part(path), text);
        return Ok(None);
    };
    for (old, new) in RENAMED {
        if record.has(new) {
            record.take(old);
        }
        for field in record.fields.iter_mut().filter(|it| it.name == old) {
            new.clone_into(&mut field.name);
        }
    }
    Ok(Some(record))
}
