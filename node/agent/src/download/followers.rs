//! Passes the checked pieces of the image on to other machines, for as long as the download runs. It serves nothing else.

use std::io::{self, BufReader, ErrorKind, Read as _, Write as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, TcpListener, TcpStream};
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use nix::sys::sendfile::sendfile64;

use super::image::{Image, NodeUrl};
use super::store::PieceStore;
use super::{http, lock};

/// A machine has one follower, and a few while these change.
const FOLLOWERS_MAX: usize = 8;

/// How long a follower may take to send its request, or read nothing.
const FOLLOWER_PATIENCE: Duration = Duration::from_secs(10);

/// How long a machine delays its own boot for a follower that has nearly all.
const LINGER: Duration = Duration::from_secs(3);

/// The most bytes for one system call, after which the follower's position is known again.
const SENT_AT_ONCE: u64 = 1 << 20;

pub struct Followers {
    image: Arc<Image>,
    store: Arc<PieceStore>,
    /// How far each one has come.
    positions: Mutex<Vec<Arc<AtomicU64>>>,
    one_has_left: Condvar,
}

/// Opens any port, for the family of addresses by which this machine reaches the nodes.
pub fn listen(nodes: &[NodeUrl]) -> Option<TcpListener> {
    let any: IpAddr = match nodes.first()?.address.is_ipv4() {
        true => Ipv4Addr::UNSPECIFIED.into(),
        false => Ipv6Addr::UNSPECIFIED.into(),
    };
    TcpListener::bind((any, 0)).ok()
}

impl Followers {
    /// The store must keep the whole image.
    pub fn serve(listener: TcpListener, image: &Arc<Image>, store: &Arc<PieceStore>) -> Arc<Self> {
        let followers = Arc::new(Self {
            image: Arc::clone(image),
            store: Arc::clone(store),
            positions: Mutex::default(),
            one_has_left: Condvar::new(),
        });
        let shared = Arc::clone(&followers);
        std::thread::spawn(move || {
            listener
                .incoming()
                .flatten()
                .for_each(|socket| shared.admit(socket))
        });
        followers
    }

    /// Waits a moment for those that lack less than a tenth. The others lose nothing if they go on with a node.
    pub fn let_finish(&self) {
        let nearly_all = self.image.size - self.image.size / 10;
        let is_needed = |all: &mut Vec<Arc<AtomicU64>>| {
            all.iter()
                .any(|it| it.load(Ordering::Relaxed) >= nearly_all)
        };
        drop(
            self.one_has_left
                .wait_timeout_while(lock(&self.positions), LINGER, is_needed),
        );
    }

    fn admit(self: &Arc<Self>, socket: TcpStream) {
        let (followers, position) = (Arc::clone(self), Arc::<AtomicU64>::default());
        let mut positions = lock(&self.positions);
        if positions.len() >= FOLLOWERS_MAX {
            return;
        }
        positions.push(Arc::clone(&position));
        std::thread::spawn(move || {
            // The follower reports what went wrong, and goes on with a node.
            let _ = followers.answer(socket, &position);
            lock(&followers.positions).retain(|it| !Arc::ptr_eq(it, &position));
            followers.one_has_left.notify_all();
        });
    }

    fn answer(&self, mut socket: TcpStream, position: &AtomicU64) -> io::Result<()> {
        socket.set_read_timeout(Some(FOLLOWER_PATIENCE))?;
        socket.set_write_timeout(Some(FOLLOWER_PATIENCE))?;
        socket.set_nodelay(true)?;
        let Some(Range { mut start, end }) =
            self.wanted(&http::read_head(BufReader::new(&socket))?)
        else {
            return socket.write_all(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
        };
        let (length, last, size) = (end - start, end - 1, self.image.size);
        let head = format!(
            "HTTP/1.1 206 Partial Content\r\nContent-Length: {length}\r\nContent-Range: bytes {start}-{last}/{size}\r\n\r\n"
        );
        socket.write_all(head.as_bytes())?;
        while start < end {
            position.store(start, Ordering::Relaxed);
            let there = self.store.wait_for(start).map_err(io::Error::other)?;
            let length = (there.min(end) - start).min(SENT_AT_ONCE) as usize;
            match sendfile64(
                &socket,
                self.store.file(),
                Some(&mut (start as i64)),
                length,
            )? {
                0 => return Err(ErrorKind::UnexpectedEof.into()),
                sent => start += sent as u64,
            }
        }
        // The kernel may still hold the last bytes, and this machine may soon take its network down.
        position.store(end, Ordering::Relaxed);
        socket.read(&mut [0]).map(drop)
    }

    fn wanted(&self, head: &[u8]) -> Option<Range<u64>> {
        let mut headers = [httparse::EMPTY_HEADER; 16];
        let mut request = httparse::Request::new(&mut headers);
        request.parse(head).ok()?;
        let range = http::header(request.headers, "range")?;
        let (first, last) = range.strip_prefix("bytes=")?.split_once('-')?;
        let range = first.parse().ok()?..last.parse::<u64>().ok()?.checked_add(1)?;
        let is_image =
            request.method == Some("GET") && request.path == Some(&self.image.pinned_path());
        (is_image && !range.is_empty() && range.end <= self.image.size).then_some(range)
    }
}
