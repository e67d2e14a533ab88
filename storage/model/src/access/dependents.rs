//! Which objects an object uses, and which machines depend on an object, however indirectly.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::state::GLOBAL;
use crate::{Machine, Object, ObjectKind, State, Template};

pub(super) type Name = (ObjectKind, String);

/// The texts in an object that may name a template: quoted ones in templates, and values of params, which can be hooks.
pub(super) fn template_names(object: &Object) -> Vec<&str> {
    let texts: Vec<&String> = match object {
        Object::Template(it) => vec![&it.contents],
        Object::Bootenv(it) => vec![&it.kernel_args],
        Object::Machine(it) => it.options.values().collect(),
        Object::Subnet(it) => it.options.values().collect(),
        Object::Param(it) => return it.default.iter().filter_map(Value::as_str).collect(),
        _ => Vec::new(),
    };
    let values = object.params().into_iter().flat_map(|it| it.plain.values());
    texts
        .into_iter()
        .flat_map(|it| Template::quoted(it))
        .chain(values.filter_map(Value::as_str))
        .collect()
}

/// For each name, the objects that use it.
pub(super) struct Dependents<'a> {
    state: &'a State,
    users: BTreeMap<Name, Vec<&'a Object>>,
}

impl<'a> Dependents<'a> {
    pub fn of(state: &'a State) -> Self {
        let mut users = BTreeMap::<Name, Vec<&Object>>::new();
        for record in ObjectKind::ALL
            .into_iter()
            .flat_map(|kind| state.objects_after(kind, None))
        {
            let object = &record.object;
            let named = object.references().map(|it| (it.kind, it.key.into_owned()));
            let templates = template_names(object)
                .into_iter()
                .map(|it| (ObjectKind::Template, it.to_owned()));
            // A bootenv boots whichever medium has its system.
            let system = match object {
                Object::Bootenv(it) => it.system.clone().map(|system| (ObjectKind::Medium, system)),
                _ => None,
            };
            for name in named.chain(templates).chain(system) {
                users.entry(name).or_default().push(object);
            }
        }
        Self { state, users }
    }

    /// The machines that boot differently when this object changes. None if it is for all machines, future ones too.
    pub fn machines(&self, changed: &Object) -> Option<Vec<&'a Machine>> {
        let (mut open, mut seen, mut machines) = (vec![changed], BTreeSet::new(), Vec::new());
        while let Some(object) = open.pop() {
            let name = match object {
                Object::Machine(it) => {
                    machines.extend(self.state.get::<Machine>(&it.name));
                    continue;
                }
                Object::Profile(it) if it.name == GLOBAL => return None,
                Object::Param(_) | Object::Content(_) | Object::Settings(_) | Object::Subnet(_) => {
                    return None;
                }
                Object::Medium(it) => (ObjectKind::Medium, it.system.clone().unwrap_or_default()),
                _ => (object.kind(), object.key()),
            };
            let users = self.users.get(&name).into_iter().flatten();
            if seen.insert(name) {
                open.extend(users);
            }
        }
        Some(machines)
    }
}
