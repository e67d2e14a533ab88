//! How the provider logs in to a cluster, and reads from it.

use std::time::{Duration, Instant};

use backon::{ConstantBuilder, Retryable as _};
use muster_client::{ApiCall, ApiClient, ClientError};
use muster_types::Code;
use serde::Deserialize;
use serde_json::Value as Json;

use crate::schema::{Attribute, Role, Type};

/// How long a request is tried while no node can answer it. An election takes a few seconds.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// How long one node may take to answer a read.
const ANSWER_WAIT: Duration = Duration::from_secs(5);

/// The pause before a request is repeated. Fifty instances that wait make fifty reads a second.
pub const PAUSE: Duration = Duration::from_secs(1);

/// Makes a client. The command line does that, because it knows the variables and the contexts.
pub type Connect = fn(&Login) -> Result<ApiClient, String>;

/// What the block `provider` says. Each field means what the flag with its name means.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Login {
    /// As `--context`.
    pub context: Option<String>,
    /// As `--endpoint`.
    pub endpoints: Option<Vec<String>>,
    /// As `--socket`.
    pub socket: Option<String>,
    /// As `--ca-file`.
    pub ca_file: Option<String>,
    /// As `--token`.
    pub token: Option<String>,
    /// As `--username`.
    pub username: Option<String>,
    /// As `--password`.
    pub password: Option<String>,
}

/// The attributes of the block `provider`.
pub fn attributes() -> Vec<Attribute> {
    let text = |name: &str, about: &str| Attribute::new(name, Type::Text, Role::Optional, about);
    let endpoints = "The URLs of all nodes. Default: MUSTER_ENDPOINT.";
    vec![
        Attribute::new("endpoints", Type::texts(), Role::Optional, endpoints),
        text(
            "context",
            "A context of `muster login`. Default: the current one.",
        ),
        text("socket", "The socket of a node on this host."),
        text("ca_file", "The CA certificate. Default: MUSTER_CA_FILE."),
        text("token", "A bearer token. Default: MUSTER_TOKEN.").sensitive(),
        text(
            "username",
            "Whose password it is. Default: MUSTER_USERNAME.",
        ),
        text("password", "A password. Default: MUSTER_PASSWORD.").sensitive(),
    ]
}

/// Why a request has failed.
pub struct RequestFailure {
    pub text: String,
    /// Whether it may succeed later, as after an election.
    pub may_pass: bool,
}

impl From<ClientError> for RequestFailure {
    fn from(error: ClientError) -> Self {
        let may_pass = match &error {
            ClientError::Problem { status, .. } => matches!(status, 429 | 502..=504),
            ClientError::Unreachable { advice, .. } => !advice.lasting,
            ClientError::Unknown { .. } => true,
            ClientError::OlderNode(_)
            | ClientError::Unreadable(_)
            | ClientError::Setup(_)
            | ClientError::File { .. } => false,
        };
        let text = match &error {
            ClientError::Problem { status: 401, .. } => format!(
                "{error}; give the provider a `token`, set MUSTER_TOKEN, or run `muster login URL`"
            ),
            // The advice is written for the command line.
            ClientError::Unreachable { .. } => {
                error.to_string().replace("--endpoint", "`endpoints`")
            }
            _ if has_code(&error, Code::Protected.word()) => without_override(&error.to_string()),
            _ if has_code(&error, Code::DataLoss.word()) => without_give_up(&error.to_string()),
            _ => error.to_string(),
        };
        Self { text, may_pass }
    }
}

/// The last clause of such a refusal advises a parameter that the provider does not have.
fn without_override(refusal: &str) -> String {
    let reasons = refusal
        .rsplit_once("; ")
        .map_or(refusal, |(reasons, _)| reasons);
    format!(
        "{reasons}; end that use first, or make this change with the `muster` command, and then apply again"
    )
}

/// The last sentence of such a refusal advises parameters that the provider does not have.
fn without_give_up(refusal: &str) -> String {
    let losses = refusal
        .rsplit_once(". ")
        .map_or(refusal, |(losses, _)| losses);
    format!(
        "{losses}. The provider never erases such data; choose a bootenv and a layout that spare it, or give it up with \
         `muster machines rebuild --give-up`, and then apply again"
    )
}

impl From<RequestFailure> for String {
    fn from(failure: RequestFailure) -> Self {
        failure.text
    }
}

/// An error of the client, for people.
pub fn told(error: ClientError) -> String {
    RequestFailure::from(error).text
}

/// Whether a node has refused with this code.
pub fn has_code(error: &ClientError, wanted: &str) -> bool {
    matches!(error, ClientError::Problem { code, .. } if code == wanted)
}

/// Reads something that may not exist. Only an answer that a quorum has confirmed counts, because a plan would create
/// again what an old answer lacks.
pub async fn read(client: &ApiClient, call: &ApiCall) -> Result<Option<Json>, RequestFailure> {
    let deadline = Instant::now() + PATIENCE;
    (|| read_once(client, call))
        .retry(ConstantBuilder::new().with_delay(PAUSE).without_max_times())
        .when(|failure| failure.may_pass && Instant::now() < deadline)
        .await
}

/// As [`read`], but asks each node at most once.
pub async fn read_once(client: &ApiClient, call: &ApiCall) -> Result<Option<Json>, RequestFailure> {
    let mut texts: Vec<String> = Vec::new();
    let mut may_pass = false;
    // These clients are not shared, so each knows whether this very answer was stale.
    for node in client.each() {
        let answer = node.json(call.clone().once().patience(ANSWER_WAIT)).await;
        let failure = match answer {
            _ if node.was_stale() => RequestFailure {
                text: "a node has no quorum; start the nodes that are not live".to_owned(),
                may_pass: true,
            },
            Ok(json) => return Ok(Some(json)),
            Err(error) if has_code(&error, "not_found") => return Ok(None),
            Err(
                error @ ClientError::Problem {
                    status: 401 | 403, ..
                },
            ) => return Err(error.into()),
            Err(error) => RequestFailure::from(error),
        };
        may_pass |= failure.may_pass;
        texts.push(failure.text);
    }
    texts.dedup();
    Err(RequestFailure {
        text: texts.join("\n"),
        may_pass,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_loss_advises_no_parameter_of_the_api() {
        let loss = "machine `m1` would lose the data that a storage layout keeps on disk DATA";
        let text = told(ClientError::Problem {
            status: 409,
            code: Code::DataLoss.word().to_owned(),
            detail: format!("{loss}. To erase that, add `give_up=DATA`"),
            body: Json::Null,
        });
        assert!(text.starts_with(loss), "{text}");
        assert!(!text.contains("give_up="), "{text}");
    }
}
