//! Conditions inside a bundle: the field `if` of an object. If one does not hold, nothing is written.

use muster_site::query::{self, Condition, Item, ItemReader};
use muster_storage::access::Permissions;
use muster_storage::model::ObjectKind;
use muster_storage::{Command, Revision};
use muster_types::apply::Expectation;
use muster_types::resource::Resource;
use muster_types::{Code, Problem};

use super::super::problems::{self, Sent};
use crate::App;
use crate::rest::lookup::stored;

/// Checks all conditions. Returns commands that fail if one of these objects changes before the bundle is applied.
pub fn guards(
    app: &App,
    permissions: &Permissions,
    sent: &[Sent],
) -> Result<Vec<Command>, Problem> {
    let (mut guards, mut unmet) = (Vec::new(), Vec::new());
    for it in sent {
        if let Some((expectation, (kind, key))) = it.expectation.as_ref().zip(it.key()) {
            match check(expectation, app, permissions, kind, key) {
                Ok(revision) => guards.push(Command::Expect {
                    kind,
                    key: key.to_owned(),
                    revision,
                }),
                Err(problem) => unmet.push(it.finding(problem.with("field", "if"))),
            }
        }
    }
    problems::refuse(unmet).map(|()| guards)
}

fn check(
    expected: &Expectation,
    app: &App,
    permissions: &Permissions,
    kind: ObjectKind,
    key: &str,
) -> Result<Revision, Problem> {
    let resource = Resource::Objects(kind);
    let condition = Condition::selector(resource, expected.r#where.as_deref(), None)?;
    query::require(permissions, resource, condition.fields())?;
    if let Some(field) = condition
        .fields()
        .iter()
        .find(|it| it.needs_state(resource))
    {
        let problem = format!(
            "`{}` can change without the object; use one of its own fields",
            field.path
        );
        return Err(Problem::invalid("if.where", problem));
    }
    let unmet = |why: &str| {
        Err(Problem::new(
            Code::Stale,
            format!("the condition in `if` is not met: {why}"),
        ))
    };
    let Some(record) = app
        .cluster
        .read(|state| stored(permissions, state, kind, key).cloned())
    else {
        let is_needed =
            expected.exists == Some(true) || expected.revision.is_some() || !condition.is_empty();
        return if is_needed {
            unmet("the object does not exist")
        } else {
            Ok(Revision::default())
        };
    };
    let revision = record.revision;
    if expected.exists == Some(false) {
        unmet("the object exists")
    } else if expected.revision.is_some_and(|wanted| wanted != revision.0) {
        unmet(&format!("the object is at revision {revision}"))
    } else if !ItemReader::new(permissions, &app.cluster, resource, condition.fields()).matches(
        &app.cluster,
        &Item::Object(record),
        &condition,
    ) {
        unmet("the object does not match `where`")
    } else {
        Ok(revision)
    }
}
