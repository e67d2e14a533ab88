//! Serves the iPXE ISO of a machine to its BMC.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use muster_render::virtual_media::{self, ARTIFACT};
use muster_storage::State;
use muster_storage::model::Sha256;
use sha2::Digest as _;
use tokio::io::AsyncReadExt as _;
use tokio::sync::Mutex;
use uuid::Uuid;

use super::{CATCH_UP, Content, Problem, ResponseSource, Tree};

/// The template that was read last. A BMC asks for many small ranges, and all responses share these bytes.
pub(super) type TemplateCache = Arc<Mutex<Option<IsoTemplate>>>;

pub(super) struct IsoTemplate {
    sha256: Sha256,
    bytes: Bytes,
}

impl Tree {
    pub(super) async fn virtual_media(&self, machine: Uuid) -> Result<Content, Problem> {
        let read = || self.cluster.read(|state| inputs(state, machine));
        let (sha256, script) = match read() {
            Ok(found) => found,
            Err(_) => match self.confirm(CATCH_UP).await {
                true => read()?,
                false => return Err(Problem::Unconfirmed),
            },
        };
        let template = self.iso_template(sha256).await?;
        let placeholders = virtual_media::placeholders(&template)
            .map_err(|error| Problem::NotFound(error.to_string()))?;
        let digest = sha2::Sha256::new()
            .chain_update(sha256.to_string())
            .chain_update(&script);
        Ok(Content {
            length: template.len() as u64,
            etag: hex::encode(digest.finalize()),
            media: "application/octet-stream",
            source: ResponseSource::Parts(filled(&template, &placeholders, &script)),
            fact: None,
            provenance: None,
        })
    }

    async fn iso_template(&self, sha256: Sha256) -> Result<Bytes, Problem> {
        let mut cached = self.iso_template.lock().await;
        if let Some(template) = cached.as_ref().filter(|last| last.sha256 == sha256) {
            return Ok(template.bytes.clone());
        }
        let content = self.artifact(ARTIFACT, Some(sha256)).await?;
        let mut reader = content.reader_from(&self.cluster, 0).await?;
        let mut bytes = Vec::new();
        reader
            .read_to_end(&mut bytes)
            .await
            .map_err(Problem::Disk)?;
        let bytes = Bytes::from(bytes);
        Ok(cached.insert(IsoTemplate { sha256, bytes }).bytes.clone())
    }
}

/// The digest of the template, and the script of the machine.
fn inputs(state: &State, uuid: Uuid) -> Result<(Sha256, Bytes), Problem> {
    let template =
        virtual_media::artifact(state).map_err(|error| Problem::NotFound(error.to_string()))?;
    let machine = state
        .machine_with_uuid(uuid)
        .ok_or_else(|| Problem::NotFound("no machine has this UUID".to_owned()))?;
    let script = virtual_media::script(state, machine);
    Ok((template.sha256, script.into()))
}

/// The template with the script in the place of each placeholder.
fn filled(template: &Bytes, placeholders: &[Range<usize>], script: &Bytes) -> Vec<Bytes> {
    let mut parts = Vec::new();
    let mut offset = 0;
    for placeholder in placeholders {
        parts.push(template.slice(offset..placeholder.start));
        parts.push(script.clone());
        offset = placeholder.end;
    }
    parts.push(template.slice(offset..));
    parts
}
