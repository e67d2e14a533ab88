//! What 0.2.0 offered, this program offers too: it is asked the same, and its answers have everything that
//! those of 0.2.0 had. Texts for people may change, and anything may be added.
//!
//! `0.2.0.json` is what 0.2.0 answered. To record it anew, with more calls, run the test with `PROGRAM` set to
//! the binary of 0.2.0 and `RECORD` to the path of the file.

mod answer;
mod commands;
mod openapi;
mod package;
mod stored;

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::process::{Node, muster, serve, started};
use answer::{lacks, merged, parsed};

const CALLS: &str = include_str!("calls.txt");

/// A node of one, and what its callers remember.
struct Site {
    dir: PathBuf,
    boot: String,
    /// What stands for `{NAME}`.
    names: BTreeMap<&'static str, String>,
    _node: Node,
}

impl Site {
    fn new(dir: &Path) -> Self {
        let data = dir.join("n1");
        let mut command = serve(&data);
        let boot = argument(&command, "--boot-port");
        let node = started(command.arg("--found"), &data);
        let mut names = BTreeMap::new();
        let again = "kind: profile\nname: rack\n";
        for (name, contents) in [
            ("file", "octets"),
            ("site", include_str!("site.yaml")),
            ("patch", "labels: {a: b}\n"),
            ("again", again.trim_start_matches("kind: profile\n")),
            ("passphrase", "correct horse\n"),
            ("backup", ""),
            ("bundle", ""),
        ] {
            let path = dir.join(name);
            if !contents.is_empty() {
                fs::write(&path, contents).unwrap();
            }
            names.insert(name, path.display().to_string());
        }
        Self {
            dir: data,
            boot: format!("127.0.0.1:{boot}"),
            names,
            _node: node,
        }
    }

    fn ask(&self, call: &str) -> Value {
        let mut call = call.to_owned();
        for (name, value) in &self.names {
            call = call.replace(&format!("{{{name}}}"), value);
        }
        match call.split_once(' ').unwrap() {
            ("muster", arguments) => self.run(arguments),
            ("api", request) => {
                let socket = UnixStream::connect(self.dir.join("muster.sock")).unwrap();
                exchange(socket, request)
            }
            ("boot", request) => exchange(TcpStream::connect(&self.boot).unwrap(), request),
            _ => panic!("{call}"),
        }
    }

    fn run(&self, arguments: &str) -> Value {
        let mut command = muster();
        if !arguments.starts_with("-o") {
            command.args(["-o", "json"]);
        }
        command.arg("--data-dir").arg(&self.dir);
        let output = command.args(arguments.split(' ')).output().unwrap();
        let said = String::from_utf8(output.stdout).unwrap();
        let body = match arguments.starts_with("-o table") {
            true => Value::Null,
            false => parsed(&said),
        };
        json!({"code": output.status.code(), "body": body})
    }
}

/// The value of a flag.
fn argument(command: &std::process::Command, flag: &str) -> String {
    let mut arguments = command
        .get_args()
        .map(|argument| argument.to_str().unwrap());
    arguments.find(|argument| *argument == flag).unwrap();
    arguments.next().unwrap().to_owned()
}

/// `METHOD PATH [HEADER: VALUE]… BODY`; a body `text` of a GET says that the answer is one for people.
pub fn exchange(mut stream: impl Read + Write, request: &str) -> Value {
    let (method, rest) = request.split_once(' ').unwrap();
    let (path, mut rest) = rest.split_once(' ').unwrap_or((rest, ""));
    let mut head = format!("{method} {path} HTTP/1.1\r\nHost: muster\r\nConnection: close\r\n");
    while let Some((header, after)) = rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        if !header.starts_with(char::is_alphabetic) {
            break;
        }
        head += &format!("{header}\r\n");
        rest = after.trim_start();
    }
    let reads = matches!(method, "GET" | "HEAD");
    let body = if reads { "" } else { rest };
    if body.starts_with(['{', '[']) {
        head += "Content-Type: application/json\r\n";
    }
    let length = body.len();
    write!(stream, "{head}Content-Length: {length}\r\n\r\n{body}").unwrap();
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).unwrap();
    let end = answer
        .windows(4)
        .position(|four| four == b"\r\n\r\n")
        .unwrap();
    let (head, body) = answer.split_at(end);
    let (head, body) = (String::from_utf8_lossy(head), &body[4..]);
    let mut lines = head.lines();
    let status = lines.next().unwrap().split(' ').nth(1).unwrap();
    let headers: BTreeMap<String, &str> = lines
        .filter_map(|line| line.split_once(": "))
        .map(|(name, value)| (name.to_lowercase(), value))
        .filter(|(name, _)| !["date", "content-length"].contains(&name.as_str()))
        .collect();
    let whole = match headers.get("transfer-encoding") {
        Some(_) => unchunked(body),
        None => body.to_vec(),
    };
    let whole = String::from_utf8(whole).unwrap();
    let refused = status >= "400" && !whole.starts_with('{');
    let said = match refused || (reads && rest == "text") {
        true => json!({"text": whole}),
        false => parsed(&whole),
    };
    json!({"code": status, "headers": headers, "body": said})
}

/// A body without what its pieces begin and end with (RFC 9112 §7.1).
fn unchunked(mut body: &[u8]) -> Vec<u8> {
    let mut whole = Vec::new();
    while let Some(end) = body.windows(2).position(|two| two == b"\r\n") {
        let length = std::str::from_utf8(&body[..end]).unwrap();
        let length = usize::from_str_radix(length, 16).unwrap();
        let piece = &body[end + 2..];
        whole.extend_from_slice(&piece[..length]);
        body = &piece[length + 2..];
    }
    whole
}

/// Every call with its answer.
fn conversation() -> Vec<(&'static str, Value)> {
    let scratch = tempfile::tempdir().unwrap();
    let mut site = Site::new(scratch.path());
    let mut told = Vec::new();
    let mut last = String::new();
    let calls = CALLS.lines();
    for call in calls.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some((name, after)) = call.strip_prefix("take ").and_then(|it| it.split_once(' ')) {
            let value = last.split_once(after).map(|(_, rest)| rest);
            let value = value.unwrap_or_else(|| panic!("{call}: {last}"));
            let value = value.split([' ', '"', '\\']).next().unwrap();
            site.names.insert(name, value.to_owned());
        } else if let Some(call) = call.strip_prefix("unchecked ") {
            site.ask(call);
        } else {
            let mut answer = site.ask(call);
            last = answer.to_string();
            site.names.insert("last", answer["body"].to_string());
            openapi::as_in_0_2_0(&mut answer["body"]);
            answer::for_programs(&mut answer);
            told.push((call, answer));
        }
    }
    told
}

#[test]
fn everything_that_0_2_0_answered_is_answered() {
    let answers = conversation();
    if let Ok(path) = std::env::var("RECORD") {
        // What differs from run to run is nothing that anybody builds on.
        let again = conversation().into_iter();
        let both = answers.into_iter().zip(again);
        let lines =
            both.map(|((call, one), (_, other))| json!([call, merged(one, &other)]).to_string());
        fs::write(path, lines.collect::<Vec<_>>().join("\n") + "\n").unwrap();
        return;
    }
    let recorded = include_str!("0.2.0.json").lines();
    let recorded = recorded.map(|line| serde_json::from_str::<(String, Value)>(line).unwrap());
    let mut gone = Vec::new();
    for ((known, mut before), (call, answer)) in recorded.zip(&answers) {
        assert_eq!(known, *call, "record the answers of 0.2.0 anew");
        answer::for_programs(&mut before);
        gone.extend(lacks(&before, answer).map(|what| format!("{call}\n    {what}")));
    }
    assert!(gone.is_empty(), "0.2.0 offered more:\n{}", gone.join("\n"));
}
