//! The program is asked what the last release was asked, and its answers have everything that those had.
//!
//! `VERSION/calls.txt` has the calls that came with a version, and `answers.jsonl` beside it has the answers of the last release.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead as _, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};

use super::answer::{for_programs, lacks, parsed, steady};
use super::{is_recorded_now, kept, last_release, openapi, read, releases, serve, three_runs};
use crate::process::workstation::until;
use crate::process::{NodeProcess, muster, said, started};

/// A node of one, and what its callers remember.
struct CalledSite {
    /// Where commands run.
    home: PathBuf,
    dir: PathBuf,
    boot: String,
    /// What stands for `{NAME}`.
    names: BTreeMap<String, String>,
    _node: NodeProcess,
}

impl CalledSite {
    fn new(dir: &Path) -> Self {
        let data = dir.join("n1");
        let mut command = serve(&data);
        let boot = argument(&command, "--boot-port");
        let api = format!("https://127.0.0.1:{}", argument(&command, "--api-port"));
        let node = started(command.arg("--found"), &data);
        let mut names = BTreeMap::from([("endpoint".to_owned(), api)]);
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
            names.insert(name.to_owned(), path.display().to_string());
        }
        Self {
            home: dir.to_owned(),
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
            ("api", "GET /metrics") => self.metrics(),
            ("api", request) => exchange(self.socket(), request),
            ("outline", path) => {
                openapi::outline(&exchange(self.socket(), &format!("GET {path}"))["body"])
            }
            ("follow", request) => self.follow(request),
            ("boot", request) => exchange(TcpStream::connect(&self.boot).unwrap(), request),
            ("agent", request) => self.agent(request),
            _ => panic!("{call}"),
        }
    }

    /// The answer to a call, or to the last of those that stand for it.
    fn ask_adapted(&self, call: &str, adapted: &[(&str, &[&str])]) -> Value {
        let Some((_, calls)) = adapted.iter().find(|(former, _)| *former == call) else {
            return self.ask(call);
        };
        calls.iter().fold(Value::Null, |_, call| self.ask(call))
    }

    fn socket(&self) -> UnixStream {
        UnixStream::connect(self.dir.join("muster.sock")).unwrap()
    }

    /// A founder has the metric of its certificate only ten seconds after its start. A fast host asks sooner.
    fn metrics(&self) -> Value {
        const LATE: &str = "muster_raft_certificate_expiry_timestamp_seconds";
        let ask = || exchange(self.socket(), "GET /metrics");
        until(LATE, || ask()["body"].get(LATE).is_some());
        ask()
    }

    /// `COUNT PATH`: the first events of a stream, each with its name.
    fn follow(&self, request: &str) -> Value {
        let (count, path) = request.split_once(' ').unwrap();
        let mut socket = self.socket();
        let patience = Some(Duration::from_secs(60));
        socket.set_read_timeout(patience).unwrap();
        write!(socket, "GET {path} HTTP/1.0\r\nHost: muster\r\n\r\n").unwrap();
        let mut event = json!({});
        let lines = BufReader::new(socket).lines().map(Result::unwrap);
        let events = lines.filter_map(|line| {
            match line.split_once(": ") {
                Some((name @ ("event" | "id" | "data"), value)) => event[name] = parsed(value),
                None if event.get("data").is_some() => return Some(event.take()),
                _ => {}
            }
            None
        });
        let events: Value = events.take(count.parse().unwrap()).collect();
        json!({"body": events})
    }

    /// `PATH [HEADER: VALUE] BODY`: what an agent posts to the TLS port.
    fn agent(&self, request: &str) -> Value {
        let (path, mut body) = request.split_once(' ').unwrap();
        let mut curl = Command::new("curl");
        curl.args(["-sS", "--http1.1", "--noproxy", "*", "-w", "%{http_code}"]);
        curl.arg("--cacert").arg(self.dir.join("ca.pem"));
        if let Some((header, rest)) = body.strip_prefix('[').and_then(|it| it.split_once("] ")) {
            curl.args(["-H", header]);
            body = rest;
        }
        curl.arg(format!("{}{path}", self.names["endpoint"]));
        let output = curl.args(["-d", body]).output().unwrap();
        assert!(output.status.success(), "{request}: {}", said(&output));
        let answer = String::from_utf8(output.stdout).unwrap();
        let (text, code) = answer.split_at(answer.len() - 3);
        let body: Value = serde_json::from_str(text).unwrap_or_else(|_| json!({"text": text}));
        json!({"code": code, "body": body})
    }

    fn shell(&self, script: &str) {
        let mut shell = Command::new("sh");
        let output = shell.args(["-ec", script]).current_dir(&self.home).output();
        let output = output.unwrap();
        assert!(output.status.success(), "{script}: {}", said(&output));
    }

    fn run(&self, arguments: &str) -> Value {
        let mut command = muster();
        command.current_dir(&self.home).env("HOME", &self.home);
        command.env_remove("XDG_CONFIG_HOME");
        if !arguments.starts_with("-o") {
            command.args(["-o", "json"]);
        }
        if !arguments.contains("--context") {
            command.arg("--data-dir").arg(&self.dir);
        }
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
pub fn argument(command: &Command, flag: &str) -> String {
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
    if body.starts_with(['{', '[']) && !head.contains("Content-Type") {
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

/// The calls of scripts that were unsafe, each with the calls that follow the steps of the changelog.
const ADAPTED: [(&str, &[&str]); 6] = [
    (
        r#"api POST /api/v1/pools {"name": "lab", "release_workflow": "clean"}"#,
        &[
            r#"api POST /api/v1/pools {"name": "lab", "release_workflow": "clean", "allow_unerased_disks": true}"#,
        ],
    ),
    (
        r#"api POST /api/v1/pools {"name": "lab", "release_workflow": "clean", "claim_params": ["color"], "claim_ttl_secs": 86400}"#,
        &[
            r#"api POST /api/v1/pools {"name": "lab", "release_workflow": "clean", "claim_params": ["color"], "claim_ttl_secs": 86400, "allow_unerased_disks": true}"#,
        ],
    ),
    (
        r#"api POST /api/v1/pools {"name": "ready", "release_workflow": "clean", "claim_workflow": "clean", "selector": "pool=ready"}"#,
        &[
            r#"api POST /api/v1/pools {"name": "ready", "release_workflow": "clean", "claim_workflow": "clean", "selector": "pool=ready", "allow_unerased_disks": true}"#,
        ],
    ),
    (
        "muster machines offer m2 --pool spare --yes",
        &[
            r#"api POST /api/v1/pools {"name": "spare", "allow_unerased_disks": true}"#,
            "muster machines offer m2 --pool spare --yes",
        ],
    ),
    (
        "muster machines transfer --holder ci --to admin --yes",
        &["muster machines transfer --holder ci --to admin --yes --override-in-use m2"],
    ),
    (
        "muster machines install s2 --bootenv debian --override-in-use s2 --dry-run",
        &["muster machines install s2 --bootenv debian --override-in-use s2 --dry-run --reinstall"],
    ),
];

/// The calls of 0.5.0 whose warnings were false alarms: a task of the workflow keeps the output `made`, although no script
/// names it, and the param `color` is declared.
const UNWARNED: [&str; 2] = [
    r#"api POST /api/v1/dry-run/jobs {"run": "upgrade", "machines": ["w1"]}"#,
    "muster run upgrade w1 --param-file color={file}",
];

/// Every call with its answer. Of an adapted call, that is the last answer.
fn conversation<'a>(calls: &'a str, adapted: &[(&str, &[&str])]) -> Vec<(&'a str, Value)> {
    let scratch = tempfile::tempdir().unwrap();
    let mut site = CalledSite::new(scratch.path());
    let mut told = Vec::new();
    let mut last = String::new();
    let calls = calls.lines();
    for call in calls.filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some((name, after)) = call.strip_prefix("take ").and_then(|it| it.split_once(' ')) {
            let value = last.split_once(after).map(|(_, rest)| rest);
            let value = value.unwrap_or_else(|| panic!("{call}: {last}"));
            let value = value.split([' ', '"', '\\', ',', '}']).next().unwrap();
            site.names.insert(name.to_owned(), value.to_owned());
        } else if let Some(script) = call.strip_prefix("shell ") {
            site.shell(script);
        } else if let Some(call) = call.strip_prefix("unchecked ") {
            site.ask_adapted(call, adapted);
        } else if let Some(call) = call.strip_prefix("until ") {
            until(call, || site.ask(call)["body"]["items"].get(0).is_some());
        } else {
            let mut answer = site.ask_adapted(call, adapted);
            last = answer.to_string();
            site.names
                .insert("last".to_owned(), answer["body"].to_string());
            for_programs(&mut answer);
            told.push((call, answer));
        }
    }
    told
}

fn record(calls: &str, path: &Path) {
    let runs = three_runs(|| conversation(calls, &[]));
    let lines = runs[0].iter().enumerate().map(|(number, (call, _))| {
        let mut answer = steady(runs.iter().map(|run| &run[number].1), last_release());
        if answer["body"].get("openapi").is_some() {
            // The whole document has a megabyte. Its outline is recorded instead.
            answer["body"] = json!({});
        }
        format!("{}\n", json!([call, answer]))
    });
    fs::write(path, lines.collect::<String>()).unwrap();
}

#[test]
#[ignore = "slow"]
fn everything_that_the_last_release_answered_is_answered() {
    let mut gone = Vec::new();
    for version in releases("0.2.0") {
        let (calls, path) = (
            read(&kept(version, "calls.txt")),
            kept(version, "answers.jsonl"),
        );
        if is_recorded_now(last_release()) {
            record(&calls, &path);
        }
        let recorded: Vec<(String, Value)> = read(&path)
            .lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .collect();
        let answers = conversation(&calls, &ADAPTED);
        let is_whole = (recorded.iter().map(|it| &it.0)).eq(answers.iter().map(|it| it.0));
        assert!(
            is_whole,
            "the calls of {version} changed; record them again"
        );
        for ((call, before), (_, now)) in recorded.iter().zip(&answers) {
            // Each version has an oldest schema of its own.
            let lacking = lacks(before, now).filter(|what| !what.contains(".min_schema was "));
            // A new BMC password needs no warning about backups any more.
            let is_rotation = call.contains("bmc/password {}") || call.contains("rotate-password");
            let is_warning = |what: &String| what.contains(".hurts") || what.contains(".warnings");
            let lacking = lacking.filter(|what| !(is_rotation && is_warning(what)));
            let is_unwarned = version == "0.5.0" && UNWARNED.contains(&call.as_str());
            let lacking = lacking.filter(|what| !(is_unwarned && what == ".body.warnings is gone"));
            gone.extend(lacking.map(|what| format!("{version}: {call}\n    {what}")));
        }
    }
    assert!(
        gone.is_empty(),
        "the last release offered more:\n{}",
        gone.join("\n")
    );
}
