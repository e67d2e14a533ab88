//! What is at a path for a client.

mod diskless;
mod fact;
mod file;
mod file_tags;
mod final_file;
mod loader;
mod media;
mod named_initrds;
mod plan;
mod virtual_media;

use std::fs::File;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use muster_raft::Cluster;
use muster_render::template::trial::PassedTrials;
use muster_render::{addressee, template};
use muster_storage::State;
use muster_storage::model::{LeaseState, Mac, Sha256, SubnetMode};
use uuid::Uuid;

use super::isos::Isos;
use super::piece_lists::PieceLists;
use super::provenance::Provenance;
use super::recorder::{OnceSent, Recorder};
use super::script::Language;
use super::sharing::Chains;
use super::target::BootPathTarget;
use crate::spans::Visit;
use loader::media_type;

/// How long an answer waits for a quorum to confirm that it is made from the latest state.
const CONFIRM: Duration = Duration::from_millis(200);

/// How long to wait for it if this node does not know what the client asks for.
const CATCH_UP: Duration = Duration::from_millis(500);

/// The client of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Requester {
    /// Source address of the request.
    pub address: IpAddr,
    /// The virtual IP that it has asked by TFTP.
    pub virtual_ip: Option<IpAddr>,
    /// Whether it asks by HTTPS, from a port that only root can use.
    pub is_root: bool,
    /// Whether it is the HTTP Boot client of UEFI firmware.
    pub uefi_http: bool,
    /// The request.
    pub visit: Visit,
}

/// The content of a response, ready to be read.
#[derive(Clone, Debug)]
pub struct Content {
    /// Exact length in bytes.
    pub length: u64,
    /// Changes when the bytes change.
    pub etag: String,
    /// Media type.
    pub media: &'static str,
    /// Where the bytes are.
    pub source: ResponseSource,
    /// The fact to record when all bytes are sent.
    pub fact: Option<OnceSent>,
    /// The objects that it was rendered from, if it was rendered for a machine.
    pub provenance: Option<Provenance>,
}

impl Content {
    /// A text that was made for one request.
    pub fn of_text(text: String) -> Self {
        let etag = Sha256::of(text.as_bytes()).to_string();
        let text = Bytes::from(text);
        Self {
            length: text.len() as u64,
            etag,
            media: "text/plain; charset=utf-8",
            source: ResponseSource::Text(text),
            fact: None,
            provenance: None,
        }
    }
}

/// Where the bytes of a response are.
#[derive(Clone, Debug)]
pub enum ResponseSource {
    /// In memory.
    Text(Bytes),
    /// In memory, one part after the other.
    Parts(Vec<Bytes>),
    /// In a file on this node.
    File(PathBuf),
    /// In a part of a file that is open.
    Open {
        /// The file.
        file: Arc<File>,
        /// Their offset in the file.
        offset: u64,
    },
    /// In a blob on some other node.
    Peers {
        /// Its digest.
        sha256: Sha256,
        /// Its length.
        size: u64,
        /// Their offset in the blob.
        offset: u64,
    },
}

/// Why a request cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum Problem {
    /// There is no such thing.
    #[error("{0}")]
    NotFound(String),
    /// There is a folder at this path.
    #[error("`{0}` is a folder")]
    Folder(String),
    /// The ISO of a medium is invalid or damaged.
    #[error("the ISO of this installer image cannot be read: {0}")]
    Iso(String),
    /// This node does not know the target, and cannot reach a quorum.
    #[error(
        "this node cannot reach a quorum to check this request; try again, or ask another node"
    )]
    Unconfirmed,
    /// The file is private to a machine, and the request has no token.
    #[error(
        "only the machine itself can read this: send its token, as `Authorization: Bearer TOKEN` or in \
         the path, /machines/UUID/t/TOKEN/PATH"
    )]
    Private,
    /// The token is not valid.
    #[error("the token is not valid for this machine, or it has expired")]
    Token,
    /// The final file of an installer was asked for without the token of its attempt.
    #[error("this file needs the token of the running install attempt")]
    NoAttempt,
    /// The file must not be sent in clear text.
    #[error("this file is served only by HTTPS; fetch the same path from the API port of a node")]
    HttpsOnly,
    /// A private file of a diskless OS was asked for in a way that is open to all its users.
    #[error(
        "only root on a diskless machine gets this file: fetch it by HTTPS, from a port below 1024"
    )]
    RootOnly,
    /// The claim of a diskless machine is from before a restore.
    #[error("{0}")]
    ClaimInDoubt(String),
    /// The install of the machine is open, but must not go on.
    #[error("this install cannot go on: {0}")]
    InstallStopped(String),
    /// The host key of a diskless machine could not be stored.
    #[error(
        "the first diskless boot of a machine needs a quorum, which stores its SSH host key; try again"
    )]
    NoHostKey,
    /// A secret was asked for from an address that the machine does not hold.
    #[error(
        "{0} is not an address of this machine; ask from one that is leased to it or reserved for it"
    )]
    Stranger(IpAddr),
    /// A template could not be rendered.
    #[error("the template cannot be rendered: {0}")]
    Render(template::Problem),
    /// The bytes are on other nodes, and none of them sent any.
    #[error("no node that has this file can be reached")]
    Peers,
    /// The digests of a file's pieces are still being computed, or the file is still being copied.
    #[error(
        "this node does not have the digests of the pieces yet; try again, or ask another node"
    )]
    PiecesPending,
    /// The file on this node does not have its digest.
    #[error("this node's copy of the file is damaged; ask another node")]
    Damaged,
    /// Rendering was cut off.
    #[error("this cannot be rendered right now; try again")]
    Interrupted,
    /// The disk failed.
    #[error("the node cannot read this file; its log says why")]
    Disk(#[source] io::Error),
}

/// The tree of everything that clients can fetch. Clones share it.
#[derive(Clone)]
pub struct Tree {
    cluster: Cluster,
    loader_dir: Arc<Path>,
    recorder: Recorder,
    isos: Isos,
    tags: file_tags::FileTags,
    iso_template: virtual_media::TemplateCache,
    trials: PassedTrials,
    piece_lists: PieceLists,
    chains: Chains,
}

impl Tree {
    /// The tree as this node serves it.
    pub fn new(cluster: Cluster, loader_dir: &Path, recorder: Recorder) -> Self {
        Self {
            cluster,
            loader_dir: loader_dir.into(),
            recorder,
            isos: Isos::default(),
            tags: file_tags::FileTags::default(),
            iso_template: Arc::default(),
            trials: PassedTrials::default(),
            piece_lists: PieceLists::default(),
            chains: Chains::default(),
        }
    }

    /// The same tree with the tables of ISOs that other services use too.
    #[must_use]
    pub fn sharing(self, isos: &Isos) -> Self {
        let isos = isos.clone();
        Self { isos, ..self }
    }

    /// The recorder of boot steps.
    pub fn recorder(&self) -> &Recorder {
        &self.recorder
    }

    /// The node that serves it.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    pub(super) fn chains(&self) -> &Chains {
        &self.chains
    }

    /// The digests of the pieces of an artifact, or of a file of a medium.
    pub(super) async fn pieces(
        &self,
        target: &BootPathTarget,
        client: Requester,
    ) -> Result<Content, Problem> {
        match target {
            BootPathTarget::Artifact { .. } | BootPathTarget::Medium { .. } => {
                self.piece_lists.of(self.find(target, client).await?).await
            }
            _ => Err(Problem::NotFound(
                "only artifacts and media have pieces".to_owned(),
            )),
        }
    }

    /// The content at `target` for `client`. Reports cannot be read.
    pub async fn find(
        &self,
        target: &BootPathTarget,
        client: Requester,
    ) -> Result<Content, Problem> {
        match self.known(target, client).await {
            Err(problem)
                if matches!(
                    target,
                    BootPathTarget::Medium { .. } | BootPathTarget::Media { .. }
                ) =>
            {
                Box::pin(self.not_in_media(target, client, problem)).await
            }
            found => found,
        }
    }

    /// The content at `target`, with the fact to record when it is sent.
    async fn known(&self, target: &BootPathTarget, client: Requester) -> Result<Content, Problem> {
        let content = self.content(target, client).await?;
        let fact = self.fact(target, client);
        if let BootPathTarget::File { machine, .. } = target {
            self.recorder.confirm_address6(*machine, client);
        }
        if let (BootPathTarget::Medium { name, .. }, None) = (target, &fact) {
            self.recorder.reads_medium(client, name);
        }
        Ok(Content { fact, ..content })
    }

    /// Large futures are boxed. Otherwise each request for a package would copy them.
    async fn content(
        &self,
        target: &BootPathTarget,
        client: Requester,
    ) -> Result<Content, Problem> {
        match target {
            BootPathTarget::Script { mac } => {
                Ok(Box::pin(self.script(Language::Ipxe, "", *mac, client)).await)
            }
            BootPathTarget::Autoexec { mac } => {
                Box::pin(self.hear_of_lease(client.address)).await;
                self.autoexec(*mac, client)
            }
            BootPathTarget::Config(config) => Box::pin(self.config(config, client)).await,
            BootPathTarget::Artifact { path, sha256 } => {
                Box::pin(self.artifact(path, *sha256)).await
            }
            BootPathTarget::File {
                machine,
                path,
                token,
                ..
            } => Box::pin(self.file(*machine, path, token.as_deref(), client)).await,
            BootPathTarget::Loader { name } => Box::pin(self.loader(name, client)).await,
            BootPathTarget::Medium { name, path, sha256 } => {
                self.known_in_medium(name, path, *sha256, client).await
            }
            BootPathTarget::Media { name, sha256 } => {
                self.known_in_media(name.as_deref(), *sha256, client)
            }
            BootPathTarget::VirtualMedia { machine } => {
                Box::pin(self.virtual_media(*machine)).await
            }
            BootPathTarget::Report { .. } => {
                Err(Problem::NotFound("reports cannot be read".to_owned()))
            }
        }
    }

    /// Catches up by read-index. Returns whether later reads see everything that was committed before the call.
    async fn confirm(&self, budget: Duration) -> bool {
        self.cluster.catches_up_within(budget).await
    }

    /// Catches up if an address should have a lease, and this node knows of none. A node may have acknowledged it
    /// a moment ago, and the news of that waits for the next entry.
    async fn hear_of_lease(&self, address: IpAddr) {
        let is_missing = |state: &State| {
            let IpAddr::V4(ipv4) = address.to_canonical() else {
                return false;
            };
            let subnet = state.subnet_with(&[ipv4], ipv4);
            subnet.is_some_and(|subnet| subnet.mode != SubnetMode::Proxy)
                && leased_to(state, address).is_none()
        };
        if self.cluster.read(is_missing) && self.cluster.has_quorum() {
            self.confirm(CONFIRM).await;
        }
    }

    /// Whether the machine exists, after asking the others if this node does not know it.
    pub async fn knows_machine(&self, machine: Uuid) -> Result<bool, Problem> {
        let known = || {
            let found = |state: &State| state.machine_with_uuid(machine).is_some();
            self.cluster.read(found)
        };
        if known() {
            return Ok(true);
        }
        match self.confirm(CATCH_UP).await {
            true => Ok(known()),
            false => Err(Problem::Unconfirmed),
        }
    }

    async fn artifact(&self, path: &str, pinned: Option<Sha256>) -> Result<Content, Problem> {
        if let Some(content) = self.known_artifact(path, pinned) {
            return Ok(content);
        }
        let confirmed = self.confirm(CATCH_UP).await;
        match self.known_artifact(path, pinned) {
            Some(content) => Ok(content),
            None if confirmed => Err(Problem::NotFound(match pinned {
                None => format!("there is no artifact `{path}`"),
                Some(_) => format!("there is no artifact `{path}` with this SHA-256"),
            })),
            None => Err(Problem::Unconfirmed),
        }
    }

    fn known_artifact(&self, path: &str, pinned: Option<Sha256>) -> Option<Content> {
        let recorded = |state: &State| {
            let artifact = state.artifact(path)?;
            Some((artifact.sha256, artifact.size))
        };
        let recorded = self
            .cluster
            .read(recorded)
            .filter(|(sha256, _)| pinned.is_none_or(|pinned| pinned == *sha256));
        let blobs = self.cluster.blobs();
        let (sha256, length, source) = match (recorded, pinned) {
            (Some((sha256, length)), _) => {
                // A file with another length is damaged: get it from another node.
                let source = if blobs.size(&sha256) == Some(length) {
                    ResponseSource::File(blobs.path(&sha256))
                } else {
                    ResponseSource::Peers {
                        sha256,
                        size: length,
                        offset: 0,
                    }
                };
                (sha256, length, source)
            }
            // Replaced since the script was written, but still here.
            (None, Some(sha256)) => {
                // Logs and the journal's files are blobs too, and alerts name their digests.
                let is_private = |state: &State| {
                    state.is_log(&sha256) || state.all_journal_files().any(|it| it.sha256 == sha256)
                };
                if self.cluster.read(is_private) {
                    return None;
                }
                let length = blobs.size(&sha256)?;
                // The file of a step is here before its result, and after its job.
                if !self.cluster.was_artifact(&sha256) {
                    return None;
                }
                (sha256, length, ResponseSource::File(blobs.path(&sha256)))
            }
            (None, None) => return None,
        };
        Some(Content {
            length,
            etag: sha256.to_string(),
            media: media_type(path),
            source,
            fact: None,
            provenance: None,
        })
    }
}

/// The text of a job. An error shows none of its secrets.
async fn rendered(job: template::RenderJob) -> Result<String, Problem> {
    let has_secrets = job.has_secrets();
    let text = template::on_pool(|| job.run()).await;
    text.map_err(|_| Problem::Interrupted)?
        .map_err(|problem| Problem::Render(problem.told_to_all(has_secrets)))
}

/// The MAC of the client that leases an address. In proxy mode nobody can be sure of that: leases of this cluster are
/// outdated there, and those of the other server have no known expiry.
pub(super) fn leased_to(state: &State, address: IpAddr) -> Option<Mac> {
    let address = match address.to_canonical() {
        IpAddr::V4(address) => address,
        IpAddr::V6(address) => return state.nic_at6(address),
    };
    if state.is_proxied(address) {
        return None;
    }
    let lease = &state.lease(address)?.object;
    lease.mac.filter(|_| lease.state == LeaseState::Bound)
}
