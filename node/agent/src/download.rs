//! `muster-agent download`: gets an image from the nodes or from another machine, and checks each piece before any use.
//!
//! [`receive`] fills a [`PieceStore`] from the source that [`Sources`] names. The [`Reporter`] asks a node for better
//! sources. The store is read by the [`Destination`], and by the machines that [`followers`] serves.

mod disk;
mod followers;
mod http;
mod image;
mod receive;
mod reporter;
mod sources;
mod store;

use std::fs::File;
use std::io::{self, BufReader, Read, Write as _};
use std::os::fd::AsFd as _;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use procfs::Current as _;

use followers::Followers;
use image::{Image, NodeUrl};
use reporter::Reporter;
use sources::Sources;
use store::PieceStore;

/// How far a download runs ahead of its reader, in bytes, if the machine does not keep the whole image.
const READ_AHEAD: u64 = 16 << 20;

/// How many bytes are taken from the store at a time.
const BUFFER: usize = 256 << 10;

/// Where an image goes.
#[derive(Clone, Copy)]
pub enum Destination<'a> {
    /// To the standard output, as it is.
    Output,
    /// To the standard output, unpacked.
    UnpackedOutput,
    /// Into a file, as it is.
    File(&'a Path),
    /// Onto a disk, unpacked.
    Disk(&'a Path),
}

/// Why an image has not reached its destination.
#[derive(Clone, Debug, thiserror::Error)]
pub enum DownloadError {
    #[error("MUSTER_URLS must have URLs such as http://192.0.2.11:8091")]
    Urls,
    #[error("the nodes have no {0}; see `muster media list` and `muster artifacts list`")]
    Missing(String),
    #[error("no node could send {0}")]
    Unsent(String),
    #[error("the image is damaged: {0}; add it to the cluster again")]
    Damaged(String),
    #[error("the image is larger than the disk; choose a larger one")]
    TooLarge,
    #[error("cannot write the image: {0}")]
    Unwritten(Arc<io::Error>),
}

impl DownloadError {
    /// Scripts tell by this whether another attempt may succeed, which it may only with 2.
    pub fn exit_status(&self) -> u8 {
        match self {
            Self::Urls | Self::Missing(_) | Self::Unsent(_) | Self::Unwritten(_) => 2,
            Self::Damaged(_) => 3,
            Self::TooLarge => 4,
        }
    }
}

impl From<io::Error> for DownloadError {
    fn from(error: io::Error) -> Self {
        Self::Unwritten(Arc::new(error))
    }
}

/// The path of an image with the digest of its present version, so that later downloads get the same bytes.
pub fn pin(path: &str) -> Result<String, DownloadError> {
    Ok(Image::find(&nodes()?, path)?.pinned_path())
}

pub fn run(path: &str, destination: Destination<'_>) -> Result<(), DownloadError> {
    let nodes = nodes()?;
    let image = Arc::new(Image::find(&nodes, path)?);
    let digests = image.piece_digests(&nodes)?;
    let has_room = matches!(destination, Destination::File(_)) || fits_in_memory(image.size);
    let listener = followers::listen(&nodes).filter(|_| has_room && digests.is_some());
    let sources = Arc::new(Sources::new(nodes));

    // Without digests no piece of another machine could be checked.
    let token =
        Some(crate::variable("MUSTER_TOKEN")).filter(|it| !it.is_empty() && digests.is_some());
    let reporter =
        token.and_then(|token| Reporter::begin(&image, &sources, &token, listener.as_ref()));
    let listener = listener.filter(|_| reporter.as_ref().is_some_and(Reporter::may_share));
    let store = Arc::new(match destination {
        Destination::File(path) => PieceStore::in_file(path, image.size)?,
        _ if listener.is_some() => PieceStore::in_memory(image.size, image.size)?,
        _ => PieceStore::in_memory(image.size, READ_AHEAD)?,
    });

    let followers = listener.map(|listener| Followers::serve(listener, &image, &store));
    let reporting = reporter.map(|reporter| reporter.go_on(&store));
    receive::start(&image, digests, &sources, &store);
    let delivered = deliver(&image, &store, destination);
    if let Some(followers) = followers {
        followers.let_finish();
    }
    if let Some(reporting) = reporting {
        reporting.end();
    }
    // A reader of the store sees only that it has ended.
    delivered.map_err(|error| store.failure().unwrap_or(error))
}

fn nodes() -> Result<Vec<NodeUrl>, DownloadError> {
    let urls = crate::variable("MUSTER_URLS");
    let nodes: Option<_> = urls.split([',', ' ']).map(NodeUrl::parse).collect();
    nodes.ok_or(DownloadError::Urls)
}

/// The other half is for whatever unpacks the image.
fn fits_in_memory(size: u64) -> bool {
    let available = procfs::Meminfo::current()
        .ok()
        .and_then(|it| it.mem_available);
    available.is_some_and(|bytes| size <= bytes / 2)
}

fn deliver(image: &Image, store: &PieceStore, to: Destination<'_>) -> Result<(), DownloadError> {
    // `Stdout` would search all of it for the ends of lines.
    let output = || io::stdout().as_fd().try_clone_to_owned().map(File::from);
    match to {
        Destination::Output => copy(store.reader(), output()?),
        Destination::UnpackedOutput => copy(unpacked(image, store)?, output()?),
        Destination::File(_) => store.wait_until_whole(),
        Destination::Disk(disk) => disk::write(unpacked(image, store)?, disk),
    }
}

/// `io::copy` would not tell a damaged image from an output that has failed.
fn copy(mut image: impl Read, mut output: File) -> Result<(), DownloadError> {
    let mut buffer = vec![0; BUFFER];
    while let length @ 1.. = disk::fill(&mut image, &mut buffer)? {
        output.write_all(&buffer[..length])?;
    }
    Ok(())
}

/// Each of these readers ends only after the last byte of the store, and so after the last check.
fn unpacked<'a>(image: &Image, store: &'a PieceStore) -> io::Result<Box<dyn Read + Send + 'a>> {
    let packed = BufReader::with_capacity(BUFFER, store.reader());
    Ok(match image.path.rsplit_once('.') {
        Some((_, "gz")) => Box::new(flate2::bufread::MultiGzDecoder::new(packed)),
        Some((_, "zst")) => {
            let mut decoder = zstd::Decoder::with_buffer(packed)?;
            // As much as `zstd --long` can ask for.
            decoder.window_log_max(31)?;
            Box::new(decoder)
        }
        _ => Box::new(packed),
    })
}

/// A panic ends the agent, so no lock stays poisoned.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
