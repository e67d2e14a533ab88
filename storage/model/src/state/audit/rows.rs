//! The audit entry for a row that a proposal has created, changed or deleted.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::Value;

use super::entries::about;
use crate::access::AccessTarget;
use crate::event::Subject;
use crate::journal::Act;
use crate::state::row::{RowKey, StateRow};
use crate::state::table::{Context, State};
use crate::{Job, Listed as _, Machine, Object, ObjectKind, StoredRecord, Token};

impl State {
    pub(super) fn act_of_row(
        &self,
        context: Context<'_>,
        key: &RowKey,
        before: Option<&StateRow>,
    ) -> Option<Act> {
        match (key, before) {
            (RowKey::Object(kind, key), Some(StateRow::Object(old))) => {
                self.act_on_object(context, *kind, key, Some(old))
            }
            (RowKey::Object(kind, key), _) => self.act_on_object(context, *kind, key, None),
            (RowKey::Member(id), before) => {
                let (action, member) = match (before, self.member(*id)) {
                    (Some(StateRow::Member(old)), None) => ("deleted", &old.object),
                    (Some(StateRow::Member(old)), Some(new)) if old.object != *new => {
                        ("updated", new)
                    }
                    (None, Some(new)) => ("created", new),
                    _ => return None,
                };
                let detail = format!("version {} at {}", member.version, member.address);
                Some(Act {
                    detail,
                    ..about(
                        context,
                        action,
                        &member.name,
                        Subject::Member(member.clone()),
                    )
                })
            }
            (RowKey::Token(hash), before) => match (before, self.tokens.get(hash)) {
                (None, Some(new)) if new.session.is_some() => on_token(context, "signed_on", new),
                (None, Some(new)) => on_token(context, "created", new),
                (Some(StateRow::Token(old)), None) if old.expires_at > context.at => {
                    on_token(context, "revoked", old)
                }
                _ => None,
            },
            (RowKey::Job(id), None) => {
                let (job, status) = self.job(*id)?;
                let names = Vec::from_iter(self.runs(*id).map(|it| it.name.as_str()));
                let detail = format!("{} on {}", job.name, names.join(", "));
                Some(Act {
                    detail,
                    params: self.recorded_params(job),
                    ..about(
                        context,
                        "ordered",
                        &id.to_string(),
                        Subject::Job(status.clone()),
                    )
                })
            }
            _ => None,
        }
    }

    fn recorded_params(&self, job: &Job) -> BTreeMap<String, Value> {
        let mut params = job.params.clone();
        let secure = job.params.keys().filter(|it| self.is_secure(it));
        for name in job.sealed.keys().chain(secure) {
            params.insert(name.clone(), crate::HIDDEN.into());
        }
        // A task that came with its order has no history of its own. No param can be declared with this name, so
        // nobody can make a secret of it.
        for task in job.tasks.values().filter(|_| job.is_inline) {
            let line = task.description.as_ref().unwrap_or(&task.script);
            params.insert("command line".to_owned(), line.as_str().into());
        }
        params
    }

    /// A rename deletes one row and creates another. It gets one entry, which comes from the deleted row.
    pub(super) fn act_of_rename(
        &self,
        context: Context<'_>,
        before: Option<&StateRow>,
    ) -> Option<Act> {
        let StateRow::Object(record) = before? else {
            return None;
        };
        let old = Machine::of(&record.object)?;
        let new = self.machine_with_uuid(old.uuid)?;
        Some(Act {
            fields: vec!["name".to_owned()],
            detail: format!("renamed from {}", old.name),
            ..self.act_on_object(context, ObjectKind::Machine, &new.name, Some(record))?
        })
    }

    fn act_on_object(
        &self,
        context: Context<'_>,
        kind: ObjectKind,
        key: &str,
        old: Option<&StoredRecord<Object>>,
    ) -> Option<Act> {
        let new = self.object(kind, key);
        let new = new.map(|it| (&**it, self.as_booted(&it.object)));
        let former = old.map(|it| (it, self.as_booted_before(&it.object)));
        let (action, (subject, booted), before) = match (former, new) {
            (None, Some(new)) => ("created", new, None),
            (Some(old), Some(new)) if old.0.object != new.0.object || old.1 != new.1 => {
                ("updated", new, Some(old))
            }
            (Some(old), None) => ("deleted", old, None),
            _ => return None,
        };
        let public = |record: &StoredRecord<Object>, booted: Cow<'_, Object>| {
            self.version_without_secrets(booted.into_owned(), record.revision)
        };
        let detail = match &before {
            Some((_, former)) if *former == booted => "only its configured bootenv has changed",
            _ => "",
        };
        Some(Act {
            labels: AccessTarget::object(self, &subject.object)
                .labels
                .cloned()
                .unwrap_or_default(),
            detail: detail.to_owned(),
            fields: before
                .as_ref()
                .map(|(_, former)| former.changed_fields(&booted))
                .unwrap_or_default(),
            before: before.map(|(record, former)| Box::new(public(record, former))),
            temporary_bootenv: matches!(booted, Cow::Owned(_)),
            before_revision: old.map(|record| record.revision),
            ..about(
                context,
                action,
                key,
                Subject::Object(public(subject, booted)),
            )
        })
    }
}

fn on_token(context: Context<'_>, action: &str, token: &Token) -> Option<Act> {
    let name = token
        .name
        .as_ref()
        .map(|name| format!(" ({name})"))
        .unwrap_or_default();
    let roles = token
        .roles
        .as_ref()
        .map(|roles| format!(", roles [{}]", roles.join(", ")))
        .unwrap_or_default();
    let detail = format!(
        "token {}{name}{roles}, valid until {}",
        token.id(),
        token.expires_at
    );
    token.parent.is_none().then(|| Act {
        detail,
        ..context.act(action, "token", &token.user)
    })
}
