//! What holds for users, roles, providers and webhooks, whoever writes them and however.

use crate::access::ADMIN;
use crate::journal::{Proof, Receiver, Stream};
use crate::schema;
use crate::state::audit::journal::TAIL_OCTETS_MAX;
use crate::state::budgets::{Budget, row_cost};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{
    Command, Listed as _, Machine, Object, ObjectKind, Rejection, Role, Settings, SignOnSession,
    SiteDhcp, StoredRecord, Token, User, Webhook,
};

/// The schema that brought roles. Settings that need only an older one have none of the fields that came with it.
const SCHEMA_OF_ROLES: u16 = 4;

impl State {
    /// An object with the fields filled in that a write may leave out. So a program that knows no roles removes none.
    pub fn completed(&self, object: &Object, actor: &str) -> Object {
        let mut object = object.clone();
        match &mut object {
            Object::Machine(machine) => {
                let known = self.get::<Machine>(&machine.name);
                if machine.uuid.is_nil() {
                    machine.uuid = known.map(|it| it.uuid).unwrap_or_default();
                }
                // Whoever has read the machine sends a temporary bootenv back. That is no configuration.
                if let Some(known) = known.filter(|it| self.bootenv_of(it) == machine.bootenv) {
                    machine.bootenv.clone_from(&known.bootenv);
                }
                // A file from before its MACs were known must not take them away.
                if machine.macs.is_empty() && machine.has_real_bmc() {
                    machine.macs = known.map(|it| it.macs.clone()).unwrap_or_default();
                }
            }
            Object::User(user) => {
                let known = self.user(&user.name);
                let roles = known.map_or_else(
                    || self.settings().default_roles.clone(),
                    |it| it.roles.clone(),
                );
                // Programs that know no roles create no service accounts.
                let roles = roles.filter(|_| known.is_some() || user.has_password());
                user.disabled |= user.roles.is_none() && known.is_some_and(|it| it.disabled);
                user.roles.get_or_insert(roles.unwrap_or_default());
                user.identity = known.and_then(|it| it.identity.clone());
            }
            Object::Settings(settings) => {
                let known = self.settings().clone();
                // Whoever has read these settings sends `default_roles` back.
                // The API puts back `dhcp` and `dns_forwarders` for everybody, so they do not tell.
                let sent = Settings {
                    dhcp: SiteDhcp::default(),
                    dns_forwarders: Vec::new(),
                    ..Settings::clone(settings)
                };
                if known.default_roles.is_some() && schema::needs(&sent) < SCHEMA_OF_ROLES {
                    (settings.site_names, settings.balancers) = (known.site_names, known.balancers);
                    (settings.journal, settings.syslog) = (known.journal, known.syslog);
                }
                settings.virtual_ips = settings.virtual_ips.take().or(known.virtual_ips);
                settings.default_roles = settings.default_roles.take().or(known.default_roles);
                settings.password_min_length =
                    settings.password_min_length.or(known.password_min_length);
            }
            Object::Webhook(webhook) if webhook.owner.is_empty() => {
                self.get::<Webhook>(&webhook.name)
                    .map_or(actor, |it| &it.owner)
                    .clone_into(&mut webhook.owner);
            }
            _ => {}
        }
        object
    }

    /// As [`State::completed`], for an object that was merged from the stored one. What it lacks was removed on purpose.
    pub fn merged(&self, object: &Object, actor: &str) -> Object {
        let mut object = object.clone();
        match &mut object {
            Object::User(user) if self.user(&user.name).is_some() => {
                user.roles.get_or_insert_default();
            }
            Object::Settings(settings) => {
                let known = self.settings().clone();
                settings.default_roles = settings
                    .default_roles
                    .take()
                    .or(known.default_roles.map(|_| Vec::new()));
                let usual = known
                    .password_min_length
                    .map(|_| Settings::PASSWORD_MIN_LENGTH);
                settings.password_min_length = settings.password_min_length.or(usual);
            }
            _ => {}
        }
        self.completed(&object, actor)
    }

    /// Stores the built-in roles that the state lacks. They are no events, because nobody wrote them.
    pub(in crate::state) fn store_built_in_roles(&mut self, context: Context<'_>) {
        let all = Role::built_in().into_iter().chain([Role::job_operator()]);
        for role in Vec::from_iter(all.filter(|it| self.get::<Role>(&it.name).is_none())) {
            let key = RowKey::Object(ObjectKind::Role, role.name.clone());
            let (revision, at) = (context.revision, context.at);
            let record = StoredRecord {
                revision,
                created_at: at,
                updated_at: at,
                object: Object::Role(role),
            };
            self.put(key, Some(StateRow::Object(Box::new(record))));
        }
    }

    /// Lets the passwords of a lost cluster wait for an administrator. Root on the socket of a node needs none.
    ///
    /// This is no log entry, because a restore keeps the schema, and no rule may refuse it.
    pub fn suspend_passwords(&mut self) {
        for known in Vec::from_iter(self.objects_after(ObjectKind::User, None).cloned()) {
            let mut record = StoredRecord::clone(&known);
            if let Object::User(user) = &mut record.object
                && user.has_password()
                && !user.is_password_suspended()
            {
                user.password_hash.insert(0, User::SUSPENDED);
                let key = RowKey::Object(ObjectKind::User, user.name.clone());
                self.put(key, Some(StateRow::Object(Box::new(record))));
            }
        }
        self.undo.clear();
    }

    /// Refuses a proposal whose user or token was taken back while it was on its way, or that cannot be recorded.
    pub(in crate::state) fn check_author(
        &self,
        context: Context<'_>,
        command: &Command,
    ) -> Result<(), Rejection> {
        // A node has left the quorum before its row is removed, so that step must not fail.
        let origin = context
            .origin
            .filter(|_| !matches!(command, Command::RemoveMember { .. }));
        let Some(origin) = origin.filter(|it| matches!(it.proof, Proof::Password | Proof::Token))
        else {
            return Ok(());
        };
        if self.user(&context.actor.0).is_none_or(|user| user.disabled)
            || origin
                .token
                .as_ref()
                .is_some_and(|id| self.token_with_id(id).is_none())
        {
            return Err(Rejection::Revoked);
        }
        let removes = matches!(
            command,
            Command::Delete { .. } | Command::RevokeToken { .. } | Command::RevokeTokens { .. }
        );
        if !removes && self.tail_octets(Stream::Audit) > TAIL_OCTETS_MAX {
            let why =
                "the audit log cannot be written to the disks of the nodes; run `muster doctor`";
            return Err(Rejection::Conflict(why.into()));
        }
        Ok(())
    }

    /// Refuses a proposal that leaves nobody who can sign on as an administrator when the provider is away.
    pub(in crate::state) fn check_administrator_stays(&self) -> Result<(), Rejection> {
        let is_one = |user: &User| {
            user.has_password()
                && !user.disabled
                && user.roles.iter().flatten().any(|it| it == ADMIN)
        };
        let changed = self.undo.iter().find_map(|(_, row)| match row {
            Some(StateRow::Object(record)) => User::of(&record.object).filter(|it| is_one(it)),
            _ => None,
        });
        match changed {
            Some(User { name, .. }) if !self.all::<User>().any(is_one) => {
                Err(Rejection::Conflict(format!(
                    "user `{name}` is the last administrator with a password; first give another one the role `{ADMIN}`"
                )))
            }
            _ => Ok(()),
        }
    }

    /// Ends what depended on the old version of an object, which has just been written or deleted.
    pub(in crate::state) fn follow_change(
        &mut self,
        context: Context<'_>,
        old: Option<&Object>,
        kind: ObjectKind,
        key: &str,
    ) -> Result<(), Rejection> {
        match (kind, old) {
            (ObjectKind::Machine, _) => {
                let new = self.object(kind, key).cloned();
                let new = new.as_ref().and_then(|it| Machine::of(&it.object));
                let old = old.and_then(Machine::of);
                self.follow_macs(context, old, new)?;
                self.follow_bmc(context, old, new);
                if let Some(new) = new {
                    self.recognise_unerased(context, new);
                    if old.is_none() {
                        self.recognise_deleted(context, new);
                    }
                }
            }
            (_, Some(Object::User(old))) => return self.follow_user(context, old),
            (_, Some(Object::Provider(old))) if self.provider_of(&old.issuer).is_none() => {
                self.end_sessions(&old.issuer, None, None);
                self.put(RowKey::ProviderKeys(old.issuer.clone()), None);
            }
            // Its sessions rest on tokens and groups that no longer count.
            (_, Some(Object::Provider(old)))
                if self.provider_of(&old.issuer).is_some_and(|new| {
                    (&new.client_id, &new.groups_claim) != (&old.client_id, &old.groups_claim)
                }) =>
            {
                self.end_sessions(&old.issuer, None, None);
            }
            (_, Some(Object::Param(old))) if old.secure && !self.is_secure(key) => {
                if !self.journal.former_secrets.contains_key(key) {
                    self.check_room(Budget::FormerSecrets, 0, row_cost(&key))?;
                }
                self.put(
                    RowKey::FormerSecret(key.to_owned()),
                    Some(StateRow::FormerSecret(key.to_owned(), context.revision)),
                );
            }
            // A later role with this name must not widen them.
            (ObjectKind::Role, _) if self.object(kind, key).is_none() => {
                let naming = self
                    .tokens()
                    .filter(|it| it.roles.iter().flatten().any(|role| role == key));
                for mut token in naming.cloned().collect::<Vec<_>>() {
                    token
                        .roles
                        .get_or_insert_default()
                        .retain(|role| role != key);
                    self.put_token(token);
                }
            }
            (ObjectKind::Webhook, _) => self.settle_receiver(
                Receiver::Webhook(key.to_owned()),
                self.object(kind, key).is_some(),
            ),
            (ObjectKind::Settings, _) => {
                self.settle_receiver(Receiver::Syslog, self.settings().syslog.is_some())
            }
            _ => {}
        }
        Ok(())
    }

    fn follow_user(&mut self, context: Context<'_>, old: &User) -> Result<(), Rejection> {
        let new = self.user(&old.name).cloned();
        // The session that changes the password goes on.
        let acting = context.origin.and_then(|it| it.token.as_ref());
        let ends = |token: &Token| match &new {
            Some(new) if !new.disabled => {
                new.password_hash != old.password_hash
                    && token.session == Some(SignOnSession::Password)
                    && acting != Some(&token.id())
            }
            _ => true,
        };
        self.revoke(|_, token| token.user == old.name && ends(token));
        if new.is_none() {
            self.orphan_claims(context, &old.name);
        }
        let orphans = self
            .all::<Webhook>()
            .filter(|it| new.is_none() && it.owner == old.name);
        for name in orphans.map(|it| it.name.clone()).collect::<Vec<_>>() {
            self.remove_object(context, ObjectKind::Webhook, &name)?;
        }
        Ok(())
    }
}
