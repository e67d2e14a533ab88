//! Checks that a machine can boot its iPXE ISO, before its BMC is told to mount it.

use muster_render::virtual_media::{self, VirtualMediaError};
use muster_types::{Code, Problem};
use uuid::Uuid;

use crate::App;

/// Fails with all that is wrong.
pub(in crate::rest) async fn check(app: &App, machine: Uuid) -> Result<(), Problem> {
    let mut errors = app.cluster.read(|state| {
        let machine = state.machine_with_uuid(machine);
        machine.map_or_else(Vec::new, |machine| virtual_media::errors(state, machine))
    });
    errors.extend(template_error(app).await);
    if errors.is_empty() {
        return Ok(());
    }
    let reasons: Vec<String> = errors.iter().map(ToString::to_string).collect();
    let detail = format!(
        "cannot boot from virtual media: {}",
        reasons.join(". Also, ")
    );
    Err(Problem::new(Code::Invalid, detail))
}

/// Looks into the template, if this node has a copy. Otherwise a wrong one shows when the BMC asks for the ISO.
async fn template_error(app: &App) -> Option<VirtualMediaError> {
    let sha256 = app
        .cluster
        .read(|state| Some(virtual_media::artifact(state).ok()?.sha256))?;
    let path = app.cluster.blobs().path(&sha256);
    let template = tokio::fs::read(path).await.ok()?;
    virtual_media::placeholders(&template).err()
}
