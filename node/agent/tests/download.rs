//! `muster-agent download` against made-up nodes and machines. The stories `boot::sharing` have real ones.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Output};
use std::sync::{Arc, Mutex};

use muster_agent_protocol::Sha256;
use muster_agent_protocol::download::{
    DownloadAdvice, DownloadProgress, PIECES_PREFIX, piece_bytes,
};

const MIB: usize = 1 << 20;

/// What a disk has before the install.
const OLD: u8 = 0xee;

/// A node, or a machine that passes an image on.
#[derive(Clone, Default)]
struct Server {
    image: Arc<Vec<u8>>,
    /// It flips the byte at this offset when it sends the image.
    damages: Option<usize>,
    /// It sends nothing from this offset on.
    dies_at: Option<usize>,
    /// As 0.8.0.
    lacks_pieces: bool,
    advice: DownloadAdvice,
    /// The offsets that it was asked for.
    starts: Arc<Mutex<Vec<usize>>>,
    reports: Arc<Mutex<Vec<DownloadProgress>>>,
}

impl Server {
    fn of(image: &[u8]) -> Self {
        let image = Arc::new(image.to_vec());
        Self {
            image,
            ..Self::default()
        }
    }

    fn listen(&self) -> SocketAddr {
        let (listener, server) = (TcpListener::bind("127.0.0.1:0").unwrap(), self.clone());
        let address = listener.local_addr().unwrap();
        std::thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let (server, mut reader) = (server.clone(), BufReader::new(socket));
                std::thread::spawn(move || while server.answer(&mut reader).is_some() {});
            }
        });
        address
    }

    fn answer(&self, reader: &mut BufReader<TcpStream>) -> Option<()> {
        let lines = reader.lines().map_while(Result::ok);
        let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
        let header = |name| head.iter().find_map(|line| line.strip_prefix(name));
        let mut request = vec![0; header("Content-Length: ")?.parse().ok()?];
        reader.read_exact(&mut request).ok()?;
        let mut socket = reader.get_ref();
        let mut send = |status: u16, headers: &str, length: usize, body: &[u8]| {
            write!(
                socket,
                "HTTP/1.1 {status} -\r\n{headers}content-length: {length}\r\n\r\n"
            )
            .ok()?;
            socket.write_all(body).ok()
        };
        let size = self.image.len();
        if head[0].starts_with("HEAD") {
            send(
                200,
                &format!("etag: \"{}\"\r\n", Sha256::of(&self.image)),
                size,
                &[],
            )
        } else if head[0].starts_with("POST") {
            self.reports
                .lock()
                .unwrap()
                .push(serde_json::from_slice(&request).unwrap());
            let advice = serde_json::to_vec(&self.advice).unwrap();
            send(200, "", advice.len(), &advice)
        } else if head[0].contains(PIECES_PREFIX) {
            let pieces = self.image.chunks(piece_bytes(size as u64) as usize);
            let list = Vec::from_iter(pieces.flat_map(|piece| Sha256::of(piece).0));
            send(
                if self.lacks_pieces { 404 } else { 200 },
                "",
                list.len(),
                &list,
            )
        } else {
            let (first, last) = header("Range: bytes=")?.split_once('-')?;
            let (start, end) = (first.parse().ok()?, last.parse::<usize>().ok()? + 1);
            self.starts.lock().unwrap().push(start);
            let mut image = self.image.to_vec();
            self.damages.inspect(|at| image[*at] ^= 1);
            send(
                206,
                "",
                end - start,
                image.get(start..self.dies_at.unwrap_or(end).min(end))?,
            );
            None
        }
    }
}

fn agent(nodes: &[&Server]) -> Command {
    let url = |node: &&Server| format!("http://{}/machines/m", node.listen());
    let mut command = Command::new(env!("CARGO_BIN_EXE_muster-agent"));
    let urls = Vec::from_iter(nodes.iter().map(url)).join(",");
    command
        .arg("download")
        .env("MUSTER_URLS", urls)
        .env("MUSTER_TOKEN", "t");
    command
}

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Data, zeros, data, zeros, and an end that is no whole sector. It is longer than the agent reads ahead.
fn image() -> Vec<u8> {
    let data = |length: usize| {
        (0..length)
            .map(|at| (at % 251 + at / 70_000) as u8)
            .collect::<Vec<_>>()
    };
    [
        data(MIB + 9),
        vec![0; 12 * MIB],
        data(3 * MIB),
        vec![0; 3 * MIB],
        data(777),
    ]
    .concat()
}

/// Returns how the agent has ended, and what the disk has then.
fn write_disk(nodes: &[&Server], name: &str, disk_bytes: usize) -> (Output, Vec<u8>) {
    let disk = tempfile::NamedTempFile::new().unwrap();
    fs::write(&disk, vec![OLD; disk_bytes]).unwrap();
    let output = agent(nodes)
        .args([name, "--disk"])
        .arg(disk.path())
        .output()
        .unwrap();
    (output, fs::read(disk).unwrap())
}

#[test]
fn a_disk_gets_the_image_with_its_zeros_in_every_format() {
    let image = image();
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&image).unwrap();
    let zstd = image
        .chunks(5 * MIB)
        .flat_map(|frame| zstd::encode_all(frame, 1).unwrap());
    for (name, packed) in [
        ("a.img", image.clone()),
        ("a.gz", gzip.finish().unwrap()),
        ("a.zst", zstd.collect()),
    ] {
        let (output, disk) = write_disk(&[&Server::of(&packed)], name, 24 * MIB);
        assert!(output.status.success(), "{name}: {}", said(&output));
        let rest = [vec![OLD; 23 * MIB - image.len()], vec![0; MIB]].concat();
        assert!(disk == [&image[..], &rest].concat(), "{name}");
    }
}

#[test]
fn the_next_node_goes_on_at_the_same_byte() {
    let (image, dies_at) = (image(), Some(MIB + 12_345));
    let (first, second) = (
        Server {
            dies_at,
            ..Server::of(&image)
        },
        Server::of(&image),
    );
    let output = agent(&[&first, &second]).arg("a.img").output().unwrap();
    assert!(output.stdout == image, "{}", said(&output));
    assert_eq!(*second.starts.lock().unwrap(), [MIB + 12_345]);
}

#[test]
fn a_wrong_piece_of_a_node_or_a_machine_is_fetched_again() {
    let image = image();
    let damaging = || Server {
        damages: Some(14 * MIB),
        ..Server::of(&image)
    };
    let advice = DownloadAdvice {
        shares: true,
        peer: Some(damaging().listen()),
    };
    for first in [
        damaging(),
        Server {
            advice,
            ..Server::of(&image)
        },
    ] {
        let (output, disk) = write_disk(&[&first, &Server::of(&image)], "a.img", 24 * MIB);
        assert!(
            said(&output).contains("sent a wrong piece"),
            "{}",
            said(&output)
        );
        assert!(
            output.status.success() && disk.starts_with(&image),
            "{}",
            said(&output)
        );
    }
}

#[test]
fn a_disk_does_not_boot_with_a_damaged_or_too_large_image() {
    let image = image();
    let damaging = Server {
        damages: Some(14 * MIB),
        ..Server::of(&image)
    };
    let older = Server {
        lacks_pieces: true,
        ..damaging.clone()
    };
    let cut_off = zstd::encode_all(&image[..], 1).unwrap();
    let cut_off = Server::of(&cut_off[..cut_off.len() - 1]);
    for (node, name, disk_bytes, status) in [
        (&damaging, "a.img", 24 * MIB, 3),
        (&older, "a.img", 24 * MIB, 3),
        (&cut_off, "a.zst", 24 * MIB, 3),
        (&Server::of(&image), "a.img", 19 * MIB, 4),
    ] {
        let (output, disk) = write_disk(&[node], name, disk_bytes);
        assert_eq!(output.status.code(), Some(status), "{}", said(&output));
        // It has the old first block if the damage was found before the first write.
        assert!([0, OLD].iter().any(|byte| disk[..MIB] == vec![*byte; MIB]));
        assert!(node.lacks_pieces || disk[14 * MIB] != image[14 * MIB] ^ 1);
    }
}

#[test]
fn an_image_that_cannot_be_unpacked_is_called_damaged() {
    let output = agent(&[&Server::of(b"no zstd")])
        .args(["a.zst", "--unpack"])
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(3), "{}", said(&output));
}

#[test]
fn a_node_of_the_last_release_can_send_an_image() {
    let image = image();
    let older = Server {
        lacks_pieces: true,
        ..Server::of(&image)
    };
    let output = agent(&[&older]).arg("a.img").output().unwrap();
    assert!(
        output.status.success() && output.stdout == image,
        "{}",
        said(&output)
    );
}

#[test]
fn the_node_sends_what_a_machine_cannot() {
    let image = image();
    let dying = Server {
        dies_at: Some(17 * MIB),
        ..Server::of(&image)
    }
    .listen();
    let closed = TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    for (peer, start, main_peer) in [(dying, 17 * MIB, Some(dying.ip())), (closed, 0, None)] {
        let advice = DownloadAdvice {
            shares: true,
            peer: Some(peer),
        };
        let node = Server {
            advice,
            ..Server::of(&image)
        };
        let output = agent(&[&node]).arg("a.img").output().unwrap();
        assert!(output.stdout == image, "{}", said(&output));
        assert_eq!(*node.starts.lock().unwrap(), [start]);
        let last = node.reports.lock().unwrap().pop().unwrap();
        assert_eq!(
            (last.is_last, last.received, last.main_peer),
            (true, image.len() as u64, main_peer)
        );
    }
}

#[test]
fn a_machine_passes_on_only_its_image_and_only_if_it_may() {
    let image = image();
    for shares in [true, false] {
        let advice = DownloadAdvice { shares, peer: None };
        let node = Server {
            advice,
            ..Server::of(&image)
        };
        // It runs until its output is read.
        let mut running = agent(&[&node])
            .arg("a.img")
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        running
            .stdout
            .as_mut()
            .unwrap()
            .read_exact(&mut [0])
            .unwrap();
        let port = node.reports.lock().unwrap()[0].port.unwrap();
        let get = |path: &str| {
            let mut socket = TcpStream::connect(("127.0.0.1", port)).ok()?;
            write!(socket, "GET {path} HTTP/1.1\r\nRange: bytes=5-8\r\n\r\n").ok()?;
            socket.shutdown(std::net::Shutdown::Write).ok()?;
            let mut answer = Vec::new();
            socket.read_to_end(&mut answer).ok()?;
            Some(answer.ends_with(&image[5..9]))
        };
        let own = format!("/artifacts/a.img?sha256={}", Sha256::of(&image));
        assert_eq!(get(&own), shares.then_some(true));
        assert_eq!(get("/etc/passwd"), shares.then_some(false));
        assert!(running.wait_with_output().unwrap().status.success());
    }
}
