//! Which objects a script or file was made from, with their revisions. It shows what a machine was given, if
//! the machine did something unexpected.

use std::fmt;

use muster_render::template::Sources;
use muster_storage::State;
use muster_storage::model::{Machine, ObjectKind, Revision, Template};
use muster_storage::state::{BootPlan, BootTarget, GLOBAL};

/// After this many bytes, further objects are only counted: loaders read short lines.
const LENGTH_MAX: usize = 1000;

/// What a text was made from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Provenance {
    /// The revision of the state that was read.
    pub revision: Revision,
    /// The objects that were used, each with the revision of its last change.
    parts: Vec<(String, Revision)>,
}

impl Provenance {
    /// The provenance of a boot script: its machine, its bootenv, and the templates of that. If something
    /// keeps the machine from booting its bootenv, the script still names it. None if there is neither a
    /// machine nor a bootenv.
    pub fn of_script(state: &State, plan: &BootPlan<'_>) -> Option<Self> {
        let bootenv = match (&plan.target, plan.machine) {
            (BootTarget::Bootenv(bootenv) | BootTarget::Install { bootenv, .. }, _) => {
                Some(*bootenv)
            }
            (_, Some(machine)) => state.bootenv(state.bootenv_of(machine)),
            (_, None) => return None,
        };
        let files = bootenv.into_iter().flat_map(|bootenv| &bootenv.files);
        let files = files.map(|file| file.template.as_str());
        let arguments = bootenv.map_or("", |bootenv| &bootenv.kernel_args);
        let templates = files.chain(Template::quoted(arguments));
        let bootenv = bootenv.map(|bootenv| bootenv.name.as_str());
        Some(Self::of(state, plan.machine, bootenv, templates))
    }

    /// The provenance of a text that uses these objects, the machine's params, and all templates that the named
    /// ones include or extend. Names that are not templates are ignored.
    pub fn of<'a>(
        state: &State,
        machine: Option<&Machine>,
        bootenv: Option<&str>,
        templates: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let part = |kind: ObjectKind, key: &str| {
            let record = state.object(kind, key)?;
            Some((format!("{kind} {key}"), record.revision))
        };
        let sources = Sources::of(state);
        let templates = sources.reached_from(templates);
        let templates = templates.into_iter();
        let mut parts: Vec<(String, Revision)> = bootenv
            .and_then(|name| part(ObjectKind::Bootenv, name))
            .into_iter()
            .chain(templates.filter_map(|name| part(ObjectKind::Template, name)))
            .chain(machine.and_then(|machine| part(ObjectKind::Machine, &machine.name)))
            .collect();
        let profiles = machine.into_iter().flat_map(|machine| &machine.profiles);
        let profiles = profiles.map(String::as_str).chain([GLOBAL]);
        let profiles = profiles.filter_map(|name| state.object(ObjectKind::Profile, name));
        let declared = state.objects_after(ObjectKind::Param, None);
        let params = profiles.chain(declared).map(|record| record.revision).max();
        parts.extend(params.map(|revision| ("params".to_owned(), revision)));
        Self {
            revision: state.revision(),
            parts,
        }
    }
}

impl fmt::Display for Provenance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut length = 0;
        for (position, (what, revision)) in self.parts.iter().enumerate() {
            if length > LENGTH_MAX {
                return write!(f, " and {} others", self.parts.len() - position);
            }
            let comma = if position == 0 { "" } else { ", " };
            let part = format!("{comma}{what} of {revision}");
            length += part.len();
            f.write_str(&part)?;
        }
        Ok(())
    }
}
