//! `muster tokens`.

use std::time::Duration;

use clap::{Args, Subcommand};
use muster_client::{Call, Payload};
use muster_types::bearer::{TOKEN_PREFIX, token_id};
use reqwest::Method;
use serde_json::{Value, json};

use super::confirm::some_of;
use super::duration::duration;
use super::output::{cell, plain};
use super::resource::{Mode, pages};
use super::{Context, Error, whoami};

const COLUMNS: [&str; 7] = [
    "id",
    "user",
    "name",
    "roles",
    "session",
    "expires_at",
    "last_used_at",
];

/// What can be done with tokens.
#[derive(Debug, Subcommand)]
pub enum TokenVerb {
    /// List your tokens, and those of the users that you may read.
    List {
        /// List only the tokens of this user.
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
    },
    /// Create a token, and print it. It cannot be shown again.
    Create(CreateOptions),
    /// Revoke one token, on all nodes.
    Revoke {
        /// Id or name of the token, or the token itself.
        #[arg(value_name = "ID")]
        which: String,
        /// Look only among the tokens of this user.
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
        #[command(flatten)]
        mode: Mode,
    },
}

/// What `tokens create` takes.
#[derive(Debug, Args)]
pub struct CreateOptions {
    /// The user that the token acts as [default: you].
    user: Option<String>,
    /// Say what the token is for. Lists and the audit record show this name.
    #[arg(long)]
    name: String,
    /// Allow only what both the user and one of these roles allow [default: all that the user may do].
    #[arg(long, alias = "role", value_name = "A,B", value_delimiter = ',')]
    roles: Option<Vec<String>>,
    /// Make the token valid for this long.
    #[arg(long, value_name = "TIME", default_value = "90d", value_parser = duration)]
    ttl: Duration,
}

/// A verb on tokens.
pub async fn run(context: &Context, verb: TokenVerb) -> Result<(), Error> {
    match verb {
        TokenVerb::List { user } => context.printer.list(list(context, user).await?, &COLUMNS),
        TokenVerb::Create(options) => create(context, options).await,
        TokenVerb::Revoke { which, user, mode } => {
            let token = choose(list(context, user).await?, which.trim())?;
            let answer = context
                .client
                .json(mode.of(revocation(&plain(&token["id"]))))
                .await?;
            match mode.dry_run {
                true => mode.print_changes(context, vec![answer]),
                false => context
                    .printer
                    .done(&format!("token {} is revoked", described(&token))),
            }
        }
    }
}

/// The request that revokes the token with this id.
pub fn revocation(id: &str) -> Call {
    Call::new(Method::DELETE, &["tokens", id]).newer()
}

async fn list(context: &Context, user: Option<String>) -> Result<Vec<Value>, Error> {
    let mut call = Call::new(Method::GET, &["tokens"]).newer();
    if let Some(user) = user {
        call = call.query("user", user);
    }
    let mut tokens = pages(context, &call, None).await?;
    tokens.sort_by_cached_key(|it| (plain(&it["user"]), plain(&it["created_at"])));
    Ok(tokens)
}

async fn create(context: &Context, options: CreateOptions) -> Result<(), Error> {
    // This also finds a node that is new enough.
    let own = whoami::ask(context).await?;
    let user = options.user.unwrap_or_else(|| plain(&own["user"]));
    let body =
        json!({"name": options.name, "roles": options.roles, "ttl_secs": options.ttl.as_secs()});
    let call = Call::new(Method::POST, &["users", &user, "tokens"]);
    let made = context
        .client
        .json(call.payload(Payload::Json(body)))
        .await?;
    if context.printer.for_programs() {
        return context.printer.object(&made);
    }
    eprintln!(
        "muster: token {} is valid until {}",
        described(&made),
        cell(&made, "expires_at")
    );
    context
        .printer
        .text(&format!("{}\n", plain(&made["token"])))
}

/// The one token that is meant. An id comes first, because anybody can name a token after the id of another.
fn choose(mut tokens: Vec<Value>, which: &str) -> Result<Value, Error> {
    let id = if which.starts_with(TOKEN_PREFIX) {
        token_id(which)
    } else {
        which.to_owned()
    };
    match tokens.iter().any(|it| it["id"] == id) {
        true => tokens.retain(|it| it["id"] == id),
        false => tokens.retain(|it| it["name"] == which),
    }
    if tokens.len() > 1 {
        let all = some_of(&Vec::from_iter(tokens.iter().map(described)));
        return Err(Error::Conflict(format!(
            "several tokens are named `{which}`; give the id of one: {all}"
        )));
    }
    tokens.pop().ok_or_else(|| {
        Error::NotFound(format!(
            "there is no valid token `{id}`; see `muster tokens list`"
        ))
    })
}

fn described(token: &Value) -> String {
    format!("{} of {}", cell(token, "id"), cell(token, "user"))
}
