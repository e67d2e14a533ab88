//! Puts a medium into the cluster, and takes it out. All that can be refused is asked before the first byte is sent.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use clap::Args;
use muster_client::{ApiCall, ClientError, Upload};
use muster_content::media::{artifact_path, short, valid_name};
use muster_model::{Artifact, Medium, Sha256};
use muster_types::objects::{DELETE_OBJECT, GET_OBJECT, Item, ObjectBody, PUT_OBJECT};
use muster_types::writes::DryRun;
use serde_json::json;

use super::rules::Oses;
use super::source::MediumSource;
use super::{call, site};
use crate::requests::{matching, read, warn};
use crate::resource::{Mode, search, stored, upload};
use crate::{CliError, Context, confirm, content};

/// The fact that only the media of diskless machines have.
const DISKLESS_FACT: &str = "diskless_mib";

/// What `add` and `import` both take.
#[derive(Debug, Args)]
pub struct StoreOptions {
    /// Give the installer image this name [default: that of its OS, with `-arm64` for arm64].
    #[arg(long)]
    name: Option<String>,
    /// What lists call the OS of the machines that it installs, such as "Debian 12".
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,
    /// Replace another build that has this name, without asking.
    #[arg(long, visible_alias = "yes", short = 'y')]
    replace: bool,
    #[command(flatten)]
    pub mode: Mode,
}

/// A name for a medium, in a cluster that accepts it.
pub struct Destination<'a> {
    context: &'a Context,
    oses: &'a Oses,
    options: &'a StoreOptions,
    name: String,
    /// The medium that has this name now.
    known: Option<Medium>,
    /// The artifacts of all media.
    stored: Vec<Artifact>,
    /// The files that the cluster lacks, by the paths of their artifacts.
    pending: BTreeMap<String, (PathBuf, u64, Sha256)>,
}

impl<'a> Destination<'a> {
    pub async fn open(
        context: &'a Context,
        oses: &'a Oses,
        options: &'a StoreOptions,
        default_name: String,
    ) -> Result<Self, CliError> {
        let name = options.name.clone().unwrap_or(default_name);
        let known = site::media(context)
            .await?
            .into_iter()
            .find(|it| it.name == name);
        if known.is_none() {
            let empty = Medium {
                name: name.clone(),
                ..Medium::default()
            };
            context.client.json(put(&empty).dry_run()).await?;
        }
        let stored = owned_artifacts(context).await?;
        Ok(Self {
            context,
            oses,
            options,
            name,
            known,
            stored,
            pending: BTreeMap::new(),
        })
    }

    /// Whether somebody has chosen the name of the medium.
    pub fn is_named(&self) -> bool {
        self.options.name.is_some()
    }

    /// The present medium, if it is complete and has this ISO.
    pub fn with_iso(&self, sha256: Sha256) -> Option<Medium> {
        let stored = |path: &String| self.stored.iter().find(|it| it.path == *path);
        let known = self.known.as_ref()?;
        let is_complete = known.artifacts().all(|path| stored(path).is_some());
        (is_complete && stored(known.iso.as_ref()?)?.sha256 == sha256).then(|| known.clone())
    }

    /// Uploads what the cluster lacks of a source, and writes its medium. The ISO must have the digest `expected`.
    pub async fn store(
        mut self,
        mut medium: Medium,
        mut source: MediumSource,
        expected: Option<Sha256>,
    ) -> Result<(), CliError> {
        source.warnings.iter().for_each(super::warn);
        if source.files.contains_key(Medium::ZSTD_DISK_IMAGE)
            && site::takes_zstd_images(self.context).await == Some(false)
        {
            return Err(CliError::Failed(
                "this disk image needs a cluster that has finished its upgrade; run `muster cluster finalize`".to_owned(),
            ));
        }
        super::recognise::make_bootable(&mut source, &mut medium)?;
        if let Some(iso) = &source.iso {
            medium.iso = Some(self.artifact(&iso.file, &valid_name(&iso.name), expected)?);
        }
        for (path, file) in &source.files {
            medium
                .files
                .insert(path.clone(), self.artifact(file, path, None)?);
        }
        self.write(medium).await
    }

    /// The path of the artifact for a file. Bytes that a medium already has are not sent again.
    fn artifact(
        &mut self,
        file: &Path,
        name: &str,
        expected: Option<Sha256>,
    ) -> Result<String, CliError> {
        let (size, sha256) = upload::measure(file, name, expected)?;
        let used = self
            .known
            .as_ref()
            .and_then(|known| known.artifact_of(name));
        let same = self.stored.iter().filter(|it| it.sha256 == sha256);
        if let Some(artifact) = same.min_by_key(|it| Some(&it.path) != used) {
            return Ok(artifact.path.clone());
        }
        let path = artifact_path(&self.name, sha256, name);
        self.pending
            .insert(path.clone(), (file.to_owned(), size, sha256));
        Ok(path)
    }

    /// Writes a medium whose artifacts are stored or pending.
    pub async fn write(self, mut medium: Medium) -> Result<(), CliError> {
        let (context, mode) = (self.context, self.options.mode);
        medium.name.clone_from(&self.name);
        let replaced = self
            .known
            .as_ref()
            .filter(|known| !is_same_build(known, &medium));
        let same_build = self.known.as_ref().filter(|_| replaced.is_none());
        if let Some(title) = self
            .options
            .title
            .as_ref()
            .or_else(|| same_build?.facts.get(Medium::TITLE))
        {
            medium.facts.insert(Medium::TITLE.to_owned(), title.clone());
        }
        if let Some(known) = &self.known {
            medium.description.clone_from(&known.description);
            // An import knows less about the same files than a mirror did.
            if replaced.is_none() && medium.mirror.is_none() {
                medium.mirror.clone_from(&known.mirror);
                medium.outdated.clone_from(&known.outdated);
                medium.version = medium.version.or_else(|| known.version.clone());
            }
        }
        if mode.dry_run {
            return self.rehearse(&medium).await;
        }
        if self.known.as_ref() == Some(&medium) && self.pending.is_empty() {
            return self.finish(&medium, "is unchanged").await;
        }
        let foreseen = context.client.ask(put(&medium).rehearsed()).await?;
        warn(&foreseen.hurts);
        replaced.map(|known| self.confirm(known)).transpose()?;
        self.upload().await?;
        context
            .client
            .json(self.unless_replaced(&medium).await?)
            .await?;
        free(context, self.known.as_ref().unwrap_or(&medium)).await?;
        self.finish(&medium, "is ready").await
    }

    /// The write of the medium. It fails if somebody has stored another build under its name during the upload.
    async fn unless_replaced(
        &self,
        medium: &Medium,
    ) -> Result<ApiCall<Item, ObjectBody>, CliError> {
        let Some(view) = stored::find(self.context, &["media", &self.name]).await? else {
            return Ok(put(medium).header("if-none-match", "*"));
        };
        let revision = view["revision"].as_u64();
        let present: Medium = stored::typed(view)?;
        if !self
            .known
            .iter()
            .chain([medium])
            .any(|it| is_same_build(it, &present))
        {
            let name = &self.name;
            return Err(CliError::Conflict(format!(
                "somebody has stored another build as `{name}` meanwhile; run the command again"
            )));
        }
        Ok(matching(put(medium), revision))
    }

    async fn rehearse(&self, medium: &Medium) -> Result<(), CliError> {
        let answer = self.context.client.json(put(medium).dry_run()).await?;
        // Its other warnings are about the files that are not uploaded.
        warn(&read::<DryRun>(&answer)?.hurts);
        let size = self.pending.values().map(|(_, size, _)| size).sum();
        eprintln!("muster: {} would be uploaded", indicatif::HumanBytes(size));
        self.options.mode.print_changes(self.context, vec![answer])
    }

    /// Nobody misses an outdated medium, so that one is replaced without a question.
    fn confirm(&self, known: &Medium) -> Result<(), CliError> {
        if known.facts.contains_key(DISKLESS_FACT) {
            super::warn(format!(
                "the machines that boot medium `{}` get the new build at their next boot, and the old one is deleted; with \
                 --name NAME you keep it as the way back",
                known.name
            ));
        }
        if self.options.replace || known.outdated.is_some() {
            return Ok(());
        }
        let taken = format!(
            "medium `{}` is another build ({})",
            known.name,
            summary(known)
        );
        if !confirm::can_ask() {
            return Err(CliError::Conflict(format!(
                "{taken}; add --replace to replace it, or --name NAME to keep both"
            )));
        }
        eprintln!("muster: {taken}; with --name NAME you can keep both");
        confirm::require("Replace it?")
    }

    async fn upload(&self) -> Result<(), CliError> {
        let sizes: Vec<_> = self
            .pending
            .iter()
            .map(|(path, (_, size, _))| (path.clone(), *size))
            .collect();
        self.context.client.announce_everywhere(&sizes).await?;
        for (path, (file, size, sha256)) in &self.pending {
            upload::send(
                self.context,
                &Upload {
                    file,
                    path,
                    sha256: *sha256,
                    size: *size,
                },
            )
            .await?;
        }
        Ok(())
    }

    /// Installs the content of the OS, and says what to do next.
    async fn finish(&self, medium: &Medium, state: &str) -> Result<(), CliError> {
        let Context {
            client, printer, ..
        } = self.context;
        let done = format!("medium {} {state}: {}", medium.name, summary(medium));
        if let Some(os) = medium
            .os
            .as_ref()
            .filter(|it| self.oses.content(it).is_some())
        {
            let partly = |error| {
                CliError::PartlyDone(format!(
                    "{done}. But its content pack is not installed: {error}"
                ))
            };
            content::offer_upgrade(self.context, os)
                .await
                .map_err(partly)?;
            content::ensure(self.context, os).await.map_err(partly)?;
        }
        if printer.for_programs() {
            return printer.object(&client.json(call(&GET_OBJECT, &medium.name)).await?);
        }
        printer.done(&format!(
            "{done}\n{}",
            next_step(self.context, medium).await?
        ))
    }
}

async fn next_step(context: &Context, medium: &Medium) -> Result<String, CliError> {
    let name = &medium.name;
    let Some(os) = &medium.os else {
        return Ok(format!(
            "Its files are served at /media/{name}/. To boot it, import it again with --as SYSTEM."
        ));
    };
    if let Some(step) = medium.facts.get("next") {
        return Ok(format!("Next: {step}"));
    }
    let bootenvs = site::bootenvs(context).await?;
    let fitting = bootenvs.iter().filter(|it| it.os == medium.os);
    let step = match fitting.min_by_key(|it| it.name != *os) {
        Some(it) if it.installs => format!("muster machines install MACHINE --bootenv {}", it.name),
        Some(it) => format!("muster machines boot MACHINE --bootenv {}", it.name),
        None => format!("write a bootenv with `system: {os}`; see `muster explain bootenv`"),
    };
    Ok(match *name == Medium::default_name(os, medium.arch) {
        true => format!("Next: {step}"),
        false => {
            format!("Next: muster params set install-medium {name} --machine MACHINE\nThen: {step}")
        }
    })
}

/// `muster media remove`.
pub async fn remove(context: &Context, name: &str, mode: Mode) -> Result<(), CliError> {
    let medium = site::medium(context, name).await?;
    mode.delete(
        context,
        call(&DELETE_OBJECT, name).cast(),
        &format!("medium {name} is removed"),
    )
    .await?;
    match mode.dry_run {
        true => Ok(()),
        false => free(context, &medium).await,
    }
}

/// Deletes the artifacts that a medium had, and what unfinished imports left under its name, unless a medium uses them.
async fn free(context: &Context, former: &Medium) -> Result<(), CliError> {
    let media = site::media(context).await?;
    let folder = format!("media/{}/", former.name);
    for Artifact { path, .. } in owned_artifacts(context).await? {
        let uses = |medium: &Medium| medium.artifacts().any(|it| *it == path);
        if (uses(former) || path.starts_with(&folder)) && !media.iter().any(uses) {
            match context
                .client
                .json(ApiCall::to(&DELETE_OBJECT, &["artifacts", &path]))
                .await
            {
                Ok(_) | Err(ClientError::Problem { status: 404, .. }) => {}
                Err(error) => eprintln!("muster: artifact `{path}` is kept: {error}"),
            }
        }
    }
    Ok(())
}

/// The artifacts that these commands have uploaded. What a user has uploaded is never deleted.
async fn owned_artifacts(context: &Context) -> Result<Vec<Artifact>, CliError> {
    let call = search("artifacts", Some(r#"path~"media/*""#));
    let mut all: Vec<Artifact> = stored::all(context, call).await?;
    all.retain(|it| it.path.split('/').nth(2) == Some(&short(it.sha256)));
    Ok(all)
}

fn put(medium: &Medium) -> ApiCall<Item, ObjectBody> {
    call(&PUT_OBJECT, &medium.name).body(&ObjectBody(json!(medium)))
}

/// Saying which OS an unknown ISO is does not make it another build.
fn is_same_build(known: &Medium, new: &Medium) -> bool {
    (known.os.is_none() || known.os == new.os)
        && known.iso == new.iso
        && (known.iso.is_some() || known.files == new.files)
}

fn summary(medium: &Medium) -> String {
    let version = medium.version.as_ref().map(|it| format!(", version {it}"));
    match &medium.os {
        Some(os) => format!("{os} for {}{}", medium.arch, version.unwrap_or_default()),
        None => "an OS that Muster does not know".to_owned(),
    }
}
