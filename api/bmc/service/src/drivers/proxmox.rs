//! Proxmox VE. VMs move between nodes, and their ids are used again, so each reading finds the VM anew and compares its MACs.

use std::collections::BTreeMap;
use std::time::Duration;

use muster_bmc::order::{Permit, Unsent};
use muster_client::guard;
use muster_raft::Cluster;
use muster_storage::model::{
    Bmc, BmcCause, BmcProblem, Mac, PowerDriver, PowerState, PowerStep, printable,
};
use reqwest::{Method, StatusCode, Url};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::http::Http;
use crate::problem::failed;

/// For how long a task is followed. After that, only the state of the VM counts.
const TASK_WAIT: Duration = Duration::from_secs(30);
const TASK_PAUSE: Duration = Duration::from_millis(500);

/// For how many seconds Proxmox VE waits for a shutdown: as long as a power action does.
const SHUTDOWN_SECS: u32 = 600;

/// The HA manager adds `forceStop` to each shutdown.
const UNDER_HA: &str = "the VM is under Proxmox VE's HA manager, which cuts the power if its OS does not shut down, so nothing was sent; take it out of HA, or use `muster machines power off`";

const KEEPS_SAVED_STATE: &str = "the VM is hibernated, and would resume its OS instead of booting; remove its `vmstate` in Proxmox VE, or give the token VM.Config.Disk on the VM and Datastore.AllocateSpace on the storage of that state";

pub struct Proxmox {
    http: Http,
    base: Url,
    /// The id or the name of the VM.
    id: String,
    cluster: Cluster,
    machine: Uuid,
    /// The VM, if the last reading has found it to be the machine.
    vm: Option<Vm>,
    /// Whether the HA manager had it then.
    is_under_ha: bool,
    /// The digest of its config then, if it was hibernated.
    hibernated_config: Option<String>,
    /// Whether the power action cuts the power before it starts the VM. A hibernated VM then loses its memory too.
    pub must_boot: bool,
}

#[derive(Deserialize)]
struct Envelope<T> {
    data: T,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Vm {
    r#type: String,
    vmid: u32,
    name: String,
    node: String,
}

/// The status of a VM.
#[derive(Deserialize)]
struct VmStatus {
    /// That of its process.
    status: RunState,
    /// That of its guest, in QEMU's words.
    qmpstatus: Option<String>,
    #[serde(default)]
    ha: Value,
}

impl VmStatus {
    /// A backup needs a process also for a stopped VM. A start then resumes that process.
    fn state(&self) -> PowerState {
        match (&self.status, self.qmpstatus.as_deref()) {
            (RunState::Stopped, _) | (_, Some("prelaunch" | "shutdown")) => PowerState::Off,
            (RunState::Running, _) => PowerState::On,
        }
    }
}

/// The status of a task.
#[derive(Deserialize)]
struct ProxmoxTaskStatus {
    status: RunState,
    exitstatus: Option<String>,
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "snake_case")]
enum RunState {
    Running,
    Stopped,
}

impl Proxmox {
    pub fn new(
        http: Http,
        driver: &PowerDriver,
        id: String,
        cluster: Cluster,
        machine: Uuid,
    ) -> Result<Self, String> {
        let base = guard::url(driver.url.as_deref().unwrap_or_default())?;
        Ok(Self {
            http,
            base,
            id,
            cluster,
            machine,
            vm: None,
            is_under_ha: false,
            hibernated_config: None,
            must_boot: false,
        })
    }

    pub async fn state(&mut self) -> Result<PowerState, BmcProblem> {
        self.vm = None;
        let vm = self.find().await?;
        let config: BTreeMap<String, Value> = self
            .get(self.url_of(&vm, &["config"]), Some("current=1"))
            .await?;
        self.check_macs(&config)?;
        // Proxmox VE resumes a VM that has a `vmstate`, also without the lock `suspended`.
        self.hibernated_config = config.contains_key("vmstate").then(|| {
            let digest = config.get("digest").and_then(Value::as_str);
            digest.unwrap_or_default().to_owned()
        });
        // The status in the list of VMs is some seconds old.
        let current: VmStatus = self
            .get(self.url_of(&vm, &["status", "current"]), None)
            .await?;
        self.vm = Some(vm);
        self.is_under_ha = current.ha["managed"] == 1 || current.ha["managed"] == true;
        Ok(current.state())
    }

    async fn find(&self) -> Result<Vm, BmcProblem> {
        let id = &self.id;
        let mut found: Vec<Vm> = self
            .get(self.url(&["cluster", "resources"]), Some("type=vm"))
            .await?;
        found.retain(|vm| {
            vm.r#type == "qemu"
                && id
                    .parse::<u32>()
                    .map_or(vm.name == *id, |number| vm.vmid == number)
        });
        match found.pop() {
            Some(vm) if found.is_empty() => Ok(vm),
            Some(_) => Err(failed(format!(
                "several VMs have the name `{id}`; put the VM's number into `bmc.address`"
            ))),
            None => Err(failed(format!(
                "Proxmox VE lists no VM `{id}`; check `bmc.address`, and that the token has VM.Audit on the VM"
            ))),
        }
    }

    /// The VM must have a MAC of the machine, and none of another machine.
    fn check_macs(&self, config: &BTreeMap<String, Value>) -> Result<(), BmcProblem> {
        let macs = macs_in(config);
        let mut owners = self.cluster.read(|state| {
            Vec::from_iter(
                macs.iter()
                    .filter_map(|mac| Some(state.machine_with_mac(*mac)?.uuid)),
            )
        });
        owners.dedup();
        if owners == [self.machine] {
            return Ok(());
        }
        Err(BmcProblem {
            cause: BmcCause::Identity,
            detail: format!(
                "VM `{}` has other MACs than this machine; correct `bmc.address` or `macs`",
                self.id
            ),
        })
    }

    pub async fn send(&self, step: PowerStep, permit: Permit) -> Result<(), Unsent> {
        let vm = self
            .vm
            .as_ref()
            .ok_or_else(|| Unsent::Refused(failed("the VM was not found")))?;
        let (verb, options): (_, &[(&str, u32)]) = match step {
            PowerStep::On => ("start", &[]),
            // A shutdown that hangs holds the lock of the VM.
            PowerStep::Off => ("stop", &[("overrule-shutdown", 1)]),
            PowerStep::Shutdown if self.is_under_ha => {
                return Err(Unsent::Refused(failed(UNDER_HA)));
            }
            PowerStep::Shutdown => ("shutdown", &[("timeout", SHUTDOWN_SECS)]),
            PowerStep::Reset => ("reset", &[]),
            PowerStep::Configure | PowerStep::Flash => {
                return Err(Unsent::Refused(failed(Bmc::ONLY_POWER)));
            }
        };
        if step == PowerStep::On
            && self.must_boot
            && let Some(digest) = &self.hibernated_config
        {
            self.drop_saved_state(vm, digest, permit).await?;
        }
        let post = |options: &[(&str, u32)]| {
            self.http
                .request(Method::POST, self.url_of(vm, &["status", verb]))
                .form(options)
        };
        let mut answer = self.http.send(post(options), permit).await?;
        if step == PowerStep::Off && answer.status == StatusCode::BAD_REQUEST {
            // The option is refused for VMs under HA, and by older versions.
            answer = self.http.send(post(&[]), permit).await?;
        }
        let task: String = data_of(&self.http.accepted(answer)?)
            .map_err(|problem| Unsent::Error(problem.detail))?;
        let ending = timeout(TASK_WAIT, self.follow(vm, &task)).await;
        ending.unwrap_or(Ok(()))
    }

    /// Deletes the saved memory of a hibernated VM. With the digest, a VM that has changed since the reading is left alone.
    async fn drop_saved_state(&self, vm: &Vm, digest: &str, permit: Permit) -> Result<(), Unsent> {
        let request = self
            .http
            .request(Method::PUT, self.url_of(vm, &["config"]))
            .form(&[("delete", "vmstate"), ("digest", digest)]);
        let answer = self.http.send(request, permit).await?;
        if answer.status == StatusCode::FORBIDDEN {
            return Err(Unsent::Refused(failed(KEEPS_SAVED_STATE)));
        }
        self.http.accepted(answer).map(drop)
    }

    /// Proxmox VE accepts nearly every request, and only its task tells why it cannot be done.
    async fn follow(&self, vm: &Vm, task: &str) -> Result<(), Unsent> {
        let url = self.url(&["nodes", &vm.node, "tasks", task, "status"]);
        let exit = loop {
            let read = self.get::<ProxmoxTaskStatus>(url.clone(), None).await;
            let progress = read.map_err(|problem| Unsent::Error(problem.detail))?;
            if progress.status == RunState::Stopped {
                break progress.exitstatus.unwrap_or_default();
            }
            sleep(TASK_PAUSE).await;
        };
        if exit == "OK" || exit.starts_with("WARNINGS") {
            return Ok(());
        }
        Err(Unsent::Refused(failed(format!(
            "the task of Proxmox VE has failed: {}",
            printable(&exit)
        ))))
    }

    async fn get<T: DeserializeOwned>(
        &self,
        mut url: Url,
        query: Option<&str>,
    ) -> Result<T, BmcProblem> {
        url.set_query(query);
        data_of(&self.http.read(self.http.request(Method::GET, url)).await?)
    }

    fn url_of(&self, vm: &Vm, below: &[&str]) -> Url {
        self.url(&[&["nodes", &vm.node, "qemu", &vm.vmid.to_string()], below].concat())
    }

    fn url(&self, segments: &[&str]) -> Url {
        let mut url = self.base.clone();
        url.set_query(None);
        if let Ok(mut path) = url.path_segments_mut() {
            path.clear().extend(["api2", "json"]).extend(segments);
        }
        url
    }
}

fn data_of<T: DeserializeOwned>(body: &[u8]) -> Result<T, BmcProblem> {
    let envelope: Envelope<T> = serde_json::from_slice(body)
        .map_err(|_| failed("the answer is not one of Proxmox VE; check the driver's `url`"))?;
    Ok(envelope.data)
}

/// A NIC is written as in `net0: virtio=BC:24:11:00:00:01,bridge=vmbr0`.
fn macs_in(config: &BTreeMap<String, Value>) -> Vec<Mac> {
    config
        .iter()
        .filter(|(name, _)| name.starts_with("net"))
        .filter_map(|(_, nic)| nic.as_str())
        .flat_map(|nic| nic.split([',', '=']))
        .filter_map(|part| part.parse().ok())
        .collect()
}
