//! Plain HTTP/1.1 on a connection that stays open, and that another thread can interrupt.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// The longest head of a request or an answer, in bytes.
const HEAD_MAX: u64 = 16 << 10;

pub struct HttpConnection {
    address: SocketAddr,
    reader: BufReader<TcpStream>,
}

/// The head of an answer.
pub struct AnswerHead {
    pub status: u16,
    pub length: u64,
    pub etag: String,
}

impl HttpConnection {
    /// `patience` is how long the other side may send nothing.
    pub fn open(address: SocketAddr, patience: Duration) -> io::Result<Self> {
        let reader = BufReader::new(crate::nodes::connect(address, patience)?);
        Ok(Self { address, reader })
    }

    pub fn socket(&self) -> &TcpStream {
        self.reader.get_ref()
    }

    /// `line` is the method and the path. Each of the `headers` ends with CRLF.
    pub fn ask(&mut self, line: &str, headers: &str, body: &[u8]) -> io::Result<AnswerHead> {
        let (host, length) = (self.address, body.len());
        let head =
            format!("{line} HTTP/1.1\r\nHost: {host}\r\n{headers}Content-Length: {length}\r\n\r\n");
        self.socket().write_all(&[head.as_bytes(), body].concat())?;

        let head = read_head(&mut self.reader)?;
        let mut headers = [httparse::EMPTY_HEADER; 64];
        let mut answer = httparse::Response::new(&mut headers);
        answer.parse(&head).map_err(io::Error::other)?;
        let text = |name| header(answer.headers, name).unwrap_or_default();
        Ok(AnswerHead {
            status: answer.code.unwrap_or_default(),
            length: text("content-length").parse().unwrap_or_default(),
            etag: text("etag").trim_matches('"').to_owned(),
        })
    }

    pub fn body(&mut self, head: &AnswerHead) -> io::Result<Vec<u8>> {
        let mut body = Vec::new();
        match self.take(head.length).read_to_end(&mut body)? as u64 == head.length {
            true => Ok(body),
            false => Err(ErrorKind::UnexpectedEof.into()),
        }
    }
}

impl Read for HttpConnection {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reader.read(buffer)
    }
}

/// Reads up to the empty line.
pub fn read_head(reader: impl BufRead) -> io::Result<Vec<u8>> {
    let (mut reader, mut head) = (reader.take(HEAD_MAX), Vec::new());
    while !head.ends_with(b"\r\n\r\n") {
        if reader.read_until(b'\n', &mut head)? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(head)
}

pub fn header<'a>(headers: &[httparse::Header<'a>], name: &str) -> Option<&'a str> {
    let header = headers
        .iter()
        .find(|it| it.name.eq_ignore_ascii_case(name))?;
    std::str::from_utf8(header.value).ok()
}
