//! What is below `/machines/UUID/`: the rendered files of the machine's bootenv, and data about the
//! machine. Files with secrets need the machine's token, and by HTTPS every file does. A token counts only from an address
//! of the machine.

use muster_input::params::ssh_keys;
use muster_raft::Keyring;
use muster_render::machine_token;
use muster_render::template::{self, NodeView, RenderContext, RenderJob};
use muster_storage::model::{
    self, BIOS_PARAM, InstallPhase, Machine, RenderedFile, bios_passwords,
};
use muster_storage::state::Kept;
use muster_storage::{State, Timestamp};
use serde_json::{Map, Value};
use uuid::Uuid;

use super::{CATCH_UP, CONFIRM, Content, Problem, Requester, Tree, addressee, rendered};
use crate::boot::metadata;
use crate::boot::provenance::Provenance;
use crate::spans::Protocol;

/// What there is at a path.
enum FoundBootFile {
    /// A file of the bootenv: its public rendering, and the one with secrets.
    File {
        open: Box<RenderJob>,
        whole: Box<RenderJob>,
    },
    /// The default metadata, and the secure params that it was made with.
    Metadata(String, Vec<String>),
    /// Something that this client does not get, whatever its token.
    Refused(Problem),
}

impl Tree {
    /// The text at a path of a machine. With the machine's token, it may contain secrets.
    pub(super) async fn file(
        &self,
        machine: Uuid,
        path: &str,
        token: Option<&str>,
        client: Requester,
    ) -> Result<Content, Problem> {
        if client.visit.protocol == Protocol::Https && token.is_none() {
            return Err(Problem::Private);
        }
        let confirmed = self.confirm(CONFIRM).await;
        let keyring = self.cluster.keyring().map_err(|_| Problem::Interrupted)?;
        let is_good = |token| machine_token::may_read(&self.cluster, machine, token);
        if client.is_root && token.is_some_and(is_good) {
            self.provide_host_key(machine, client, &keyring).await?;
        }
        let (node, nodes) = template::nodes_for(&self.cluster, Some(client.address));
        let found_now = || self.found(machine, path, (client, token), &keyring, (&node, &nodes));
        let mut found = found_now();
        let is_unknown = matches!(
            found,
            None | Some((
                FoundBootFile::Refused(Problem::Stranger(_) | Problem::InstallStopped(_)),
                _
            ))
        );
        // This node may be behind.
        if !confirmed && (is_unknown || !token.is_none_or(is_good)) {
            if !self.confirm(CATCH_UP.saturating_sub(CONFIRM)).await {
                return Err(Problem::Unconfirmed);
            }
            found = found_now();
        }
        if let Some(file) =
            token.and_then(|token| self.final_file(machine, path, token, client, &keyring))
        {
            return self.end_install_with(file?, client).await;
        }
        let Some((found, provenance)) = found else {
            return Err(Problem::NotFound(format!(
                "there is no file `{path}` for machine {machine}"
            )));
        };
        // A wrong token is refused. Otherwise its sender would get the public text without noticing.
        if !token.is_none_or(is_good) {
            return Err(Problem::Token);
        }
        let private = token.is_some();
        let text = match found {
            FoundBootFile::Refused(problem) => return Err(problem),
            FoundBootFile::Metadata(..) if !private => return Err(Problem::Private),
            _ if !private && metadata::NAMES.contains(&path) => return Err(Problem::Private),
            FoundBootFile::Metadata(text, secrets) => {
                self.recorder
                    .gave_secrets(machine, client.address, &secrets);
                text
            }
            FoundBootFile::File { whole, .. } if private => {
                let secrets = whole.secret_names();
                let text = rendered(*whole).await?;
                self.recorder
                    .gave_secrets(machine, client.address, &secrets);
                text
            }
            FoundBootFile::File { open, whole } => public_text(*open, *whole).await?,
        };
        Ok(Content {
            provenance: Some(provenance),
            ..Content::of_text(text)
        })
    }

    fn found(
        &self,
        uuid: Uuid,
        path: &str,
        (client, token): (Requester, Option<&str>),
        keyring: &Keyring,
        (node, nodes): (&NodeView, &[NodeView]),
    ) -> Option<(FoundBootFile, Provenance)> {
        let now = self.cluster.now();
        self.cluster.read(|state| {
            let machine = state.machine_with_uuid(uuid)?;
            let is_https = client.visit.protocol == Protocol::Https;
            let refused = |problem| Some((FoundBootFile::Refused(problem), Provenance::default()));
            if token.is_some() && !is_from_machine(state, machine, path, client, now) {
                return refused(Problem::Stranger(client.address));
            }
            if token.is_some() && !client.is_root && state.has_public_boot_token(machine) {
                return refused(Problem::RootOnly);
            }
            if let Some(why) = token.and_then(|_| state.why_diskless_waits(machine)) {
                return refused(Problem::ClaimInDoubt(why));
            }
            if let Some(why) = why_installer_stops(state, machine, now) {
                return refused(Problem::InstallStopped(why));
            }
            let is_diskless = token.is_some() && state.is_diskless(state.bootenv_of(machine));
            // This node was behind when it looked for the key.
            if is_diskless && state.lacks_host_key(machine) {
                return refused(Problem::NoHostKey);
            }
            let Some((bootenv, file)) = file_of(state, machine, path) else {
                let mut params = template::params(state, machine, keyring);
                params.retain(|name, _| !state.is_final_file_secret(uuid, name));
                if let Some(name) = state.host_key_param().filter(|_| !is_diskless) {
                    params.remove(name);
                }
                let has_all = path.ends_with(metadata::PARAMS);
                if has_all && !is_https {
                    withhold_secrets(state, machine, &mut params);
                }
                let text = metadata::text(state, machine, &params, path, client.address)?;
                let given = params.keys().filter(|it| has_all || *it == ssh_keys::PARAM);
                let mut secrets = Vec::from_iter(given.filter(|it| state.is_secret(it)).cloned());
                if has_all && has_decrypted_bios_password(state, machine, &params) {
                    secrets.push(BIOS_PARAM.to_owned());
                }
                if metadata::user_data(state, machine, &params)
                    .is_some_and(|data| metadata::shows_user_data(path, data))
                {
                    // The default files must not show what the bootenv's own file protects.
                    let own = file_of(state, machine, "user-data");
                    if !is_https && own.is_some_and(|(_, file)| file.https_only) {
                        return refused(Problem::HttpsOnly);
                    }
                    // The list of `params.json` has it already.
                    if !has_all {
                        secrets.push(model::MachineClaim::USER_DATA.to_owned());
                    }
                }
                return Some((
                    FoundBootFile::Metadata(text, secrets),
                    Provenance::of(state, Some(machine), None, []),
                ));
            };
            if state.bootenv(bootenv)?.ends_with_file(path) {
                return refused(Problem::NoAttempt);
            }
            if file.https_only && !is_https {
                return refused(Problem::HttpsOnly);
            }
            let template = file.template.as_str();
            let job = |token| {
                let context = RenderContext {
                    machine: Some(machine),
                    node: node.clone(),
                    nodes: nodes.to_vec(),
                    token,
                    client: Some(client.address),
                };
                RenderJob::named(state, &context, template).sent_by_http(!is_https)
            };
            // The text gets the token that was sent and no other: otherwise a token of a boot would be
            // enough to read that of an install. Only root on a diskless machine gets one that its users do not have.
            let token = match is_diskless {
                true => machine_token::issue_for_diskless(state, keyring, uuid, now)?,
                false => token.unwrap_or(machine_token::HIDDEN).to_owned(),
            };
            let found = FoundBootFile::File {
                open: Box::new(job(None)),
                whole: Box::new(job(Some(token)).with_secrets(keyring.clone())),
            };
            let provenance = Provenance::of(state, Some(machine), Some(bootenv), [template]);
            Some((found, provenance))
        })
    }
}

/// Why an installer that already runs gets no more files, and no confirmation. It would take other disks than were
/// granted, or leave them unencrypted.
pub(super) fn why_installer_stops(
    state: &State,
    machine: &Machine,
    now: Timestamp,
) -> Option<String> {
    let install = state
        .active_install(machine.uuid)
        .filter(|install| install.phase == InstallPhase::Open)?;
    let lapse = state.lapse_of_install(install, now);
    lapse
        .map(|lapse| muster_site::view::lapse(&lapse))
        .or_else(|| state.why_passphrase_is_withheld(machine, |_| false))
}

/// Whether the client's address may read this path of a machine. What only HTTPS gives out needs an address that the
/// machine could boot from. For the rest, one that its OS has set up is enough.
fn is_from_machine(
    state: &State,
    machine: &Machine,
    path: &str,
    client: Requester,
    now: Timestamp,
) -> bool {
    // The default metadata has more secrets by HTTPS, and the files of a diskless OS are never sent by HTTP.
    let is_same_by_http = !state.has_public_boot_token(machine)
        && file_of(state, machine, path).is_some_and(|(_, file)| !file.https_only);
    let is_guarded = client.visit.protocol == Protocol::Https && !is_same_by_http;
    addressee::is_of(state, machine, client.address)
        || (!is_guarded && addressee::is_of_os(state, machine, client.address, now))
}

fn has_decrypted_bios_password(
    state: &State,
    machine: &Machine,
    params: &Map<String, Value>,
) -> bool {
    params.get(BIOS_PARAM).is_some_and(|given| {
        let stored = state.params(Some(machine));
        let settings = stored.get(BIOS_PARAM).and_then(|found| found.value.plain());
        bios_passwords::hidden_in(settings).any(|setting| given.get(setting).is_some())
    })
}

fn withhold(params: &mut Map<String, Value>, secret: &str) {
    params.remove(secret);
    if let Some(setting) = bios_passwords::setting_of(secret) {
        bios_passwords::remove(params.get_mut(BIOS_PARAM), setting);
    }
}

/// Removes the secrets that content uses, and all others too if the machine's bootenv sends some only by HTTPS. Otherwise
/// its token, which travels in clear text, would be enough to read them.
fn withhold_secrets(state: &State, machine: &Machine, params: &mut Map<String, Value>) {
    let bootenv = state.bootenv(state.bootenv_of(machine));
    let all = bootenv.is_some_and(|it| it.files.iter().any(|file| file.https_only));
    for (name, found) in state.params(Some(machine)) {
        let is_secret = matches!(found.value, Kept::Sealed(_)) || state.is_secret(name);
        let uses = |pack: &model::Content| pack.uses_param(bios_passwords::param_of(name));
        if is_secret && (all || state.all().any(uses)) {
            withhold(params, name);
        }
    }
}

/// The text for everybody. It is rendered without secrets and without a token, and given out only
/// if it is the same with them.
async fn public_text(open: RenderJob, whole: RenderJob) -> Result<String, Problem> {
    let rendered = template::on_pool(|| template::run_all(vec![open, whole])).await;
    let mut rendered = rendered.map_err(|_| Problem::Interrupted)?.into_iter();
    match (rendered.next(), rendered.next()) {
        (Some(Ok(open)), Some(Ok(whole))) if open == whole => Ok(open),
        (Some(Ok(_)), _) | (_, Some(Ok(_))) => Err(Problem::Private),
        // This problem comes from the text without secrets.
        (Some(Err(problem)), _) => Err(Problem::Render(problem)),
        (None, _) => Err(Problem::Interrupted),
    }
}

/// The bootenv that a machine boots, if it has a file at this path, and this file.
fn file_of<'a>(
    state: &'a State,
    machine: &Machine,
    path: &str,
) -> Option<(&'a str, &'a RenderedFile)> {
    let bootenv = state.bootenv(state.bootenv_of(machine))?;
    let file = bootenv.file(path)?;
    Some((&bootenv.name, file))
}
