//! An HTTP proxy that stands in for all servers behind it: it keeps files by their URLs, and forwards nothing.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

use anyhow::Result;
use muster_chaos::lab::{Lab, ROUTER};
use parking_lot::Mutex;

const PORT: u16 = 3128;

#[derive(Default)]
pub struct Proxy {
    pub files: Mutex<BTreeMap<String, Vec<u8>>>,
    /// The first line of each request.
    pub requests: Mutex<Vec<String>>,
}

impl Proxy {
    pub fn url() -> String {
        format!("http://{ROUTER}:{PORT}")
    }

    /// Serves on the switch until the test ends.
    pub fn start(lab: &Lab) -> Result<Arc<Self>> {
        let listener = lab.inside(|| Ok(TcpListener::bind((ROUTER, PORT))?))?;
        let proxy = Arc::new(Self::default());
        let server = Arc::clone(&proxy);
        thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let server = Arc::clone(&server);
                thread::spawn(move || server.answer(&stream));
            }
        });
        Ok(proxy)
    }

    fn answer(&self, mut stream: &TcpStream) -> Result<()> {
        let mut reader = BufReader::new(stream);
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
        let length = head
            .iter()
            .find_map(|line| line.strip_prefix("Content-Length: "));
        let mut body = vec![0; length.unwrap_or("0").parse()?];
        reader.read_exact(&mut body)?;

        let request = head.first().cloned().unwrap_or_default();
        let content = match Vec::from_iter(request.split(' '))[..] {
            ["GET", url, _] => self.files.lock().get(url).cloned(),
            ["PUT", url, _] => {
                self.files.lock().insert(url.to_owned(), body);
                Some(Vec::new())
            }
            _ => None,
        };
        self.requests.lock().push(request);
        let status = if content.is_some() {
            "200 OK"
        } else {
            "404 Not Found"
        };
        write!(stream, "HTTP/1.0 {status}\r\n\r\n")?;
        Ok(stream.write_all(&content.unwrap_or_default())?)
    }
}
