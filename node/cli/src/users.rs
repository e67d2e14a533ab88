//! Users, their tokens and passwords.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use muster_client::ApiCall;
use muster_model::ObjectKind;
use muster_types::access::{
    CHECK_PERMISSION, CREATE_TOKEN, Decision, LIST_TOKENS, NewPassword, NewToken, PermissionQuery,
    REVOKE_TOKENS, SET_PASSWORD, WHOAMI,
};
use muster_types::objects::{CREATE_OBJECT, ObjectBody};
use serde_json::json;

use crate::duration::duration;
use crate::output::plain;
use crate::resource::Verb;
use crate::{CliError, Context, files};

/// What can be done with users.
#[derive(Debug, Subcommand)]
pub enum UserVerb {
    /// List, get, create and so on.
    #[command(flatten)]
    Verb(Verb),
    /// Create a user or a service account with roles.
    ///
    /// Without `--robot` and `--password-file` the command makes a random password, and prints it.
    Add(AddOptions),
    /// Say whether a user may do something, and why. The exit code is 1 for no.
    Can(CanOptions),
    /// Print a new bearer token for a user.
    ///
    /// For a token with a name or with fewer permissions, use `muster tokens create`.
    Token {
        /// Name of the user.
        name: String,
        /// Make the token valid for this long.
        #[arg(long, value_name = "TIME", default_value = "1h", value_parser = duration)]
        ttl: Duration,
        /// Revoke all tokens of the user instead of making one.
        #[arg(long)]
        revoke: bool,
    },
    /// Set the password of a user.
    ///
    /// Without `--password-file` the command makes a random password, and prints it.
    Passwd {
        /// Name of the user [default: yourself; for root on a node, admin].
        name: Option<String>,
        /// Read the new password from this file; `-` for standard input [default: a random
        /// password].
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
    },
}

/// What `users add` takes.
#[derive(Debug, Args)]
pub struct AddOptions {
    /// Name of the user.
    name: String,
    /// Give it these roles, for example `viewer`, `operator` or `admin`.
    #[arg(long, required = true, value_name = "A,B", value_delimiter = ',')]
    roles: Vec<String>,
    /// Give it no password, so that it gets in by tokens only.
    #[arg(id = "robot", long = "robot", conflicts_with = "password_file")]
    service_account: bool,
    /// Read its password from this file; `-` for standard input [default: a random password].
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

/// What `users can` takes.
#[derive(Debug, Args)]
pub struct CanOptions {
    /// Name of the user.
    user: String,
    /// `read`, `use`, `write`, `delete`, `install`, `render`, `secrets`, `power`, `run`, `claim`, `console`,
    /// `firmware` or `admin`.
    verb: String,
    /// One thing, as in `machines/web1`, or all of a kind, as in `leases`.
    #[arg(value_name = "KIND[/KEY]")]
    thing: String,
    /// Ask only about this field, as in `params.motd`.
    #[arg(long)]
    field: Option<String>,
}

/// A verb on users.
pub async fn run(context: &Context, verb: UserVerb) -> Result<(), CliError> {
    match verb {
        UserVerb::Verb(verb) => crate::resource::run(context, ObjectKind::User, verb).await,
        UserVerb::Add(options) => add(context, options).await,
        UserVerb::Can(options) => can(context, options).await,
        UserVerb::Token {
            name, revoke: true, ..
        } => {
            let call = ApiCall::to(&REVOKE_TOKENS, &[&name]);
            context.client.send(call).await?;
            context
                .printer
                .done(&format!("all tokens of {name} are revoked"))
        }
        UserVerb::Token {
            name,
            ttl,
            revoke: false,
        } => {
            let wanted = NewToken {
                ttl_secs: ttl.as_secs(),
                ..NewToken::default()
            };
            let call = ApiCall::to(&CREATE_TOKEN, &[&name]).body(&wanted);
            let token = context.client.ask(call).await?.token;
            context.printer.text(&format!("{token}\n"))
        }
        UserVerb::Passwd {
            name,
            password_file,
        } => {
            let password = new_password(password_file.as_deref())?;
            let name = match name {
                Some(name) => name,
                None => own_name(context).await?,
            };
            let body = NewPassword {
                password: password.clone(),
            };
            context
                .client
                .send(ApiCall::to(&SET_PASSWORD, &[&name]).body(&body))
                .await?;
            tell_of_tokens(context, &name).await;
            match password_file {
                None => context.printer.text(&format!("{password}\n")),
                Some(_) => context
                    .printer
                    .done(&format!("the password of {name} is set")),
            }
        }
    }
}

async fn own_name(context: &Context) -> Result<String, CliError> {
    Ok(context.client.ask(ApiCall::to(&WHOAMI, &[])).await?.user)
}

/// A new password ends only sessions. This says nothing if the tokens cannot be listed.
async fn tell_of_tokens(context: &Context, user: &str) {
    // The password of this very command may be the old one, and must not be recorded as a wrong guess.
    if context.client.has_password() {
        return;
    }
    let call = ApiCall::to(&LIST_TOKENS, &[]).query("user", user).once();
    let listed = context.client.ask(call).await.unwrap_or_default();
    if listed.items.iter().any(|it| it.session.is_none()) {
        eprintln!(
            "muster: {user} has tokens that stay valid; to end them, run `muster users token {user} --revoke`"
        );
    }
}

/// The password in a file, or else a random one.
fn new_password(file: Option<&Path>) -> Result<String, CliError> {
    match file {
        Some(path) => files::secret(path),
        None => muster_types::random::random_secret()
            .map_err(|problem| CliError::Failed(problem.detail)),
    }
}

async fn add(context: &Context, options: AddOptions) -> Result<(), CliError> {
    let AddOptions {
        name,
        roles,
        service_account,
        password_file,
    } = options;
    let password = (!service_account)
        .then(|| new_password(password_file.as_deref()))
        .transpose()?;
    let mut body = json!({"name": name, "roles": roles});
    if let Some(password) = &password {
        body["password"] = password.as_str().into();
    }
    let call = ApiCall::to(&CREATE_OBJECT, &["users"]).body(&ObjectBody(body));
    let mut user = context.client.json(call).await?;
    let (printer, random) = (
        context.printer,
        password.filter(|_| password_file.is_none()),
    );
    match (random, user.as_object_mut()) {
        (random, Some(fields)) if printer.for_programs() => {
            fields.extend(random.map(|it| ("password".to_owned(), it.into())));
            printer.object(&user)
        }
        (Some(password), _) => {
            eprintln!("muster: user {name} is created with a random password");
            printer.text(&format!("{password}\n"))
        }
        _ if service_account => printer.done(&format!(
            "service account {name} is created; for a token, run `muster tokens create {name} --name PURPOSE`"
        )),
        _ => printer.done(&format!("user {name} is created")),
    }
}

async fn can(context: &Context, options: CanOptions) -> Result<(), CliError> {
    let CanOptions {
        user,
        verb,
        thing,
        field,
    } = options;
    let thing = thing.trim_end_matches('/');
    let (kind, key) = thing.split_once('/').unzip();
    let (kind, key) = (kind.unwrap_or(thing).to_owned(), key.map(str::to_owned));
    let call = ApiCall::to(&CHECK_PERMISSION, &[&user]).with(&PermissionQuery {
        verb,
        kind,
        key,
        field,
    });
    let (Decision { allowed, reason }, json) = context.client.ask_with_json(call).await?;
    match context.printer.for_programs() {
        true => context.printer.object(&json)?,
        false => context
            .printer
            .done(&format!("{}: {reason}", plain(&allowed.into())))?,
    }
    allowed.then_some(()).ok_or(CliError::Differs)
}
