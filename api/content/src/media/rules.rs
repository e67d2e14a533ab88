//! Reads `media.yaml`: how the media of an OS are recognised and fetched. `docs/reference/media.md` has the format.

use std::collections::BTreeMap;

use muster_model::{Arch, BootFiles, Content};
use regex::bytes::{Regex, RegexBuilder};
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::{Catalog, ContentRefusal};

/// How many steps of `like` are followed. More are taken for a loop.
const LINEAGE_MAX: usize = 8;

/// The most bytes of the rules with their variables filled in. A variable can repeat the next one, and so on.
const TEXT_MAX: usize = 64 << 10;

/// The most memory of a pattern, in bytes.
const PATTERN_MAX: usize = 256 << 10;

/// The variable with the publisher's URL.
const DOWNLOAD_SITE: &str = "download_site";

/// The rules of one OS on one architecture, with all variables filled in.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rules {
    #[serde(skip)]
    pub os: String,
    #[serde(skip)]
    pub arch: Arch,
    pub forms: Vec<Form>,
    pub fetch: Option<Fetch>,
    /// Where [`Listed`] files come from if nobody names a mirror.
    #[serde(skip)]
    pub download_site: Option<String>,
    /// Files on this host with the publisher's keys.
    #[serde(default)]
    pub keyrings: Vec<String>,
    /// The keys that come with the content and its family.
    #[serde(skip)]
    pub keys: Vec<String>,
}

/// One shape in which an OS is published.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Form {
    /// The default name of such a medium, if it is not that of the OS.
    pub name: Option<String>,
    pub volume: Option<Pattern>,
    /// Files, each with the patterns that it matches.
    #[serde(default)]
    pub has: BTreeMap<String, Vec<Pattern>>,
    /// Files that are added from packages in the ISO, by their new paths.
    #[serde(default)]
    pub extract: BTreeMap<String, Packed>,
    pub boot: BootFiles,
    /// The first probe that finds something gives the version.
    #[serde(default)]
    pub version: Vec<Probe>,
    #[serde(default)]
    pub facts: BTreeMap<String, Probe>,
}

/// A file in a Debian package, in whose name `*` stands for any text.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Packed {
    pub folder: String,
    pub package: String,
    pub file: String,
}

/// How a text is found out about a medium.
#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields)]
#[serde(
    expecting = "expected a text, {volume: REGEX}, {file: PATH, find: REGEX} or {folders_with: PATH}"
)]
pub enum Probe {
    Text(String),
    Volume { volume: Pattern },
    File { file: String, find: Pattern },
    Folders { folders_with: String },
}

/// Where `media add` gets an OS from.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fetch {
    Apt(Box<Apt>),
    Listed(Listed),
    Build(Recipe),
}

/// What `fetch.build` of a `media.yaml` can ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Recipe {
    /// Muster's installer, and a disk image with cloud-init.
    Disk,
    /// An OS that runs in memory.
    Live,
    /// A root archive that runs from memory, with its own kernel.
    Diskless,
    /// The discovery system, with the agent.
    Discovery,
}

/// Files in an apt archive.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Apt {
    /// A source of this host is a mirror if it has this `Origin` and one of `host_suites`.
    pub origin: String,
    pub host_suites: Vec<String>,
    pub suite: String,
    /// For each path in the medium, the path below the `folder` of `images` or `package`.
    pub files: BTreeMap<String, String>,
    pub images: Option<Images>,
    pub package: Package,
    pub needs: Option<Needs>,
}

/// Loose files, whose checksums are in a file that the release lists.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Images {
    pub sums: String,
    pub folder: String,
}

/// A package that has the files.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Package {
    pub index: String,
    pub name: String,
    pub folder: String,
}

/// A package without which the installer fails. `*` in its name stands for the value of a fact.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Needs {
    pub index: String,
    pub name: String,
    pub fact: String,
}

/// Files in a folder of a mirror. In their names, `*` stands for any text.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listed {
    /// The name of the mirror, if it is not the one that has the packages of the OS.
    pub mirror: Option<String>,
    pub folder: String,
    /// The file of checksums. Without one, each file has a signature.
    pub sums: Option<String>,
    /// What is appended to the name of a file to get that of its signature.
    #[serde(default)]
    pub signatures: Vec<String>,
    pub iso: Option<String>,
    #[serde(default)]
    pub files: BTreeMap<String, String>,
}

/// A regular expression over bytes. `^` and `$` match at each line.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub struct Pattern(Regex);

impl TryFrom<String> for Pattern {
    type Error = regex::Error;

    fn try_from(text: String) -> Result<Self, regex::Error> {
        RegexBuilder::new(&text)
            .multi_line(true)
            .unicode(false)
            .size_limit(PATTERN_MAX)
            .build()
            .map(Self)
    }
}

impl Pattern {
    /// The groups of the first match, joined by dots.
    pub fn find(&self, bytes: &[u8]) -> Option<String> {
        let groups = self.0.captures(bytes)?;
        let texts = groups
            .iter()
            .skip(1)
            .flatten()
            .map(|it| String::from_utf8_lossy(it.as_bytes()));
        Some(texts.collect::<Vec<_>>().join("."))
    }
}

type Variables = BTreeMap<String, String>;

/// A `media.yaml` together with those that it is like.
#[derive(Deserialize)]
struct WrittenMediaRules {
    #[serde(default)]
    vars: Variables,
    arches: BTreeMap<Arch, Variables>,
    #[serde(flatten)]
    rest: Map<String, Value>,
}

/// All content: the installed one first, then what is only built in.
pub struct Oses(Vec<Content>);

impl Oses {
    pub fn with_built_in(mut all: Vec<Content>) -> Result<Self, ContentRefusal> {
        let built_in =
            Catalog::built_in().map_err(|error| ContentRefusal::Failed(error.to_string()))?;
        // A user's own OS is often a variant of a built-in one, and must be tried before it.
        all.sort_by_key(|it| built_in.get(&it.name).is_some());
        for content in built_in.iter() {
            if !all.iter().any(|it| it.name == content.name) {
                all.push(content.clone());
            }
        }
        Ok(Self(all))
    }

    /// Only what this program brings.
    pub fn built_in() -> Result<Self, ContentRefusal> {
        Self::with_built_in(Vec::new())
    }

    pub fn content(&self, name: &str) -> Option<&Content> {
        self.0.iter().find(|it| it.name == name)
    }

    /// The name of the param that has the mirrors. Content has another one if the site had its own `mirror`.
    pub fn mirror_param(&self) -> &str {
        let renamed = self.0.iter().find_map(|it| it.renamed.get("param/mirror"));
        renamed.map_or("mirror", String::as_str)
    }

    /// The OSes that have rules. A family is not an OS.
    pub fn names(&self) -> Vec<&str> {
        let is_os = |it: &&Content| {
            it.media
                .as_ref()
                .is_some_and(|media| media["family"] != true)
        };
        self.0
            .iter()
            .filter(is_os)
            .map(|it| it.name.as_str())
            .collect()
    }

    /// The rules of all OSes. One with a mistake does not keep the others from working.
    pub fn all_rules(&self, mut tell: impl FnMut(ContentRefusal)) -> Vec<Rules> {
        let read = |name| self.rules(name).map_err(&mut tell).ok();
        self.names()
            .into_iter()
            .filter_map(read)
            .flatten()
            .collect()
    }

    /// The rules of an OS on one architecture.
    pub fn rules_on(&self, os: &str, arch: Arch) -> Result<Rules, ContentRefusal> {
        let found = self.rules(os)?.into_iter().find(|it| it.arch == arch);
        found.ok_or_else(|| {
            let newest = Self::built_in().and_then(|built_in| built_in.rules(os));
            if newest.is_ok_and(|all| all.iter().any(|rules| rules.arch == arch)) {
                return ContentRefusal::Usage(format!(
                    "the site's version of content pack `{os}` has nothing for {arch}; run `muster content upgrade`"
                ));
            }
            ContentRefusal::Usage(format!(
                "`{os}` is not available for {arch}; give another --arch"
            ))
        })
    }

    /// The rules of an OS, for each of its architectures.
    pub fn rules(&self, os: &str) -> Result<Vec<Rules>, ContentRefusal> {
        if !self.names().contains(&os) {
            return Err(unknown_os(os, self.names()));
        }
        let mistake =
            |why| ContentRefusal::Failed(format!("media.yaml of content pack `{os}`: {why}"));
        self.read(os).map_err(mistake)
    }

    fn read(&self, os: &str) -> Result<Vec<Rules>, String> {
        let lineage = self.lineage(os)?;
        let mut merged = Value::Null;
        for media in lineage.iter().rev().filter_map(|it| it.media.as_ref()) {
            json_patch::merge(&mut merged, media);
        }
        let WrittenMediaRules {
            vars,
            arches,
            mut rest,
        } = parse(merged)?;
        rest.retain(|name, _| name != "like" && name != "family");
        let on = |(arch, own): (Arch, Variables)| {
            let text = Value::Object(rest.clone()).to_string();
            check_length(text.len())?;
            let text = vars.iter().chain(&own).try_fold(text, fill)?;
            if let Some((name, _)) = text
                .split_once("${")
                .and_then(|(_, after)| after.split_once('}'))
            {
                return Err(format!("variable `{name}` has no value; add it to `vars`"));
            }
            let download_site = match vars.get(DOWNLOAD_SITE).or(own.get(DOWNLOAD_SITE)) {
                Some(url) => Some(vars.iter().chain(&own).try_fold(url.clone(), fill)?),
                None => None,
            };
            Ok(Rules {
                os: os.to_owned(),
                arch,
                download_site,
                keys: lineage
                    .iter()
                    .flat_map(|it| it.keys.values().cloned())
                    .collect(),
                ..parse(serde_json::from_str(&text).map_err(|error| error.to_string())?)?
            })
        };
        arches.into_iter().map(on).collect()
    }

    /// The content of an OS, then the one that it is like, and so on.
    fn lineage(&self, os: &str) -> Result<Vec<&Content>, String> {
        let (mut lineage, mut next) = (Vec::new(), Some(os));
        while let Some(name) = next {
            if lineage.len() == LINEAGE_MAX {
                return Err("`like` forms a loop".to_owned());
            }
            let content = self
                .content(name)
                .ok_or_else(|| format!("`like` names `{name}`, which does not exist"))?;
            next = content
                .media
                .as_ref()
                .and_then(|media| media["like"].as_str());
            lineage.push(content);
        }
        Ok(lineage)
    }
}

/// The names of the OSes in this program.
pub fn built_in_oses() -> Option<Vec<String>> {
    let oses = Oses::built_in().ok()?;
    Some(oses.names().into_iter().map(str::to_owned).collect())
}

pub fn unknown_os(name: &str, mut known: Vec<&str>) -> ContentRefusal {
    known.sort_unstable();
    known.dedup();
    ContentRefusal::Usage(format!(
        "Muster knows no OS `{name}`; use one of {}",
        known.join(", ")
    ))
}

fn parse<T: serde::de::DeserializeOwned>(value: Value) -> Result<T, String> {
    serde_path_to_error::deserialize(value).map_err(|error| error.to_string())
}

/// Puts the value of a variable into the strings of a JSON text.
fn fill(json: String, (name, value): (&String, &String)) -> Result<String, String> {
    let quoted = Value::from(value.as_str()).to_string();
    let escaped = quoted.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
    let escaped = escaped.unwrap_or_default();
    let variable = format!("${{{name}}}");
    check_length(json.len() + json.matches(variable.as_str()).count() * escaped.len())?;
    Ok(json.replace(variable.as_str(), escaped))
}

fn check_length(length: usize) -> Result<(), String> {
    if length > TEXT_MAX {
        return Err(format!(
            "with its variables filled in it has more than {TEXT_MAX} bytes; shorten it"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_built_in_oses_with_listed_files_have_a_download_site() {
        let oses = Oses::built_in().unwrap();
        for rules in oses.all_rules(|refusal| panic!("{refusal}")) {
            let is_listed = matches!(rules.fetch, Some(Fetch::Listed(_)));
            let site = rules.download_site.as_deref();
            let is_https = site.map(|url| url.starts_with("https://") && !url.contains('$'));
            assert_eq!(is_https, is_listed.then_some(true), "{}", rules.os);
        }
    }

    #[test]
    fn a_download_site_depends_on_the_release_and_the_architecture() {
        let oses = Oses::built_in().unwrap();
        for (os, arch, end) in [
            ("rocky-9", Arch::X86_64, "/rocky/9"),
            ("rocky-10", Arch::Arm64, "/rocky/10"),
            ("ubuntu-24.04", Arch::X86_64, "releases.ubuntu.com"),
            ("ubuntu-24.04", Arch::Arm64, "cdimage.ubuntu.com/releases"),
        ] {
            let rules = oses.rules_on(os, arch).unwrap();
            let url = rules.download_site.unwrap();
            assert!(url.ends_with(end), "{os} on {arch}: {url}");
        }
    }

    #[test]
    fn a_variable_cannot_make_the_rules_endless() {
        let (name, value) = ("a".to_owned(), "x".repeat(1000));
        let filled = |times: usize| fill("${a}".repeat(times), (&name, &value));
        assert_eq!(filled(60).map(|text| text.len()), Ok(60_000));
        assert!(filled(70).is_err_and(|refusal| refusal.contains("shorten it")));
    }

    #[test]
    fn a_pattern_cannot_take_much_memory() {
        assert!(Pattern::try_from("a{100}".to_owned()).is_ok());
        assert!(Pattern::try_from("(?:a{1000}){100}".to_owned()).is_err());
    }
}
