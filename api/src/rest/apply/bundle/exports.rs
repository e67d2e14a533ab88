//! An export may be older than the present use of a machine. So it gives a purpose only to a machine that it creates.

use axum::http::HeaderMap;
use muster_site::prepare::Warning;
use muster_storage::State;
use muster_storage::model::{Machine, Object, ObjectKind, Task};
use muster_storage::state::MachineUse;
use muster_types::headers::{EXPORT_HEADER, FILES_HEADER, FROM_EXPORT, Files, ORIGINS_HEADER};
use muster_types::{Code, Problem};

use crate::rest::apply::problems::Sent;

/// Where the objects of a request come from, as far as the client says so.
#[derive(Clone)]
pub struct Sources {
    pub files: Files,
    origins: Files,
}

impl Sources {
    pub fn read(headers: &HeaderMap) -> Result<Self, Problem> {
        let mut files = read_files(headers, FILES_HEADER)?;
        files.are_export = headers.contains_key(EXPORT_HEADER);
        let origins = read_files(headers, ORIGINS_HEADER)?;
        Ok(Self { files, origins })
    }

    pub fn is_exported(&self, sent: &Sent) -> bool {
        self.files.are_export || self.origins.name_at(sent.index) == Some(FROM_EXPORT)
    }

    /// Gives an object of the request its present purposes, if it is an exported machine.
    pub fn keep_purposes(&self, state: &State, sent: &Sent, object: &mut Object) -> Vec<Warning> {
        let Object::Machine(machine) = object else {
            return Vec::new();
        };
        let Some(present) = state.get::<Machine>(&machine.name) else {
            return Vec::new();
        };
        if !self.is_exported(sent) && !looks_like_old_export(state, sent, machine, present) {
            return Vec::new();
        }
        let warning = |text| Warning {
            kind: ObjectKind::Machine,
            key: present.name.clone(),
            text: format!("it comes from an export, so {text}"),
        };
        state
            .keep_purposes(machine, present)
            .into_iter()
            .map(warning)
            .collect()
    }
}

/// An export in JSON, or an old one, has no comment that marks it. But unlike a file that people write, it has
/// what jobs have stored. That counts if it would bring back a purpose that a release may have ended.
fn looks_like_old_export(state: &State, sent: &Sent, machine: &Machine, present: &Machine) -> bool {
    let is_stored_by_jobs = |used: MachineUse| {
        let mut kept = state.all::<Task>().flat_map(Task::kept);
        matches!(used, MachineUse::Purpose { param, .. } if kept.any(|name| *name == param))
    };
    sent.draft
        .as_ref()
        .is_ok_and(|draft| draft.read_at.is_none())
        && state.tenancy(present.uuid).is_some()
        && state.gains_purpose(present, machine)
        && state.purposes_of(machine).any(is_stored_by_jobs)
}

fn read_files(headers: &HeaderMap, name: &str) -> Result<Files, Problem> {
    let Some(header) = headers.get(name) else {
        return Ok(Files::default());
    };
    header.to_str().ok().and_then(Files::read).ok_or_else(|| {
        let advice = "write each file with the number of its objects, as in a.yaml=3,b.yaml=1";
        Problem::new(Code::Malformed, format!("{name}: {advice}"))
    })
}
