//! What people ask first about a machine. `list`, `describe` and the commands that wait show it.

use std::collections::BTreeMap;

use muster_client::ApiCall;
use muster_model::Settings;
use muster_model::state::MachineStatus;
use muster_types::health::MachineHealth;
use muster_types::lifecycle::{DiskContents, DiskState, DisklessOs, StatusFlag};
use muster_types::machines::{Install, Lock};
use muster_types::objects::{GET_OBJECT, Matches, SEARCH, SearchQuery};
use muster_types::power::Power;
use muster_types::selector::quoted;
use muster_types::values::Time;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::output::{Layout, plain};
use crate::requests::{pages, read};
use crate::{CliError, Context};

const FIELDS: &str = "name,uuid,macs,labels,bootenv,available,address,addresses6,last_seen,install,locked,in_use,power,health,\
                      status,status_reason,status_flag,disk,diskless";

/// How many machines one search names.
pub const KEYS_PER_SEARCH: usize = 50;

/// A machine. What the user may not read is empty.
#[derive(Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
pub struct Overview {
    pub name: String,
    pub uuid: String,
    pub macs: Vec<String>,
    pub labels: BTreeMap<String, String>,
    pub bootenv: String,
    available: Option<bool>,
    pub address: Option<String>,
    pub addresses6: Vec<String>,
    pub last_seen: Option<Time>,
    pub install: Option<Install>,
    pub locked: Option<Lock>,
    pub in_use: Option<Vec<String>>,
    pub power: Option<Power>,
    pub health: Option<MachineHealth>,
    status: Option<String>,
    status_reason: Option<String>,
    status_flag: Option<StatusFlag>,
    pub disk: Option<DiskState>,
    pub diskless: Option<DisklessOs>,
}

impl Overview {
    /// A dash if the user may not read it.
    pub fn status(&self) -> String {
        self.status.clone().unwrap_or_else(|| "-".to_owned())
    }

    pub fn reason(&self) -> Option<&str> {
        match self.status_reason.as_ref() {
            Some(reason) if Some(reason) == self.installed_os() => self.os().map(String::as_str),
            Some(reason) => Some(reason),
            None => self.install.as_ref()?.why.as_deref(),
        }
    }

    pub fn status_with_reason(&self) -> String {
        let reasons: Vec<&str> = self.reason().into_iter().chain(self.obstacle()).collect();
        if reasons.is_empty() {
            return self.status();
        }
        format!("{} ({})", self.status(), reasons.join("; "))
    }

    /// What holds up its boot or its job. The other flags repeat its reason, its problems or its use.
    fn obstacle(&self) -> Option<&str> {
        match self.status_flag.as_ref()? {
            StatusFlag::Stuck => Some("stuck at a job step"),
            StatusFlag::Late => Some("late: its boot has stalled"),
            StatusFlag::Asking => Some("asking for approval"),
            StatusFlag::Waiting if self.bootenv == Settings::hold() => Some("waiting to boot"),
            // Nobody has asked it to wait, so it will not go on by itself.
            StatusFlag::Waiting => Some("on hold: see `muster boot explain`"),
            StatusFlag::Other(word) => Some(word),
            StatusFlag::Suspended
            | StatusFlag::Working
            | StatusFlag::Queued
            | StatusFlag::Broken => None,
        }
    }

    fn is(&self, status: MachineStatus) -> bool {
        self.status() == status.word()
    }

    pub fn is_late(&self) -> bool {
        self.status_flag == Some(StatusFlag::Late)
    }

    pub fn has_failed(&self) -> bool {
        self.is(MachineStatus::Failed)
    }

    pub fn addresses(&self) -> impl Iterator<Item = &String> {
        self.address.iter().chain(&self.addresses6)
    }

    pub fn label_list(&self) -> Vec<String> {
        self.labels
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect()
    }

    /// The bootenv of the OS that it has.
    pub fn installed_os(&self) -> Option<&String> {
        let disk = self.disk.as_ref()?;
        disk.bootenv
            .as_ref()
            .filter(|_| disk.contents == DiskContents::Os)
    }

    /// The diskless OS that it runs.
    pub fn running_diskless(&self) -> Option<&DisklessOs> {
        let os = self.diskless.as_ref();
        os.filter(|os| os.failure.is_none())
    }

    /// Its install, unless that has ended.
    pub fn open_install(&self) -> Option<&Install> {
        self.install
            .as_ref()
            .filter(|install| install.ended_at.is_none())
    }

    /// What people call the OS that it has.
    pub fn os(&self) -> Option<&String> {
        if let Some(running) = self.running_diskless() {
            return Some(&running.title);
        }
        let title = self.disk.as_ref().and_then(|disk| disk.title.as_ref());
        self.installed_os().map(|bootenv| title.unwrap_or(bootenv))
    }

    /// Whether the user may read only some of its fields. An empty one then says nothing.
    pub fn is_partial(&self) -> bool {
        self.in_use.is_none() || self.available.is_none()
    }

    /// What needs attention, and who uses it.
    fn notes(&self) -> String {
        let has_unusual_install = self.open_install().is_some_and(|install| {
            self.installed_os().is_some_and(|os| *os != install.bootenv)
                || install.suspended == Some(true)
        });
        let needs_reason = has_unusual_install
            || self.has_failed()
            || self.is(MachineStatus::Maintenance)
            || self.is(MachineStatus::Netboot);
        let first_install = self
            .open_install()
            .filter(|_| !needs_reason && self.installed_os().is_none());
        let coming_os = first_install.map(|install| {
            format!(
                "gets {}",
                install.title.as_ref().unwrap_or(&install.bootenv)
            )
        });
        let notes = [
            self.reason().filter(|_| needs_reason),
            coming_os.as_deref(),
            self.obstacle(),
            self.running_diskless()
                .filter(|os| !os.current && self.is(MachineStatus::Diskless))
                .map(|_| "a reboot changes its OS"),
            self.locked.as_ref().map(|_| "locked"),
            (self.available == Some(false)).then_some("invalid"),
        ];
        notes
            .into_iter()
            .flatten()
            .chain(self.in_use.iter().flatten().map(String::as_str))
            .collect::<Vec<_>>()
            .join("; ")
    }

    fn row(&self) -> Value {
        // What a BMC has said last may no longer be true if it does not answer.
        let power = self.power.as_ref().map(|power| {
            power
                .state
                .as_ref()
                .filter(|_| power.problem.is_none())
                .map_or("unknown", |state| state.as_str())
        });
        json!({
            "name": self.name, "status": self.status(), "os": self.os(), "power": power,
            "health": self.health.as_ref().map(|health| &health.status),
            "address": self.address, "addresses6": self.addresses6, "last_seen": self.last_seen,
            "macs": self.macs, "bootenv": self.bootenv, "labels": self.label_list(), "notes": self.notes(),
        })
    }
}

/// The machines that a search finds, with the fields of an [`Overview`] and with `further` ones. Empty fields are left out.
pub async fn fields<A, B, Q>(
    context: &Context,
    search: ApiCall<A, B, Q>,
    further: &[&str],
) -> Result<Vec<Value>, CliError> {
    let wanted = [&[FIELDS], further].concat().join(",");
    let mut machines = pages(context, search.query("fields", wanted), None).await?;
    for machine in machines.iter_mut().filter_map(Value::as_object_mut) {
        machine.retain(|_, value| !value.is_null());
    }
    Ok(machines)
}

/// As [`fields`], for the machines whose `name` or `uuid` is one of these.
pub async fn fields_by(
    context: &Context,
    field: &str,
    keys: &[String],
    further: &[&str],
) -> Result<Vec<Value>, CliError> {
    let mut machines = Vec::new();
    for search in searches_by(field, keys) {
        machines.extend(fields(context, search, further).await?);
    }
    Ok(machines)
}

/// The searches for the machines whose `name` or `uuid` is one of these.
pub fn searches_by(field: &str, keys: &[String]) -> Vec<ApiCall<Matches, (), SearchQuery>> {
    let search = |some: &[String]| {
        let values: Vec<String> = some.iter().map(|key| quoted(key)).collect();
        ApiCall::to(&SEARCH, &["machines"])
            .query("where", format!("{field} in ({})", values.join(",")))
    };
    keys.chunks(KEYS_PER_SEARCH).map(search).collect()
}

/// The machines whose `name` or `uuid` is one of these.
pub async fn by(
    context: &Context,
    field: &str,
    keys: &[String],
) -> Result<Vec<Overview>, CliError> {
    fields_by(context, field, keys, &[])
        .await?
        .iter()
        .map(read)
        .collect()
}

/// The machine with this name, UUID, MAC or address.
pub async fn of_key(context: &Context, key: &str) -> Result<Overview, CliError> {
    let machine = context
        .client
        .json(ApiCall::to(&GET_OBJECT, &["machines", key]))
        .await?;
    let found = by(context, "name", &[plain(&machine["name"])]).await?.pop();
    found.ok_or_else(|| CliError::NotFound(format!("machine `{key}` does not exist")))
}

/// The table of `muster machines list`.
pub async fn print_list<A, B, Q>(
    context: &Context,
    search: ApiCall<A, B, Q>,
) -> Result<(), CliError> {
    if context.printer.is_names() {
        let names = pages(context, search.query("fields", "name"), None).await?;
        return context.printer.list(names, &["name"]);
    }
    let machines: Vec<Overview> = read(&fields(context, search, &[]).await?.into())?;
    let mut columns = vec![
        "name",
        "status",
        "os",
        "power",
        "health",
        "address",
        "last_seen",
    ];
    if Layout::chosen().is_wide {
        columns.extend(["macs", "bootenv", "labels"]);
    }
    columns.push("notes");
    context
        .printer
        .list(machines.iter().map(Overview::row).collect(), &columns)
}
