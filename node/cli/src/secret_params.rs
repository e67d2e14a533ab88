//! Prints the secure params of a machine or of a profile.

use std::io::{IsTerminal as _, stdout};

use muster_client::ApiCall;
use muster_types::endpoint::Endpoint;
use muster_types::machines::{Secret, SecretQuery};
use muster_types::values::Page;
use serde_json::Value;

use crate::{CliError, Context, requests};

pub const COLUMNS: &[&str] = &["name", "value", "from"];

/// Prints all secrets as a list, or the value of one. A text is quoted only if it could control the terminal.
pub async fn print(
    context: &Context,
    endpoint: &Endpoint<Page<Secret>, (), SecretQuery>,
    key: &str,
    param: Option<String>,
) -> Result<(), CliError> {
    let call = ApiCall::to(endpoint, &[key]);
    let printer = context.printer;
    if param.is_none() {
        let page = context.client.json(call).await?;
        return printer.list(requests::items(page), COLUMNS);
    }
    let page = context
        .client
        .ask(call.with(&SecretQuery { param }))
        .await?;
    let is_unsafe =
        |text: &str| stdout().is_terminal() && text.contains(|c: char| c.is_control() && c != '\n');
    match page.items.first().map_or(&Value::Null, |it| &it.value) {
        value if printer.for_programs() => printer.object(value),
        Value::String(text) if !is_unsafe(text) => {
            printer.file(&format!("{}\n", text.strip_suffix('\n').unwrap_or(text)))
        }
        value => printer.text(&format!("{value}\n")),
    }
}
