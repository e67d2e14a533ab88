//! The schemas of each kind: as it is read, written, patched and applied. All follow from the type of the kind.

use muster_storage::model::{ObjectKind, schema_of};
use muster_types::resource::Resource;
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::answers::{OF_ONE_LEASE, OF_SEARCHES, OF_WRITES, page};
use super::components::{Components, named, plain};
use crate::query::records::{self, REVISION};
use crate::query::types::Nesting::{ByReference, Inline};
use crate::query::types::{
    Member, Type, add_members, add_required, capitalized, inner_schemas, object, or_null, property,
    require,
};
use crate::rest::apply::bundle::Expectation;

const READ_AT: Member = (
    "revision",
    Type::Optional(&REVISION),
    "The revision that you read. The write is refused if the object has changed since",
);
const MET_AT: Member = (
    "revision",
    REVISION,
    "The revision at which the condition was checked",
);

/// The name of a schema, as in `MachinePatch`.
pub fn name(resource: Resource, suffix: &str) -> String {
    capitalized(resource.singular()) + suffix
}

/// The JSON Schema of all fields that people write or search, without references. Those that only the cluster sets
/// are marked `readOnly`.
pub fn schema(resource: Resource) -> Value {
    let mut schema = own(resource);
    for member @ (name, ..) in records::searchable(resource) {
        let mut field = property(&member, Inline);
        everywhere(&mut field, &|keywords| {
            drop(keywords.insert("readOnly".to_owned(), true.into()))
        });
        schema["properties"][name] = field;
    }
    schema
}

/// The schema of the fields that people write.
fn own(resource: Resource) -> Value {
    let kind = match resource {
        Resource::Objects(kind) => kind,
        Resource::Leases => {
            return object("An address, and the client that has it or had it last.");
        }
        Resource::Nodes => return object("A member of the cluster."),
    };
    let mut schema = kind.schema().to_value();
    // The cluster chooses a value in place of this one.
    let nil = json!(Uuid::nil());
    everywhere(&mut schema, &|keywords| {
        keywords.retain(|name, value| name != "default" || *value != nil)
    });
    if schema.get("examples").is_none() {
        let required = schema["required"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str);
        let fields = required
            .chain([kind.key_field()])
            .map(|name| (name, example_of(&schema, name)));
        schema["examples"] = json!([Value::from_iter(fields)]);
    }
    schema
}

fn example_of(schema: &Value, field: &str) -> Value {
    let example = schema.pointer(&format!("/properties/{field}/examples/0"));
    example.cloned().unwrap_or_default()
}

/// A small object of a kind.
pub fn example(kind: ObjectKind) -> Value {
    let mut example = own(Resource::Objects(kind))
        .pointer("/examples/0")
        .cloned()
        .unwrap_or_default();
    example["kind"] = kind.singular().into();
    example
}

pub fn example_key(resource: Resource) -> Value {
    example_of(&schema(resource), resource.key_field())
}

pub fn define(components: &mut Components) {
    let chosen = components.schema(
        "ChosenFields",
        object("The fields that `fields` names, each under its whole name."),
    );
    for resource in Resource::all() {
        let mut define = |suffix, schema| components.schema(&name(resource, suffix), schema);
        let item = define("", read(resource));
        define("Page", page(item.clone()));
        let mut matches = page(json!({"anyOf": [item, chosen]}));
        add_members(&mut matches, OF_SEARCHES, ByReference);
        define("Matches", matches);
        let mut met = object("A condition is met. `object` is null if it was `deleted`.");
        add_required(&mut met, "object", or_null(item));
        add_members(&mut met, [&MET_AT], ByReference);
        define("Awaited", met);
    }
    components.schema("Expectation", schema_of::<Expectation>().to_value());
    let (mut items, mut mapping) = (Vec::new(), json!({}));
    for kind in ObjectKind::ALL {
        let mut define =
            |suffix, schema| components.schema(&name(Resource::Objects(kind), suffix), schema);
        define("Write", written(kind));
        define("Patch", patched(kind));
        let item = define("Apply", applied(kind));
        mapping[kind.singular()] = item["$ref"].clone();
        items.push(item);
    }
    components.schema(
        "BundleItem",
        json!({"oneOf": items, "discriminator": {"propertyName": "kind", "mapping": mapping}}),
    );
}

/// What reads and writes have in common.
fn common(resource: Resource) -> Value {
    let mut schema = plain(own(resource));
    schema["properties"]["kind"] =
        json!({"type": "string", "const": resource.singular(), "description": "What it is."});
    schema
}

fn read(resource: Resource) -> Value {
    let mut schema = common(resource);
    remove(&mut schema, "examples");
    everywhere(&mut schema, &|keywords| {
        // Later versions may add fields.
        keywords.retain(|name, value| name != "additionalProperties" || *value != false);
        if let Some(Value::Object(fields)) = keywords.get_mut("properties") {
            fields.retain(|_, field| field.get("writeOnly").is_none());
        }
    });
    // A default is derived only for fields that are shown even if they have it.
    let fields = schema["properties"].as_object_mut().into_iter().flatten();
    let always: Vec<String> = fields
        .filter_map(|(name, field)| remove(field, "default").map(|_| name.clone()))
        .collect();
    for name in always.iter().map(String::as_str).chain(["kind"]) {
        require(&mut schema, name);
    }
    let sometimes = match resource {
        Resource::Objects(_) => OF_WRITES,
        Resource::Leases => OF_ONE_LEASE,
        Resource::Nodes => &[],
    };
    add_members(
        &mut schema,
        records::shown(resource).chain(sometimes),
        ByReference,
    );
    schema
}

fn written(kind: ObjectKind) -> Value {
    let mut schema = common(Resource::Objects(kind));
    add_members(&mut schema, [&READ_AT], ByReference);
    schema
}

fn patched(kind: ObjectKind) -> Value {
    let mut schema = written(kind);
    require(&mut schema, "kind");
    require(&mut schema, kind.key_field());
    loosen(&mut schema);
    remove(&mut schema, "examples");
    schema["description"] = "Changes (RFC 7396). Absent fields stay, \
        null removes a value, and a list replaces the whole list."
        .into();
    schema
}

fn applied(kind: ObjectKind) -> Value {
    let mut schema = patched(kind);
    schema["required"] = json!(["kind", kind.key_field()]);
    schema["properties"]["if"] = named("Expectation");
    schema["description"] = "An object of a bundle. It is merged with the stored one. \
        A new one needs all required fields of its kind."
        .into();
    schema
}

/// Turns the schema of a map into that of a merge patch. It has no defaults, because clients would send them.
fn loosen(schema: &mut Value) {
    remove(schema, "default");
    let required = remove(schema, "required").unwrap_or_default();
    let fields = schema.get_mut("properties").and_then(Value::as_object_mut);
    for (name, field) in fields.into_iter().flatten() {
        loosen(field);
        if required
            .as_array()
            .is_none_or(|names| names.iter().all(|it| it != name))
        {
            *field = or_null(field.take());
        }
    }
    if let Some(values) = schema.get_mut("additionalProperties") {
        *values = or_null(values.take());
    }
}

fn remove(schema: &mut Value, keyword: &str) -> Option<Value> {
    schema.as_object_mut()?.remove(keyword)
}

/// Changes a schema and all schemas in it.
fn everywhere(schema: &mut Value, change: &dyn Fn(&mut Map<String, Value>)) {
    if let Value::Object(keywords) = schema {
        change(keywords);
    }
    for inner in inner_schemas(schema) {
        everywhere(inner, change);
    }
}
