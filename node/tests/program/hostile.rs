//! Small requests that would cost a node all of its memory, its stack or its time. It refuses each, and serves on.

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Map, Value, json};

use crate::process::{NodeProcess, Operator, said, serve, started};

/// A workbook whose `sharedStrings.xml` says `uniqueCount="99999999999999999"`, in base64.
const WORKBOOK: &str = "\
    UEsDBBQAAAAAAAAAIQC38srJbAAAAGwAAAALAAAAX3JlbHMvLnJlbHM8UmVsYXRpb25zaGlwcz48UmVsYXRpb25zaGlwIFR5cGU9Ii9yZWxhdG\
    lvbnNoaXBzL29mZmljZURvY3VtZW50IiBUYXJnZXQ9InhsL3dvcmtib29rLnhtbCIvPjwvUmVsYXRpb25zaGlwcz5QSwMEFAAAAAAAAAAhAGYc\
    RAomAAAAJgAAABQAAAB4bC9zaGFyZWRTdHJpbmdzLnhtbDxzc3QgdW5pcXVlQ291bnQ9Ijk5OTk5OTk5OTk5OTk5OTk5Ii8+UEsBAhQDFAAAAA\
    AAAAAhALfyyslsAAAAbAAAAAsAAAAAAAAAAAAAAIABAAAAAF9yZWxzLy5yZWxzUEsBAhQDFAAAAAAAAAAhAGYcRAomAAAAJgAAABQAAAAAAAAA\
    AAAAAIABlQAAAHhsL3NoYXJlZFN0cmluZ3MueG1sUEsFBgAAAAACAAIAewAAAO0AAAAAAA==";

const JSON: &str = "content-type: application/json";
const YAML: &str = "content-type: application/yaml";

/// A node that dies if it takes more than 2 GiB of memory or two minutes of processor time.
struct Capped {
    node: NodeProcess,
    dir: PathBuf,
    _home: tempfile::TempDir,
}

impl Capped {
    fn start() -> Self {
        let home = tempfile::tempdir().unwrap();
        let dir = home.path().join("n1");
        let node = started(serve(&dir).arg("--found"), &dir);
        // Only the soft limits, because the workers of the node set their own.
        let capped = Command::new("prlimit")
            .arg(format!("--pid={}", node.0.id()))
            .args(["--data=2147483648:", "--cpu=120:"])
            .status();
        assert!(capped.unwrap().success());
        Self {
            node,
            dir,
            _home: home,
        }
    }

    /// The status and the body of the answer.
    fn post(&self, path: &str, headers: &[&str], body: &[u8]) -> (u16, String) {
        let file = self.dir.with_extension("body");
        fs::write(&file, body).unwrap();
        let output = Command::new("curl")
            .args([
                "-sS",
                "--noproxy",
                "*",
                "-w",
                "\n%{http_code}",
                "--unix-socket",
            ])
            .arg(self.dir.join("muster.sock"))
            .args(headers.iter().flat_map(|header| ["-H", *header]))
            .args(["--data-binary", &format!("@{}", file.display())])
            .arg(format!("http://localhost/api/v1/{path}"))
            .output()
            .unwrap();
        assert!(output.status.success(), "{path}: {}", said(&output));
        let answer = String::from_utf8(output.stdout).unwrap();
        let (text, status) = answer.rsplit_once('\n').unwrap();
        (status.parse().unwrap(), text.to_owned())
    }

    fn takes(&self, path: &str, object: &Value) {
        let (status, text) = self.post(path, &[JSON], object.to_string().as_bytes());
        assert!(status < 300, "{path}: {status} {text}");
    }

    fn refuses(&mut self, path: &str, object: &Value, reason: &str) {
        self.refuses_body(path, &[JSON], object.to_string().as_bytes(), reason);
    }

    fn refuses_body(&mut self, path: &str, headers: &[&str], body: &[u8], reason: &str) {
        let (status, text) = self.post(path, headers, body);
        assert!((400..500).contains(&status), "{reason}: {status} {text}");
        assert!(text.contains(reason), "{reason}: {text}");
        assert!(self.node.0.try_wait().unwrap().is_none(), "{reason}");
        Operator::of(&self.dir).done(&["machines", "list"]);
    }
}

#[test]
fn no_file_and_no_body_ends_a_node() {
    let mut node = Capped::start();
    let import = json!({"file": WORKBOOK});
    node.refuses("dry-run/import/machines", &import, "different texts");

    let long = "a".repeat(200_000);
    let aliases = format!("a: &a '{long}'\nb: [{}]\n", "*a, ".repeat(50_000));
    node.refuses_body("profiles", &[YAML], aliases.as_bytes(), "MiB of memory");
    let deep = "[".repeat(100_000);
    node.refuses_body("profiles", &[JSON], deep.as_bytes(), "cannot be read");
    node.refuses_body("profiles", &[YAML], deep.as_bytes(), "cannot be read");

    let maps = format!("[{}0]", "{\"\":0},".repeat(2_000_000));
    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
    packed.write_all(maps.as_bytes()).unwrap();
    let headers = [JSON, "content-encoding: gzip"];
    node.refuses_body(
        "profiles",
        &headers,
        &packed.finish().unwrap(),
        "MiB of memory",
    );
}

#[test]
fn no_template_ends_a_node() {
    let mut node = Capped::start();
    let branches = |count: usize| {
        let others = "{%elif 1%}".repeat(count);
        format!("{{%if 1%}}{others}{{%endif%}}")
    };
    let template = |contents: String| json!({"name": "t", "contents": contents});
    node.refuses(
        "templates",
        &template(branches(100_000)),
        "cannot be compiled",
    );
    // The engine quotes the whole line for each unknown filter.
    let unknown = "{{1|x}}".repeat(100_000);
    node.refuses("templates", &template(unknown), "cannot be compiled");
    let task = json!({"name": "t", "script": format!("#!/bin/sh\n{}", branches(50_000))});
    node.refuses("tasks", &task, "rendering");

    node.refuses("templates", &template("\n{{ 1 | x }}".to_owned()), "line 2");
    node.takes("templates", &template(branches(200)));
}

#[test]
fn no_schema_ends_a_node() {
    let mut node = Capped::start();
    let mut definitions = Map::new();
    for number in 0..60 {
        let next = json!({"$ref": format!("#/$defs/d{}", number + 1)});
        definitions.insert(format!("d{number}"), json!({"allOf": [next, next]}));
    }
    definitions.insert("d60".to_owned(), json!({"type": "string"}));
    let schema = json!({"$ref": "#/$defs/d0", "$defs": definitions});
    let param = json!({"name": "doubling", "schema": schema, "default": 1});
    node.refuses("params", &param, "make it simpler");

    let tree = json!({"type": "array", "items": {"$ref": "#"}});
    node.takes("params", &json!({"name": "tree", "schema": tree}));
    let profile = |name: &str, levels: usize| {
        let tree = (0..levels).fold(json!([]), |inner, _| json!([inner]));
        json!({"name": name, "params": {"tree": tree}})
    };
    node.takes("profiles", &profile("low", 10));
    node.refuses("profiles", &profile("high", 70), "would take too long");
}
