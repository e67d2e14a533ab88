//! `muster media add`: makes a medium of what a mirror has.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use clap::Args;
use muster_model::{Arch, Medium, Sha256};

use super::apt::Release;
use super::cache::Cache;
use super::check::{self, Fit};
use super::listed::Folder;
use super::mirror::{Address, Mirror};
use super::rules::{Apt, Fetch, Listed, Oses, Rules};
use super::signature::Trust;
use super::source::MediumSource;
use super::store::{Destination, StoreOptions};
use super::{build, host, keys, recognise, site, unwritable};
use crate::{CliError, Context};

/// What `add` takes.
#[derive(Debug, Args)]
pub struct AddOptions {
    /// The OS, as in `muster content list`.
    #[arg(id = "system", value_name = "SYSTEM")]
    os: String,
    /// Fetch it for this architecture: x86_64 or arm64.
    #[arg(long, default_value = "x86_64")]
    arch: Arch,
    /// Fetch it from this mirror [default: that of `muster media mirror`, else that of this host's apt for Debian,
    /// else the publisher's download site].
    #[arg(long, value_name = "URL")]
    mirror: Option<String>,
    /// Reach the mirror through this proxy, or `DIRECT` [default: that of apt or the environment].
    #[arg(long, value_name = "URL")]
    proxy: Option<String>,
    /// Accept only signatures by the keys in this file. Can be given several times.
    #[arg(long, value_name = "FILE")]
    keyring: Vec<PathBuf>,
    /// Rely on this SHA-256 instead of a signature: that of the ISO, or else of the list of checksums.
    #[arg(long, value_name = "HEX", conflicts_with = "keyring")]
    sha256: Option<Sha256>,
    #[command(flatten)]
    store: StoreOptions,
    #[command(flatten)]
    build: build::MediaBuildOptions,
}

pub async fn run(context: &Context, options: &AddOptions) -> Result<(), CliError> {
    let os = &options.os;
    let oses = super::oses(context).await?;
    let rules = oses.rules_on(os, options.arch)?;
    let Some(fetch) = &rules.fetch else {
        return Err(CliError::Usage(format!(
            "`{os}` has no public mirror; get its ISO from the publisher, and run `muster media import FILE.iso`"
        )));
    };
    options.check_flags(fetch)?;
    let name = Medium::default_name(os, options.arch);
    let destination = Destination::open(context, &oses, &options.store, name).await?;
    let adding = Adding {
        context,
        options,
        rules: &rules,
        mirrors: site::mirrors(context, &oses).await?,
        cache: Cache::open()?,
        destination,
    };
    match fetch {
        Fetch::Apt(apt) => adding.by_apt(apt).await,
        Fetch::Listed(listed) => adding.by_list(listed).await,
        Fetch::Build(recipe) => adding.by_building(recipe).await,
    }
}

impl AddOptions {
    /// Refuses flags that would have no effect.
    fn check_flags(&self, fetch: &Fetch) -> Result<(), CliError> {
        let problem = match fetch {
            Fetch::Build(_) if self.sha256.is_some() || !self.keyring.is_empty() => {
                "is built from packages that apt checks; leave out --sha256 and --keyring"
            }
            Fetch::Apt(_) | Fetch::Listed(_) if self.build.any() => {
                "is fetched as it is; leave out the flags for building"
            }
            _ => return Ok(()),
        };
        Err(CliError::Usage(format!("`{}` {problem}", self.os)))
    }
}

struct Adding<'a> {
    context: &'a Context,
    options: &'a AddOptions,
    rules: &'a Rules,
    /// The site's mirrors.
    mirrors: BTreeMap<String, String>,
    cache: Cache,
    destination: Destination<'a>,
}

impl Adding<'_> {
    async fn by_apt(self, apt: &Apt) -> Result<(), CliError> {
        let (os, proxy) = (&self.rules.os, self.options.proxy.as_deref());
        let trust = self.trust(os, "InRelease").await?;
        let mirror = match self.named_mirror(os) {
            Some(url) => host::reach(apt, &url, proxy)?,
            None => host::find(apt, proxy)
                .await?
                .ok_or_else(|| no_mirror(os, &format!("dists/{}", apt.suite)))?,
        };
        let release = Release::checked(&mirror, &apt.suite, &trust).await?;
        let build = release.fetch(&self.cache, apt).await?;
        let mut source = MediumSource::new(None, build.files);
        let mut medium = self.describe(&mut source)?;
        medium.version = build.version.or(medium.version);
        medium.mirror = Some(mirror.address.to_string());
        match check::against(&mirror, apt, &medium).await {
            Fit::Outdated(why) => {
                return Err(CliError::Failed(format!(
                    "this installer would fail: {why}. Try again later, or use another mirror"
                )));
            }
            Fit::Unknown(why) => {
                eprintln!("muster: cannot tell whether the installer fits the mirror: {why}")
            }
            Fit::Current | Fit::Independent => {}
        }
        self.destination.store(medium, source, None).await
    }

    async fn by_list(self, listed: &Listed) -> Result<(), CliError> {
        let os = &self.rules.os;
        let mut name = listed.mirror.as_ref().unwrap_or(os);
        if self.named_mirror(name).is_none() && self.named_mirror(os).is_some() {
            eprintln!(
                "muster: trying the mirror for {os}, from which installers also take their packages; if ISOs and \
                 packages are in different places, set that of the ISOs with `muster media mirror {name} URL`"
            );
            name = os;
        }
        let url = match self.named_mirror(name) {
            Some(url) => url,
            None => self.download_site(name, listed)?,
        };
        let mirror = Mirror::new(Address::parse(&url)?, self.options.proxy.as_deref())?;
        let trust = self
            .trust(
                name,
                if listed.iso.is_some() {
                    "the ISO"
                } else {
                    "the list of checksums"
                },
            )
            .await?;
        let folder = Folder::open(&mirror, listed, &trust).await?;
        let packages = listed.mirror.is_none().then(|| mirror.address.to_string());
        let known = folder
            .iso_digest()
            .and_then(|it| self.destination.with_iso(it));
        if let Some(known) = known.filter(|it| it.os.as_ref() == Some(&self.rules.os)) {
            return self
                .destination
                .write(Medium {
                    mirror: packages,
                    ..known
                })
                .await;
        }
        let mut source = folder.fetch(&self.cache).await?;
        let medium = Medium {
            mirror: packages,
            ..self.describe(&mut source)?
        };
        let download = source.iso.as_ref().map(|iso| iso.file.clone());
        self.destination
            .store(medium, source, folder.iso_digest())
            .await?;
        if let Some(download) = download.filter(|_| !self.options.store.mode.dry_run) {
            // It is large, and the cluster has it now. Another run may have deleted it already.
            let _ = std::fs::remove_file(download);
        }
        Ok(())
    }

    async fn by_building(self, recipe: &super::rules::Recipe) -> Result<(), CliError> {
        let AddOptions {
            os,
            arch,
            proxy,
            build,
            ..
        } = self.options;
        let mirror = self.named_mirror(os);
        let out = tempfile::tempdir_in(self.cache.dir()).map_err(unwritable(self.cache.dir()))?;
        build::make(
            recipe,
            build,
            (*arch, self.disk_image().await),
            mirror.as_deref(),
            proxy.as_deref(),
            out.path(),
        )?;
        let mut source = super::open(out.path())?;
        let mut medium = self.describe(&mut source)?;
        if let Some(title) = build.title(recipe).filter(|_| !self.destination.is_named()) {
            medium.facts.insert(Medium::TITLE.to_owned(), title);
        }
        self.destination.store(medium, source, None).await
    }

    /// The name of a disk image, which says how it is compressed.
    async fn disk_image(&self) -> &'static str {
        let mut forms = self.rules.forms.iter();
        let is_in_pack = forms.any(|form| form.has.contains_key(Medium::ZSTD_DISK_IMAGE));
        match is_in_pack && site::takes_zstd_images(self.context).await == Some(true) {
            true => Medium::ZSTD_DISK_IMAGE,
            false => Medium::GZIP_DISK_IMAGE,
        }
    }

    fn describe(&self, source: &mut MediumSource) -> Result<Medium, CliError> {
        Ok(recognise::as_os(source, std::slice::from_ref(self.rules))?)
    }

    fn named_mirror(&self, name: &str) -> Option<String> {
        self.options
            .mirror
            .as_ref()
            .or(self.mirrors.get(name))
            .cloned()
    }

    /// The publisher's URL, which takes the place of the mirror `name`.
    fn download_site(&self, name: &str, listed: &Listed) -> Result<String, CliError> {
        if let Some(url) = &self.rules.download_site {
            let shown = Address::parse(url)?;
            eprintln!("muster: the site has no mirror for {name}; using {shown}");
            return Ok(url.clone());
        }
        let os = &self.rules.os;
        let newest = Oses::built_in()?.rules_on(os, self.rules.arch);
        if newest.is_ok_and(|rules| rules.download_site.is_some()) {
            return Err(CliError::Usage(format!(
                "the site's version of content pack `{os}` names no download site; run `muster content upgrade`, \
                 or `muster media mirror {name} URL`"
            )));
        }
        Err(no_mirror(name, &listed.folder))
    }

    /// The keys of `--keyring`, or else those of this host, the content and the site.
    async fn trust(&self, mirror: &str, vouched: &'static str) -> Result<Trust, CliError> {
        let mut all: Vec<_> = self
            .options
            .keyring
            .iter()
            .map(|file| keys::read(file))
            .collect();
        if all.is_empty() {
            all.extend(
                self.rules
                    .keyrings
                    .iter()
                    .map(Path::new)
                    .filter(|it| it.exists())
                    .map(keys::read),
            );
            all.extend(
                self.rules
                    .keys
                    .iter()
                    .map(|it| keys::binary(it.as_bytes(), "a file in the content pack's keys/")),
            );
            for name in BTreeSet::from([mirror, self.rules.os.as_str()]) {
                let stored = site::stored_keys(self.context, name).await?;
                all.extend(stored.map(|it| keys::binary(it.as_bytes(), "the site's keyring")));
            }
        }
        let keys = all.into_iter().collect::<Result<Vec<_>, _>>()?.concat();
        Ok(Trust {
            keys,
            sha256: self.options.sha256,
            vouched,
        })
    }
}

fn no_mirror(name: &str, folder: &str) -> CliError {
    CliError::Usage(format!(
        "the site has no mirror for `{name}`; run `muster media mirror {name} URL`, with the URL of the folder that \
         contains {folder}/"
    ))
}
