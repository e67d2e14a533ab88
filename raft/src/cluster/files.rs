//! The bytes of artifacts and journal files, on this node and on its peers.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures::Stream;
use muster_storage::blobs::Blobs;
use muster_storage::journal::JournalFile;
use muster_storage::model::Sha256;
use muster_storage::{NodeId, Timestamp};
use uuid::Uuid;

use super::Cluster;
use crate::ClusterError;
use crate::artifacts::{
    self, Arriving, ArtifactWriter, FileKind, Kept, LastCopies, Placement, Upload, UploadNote,
};

impl Cluster {
    /// The artifacts' bytes on this node.
    pub fn blobs(&self) -> &Blobs {
        &self.parts.artifacts.blobs
    }

    /// Begins an artifact of `size` octets on this node, or of more.
    ///
    /// # Errors
    /// Of kind `StorageFull` when the disk has no room for it; else when the disk fails.
    pub fn artifact_writer(&self, size: u64) -> io::Result<ArtifactWriter> {
        self.parts.artifacts.writer(size)
    }

    /// Has a file of the journal or of a job that is complete on this node copied to the others. Resolves with its
    /// holders once they are a quorum.
    ///
    /// # Errors
    /// [`ClusterError::NoRoom`] when the disks of too many nodes are too full for it; refused when fewer than
    /// a quorum can hold it for other reasons.
    pub async fn spread(&self, sha: Sha256, size: u64) -> Result<Vec<NodeId>, ClusterError> {
        let artifacts = &self.parts.artifacts;
        artifacts.spread(sha, size, FileKind::Record).await
    }

    /// As [`Cluster::spread`], for an artifact. It skips witnesses, and waits for a second node and a second room.
    ///
    /// # Errors
    /// Also [`ClusterError::SingleCopy`], unless that is accepted.
    pub async fn spread_artifact(
        &self,
        sha: Sha256,
        size: u64,
        accepts_single_copy: bool,
    ) -> Result<Vec<NodeId>, ClusterError> {
        let kind = FileKind::Artifact {
            accepts_single_copy,
        };
        self.parts.artifacts.spread(sha, size, kind).await
    }

    /// Refuses an upload before its bytes are sent, if it is known that [`Cluster::spread_artifact`] would.
    pub fn check_copies(&self, accepts_single_copy: bool) -> Result<(), ClusterError> {
        let kind = FileKind::Artifact {
            accepts_single_copy,
        };
        self.parts.artifacts.check_copies(kind)
    }

    /// Which server holds which artifact, as far as this node knows.
    pub fn placement(&self) -> Placement {
        self.parts.artifacts.placement(|member| !member.witness)
    }

    /// The same for the files of the journal, which witnesses hold too.
    pub fn journal_placement(&self) -> Placement {
        self.parts.artifacts.placement(|_| true)
    }

    /// Whether a blob is known to have been an artifact. No other blob is public.
    pub fn was_artifact(&self, sha: &Sha256) -> bool {
        self.parts.artifacts.has_had(sha)
    }

    /// Whether a node is known to hold the bytes of an artifact.
    pub fn holds(&self, node: NodeId, sha256: &Sha256) -> bool {
        self.parts.artifacts.holds(node, sha256)
    }

    /// Whether a live peer is known to hold the bytes of an artifact.
    pub fn is_on_live_peer(&self, sha256: &Sha256) -> bool {
        self.parts.artifacts.is_on_live_peer(sha256)
    }

    /// The artifacts and journal files that no live node would have without this member.
    pub async fn last_copies(&self, member: NodeId) -> LastCopies {
        self.parts.artifacts.last_copies(member).await
    }

    /// An artifact of `size` octets that this node lacks, as it arrives from peers. All who ask for it at
    /// the same time share one pull.
    pub fn arriving_blob(&self, sha: Sha256, size: u64) -> io::Result<Arriving> {
        self.parts.artifacts.arriving(sha, size, None)
    }

    /// Streams a part of an artifact that this node lacks from peers that have it.
    pub async fn fetch_blob(
        &self,
        sha: Sha256,
        range: std::ops::Range<u64>,
    ) -> Result<impl Stream<Item = io::Result<Bytes>> + Send + 'static, ClusterError> {
        artifacts::fetch(&self.parts.node, sha, range).await
    }

    /// The checked bytes of a file of the journal, from a peer. None if no other member has them.
    pub async fn fetch_journal_file(
        &self,
        file: &JournalFile,
    ) -> Result<Option<Vec<u8>>, ClusterError> {
        artifacts::fetch_journal_file(&self.parts.node, file).await
    }

    /// Keeps an artifact's bytes on this node although nothing names them, for as long as what is
    /// returned lives.
    pub fn keep_blob(&self, sha: Sha256) -> Kept {
        self.parts.artifacts.keep.keep(sha)
    }

    /// Whether an artifact's bytes are needed on this node although nothing names them.
    pub fn keeps_blob(&self, sha: &Sha256) -> bool {
        self.parts.artifacts.keep.has(sha)
    }

    /// Removes damaged files that were put aside longer ago than `age`. Blocks.
    pub fn clear_aside_blobs(&self, age: Duration) -> io::Result<()> {
        let age = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        let before = Timestamp(self.wall().0.saturating_sub(age));
        self.blobs().clear_aside(before)
    }

    /// Begins an upload that may come in parts. Blocks.
    ///
    /// # Errors
    /// Of kind `StorageFull` when the disk has no room for it; `ResourceBusy` when there are too
    /// many; else when the disk fails.
    pub fn begin_upload(&self, note: UploadNote) -> io::Result<Uuid> {
        self.parts.artifacts.uploads.begin(note, self.wall())
    }

    /// The longest upload of this kind that nobody is writing, and how many bytes it has.
    pub fn interrupted_upload(&self, fits: impl Fn(&UploadNote) -> bool) -> Option<(Uuid, u64)> {
        self.parts.artifacts.uploads.interrupted(fits)
    }

    /// The path of an unfinished upload; absent when there is no such upload.
    pub fn upload_path(&self, id: Uuid) -> Option<String> {
        self.parts.artifacts.uploads.path(id)
    }

    /// Takes over an upload of this actor from its present writer; absent when there is no such upload.
    pub async fn take_upload(&self, id: Uuid, actor: &str) -> Option<Upload> {
        self.parts.artifacts.uploads.take(id, actor).await
    }

    /// Removes an unfinished upload and its bytes. Blocks.
    pub fn remove_upload(&self, id: Uuid) -> io::Result<()> {
        self.parts.artifacts.uploads.remove(id)
    }

    /// Removes unfinished uploads that nobody has continued for a long time. Blocks.
    pub fn clear_uploads(&self) {
        self.parts.artifacts.uploads.clear(self.wall());
    }

    /// This node's wall clock, by which its file system counts.
    fn wall(&self) -> Timestamp {
        Timestamp(self.parts.node.memory.clock().wall())
    }
}
