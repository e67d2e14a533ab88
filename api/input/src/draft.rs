//! An object as it was sent, on its way to a checked object.

use std::collections::BTreeMap;

use muster_model::{
    HIDDEN, Object, ObjectKind, Revision, Sealed, SharedParams, WorkflowStep, parse_uuid,
};
use muster_types::fields::{ADDED, CLAIM, INSTALL, LOCKED};
use muster_types::nearest::{advice, nearest};
use muster_types::{Code, Problem, ProblemReason};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use serde_path_to_error::Track;
use uuid::Uuid;

use crate::coercion::fit_to;
use crate::findings::LISTED_MAX;
use crate::params::{self, Fitted};
use crate::read::{Content, InputNode};
use crate::{Empty, Finding, RestoredSecrets, fit_object, macs, refusal, required, rules, steps};

/// The field in which people send the password of a user.
pub const PASSWORD: &str = "password";
/// The field in which the cluster stores its hash.
pub const PASSWORD_HASH: &str = "password_hash";

/// The label with the id of a machine in an inventory. By it, an apply recognises a machine under a new name.
pub const SOURCE_ID_LABEL: &str = "muster/source-id";

/// Answers say in this field whether a user has tokens only.
const SERVICE_ACCOUNT: &str = "robot";

/// A JSON object as it was sent. Its kind is known, and the fields that only the cluster adds are removed.
#[derive(Clone, Debug)]
pub struct Draft {
    /// Its kind.
    pub kind: ObjectKind,
    /// Its fields.
    pub fields: Map<String, Value>,
    /// The revision that the client read, if it sent one.
    pub read_at: Option<Revision>,
    /// Whether an apply was told that it has only some of its fields.
    pub is_partial: bool,
    /// Its secrets in plain text that nobody has sent.
    pub restored: RestoredSecrets,
    /// The stored params of a machine, in place of the same ones in `fields`.
    pub same_params: Option<SharedParams>,
    /// Stored secrets of params or headers that were put back.
    pub(crate) sealed: BTreeMap<String, Sealed>,
    /// The stored secret outside of params, if it was put back.
    pub(crate) own_sealed: Option<Sealed>,
    /// Whether a new user must have a password. So the copy of a person does not become a service account.
    needs_password: bool,
    /// The values of params that have numbers which lose their spelling, as they were typed.
    respelled: Vec<(String, InputNode)>,
}

impl Draft {
    /// Reads what was sent. `kind` comes from the path. Without it, the object must have a `kind`.
    pub fn new(kind: Option<ObjectKind>, value: impl Into<InputNode>) -> Result<Self, Problem> {
        Self::fitted(kind, value.into(), Empty::Absent)
    }

    /// As [`Draft::new`], for changes to an object. Here an empty field removes the stored value.
    pub fn changes(kind: Option<ObjectKind>, value: impl Into<InputNode>) -> Result<Self, Problem> {
        Self::fitted(kind, value.into(), Empty::Removes)
    }

    fn fitted(
        kind: Option<ObjectKind>,
        mut node: InputNode,
        empty: Empty,
    ) -> Result<Self, Problem> {
        let needs_password = is_person(&node);
        fit_object(kind, &mut node, empty);
        let respelled = params::values_in(&mut node)
            .into_iter()
            .filter(|(_, value)| params::may_change(value, Fitted::Respelled))
            .map(|(name, value)| (name, value.clone()))
            .collect();
        let Value::Object(mut fields) = node.into() else {
            return Err(Problem::new(
                Code::Invalid,
                "expected an object, as in {\"name\": …}",
            ));
        };
        let said = match fields.remove("kind") {
            None => None,
            Some(Value::String(text)) => {
                let unknown = |error| {
                    let advice = advice(&text, &ObjectKind::ALL.map(ObjectKind::singular));
                    Problem::invalid("kind", format!("{error}; {advice}"))
                };
                Some(text.parse::<ObjectKind>().map_err(unknown)?)
            }
            Some(_) => return Err(Problem::invalid("kind", "must be a string")),
        };
        let kind = match (kind, said) {
            (Some(kind), Some(said)) if kind != said => {
                return Err(Problem::invalid(
                    "kind",
                    format!("must be {kind} here, not {said}"),
                ));
            }
            (Some(kind), _) | (None, Some(kind)) => kind,
            (None, None) => return Err(missing_field("kind")),
        };
        let read_at = read_at(fields.get("revision"))?;
        for name in ADDED {
            fields.remove(*name);
        }
        // Nobody sends these, but programs may send null for fields that they do not know.
        fields
            .retain(|name, value| !(value.is_null() && (is_sealed(name) || name == PASSWORD_HASH)));
        if kind == ObjectKind::User {
            fields.retain(|name, value| {
                name != SERVICE_ACCOUNT && !(name == PASSWORD && *value == HIDDEN)
            });
        }
        if kind == ObjectKind::Machine {
            // The cluster adds these as objects. Anything else was written by hand, and is refused as unknown.
            for name in [INSTALL, LOCKED, CLAIM] {
                if fields.get(name).is_some_and(Value::is_object) {
                    fields.remove(name);
                }
            }
        }
        Ok(Self {
            read_at,
            needs_password,
            respelled,
            ..Self::of_fields(kind, fields)?
        })
    }

    /// Makes a draft from fields that all belong to the object itself.
    pub fn of_fields(kind: ObjectKind, fields: Map<String, Value>) -> Result<Self, Problem> {
        let of_bmc = fields
            .get("bmc")
            .and_then(Value::as_object)
            .into_iter()
            .flat_map(Map::keys);
        match fields.keys().chain(of_bmc).find(|name| is_sealed(name)) {
            Some(name) => Err(unknown_field(
                name,
                "send secrets in plain text, and the cluster encrypts them",
            )),
            None => Ok(Self {
                kind,
                fields,
                read_at: None,
                is_partial: false,
                restored: RestoredSecrets::Nothing,
                same_params: None,
                sealed: BTreeMap::new(),
                own_sealed: None,
                needs_password: false,
                respelled: Vec::new(),
            }),
        }
    }

    /// Takes numbers in params as the text that was typed, where the schema of the param wants a text.
    pub fn keep_spellings(&mut self, schema_of: impl Fn(&str) -> Option<Value>) {
        for (name, mut typed) in std::mem::take(&mut self.respelled) {
            let (schema, value) = match self.kind {
                ObjectKind::Param => (
                    self.fields.get("schema").cloned(),
                    self.fields.get_mut("default"),
                ),
                _ => (
                    None,
                    self.fields
                        .get_mut("params")
                        .and_then(|it| it.get_mut(&name)),
                ),
            };
            if let Some((schema, value)) = schema.or_else(|| schema_of(&name)).zip(value) {
                params::fit(&mut typed, &schema, Fitted::Respelled);
                *value = typed.into();
            }
        }
    }

    /// Adds the key from the path. If a key was sent too, it must be the same.
    pub fn with_key(mut self, key: &str) -> Result<Self, Problem> {
        let field = self.kind.key_field();
        let sent = self.fields.entry(field).or_insert_with(|| key.into());
        if sent.as_str() == Some(key) {
            Ok(self)
        } else {
            Err(Problem::invalid(
                field,
                format!("must be `{key}`; objects cannot be renamed"),
            ))
        }
    }

    /// The key, if it was sent.
    pub fn key(&self) -> Option<&str> {
        self.fields.get(self.kind.key_field())?.as_str()
    }

    /// Takes out the password that was sent for a user. The caller puts its hash into [`PASSWORD_HASH`].
    pub fn take_password(&mut self) -> Result<Option<String>, Problem> {
        if self.kind != ObjectKind::User {
            return Ok(None);
        }
        if self.fields.contains_key(PASSWORD_HASH) {
            return Err(unknown_field(PASSWORD_HASH, "send `password` instead"));
        }
        match self.fields.remove(PASSWORD) {
            Some(Value::String(password)) => return Ok(Some(password)),
            Some(_) => return Err(Problem::invalid(PASSWORD, "must be a string")),
            None if self.needs_password => {
                self.fields.insert(PASSWORD_HASH.to_owned(), HIDDEN.into());
            }
            None => {}
        }
        Ok(None)
    }

    /// A reservation may give its machine by name or MAC. This replaces it with the UUID, which `find` returns.
    pub fn settle_machine(&mut self, find: impl Fn(&str) -> Option<Uuid>) -> Result<(), Problem> {
        if self.kind != ObjectKind::Reservation {
            return Ok(());
        }
        if let Some(Value::String(text)) = self.fields.get_mut("machine")
            && parse_uuid(text).is_none()
        {
            let uuid = find(text).ok_or_else(|| {
                Problem::invalid("machine", format!("machine `{text}` does not exist"))
            })?;
            *text = uuid.to_string();
        }
        Ok(())
    }

    /// The object, with every field checked.
    ///
    /// # Errors
    /// When a field is unknown, missing or of the wrong type. The problem names the first such field and lists
    /// all of them.
    pub fn parse(self) -> Result<Object, Problem> {
        let (kind, key) = (self.kind, self.key().map(str::to_owned));
        self.parse_all().map_err(|problems| {
            let findings = problems.into_iter().map(|problem| Finding {
                index: 0,
                kind: Some(kind),
                key: key.clone(),
                problem,
            });
            refusal(findings.collect())
        })
    }

    /// As [`Draft::parse`], but returns all problems.
    pub fn parse_all(mut self) -> Result<Object, Vec<Problem>> {
        if let Some(fields) = with_options(self.kind, &mut self.fields) {
            options_to_text(fields.get_mut("options"));
            let classes = fields.get_mut("classes").and_then(Value::as_array_mut);
            for class in classes.into_iter().flatten() {
                options_to_text(class.get_mut("options"));
            }
        }
        if self.kind == ObjectKind::Role {
            rules::read_limits(self.fields.get_mut("rules"))?;
        }
        let cut_off = macs::cut_off_in(&self.fields);
        let mut object = read_fields(self.kind, self.fields)?;
        if !cut_off.is_empty() {
            return Err(cut_off);
        }
        if let Object::Role(role) = &object {
            rules::check_words(role)?;
        } else if let Some(secret) = object.secret() {
            *secret.sealed = self.own_sealed;
        } else if let Object::Param(param) = &mut object {
            param.default_sealed = self.own_sealed;
        }
        if let Some(params) = object.params_mut() {
            *params.sealed = self.sealed;
        } else if let Object::Webhook(webhook) = &mut object {
            webhook.headers_sealed = self.sealed;
        }
        if let (Object::Machine(machine), Some(params)) = (&mut object, self.same_params) {
            machine.params = params;
        }
        Ok(object)
    }
}

/// The map that has the `options` and `classes` of an object.
fn with_options(
    kind: ObjectKind,
    fields: &mut Map<String, Value>,
) -> Option<&mut Map<String, Value>> {
    match kind {
        ObjectKind::Settings => fields.get_mut("dhcp")?.as_object_mut(),
        _ => Some(fields),
    }
}

fn read_object(kind: ObjectKind, fields: Map<String, Value>) -> Result<Object, Problem> {
    let mut track = Track::new();
    let from = serde_path_to_error::Deserializer::new(Value::Object(fields), &mut track);
    let read = kind.read(from);
    read.map_err(|error| explain(&track.path().to_string(), &error))
}

/// Reads the fields of an object. Returns a problem for each field that is wrong.
fn read_fields(kind: ObjectKind, fields: Map<String, Value>) -> Result<Object, Vec<Problem>> {
    let first = match read_object(kind, fields.clone()) {
        Ok(read) => return Ok(read),
        Err(problem) if kind == ObjectKind::Workflow => {
            unknown_in_steps(&fields).unwrap_or(problem)
        }
        Err(problem) => problem,
    };
    let lacking = required(kind)
        .iter()
        .filter(|name| !fields.contains_key(*name));
    let lacking: Vec<Problem> = lacking.map(|name| missing_field(name)).collect();
    let alone = fields.into_iter().filter_map(|(name, value)| {
        let alone = [(name.clone(), value)].into_iter().collect();
        let problem = read_object(kind, alone).err()?;
        // Here the field is read without the others, so it does not matter that those are missing.
        let own = |field: &str| {
            field
                .strip_prefix(name.as_str())
                .is_some_and(|rest| !rest.is_empty())
        };
        let says = problem.reason() != Some(ProblemReason::MissingField)
            || problem.field().is_some_and(own);
        says.then_some(problem)
    });
    let mut problems = vec![first];
    for problem in alone.chain(lacking) {
        if problems.len() == LISTED_MAX {
            break;
        }
        if problems.iter().all(|known| known.detail != problem.detail) {
            problems.push(problem);
        }
    }
    Err(problems)
}

/// The first unknown field in the steps of a workflow. The parser stops at a wrong value before it, and would hide it.
fn unknown_in_steps(fields: &Map<String, Value>) -> Option<Problem> {
    let is_unknown = |error: &serde_json::Error| error.to_string().starts_with("unknown field");
    for list in ["steps", "always"] {
        let steps = fields.get(list).and_then(Value::as_array);
        for (number, step) in steps.into_iter().flatten().enumerate() {
            for name in step.as_object().into_iter().flat_map(Map::keys) {
                let alone = Map::from_iter([(name.clone(), Value::Null)]);
                let read = serde_json::from_value::<WorkflowStep>(Value::Object(alone));
                if let Some(error) = read.err().filter(is_unknown) {
                    return Some(explain(&format!("{list}[{number}].{name}"), &error));
                }
            }
        }
    }
    None
}

/// The `revision` field of an object. 0 stands for none.
fn read_at(said: Option<&Value>) -> Result<Option<Revision>, Problem> {
    let number = match said {
        None | Some(Value::Null) => return Ok(None),
        Some(Value::String(text)) => text.parse().ok(),
        Some(value) => value.as_u64(),
    };
    let number = number.ok_or_else(|| {
        Problem::invalid(
            "revision",
            "must be the number that the object showed when you read it; or leave it out",
        )
    })?;
    Ok(Some(Revision(number)).filter(|revision| revision.0 > 0))
}

/// The field in which objects of a kind have a secret, other than params and passwords.
pub fn secret_field(kind: ObjectKind) -> Option<&'static str> {
    kind.blank().secret().map(|it| it.name)
}

/// Whether a field has encrypted values. Only the cluster writes those.
fn is_sealed(field: &str) -> bool {
    field == "sealed" || field.ends_with("_sealed")
}

/// Whether what was sent as a user is not meant to be a service account. An empty or hidden password says so too.
fn is_person(user: &InputNode) -> bool {
    let Content::Map(fields) = &user.content else {
        return false;
    };
    fields.iter().any(|field| match &field.value.content {
        Content::Text(_) => field.name == PASSWORD,
        Content::Plain { value, .. } => {
            field.name == SERVICE_ACCOUNT && value.as_bool() == Some(false)
        }
        Content::List(_) | Content::Map(_) => false,
    })
}

/// Values of DHCP options are strings, but people may also write numbers and booleans.
fn options_to_text(options: Option<&mut Value>) {
    let options = options.and_then(Value::as_object_mut);
    for value in options.into_iter().flat_map(Map::values_mut) {
        if matches!(value, Value::Number(_) | Value::Bool(_)) {
            *value = value.to_string().into();
        }
    }
}

/// As [`parse`], for request bodies that are not objects. Accepts the same spellings as for objects.
pub fn read_as<T: DeserializeOwned + JsonSchema>(value: InputNode) -> Result<T, Problem> {
    parse(fit_to::<T>(value))
}

/// Reads a value into a type that refuses unknown fields. The problem names the wrong field.
pub fn parse<T: DeserializeOwned>(value: Value) -> Result<T, Problem> {
    serde_path_to_error::deserialize(value)
        .map_err(|error| explain(&error.path().to_string(), error.inner()))
}

/// What other tools call some fields.
const OTHER_NAMES: [(&str, &str); 6] = [
    ("gateway", "routers"),
    ("nameservers", "dns_servers"),
    ("hostname", "name"),
    ("username", "user"),
    ("ipmi", "bmc"),
    ("system", "bootenv"),
];

/// The problem of a value that cannot be read. It names the wrong field.
fn explain(path: &str, error: &serde_json::Error) -> Problem {
    let path = if path == "." { "" } else { path };
    let message = error.to_string();
    let named = |prefix: &str| {
        let name = message.strip_prefix(prefix)?.split('`').next()?;
        // The path may end with the name already.
        let inside = path
            .strip_suffix(name)
            .unwrap_or(path)
            .trim_end_matches('.');
        Some(if inside.is_empty() {
            name.to_owned()
        } else {
            format!("{inside}.{name}")
        })
    };
    if let Some(field) = named("unknown field `") {
        let advice = message.split_once(", ").map_or("", |(_, advice)| advice);
        let name = field.rsplit('.').next().unwrap_or_default();
        let known = || advice.split('`').skip(1).step_by(2);
        let is_in_workflow = known().any(|it| it == "at_once" || it == "always");
        if is_in_workflow && let Some(hint) = steps::in_place_of(name) {
            return unknown_field(&field, hint);
        }
        let elsewhere = OTHER_NAMES
            .iter()
            .find(|(said, meant)| *said == name && known().any(|it| it == *meant));
        match elsewhere
            .map(|(_, meant)| *meant)
            .or_else(|| nearest(name, known()))
        {
            Some(PASSWORD_HASH) => unknown_field(&field, "did you mean `password`?"),
            Some(near) => unknown_field(&field, &format!("{advice}; did you mean `{near}`?")),
            None => unknown_field(&field, advice),
        }
    } else if let Some(field) = named("missing field `") {
        missing_field(&field)
    } else if path.is_empty() {
        Problem::new(Code::Invalid, plainly(&message))
    } else if path == "headers" {
        // Here and below, the message of the parser has the secret.
        Problem::invalid(path, "must be a map, as in {NAME: VALUE}")
    } else if path == "bmc.password" || path == "tsig_secret" || path.starts_with("headers.") {
        Problem::invalid(path, "must be a string; put the value in quotes")
    } else if let Some((_, label)) = path.split_once("].on.")
        && message.starts_with("invalid type: sequence")
    {
        Problem::invalid(
            path,
            format!("cannot be a list; write `on: {label} in (A, B)`"),
        )
    } else {
        Problem::invalid(path, plainly(&message))
    }
}

/// What is said of a required field that is missing.
pub(crate) const MISSING: &str = "is missing";

fn missing_field(field: &str) -> Problem {
    Problem::invalid(field, MISSING).because(ProblemReason::MissingField)
}

/// Rewrites a message of the parser in plain words.
fn plainly(message: &str) -> String {
    let found = ["invalid type: ", "invalid value: "];
    let found = found.iter().find_map(|start| message.strip_prefix(start));
    let Some((found, expected)) = found.and_then(|rest| rest.rsplit_once(", expected ")) else {
        return message.to_owned();
    };
    let expected = match expected {
        "a string" | "a borrowed string" => "a string; put the value in quotes",
        "u8" | "u16" | "u32" | "u64" | "i32" | "i64" => "a whole number, as in 3600",
        "a boolean" => "true or false",
        "a sequence" => "a list",
        other if other.starts_with("struct ") => "an object with fields",
        other => other,
    };
    let found = found.strip_prefix("string ").unwrap_or(found);
    format!("found {found}, but expected {expected}")
}

fn unknown_field(field: &str, advice: &str) -> Problem {
    let detail = format!("unknown field `{field}`; {advice}");
    Problem::of_field(Code::UnknownField, field, detail)
}
