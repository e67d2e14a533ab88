//! A mirror that is also a proxy for itself, and the keys of its publisher.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;

use super::Lab;

#[derive(Default)]
pub struct Traffic {
    /// The heads of all requests.
    pub asked: String,
    /// Each connection breaks at this offset of its file.
    pub breaks_at: Option<usize>,
    pub ignores_ranges: bool,
    /// Whether it answers 403 for what it lacks.
    pub is_bucket: bool,
}

/// Serves the folder `mirror`. The keys `publisher` and `stranger` can sign; their public parts are in `NAME.asc`.
pub struct Mirror<'a> {
    lab: &'a Lab,
    pub url: String,
    pub traffic: Arc<Mutex<Traffic>>,
}

impl<'a> Mirror<'a> {
    pub fn start(lab: &'a Lab) -> Self {
        lab.shell(
            "for name in publisher stranger; do
                gpg --batch --passphrase '' --quick-generate-key $name ed25519 sign never
                gpg --armor --export $name >$name.asc
            done",
        );
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let traffic = Arc::<Mutex<Traffic>>::default();
        let (root, shared) = (lab.path("mirror"), Arc::clone(&traffic));
        std::thread::spawn(move || {
            listener
                .incoming()
                .flatten()
                .for_each(|it| answer(&it, &root, &shared))
        });
        Self { lab, url, traffic }
    }

    /// The requests since the last call.
    pub fn asked(&self) -> String {
        std::mem::take(&mut self.traffic.lock().asked)
    }
}

impl Drop for Mirror<'_> {
    fn drop(&mut self) {
        let _ = self
            .lab
            .program("gpgconf")
            .args(["--kill", "gpg-agent"])
            .status();
    }
}

fn answer(mut stream: &TcpStream, root: &Path, traffic: &Mutex<Traffic>) {
    let lines = BufReader::new(stream).lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let Some(target) = head.first().and_then(|line| line.split(' ').nth(1)) else {
        return;
    };
    let mut traffic = traffic.lock();
    traffic.asked += &(head.join("\n") + "\n");
    let file = root.join(
        target
            .trim_start_matches("http://")
            .split_once('/')
            .unwrap()
            .1,
    );
    let range = head.iter().find_map(|it| {
        it.strip_prefix("range: bytes=")?
            .strip_suffix('-')?
            .parse()
            .ok()
    });
    let body = std::fs::read(if file.is_dir() {
        file.join("index.html")
    } else {
        file
    });
    let (status, body, from) = match (body, range.filter(|_| !traffic.ignores_ranges)) {
        (Err(_), _) if traffic.is_bucket => (403, Vec::new(), 0),
        (Err(_), _) => (404, Vec::new(), 0),
        (Ok(body), Some(from)) if from >= body.len() => (416, Vec::new(), 0),
        (Ok(body), Some(from)) => (206, body, from),
        (Ok(body), None) => (200, body, 0),
    };
    let end = traffic
        .breaks_at
        .unwrap_or(usize::MAX)
        .clamp(from, body.len());
    let head = format!(
        "HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
        body.len() - from
    );
    let _ = stream.write_all(&[head.as_bytes(), &body[from..end]].concat());
}
