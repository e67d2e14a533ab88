//! The bodies of requests. Their schemas come from the types that the handlers read.

use muster_storage::model::{ObjectKind, schema_of};
use muster_types::headers::JSON_PATCH;
use muster_types::resource::Resource;
use schemars::JsonSchema;
use serde_json::{Value, json};

use super::components::{Components, named};
use super::kinds::{self, name};
use crate::query::types::{add_required, capitalized, list};
use crate::rest::accounts::sign_on::Logout;
use crate::rest::bulk::{InstallAll, LabelAll, Selector, Verb};

const JSON: &str = "application/json";

/// What a request sends.
pub enum Body {
    Typed {
        name: String,
        schema: Value,
        example: Value,
    },
    Object(ObjectKind),
    Patch(ObjectKind),
    Bundle,
    /// The form that a provider sends.
    Logout,
    Bulk(Resource, Verb),
    /// A file, with this media type.
    Bytes(&'static str),
}

impl Body {
    pub fn of<T: JsonSchema>(name: &str, example: Value) -> Self {
        Self::Typed {
            name: name.to_owned(),
            schema: schema_of::<T>().to_value(),
            example,
        }
    }

    pub fn render(&self, components: &mut Components) -> Value {
        let (name, content) = match self {
            Self::Typed {
                name,
                schema,
                example,
            } => (
                name.clone(),
                with_yaml(JSON, &components.schema(name, schema.clone()), example),
            ),
            Self::Object(kind) => {
                let name = name(Resource::Objects(*kind), "Write");
                let content = with_yaml(JSON, &named(&name), &kinds::example(*kind));
                (name, content)
            }
            Self::Patch(kind) => {
                let name = name(Resource::Objects(*kind), "Patch");
                let mut content = with_yaml(
                    "application/merge-patch+json",
                    &named(&name),
                    &example_patch(),
                );
                content[JSON_PATCH] = operations(components);
                (name, content)
            }
            Self::Bundle => {
                let example = json!([ObjectKind::Profile, ObjectKind::Machine].map(kinds::example));
                (
                    "Bundle".to_owned(),
                    with_yaml(JSON, &list(named("BundleItem")), &example),
                )
            }
            Self::Logout => {
                let schema = components.schema("Logout", schema_of::<Logout>().to_value());
                let form = json!({"schema": schema, "example": {"logout_token": "HEADER.CLAIMS.SIGNATURE"}});
                (
                    "Logout".to_owned(),
                    json!({"application/x-www-form-urlencoded": form}),
                )
            }
            Self::Bulk(resource, verb) => {
                return bulk(components, *resource, *verb).render(components);
            }
            Self::Bytes(media_type) => {
                return json!({"required": true, "content": file(media_type)});
            }
        };
        components.share(
            "requestBodies",
            &name,
            json!({"required": true, "content": content}),
        )
    }
}

/// Bytes of this media type.
pub fn file(media_type: &str) -> Value {
    json!({media_type: {"schema": {"type": "string", "format": "binary"}}})
}

fn with_yaml(media_type: &str, schema: &Value, example: &Value) -> Value {
    let content = json!({"schema": schema, "example": example});
    json!({media_type: content, "application/yaml": content})
}

fn example_patch() -> Value {
    json!({"description": "Ask the lab team"})
}

/// RFC 6902 §4.
fn operations(components: &mut Components) -> Value {
    let pointer = |about| json!({"type": "string", "pattern": "^(/.*)?$", "description": about});
    let operation = json!({
        "type": "object",
        "description": "An operation of a JSON patch (RFC 6902). If one fails, nothing is changed.",
        "required": ["op", "path"],
        "properties": {
            "op": {"type": "string", "enum": ["add", "remove", "replace", "move", "copy", "test"]},
            "path": pointer("The place, as in `/labels/rack` or `/macs/-`."),
            "from": pointer("The source. Required for `move` and `copy`."),
            "value": {"description": "Required for `add`, `replace` and `test`."},
        },
    });
    // This means the same as `items`. With `items`, openapi-python-client writes a type check that fails on each
    // call, also for merge patches. This way it offers only those.
    json!({
        "schema": {"type": "array", "unevaluatedItems": components.schema("PatchOperation", operation)},
        "example": [{"op": "add", "path": "/description", "value": "Ask the lab team"}],
    })
}

fn bulk(components: &mut Components, resource: Resource, verb: Verb) -> Body {
    let mut empty = json!({"type": "object", "additionalProperties": false});
    let (mut schema, mut example) = match verb {
        Verb::Delete => (empty, json!({})),
        Verb::Patch => {
            add_required(&mut empty, "patch", named(&name(resource, "Patch")));
            (empty, json!({"patch": example_patch()}))
        }
        Verb::Install => (
            schema_of::<InstallAll>().to_value(),
            json!({"bootenv": "debian"}),
        ),
        Verb::Label => (
            schema_of::<LabelAll>().to_value(),
            json!({"labels": {"owner": "lab"}}),
        ),
    };
    add_required(
        &mut schema,
        "select",
        components.schema("Selector", schema_of::<Selector>().to_value()),
    );
    example["select"] = json!({"keys": [kinds::example_key(resource)]});
    Body::Typed {
        name: name(resource, "Bulk") + &capitalized(verb.name()),
        schema,
        example,
    }
}
