//! Spells the OpenAPI document as 0.2.0 did, so that the two can be compared.

use serde_json::Value;

/// Writes out the references to parameters and answers, and lets an exact status of success count as `2XX`. Other
/// answers than the document stay as they are.
pub fn as_in_0_2_0(body: &mut Value) {
    if body.get("openapi").is_none() {
        return;
    }
    let document = body.clone();
    let resolve = |part: &mut Value| {
        if let Some(target) = part["$ref"].as_str() {
            *part = document.pointer(&target[1..]).unwrap().clone();
        }
    };
    let paths = body["paths"].as_object_mut().unwrap().values_mut();
    for operation in paths.flat_map(|it| it.as_object_mut().unwrap().values_mut()) {
        operation["parameters"]
            .as_array_mut()
            .into_iter()
            .flatten()
            .for_each(resolve);
        let responses = operation["responses"].as_object_mut().unwrap();
        responses.values_mut().for_each(resolve);
        let (_, success) = responses
            .iter()
            .find(|(status, _)| status.starts_with('2'))
            .unwrap();
        responses.insert("2XX".to_owned(), success.clone());
    }
}
