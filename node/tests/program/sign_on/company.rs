//! A company with its own authority, a certified provider and a site. Its browser is curl.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;

use regex::Regex;
use serde_json::{Value, json};

use crate::process::workstation::{Terminal, Workstation, WorkstationSite, until};
use crate::process::{NodeProcess, Operator, free_port, said};

pub struct Company {
    pub provider: Option<NodeProcess>,
    pub site: WorkstationSite,
    pub desk: Workstation,
    port: String,
    back_port: String,
}

fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", said(&output));
    said(&output)
}

/// Where `chaos-tests/scripts/oidc-provider.sh` puts the provider.
fn installed() -> PathBuf {
    let cache = std::env::var_os("XDG_CACHE_HOME").filter(|it| !it.is_empty());
    let dir = cache
        .map_or_else(
            || std::env::home_dir().unwrap().join(".cache"),
            PathBuf::from,
        )
        .join("muster/provider");
    run(Command::new("../chaos-tests/scripts/oidc-provider.sh").arg(&dir));
    dir
}

impl Company {
    /// The authority is in `company.pem`. It has signed `server.pem`, for loopback.
    pub fn new() -> Self {
        let desk = Workstation::new();
        for wishes in [
            "-subj /CN=company -keyout company.key -out company.pem",
            "-subj /CN=server -keyout server.key -out server.pem -CA company.pem -CAkey company.key \
             -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost,IP:127.0.0.1",
        ] {
            let line =
                format!("req -x509 -noenc -newkey ec -pkeyopt ec_paramgen_curve:P-256 {wishes}");
            run(desk.program("openssl").args(line.split(' ')));
        }
        Self {
            provider: None,
            site: desk.site("lab"),
            desk,
            port: free_port(),
            back_port: free_port(),
        }
    }

    pub fn with_provider() -> Self {
        let mut company = Self::new();
        company.start("RS256");
        company.configure(json!({}));
        company
    }

    pub fn issuer(&self) -> String {
        format!("https://127.0.0.1:{}", self.port)
    }

    /// Starts the provider anew, with another key.
    pub fn start(&mut self, algorithm: &str) {
        self.provider = None;
        let mut node = self.desk.program("node");
        let log = File::create(self.desk.path("provider.log")).unwrap();
        node.args([
            "--input-type=module",
            "--eval",
            include_str!("provider.mjs"),
        ])
        .current_dir(installed())
        .envs([
            ("ALGORITHM", algorithm),
            ("PORT", &self.port),
            ("BACK_PORT", &self.back_port),
            ("SITE", &self.site.url),
        ])
        .env("NODE_EXTRA_CA_CERTS", self.site.dir.join("ca.pem"))
        .stdout(log.try_clone().unwrap())
        .stderr(log);
        self.provider = Some(NodeProcess(node.spawn().unwrap()));
        self.provider_logs("listening");
    }

    pub fn provider_logs(&mut self, text: &str) {
        until(text, || {
            let ended = self.provider.as_mut().unwrap().0.try_wait().unwrap();
            let log = fs::read_to_string(self.desk.path("provider.log")).unwrap();
            assert!(ended.is_none(), "{log}");
            log.contains(text)
        });
    }

    /// Tells the site about the provider.
    pub fn configure(&self, changes: Value) {
        let mut provider = json!({
            "kind": "provider", "name": "company", "issuer": self.issuer(), "client_id": "muster",
            "ca": fs::read_to_string(self.desk.path("company.pem")).unwrap(), "groups": {"ops": ["operator"]},
        });
        json_patch::merge(&mut provider, &changes);
        Operator::of(&self.site.dir).apply(&provider.to_string());
    }

    /// The arguments of a first sign-on.
    pub fn login(&self) -> String {
        format!("login {} --ca-file lab/ca.pem --sso", self.site.url)
    }

    /// Runs `muster` until it shows the page to open.
    pub fn begin(&self, line: &str) -> (Terminal, String) {
        let terminal = self.desk.terminal(&format!("muster {line}"));
        terminal.shows(&format!("  {}", self.issuer()));
        let page = self.issuer() + terminal.shows("\n").trim();
        (terminal, page)
    }

    /// Lets Alice sign on, and use the session.
    pub fn sign_on(&self, line: &str) {
        let (terminal, page) = self.begin(line);
        self.browse("alice", &page, "");
        terminal.shows("logged in as sso:alice");
        assert_eq!(terminal.exit_code(), 0);
        self.desk.check("machines list", 0, "lab-1");
    }

    /// Signs a person on, and returns the URL at which the browser leaves the provider.
    pub fn returns_to(&self, person: &str, url: &str) -> String {
        let printed = self.browse(person, url, "");
        let back = Regex::new(r"http://localhost/back\?\S+").unwrap();
        back.find(&printed).expect(&printed).as_str().to_owned()
    }

    /// Opens a page and submits each form, with the field of a `button`. Returns the last page.
    pub fn browse(&self, person: &str, url: &str, button: &str) -> String {
        let curl = |url: &str| {
            let mut curl = self.desk.program("curl");
            curl.args([
                "-sSL",
                // The provider stands in for a page to which the browser returns.
                "--connect-to",
                &format!("localhost:80:127.0.0.1:{}", self.back_port),
                "--max-time",
                "60",
                "--cacert",
                "company.pem",
                "-b",
                person,
                "-c",
                person,
                url,
            ]);
            curl
        };
        let form = Regex::new(r#"<form [^>]*action="([^"]+)""#).unwrap();
        let hidden = Regex::new(r#"type="hidden" name="(\w+)" value="([^"]*)""#).unwrap();
        let mut page = run(&mut curl(url));
        for _ in 0..5 {
            let Some(action) = form.captures(&page) else {
                break;
            };
            let mut submit = curl(&action[1]);
            for field in hidden.captures_iter(&page) {
                submit.args(["--data-urlencode", &format!("{}={}", &field[1], &field[2])]);
            }
            page = run(submit.args(["--data", &format!("login={person}&password=any&{button}")]));
        }
        page
    }
}
