//! The audit entry for a row that a proposal has created, changed or deleted.

use std::collections::BTreeMap;

use serde_json::Value;
use uuid::Uuid;

use super::entries::{FULLER, about};
use crate::access::Target;
use crate::event::Subject;
use crate::journal::Act;
use crate::state::row::{Row, RowKey};
use crate::state::table::{Context, State};
use crate::{
    Install, InstallPhase, Job, Listed as _, Machine, Object, ObjectKind, PoolPhase, Pooled,
    Record, Token,
};

impl State {
    pub(super) fn act_of_row(
        &self,
        context: Context<'_>,
        key: &RowKey,
        before: Option<&Row>,
    ) -> Option<Act> {
        match (key, before) {
            (RowKey::Object(kind, key), Some(Row::Object(old))) => {
                self.act_on_object(context, *kind, key, Some(old))
            }
            (RowKey::Object(kind, key), _) => self.act_on_object(context, *kind, key, None),
            (RowKey::Member(id), before) => {
                let (action, member) = match (before, self.member(*id)) {
                    (Some(Row::Member(old)), None) => ("deleted", &old.object),
                    (Some(Row::Member(old)), Some(new)) if old.object != *new => ("updated", new),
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
                (Some(Row::Token(old)), None) if old.expires_at > context.at => {
                    on_token(context, "revoked", old)
                }
                _ => None,
            },
            (RowKey::Install(machine), before) => {
                let new: &Install = self.installs.get(machine)?;
                let action = match new.phase {
                    _ if matches!(before, Some(Row::Install(old)) if (old.order, old.phase) == (new.order, new.phase)) =>
                    {
                        return None;
                    }
                    InstallPhase::Armed => "ordered",
                    InstallPhase::Open => "started",
                    InstallPhase::Installed => "installed",
                    InstallPhase::Failed => "failed",
                    InstallPhase::Cancelled => "cancelled",
                    InstallPhase::Unconfirmed => "unconfirmed",
                };
                let act =
                    self.act_on_machine(context, action, *machine, Subject::Install(new.clone()))?;
                Some(Act {
                    detail: format!("bootenv {}", new.bootenv),
                    ..act
                })
            }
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
            (RowKey::Power(machine), before) => self.act_on_power(context, *machine, before),
            (RowKey::Pooled(machine), before) => self.act_on_pooled(context, *machine, before),
            (RowKey::Lock(machine), before) => {
                let (action, lock) = match (before, self.locks.get(machine)) {
                    (_, Some(new)) => ("created", new),
                    (Some(Row::Lock(old)), None) => ("deleted", old),
                    _ => return None,
                };
                let act = self.act_on_machine(
                    context,
                    action,
                    *machine,
                    Subject::Lock((**lock).clone()),
                )?;
                Some(Act {
                    detail: lock.reason.clone(),
                    ..act
                })
            }
            _ => None,
        }
    }

    fn recorded_params(&self, job: &Job) -> BTreeMap<String, Value> {
        if self.schema() < FULLER {
            return BTreeMap::new();
        }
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

    /// An order is recorded when it is given and when it ends.
    fn act_on_power(
        &self,
        context: Context<'_>,
        machine: Uuid,
        before: Option<&Row>,
    ) -> Option<Act> {
        let power = self.power(machine)?;
        let order = power.order.as_ref()?;
        if let Some(Row::Power(old)) = before
            && old
                .order
                .as_ref()
                .is_some_and(|it| (it.order, &it.ended) == (order.order, &order.ended))
        {
            return None;
        }
        let (action, detail) = match &order.ended {
            None => ("ordered".to_owned(), order.summary()),
            Some(ended) => (
                order.phase.to_string(),
                format!("{}: {}", order.action, ended.why),
            ),
        };
        let act = self.act_on_machine(
            context,
            &action,
            machine,
            Subject::Power(Box::new(power.clone())),
        )?;
        Some(Act { detail, ..act })
    }

    fn act_on_pooled(
        &self,
        context: Context<'_>,
        machine: Uuid,
        before: Option<&Row>,
    ) -> Option<Act> {
        let old: Option<&Pooled> = match before {
            Some(Row::Pooled(old)) => Some(old.as_ref()),
            _ => None,
        };
        let new = self.pooled(machine);
        let action = pool_action(old, new)?;
        let pooled = new.or(old)?;
        let mut detail = format!("pool {}", pooled.pool);
        if let Some(holder) = pooled.holder.as_ref().or_else(|| old?.holder.as_ref()) {
            detail = format!("{detail}, holder {holder}");
        }
        if !pooled.why.is_empty() {
            detail = format!("{detail}: {}", pooled.why);
        }
        let subject = Subject::Pooled(Box::new(pooled.clone()));
        let act = self.act_on_machine(context, action, machine, subject)?;
        Some(Act { detail, ..act })
    }

    /// A rename deletes one row and creates another. It gets one entry, which comes from the deleted row.
    pub(super) fn act_of_rename(&self, context: Context<'_>, before: Option<&Row>) -> Option<Act> {
        let Row::Object(record) = before? else {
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
        old: Option<&Record<Object>>,
    ) -> Option<Act> {
        let (action, subject, before) = match (old, self.object(kind, key).map(|it| &**it)) {
            (None, Some(new)) => ("created", new, None),
            (Some(old), Some(new)) if old.object != new.object => ("updated", new, Some(old)),
            (Some(old), None) => ("deleted", old, None),
            _ => return None,
        };
        let public = |record: &Record<Object>| {
            self.version_without_secrets(record.object.clone(), record.revision)
        };
        Some(Act {
            labels: Target::object(self, &subject.object)
                .labels
                .cloned()
                .unwrap_or_default(),
            fields: before
                .map(|it| it.object.changed_fields(&subject.object))
                .unwrap_or_default(),
            before: before.map(public).map(Box::new),
            before_revision: old.map(|record| record.revision),
            ..about(context, action, key, Subject::Object(public(subject)))
        })
    }
}

/// What has happened to a machine in a pool. None if it is not worth an entry.
fn pool_action(old: Option<&Pooled>, new: Option<&Pooled>) -> Option<&'static str> {
    let Some(new) = new else {
        return Some("withdrawn");
    };
    let Some(old) = old else {
        return Some("offered");
    };
    Some(match new.phase {
        _ if new.is_withdrawn && !old.is_withdrawn => "withdrawn",
        _ if new.is_withdrawn != old.is_withdrawn || new.pool != old.pool => "offered",
        _ if (new.phase, new.revision) == (old.phase, old.revision) => return None,
        // A transfer writes its own entry.
        PoolPhase::Held if old.is_held() && new.since == old.since => return None,
        PoolPhase::Held => "claimed",
        PoolPhase::Free => "freed",
        PoolPhase::Failed if !old.is_held() => "failed",
        PoolPhase::Releasing | PoolPhase::Failed => "released",
    })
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
