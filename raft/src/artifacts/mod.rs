//! The bytes of artifacts: a quorum has them before an upload is confirmed, the other nodes fetch them
//! by themselves, and a node that lacks one streams it from those that have it. The files of the journal
//! travel in the same way.

mod fetch;
mod former;
mod holdings;
mod keep;
mod last_copies;
mod missing;
mod pull;
mod uploads;
mod writer;

pub use fetch::{fetch, fetch_journal_file, read};
pub use holdings::Placement;
pub use keep::{Keep, Kept};
pub use last_copies::{LastCopies, LastCopy};
pub use pull::Arriving;
pub use uploads::{UPLOAD_KEPT, Upload, UploadNote, Uploads};
pub use writer::ArtifactWriter;

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use muster_storage::NodeId;
use muster_storage::blobs::Blobs;
use muster_storage::model::Sha256;

use crate::Error;
use crate::node::Node;
use crate::wire::proto;
use former::Former;
use holdings::Holdings;
use pull::Pulls;

/// The artifacts on this node, and what it knows about other nodes' artifacts.
pub struct Artifacts {
    node: Arc<Node>,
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
    pub fn new(node: &Arc<Node>, blobs: Blobs, uploads: Uploads) -> Arc<Self> {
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

    /// Asks all live peers to hold the artifact. Resolves once a quorum of voters does, this node
    /// among them. The others go on.
    pub async fn spread(&self, sha: Sha256, size: u64) -> Result<Vec<NodeId>, Error> {
        if self.blobs.size(&sha) != Some(size) {
            return Err(Error::NoSuchArtifact(sha.to_string()));
        }
        let view = self.node.view();
        let (sender, mut holders) = tokio::sync::mpsc::unbounded_channel();
        for peer in fetch::sources(&self.node, None) {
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
        while !view.is_quorum(|id| held.contains(&id)) {
            match holders.recv().await {
                Some((peer, proto::HoldReply { held: true, .. })) => {
                    held.insert(peer);
                }
                Some((_, reply)) => full |= reply.full,
                None if full => return Err(Error::NoRoom),
                None => {
                    return Err(Error::Refused(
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
