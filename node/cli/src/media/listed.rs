//! Fetches files from a folder of a mirror. The publisher signs either their checksums or each of them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use muster_model::Sha256;

use super::cache::Cache;
use super::mirror::{FetchError, Mirror};
use super::rules::Listed;
use super::signature::{self, Trust};
use super::source::{Image, MediumSource};
use super::sums::{self, Sums};
use crate::CliError;

pub struct Folder<'a> {
    mirror: &'a Mirror,
    rules: &'a Listed,
    trust: &'a Trust,
    /// The digests that can be relied on. Without them, each file needs a signature.
    sums: Option<Sums>,
}

impl<'a> Folder<'a> {
    pub async fn open(
        mirror: &'a Mirror,
        rules: &'a Listed,
        trust: &'a Trust,
    ) -> Result<Self, FetchError> {
        let mut folder = Self {
            mirror,
            rules,
            trust,
            sums: None,
        };
        folder.sums = match (rules.iso.as_ref().zip(trust.sha256), &rules.sums) {
            (Some((iso, sha256)), _) => {
                Some(Sums::from([(folder.name_of(iso, sha256).await?, sha256)]))
            }
            (None, Some(pattern)) => Some(folder.checked_sums(pattern).await?),
            (None, None) if trust.sha256.is_some() => {
                let why = "this OS has several files and no checksums; give --keyring instead of --sha256";
                return Err(CliError::Usage(why.to_owned()).into());
            }
            (None, None) => None,
        };
        Ok(folder)
    }

    /// The digest of the ISO, if the medium has nothing else and it is known before the download.
    pub fn iso_digest(&self) -> Option<Sha256> {
        let pattern = self
            .rules
            .iso
            .as_ref()
            .filter(|_| self.rules.files.is_empty())?;
        Some(newest(self.sums.as_ref()?, pattern)?.1)
    }

    pub async fn fetch(&self, cache: &Cache) -> Result<MediumSource, FetchError> {
        let (mut iso, mut files) = (None, BTreeMap::new());
        if let Some(pattern) = &self.rules.iso {
            let (file, name) = self.file(cache, pattern).await?;
            iso = Some(Image::open(file, name).map_err(crate::CliError::from)?);
        }
        for (path, pattern) in &self.rules.files {
            files.insert(path.clone(), self.file(cache, pattern).await?.0);
        }
        Ok(MediumSource::new(iso, files))
    }

    /// The newest file that fits a pattern, and its name on the mirror.
    async fn file(&self, cache: &Cache, pattern: &str) -> Result<(PathBuf, String), FetchError> {
        if let Some(sums) = &self.sums {
            let unlisted = || FetchError::Missing(format!("checksum for {}", self.shown(pattern)));
            let (name, sha256) = newest(sums, pattern).ok_or_else(unlisted)?;
            return Ok((
                cache.fetch(self.mirror, &self.path(&name), sha256).await?,
                name,
            ));
        }
        let name = self.look_up(pattern).await?;
        let url = self.shown(&name);
        let signature = self
            .signature(&name)
            .await?
            .ok_or_else(|| self.trust.unsigned(&url))?;
        let check = |file: &Path| Ok(self.trust.check(&url, file, &signature)?);
        let file = cache
            .fetch_checked(
                self.mirror,
                &self.path(&name),
                Sha256::of(&signature),
                check,
            )
            .await?;
        Ok((file, name))
    }

    async fn checked_sums(&self, pattern: &str) -> Result<Sums, FetchError> {
        let name = self.look_up(pattern).await?;
        let bytes = self.mirror.read(&self.path(&name)).await?;
        let detached = if signature::is_inside(&bytes) {
            None
        } else {
            self.signature(&name).await?
        };
        Ok(sums::parse(&self.trust.text(
            &self.shown(&name),
            &bytes,
            detached.as_deref(),
        )?))
    }

    /// The name of the ISO that the user means by a digest. The checksums only help to find it.
    async fn name_of(&self, pattern: &str, sha256: Sha256) -> Result<String, FetchError> {
        if let Some(list) = &self.rules.sums
            && let Ok(list) = self.look_up(list).await
            && let Ok(bytes) = self.mirror.read(&self.path(&list)).await
        {
            let sums = sums::parse(&String::from_utf8_lossy(&bytes));
            let same = sums
                .clone()
                .into_iter()
                .filter(|(_, it)| *it == sha256)
                .collect();
            if let Some((name, _)) = newest(&same, pattern).or_else(|| newest(&sums, pattern)) {
                return Ok(name);
            }
        }
        self.look_up(pattern).await
    }

    async fn signature(&self, name: &str) -> Result<Option<Vec<u8>>, FetchError> {
        for end in &self.rules.signatures {
            match self.mirror.read(&(self.path(name) + end)).await {
                // A bucket that may not be listed answers 403 for a file that it lacks.
                Err(FetchError::Missing(_) | FetchError::Forbidden(_)) => {}
                found => return found.map(Some),
            }
        }
        Ok(None)
    }

    /// Looks for a name with `*` in the index page of the folder.
    async fn look_up(&self, pattern: &str) -> Result<String, FetchError> {
        if !pattern.contains('*') {
            return Ok(pattern.to_owned());
        }
        let page = self.mirror.read(&self.path("")).await?;
        let page = String::from_utf8_lossy(&page);
        let found = super::versions::newest(pattern, page.split(['"', '\'', '/']));
        found
            .map(str::to_owned)
            .ok_or_else(|| FetchError::Missing(self.shown(pattern)))
    }

    fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.rules.folder)
    }

    fn shown(&self, name: &str) -> String {
        self.mirror.shown(&self.path(name))
    }
}

fn newest(sums: &Sums, pattern: &str) -> Option<(String, Sha256)> {
    let name = super::versions::newest(pattern, sums.keys().map(String::as_str))?;
    Some((name.to_owned(), *sums.get(name)?))
}
