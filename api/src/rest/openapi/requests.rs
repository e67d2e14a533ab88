//! The bodies of requests. Their schemas come from the types that the handlers read.

use muster_types::endpoint::Media;
use muster_types::headers::JSON_PATCH;
use muster_types::resource::Resource;
use muster_types::routes::Route;
use muster_types::schema::{self, named, remove};
use serde_json::{Value, json};

use super::components::{Components, filled, filled_name, plain};
use super::kinds::example_key;

/// The body of a request, if it has one.
pub fn body(components: &mut Components, route: &Route) -> Option<Value> {
    if let Media::File(media_type) = route.takes {
        return Some(json!({"required": true, "content": file(media_type)}));
    }
    let (declared, schema) = (route.endpoint.body)();
    let name = filled_name(&declared, route.resource);
    let mut schema = filled(schema.as_value(), route.resource);
    let mut example = remove(&mut schema, "examples").map_or(json!({}), |it| it[0].clone());
    if let Some(resource) = route.resource.filter(|_| declared.starts_with("KINDBulk")) {
        example["select"] = json!({"keys": [example_key(resource)]});
    }
    let schema = match (declared.as_ref(), route.resource) {
        ("null", _) => return None,
        ("Bundle", _) => plain(schema),
        ("KINDPatch", _) => named(&name),
        ("KINDWrite", Some(Resource::Objects(kind))) => {
            example = schema::example(kind);
            named(&name)
        }
        _ => components.schema(&name, schema),
    };
    let it = json!({"schema": schema, "example": example});
    let content = match route.takes {
        Media::Form => json!({"application/x-www-form-urlencoded": it}),
        Media::Patch => {
            json!({"application/merge-patch+json": it, "application/yaml": it, JSON_PATCH: operations(components)})
        }
        _ => json!({"application/json": it, "application/yaml": it}),
    };
    let body = json!({"required": true, "content": content});
    Some(components.share("requestBodies", &name, body))
}

/// Bytes of this media type.
pub fn file(media_type: &str) -> Value {
    json!({media_type: {"schema": {"type": "string", "format": "binary"}}})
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
