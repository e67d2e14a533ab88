//! Tasks and workflows that built-in workflows have gained since their release.
//!
//! A role may list by name all that a workflow needed then, and must keep working after `content upgrade`. So at
//! schema 9 the permission to use an older step also covers the new one, which only checks or repeats it. The switch to
//! schema 10 writes that into the roles.

use crate::access::{AccessRule, AccessTarget, Verb};
use crate::state::table::{Context, State};
use crate::{Feature, KindOfObject as _, Object, ObjectKind, Reference, Role, Task, Workflow};

/// The content pack, the new task or workflow, and the older one of the same kind.
const ADDED_STEPS: [(&str, &str, &str); 6] = [
    (
        "kubernetes",
        "kubernetes-check-install",
        "kubernetes-install",
    ),
    ("kubernetes", "kubernetes-check-leave", "kubernetes-drain"),
    ("kubernetes", "kubernetes-check-member", "kubernetes-ask"),
    (
        "kubernetes",
        "kubernetes-report-others",
        "kubernetes-report",
    ),
    (
        "kubernetes",
        "kubernetes-save-backup-others",
        "kubernetes-save-backup",
    ),
    (
        "kubernetes",
        "kubernetes-verify-others",
        "kubernetes-verify",
    ),
];

impl State {
    /// The task or workflow whose permission also covers this one, until the roles name it. A site's own object of the same
    /// name has none.
    pub(crate) fn covering_step(&self, reference: &Reference<'_>) -> Option<&'static str> {
        let (pack, _, older) = ADDED_STEPS
            .into_iter()
            .find(|(_, added, _)| *added == reference.key)
            .filter(|_| !self.supports(Feature::NamedSteps))?;
        self.is_of_pack(reference.kind, &reference.key, pack)
            .then_some(older)
    }

    /// Gives each role the added steps that its older ones cover. Tokens name roles, so they follow.
    pub(super) fn name_added_steps(&mut self, context: Context<'_>) {
        for mut role in Vec::from_iter(self.all::<Role>().cloned()) {
            let kinds = [
                (ObjectKind::Task, Task::MANY),
                (ObjectKind::Workflow, Workflow::MANY),
            ];
            let rules = kinds.into_iter().filter_map(|(kind, word)| {
                let names = self.covered_steps(&role, kind);
                (!names.is_empty()).then(|| AccessRule {
                    names: Some(names),
                    ..AccessRule::new(&[Verb::Use], word)
                })
            });
            let rules = Vec::from_iter(rules);
            if !rules.is_empty() {
                role.rules.extend(rules);
                self.write_object(context, Object::Role(role));
            }
        }
    }

    /// The added steps that a role may use only through the older ones, now or after the upgrade of their pack.
    fn covered_steps(&self, role: &Role, kind: ObjectKind) -> Vec<String> {
        let may_use = |name: &str| {
            let target = AccessTarget::named(kind, name);
            role.rules
                .iter()
                .any(|rule| rule.allows(Verb::Use, &target))
        };
        let covered = ADDED_STEPS.into_iter().filter(|(pack, added, older)| {
            let is_installed = self.object(kind, added).is_some();
            let known = if is_installed { added } else { older };
            self.is_of_pack(kind, known, pack) && may_use(older) && !may_use(added)
        });
        covered.map(|(_, added, _)| added.to_owned()).collect()
    }

    fn is_of_pack(&self, kind: ObjectKind, name: &str, pack: &str) -> bool {
        self.content_with(kind, name)
            .is_some_and(|content| content.name == pack)
    }
}
