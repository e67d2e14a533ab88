//! A node with all content, a made-up medium for each OS, and one machine.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use muster_client::{ApiCall, ApiClient, ClientTarget, Payload};
use muster_storage::model::Medium;
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};

use crate::folders::{Os, VALUES, folder, merged, oses, yaml};
use crate::process::{NodeProcess, Operator, serve, started};

pub const MACHINE: &str = "m1";
pub const MAC: &str = "52:54:00:00:00:01";

/// The artifact that stands for every file of every medium.
const MADE_UP: &str = "made-up";

pub struct ContentTestSite {
    _node: NodeProcess,
    client: ApiClient,
    runtime: Runtime,
    data: PathBuf,
    pub home: TempDir,
}

pub fn machine(params: &Value) -> Value {
    json!({"name": MACHINE, "macs": [MAC, "52:54:00:00:00:02"], "params": params})
}

impl ContentTestSite {
    /// A node without content.
    pub fn empty() -> Self {
        let _ = muster_raft::crypto().install_default();
        let home = TempDir::new().unwrap();
        let data = home.path().join("node");
        let socket = ClientTarget::Socket(data.join("muster.sock"));
        Self {
            _node: started(serve(&data).arg("--found"), &data),
            client: ApiClient::new(socket, None, Duration::from_secs(60)).unwrap(),
            runtime: Builder::new_current_thread().enable_all().build().unwrap(),
            data,
            home,
        }
    }

    pub fn start() -> Self {
        let site = Self::empty();
        let file = site.home.path().join(MADE_UP);
        fs::write(&file, MADE_UP).unwrap();
        let operator = site.operator();
        operator.done(&[
            "artifacts",
            "upload",
            "--path",
            MADE_UP,
            file.to_str().unwrap(),
        ]);
        operator.done(&["content", "install", "-f", folder("").to_str().unwrap()]);
        oses().for_each(|os| site.add_media(os));
        site
    }

    /// Gives the cluster an agent for x86_64, which no machine could run.
    pub fn add_agent(&self) {
        let file = self.home.path().join(MADE_UP);
        let (path, file) = ("muster/agent-x86_64", file.to_str().unwrap());
        self.operator()
            .done(&["artifacts", "upload", "--path", path, file]);
    }

    /// Writes the templates that the examples of the hooks name.
    pub fn add_hooks(&self) {
        for (name, contents) in &VALUES.templates {
            self.put("templates", json!({"name": name, "contents": contents}));
        }
    }

    fn add_media(&self, os: Os) {
        let usual = json!({
            "system": os.name,
            "mirror": "http://mirror.example.org/linux",
            "files": {"kernel": MADE_UP, "initrd": MADE_UP, "shim": MADE_UP, "grub": MADE_UP},
            "boot": {"kernel": "kernel", "initrds": ["initrd"], "shim": "shim", "grub": "grub"},
        });
        let own: Value = os
            .test_file("medium.yaml")
            .map_or(Value::Null, |it| yaml(&it));
        let mut medium = merged(&usual, &own);
        medium["files"] = merged(&usual["files"], &own["files"]);
        for arch in os.arches() {
            let name = Medium::default_name(os.name, arch.parse().unwrap());
            self.put(
                "media",
                merged(&medium, &json!({"name": name, "arch": arch})),
            );
        }
        // The example of `install-medium` names this one.
        medium["name"] = format!("{}-previous", os.name).into();
        self.put("media", medium);
    }

    pub fn operator(&self) -> Operator<'_> {
        Operator::of(&self.data)
    }

    /// The text of the answer, or of the refusal.
    fn send(&self, call: ApiCall) -> Result<String, String> {
        self.runtime.block_on(async {
            let response = self.client.send(call).await.map_err(|it| it.to_string())?;
            Ok(response.text().await.unwrap())
        })
    }

    fn put(&self, kind: &str, object: Value) {
        let call = ApiCall::new(Method::PUT, &[kind, object["name"].as_str().unwrap()]);
        self.send(
            call.query("force", "true")
                .payload(Payload::Json(object.to_string())),
        )
        .unwrap();
    }

    /// Replaces the machine, and ends its install if it has one.
    pub fn replace(&self, machine: Value) {
        let _ = self.send(ApiCall::new(
            Method::DELETE,
            &["machines", MACHINE, "install"],
        ));
        self.put("machines", machine);
    }

    /// Gives the machine an OS, by force if need be. Returns why the order is refused without force.
    pub fn assign(&self, os: Os, machine: &Value) -> Option<String> {
        let bootenv = json!({"bootenv": os.bootenv.name});
        if !os.bootenv.installs {
            self.replace(merged(machine, &bootenv));
            return None;
        }
        let order = || {
            ApiCall::new(Method::POST, &["machines", MACHINE, "install"])
                .query("reinstall", "true")
                .query("give_up", MACHINE)
                .payload(Payload::Json(bootenv.to_string()))
        };
        let mut machine = merged(machine, &json!({"bootenv": "local"}));
        // Otherwise the user data would count as that of the OS before, which may be Talos.
        if let Some(user_data) = machine["params"]
            .as_object_mut()
            .and_then(|params| params.remove("user-data"))
        {
            self.replace(machine.clone());
            self.send(order().query("force", "true")).unwrap();
            machine["params"]["user-data"] = user_data;
        }
        self.replace(machine);
        let refusal = self.send(order()).err()?;
        self.send(order().query("force", "true")).unwrap();
        Some(refusal)
    }

    pub fn render(&self, template: &str) -> Result<String, String> {
        let call = ApiCall::new(Method::GET, &["machines", MACHINE, "render"]);
        Ok(self
            .send(call.query("template", template))?
            .replace("<token>", "TOKEN"))
    }

    /// Renders a text that is no template of the site.
    pub fn evaluate(&self, text: &str) -> String {
        let call =
            ApiCall::new(Method::POST, &["machines", MACHINE, "render"]).query("template", "draft");
        self.send(call.payload(Payload::Json(json!({"contents": text}).to_string())))
            .unwrap()
    }

    pub fn explain(&self) -> Value {
        let call = ApiCall::new(Method::GET, &["boot", "explain"]).query("machine", MACHINE);
        serde_json::from_str(&self.send(call).unwrap().replace("<token>", "TOKEN")).unwrap()
    }
}
