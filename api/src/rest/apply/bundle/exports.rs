//! An export may be older than the present use of a machine. So it gives a purpose only to a machine that it creates.

use axum::http::HeaderMap;
use muster_site::prepare::Warning;
use muster_storage::State;
use muster_storage::model::{Machine, Object, ObjectKind};
use muster_types::headers::{EXPORT_HEADER, FILES_HEADER, FROM_EXPORT, Files, ORIGINS_HEADER};
use muster_types::{Code, Problem};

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

    /// Gives the object at this position of the request its present purposes, if it is an exported machine.
    pub fn keep_purposes(
        &self,
        state: &State,
        position: usize,
        object: &mut Object,
    ) -> Vec<Warning> {
        let is_exported =
            self.files.are_export || self.origins.name_at(position) == Some(FROM_EXPORT);
        let (Object::Machine(machine), true) = (object, is_exported) else {
            return Vec::new();
        };
        let Some(present) = state.get::<Machine>(&machine.name) else {
            return Vec::new();
        };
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

fn read_files(headers: &HeaderMap, name: &str) -> Result<Files, Problem> {
    let Some(header) = headers.get(name) else {
        return Ok(Files::default());
    };
    header.to_str().ok().and_then(Files::read).ok_or_else(|| {
        let advice = "write each file with the number of its objects, as in a.yaml=3,b.yaml=1";
        Problem::new(Code::Malformed, format!("{name}: {advice}"))
    })
}
