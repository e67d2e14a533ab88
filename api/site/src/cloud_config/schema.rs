//! Checks a cloud-config against cloud-init's own schema. `NOTICE` says where that file is from; to update it,
//! replace both.

use std::sync::LazyLock;

use jsonschema::error::{TypeKind, ValidationErrorKind as Kind};
use jsonschema::paths::{Location, LocationSegment};
use jsonschema::{JsonType, ValidationError, Validator};
use muster_input::read::{self, Content, InputNode};
use serde_json::{Map, Value};

use super::{FAULTS_MAX, typing};

const PUBLISHED: &str = include_str!("schema-cloud-config-v1.json");
const AMENDMENTS: &str = include_str!("amendments.yaml");

/// The texts that mean true, however a module reads them.
const TRUE_TEXTS: [&str; 4] = ["true", "1", "on", "yes"];

/// The schema with its amendments.
pub struct Schema {
    source: Value,
    validator: Validator,
}

/// A value that does not fit.
pub struct Misfit<'a> {
    pub path: Location,
    pub reason: Reason<'a>,
}

/// Why it does not fit.
pub enum Reason<'a> {
    /// It has none of these types, and is none of these values.
    IsNot(Vec<JsonType>, Vec<Value>),
    /// A key of this map is unknown. The schema of the map has the known ones.
    UnknownKey(String, &'a Value),
    MissingKey(String),
    Form,
}

impl Schema {
    /// Compiles it at the first call.
    pub fn get() -> Result<&'static Self, &'static String> {
        static SCHEMA: LazyLock<Result<Schema, String>> = LazyLock::new(Schema::compile);
        SCHEMA.as_ref()
    }

    fn compile() -> Result<Self, String> {
        let mut source: Value = serde_json::from_str(PUBLISHED).map_err(|it| it.to_string())?;
        let amendments = read::documents(AMENDMENTS.as_bytes()).map_err(|it| format!("{it:?}"))?;
        let amendments = Vec::from_iter(amendments.into_iter().map(Value::from));
        for (pointer, fields) in amendments.iter().flat_map(entries) {
            let place = source.pointer_mut(pointer).and_then(Value::as_object_mut);
            let place = place.ok_or_else(|| format!("the schema has no {pointer}"))?;
            place.extend(entries(fields).map(|(name, value)| (name.clone(), value.clone())));
        }
        // The modules take what the formats reject, such as an IPv6 address for a host name.
        let options = jsonschema::options().should_validate_formats(false);
        let validator = options.build(&source).map_err(|it| it.to_string())?;
        Ok(Self { source, validator })
    }

    /// The keys of a cloud-config.
    pub fn keys(&self) -> impl Iterator<Item = &String> {
        keys_of(&self.source)
    }

    pub fn has_key(&self, name: &str) -> bool {
        self.source["properties"].get(name).is_some()
    }

    /// The first values that do not fit.
    pub fn misfits(&self, root: &InputNode) -> Vec<Misfit<'_>> {
        let value = typing::value(root);
        let errors = self.validator.iter_errors(&value);
        let misfits = errors.flat_map(|error| self.explain(&error, root));
        misfits.take(FAULTS_MAX + 1).collect()
    }

    /// Nothing if cloud-init does what was meant in spite of the error.
    fn explain(&self, error: &ValidationError<'_>, root: &InputNode) -> Vec<Misfit<'_>> {
        let path = error.instance_path();
        let reasons = match error.kind() {
            Kind::AnyOf { context } | Kind::OneOfNotValid { context } => {
                let explained = context.iter().map(|errors| {
                    let misfits = errors.iter().flat_map(|error| self.explain(error, root));
                    Vec::from_iter(misfits.take(FAULTS_MAX + 1))
                });
                return closest(path, explained.collect());
            }
            // An empty list asks for nothing, and a repeated entry does no harm.
            Kind::MinItems { .. } | Kind::MinProperties { .. } | Kind::UniqueItems => Vec::new(),
            Kind::OneOfMultipleValid { .. } => Vec::new(),
            Kind::Type { kind } => {
                let types = match kind {
                    TypeKind::Single(one) => vec![*one],
                    TypeKind::Multiple(several) => several.iter().collect(),
                };
                match self.works_anyway(error, &types, root) {
                    true => Vec::new(),
                    false => vec![Reason::IsNot(types, Vec::new())],
                }
            }
            Kind::Enum { options } => {
                let values = options.as_array().cloned().unwrap_or_default();
                vec![Reason::IsNot(Vec::new(), values)]
            }
            Kind::AdditionalProperties { unexpected } => {
                let unknown = |key: &String| Reason::UnknownKey(key.clone(), self.owner(error));
                Vec::from_iter(unexpected.iter().take(FAULTS_MAX + 1).map(unknown))
            }
            Kind::Required { property } => {
                let key = property.as_str().unwrap_or_default();
                vec![Reason::MissingKey(key.to_owned())]
            }
            _ => vec![Reason::Form],
        };
        let misfit = |reason| Misfit {
            path: path.clone(),
            reason,
        };
        reasons.into_iter().map(misfit).collect()
    }

    /// Whether a value that has none of these types does what was meant.
    fn works_anyway(
        &self,
        error: &ValidationError<'_>,
        types: &[JsonType],
        root: &InputNode,
    ) -> bool {
        let typed = || match &find(root, error.instance_path()).1.content {
            Content::Plain { typed, .. } => typed.as_deref(),
            _ => None,
        };
        match (self.owner(error)["unquoted"].as_str(), &**error.instance()) {
            (Some("printed"), _) => typed().is_some_and(typing::prints_as_typed),
            (Some("mode"), _) => typed().is_some_and(typing::is_mode),
            (_, Value::String(text)) if types == [JsonType::Boolean] => {
                TRUE_TEXTS.iter().any(|it| it.eq_ignore_ascii_case(text))
            }
            (_, Value::Number(number)) if types == [JsonType::Boolean] => {
                matches!(number.as_u64(), Some(0 | 1))
            }
            _ => false,
        }
    }

    /// The part of the schema whose keyword has failed.
    fn owner(&self, error: &ValidationError<'_>) -> &Value {
        let parent = error.schema_path().as_str().rsplit_once('/');
        let owner = parent.and_then(|(parent, _)| self.source.pointer(parent));
        owner.unwrap_or(&Value::Null)
    }
}

/// Of the forms that a value may have, the misfits of the one that was meant: it has the type of the value, and the
/// fewest misfits. If there is none, one misfit lists all forms.
fn closest<'a>(path: &Location, forms: Vec<Vec<Misfit<'a>>>) -> Vec<Misfit<'a>> {
    let is_other = |misfit: &Misfit<'_>| {
        misfit.path.as_str() == path.as_str() && matches!(misfit.reason, Reason::IsNot(..))
    };
    let (others, alike): (Vec<_>, Vec<_>) = forms
        .into_iter()
        .partition(|misfits| misfits.iter().any(is_other));
    if let Some(misfits) = alike.into_iter().min_by_key(Vec::len) {
        return misfits;
    }
    let (mut types, mut values) = (Vec::new(), Vec::new());
    for misfit in others.into_iter().flatten().filter(is_other) {
        if let Reason::IsNot(more_types, more_values) = misfit.reason {
            types.extend(more_types);
            values.extend(more_values);
        }
    }
    vec![Misfit {
        path: path.clone(),
        reason: Reason::IsNot(types, values),
    }]
}

/// The value at a path, and the line of its key or its entry.
pub fn find<'a>(root: &'a InputNode, path: &Location) -> (usize, &'a InputNode) {
    path.segments()
        .fold((root.line, root), |(line, node), segment| {
            let inner = match (&node.content, &segment) {
                (Content::List(items), LocationSegment::Index(index)) => {
                    items.get(*index).map(|item| (item.line, item))
                }
                (Content::Map(fields), _) => {
                    let key = segment.to_string();
                    let field = fields.iter().find(|it| typing::key(&it.name) == key);
                    field.map(|field| (field.line, &field.value))
                }
                _ => None,
            };
            inner.unwrap_or((line, node))
        })
}

/// The keys that the schema of a map names.
pub fn keys_of(schema: &Value) -> impl Iterator<Item = &String> {
    entries(&schema["properties"]).map(|(key, _)| key)
}

fn entries(map: &Value) -> impl Iterator<Item = (&String, &Value)> {
    map.as_object().into_iter().flat_map(Map::iter)
}
