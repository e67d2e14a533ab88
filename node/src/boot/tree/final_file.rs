//! Serves the final file of an installer that cannot report (ADR 34).
//!
//! A quorum commits the end of the install before the file is sent. So a machine that has it never gets the installer
//! again, even if this node dies.

use muster_raft::Keyring;
use muster_render::machine_token::{self, Grant};
use muster_render::template::{self, RenderContext, RenderJob};
use muster_storage::model::{Attempt, Machine};
use uuid::Uuid;

use super::file::why_installer_stops;
use super::{Content, Problem, Requester, Tree, addressee};
use crate::boot::fence;
use crate::boot::provenance::Provenance;
use crate::spans::Protocol;

/// A final file that a client may have.
pub(super) struct FinalFile {
    machine: Uuid,
    attempt: Attempt,
    job: RenderJob,
    provenance: Provenance,
}

impl Tree {
    /// `None` unless this is the final file of the attempt that the token belongs to.
    pub(super) fn final_file(
        &self,
        uuid: Uuid,
        path: &str,
        token: &str,
        client: Requester,
        keyring: &Keyring,
    ) -> Option<Result<FinalFile, Problem>> {
        let Grant::Install(attempt) = machine_token::read(keyring, uuid, token)? else {
            return None;
        };
        let now = self.cluster.now();
        let (node, nodes) = template::nodes_for(&self.cluster, Some(client.address));
        self.cluster.read(|state| {
            let bootenv = &state.install_ending_with(uuid, attempt, path, now)?.bootenv;
            let file = state.bootenv(bootenv)?.file(path)?;
            // On a repeated request the machine already has the bootenv `local`.
            let machine = Machine {
                bootenv: bootenv.clone(),
                ..state.machine_with_uuid(uuid)?.clone()
            };
            if !addressee::is_of(state, &machine, client.address) {
                return Some(Err(Problem::Stranger(client.address)));
            }
            if file.https_only && client.visit.protocol != Protocol::Https {
                return Some(Err(Problem::HttpsOnly));
            }
            if let Some(why) = why_installer_stops(state, &machine, now) {
                return Some(Err(Problem::InstallStopped(why)));
            }
            let context = RenderContext {
                machine: Some(&machine),
                node,
                nodes,
                token: Some(token.to_owned()),
                client: Some(client.address),
            };
            let template = file.template.as_str();
            Some(Ok(FinalFile {
                machine: uuid,
                attempt,
                job: RenderJob::named_in(state, &context, bootenv, template)
                    .with_secrets(keyring.clone()),
                provenance: Provenance::of(
                    state,
                    Some(&machine),
                    Some(bootenv.as_str()),
                    [template],
                ),
            }))
        })
    }

    /// Renders the file, and ends the install. If it does not render, the install stays open.
    pub(super) async fn end_install_with(
        &self,
        file: FinalFile,
        client: Requester,
    ) -> Result<Content, Problem> {
        let secrets = file.job.secret_names();
        let text = super::rendered(file.job).await?;
        match fence::end_unconfirmed(&self.cluster, file.machine, file.attempt).await {
            Ok(true) => {}
            Ok(false) => return Err(Problem::Token),
            Err(_) => return Err(Problem::Unconfirmed),
        }
        self.recorder
            .gave_secrets(file.machine, client.address, &secrets);
        Ok(Content {
            provenance: Some(file.provenance),
            ..Content::of_text(text)
        })
    }
}
