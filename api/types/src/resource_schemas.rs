//! The JSON Schemas of resources, for searches, `muster explain` and the OpenAPI document. All follow from the types.

use muster_model::ObjectKind::{
    Artifact, Bootenv, Certificate, Machine, Medium, Param, Template, User,
};
use muster_model::state::MachineStatus;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Value, json};

use crate::cluster::NodeAnswer;
use crate::fields::DERIVED;
use crate::leases::Lease;
use crate::lifecycle::{DiskState, ServiceNote, SingleDisk, StatusFlag};
use crate::machines::Phase;
use crate::objects::{
    InContent, OfArtifact, OfCertificate, OfMachine, OfMedium, OfUser, Stored, Usable,
};
use crate::resource::Resource;
use crate::schema::{add_example, add_fields, everywhere, example_of, remove, settings, written};
use crate::values::{ADDRESS, ADDRESS6, Time};

/// The schema of the fields that the cluster sets. Of an object, these are without `kind`.
pub fn shown(resource: Resource, generator: &mut SchemaGenerator) -> Value {
    let own = match resource {
        Resource::Leases => return Lease::json_schema(generator).to_value(),
        Resource::Nodes => return NodeAnswer::json_schema(generator).to_value(),
        Resource::Objects(Machine) => OfMachine::json_schema,
        Resource::Objects(Artifact) => OfArtifact::json_schema,
        Resource::Objects(Param | Template | Bootenv) => InContent::json_schema,
        Resource::Objects(Medium) => OfMedium::json_schema,
        Resource::Objects(User) => OfUser::json_schema,
        Resource::Objects(Certificate) => OfCertificate::json_schema,
        Resource::Objects(_) => Usable::json_schema,
    };
    let mut schema = json!({"type": "object"});
    for group in [own, Usable::json_schema, Stored::json_schema] {
        add_fields(&mut schema, group(generator).as_value());
    }
    schema
}

/// The schema of the fields that a search can use, besides those that people write. It has no references.
pub fn searchable(resource: Resource) -> Value {
    let inline = settings().with(|it| it.inline_subschemas = true);
    let generator = &mut inline.into_generator();
    let mut schema = shown(resource, generator);
    if resource == Resource::MACHINES {
        let address = json!({"type": "string", "examples": [ADDRESS]});
        let addresses6 =
            json!({"type": "array", "items": {"type": "string"}, "examples": [[ADDRESS6]]});
        let others = [
            Phase::json_schema,
            Time::json_schema,
            crate::power::Power::json_schema,
            crate::health::MachineHealth::json_schema,
            crate::health::MachineFirmware::json_schema,
            crate::discovery::Inventory::json_schema,
        ]
        .map(|it| it(generator).to_value());
        let of_uses = [
            json!({"type": "array", "items": {"type": "string"}, "examples": [["free in pool `ci`"]]}),
            json!({"type": "boolean"}),
            json!({"type": "string", "examples": ["local"]}),
        ];
        let of_lifecycle = [
            json!({"type": "string", "enum": MachineStatus::ALL.map(MachineStatus::word), "examples": ["installed"]}),
            json!({"type": "string", "examples": ["debian, attempt 1 of 3"]}),
            StatusFlag::json_schema(generator).to_value(),
            DiskState::json_schema(generator).to_value(),
            json!({"type": "array", "items": SingleDisk::json_schema(generator).to_value(), "examples": [[{"serial": "S4EVNX0N", "contents": "os", "bootenv": "debian", "since": null, "system": true, "kept": false}]]}),
            crate::lifecycle::DisklessOs::json_schema(generator).to_value(),
            json!({"type": "array", "items": {"type": "string"}, "examples": [["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG"]]}),
            ServiceNote::json_schema(generator).to_value(),
            ServiceNote::json_schema(generator).to_value(),
        ];
        let names = json!({"type": "array", "items": {"type": "string"}, "examples": [["m1", "m1.lab.example.org"]]});
        let schemas = [address, addresses6]
            .into_iter()
            .chain(others)
            .chain(of_uses)
            .chain(of_lifecycle)
            .chain([names]);
        for ((name, about), mut field) in DERIVED.into_iter().zip(schemas) {
            field["description"] = format!("{about}.").into();
            add_example(&mut field);
            schema["properties"][name] = field;
        }
        let mut agent = crate::jobs::Agent::json_schema(generator).to_value();
        agent["description"] = "Its agent, if it has one, and whether that lives.".into();
        schema["properties"][crate::liveness::AGENT] = agent;
    }
    // Lists do not have it.
    remove(&mut schema["properties"], "kept");
    schema["properties"]["kind"] = json!({"type": "string", "examples": [resource.singular()],
        "description": "What it is. In a file, it says which kind of object to write."});
    schema
}

/// The schema of all fields that people write or search, without references. Those that only the cluster sets are
/// marked `readOnly`.
pub fn resource_schema(resource: Resource) -> Value {
    let added = searchable(resource);
    let mut schema = match resource {
        Resource::Objects(kind) => written(kind),
        _ => json!({"type": "object", "description": added["description"]}),
    };
    for (name, field) in added["properties"].as_object().into_iter().flatten() {
        let mut field = field.clone();
        if let Some(inner) = field.get("properties").and_then(Value::as_object) {
            let examples = inner.keys().map(|name| (name, example_of(&field, name)));
            field["examples"] = json!([Value::from_iter(examples)]);
        }
        everywhere(&mut field, &|keywords| {
            keywords.insert("readOnly".to_owned(), true.into());
        });
        schema["properties"][name] = field;
    }
    schema
}
