//! Bounds what a JSON schema may cost. The library has no limits: a few references can make it work for years or
//! overflow its stack. So a schema is measured before it is compiled, and with each value before that is checked.

use std::collections::BTreeSet;
use std::{ptr, thread};

use jsonschema::error::ValidationErrorKind;
use jsonschema::{PatternOptions, Validator};
use serde_json::Value;

use super::references::References;

/// How deeply a schema may be nested, and how many values it may have, when its references are written out.
const DEPTH_MAX: usize = 128;
const VALUES_MAX: usize = 1_000_000;

/// The stack on which a schema is compiled. The library has large frames, and several for each level.
const STACK_BYTES: usize = 64 << 20;

/// The most different patterns of a schema, and the most bytes of one as text.
const PATTERNS_MAX: usize = 100;
const PATTERN_MAX: usize = 4096;

/// The most bytes of a compiled pattern, which is the default of the library, and of all patterns of a schema.
const COMPILED_PATTERN_MAX: usize = 10 << 20;
const COMPILED_PATTERNS_MAX: usize = 200 << 20;

/// How often a pattern may go back in one text, and how many steps a pattern counts that can do so.
const BACKTRACKS_MAX: usize = 100_000;
const BACKTRACKING_STEPS: usize = 200;

/// How many schemas may be open at a time while a value is checked. A schema may refer to itself.
const OPEN_MAX: usize = 128;

/// The most steps to check a value, and the most values that the causes of its refusal may copy.
const STEPS_MAX: usize = 2_000_000;
const COPIES_MAX: usize = 500_000;

/// How many bytes of text count as one more value.
const TEXT_PER_VALUE: usize = 64;

/// The keywords whose schemas apply to the same value, and those whose schemas apply to the items of a list.
const FOR_SAME: [&str; 7] = ["allOf", "anyOf", "oneOf", "not", "if", "then", "else"];
const FOR_ITEMS: [&str; 4] = ["items", "additionalItems", "unevaluatedItems", "contains"];

/// A compiled schema that is within the limits.
pub struct Measured {
    pub schema: Value,
    pub validator: Validator,
    references: References,
}

impl Measured {
    pub fn compile(schema: &Value) -> Result<Self, String> {
        let references = References::of(schema)?;
        let mut expansion = Expansion {
            root: schema,
            references: &references,
            open: Vec::new(),
            values: 0,
            patterns: BTreeSet::new(),
        };
        expansion.visit(schema)?;
        let share = COMPILED_PATTERNS_MAX / expansion.patterns.len().max(1);
        Ok(Self {
            schema: schema.clone(),
            validator: build_on_large_stack(schema, share.min(COMPILED_PATTERN_MAX))?,
            references,
        })
    }

    /// Whether a value can be checked within the limits.
    pub fn can_check(&self, value: &Value) -> bool {
        self.is_within(STEPS_MAX, steps, value)
    }

    /// Whether the causes of a refusal can be listed within the limits. The library collects all of them.
    pub fn can_explain(&self, value: &Value) -> bool {
        self.is_within(COPIES_MAX, copies, value)
    }

    fn is_within(&self, limit: usize, price: Price, value: &Value) -> bool {
        let mut walk = Walk {
            root: &self.schema,
            references: &self.references,
            following: Vec::new(),
            price,
            left: limit,
        };
        walk.apply(&self.schema, value, 0).is_some()
    }
}

fn build_on_large_stack(schema: &Value, pattern_bytes: usize) -> Result<Validator, String> {
    thread::scope(|scope| {
        let builder = thread::Builder::new().stack_size(STACK_BYTES);
        match builder.spawn_scoped(scope, move || build(schema, pattern_bytes)) {
            Ok(building) => building
                .join()
                .unwrap_or_else(|_| Err("it cannot be compiled; make it simpler".to_owned())),
            // A schema must not stop checking because the host has no thread left.
            Err(_) => build(schema, pattern_bytes),
        }
    })
}

fn build(schema: &Value, pattern_bytes: usize) -> Result<Validator, String> {
    let patterns = PatternOptions::fancy_regex()
        .backtrack_limit(BACKTRACKS_MAX)
        .size_limit(pattern_bytes);
    let options = jsonschema::options().with_pattern_options(patterns);
    options.build(schema).map_err(|error| {
        let said = error.to_string();
        // The library says the same of a pattern that is too large.
        match matches!(error.kind(), ValidationErrorKind::Format { format } if format == "regex") {
            true => {
                said + ", or it is too large; in place of a high count, use `+` and `maxLength`"
            }
            false => said,
        }
    })
}

/// The items of a list, or the values of a map.
fn parts(value: &Value) -> impl Iterator<Item = &Value> {
    let fields = value.as_object().into_iter().flat_map(|map| map.values());
    fields.chain(value.as_array().into_iter().flatten())
}

/// The patterns that a schema has itself.
fn patterns(schema: &Value) -> impl Iterator<Item = &str> {
    let of_names = schema["patternProperties"].as_object().into_iter();
    let of_names = of_names.flat_map(|map| map.keys().map(String::as_str));
    of_names.chain(schema["pattern"].as_str())
}

/// Goes through a schema as if its references were written out.
struct Expansion<'a> {
    root: &'a Value,
    references: &'a References,
    open: Vec<&'a Value>,
    values: usize,
    patterns: BTreeSet<&'a str>,
}

impl<'a> Expansion<'a> {
    fn visit(&mut self, value: &'a Value) -> Result<(), String> {
        self.values += 1;
        if self.values > VALUES_MAX || self.open.len() > DEPTH_MAX {
            return Err(format!(
                "with its references written out it has more than {VALUES_MAX} values or {DEPTH_MAX} levels; \
                 make it simpler"
            ));
        }
        self.note_patterns(value)?;
        self.open.push(value);
        for referred in self.references.targets(self.root, value) {
            self.values += 1;
            if !self.open.iter().any(|open| ptr::eq(*open, referred)) {
                self.visit(referred)?;
            }
        }
        for part in parts(value) {
            self.visit(part)?;
        }
        self.open.pop();
        Ok(())
    }

    fn note_patterns(&mut self, value: &'a Value) -> Result<(), String> {
        for pattern in patterns(value) {
            self.patterns.insert(pattern);
            if pattern.len() > PATTERN_MAX || self.patterns.len() > PATTERNS_MAX {
                return Err(format!(
                    "it can have at most {PATTERNS_MAX} different patterns of {PATTERN_MAX} bytes each"
                ));
            }
        }
        Ok(())
    }
}

/// What it costs to apply the own keywords of a schema to a value.
type Price = fn(schema: &Value, value: &Value) -> usize;

/// Applies each schema to each value that the library may apply it to, and only adds up the prices.
struct Walk<'a> {
    root: &'a Value,
    references: &'a References,
    /// The schemas whose references are being followed, each with its value. The library ends a circle too.
    following: Vec<(*const Value, *const Value)>,
    price: Price,
    left: usize,
}

impl Walk<'_> {
    /// `None` when a limit is passed.
    fn apply(&mut self, schema: &Value, value: &Value, open: usize) -> Option<()> {
        if schema.is_null() {
            return Some(());
        }
        if open > OPEN_MAX {
            return None;
        }
        self.left = self.left.checked_sub((self.price)(schema, value))?;
        // To find what is unevaluated, the library applies the other keywords again.
        let looks_again =
            !schema["unevaluatedProperties"].is_null() || !schema["unevaluatedItems"].is_null();
        for _ in 0..=usize::from(looks_again) {
            self.apply_to_same(schema, value, open + 1)?;
        }
        self.apply_to_items(schema, value, open + 1)?;
        self.apply_to_fields(schema, value, open + 1)
    }

    fn apply_to_same(&mut self, schema: &Value, value: &Value, open: usize) -> Option<()> {
        self.apply_referred(schema, value, open)?;
        let combined = FOR_SAME.iter().flat_map(|word| listed(&schema[*word]));
        let dependent = parts(&schema["dependentSchemas"]).chain(parts(&schema["dependencies"]));
        for inner in combined.chain(dependent) {
            self.apply(inner, value, open)?;
        }
        Some(())
    }

    fn apply_referred(&mut self, schema: &Value, value: &Value, open: usize) -> Option<()> {
        let pair = (ptr::from_ref(schema), ptr::from_ref(value));
        if self.following.contains(&pair) {
            return Some(());
        }
        self.following.push(pair);
        for referred in self.references.targets(self.root, schema) {
            self.apply(referred, value, open)?;
        }
        self.following.pop();
        Some(())
    }

    fn apply_to_items(&mut self, schema: &Value, value: &Value, open: usize) -> Option<()> {
        for (index, item) in value.as_array().into_iter().flatten().enumerate() {
            self.apply(&schema["prefixItems"][index], item, open)?;
            for word in FOR_ITEMS {
                // Old drafts list a schema for each position.
                let inner = schema[word].get(index).unwrap_or(&schema[word]);
                self.apply(inner, item, open)?;
            }
        }
        Some(())
    }

    fn apply_to_fields(&mut self, schema: &Value, value: &Value, open: usize) -> Option<()> {
        for (name, field) in value.as_object().into_iter().flatten() {
            let own = schema["properties"].get(name);
            self.apply(own.unwrap_or(&schema["additionalProperties"]), field, open)?;
            if own.is_none() {
                self.apply(&schema["unevaluatedProperties"], field, open)?;
            }
            for inner in parts(&schema["patternProperties"]) {
                self.apply(inner, field, open)?;
            }
            self.apply(&schema["propertyNames"], &Value::from(name.as_str()), open)?;
        }
        Some(())
    }
}

/// The schemas of a keyword that has one or a list.
fn listed(schemas: &Value) -> &[Value] {
    match schemas {
        Value::Array(all) => all.as_slice(),
        one => std::slice::from_ref(one),
    }
}

fn steps(schema: &Value, value: &Value) -> usize {
    let compared = size(&schema["enum"]) / TEXT_PER_VALUE + demands(schema);
    let looked_at = match schema["uniqueItems"] == true {
        true => size(value),
        false => own_size(value) + parts(value).count(),
    };
    let backtracking = patterns(schema).filter(|pattern| backtracks(pattern));
    compared + looked_at * (1 + BACKTRACKING_STEPS * backtracking.count())
}

/// Each cause can have a copy of the value, and one of the part of the schema that refuses it.
fn copies(schema: &Value, value: &Value) -> usize {
    let causes = 1 + parts(schema).count() + demands(schema);
    causes * size(value) + size(schema)
}

/// How many fields a schema can find missing.
fn demands(schema: &Value) -> usize {
    let dependent = parts(&schema["dependentRequired"]).chain(parts(&schema["dependencies"]));
    let dependent: usize = dependent.map(|names| 1 + parts(names).count()).sum();
    parts(&schema["required"]).count() + dependent
}

/// Whether a pattern looks around or back. Other patterns read each text once.
fn backtracks(pattern: &str) -> bool {
    let looks_around = ["(?=", "(?!", "(?<", "(?>"]
        .iter()
        .any(|start| pattern.contains(*start));
    let mut escaped = pattern.split('\\').skip(1);
    looks_around || escaped.any(|rest| rest.starts_with(|c: char| c.is_ascii_digit() || c == 'k'))
}

/// How many values something has. Long texts and names count as several.
fn size(value: &Value) -> usize {
    own_size(value) + parts(value).map(size).sum::<usize>()
}

fn own_size(value: &Value) -> usize {
    let text = match value {
        Value::String(text) => text.len(),
        Value::Object(fields) => fields.keys().map(String::len).sum(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Array(_) => 0,
    };
    1 + text / TEXT_PER_VALUE
}

#[cfg(test)]
mod tests {
    use serde_json::{Map, json};

    use super::*;

    /// Definitions of which each refers `width` times to the next one.
    fn chain(length: usize, width: usize) -> Value {
        let mut definitions = Map::new();
        for number in 0..length {
            let next = json!({"$ref": format!("#/$defs/d{}", number + 1)});
            definitions.insert(format!("d{number}"), json!({"allOf": vec![next; width]}));
        }
        definitions.insert(format!("d{length}"), json!({"type": "string"}));
        json!({"$ref": "#/$defs/d0", "$defs": definitions})
    }

    fn nested(levels: usize, innermost: Value, around: fn(Value) -> Value) -> Value {
        (0..levels).fold(innermost, |inner, _| around(inner))
    }

    fn measured(schema: &Value) -> Measured {
        Measured::compile(schema).unwrap()
    }

    fn negated(levels: usize) -> Value {
        nested(levels, json!({}), |inner| json!({"not": inner}))
    }

    #[test]
    fn a_schema_that_costs_too_much_is_refused() {
        let patterns = |count: usize| {
            let all = (0..count).map(|number| json!({"pattern": format!("^a{number}")}));
            json!({"anyOf": Vec::from_iter(all)})
        };
        for good in [chain(10, 2), negated(DEPTH_MAX), patterns(PATTERNS_MAX)] {
            assert_eq!(Measured::compile(&good).err(), None, "{good}");
        }
        for (bad, expected) in [
            (chain(5000, 1), "written out"),
            (chain(10, 10), "written out"),
            (negated(DEPTH_MAX + 1), "written out"),
            (patterns(PATTERNS_MAX + 1), "different patterns"),
        ] {
            let refusal = Measured::compile(&bad).err().unwrap_or_default();
            assert!(refusal.contains(expected), "{expected}: {refusal}");
        }
    }

    #[test]
    fn a_pattern_may_count_as_far_as_people_do() {
        let refusal = |pattern: &str| Measured::compile(&json!({"pattern": pattern})).err();
        for usual in [r"^[\p{L}\p{N} _-]{1,128}$", "^.{1,4096}$"] {
            assert_eq!(refusal(usual), None);
        }
        let said = refusal(r"^\p{L}{1,4096}-\p{N}+$").unwrap_or_default();
        assert!(said.contains("`maxLength`"), "{said}");
    }

    #[test]
    fn a_schema_that_refers_to_itself_works_within_limits() {
        let lists = |levels| nested(levels, json!([]), |inner| json!([inner]));
        let tree = measured(&json!({"type": "array", "items": {"$ref": "#"}}));
        assert!(tree.can_check(&lists(OPEN_MAX / 2)));
        assert!(tree.validator.is_valid(&lists(OPEN_MAX / 2)));
        assert!(!tree.can_check(&lists(OPEN_MAX / 2 + 1)));
    }

    #[test]
    fn each_kind_of_reference_is_followed_and_counted() {
        const OLD: &str = "http://json-schema.org/draft-07/schema#";
        const LATEST: &str = "https://json-schema.org/draft/2020-12/schema";
        const ID: &str = "https://example.com/list";
        let lists = |levels| nested(levels, json!([]), |inner| json!([inner]));
        for (draft, (naming, name), (referring, reference)) in [
            (LATEST, ("title", "a"), ("$ref", "#/definitions/%6cist")),
            (LATEST, ("$anchor", "a"), ("$ref", "#a")),
            (LATEST, ("$dynamicAnchor", "a"), ("$dynamicRef", "#a")),
            (LATEST, ("$id", ID), ("$ref", "list")),
            (LATEST, ("$id", ID), ("$ref", "#")),
            (OLD, ("$id", "#a"), ("$ref", "#a")),
        ] {
            let again = json!({referring: reference});
            let doubling = measured(&json!({
                "$schema": draft,
                "allOf": [{"$ref": "#/definitions/list"}],
                "definitions": {
                    "list": {naming: name, "type": "array", "items": {"allOf": [again, again]}},
                },
            }));
            let case = format!("{naming} and {reference}");
            assert!(doubling.can_check(&lists(3)), "{case}");
            assert!(doubling.validator.is_valid(&lists(3)), "{case}");
            assert!(!doubling.validator.is_valid(&json!([[1]])), "{case}");
            assert!(!doubling.can_explain(&lists(20)), "{case}");
        }
    }

    #[test]
    fn a_circle_of_references_ends() {
        for schema in [
            json!({"$ref": "#"}),
            json!({"allOf": [{"$ref": "#"}], "unevaluatedProperties": true}),
        ] {
            let circle = measured(&schema);
            let value = json!({"a": 1});
            assert!(circle.can_check(&value), "{schema}");
            assert!(circle.validator.is_valid(&value), "{schema}");
        }
    }

    #[test]
    fn causes_that_would_copy_a_value_too_often_are_not_listed() {
        let schema = measured(&json!({"anyOf": vec![json!({"type": "string"}); 100]}));
        let value = json!(vec![0; 5000]);
        assert!(schema.can_check(&value));
        assert!(!schema.can_explain(&value));
    }
}
