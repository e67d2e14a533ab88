//! Serves the paths below `/media/`.
//!
//! An install asks for thousands of files here. For a medium that this node knows, each lookup is done in memory and
//! needs no quorum, even if the file does not exist.

use std::collections::BTreeSet;

use muster_storage::State;
use muster_storage::model::{Medium, Sha256};

use super::loader::media_type;
use super::{CATCH_UP, Content, Problem, Requester, Tree};
use crate::boot::isos::Blob;
use crate::boot::target::BootPathTarget;
use crate::boot::{disk, listing};
use crate::spans::Protocol;
use muster_iso::{Extent, IsoEntry};

/// Where the bytes at a path of a medium are.
enum Holder {
    /// The artifact with this path.
    Artifact(String),
    Iso(Blob),
    /// Artifacts have paths below it.
    Folder,
    Nothing,
}

impl Tree {
    /// The fallback for a path below `/media/` at which this node knows no file of a medium. A loader can be there, as
    /// in any directory.
    pub(super) async fn not_in_media(
        &self,
        target: &BootPathTarget,
        client: Requester,
        problem: Problem,
    ) -> Result<Content, Problem> {
        let is_missing = matches!(
            problem,
            Problem::NotFound(_) | Problem::Folder(_) | Problem::Unconfirmed
        );
        if let Some(loader) = target.as_loader().filter(|_| is_missing)
            && let Ok(content) = self.known(&loader, client).await
        {
            return Ok(content);
        }
        let found = self.or_after_catching_up(Err(problem), self.known(target, client));
        match (found.await, client.visit.protocol) {
            // TFTP has no error code for either, and loaders go on only after "file not found".
            (Err(problem @ (Problem::Folder(_) | Problem::Unconfirmed)), Protocol::Tftp) => {
                Err(Problem::NotFound(problem.to_string()))
            }
            (found, _) => found,
        }
    }

    /// A file of a medium.
    pub(super) async fn medium(
        &self,
        name: &str,
        path: &str,
        pinned: Option<Sha256>,
    ) -> Result<Content, Problem> {
        let find = || self.known_file(name, path, pinned);
        self.or_after_catching_up(find().await, find()).await
    }

    /// The `known_` functions fail with [`Problem::Unconfirmed`] if this node does not know the medium or the pinned
    /// build. It may be behind, so it looks `again` when it has caught up.
    async fn or_after_catching_up(
        &self,
        found: Result<Content, Problem>,
        again: impl Future<Output = Result<Content, Problem>>,
    ) -> Result<Content, Problem> {
        let is_unknown = matches!(found, Err(Problem::Unconfirmed));
        if !(is_unknown && self.cluster.has_quorum() && self.confirm(CATCH_UP).await) {
            return found;
        }
        again.await.map_err(|problem| match problem {
            Problem::Unconfirmed => Problem::NotFound(
                "there is no such installer image, or it has another SHA-256; see `muster media list`"
                    .to_owned(),
            ),
            problem => problem,
        })
    }

    /// What is at [`BootPathTarget::Medium`].
    pub(super) async fn known_in_medium(
        &self,
        name: &str,
        path: &str,
        pinned: Option<Sha256>,
        client: Requester,
    ) -> Result<Content, Problem> {
        let wants_page =
            client.visit.protocol != Protocol::Tftp && (path.is_empty() || path.ends_with('/'));
        match self.known_file(name, path, pinned).await {
            Err(Problem::Folder(_)) if wants_page => Box::pin(self.folder_page(name, path)).await,
            found => found,
        }
    }

    /// What is at [`BootPathTarget::Media`].
    pub(super) fn known_in_media(
        &self,
        name: Option<&str>,
        pinned: Option<Sha256>,
        client: Requester,
    ) -> Result<Content, Problem> {
        match name {
            Some("") if client.visit.protocol != Protocol::Tftp => {
                Ok(self.cluster.read(media_page))
            }
            Some("") | None => Err(Problem::Folder("media".to_owned())),
            Some(name) => self.known_whole(name, pinned, client),
        }
    }

    /// `NAME.iso`, or the folder `NAME`.
    fn known_whole(
        &self,
        file: &str,
        pinned: Option<Sha256>,
        client: Requester,
    ) -> Result<Content, Problem> {
        let name = file.strip_suffix(".iso").unwrap_or(file);
        let artifact = self.cluster.read(|state| {
            let medium = state.get::<Medium>(name).ok_or(Problem::Unconfirmed)?;
            if name == file {
                return Err(Problem::Folder(format!("media/{name}")));
            }
            check_pin(state, medium.iso.as_ref(), pinned)?;
            let no_iso = || Problem::NotFound(format!("medium `{name}` is not an ISO"));
            medium.iso.clone().ok_or_else(no_iso)
        })?;
        self.recorder.reads_medium(client, name);
        self.known_as(file, &artifact, pinned)
    }

    async fn known_file(
        &self,
        name: &str,
        path: &str,
        pinned: Option<Sha256>,
    ) -> Result<Content, Problem> {
        let folder = || Problem::Folder(format!("media/{name}/{path}"));
        let nothing = || Problem::NotFound(format!("medium `{name}` has no file `{path}`"));
        let iso = match self
            .cluster
            .read(|state| holder(state, name, path, pinned))?
        {
            Holder::Iso(iso) => iso,
            Holder::Artifact(artifact) => return self.known_as(path, &artifact, pinned),
            Holder::Folder => return Err(folder()),
            Holder::Nothing => return Err(nothing()),
        };
        let table = self.isos.table(&self.cluster, iso).await?;
        let IsoEntry::File(extent) = table.find(path).ok_or_else(nothing)? else {
            return Err(folder());
        };
        Ok(Content {
            length: extent.size,
            etag: etag(iso, extent),
            media: media_type(path),
            source: iso.source(&self.cluster, extent.offset).await,
            fact: None,
            provenance: None,
        })
    }

    /// An artifact with the media type that belongs to another name.
    fn known_as(
        &self,
        name: &str,
        artifact: &str,
        pinned: Option<Sha256>,
    ) -> Result<Content, Problem> {
        let content = self
            .known_artifact(artifact, pinned)
            .ok_or(Problem::Unconfirmed)?;
        let media = media_type(name);
        Ok(Content { media, ..content })
    }

    async fn folder_page(&self, name: &str, path: &str) -> Result<Content, Problem> {
        let found = self.cluster.read(|state| {
            let medium = state.get::<Medium>(name)?;
            let names: BTreeSet<String> = names_in(medium, path).map(str::to_owned).collect();
            Some((names, Blob::of(state, medium)))
        });
        let (mut names, iso) = found.ok_or(Problem::Unconfirmed)?;
        let table = match iso {
            Some(iso) => Some(self.isos.table(&self.cluster, iso).await?),
            None => None,
        };
        let (title, path) = (format!("media/{name}/{path}"), path.to_owned());
        // A folder can have tens of thousands of files.
        let written = disk::on_thread(move || {
            let entries = table.iter().filter_map(|it| it.list(&path)).flatten();
            names.extend(entries.map(|(name, entry)| match entry {
                IsoEntry::File(_) => name.to_owned(),
                IsoEntry::Folder => format!("{name}/"),
            }));
            Ok(page(&title, std::iter::once("../".to_owned()).chain(names)))
        });
        written.await.map_err(Problem::Disk)
    }
}

fn holder(
    state: &State,
    name: &str,
    path: &str,
    pinned: Option<Sha256>,
) -> Result<Holder, Problem> {
    let medium = state.get::<Medium>(name).ok_or(Problem::Unconfirmed)?;
    check_pin(state, medium.artifact_of(path), pinned)?;
    Ok(match medium.files.get(path) {
        Some(artifact) => Holder::Artifact(artifact.clone()),
        None if path.is_empty() || names_in(medium, path).next().is_some() => Holder::Folder,
        None => Blob::of(state, medium).map_or(Holder::Nothing, Holder::Iso),
    })
}

/// A build that was replaced is not served, even if its bytes are still here. Its kernel would load the second stage of
/// the new build.
fn check_pin(
    state: &State,
    artifact: Option<&String>,
    pinned: Option<Sha256>,
) -> Result<(), Problem> {
    let present = || Some(state.artifact(artifact?)?.sha256);
    match pinned.is_none() || pinned == present() {
        true => Ok(()),
        false => Err(Problem::Unconfirmed),
    }
}

/// The names that the files outside a medium's ISO put into a folder. Those of folders end in a slash, and may repeat.
fn names_in<'a>(medium: &'a Medium, folder: &'a str) -> impl Iterator<Item = &'a str> {
    medium.files.keys().filter_map(move |path| {
        let below = match folder.trim_end_matches('/') {
            "" => path,
            folder => path.strip_prefix(folder)?.strip_prefix('/')?,
        };
        below.split_inclusive('/').next()
    })
}

/// The same on every node. It does not look like a SHA-256, because it is not that of the file.
fn etag(iso: Blob, Extent { offset, size }: Extent) -> String {
    let digest = iso
        .sha256
        .0
        .first_chunk()
        .copied()
        .map_or(0, u128::from_be_bytes);
    format!("{digest:032x}-{offset:x}-{size:x}")
}

fn media_page(state: &State) -> Content {
    let names = state.all::<Medium>().flat_map(|Medium { name, iso, .. }| {
        let whole = iso.as_ref().map(|_| format!("{name}.iso"));
        std::iter::once(format!("{name}/")).chain(whole)
    });
    page("media/", names)
}

fn page(path: &str, names: impl Iterator<Item = String>) -> Content {
    Content {
        media: "text/html; charset=utf-8",
        ..Content::of_text(listing::page(path, names))
    }
}
