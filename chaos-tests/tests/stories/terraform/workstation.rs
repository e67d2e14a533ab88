//! The host of a user of OpenTofu. It has `tofu` and `muster`, a token for the site, and no way to the internet.

use std::cell::RefCell;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::node::{self, LabNode};
use muster_chaos::lab::{LabHost, payload};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use serde_json::Value;

use super::PATIENCE;

/// The public key of the user, in `~/.ssh/id_ed25519.pub`.
pub const KEY: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFyCrqf0V65pBEWOCl4MjImk/Mj7+7eNY3hvIrhX50ya ops@example.org";

/// Nobody sits at the workstation, and its output is read as text.
const UNATTENDED: [(&str, &str); 5] = [
    ("TF_INPUT", "0"),
    ("TF_CLI_ARGS", "-no-color"),
    ("TF_CLI_ARGS_apply", "-auto-approve"),
    ("TF_CLI_ARGS_destroy", "-auto-approve"),
    ("TF_LOG_PATH", "tofu.log"),
];

/// The time between two looks at a command that is running.
const LOOK: Duration = Duration::from_millis(100);

/// How many lines of a command a failure shows.
const LINES_SHOWN: usize = 80;

pub struct Workstation {
    host: LabHost,
    /// The home of the user, where all commands run.
    home: PathBuf,
    /// The URLs of all nodes, with the founder first.
    endpoints: String,
    token: RefCell<String>,
    last_script: RefCell<String>,
}

/// A script that has been started. It is killed when this is dropped.
pub struct WorkstationScript(Child);

impl Workstation {
    /// Its user is an administrator.
    pub fn new(cluster: &LabCluster) -> Result<Self> {
        let home = cluster.lab().dir().join("workstation");
        for folder in ["bin", ".ssh"] {
            fs::create_dir_all(home.join(folder))?;
        }
        symlink(payload::opentofu()?, home.join("bin/tofu"))?;
        symlink(node::binary()?.canonicalize()?, home.join("bin/muster"))?;
        let authority = cluster.node(0).data_dir().join("ca.pem");
        fs::copy(authority, home.join("ca.pem"))?;
        fs::write(home.join(".ssh/id_ed25519.pub"), format!("{KEY}\n"))?;

        let add = ["users", "add", "ops", "--robot", "--roles", "admin"];
        cluster.cli(&add)?.ok()?;
        let create = ["tokens", "create", "ops", "--name", "lab", "-o", "table"];
        let token = cluster.cli(&create)?.ok()?.stdout;
        let url = |node: &LabNode| format!("https://{}:8092", node.address());
        Ok(Self {
            host: cluster.lab().host("desk", Some([10, 77, 0, 3].into()))?,
            home,
            endpoints: Vec::from_iter(cluster.nodes().iter().map(url)).join(","),
            token: RefCell::new(token.trim().to_owned()),
            last_script: RefCell::default(),
        })
    }

    pub fn write(&self, file: &str, text: &str) -> Result<()> {
        fs::write(self.home.join(file), text).with_context(|| format!("writing {file}"))
    }

    pub fn read(&self, file: &str) -> Result<String> {
        fs::read_to_string(self.home.join(file)).with_context(|| format!("reading {file}"))
    }

    pub fn token(&self) -> String {
        self.token.borrow().clone()
    }

    /// Goes on as the user whose token is in a file.
    pub fn use_token(&self, file: &str) -> Result<()> {
        self.token.replace(self.read(file)?.trim().to_owned());
        Ok(())
    }

    /// Writes a configuration, and makes OpenTofu ready for it.
    pub fn init(&self, resources: &str) -> Result<()> {
        self.write(
            "provider.tf",
            include_str!("../../../fixtures/terraform/provider.tf"),
        )?;
        self.write("main.tf", resources)?;
        self.run("muster terraform install; tofu init").map(drop)
    }

    /// Starts a script for bash, which ends at the first command that fails.
    pub fn start(&self, script: &str) -> Result<WorkstationScript> {
        self.last_script.replace(script.to_owned());
        let output = File::create(self.home.join("output"))?;
        let path = search_path(&self.home)?;
        let mut bash = self.host.command("bash");
        bash.args(["-euc", script]).current_dir(&self.home);
        bash.env_clear().envs(UNATTENDED);
        bash.env("PATH", path).env("HOME", &self.home);
        bash.env("MUSTER_ENDPOINT", &self.endpoints);
        bash.env("MUSTER_CA_FILE", self.home.join("ca.pem"));
        bash.env("MUSTER_TOKEN", self.token());
        bash.stdout(output.try_clone()?).stderr(output);
        Ok(WorkstationScript(bash.process_group(0).spawn()?))
    }

    /// Runs a script that must succeed, and returns what it has printed.
    pub fn run(&self, script: &str) -> Result<String> {
        self.start(script)?.succeed()?;
        self.read("output")
    }

    /// Runs a script that must fail with these words.
    pub fn run_in_vain(&self, script: &str, words: &str) -> Result<()> {
        ensure!(!self.start(script)?.end()?, "`{script}` has succeeded");
        // OpenTofu breaks the lines of its errors.
        let said = Vec::from_iter(self.read("output")?.split_whitespace()).join(" ");
        ensure!(said.contains(words), "`{script}` does not say {words:?}");
        Ok(())
    }

    /// Checks what a plan would do: one text like `update muster_subnet.edge` for each change, in the order of the resources.
    pub fn plans(&self, expected: &[&str]) -> Result<()> {
        self.run("tofu plan -out=plan; tofu show -json plan >plan.json")?;
        let plan: Value = serde_json::from_str(&self.read("plan.json")?)?;
        let mut changes = Vec::new();
        for resource in plan["resource_changes"].as_array().into_iter().flatten() {
            let actions: Vec<String> =
                serde_json::from_value(resource["change"]["actions"].clone())?;
            let address = resource["address"].as_str().unwrap_or_default();
            if actions != ["no-op"] {
                changes.push(format!("{} {address}", actions.join("+")));
            }
        }
        ensure!(
            changes == expected,
            "the plan is {changes:?}, not {expected:?}"
        );
        Ok(())
    }

    /// The value of an output of the configuration.
    pub fn output(&self, name: &str) -> Result<Value> {
        self.run(&format!("tofu output -json {name} >value.json"))?;
        Ok(serde_json::from_str(&self.read("value.json")?)?)
    }

    /// The last script, and the end of what it has printed.
    pub fn screen(&self) -> String {
        let output = self.read("output").unwrap_or_default();
        let lines = Vec::from_iter(output.lines().filter(|line| !line.contains(": Still ")));
        let end = lines[lines.len().saturating_sub(LINES_SHOWN)..].join("\n");
        format!("$ {}\n{end}", self.last_script.borrow())
    }
}

fn search_path(home: &Path) -> Result<String> {
    let own = std::env::var("PATH").context("reading PATH")?;
    Ok(format!("{}/bin:{own}", home.display()))
}

impl WorkstationScript {
    /// Waits for something that the script brings about. Fails at once if the script ends without it.
    pub fn wait_for(&mut self, what: &str, mut holds: impl FnMut() -> bool) -> Result<()> {
        let began = Instant::now();
        loop {
            let has_ended = self.0.try_wait()?.is_some();
            if holds() {
                return Ok(());
            }
            ensure!(!has_ended, "the script has ended before {what}");
            ensure!(began.elapsed() < PATIENCE, "waited in vain until {what}");
            std::thread::sleep(LOOK);
        }
    }

    pub fn succeed(self) -> Result<()> {
        ensure!(self.end()?, "the script has failed");
        Ok(())
    }

    /// Waits for its end, and returns whether it has succeeded.
    fn end(mut self) -> Result<bool> {
        let began = Instant::now();
        loop {
            if let Some(status) = self.0.try_wait()? {
                return Ok(status.success());
            }
            ensure!(began.elapsed() < PATIENCE, "the script does not end");
            std::thread::sleep(LOOK);
        }
    }

    /// Sends SIGKILL to OpenTofu and to its provider.
    pub fn kill(&mut self) -> Result<()> {
        ensure!(self.0.try_wait()?.is_none(), "the script has ended already");
        killpg(Pid::from_raw(i32::try_from(self.0.id())?), Signal::SIGKILL)?;
        self.0.wait()?;
        Ok(())
    }
}

impl Drop for WorkstationScript {
    fn drop(&mut self) {
        // Most scripts have ended by themselves.
        self.kill().ok();
    }
}
