//! Reads the values of params in files as their declarations want them.

use std::collections::BTreeMap;

use muster_client::ApiCall;
use muster_content::Catalog;
use muster_input::params::{self, Fitted};
use muster_input::read::{Content, InputNode};
use muster_model::ObjectKind;
use muster_types::objects::LIST_OBJECTS;
use serde_json::Value;

use super::{ObjectsInFiles, lines};
use crate::requests::pages;
use crate::{CliError, Context};

impl ObjectsInFiles {
    /// Only the files have the spelling of a value without quotes, and only the cluster knows whether it is a text.
    pub(super) async fn fit_params(&mut self, context: &Context) -> Result<(), CliError> {
        let mut values = self
            .places
            .iter_mut()
            .flat_map(|it| params::values_in(&mut it.node));
        if !values.any(|(_, value)| params::may_change(value, Fitted::All)) {
            return Ok(());
        }
        // The content that declares a param may be installed later.
        let catalog = Catalog::built_in()?;
        let built_in = catalog.iter().flat_map(|it| &it.declares);
        let mut schemas: BTreeMap<String, (Value, Fitted)> = built_in
            .filter_map(|it| Some((it.name.clone(), (it.schema.clone()?, Fitted::Respelled))))
            .collect();
        // To set a value, nobody needs a permission on its declaration. Other failures show in the write.
        let stored = pages(context, ApiCall::to(&LIST_OBJECTS, &["params"]), None).await;
        let own = self.objects.iter().zip(&self.places);
        let own = own.filter(|(object, place)| {
            place.kind == Some(ObjectKind::Param) && object.get("schema").is_some()
        });
        for param in stored.iter().flatten().chain(own.map(|(object, _)| object)) {
            let name = param["name"].as_str().unwrap_or_default().to_owned();
            schemas.insert(name, (param["schema"].clone(), Fitted::All));
        }
        let mut faults = Vec::new();
        for (object, place) in self.objects.iter_mut().zip(&mut self.places) {
            let mut altered = Vec::new();
            for (name, value) in params::values_in(&mut place.node) {
                let declared = schemas.get(&name);
                if let Some((schema, which)) = declared {
                    params::fit(value, schema, *which);
                }
                if declared.is_none_or(|(schema, _)| schema.is_null()) && loses_digits(value) {
                    altered.push(format!("params.{name}"));
                }
            }
            // The error does not quote the value, because it may be a secret.
            faults.extend(altered.iter().map(|field| {
                let why = format!(
                    "{field}: a number in it would lose digits, as 1.10 becomes 1.1; put it in quotes if it is text, or leave out \
                     the extra digits"
                );
                place.tell(Some(field), &why)
            }));
            *object = place.node.clone().into();
        }
        match faults.is_empty() {
            true => Ok(()),
            false => Err(CliError::Failed(lines(&faults))),
        }
    }
}

/// Whether a value has a number that would lose its last zeros, such as the version 1.10, or has too many digits to be stored.
fn loses_digits(node: &InputNode) -> bool {
    match &node.content {
        Content::Plain {
            typed: Some(typed),
            value: Value::Number(number),
        } => {
            let stored = number.to_string();
            let loses_zeros = typed
                .strip_prefix(stored.as_str())
                .is_some_and(|rest| !rest.is_empty() && rest.chars().all(|digit| digit == '0'));
            loses_zeros
                || number.is_f64() && significant_digits(typed) != significant_digits(&stored)
        }
        Content::Plain { .. } | Content::Text(_) => false,
        Content::List(items) => items.iter().any(loses_digits),
        Content::Map(fields) => fields.iter().any(|field| loses_digits(&field.value)),
    }
}

fn significant_digits(number: &str) -> String {
    let mantissa = number.chars().take_while(|it| !matches!(it, 'e' | 'E'));
    let digits = String::from_iter(mantissa.filter(char::is_ascii_digit));
    digits.trim_matches('0').to_owned()
}
