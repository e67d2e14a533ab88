//! Makes a medium of an ISO that is uploaded already, for clients that cannot read ISOs themselves.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader};
use std::path::{Path, PathBuf};

use axum::Json;
use axum::extract::State;
use muster_content::ContentRefusal;
use muster_content::media::rules::Oses;
use muster_content::media::source::{Image, MediumSource};
use muster_content::media::{artifact_path, recognise};
use muster_raft::ArtifactWriter;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::{Content, Medium, ObjectKind, Sha256};
use muster_types::uploads::{self as api, Recognised, UploadedIso};
use muster_types::values::OpenFields;
use muster_types::{Code, Problem};

use super::artifacts::{check_upload, publish};
use super::incoming::{disk, thread_failed};
use crate::rest::handlers::Handlers;
use crate::rest::lookup;
use crate::rest::request::body::Document;
use crate::rest::write::rejected::of_content;
use crate::rest::write::{AuthenticatedCaller, Caller};
use crate::{App, SharedApp};

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::RECOGNISE_ISO, post);
}

async fn post(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<UploadedIso>,
) -> Result<Json<Recognised>, Problem> {
    let UploadedIso { artifact, os } = body.read()?;
    let permissions = caller.permissions();
    permissions.require(Verb::Read, &AccessTarget::all(ObjectKind::Content))?;
    let (sha256, installed) = app.cluster.read(|state| {
        let may = permissions.may(
            Verb::Read,
            &AccessTarget::named(ObjectKind::Artifact, &artifact),
        );
        let found = state.artifact(&artifact).filter(|_| may);
        let found = found.ok_or_else(|| {
            lookup::not_found(permissions, state, ObjectKind::Artifact, &artifact)
        })?;
        Ok::<_, Problem>((found.sha256, state.all::<Content>().cloned().collect()))
    })?;
    let _kept = app.cluster.keep_blob(sha256);
    if app.cluster.blobs().size(&sha256).is_none() {
        let detail =
            format!("this node does not have `{artifact}` yet; try again, or use another node");
        return Err(Problem::new(Code::Unavailable, detail));
    }
    let file = app.cluster.blobs().path(&sha256);
    let described = tokio::task::spawn_blocking(move || describe(file, artifact, os, installed));
    let (mut medium, source) = described
        .await
        .map_err(|_| thread_failed())?
        .map_err(of_content)?;
    for (inside, file) in &source.files {
        let path = store(&app, &caller, &medium.name, inside, file.clone()).await?;
        medium.files.insert(inside.clone(), path);
    }
    Ok(Json(Recognised {
        medium: OpenFields::of(&medium),
        warnings: source.warnings.clone(),
    }))
}

fn describe(
    file: PathBuf,
    artifact: String,
    os: Option<String>,
    installed: Vec<Content>,
) -> Result<(Medium, MediumSource), ContentRefusal> {
    let mut source = MediumSource::new(Some(Image::open(file, artifact.clone())?), BTreeMap::new());
    let oses = Oses::with_built_in(installed)?;
    let mut medium = match os {
        Some(os) => recognise::as_os(&mut source, &oses.rules(&os)?)?,
        None => {
            let rules = oses.all_rules(|mistake| source.warnings.push(mistake.to_string()));
            recognise::among(&mut source, &rules)?.unwrap_or_else(|| recognise::unknown(&source))
        }
    };
    recognise::make_bootable(&mut source, &mut medium)?;
    let stem = Path::new(&artifact).file_stem().unwrap_or_default();
    medium.name = recognise::name(&medium, &stem.to_string_lossy());
    medium.iso = Some(artifact);
    Ok((medium, source))
}

/// Stores a file that was taken out of the ISO, and returns the path of its artifact.
async fn store(
    app: &App,
    caller: &Caller,
    medium: &str,
    inside: &str,
    file: PathBuf,
) -> Result<String, Problem> {
    let cluster = app.cluster.clone();
    let copied = tokio::task::spawn_blocking(move || {
        let file = std::fs::File::open(file)?;
        let writer = cluster.artifact_writer(file.metadata()?.len())?;
        let (sha256, size) = copy(BufReader::new(file), writer)?;
        Ok((cluster.keep_blob(sha256), sha256, size))
    });
    let copied = copied.await.map_err(|_| thread_failed())?;
    let (_kept, sha256, size) = copied.map_err(|error| disk(&error))?;
    let path = artifact_path(medium, sha256, inside);
    check_upload(app, caller, &path, size)?;
    publish(
        app,
        caller.clone(),
        None,
        PutMode::Apply,
        &path,
        sha256,
        size,
    )
    .await?;
    Ok(path)
}

fn copy(
    mut file: BufReader<std::fs::File>,
    mut writer: ArtifactWriter,
) -> io::Result<(Sha256, u64)> {
    while let piece @ [_, ..] = file.fill_buf()? {
        let length = piece.len();
        writer.write(piece)?;
        file.consume(length);
    }
    writer.finish(None)
}
