//! The permissions of a user or a token at one moment.

use std::sync::{Arc, LazyLock};

use super::holdings::{Holdings, holdings};
use super::rule::{AccessRule, Verb};
use super::target::{AccessTarget, Scope, TargetPart};
use super::{ADMIN, JOBS};
use crate::{
    Listed as _, Machine, Object, ObjectKind, Provider, Role, Sha256, State, StoredRecord, Token,
    User,
};

static EVERYTHING: LazyLock<[AccessRule; 1]> =
    LazyLock::new(|| [AccessRule::new(&[Verb::Admin], "*")]);

/// The rules of some roles.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Rules {
    fixed: &'static [AccessRule],
    roles: Vec<Arc<StoredRecord<Object>>>,
}

impl Rules {
    fn fixed(fixed: &'static [AccessRule]) -> Self {
        Self {
            fixed,
            roles: Vec::new(),
        }
    }

    fn of_roles<'a>(state: &State, names: impl IntoIterator<Item = &'a String>) -> Self {
        let mut rules = Self::default();
        for name in names {
            if name == ADMIN {
                return Self::fixed(&*EVERYTHING);
            }
            rules
                .roles
                .extend(state.object(ObjectKind::Role, name).cloned());
        }
        rules
    }

    /// Whether they come from no stored role.
    pub(super) fn is_fixed(&self) -> bool {
        self.roles.is_empty()
    }

    pub(super) fn allow(&self, verb: Verb, target: &AccessTarget<'_>) -> bool {
        self.iter().any(|rule| rule.allows(verb, target))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &AccessRule> {
        let roles = self
            .roles
            .iter()
            .filter_map(|record| Role::of(&record.object));
        self.fixed.iter().chain(roles.flat_map(|role| &role.rules))
    }

    /// Whether a selector names this label, in a rule that allows more than the rules without a selector.
    fn depends_on(&self, label: &str) -> bool {
        let anyway = |verb, target: &AccessTarget<'_>| {
            self.iter()
                .any(|it| it.selector.is_none() && it.allows(verb, target))
        };
        self.iter().any(|rule| {
            rule.selector
                .as_ref()
                .is_some_and(|it| it.contains_key(label))
                && !rule.is_within(anyway)
        })
    }
}

/// What somebody may do. Get it anew for each request, because roles change.
#[derive(Clone, Debug, PartialEq)]
pub struct Permissions {
    user: String,
    of_user: Rules,
    /// Set if the request has a token with roles of its own.
    of_token: Option<Rules>,
    /// The hash of the token of the request.
    pub(super) token: Option<Sha256>,
    held: Holdings,
}

impl Permissions {
    /// Decides whether the verb may be done to the target: a rule of the user must allow it, and one of the token too.
    pub fn may(&self, verb: Verb, target: &AccessTarget<'_>) -> bool {
        self.sets()
            .all(|rules| rules.allow(verb, target) || rules.allow_holder(&self.held, verb, target))
    }

    /// As [`Permissions::may`], without what the user may do only while holding a machine. This decides about all that
    /// outlasts a claim, or is older than it.
    pub fn may_by_rule(&self, verb: Verb, target: &AccessTarget<'_>) -> bool {
        self.sets().all(|rules| rules.allow(verb, target))
    }

    /// Whether the permissions on a machine may come from a claim of the user.
    pub(super) fn holds(&self, machine: &str) -> bool {
        self.held.contains_key(machine)
    }

    /// Why the user cannot work on a machine although it is theirs.
    pub(super) fn holder_obstacle(&self, target: &AccessTarget<'_>) -> Option<&str> {
        match &target.key {
            TargetPart::One(name) if target.scope == Scope::MACHINES => {
                self.held.get(&**name)?.obstacle.as_deref()
            }
            _ => None,
        }
    }

    /// The permissions of root on the socket of a node. They do not depend on the state.
    pub fn of_root() -> Self {
        Self {
            user: ADMIN.to_owned(),
            of_user: Rules::fixed(&*EVERYTHING),
            held: Holdings::new(),
            of_token: None,
            token: None,
        }
    }

    /// The permissions of a user. None if the user does not exist or is disabled.
    pub fn of_user(state: &State, name: &str) -> Option<Self> {
        let user = state.user(name).filter(|user| !user.disabled)?;
        let of_user = Rules::of_roles(state, state.roles_of(user));
        Some(Self {
            user: name.to_owned(),
            held: holdings(state, name, &of_user),
            of_user,
            of_token: None,
            token: None,
        })
    }

    /// The permissions of a token. None if its user does not exist or is disabled.
    pub fn of_token(state: &State, token: &Token) -> Option<Self> {
        let of_token = token
            .roles
            .as_ref()
            .map(|roles| Rules::of_roles(state, roles));
        let mut permissions = Self::of_user(state, &token.user)?;
        if let Some(rules) = of_token.as_ref().filter(|_| permissions.held.is_empty()) {
            permissions.held = holdings(state, &token.user, rules);
        }
        Some(Self {
            of_token,
            token: Some(token.hash),
            ..permissions
        })
    }

    /// The name of the user.
    pub fn user(&self) -> &str {
        &self.user
    }

    /// Whether the thing is there for the user: at least one of its fields may be read.
    pub fn sees(&self, target: &AccessTarget<'_>) -> bool {
        self.may(Verb::Read, &target.any_field())
    }

    /// Whether a job may be read. It belongs to its machines, and its texts may name any of them.
    pub fn sees_job(&self, state: &State, job: u64) -> bool {
        let reads = |machine: &Machine| {
            let jobs = AccessTarget::machine(machine).field(JOBS);
            // A holder does not see the jobs of earlier holders.
            match self.held.get(&machine.name) {
                Some(holding) if job >= holding.first_job => self.may(Verb::Read, &jobs),
                _ => self.may_by_rule(Verb::Read, &jobs),
            }
        };
        self.may(Verb::Read, &AccessTarget::all(Scope::MACHINES).field(JOBS))
            || state.job(job).is_some_and(|(job, _)| {
                job.ordered_by.0 == self.user
                    || job
                        .skipped
                        .iter()
                        .all(|skipped| state.machine_with_uuid(skipped.machine).is_none_or(reads))
            }) && state
                .runs(job)
                .all(|it| state.machine_with_uuid(it.machine).is_some_and(reads))
    }

    /// Whether everything is allowed.
    pub fn is_administrator(&self) -> bool {
        Scope::all().all(|scope| self.may(Verb::Admin, &AccessTarget::all(scope)))
            && [Verb::Power, Verb::Run]
                .into_iter()
                .all(|verb| self.may(verb, &AccessTarget::all(Scope::MACHINES)))
    }

    /// Whether these are the permissions of a token with roles of its own.
    pub fn is_narrowed(&self) -> bool {
        self.of_token.is_some()
    }

    /// Whether everything is allowed that the role allows.
    pub fn covers(&self, role: &Role) -> bool {
        role.rules.iter().all(|rule| {
            let limit = rule.limit.unwrap_or(u32::MAX);
            rule.is_within(|verb, target| {
                self.may_by_rule(verb, target)
                    && (verb != Verb::Claim || limit <= self.limit_on(target))
            })
        })
    }

    /// Whether a change of this label can change these permissions.
    pub(super) fn depends_on(&self, label: &str) -> bool {
        self.sets().any(|rules| rules.depends_on(label))
    }

    pub(super) fn sets(&self) -> impl Iterator<Item = &Rules> {
        std::iter::once(&self.of_user).chain(&self.of_token)
    }
}

impl State {
    /// The names of a user's roles: its own, and those that its provider gives to its groups. A name may come twice.
    pub fn roles_of<'a>(&'a self, user: &'a User) -> impl Iterator<Item = &'a String> {
        let by_groups = self.roles_by_group(user).map(|(_, role)| role);
        user.roles.iter().flatten().chain(by_groups)
    }

    /// The groups of a person, each with a role that the provider gives to it.
    pub fn roles_by_group<'a>(
        &'a self,
        user: &'a User,
    ) -> impl Iterator<Item = (&'a String, &'a String)> {
        user.identity.iter().flat_map(|identity| {
            let providers = self
                .all::<Provider>()
                .filter(|it| it.issuer == identity.issuer);
            providers.flat_map(move |provider| {
                identity.groups.iter().flat_map(move |group| {
                    let roles = provider.groups.get(group).into_iter().flatten();
                    roles.map(move |role| (group, role))
                })
            })
        })
    }
}
