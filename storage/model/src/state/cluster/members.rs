//! Founds the cluster, adds and removes nodes, and forgets what has expired.

use std::net::Ipv4Addr;

use crate::access::ADMIN;
use crate::command::{Effect, Founding, Refounding, Rejection};
use crate::event::{ChangeAction, Subject};
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{ClusterIdentity, Context, Meta, NextAuthority, State};
use crate::{
    Identifier, JoinToken, Member, NodeId, Object, Settings, Sha256, StoredRecord, Timestamp, User,
};

impl State {
    pub(in crate::state) fn found(
        &mut self,
        context: Context<'_>,
        founding: &Founding,
    ) -> Result<Effect, Rejection> {
        if self.cluster.is_some() {
            return Err(Rejection::Conflict("the cluster already exists".into()));
        }
        self.put(
            RowKey::Cluster,
            Some(StateRow::Cluster(ClusterIdentity {
                id: founding.cluster_id,
                ca_pem: founding.ca_pem.clone(),
                ca_key_sealed: founding.ca_key_sealed.clone(),
                keyring: founding.keyring.clone(),
                keyring_generation: 0,
                next_ca: None,
                first_ca_sha256: None,
                ca_succession: String::new(),
                key_change: None,
                restored_at: None,
            })),
        );
        let member = Member {
            id: NodeId(1),
            ..founding.member.clone()
        };
        // A new cluster begins with the newest schema, because there are no other nodes that may not support it.
        let meta = Meta {
            schema: member.max_schema,
            ..self.meta.clone()
        };
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
        self.write_member(context, member, ChangeAction::Created);
        self.store_built_in_roles(context);
        for object in [
            Object::Settings(Box::new(Settings::with_roles())),
            Object::User(User {
                name: ADMIN.into(),
                roles: Some(vec![ADMIN.to_owned()]),
                password_hash: founding.admin_password_hash.clone(),
                ..User::default()
            }),
        ] {
            self.write_object(context, object);
        }
        Ok(Effect::Member(NodeId(1)))
    }

    pub(in crate::state) fn refound(
        &mut self,
        context: Context<'_>,
        refounding: &Refounding,
    ) -> Result<Effect, Rejection> {
        let restored = ClusterIdentity {
            key_change: None,
            restored_at: Some(context.at),
            ..self.refounded_identity(refounding)?
        };
        self.disband(context, restored)?;
        // Tokens may have been revoked after the backup was made. They must not become valid again.
        let join_tokens = self.join_tokens.keys().copied().map(RowKey::JoinToken);
        let tokens = self.tokens.keys().copied().map(RowKey::Token);
        for token in join_tokens.chain(tokens).collect::<Vec<_>>() {
            self.put(token, None);
        }
        let id = self.enter_member(context, &refounding.member);
        self.suspend_installs(crate::Install::is_active);
        self.doubt_restored_disks(context);
        self.forget_unconfirmed_nodes();
        self.pause(context);
        Ok(Effect::Member(id))
    }

    /// The identity of the cluster with a new id, and with its keys under a new members' key.
    pub(in crate::state) fn refounded_identity(
        &self,
        refounding: &Refounding,
    ) -> Result<ClusterIdentity, Rejection> {
        let Some(cluster) = self.cluster.as_deref().cloned() else {
            return Err(Rejection::Conflict("the cluster does not exist yet".into()));
        };
        // The agents may have finished the rotation after the backup was made.
        let next_ca = cluster.next_ca.zip(refounding.next_ca_key_sealed.clone());
        Ok(ClusterIdentity {
            id: refounding.cluster_id,
            ca_key_sealed: refounding.ca_key_sealed.clone(),
            keyring: refounding.keyring.clone(),
            keyring_generation: 0,
            next_ca: next_ca.map(|(next, key_sealed)| NextAuthority { key_sealed, ..next }),
            ..cluster
        })
    }

    /// Gives the cluster another identity, and removes all members.
    pub(in crate::state) fn disband(
        &mut self,
        context: Context<'_>,
        identity: ClusterIdentity,
    ) -> Result<(), Rejection> {
        self.put(RowKey::Cluster, Some(StateRow::Cluster(identity)));
        for node in self.members.keys().copied().collect::<Vec<_>>() {
            self.remove_member(context, node)?;
        }
        Ok(())
    }

    /// Adds a member. Its id is the revision, which is unique also if several nodes join in the same log entry.
    pub(in crate::state) fn enter_member(
        &mut self,
        context: Context<'_>,
        member: &Member,
    ) -> NodeId {
        let id = NodeId(context.revision.0);
        let member = Member {
            id,
            ..member.clone()
        };
        self.write_member(context, member, ChangeAction::Created);
        id
    }

    pub(in crate::state) fn add_member(
        &mut self,
        context: Context<'_>,
        member: &Member,
        token: Option<Sha256>,
    ) -> Result<Effect, Rejection> {
        if let Some(hash) = token {
            let valid = |known: &&JoinToken| known.expires_at > context.at;
            self.join_token(&hash)
                .filter(valid)
                .ok_or(Rejection::TokenRefused)?;
        }
        self.check_member_name(member, None)?;
        self.check_member_schema(member)?;
        Ok(Effect::Member(self.enter_member(context, member)))
    }

    pub(in crate::state) fn revoke_join_tokens(&mut self) {
        for hash in self.join_tokens.keys().copied().collect::<Vec<_>>() {
            self.put(RowKey::JoinToken(hash), None);
        }
    }

    pub(in crate::state) fn update_member(
        &mut self,
        context: Context<'_>,
        member: &Member,
    ) -> Result<Effect, Rejection> {
        if self.member(member.id).is_none() {
            return Err(Rejection::NotFound {
                kind: "node".into(),
                key: member.id.to_string(),
            });
        }
        self.check_member_name(member, Some(member.id))?;
        self.check_member_schema(member)?;
        self.write_member(context, member.clone(), ChangeAction::Updated);
        Ok(Effect::Done)
    }

    pub(in crate::state) fn check_member_name(
        &self,
        member: &Member,
        own: Option<NodeId>,
    ) -> Result<(), Rejection> {
        match self.member_named(&member.name) {
            Some(other) if Some(other.id) != own => Err(Rejection::Conflict(format!(
                "a node named `{}` is already in the cluster; remove it first, or use another name",
                member.name
            ))),
            _ => Ok(()),
        }
    }

    pub(in crate::state) fn remove_member(
        &mut self,
        context: Context<'_>,
        node: NodeId,
    ) -> Result<Effect, Rejection> {
        let member = self.member(node).cloned().ok_or(Rejection::NotFound {
            kind: "node".into(),
            key: node.to_string(),
        })?;
        self.retire_identifiers(context, node, &[]);
        // The removed node may be cut off. Then it does not know which leases
        // were released, and may still confirm them.
        let meta = Meta {
            no_reclaim_until: self
                .meta
                .no_reclaim_until
                .max(self.longest_hold(context.at)),
            ..self.meta.clone()
        };
        self.put(RowKey::Meta, Some(StateRow::Meta(meta)));
        self.put(RowKey::Member(node), None);
        self.expose_next_ca();
        self.note_raisable(context.at);
        self.changed(context, ChangeAction::Deleted, Subject::Member(member));
        Ok(Effect::Done)
    }

    /// When the last lease that was granted so far ends, or `at` if all have ended.
    fn longest_hold(&self, at: Timestamp) -> Timestamp {
        self.leases_due
            .last()
            .map_or(at, |(held_until, _)| (*held_until).max(at))
    }

    /// Sets an end for the server identifiers of a node that are not in `kept`. They stay valid until the last lease
    /// that was granted so far ends, because clients send them until then.
    fn retire_identifiers(&mut self, context: Context<'_>, node: NodeId, kept: &[Ipv4Addr]) {
        let until = self.longest_hold(context.at);
        let retired: Vec<Identifier> = self
            .identifiers
            .values()
            .filter(|known| {
                known.node == node && known.until.is_none() && !kept.contains(&known.address)
            })
            .cloned()
            .collect();
        for identifier in retired {
            let identifier = Identifier {
                until: Some(until),
                ..identifier
            };
            self.put(
                RowKey::Identifier(identifier.address),
                Some(StateRow::Identifier(identifier)),
            );
        }
    }

    pub(in crate::state) fn write_member(
        &mut self,
        context: Context<'_>,
        member: Member,
        action: ChangeAction,
    ) {
        self.retire_identifiers(context, member.id, &member.identifiers);
        for address in &member.identifiers {
            self.put(
                RowKey::Identifier(*address),
                Some(StateRow::Identifier(Identifier {
                    address: *address,
                    node: member.id,
                    until: None,
                })),
            );
        }
        let created_at = self
            .members
            .get(&member.id)
            .map_or(context.at, |record| record.created_at);
        let record = StoredRecord {
            revision: context.revision,
            created_at,
            updated_at: context.at,
            object: member.clone(),
        };
        self.put(RowKey::Member(member.id), Some(StateRow::Member(record)));
        self.note_raisable(context.at);
        self.changed(context, action, Subject::Member(member));
    }

    /// The tokens and identifiers that have expired at the time `at`.
    pub(in crate::state) fn forgettable(&self, at: Timestamp) -> impl Iterator<Item = RowKey> + '_ {
        let tokens = self
            .tokens
            .values()
            .filter(move |token| token.expires_at <= at)
            .map(|token| RowKey::Token(token.hash));
        let join_tokens = self
            .join_tokens
            .values()
            .filter(move |token| token.expires_at <= at)
            .map(|token| RowKey::JoinToken(token.hash));
        let identifiers = self
            .identifiers
            .values()
            .filter(move |identifier| identifier.until.is_some_and(|until| until <= at))
            .map(|identifier| RowKey::Identifier(identifier.address));
        tokens.chain(join_tokens).chain(identifiers)
    }

    pub(in crate::state) fn has_forgettable(&self, at: Timestamp) -> bool {
        self.forgettable(at)
            .chain(self.past_grace(at))
            .next()
            .is_some()
    }

    pub(in crate::state) fn forget_expired(&mut self, at: Timestamp) {
        for key in self
            .forgettable(at)
            .chain(self.past_grace(at))
            .collect::<Vec<_>>()
        {
            self.put(key, None);
        }
    }
}
