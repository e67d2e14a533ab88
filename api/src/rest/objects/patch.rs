//! Changes some fields of an object, by a merge patch (RFC 7396) or by a list of operations (RFC 6902).

use std::collections::BTreeSet;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use json_patch::{PatchErrorKind, PatchOperation};
use muster_input::Draft;
use muster_input::read::{Content, DEPTH_MAX};
use muster_site::{prepare, visible};
use muster_storage::Revision;
use muster_storage::access::{AccessTarget, Verb};
use muster_storage::command::PutMode;
use muster_storage::model::ObjectKind;
use muster_types::headers::JSON_PATCH;
use muster_types::limits::BODY_MAX;
use muster_types::objects::{Item, PatchBody};
use muster_types::query::Force;
use muster_types::{Code, Problem};
use serde_json::Value;

use super::put_over;
use crate::rest::handlers::Encoded;
use crate::rest::lookup::{name, there};
use crate::rest::request::body::{Document, word};
use crate::rest::request::extract::Forced;
use crate::rest::request::extract::KeyInPath;
use crate::rest::request::extract::KindInPath;
use crate::rest::write::conditions::Conditions;
use crate::rest::write::settle::{Settled, admitted, check_file, settle};
use crate::rest::write::{AuthenticatedCaller, Caller, guesses, unreadable};
use crate::{App, SharedApp};

/// The most operations in one patch.
const OPERATIONS_MAX: usize = 1000;

/// Changes to an object.
pub enum Patch {
    Merge(Draft),
    Operations(Vec<PatchOperation>),
}

/// Answers PATCH of one object.
#[allow(clippy::too_many_arguments)] // They are the parts of the request.
pub async fn patch(
    State(app): State<SharedApp>,
    AuthenticatedCaller(mut caller): AuthenticatedCaller,
    KindInPath(kind): KindInPath,
    KeyInPath(key): KeyInPath,
    Forced(force): Forced,
    conditions: Conditions,
    headers: HeaderMap,
    Document { node: body, .. }: Document<PatchBody>,
) -> Result<Encoded<Item>, Problem> {
    let key = name(caller.permissions(), &app, kind, &key);
    let patch = match body.content {
        // The cluster answers with the first outcome, whatever is proposed.
        _ if caller.repeats(&app) => Patch::Operations(Vec::new()),
        Content::List(_) if word(&headers, header::CONTENT_TYPE) == JSON_PATCH => {
            Patch::Operations(muster_input::parse(body.into())?)
        }
        Content::List(_) => {
            let detail = format!(
                "expected an object; for a list of operations, send `Content-Type: {JSON_PATCH}`"
            );
            return Err(Problem::new(Code::Invalid, detail));
        }
        _ => Patch::Merge(Draft::changes(Some(kind), body)?),
    };
    caller.unset_params = patch.unset_params();
    let permissions = caller.permissions();
    let prepare = || patch.applied_to(&app, &caller, kind, &key, force);
    let (written, report) = put_over(&app, &caller, conditions.revision, force, prepare).await?;
    written
        .show(permissions, &app, StatusCode::OK, report)
        .await
}

impl Patch {
    /// The params that it removes by name, as `params unset` does.
    fn unset_params(&self) -> BTreeSet<String> {
        match self {
            Self::Merge(changes) => {
                let params = changes.fields.get("params").and_then(Value::as_object);
                let unset = params.into_iter().flatten().filter(|(_, it)| it.is_null());
                unset.map(|(name, _)| name.clone()).collect()
            }
            Self::Operations(operations) => operations
                .iter()
                .filter(|it| matches!(it, PatchOperation::Remove(_)))
                .filter_map(|it| it.path().as_str().strip_prefix("/params/"))
                .map(str::to_owned)
                .collect(),
        }
    }

    /// The stored object with these changes.
    pub async fn applied_to(
        &self,
        app: &App,
        caller: &Caller,
        kind: ObjectKind,
        key: &str,
        force: Force,
    ) -> Result<Settled, Problem> {
        let patched = self.patched(app, caller, kind, key).await?;
        if patched.needs_rehearsal {
            let on_copy = &caller.on_copy();
            let prepare = move || async move {
                let spoiled = self.patched(app, on_copy, kind, key).await?;
                spoiled.settled(app, on_copy, force)
            };
            Box::pin(put_over(app, on_copy, None, force, prepare)).await?;
        }
        patched.settled(app, caller, force)
    }

    async fn patched(
        &self,
        app: &App,
        caller: &Caller,
        kind: ObjectKind,
        key: &str,
    ) -> Result<Patched, Problem> {
        let permissions = caller.permissions();
        let (mut fields, revision) = app.cluster.read(|state| {
            let record = there(permissions, state, kind, key)?;
            let mut fields =
                Value::Object(unreadable::left_out(permissions, state, &record.object));
            if matches!(self, Self::Operations(_)) {
                let target = AccessTarget::object(state, &record.object);
                // Otherwise an operation could copy a credential to where it is not recognised.
                if !permissions.may(Verb::Secrets, &target) {
                    visible::hide_credentials(&record.object, &mut fields);
                }
                add_empty(kind, &mut fields, |name| {
                    visible::field(permissions, &target, name)
                });
            }
            Ok::<_, Problem>((fields, record.revision))
        })?;
        let mode = PutMode::Replace;
        let (mut draft, needs_rehearsal) = match self {
            Self::Merge(changes) => {
                let mut changes = admitted(app, permissions, key, changes.clone(), mode).await?;
                let needs_rehearsal = guesses::spoil(app, caller, key, &mut changes);
                json_patch::merge(&mut fields, &changes.fields.into());
                let mut draft = Draft::of_fields(kind, muster_input::parse(fields)?)?;
                draft.read_at = changes.read_at;
                (draft, needs_rehearsal)
            }
            Self::Operations(operations) => {
                fields["revision"] = revision.0.into();
                operate(&mut fields, operations)?;
                let mut draft =
                    admitted(app, permissions, key, Draft::new(Some(kind), fields)?, mode).await?;
                let needs_rehearsal = guesses::spoil(app, caller, key, &mut draft);
                draft.read_at = draft.read_at.filter(|read_at| *read_at != revision);
                (draft, needs_rehearsal)
            }
        };
        // The first try of this request may have changed the revision.
        draft.read_at = draft.read_at.filter(|_| !caller.repeats(app));
        Ok(Patched {
            draft: draft.with_key(key)?,
            revision,
            needs_rehearsal,
        })
    }
}

/// A stored object with the changes of a patch, not yet checked.
struct Patched {
    draft: Draft,
    /// Of the stored object.
    revision: Revision,
    /// See [`guesses::spoil`].
    needs_rehearsal: bool,
}

impl Patched {
    fn settled(self, app: &App, caller: &Caller, force: Force) -> Result<Settled, Problem> {
        let permissions = caller.permissions();
        let mut settled = settle(app, permissions, self.draft, PutMode::Replace, force)?;
        settled.object = app
            .cluster
            .read(|state| state.merged(&settled.object, permissions.user()));
        check_file(app, &settled.object)?;
        settled.read = Some(self.revision);
        Ok(settled)
    }
}

/// Adds the maps and lists that answers leave out when they are empty, so that the first label can be added.
fn add_empty(kind: ObjectKind, fields: &mut Value, is_readable: impl Fn(&str) -> bool) {
    for (name, shape) in muster_input::shapes(kind) {
        match shape.form {
            _ if shape.optional || fields.get(name).is_some() => {}
            muster_input::Form::Map(..) | muster_input::Form::Fields(_) => {
                fields[name] = serde_json::Map::new().into()
            }
            muster_input::Form::List(_) if is_readable(name) => {
                fields[name] = Value::Array(Vec::new())
            }
            _ => {}
        }
    }
}

fn operate(fields: &mut Value, operations: &[PatchOperation]) -> Result<(), Problem> {
    if operations.len() > OPERATIONS_MAX {
        return Err(Problem::new(
            Code::TooLarge,
            format!("a patch can have at most {OPERATIONS_MAX} operations"),
        ));
    }
    let mut weight = 0;
    for (operation, number) in operations.iter().zip(1..) {
        let path = operation.path();
        let refused =
            |code, why: &str| Problem::new(code, format!("operation {number} at `{path}`: {why}"));
        let value = match operation {
            PatchOperation::Add(it) => Some(&it.value),
            PatchOperation::Replace(it) => Some(&it.value),
            PatchOperation::Copy(it) => fields.pointer(it.from.as_str()),
            PatchOperation::Move(it) => fields.pointer(it.from.as_str()),
            PatchOperation::Remove(_) | PatchOperation::Test(_) => None,
        };
        // Each copy can double the size or the depth of the object.
        weight += value.map_or(0, prepare::weight);
        if weight > BODY_MAX / 4 || path.count() + value.map_or(0, depth) > DEPTH_MAX {
            return Err(refused(
                Code::TooLarge,
                "the object would become too large or too deeply nested",
            ));
        }
        json_patch::patch(fields, std::slice::from_ref(operation)).map_err(
            |error| match error.kind {
                PatchErrorKind::TestFailed => {
                    refused(Code::Conflict, "the test failed, so nothing was changed")
                }
                other => refused(Code::Invalid, &other.to_string()),
            },
        )?;
    }
    Ok(())
}

fn depth(value: &Value) -> usize {
    let inner = match value {
        Value::Array(items) => items.iter().map(depth).max(),
        Value::Object(fields) => fields.values().map(depth).max(),
        _ => None,
    };
    1 + inner.unwrap_or(0)
}
