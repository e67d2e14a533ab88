//! Lists all problems of objects that were sent together, so that people can fix a file in one go.

use muster_input::{Draft, Finding, listed};
use muster_site::prepare::Digests;
use muster_storage::access::Permissions;
use muster_storage::command::PutMode;
use muster_storage::model::{Mac, Object, ObjectKind, SetName};
use muster_storage::state::DryRunState;
use muster_storage::{Rejection, State};
use muster_types::apply::Expectation;
use muster_types::values::to_json_text;
use muster_types::{Code, Problem};

use super::bundle::{dropped, turn};
use super::merged::merged;
use crate::App;
use crate::rest::write::conditions::{is_same, unchanged_since};
use crate::rest::write::settle::{check_file, faults};
use crate::rest::write::{permit, rejected};

/// Problems with the sent objects themselves. Other problems are returned alone, because no change to a file would
/// solve them.
const OF_CONTENTS: [Code; 6] = [
    Code::Invalid,
    Code::UnknownField,
    Code::Template,
    Code::Conflict,
    Code::Exists,
    Code::Locked,
];

/// The member of a problem with the revision that the client had read. The object has changed since then.
const READ: &str = "read";

const PARAMS: &str = "params";

/// An object as it was sent, or why it cannot be read, with its position in the request.
pub struct Sent {
    pub index: usize,
    pub draft: Result<Draft, Problem>,
    pub expectation: Option<Expectation>,
    /// The params as JSON, once they are taken out of `draft`.
    packed_params: Option<String>,
}

impl Sent {
    pub fn new(
        index: usize,
        draft: Result<Draft, Problem>,
        expectation: Option<Expectation>,
    ) -> Self {
        Self {
            index,
            draft,
            expectation,
            packed_params: None,
        }
    }

    /// What was sent is kept until the answer, for retries. As text, nested params take a tenth of the memory.
    pub fn pack_params(&mut self) {
        let Ok(draft) = &mut self.draft else {
            return;
        };
        let params = draft.fields.remove(PARAMS);
        self.packed_params = params.as_ref().map(to_json_text);
    }

    /// A copy of the draft, with its params.
    pub fn whole_draft(&self) -> Option<Draft> {
        let mut draft = self.draft.as_ref().ok()?.clone();
        let params = self
            .packed_params
            .as_deref()
            .and_then(|json| serde_json::from_str(json).ok());
        draft
            .fields
            .extend(params.map(|params| (PARAMS.to_owned(), params)));
        Some(draft)
    }

    pub fn key(&self) -> Option<(ObjectKind, &str)> {
        let draft = self.draft.as_ref().ok()?;
        Some((draft.kind, draft.key()?))
    }

    pub fn finding(&self, problem: Problem) -> Finding {
        Finding {
            index: self.index,
            kind: self.draft.as_ref().ok().map(|draft| draft.kind),
            key: self.key().map(|(_, key)| key.to_owned()),
            problem,
        }
    }

    /// As [`Sent::finding`], if the problem starts with the name of this object.
    fn named_by(&self, problem: &Problem) -> Option<Finding> {
        let (kind, key) = self.key()?;
        let detail = problem.detail.strip_prefix(&format!("{kind} `{key}`"))?;
        let detail = detail.strip_prefix(':').unwrap_or(detail).trim_start();
        let mut found = Problem::new(problem.code, detail);
        if let Some(reason) = problem.reason() {
            found = found.because(reason);
        }
        Some(self.finding(match problem.more.contains_key(READ) {
            true => found.with("field", "revision"),
            false => found,
        }))
    }
}

/// The first problem, with a list of all problems of the sent objects.
pub fn with_all(
    app: &App,
    permissions: &Permissions,
    set: &SetName,
    prunes: bool,
    sent: &[Sent],
    mut first: Problem,
) -> Problem {
    // Conflicts between sets are listed already.
    if first.more.contains_key("sets")
        || !OF_CONTENTS.contains(&first.code) && !first.more.contains_key(READ)
    {
        return first;
    }
    let mut findings = match all(app, permissions, set, prunes, sent) {
        Ok(findings) => findings,
        Err(refusal) => return refusal,
    };
    let unnamed = |it: &&Finding| it.problem.detail == first.detail && first.field().is_some();
    if let Some(finding) = findings.iter().find(unnamed) {
        first = named(finding, first);
    }
    if !findings
        .iter()
        .any(|finding| first.detail.ends_with(&finding.problem.detail))
    {
        findings.extend(sent.iter().find_map(|it| it.named_by(&first)));
    }
    match findings.is_empty() {
        true => first,
        false => listed(first, findings),
    }
}

/// Refuses a bundle if there are findings.
pub fn refuse(findings: Vec<Finding>) -> Result<(), Problem> {
    match findings.first() {
        Some(first) => Err(listed(named(first, first.problem.clone()), findings)),
        None => Ok(()),
    }
}

/// Puts the object of a finding before the detail of a problem.
fn named(finding: &Finding, problem: Problem) -> Problem {
    match (finding.kind, &finding.key) {
        (Some(kind), Some(key)) => problem.inside(&format!("{kind} `{key}`")),
        _ => problem,
    }
}

/// All problems that the sent objects have. Fails if one of them may not be written.
fn all(
    app: &App,
    permissions: &Permissions,
    set: &SetName,
    prunes: bool,
    sent: &[Sent],
) -> Result<Vec<Finding>, Problem> {
    let mut findings = repeated(sent);
    let objects = parsed(app, permissions, set, sent, &mut findings);
    permit::objects(
        app,
        permissions,
        objects.iter().map(|(_, object)| object),
        PutMode::Apply,
    )?;
    let mut rehearsal = app.cluster.read(State::dry_run);
    if prunes {
        // Nothing conflicts with an object that is deleted.
        let present = sent
            .iter()
            .filter_map(Sent::key)
            .map(|(kind, key)| (kind, key.to_owned()));
        for (kind, key) in dropped(permissions, rehearsal.state(), set, &present.collect()).1 {
            rehearsal.remove(kind, &key);
        }
    }
    findings.extend(against(app, permissions, rehearsal, objects));
    Ok(findings)
}

/// Objects that were sent twice with different contents. One of them would be lost silently.
pub fn repeated(sent: &[Sent]) -> Vec<Finding> {
    let fields = sent.iter().map(|it| {
        let draft = it.draft.as_ref().ok()?;
        let how = (draft.read_at, draft.is_partial, &it.expectation);
        Some((draft.kind, &draft.fields, how))
    });
    let differ = muster_input::repeated(fields).differ.into_iter();
    let findings = differ.filter_map(|(first, later)| {
        let (first, later) = (sent.get(first)?, sent.get(later)?);
        let (kind, key) = later.key()?;
        let detail = format!(
            "{kind} `{key}` is defined twice, as objects {} and {}, with different contents; keep one of them",
            first.index + 1,
            later.index + 1
        );
        let problem = Problem::new(Code::Invalid, detail);
        Some(later.finding(problem.with("field", kind.key_field())))
    });
    findings.collect()
}

/// The objects that can be read. Adds the problems of the others to `findings`.
fn parsed<'a>(
    app: &App,
    permissions: &Permissions,
    set: &SetName,
    sent: &'a [Sent],
    findings: &mut Vec<Finding>,
) -> Vec<(&'a Sent, Object)> {
    let drafts = sent.iter().filter_map(Sent::whole_draft).collect();
    let merged = app.read_objects(sent.len(), |state| merged(permissions, state, set, drafts));
    let mut merged = merged.into_iter();
    let mut objects = Vec::new();
    for it in sent {
        let draft = match &it.draft {
            Ok(_) => merged.next(),
            Err(problem) => Some(Err(problem.clone())),
        };
        let parsed = match draft {
            Some(Ok((_, draft))) => draft.parse_all(),
            Some(Err(problem)) => Err(vec![problem]),
            None => continue,
        };
        match parsed {
            Ok(object) => objects.push((it, object)),
            Err(problems) => {
                findings.extend(problems.into_iter().map(|problem| it.finding(problem)));
            }
        }
    }
    objects
}

/// The problems of objects with their contents, and with stored objects.
fn against(
    app: &App,
    permissions: &Permissions,
    mut rehearsal: DryRunState,
    mut objects: Vec<(&Sent, Object)>,
) -> Vec<Finding> {
    let digests = &Digests::new(&app.cluster);
    // In the order in which they would be written.
    objects.sort_by_key(|(_, object)| turn(object));
    let (places, objects): (Vec<&Sent>, Vec<Object>) = objects.into_iter().unzip();
    let checked = faults(app, permissions, &objects).into_iter();
    let mut findings: Vec<Finding> = checked
        .filter_map(|(index, problem)| Some(places.get(index)?.finding(problem)))
        .collect();
    for object in &objects {
        rehearsal.give_up_macs(object);
    }
    for (it, object) in places.into_iter().zip(objects) {
        let (kind, key) = (object.kind(), object.key());
        let known = app.cluster.read(|state| state.object(kind, &key).cloned());
        let read_at = it.draft.as_ref().ok().and_then(|draft| draft.read_at);
        let outdated = unchanged_since(app, read_at, &object).err();
        findings.extend(outdated.and_then(|problem| it.named_by(&problem)));
        // An unchanged object is not written.
        if known.is_some_and(|known| is_same(app, permissions, digests, &known.object, &object)) {
            continue;
        }
        findings.extend(
            check_file(app, &object)
                .err()
                .map(|problem| it.finding(problem)),
        );
        for rejection in rehearsal.write(object.clone()) {
            let field = field_of(&object, &rejection);
            let problem = rejected::problem(permissions, rehearsal.state(), rejection);
            let problem = match field {
                Some(field) => problem.with("field", field),
                None => problem,
            };
            let named = it.named_by(&problem);
            findings.push(named.unwrap_or_else(|| it.finding(problem)));
        }
    }
    findings
}

/// The field that conflicts with another object. The message of the cluster quotes its value.
fn field_of(object: &Object, rejection: &Rejection) -> Option<String> {
    let Rejection::Conflict(why) = rejection else {
        return None;
    };
    match object {
        Object::Machine(machine) => {
            let said = |mac: &Mac| why.contains(&mac.to_string());
            let place = machine.macs.iter().position(said);
            Some(place.map_or("uuid".to_owned(), |place| format!("macs[{place}]")))
        }
        Object::Subnet(_) | Object::Subnet6(_) => Some("cidr".to_owned()),
        _ => None,
    }
}
