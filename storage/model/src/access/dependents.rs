//! Which objects an object uses, and which machines depend on an object, however indirectly.

use std::collections::{BTreeMap, BTreeSet};

use super::texts::{computed_names, is_param, mentions, template_names};
use crate::state::GLOBAL;
use crate::{Machine, Object, ObjectKind, State};

pub(super) type Name = (ObjectKind, String);

/// For each name, the objects that use it.
pub(super) struct Dependents<'a> {
    state: &'a State,
    users: BTreeMap<Name, Vec<&'a Object>>,
    /// The objects that compute the name of a template, so that they may use any.
    computing: Vec<&'a Object>,
}

impl<'a> Dependents<'a> {
    pub fn of(state: &'a State) -> Self {
        let mut users = BTreeMap::<Name, Vec<&Object>>::new();
        let mut computing = Vec::new();
        for object in objects(state) {
            let named = object.references().map(|it| (it.kind, it.key.into_owned()));
            let temporary = match object {
                Object::Machine(it) => state.temporary_bootenv(it.uuid),
                _ => None,
            };
            let named = named.chain(temporary.map(|it| (ObjectKind::Bootenv, it.to_owned())));
            let templates = template_names(object)
                .into_iter()
                .map(|it| (ObjectKind::Template, it.to_owned()));
            // A bootenv boots whichever medium has its OS.
            let os = match object {
                Object::Bootenv(it) => it.os.clone().map(|os| (ObjectKind::Medium, os)),
                _ => None,
            };
            for name in named.chain(templates).chain(os) {
                users.entry(name).or_default().push(object);
            }
            // Content renders its hooks, whatever it calls them.
            if computed_names(object).any(|it| !is_param(it))
                && state.content_with(object.kind(), &object.key()).is_none()
            {
                computing.push(object);
            }
        }
        Self {
            state,
            users,
            computing,
        }
    }

    /// The machines that boot differently when this object changes. None if it is for all machines, future ones too.
    pub fn machines(&self, changed: &Object) -> Option<Vec<&'a Machine>> {
        let (mut open, mut seen, mut machines) = (vec![changed], BTreeSet::new(), Vec::new());
        match changed {
            // Any firmware may ask for it as a loader, or as a module of one.
            Object::Artifact(it) if !it.path.contains('/') => return None,
            Object::Artifact(it) => {
                open.extend(objects(self.state).filter(|user| may_fetch(user, &it.path)))
            }
            _ => {}
        }
        let mut computing = self.computing.iter();
        while let Some(object) = open.pop() {
            if object.kind() == ObjectKind::Template {
                open.extend(&mut computing);
            }
            let name = match object {
                Object::Machine(it) => {
                    machines.extend(self.state.get::<Machine>(&it.name));
                    continue;
                }
                Object::Profile(it) if it.name == GLOBAL => return None,
                Object::Param(_)
                | Object::Content(_)
                | Object::Settings(_)
                | Object::Subnet(_)
                | Object::Subnet6(_)
                | Object::Reservation(_) => {
                    return None;
                }
                Object::Medium(it) => (ObjectKind::Medium, it.os.clone().unwrap_or_default()),
                _ => (object.kind(), object.key()),
            };
            let users = self.users.get(&name).into_iter().flatten();
            if seen.insert(name) {
                open.extend(users);
            }
        }
        Some(machines)
    }

    /// The tasks whose scripts may include a template, however indirectly.
    pub fn tasks(&self, template: &str) -> Vec<&'a Object> {
        let users = |name: &str| {
            self.users
                .get(&(ObjectKind::Template, name.to_owned()))
                .into_iter()
                .flatten()
        };
        let (mut open, mut seen, mut tasks) = (
            Vec::from_iter(users(template).chain(&self.computing)),
            BTreeSet::new(),
            Vec::new(),
        );
        let all = self
            .state
            .objects_after(ObjectKind::Task, None)
            .map(|it| &it.object);
        tasks.extend(all.filter(|it| computed_names(it).next().is_some()));
        while let Some(object) = open.pop() {
            match object {
                Object::Task(_) => tasks.push(*object),
                Object::Template(it) if seen.insert(&it.name) => open.extend(users(&it.name)),
                _ => {}
            }
        }
        tasks
    }
}

fn objects(state: &State) -> impl Iterator<Item = &Object> {
    let kinds = ObjectKind::ALL.into_iter();
    kinds
        .flat_map(|kind| state.objects_after(kind, None))
        .map(|record| &record.object)
}

/// Whether an object leads machines to an artifact that it need not refer to. A loader fetches modules from its folder.
fn may_fetch(object: &Object, path: &str) -> bool {
    let mut loaders = object.references().filter(|it| it.loader_of.is_some());
    mentions(object, path)
        || loaders.any(|loader| {
            let below = loader
                .key
                .rsplit_once('/')
                .and_then(|(folder, _)| path.strip_prefix(folder));
            below.is_some_and(|it| it.starts_with('/'))
        })
}
