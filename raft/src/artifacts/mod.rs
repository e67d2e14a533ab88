//! The bytes of artifacts: a quorum has them before an upload is confirmed, the other nodes fetch them
//! by themselves, and a node that lacks one streams it from those that have it. The files of the journal
//! travel in the same way.

mod fetch;
pub(crate) mod former;
pub(crate) mod holdings;
pub(crate) mod keep;
mod last_copies;
mod missing;
mod pull;
pub(crate) mod redundancy;
mod uploads;
mod writer;

pub use fetch::{fetch, fetch_journal_file, read};
pub use holdings::Placement;
pub use keep::{Keep, Kept};
pub use last_copies::{LastCopies, LastCopy};
pub use pull::Arriving;
pub use redundancy::FileKind;
pub use uploads::{UPLOAD_KEPT, Upload, UploadNote, Uploads};
pub use writer::ArtifactWriter;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use muster_storage::NodeId;
use muster_storage::blobs::Blobs;
use muster_storage::model::Sha256;

use crate::ClusterError;
use crate::node::LocalNode;
use crate::wire::proto;
use former::Former;
use holdings::Holdings;
use pull::Pulls;
use redundancy::Redundancy;

/// The artifacts on this node, and what it knows about other nodes' artifacts.
pub struct Artifacts {
    node: Arc<LocalNode>,
    /// Their bytes on this node.
    pub blobs: Blobs,
    /// Which files are needed although the state does not name them.
    pub keep: Keep,
    /// What is being uploaded to this node.
    pub uploads: Uploads,
    pulls: Pulls,
    holdings: Holdings,
    former: Former,
}

impl Artifacts {
    /// Those whose bytes are in `blobs`.
    pub fn new(node: &Arc<LocalNode>, blobs: Blobs, uploads: Uploads) -> Arc<Self> {
        let former = Former::open(&node.options.data_dir, || {
            node.memory
                .read(|state| former::not_private(state, &blobs.held()))
        });
        Arc::new(Self {
            node: Arc::clone(node),
            blobs,
            keep: Keep::default(),
            uploads,
            pulls: Pulls::default(),
            holdings: Holdings::default(),
            former,
        })
    }

    /// Keeps up with the artifacts of the cluster. Runs as long as the node.
    pub async fn keep_up(self: Arc<Self>) {
        tokio::join!(missing::pull(Arc::clone(&self)), holdings::learn(self));
    }

    /// Whether a blob is known to have been an artifact.
    pub fn has_had(&self, sha: &Sha256) -> bool {
        self.node.memory.read(|state| self.former.has(state, sha))
    }

    /// Begins an artifact of `size` octets on this node, or of more.
    pub fn writer(&self, size: u64) -> io::Result<ArtifactWriter> {
        ArtifactWriter::begin(&self.blobs, &self.node.options.data_dir, size)
    }

    /// Refuses an artifact before its upload, if the live nodes could keep only a single copy.
    pub fn check_copies(&self, kind: FileKind) -> Result<(), ClusterError> {
        let redundancy = Redundancy::new(&self.node, kind);
        let mut live = BTreeSet::from_iter(fetch::sources(&self.node, None));
        live.insert(self.node.id.0);
        // Without a quorum, accepting a single copy would not help.
        match redundancy.has_quorum(&live) {
            true => redundancy.check_single_copy(&live),
            false => Ok(()),
        }
    }

    /// Asks all live peers that store such a file to hold it. Resolves once enough of them do, this node
    /// among them. The others go on.
    pub async fn spread(
        &self,
        sha: Sha256,
        size: u64,
        kind: FileKind,
    ) -> Result<Vec<NodeId>, ClusterError> {
        if self.blobs.size(&sha) != Some(size) {
            return Err(ClusterError::NoSuchArtifact(sha.to_string()));
        }
        let redundancy = Redundancy::new(&self.node, kind);
        let (sender, mut holders) = tokio::sync::mpsc::unbounded_channel();
        let peers = fetch::sources(&self.node, None).into_iter();
        for peer in peers.filter(|peer| redundancy.stores(*peer)) {
            let (node, sender) = (Arc::clone(&self.node), sender.clone());
            self.node.spawn(async move {
                let Ok(mut link) = node.links.to(peer) else {
                    return;
                };
                let call = link.bulk.hold(proto::HoldRequest {
                    sha256: sha.0.to_vec().into(),
                    size,
                });
                if let Ok(reply) = call.await {
                    let _ = sender.send((peer, reply.into_inner()));
                }
            });
        }
        drop(sender);
        let mut held: BTreeSet<u64> = BTreeSet::from([self.node.id.0]);
        let mut full = false;
        while !redundancy.is_met(&held) {
            match holders.recv().await {
                Some((peer, proto::HoldReply { held: true, .. })) => {
                    held.insert(peer);
                    if kind != FileKind::Record {
                        self.holdings.confirmed(peer, sha);
                    }
                }
                Some((_, reply)) => full |= reply.full,
                None if redundancy.has_quorum(&held) => {
                    redundancy.check_single_copy(&held)?;
                    break;
                }
                None if full => return Err(ClusterError::NoRoom),
                None => {
                    return Err(ClusterError::Refused(
                        "fewer than a quorum of nodes could store the artifact; see `muster cluster \
                         status`"
                            .into(),
                    ));
                }
            }
        }
        Ok(held.into_iter().map(NodeId).collect())
    }
}
