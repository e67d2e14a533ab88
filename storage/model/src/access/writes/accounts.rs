//! The permissions for whatever gives permissions: users, roles, tokens, providers, webhooks and some settings. Nobody gives more
//! than he has, or takes over somebody who has more.

use super::{Check, Denied};
use crate::access::{AccessTarget, Scope, Verb};
use crate::{Object, Role, Subnet6, Token, User, Zone};

/// The settings that only administrators change: they decide who gets in, what is recorded, what BMCs are sent, or when
/// the schema is raised.
const ADMIN_SETTINGS: [&str; 11] = [
    "finalize_after_secs",
    "browser_origins",
    "default_roles",
    "password_min_length",
    "site_names",
    "balancers",
    "journal",
    "syslog",
    "service_addresses",
    "bmc_base_url",
    "bmc_quirks",
];

impl Check<'_> {
    /// Checks one version of an object that is written or deleted.
    pub(super) fn account(&self, verb: Verb, object: &Object) -> Result<(), Denied> {
        let why = match object {
            Object::User(user) if !self.covers(user) => {
                format!("user `{}` has permissions that you lack", user.name)
            }
            Object::Role(role) if !self.permissions.covers(role) => {
                format!("role `{}` has permissions that you lack", role.name)
            }
            Object::Provider(_) => "a provider decides who gets in".to_owned(),
            Object::PowerDriver(_) => "a driver decides which URLs the nodes call".to_owned(),
            Object::DiscoveryRule(_) => {
                "a rule gives the secrets of its profiles to machines that nobody knows".to_owned()
            }
            Object::Webhook(it) if !self.is_self(&it.owner) => format!(
                "a webhook sees all that its owner `{}` may read, so it needs that user with all of its permissions",
                it.owner
            ),
            Object::Settings(_) => {
                let fields = Object::Settings(Box::new(self.state.settings().clone()))
                    .changed_fields(object);
                let mut tops = fields.iter().filter_map(|it| it.split('.').next());
                match tops.find(|it| ADMIN_SETTINGS.contains(it)) {
                    Some(field) => format!("{field}: you may not change this setting"),
                    None => return Ok(()),
                }
            }
            Object::Subnet6(subnet) if self.changes_virtual_ip(verb, subnet) => {
                "service_address: you may not change a virtual IP".to_owned()
            }
            Object::Zone(zone) if self.changes_publishing(verb, zone) => {
                "its publishing decides where the nodes connect, and what they sign".to_owned()
            }
            _ if self.sets_bmc_command(object) => {
                "bmc.ssh: the BMC runs these commands with the stored password".to_owned()
            }
            _ => return Ok(()),
        };
        Err(Denied::because(
            verb,
            &AccessTarget::object(self.state, object),
            format!("{why}; ask an administrator"),
        ))
    }

    fn sets_bmc_command(&self, object: &Object) -> bool {
        let commands = |object: &Object| {
            let ssh = object.bmc().and_then(|bmc| bmc.ssh.as_ref());
            ssh.map(|ssh| [ssh.start_command.clone(), ssh.kill_command.clone()])
                .unwrap_or_default()
        };
        let stored = self.state.object(object.kind(), &object.key());
        let stored = stored
            .map(|record| commands(&record.object))
            .unwrap_or_default();
        commands(object)
            .into_iter()
            .zip(stored)
            .any(|(new, old)| new.is_some() && new != old)
    }

    /// A virtual IP is in the certificate of each node, and can be taken from another host.
    fn changes_virtual_ip(&self, verb: Verb, subnet: &Subnet6) -> bool {
        let stored = self.state.get::<Subnet6>(&subnet.name);
        let wanted = subnet.virtual_ip.filter(|_| verb != Verb::Delete);
        stored.and_then(|stored| stored.virtual_ip) != wanted
    }

    fn changes_publishing(&self, verb: Verb, zone: &Zone) -> bool {
        let stored = self.state.get::<Zone>(&zone.name);
        let other = stored.filter(|_| verb != Verb::Delete).cloned();
        let changed =
            Object::Zone(other.unwrap_or_default()).changed_fields(&Object::Zone(zone.clone()));
        changed
            .iter()
            .any(|field| Zone::PUBLISHING_FIELDS.contains(&field.as_str()))
    }

    /// Whether a user changes its own password, and nothing else.
    pub(super) fn is_own_password(&self, new: &Object, fields: &[String]) -> bool {
        matches!(new, Object::User(user) if self.is_self(&user.name)
            && self.program_token().is_none()
            && user.has_password()
            && self.state.user(&user.name).is_some_and(User::has_password)
            && fields.iter().all(|it| it == "password"))
    }

    pub(super) fn add_token(&self, token: &Token) -> Result<(), Denied> {
        let parent = token
            .parent
            .and_then(|hash| self.state.token(&hash, self.state.time()));
        if token.user == self.permissions.user() && parent.is_some_and(|it| it.roles == token.roles)
        {
            return Ok(());
        }
        let ends_with = |own: &Token| {
            own.made_by.is_none()
                && token.made_by == Some(own.hash)
                && token.expires_at <= own.expires_at
        };
        if self.owns_tokens(&token.user) && self.program_token().is_none_or(ends_with) {
            return Ok(());
        }
        self.administer(&token.user)
            .map_err(|denied| match token.user == self.permissions.user() {
                true => {
                    let why = "this token cannot create others; log in, or ask an administrator";
                    Denied::because(
                        Verb::Admin,
                        &AccessTarget::named(Scope::USERS, &token.user),
                        why,
                    )
                }
                false => denied,
            })
    }

    pub(super) fn manage_tokens(&self, user: &str) -> Result<(), Denied> {
        if self.owns_tokens(user) {
            Ok(())
        } else {
            self.administer(user)
        }
    }

    /// People manage their own tokens. Those of a service account belong to different programs.
    fn owns_tokens(&self, user: &str) -> bool {
        self.is_self(user) && !self.state.user(user).is_some_and(User::is_service_account)
    }

    fn administer(&self, name: &str) -> Result<(), Denied> {
        self.permissions
            .require(Verb::Admin, &AccessTarget::named(Scope::USERS, name))?;
        let user = self.state.user(name).cloned();
        user.map_or(Ok(()), |user| {
            self.account(Verb::Admin, &Object::User(user))
        })
    }

    /// The token of the request, if it is that of a program. A thief must not get credentials with it that outlast it.
    fn program_token(&self) -> Option<&Token> {
        let token = self
            .state
            .token(&self.permissions.token?, self.state.time());
        token.filter(|it| it.name.is_some() || it.made_by.is_some())
    }

    /// A token with roles of its own does not count as its user: it could get the user's other permissions.
    fn is_self(&self, user: &str) -> bool {
        user == self.permissions.user() && !self.permissions.is_narrowed()
    }

    fn covers(&self, user: &User) -> bool {
        let mut roles = self
            .state
            .roles_of(user)
            .filter_map(|name| self.state.get::<Role>(name));
        roles.all(|role| self.permissions.covers(role))
    }
}
