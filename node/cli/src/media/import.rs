//! `muster media import`: makes a medium of an ISO, a folder or a tar archive on this host.

use std::path::PathBuf;

use clap::Args;
use muster_model::{Arch, BootFiles, Medium, Sha256};

use super::rules::Oses;
use super::source::MediumSource;
use super::store::{Destination, StoreOptions};
use super::{archive, recognise, unreadable};
use crate::resource::upload;
use crate::{CliError, Context};

/// What `import` takes.
#[derive(Debug, Args)]
pub struct ImportOptions {
    /// The ISO, a folder, or a .tar or .tar.gz archive, such as the discovery system of a release.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Take it for this OS, whatever it looks like.
    #[arg(id = "system", long = "as", value_name = "SYSTEM")]
    os: Option<String>,
    /// Its architecture, x86_64 or arm64 [default: what it looks like].
    #[arg(long)]
    arch: Option<Arch>,
    /// Import the ISO or the archive only if it has this SHA-256.
    #[arg(long, value_name = "HEX")]
    sha256: Option<Sha256>,
    /// Boot this file of the installer image. Then --as can name an OS of your own.
    #[arg(long, value_name = "PATH", requires = "system")]
    kernel: Option<String>,
    /// Load this file of the installer image as an initrd. Can be given several times.
    #[arg(long, value_name = "PATH", requires = "kernel")]
    initrd: Vec<String>,
    #[command(flatten)]
    store: StoreOptions,
}

pub async fn run(context: &Context, options: &ImportOptions) -> Result<(), CliError> {
    let unpacked = options.unpack()?;
    let mut source = match &unpacked {
        Some(files) => super::open(&files.top())?,
        None => super::open(&options.file)?,
    };
    if options.sha256.is_some() && options.file.is_dir() {
        return Err(CliError::Usage(
            "--sha256 works only for an ISO or an archive; leave it out".to_owned(),
        ));
    }
    let oses = super::oses(context).await?;
    let medium = options.describe(&mut source, &oses)?;
    if let Some(arch) = options.arch.filter(|arch| *arch != medium.arch) {
        return Err(CliError::Usage(format!(
            "this installer image is for {}, not for {arch}; leave out --arch",
            medium.arch
        )));
    }
    let name = recognise::name(&medium, &options.stem()?);
    let destination = Destination::open(context, &oses, &options.store, name).await?;
    destination.store(medium, source, options.sha256).await
}

/// The medium, if the site knows its OS. Refuses one for whose architecture the site's content pack is too old.
fn recognised(source: &mut MediumSource, oses: &Oses) -> Result<Option<Medium>, CliError> {
    let medium = recognise::among(source, &oses.all_rules(super::warn))?;
    if medium.is_none()
        && let Some(newer) = recognise::among(source, &Oses::built_in()?.all_rules(drop))?
        && let Some(os) = &newer.os
        && oses.rules(os).is_ok()
    {
        oses.rules_on(os, newer.arch)?;
    }
    Ok(medium)
}

impl ImportOptions {
    /// The files of the archive, if the file is one.
    fn unpack(&self) -> Result<Option<archive::Unpacked>, CliError> {
        if !archive::is_archive(&self.file) {
            return Ok(None);
        }
        if let Some(sha256) = self.sha256 {
            upload::verify(&self.file, &self.file.display().to_string(), sha256)?;
        }
        archive::Unpacked::new(&self.file).map(Some)
    }

    fn describe(&self, source: &mut MediumSource, oses: &Oses) -> Result<Medium, CliError> {
        let mut unknown = recognise::unknown(source);
        unknown.arch = self.arch.unwrap_or(unknown.arch);
        let Some(os) = &self.os else {
            return Ok(recognised(source, oses)?.unwrap_or(unknown));
        };
        let rules = match self.arch {
            Some(arch) => oses.rules_on(os, arch).map(|it| vec![it]),
            None => oses.rules(os),
        };
        match (self.boot_files(source)?, rules) {
            (None, Err(muster_content::ContentRefusal::Usage(why))) => Err(CliError::Usage(
                format!("{why}. For an OS of your own, add --kernel PATH"),
            )),
            (None, rules) => Ok(recognise::as_os(source, &rules?)?),
            (Some(own), Ok(mut rules)) => {
                for form in rules.iter_mut().flat_map(|it| &mut it.forms) {
                    form.boot = BootFiles {
                        shim: form.boot.shim.take(),
                        grub: form.boot.grub.take(),
                        ..own.clone()
                    };
                }
                Ok(recognise::as_os(source, &rules)?)
            }
            (boot, Err(_)) => Ok(Medium {
                os: Some(os.clone()),
                boot,
                ..unknown
            }),
        }
    }

    /// The boot files that the user has named.
    fn boot_files(&self, source: &MediumSource) -> Result<Option<BootFiles>, CliError> {
        let inside = |path: &String| path.trim_start_matches('/').to_owned();
        let boot = self.kernel.as_ref().map(|kernel| BootFiles {
            kernel: inside(kernel),
            initrds: self.initrd.iter().map(inside).collect(),
            ..BootFiles::default()
        });
        match boot
            .as_ref()
            .and_then(|boot| recognise::lacking(source, boot))
        {
            Some(path) => Err(CliError::Usage(format!(
                "{} has no file `{path}`; give a path inside it",
                self.file.display()
            ))),
            None => Ok(boot),
        }
    }

    /// The name of the folder, or of the file without its ending.
    fn stem(&self) -> Result<String, CliError> {
        let whole = self.file.canonicalize().map_err(unreadable(&self.file))?;
        if whole.is_dir() {
            return Ok(whole
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned());
        }
        let stem = self.file.file_stem().unwrap_or_default().to_string_lossy();
        Ok(stem.strip_suffix(".tar").unwrap_or(&stem).to_owned())
    }
}
