//! Fetches files from an apt archive. Each digest comes from a file that was checked before, up to the signed release.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::PathBuf;

use flate2::read::MultiGzDecoder;
use muster_model::Sha256;

use super::cache::Cache;
use super::mirror::{FetchError, Mirror};
use super::rules::{Apt, Images};
use super::signature::Trust;
use super::sums::{self, Sums};
use super::{unpack, unreadable};
use crate::CliError;

/// The most bytes of an unpacked index. Debian's largest has an eighth of this.
const INDEX_MAX: u64 = 512 << 20;

/// The files of one build, by their paths in the medium.
pub struct Build {
    pub files: BTreeMap<String, PathBuf>,
    pub version: Option<String>,
}

/// The file `InRelease` of a suite.
pub struct Release<'a> {
    mirror: &'a Mirror,
    folder: String,
    text: String,
    sums: Sums,
}

impl<'a> Release<'a> {
    /// The release as its publisher has signed it.
    pub async fn checked(mirror: &'a Mirror, suite: &str, trust: &Trust) -> Result<Self, CliError> {
        let release = Self::read(mirror, suite, |url, bytes| trust.text(url, bytes, None)).await?;
        if ![release.field("Codename"), release.field("Suite")].contains(&Some(suite)) {
            let url = mirror.shown(&release.folder);
            return Err(CliError::Failed(format!(
                "{url} has another release than {suite}; use another mirror"
            )));
        }
        Ok(release)
    }

    /// The release as the mirror has it. Nothing that a machine boots may come from this.
    pub async fn unchecked(mirror: &'a Mirror, suite: &str) -> Result<Self, FetchError> {
        Self::read(mirror, suite, |_, bytes| {
            Ok(String::from_utf8_lossy(bytes).into_owned())
        })
        .await
    }

    async fn read(
        mirror: &'a Mirror,
        suite: &str,
        text_of: impl Fn(&str, &[u8]) -> Result<String, CliError>,
    ) -> Result<Self, FetchError> {
        let folder = format!("dists/{suite}");
        let path = format!("{folder}/InRelease");
        let text = text_of(&mirror.shown(&path), &mirror.read(&path).await?)?;
        Ok(Self {
            mirror,
            folder,
            sums: sums::parse(&text),
            text,
        })
    }

    pub fn field(&self, name: &str) -> Option<&str> {
        field(&self.text, name)
    }

    /// The loose files, or else those in the package: many mirrors have only packages.
    pub async fn fetch(&self, cache: &Cache, apt: &Apt) -> Result<Build, FetchError> {
        if let Some(images) = &apt.images {
            match self.images(cache, apt, images).await {
                Err(FetchError::Missing(_) | FetchError::Forbidden(_)) => {}
                Err(FetchError::Differs { url, .. }) => {
                    eprintln!(
                        "muster: {url} is not what the publisher signed; trying the package {}",
                        apt.package.name
                    );
                }
                fetched => return fetched,
            }
        }
        self.unpacked(cache, apt).await
    }

    /// A file below the folder of the suite.
    async fn file(
        &self,
        cache: &Cache,
        path: &str,
        sha256: Option<&Sha256>,
    ) -> Result<PathBuf, FetchError> {
        let path = format!("{}/{path}", self.folder);
        let sha256 = sha256.ok_or_else(|| FetchError::Missing(self.mirror.shown(&path)))?;
        cache.fetch(self.mirror, &path, *sha256).await
    }

    async fn images(&self, cache: &Cache, apt: &Apt, images: &Images) -> Result<Build, FetchError> {
        let digest = self.sums.get(&images.sums);
        let list = self.file(cache, &images.sums, digest).await?;
        let sums = sums::parse(&fs::read_to_string(&list).map_err(unreadable(&list))?);
        let beside = images.sums.trim_end_matches(|it| it != '/');
        let mut files = BTreeMap::new();
        for (name, path) in &apt.files {
            let path = format!("{}/{path}", images.folder);
            files.insert(
                name.clone(),
                self.file(cache, &format!("{beside}{path}"), sums.get(&path))
                    .await?,
            );
        }
        // The release lists the same file once more, with the build in the place of `current`.
        let twins = self.sums.iter().filter(|(_, it)| Some(*it) == digest);
        let mut parts = twins.flat_map(|(path, _)| path.split('/').zip(images.sums.split('/')));
        let version = parts
            .find(|(twin, own)| twin != own)
            .map(|(twin, _)| twin.to_owned());
        Ok(Build { files, version })
    }

    /// The entry of the newest package with this name.
    pub async fn package(
        &self,
        cache: &Cache,
        index: &str,
        name: &str,
    ) -> Result<Option<String>, FetchError> {
        let index = self.index(cache, index).await?;
        let entry = regex::Regex::new(&format!(
            "(?m)^Package: {}\n(?:.+\n?)*",
            regex::escape(name)
        ));
        let entries = entry
            .iter()
            .flat_map(|it| it.find_iter(&index))
            .map(|it| it.as_str());
        Ok(entries
            .max_by_key(|it| field(it, "Version").map(super::versions::numbers))
            .map(str::to_owned))
    }

    async fn index(&self, cache: &Cache, path: &str) -> Result<String, FetchError> {
        let [gzip, xz] = ["gz", "xz"].map(|end| format!("{path}.{end}"));
        let text = match self.file(cache, &gzip, self.sums.get(&gzip)).await {
            Err(FetchError::Missing(_)) => {
                let file = self.file(cache, &xz, self.sums.get(&xz)).await?;
                unpack::piped("xz", "-dc", &file, text)
            }
            file => File::open(file?).map(MultiGzDecoder::new).and_then(text),
        };
        Ok(text.map_err(|error| {
            CliError::Failed(format!("cannot unpack the index {path}: {error}"))
        })?)
    }

    async fn unpacked(&self, cache: &Cache, apt: &Apt) -> Result<Build, FetchError> {
        let name = &apt.package.name;
        let entry = self
            .package(cache, &apt.package.index, name)
            .await?
            .unwrap_or_default();
        let sha256 = field(&entry, "SHA256").and_then(|it| it.parse::<Sha256>().ok());
        let Some((path, sha256)) = field(&entry, "Filename").zip(sha256) else {
            return Err(FetchError::Missing(format!(
                "package {name} in {}",
                self.mirror.shown(&self.folder)
            )));
        };
        let (mut files, mut wanted) = (BTreeMap::new(), BTreeMap::new());
        for (name, path) in &apt.files {
            let member = format!("{}/{path}", apt.package.folder);
            let file = cache
                .dir()
                .join(format!("{sha256}-{}", Sha256::of(member.as_bytes())));
            if !file.exists() {
                wanted.insert(PathBuf::from(member), file.clone());
            }
            files.insert(name.clone(), file);
        }
        if !wanted.is_empty() {
            let package = cache.fetch(self.mirror, path, sha256).await?;
            let done = unpack::package(&package, wanted);
            done.map_err(|error| {
                CliError::Failed(format!("cannot unpack the package {name}: {error}"))
            })?;
        }
        Ok(Build {
            files,
            version: field(&entry, "Version").map(str::to_owned),
        })
    }
}

fn field<'t>(text: &'t str, name: &str) -> Option<&'t str> {
    text.lines()
        .find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
}

fn text(reader: impl Read) -> io::Result<String> {
    io::read_to_string(reader.take(INDEX_MAX))
}
