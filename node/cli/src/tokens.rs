//! `muster tokens`.

use std::time::Duration;

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_model::NameOrder;
use muster_types::access::{
    CREATE_TOKEN, LIST_TOKENS, NewToken, REVOKE_TOKEN, TokenInfo, TokenQuery, WHOAMI,
};
use muster_types::bearer::{TOKEN_PREFIX, token_id};
use muster_types::values::Done;

use super::confirm::some_of;
use super::duration::duration;
use super::output::shown;
use super::resource::Mode;
use super::{CliError, Context};
use crate::requests::{Sent, pages};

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
    /// Say what the token is for. Lists and the audit log show this name.
    #[arg(long)]
    name: String,
    /// Allow only what both the user and one of these roles allow [default: all that the user may do].
    #[arg(long, value_name = "A,B", value_delimiter = ',')]
    roles: Option<Vec<String>>,
    /// Make the token valid for this long.
    #[arg(long, value_name = "TIME", default_value = "90d", value_parser = duration)]
    ttl: Duration,
}

/// A verb on tokens.
pub async fn run(context: &Context, verb: TokenVerb) -> Result<(), CliError> {
    match verb {
        TokenVerb::List { user } => context
            .printer
            .list(Sent::json_of(list(context, user).await?), &COLUMNS),
        TokenVerb::Create(options) => create(context, options).await,
        TokenVerb::Revoke { which, user, mode } => {
            let token = choose(list(context, user).await?, which.trim())?;
            let answer = context.client.json(mode.of(revocation(&token.id))).await?;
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
pub fn revocation(id: &str) -> ApiCall<Done, ()> {
    ApiCall::to(&REVOKE_TOKEN, &[id])
}

async fn list(context: &Context, user: Option<String>) -> Result<Vec<Sent<TokenInfo>>, CliError> {
    let call = ApiCall::to(&LIST_TOKENS, &[]).with(&TokenQuery {
        user,
        ..TokenQuery::default()
    });
    let mut tokens = Sent::<TokenInfo>::all(pages(context, call, None).await?)?;
    tokens.sort_by_cached_key(|it| (NameOrder::Numbers.key(&it.user), it.created_at.clone()));
    Ok(tokens)
}

async fn create(context: &Context, options: CreateOptions) -> Result<(), CliError> {
    // This also finds a node that is new enough.
    let own = context.client.ask(ApiCall::to(&WHOAMI, &[])).await?;
    let wanted = NewToken {
        name: Some(options.name),
        roles: options.roles,
        ttl_secs: options.ttl.as_secs(),
    };
    let call = ApiCall::to(&CREATE_TOKEN, &[&options.user.unwrap_or(own.user)]).body(&wanted);
    let (made, json) = context.client.ask_with_json(call).await?;
    if context.printer.for_programs() {
        return context.printer.object(&json);
    }
    let (id, user, end) = (
        made.id,
        shown("user", &made.user),
        shown("expires_at", &made.expires_at),
    );
    eprintln!("muster: token {id} of {user} is valid until {end}");
    context.printer.text(&format!("{}\n", made.token))
}

/// The one token that is meant. An id comes first, because anybody can name a token after the id of another.
fn choose(mut tokens: Vec<Sent<TokenInfo>>, which: &str) -> Result<Sent<TokenInfo>, CliError> {
    let id = if which.starts_with(TOKEN_PREFIX) {
        token_id(which)
    } else {
        which.to_owned()
    };
    match tokens.iter().any(|it| it.id == id) {
        true => tokens.retain(|it| it.id == id),
        false => tokens.retain(|it| it.name.as_deref() == Some(which)),
    }
    if tokens.len() > 1 {
        let all = some_of(&Vec::from_iter(tokens.iter().map(described)));
        return Err(CliError::Conflict(format!(
            "several tokens are named `{which}`; give the id of one: {all}"
        )));
    }
    tokens.pop().ok_or_else(|| {
        CliError::NotFound(format!(
            "there is no valid token `{id}`; see `muster tokens list`"
        ))
    })
}

fn described(token: &Sent<TokenInfo>) -> String {
    format!("{} of {}", token.id, shown("user", &token.user))
}
