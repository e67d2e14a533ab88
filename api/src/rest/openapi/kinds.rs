//! The schemas of each kind: as it is read, written, patched and applied. All follow from the type of the kind.

use muster_input::secret_field;
use muster_storage::model::{MachineClaim, ObjectKind, schema_of};
use muster_types::apply::Expectation;
use muster_types::bulk::Selector;
use muster_types::resource::Resource;
use muster_types::resource_schemas;
use muster_types::schema::{self, add_fields, everywhere, named, remove, require};
use muster_types::writes::Told;
use schemars::JsonSchema as _;
use serde_json::{Value, json};

use super::components::{Components, filled_name, plain};

pub fn example_key(resource: Resource) -> Value {
    schema::example_of(
        &resource_schemas::resource_schema(resource),
        resource.key_field(),
    )
}

pub fn define(components: &mut Components) {
    let chosen = "The fields that `fields` names, each under its whole name.";
    components.schema(
        "ChosenFields",
        json!({"type": "object", "description": chosen}),
    );
    components.schema("Expectation", schema_of::<Expectation>().to_value());
    components.schema("Selector", schema_of::<Selector>().to_value());
    let (mut items, mut mapping) = (Vec::new(), json!({}));
    for kind in ObjectKind::ALL {
        let (resource, mut read) = (Resource::Objects(kind), read(kind));
        add_fields(
            &mut read,
            &resource_schemas::shown(resource, &mut components.generator),
        );
        add_fields(
            &mut read,
            Told::json_schema(&mut components.generator).as_value(),
        );
        let mut define =
            |name, schema| components.schema(&filled_name(name, Some(resource)), schema);
        define("KIND", read);
        define("KINDWrite", written(kind));
        define("KINDPatch", patched(kind));
        let item = define("KINDApply", applied(kind));
        mapping[kind.singular()] = item["$ref"].clone();
        items.push(item);
    }
    components.schema(
        "BundleItem",
        json!({"oneOf": items, "discriminator": {"propertyName": "kind", "mapping": mapping}}),
    );
}

/// What reads and writes have in common.
fn common(kind: ObjectKind) -> Value {
    let mut schema = plain(schema::written(kind));
    schema["properties"]["kind"] =
        json!({"type": "string", "const": kind.singular(), "description": "What it is."});
    schema
}

/// The fields that people write, as answers have them.
fn read(kind: ObjectKind) -> Value {
    let mut schema = common(kind);
    remove(&mut schema, "examples");
    everywhere(&mut schema, &|keywords| {
        // Later versions may add fields.
        keywords.retain(|name, value| name != "additionalProperties" || *value != false);
        if let Some(Value::Object(fields)) = keywords.get_mut("properties") {
            fields.retain(|_, field| field.get("writeOnly").is_none());
        }
    });
    if let Some(bmc) = schema.pointer_mut("/properties/bmc") {
        // It is shown even if it is empty.
        require(bmc, "user");
    }
    // A default is derived only for fields that are shown even if they have it.
    let fields = schema["properties"].as_object_mut().into_iter().flatten();
    let always: Vec<String> = fields
        .filter_map(|(name, field)| remove(field, "default").map(|_| name.clone()))
        .collect();
    for name in always.iter().map(String::as_str).chain(["kind"]) {
        require(&mut schema, name);
    }
    schema
}

fn written(kind: ObjectKind) -> Value {
    let mut schema = common(kind);
    schema["properties"]["revision"] = json!({"type": "integer", "format": "int64", "examples": [4352],
        "description": "The revision that you read. The write is refused if the object has changed since."});
    mark_secrets(kind, &mut schema);
    schema
}

/// Tells forms which values they must neither show nor read as YAML.
fn mark_secrets(kind: ObjectKind, schema: &mut Value) {
    let others = [
        "password",
        "bmc/properties/password",
        "headers/additionalProperties",
        "public_client_secret",
    ];
    let mut mark = |place: &str, keyword: &str, value: Value| {
        if let Some(Value::Object(field)) = schema.pointer_mut(&format!("/properties/{place}")) {
            field.insert(keyword.to_owned(), value);
        }
    };
    for place in others.into_iter().chain(secret_field(kind)) {
        mark(place, "format", "password".into());
    }
    for place in ["default", "declares/items/properties/default"] {
        mark(place, "x-secret-if", "secure".into());
    }
    mark("params", "x-secrets", json!([MachineClaim::USER_DATA]));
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
    schema["properties"][muster_types::fields::PARTIAL] = json!({
        "type": "boolean",
        "description": "`true`: these are only some of its fields. The apply removes no others, and the object joins no set.",
    });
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

/// Allows null too.
fn or_null(mut schema: Value) -> Value {
    if let Some(one @ Value::String(_)) = schema.get_mut("type") {
        *one = json!([one, "null"]);
        for (keyword, added) in [
            ("enum", Value::Null),
            ("x-enum-descriptions", "The default.".into()),
        ] {
            if let Some(Value::Array(known)) = schema.get_mut(keyword) {
                known.push(added);
            }
        }
    }
    schema
}
