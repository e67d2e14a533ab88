//! Proxmox VE, against a mock with the paths, parameters and answers of its API schema (version 9.2).

use axum::http::Request;
use serde_json::{Value, json};

use super::service::{Mock, PORT, power, problem, site};
use crate::common::rack::mac;
use crate::webhooks::receiver::HOST;

const TASK: &str = "UPID:pve1:0000A1B2:00C3D4E5:6777F000:qmstart:101:muster@pve!power:";

/// A cluster with the VM 101.
struct Proxmox {
    node: &'static str,
    macs: [String; 2],
    is_running: bool,
    is_under_ha: bool,
    /// A backup has started a process for the stopped VM.
    is_prelaunched: bool,
    /// It is stopped, and a start resumes it from its `vmstate`.
    is_hibernated: bool,
    /// Whether the token has VM.Config.Disk and Datastore.AllocateSpace.
    may_delete_state: bool,
    /// Why it refuses to start a task.
    refusal: Option<&'static str>,
    /// How each task ends.
    exit: &'static str,
    is_task_running: bool,
    tasks: Vec<String>,
}

impl Default for Proxmox {
    fn default() -> Self {
        Self {
            node: "pve1",
            macs: [mac(1), mac(0xab)],
            is_running: false,
            is_under_ha: false,
            is_prelaunched: false,
            is_hibernated: false,
            may_delete_state: false,
            refusal: None,
            exit: "OK",
            is_task_running: false,
            tasks: Vec::new(),
        }
    }
}

impl Mock for Proxmox {
    fn answer(&mut self, request: &Request<String>) -> (u16, String) {
        if let Some(message) = self.refusal.filter(|_| request.method() == "POST") {
            return (
                500,
                json!({"data": null, "message": format!("{message}\n")}).to_string(),
            );
        }
        let (status, data) = self
            .data(request)
            .map_or_else(|status| (status, Value::Null), |data| (200, data));
        (status, json!({"data": data}).to_string())
    }
}

impl Proxmox {
    fn data(&mut self, request: &Request<String>) -> Result<Value, u16> {
        if request.headers()["authorization"] != "PVEAPIToken=muster@pve!power=pw" {
            return Err(401);
        }
        let target = request.uri().to_string();
        let path = Vec::from_iter(
            target
                .strip_prefix("/api2/json/")
                .ok_or(501_u16)?
                .split('/'),
        );
        let nic = |mac: &String| format!("virtio={},bridge=vmbr0,firewall=1", mac.to_uppercase());
        match (request.method().as_str(), &path[..]) {
            // The status in this list lags behind.
            ("GET", ["cluster", "resources?type=vm"]) => Ok(json!([
                {"id": "lxc/100", "type": "lxc", "vmid": 100, "node": "pve1", "name": "web"},
                {"id": "qemu/101", "type": "qemu", "vmid": 101, "node": self.node, "name": "web", "status": "stopped"},
                {"id": "qemu/102", "type": "qemu", "vmid": 102, "node": "pve3", "status": "unknown"},
            ])),
            (_, ["nodes", node, ..]) if *node != self.node => Err(500),
            ("GET", ["nodes", _, "qemu", "101", "config?current=1"]) => {
                let mut config = json!({"digest": "0", "cores": 2,
                "description": mac(1), "net0": nic(&self.macs[0]), "net1": nic(&self.macs[1])});
                if self.is_hibernated {
                    config["lock"] = "suspended".into();
                    config["vmstate"] = "local-lvm:vm-101-state-suspend-2026-01-01".into();
                }
                Ok(config)
            }
            ("PUT", ["nodes", _, "qemu", "101", "config"]) if !self.may_delete_state => Err(403),
            ("PUT", ["nodes", _, "qemu", "101", "config"])
                if request.body() == "delete=vmstate&digest=0" =>
            {
                self.is_hibernated = false;
                self.tasks.push("delete vmstate".to_owned());
                Ok(Value::Null)
            }
            ("GET", ["nodes", _, "qemu", "101", "status", "current"])
                if self.is_prelaunched && !self.is_running =>
            {
                Ok(
                    json!({"vmid": 101, "status": "running", "qmpstatus": "prelaunch", "lock": "backup"}),
                )
            }
            ("GET", ["nodes", _, "qemu", "101", "status", "current"]) => Ok(json!({"vmid": 101,
                "status": if self.is_running { "running" } else { "stopped" }, "ha": {"managed": u8::from(self.is_under_ha)}})),
            ("POST", ["nodes", _, "qemu", "101", "status", verb]) => {
                self.begin(verb, request.body())
            }
            ("GET", ["nodes", _, "tasks", TASK, "status"]) => {
                Ok(match std::mem::take(&mut self.is_task_running) {
                    true => json!({"upid": TASK, "status": "running"}),
                    false => json!({"upid": TASK, "status": "stopped", "exitstatus": self.exit}),
                })
            }
            _ => Err(501),
        }
    }

    fn begin(&mut self, verb: &str, form: &str) -> Result<Value, u16> {
        let allowed: &[&str] = match verb {
            "stop" if !self.is_under_ha => &["timeout", "overrule-shutdown"],
            "start" | "stop" | "shutdown" => &["timeout"],
            "reset" => &[],
            _ => return Err(501),
        };
        if form
            .split('&')
            .filter_map(|pair| pair.split_once('='))
            .any(|(name, _)| !allowed.contains(&name))
        {
            return Err(400);
        }
        if self.exit == "OK" || self.exit.starts_with("WARNINGS") {
            self.is_running = matches!(verb, "start" | "reset");
        }
        let resumes = verb == "start" && std::mem::take(&mut self.is_hibernated);
        let verb = if resumes { "resume" } else { verb };
        self.is_task_running = true;
        self.tasks.push(format!("{verb} on {}", self.node));
        Ok(TASK.into())
    }
}

fn driver() -> Value {
    json!({"protocol": "proxmox", "url": format!("https://{HOST}:{PORT}/"), "user": "muster@pve!power", "secret": "pw"})
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_vm_is_powered_on_whichever_node_has_it() {
    let (api, proxmox) = site::<Proxmox>(driver(), "101").await;
    power(&api, "netboot", "done", "its boot order decides").await;
    proxmox.lock().node = "pve2";
    power(&api, "reset", "done", "reset").await;
    power(&api, "shutdown", "done", "shut down").await;
    assert_eq!(
        proxmox.lock().tasks,
        ["start on pve1", "reset on pve2", "shutdown on pve2"]
    );
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_vm_is_found_by_its_name_and_stopped_also_under_ha() {
    let (api, proxmox) = site::<Proxmox>(driver(), "web").await;
    for is_under_ha in [false, true] {
        *proxmox.lock() = Proxmox {
            is_running: true,
            is_under_ha,
            ..Proxmox::default()
        };
        power(&api, "off", "done", "it is off").await;
        assert_eq!(proxmox.lock().tasks, ["stop on pve1"]);
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_shutdown_never_cuts_the_power_and_a_refusal_tells_why() {
    let (api, proxmox) = site::<Proxmox>(driver(), "101").await;
    for (is_under_ha, refusal, words) in [
        (true, None, "HA manager"),
        (
            false,
            Some("VM is paused - cannot shutdown"),
            "VM is paused",
        ),
    ] {
        *proxmox.lock() = Proxmox {
            is_running: true,
            is_under_ha,
            refusal,
            ..Proxmox::default()
        };
        power(&api, "shutdown", "failed", words).await;
        assert_eq!(proxmox.lock().tasks.len(), 0);
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_stopped_vm_is_started_also_during_its_backup() {
    let (api, proxmox) = site::<Proxmox>(driver(), "101").await;
    proxmox.lock().is_prelaunched = true;
    power(&api, "on", "done", "it is on").await;
    assert_eq!(proxmox.lock().tasks, ["start on pve1"]);
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_reused_id_and_the_vm_of_another_machine_are_left_alone() {
    let (api, proxmox) = site::<Proxmox>(driver(), "101").await;
    api.put("/api/v1/machines/m2", &json!({"macs": [mac(2)]}))
        .await
        .expect(201);
    for macs in [[7, 8], [2, 8], [2, 1]] {
        proxmox.lock().macs = macs.map(mac);
        power(&api, "on", "failed", "other MACs").await;
    }
    assert_eq!(proxmox.lock().tasks.len(), 0);
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_task_that_fails_tells_why_and_a_warning_is_no_failure() {
    let (api, proxmox) = site::<Proxmox>(driver(), "101").await;
    proxmox.lock().exit = "VM is locked (backup)";
    power(&api, "on", "failed", "VM is locked (backup)").await;
    proxmox.lock().exit = "WARNINGS: 1";
    power(&api, "on", "done", "it is on").await;
    assert_eq!(proxmox.lock().tasks.len(), 2);
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_missing_vm_and_a_wrong_token_say_what_to_check() {
    let (api, _proxmox) = site::<Proxmox>(driver(), "100").await;
    assert!(problem(&api).await.contains("lists no VM `100`"));
    api.patch("/api/v1/drivers/it", &json!({"secret": "wrong"}))
        .await
        .expect(200);
    assert!(problem(&api).await.contains("`user` and `secret`"));
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_hibernated_vm_loses_its_memory_only_to_an_action_that_must_boot_it() {
    let (api, proxmox) = site::<Proxmox>(driver(), "101").await;
    let boot: &[&str] = &["delete vmstate", "start on pve1"];
    let cases: [(&str, &[&str]); 4] = [
        ("netboot", boot),
        ("cycle", boot),
        ("on", &["resume on pve1"]),
        ("off", &[]),
    ];
    for (action, tasks) in cases {
        *proxmox.lock() = Proxmox {
            is_hibernated: true,
            may_delete_state: true,
            ..Proxmox::default()
        };
        power(&api, action, "done", "").await;
        assert_eq!(proxmox.lock().tasks, tasks, "{action}");
    }
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_hibernated_vm_whose_state_cannot_be_deleted_is_not_resumed_by_a_netboot() {
    let (api, proxmox) = site::<Proxmox>(driver(), "101").await;
    proxmox.lock().is_hibernated = true;
    power(&api, "netboot", "failed", "VM.Config.Disk").await;
    assert_eq!(proxmox.lock().tasks.len(), 0);
}
