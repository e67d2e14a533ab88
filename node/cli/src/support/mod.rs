//! `muster support bundle`: one file for people who help from elsewhere. The archive removes the
//! secrets from everything that goes into it.

mod archive;

use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_model::ObjectKind;
use muster_model::Timestamp;
use muster_types::cluster::{Diagnosis, GET_CLUSTER, GET_NODE_LOG, GET_NODE_METRICS};
use muster_types::events::GET_EVENTS;
use muster_types::leases::LIST_LEASES;
use muster_types::machines::GET_TIMELINE;
use serde_json::{Value, json};

use super::backup::Partial;
use super::doctor::DoctorOptions;
use super::{CliConnection, CliError, Context, doctor};
use crate::requests::{list_of, pages_up_to, read};
use archive::Archive;

/// How many objects of each kind, and how many leases, go into the file.
const OBJECTS_MAX: usize = 10_000;

/// How many of the last events go into the file.
const EVENTS_MAX: usize = 5000;

/// How many events are read to find the last ones.
const HISTORY_MAX: usize = 200_000;

/// For how many machines with a failed boot or install the file has the boot steps.
const TIMELINES_MAX: usize = 50;

/// `muster support`.
#[derive(Debug, Subcommand)]
pub enum SupportCommand {
    /// Write a support bundle: one file with the data that helps to find a problem.
    ///
    /// It has the status, the findings of `muster doctor`, the configuration, metrics, the last log
    /// lines, events and objects. It has no secrets.
    Bundle(Box<BundleOptions>),
}

/// `muster support bundle`.
#[derive(Clone, Debug, Args)]
pub struct BundleOptions {
    /// File to write, a .tar.gz [default: muster-support-TIME.tar.gz in the current directory].
    pub file: Option<PathBuf>,
    /// What to check.
    #[command(flatten)]
    pub doctor: DoctorOptions,
}

pub async fn bundle(
    context: &Context,
    connection: &CliConnection,
    options: &BundleOptions,
) -> Result<(), CliError> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(0));
    let name = format!(
        "muster-support-{}",
        Timestamp(now).to_string().replace(':', "")
    );
    let file = match &options.file {
        Some(file) => file.clone(),
        None => PathBuf::from(format!("{name}.tar.gz")),
    };
    let partial = Partial::new(&file)?;
    let mut archive = Archive::new(partial.create()?, name);
    archive.text("version", env!("CARGO_PKG_VERSION"))?;
    let diagnosis = doctor::diagnosis(context, connection, &options.doctor).await?;
    let Diagnosis { findings, .. } = read(&diagnosis)?;
    archive.text("findings.txt", &doctor::for_people(&findings))?;
    let running = diagnosis.get("cluster").is_some();
    archive.json("diagnosis.json", &diagnosis)?;
    if running {
        Gathering {
            context,
            archive: &mut archive,
            problems: Vec::new(),
        }
        .all(&diagnosis)
        .await?;
    }
    let sync = archive.finish().and_then(|file| file.inner.sync_all());
    sync.map_err(|error| CliError::Failed(format!("cannot write {}: {error}", file.display())))?;
    partial.keep(&file)?;
    context.printer.object(&json!({"file": file}))
}

/// Collects the data of the cluster, and notes what could not be collected.
struct Gathering<'a> {
    context: &'a Context,
    archive: &'a mut Archive,
    problems: Vec<String>,
}

impl Gathering<'_> {
    /// Collects everything that it can get.
    async fn all(mut self, diagnosis: &Value) -> Result<(), CliError> {
        self.one("cluster.json", ApiCall::to(&GET_CLUSTER, &[]))
            .await?;
        for kind in ObjectKind::ALL {
            let found = pages_up_to(self.context, list_of(kind), None, OBJECTS_MAX).await;
            self.list(&format!("objects/{}.json", kind.plural()), found)?;
        }
        let call = ApiCall::to(&LIST_LEASES, &[]);
        let leases = pages_up_to(self.context, call, None, OBJECTS_MAX).await;
        self.list("objects/leases.json", leases)?;
        let failed = self.events().await?;
        for machine in failed {
            let file = format!("timelines/{machine}.json");
            self.one(&file, ApiCall::to(&GET_TIMELINE, &[&machine]))
                .await?;
        }
        for node in nodes(diagnosis) {
            self.one(
                &format!("nodes/{node}/log.json"),
                ApiCall::to(&GET_NODE_LOG, &[&node]),
            )
            .await?;
            self.metrics(&node).await?;
        }
        let problems = self.problems.join("\n");
        self.archive.text("problems.txt", &problems)
    }

    async fn one<A>(&mut self, file: &str, call: ApiCall<A, ()>) -> Result<(), CliError> {
        match self.context.client.json(call).await {
            Ok(value) => self.archive.json(file, &value),
            Err(error) => {
                self.problems.push(format!("{file}: {error}"));
                Ok(())
            }
        }
    }

    fn list(&mut self, file: &str, found: Result<Vec<Value>, CliError>) -> Result<(), CliError> {
        match found {
            Ok(items) => self.archive.json(file, &Value::Array(items)),
            Err(error) => {
                self.problems.push(format!("{file}: {error}"));
                Ok(())
            }
        }
    }

    /// Adds the last events. Returns the machines that failed according to them.
    async fn events(&mut self) -> Result<Vec<String>, CliError> {
        let call = ApiCall::to(&GET_EVENTS, &[]);
        let mut found = pages_up_to(self.context, call, None, HISTORY_MAX).await;
        let mut failed = Vec::new();
        if let Ok(events) = &mut found {
            events.drain(..events.len().saturating_sub(EVENTS_MAX));
            failed = failed_machines(events);
        }
        self.list("events.json", found)?;
        Ok(failed)
    }

    async fn metrics(&mut self, node: &str) -> Result<(), CliError> {
        let call = ApiCall::to(&GET_NODE_METRICS, &[node]);
        let text = match self.context.client.send(call).await {
            Ok(answer) => answer.text().await.map_err(|error| error.to_string()),
            Err(error) => Err(error.to_string()),
        };
        match text {
            Ok(text) => self
                .archive
                .text(&format!("nodes/{node}/metrics.txt"), &text),
            Err(error) => {
                self.problems.push(format!("metrics of {node}: {error}"));
                Ok(())
            }
        }
    }
}

/// Names of all members, also of those that do not answer.
fn nodes(diagnosis: &Value) -> Vec<String> {
    let members = diagnosis.pointer("/cluster/members");
    let members = members.and_then(Value::as_array).into_iter().flatten();
    let names = members.filter_map(|member| member.get("name")?.as_str());
    names.map(str::to_owned).collect()
}

/// Machines whose boot or install failed, the latest first.
pub fn failed_machines(events: &[Value]) -> Vec<String> {
    let mut failed: Vec<String> = Vec::new();
    for event in events.iter().rev() {
        let text = |path| event.pointer(path).and_then(Value::as_str);
        let of_a_boot = matches!(text("/key"), Some("install_failed" | "boot_stalled"));
        let machine = text("/object/machine").filter(|_| of_a_boot);
        match machine {
            Some(machine) if !failed.iter().any(|it| it == machine) => {
                failed.push(machine.to_owned());
            }
            _ => {}
        }
        if failed.len() >= TIMELINES_MAX {
            break;
        }
    }
    failed
}
