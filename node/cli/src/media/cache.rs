//! Downloads into the user's cache. A download continues where an earlier one stopped.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use muster_model::Sha256;
use reqwest::StatusCode;
use rustix::fs::{FlockOperation, flock};

use super::mirror::{FetchError, Mirror};
use super::unwritable;
use crate::resource::upload;
use crate::{CliError, reserve};

/// How long a file stays that nobody uses.
const KEPT: Duration = Duration::from_secs(14 * 24 * 3600);

/// How often a download is continued after its connection broke.
const BREAKS_MAX: usize = 20;

/// How often a download looks whether another process has finished with the same file.
const LOCK_PAUSE: Duration = Duration::from_millis(100);

pub struct Cache(PathBuf);

impl Cache {
    /// Opens the cache, and deletes old files.
    pub fn open() -> Result<Self, CliError> {
        let named = std::env::var_os("XDG_CACHE_HOME")
            .map(PathBuf::from)
            .filter(|it| it.is_absolute());
        let base = named.or_else(|| Some(std::env::home_dir()?.join(".cache")));
        let base = base.ok_or_else(|| {
            CliError::Usage("there is no folder for downloads; set XDG_CACHE_HOME".to_owned())
        })?;
        let dir = base.join("muster/downloads");
        let entries = fs::create_dir_all(&dir).and_then(|()| fs::read_dir(&dir));
        for entry in entries.map_err(unwritable(&dir))?.flatten() {
            let used = entry.metadata().and_then(|it| it.modified());
            if used.is_ok_and(|used| used.elapsed().is_ok_and(|age| age > KEPT)) {
                // A file that stays costs only room.
                let _ = fs::remove_file(entry.path()).or_else(|_| fs::remove_dir_all(entry.path()));
            }
        }
        Ok(Self(dir))
    }

    pub fn dir(&self) -> &Path {
        &self.0
    }

    /// The file that has this digest.
    pub async fn fetch(
        &self,
        mirror: &Mirror,
        path: &str,
        expected: Sha256,
    ) -> Result<PathBuf, FetchError> {
        let check = |file: &Path| match upload::measure(file, last_part(path), None)? {
            (_, found) if found == expected => Ok(()),
            (_, found) => Err(FetchError::Differs {
                url: mirror.shown(path),
                found,
                expected,
            }),
        };
        self.fetch_checked(mirror, path, expected, check).await
    }

    /// A file that passes `check`. It is kept under `key`, and checked at each use.
    pub async fn fetch_checked(
        &self,
        mirror: &Mirror,
        path: &str,
        key: Sha256,
        check: impl Fn(&Path) -> Result<(), FetchError>,
    ) -> Result<PathBuf, FetchError> {
        let place = self.0.join(key.to_string());
        let file = locked(&place).await.map_err(unwritable(&place))?;
        let download = Download {
            mirror,
            path,
            place: &place,
            file,
        };
        if download.length()? > 0 {
            if check(&place).is_ok() {
                return Ok(place);
            }
            download.complete().await?;
            if check(&place).is_ok() {
                return Ok(place);
            }
            // The part that was there may be what is wrong.
            download.clear()?;
        }
        download.complete().await?;
        if let Err(error) = check(&place) {
            download.clear()?;
            return Err(error);
        }
        Ok(place)
    }
}

async fn locked(place: &Path) -> io::Result<File> {
    let file = File::options().create(true).append(true).open(place)?;
    while flock(&file, FlockOperation::NonBlockingLockExclusive)
        == Err(rustix::io::Errno::WOULDBLOCK)
    {
        tokio::time::sleep(LOCK_PAUSE).await;
    }
    file.set_modified(SystemTime::now())?;
    Ok(file)
}

fn last_part(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

struct Download<'a> {
    mirror: &'a Mirror,
    path: &'a str,
    place: &'a Path,
    file: File,
}

impl Download<'_> {
    fn length(&self) -> Result<u64, CliError> {
        Ok(self.file.metadata().map_err(unwritable(self.place))?.len())
    }

    fn clear(&self) -> Result<(), CliError> {
        self.file.set_len(0).map_err(unwritable(self.place))
    }

    /// Fetches the rest, for as long as each attempt gets further.
    async fn complete(&self) -> Result<(), FetchError> {
        let mut breaks = 0;
        loop {
            let from = self.length()?;
            match self.append(from).await {
                Err(FetchError::Broken { .. }) if self.length()? > from && breaks < BREAKS_MAX => {
                    breaks += 1
                }
                done => return done,
            }
        }
    }

    async fn append(&self, from: u64) -> Result<(), FetchError> {
        let mut response = self.mirror.get(self.path, from).await?;
        match response.status() {
            StatusCode::RANGE_NOT_SATISFIABLE => return Ok(()),
            StatusCode::PARTIAL_CONTENT => {}
            _ => self.clear()?,
        }
        let from = self.length()?;
        let size = from.saturating_add(response.content_length().unwrap_or_default());
        let bar =
            upload::bar(format!("fetching {}", last_part(self.path)), size).with_position(from);
        let guard = reserve::guard(self.place);
        // A download that stops at the reserve stays in the cache, so one that cannot fit does not begin.
        let rest = size.saturating_sub(from);
        guard.check(rest).map_err(unwritable(self.place))?;
        let mut file = guard.around(&self.file);
        while let Some(chunk) = self.mirror.chunk(self.path, &mut response).await? {
            file.write_all(&chunk).map_err(unwritable(self.place))?;
            bar.inc(chunk.len() as u64);
        }
        Ok(())
    }
}
