//! Users, their tokens and passwords.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use muster_client::{Call, Payload};
use muster_storage::model::ObjectKind;
use reqwest::Method;
use serde_json::{Value, json};

use super::super::duration::duration;
use super::super::output::plain;
use super::super::{Context, Error, files};
use super::Verb;

/// What can be done with users.
#[derive(Debug, Subcommand)]
pub enum UserVerb {
    /// List, get, create and so on.
    #[command(flatten)]
    Verb(Verb),
    /// Create a user or a robot with roles.
    ///
    /// Without `--robot` and `--password-file` the command makes a random password, and prints it.
    Add(AddOptions),
    /// Say whether a user may do something, and why. The exit code is 1 for no.
    Can(CanOptions),
    /// Print a new bearer token for a user.
    ///
    /// For a token with a name or with fewer rights, use `muster tokens create`.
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
        /// Name of the user.
        #[arg(default_value = "admin")]
        name: String,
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
    #[arg(
        long,
        alias = "role",
        required = true,
        value_name = "A,B",
        value_delimiter = ','
    )]
    roles: Vec<String>,
    /// Give it no password, so that it gets in by tokens only.
    #[arg(long, conflicts_with = "password_file")]
    robot: bool,
    /// Read its password from this file; `-` for standard input [default: a random password].
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

/// What `users can` takes.
#[derive(Debug, Args)]
pub struct CanOptions {
    /// Name of the user.
    user: String,
    /// `read`, `use`, `write`, `delete`, `install`, `render`, `secrets` or `admin`.
    verb: String,
    /// One thing, as in `machines/web1`, or all of a kind, as in `leases`.
    #[arg(value_name = "KIND[/KEY]")]
    thing: String,
    /// Ask only about this field, as in `params.motd`.
    #[arg(long)]
    field: Option<String>,
}

/// A verb on users.
pub async fn run(context: &Context, verb: UserVerb) -> Result<(), Error> {
    match verb {
        UserVerb::Verb(verb) => super::run(context, ObjectKind::User, verb).await,
        UserVerb::Add(options) => add(context, options).await,
        UserVerb::Can(options) => can(context, options).await,
        UserVerb::Token {
            name, revoke: true, ..
        } => {
            let call = Call::new(Method::DELETE, &["users", &name, "tokens"]);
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
            let body = json!({"ttl_secs": ttl.as_secs()});
            let call = Call::new(Method::POST, &["users", &name, "tokens"]);
            let answer = context
                .client
                .json(call.payload(Payload::Json(body)))
                .await?;
            let token = answer
                .get("token")
                .and_then(Value::as_str)
                .unwrap_or_default();
            context.printer.text(&format!("{token}\n"))
        }
        UserVerb::Passwd {
            name,
            password_file,
        } => {
            let password = new_password(password_file.as_deref())?;
            let call = Call::new(Method::PUT, &["users", &name, "password"]);
            let body = json!({"password": password});
            context
                .client
                .send(call.payload(Payload::Json(body)))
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

/// A new password ends only sessions. Older nodes cannot list tokens, and then this says nothing.
async fn tell_of_tokens(context: &Context, user: &str) {
    // The password of this very command may be the old one, and must not be recorded as a wrong guess.
    if context.client.has_password() {
        return;
    }
    let call = Call::new(Method::GET, &["tokens"])
        .query("user", user)
        .once();
    let listed = context.client.json(call).await.unwrap_or_default();
    if listed["items"]
        .as_array()
        .into_iter()
        .flatten()
        .any(|it| it["session"].is_null())
    {
        eprintln!(
            "muster: {user} has tokens that stay valid; to end them, run `muster users token {user} --revoke`"
        );
    }
}

/// The password in a file, or else a random one.
fn new_password(file: Option<&Path>) -> Result<String, Error> {
    match file {
        Some(path) => files::secret(path),
        None => {
            muster_types::bearer::random_secret().map_err(|problem| Error::Failed(problem.detail))
        }
    }
}

async fn add(context: &Context, options: AddOptions) -> Result<(), Error> {
    let AddOptions {
        name,
        roles,
        robot,
        password_file,
    } = options;
    let password = (!robot)
        .then(|| new_password(password_file.as_deref()))
        .transpose()?;
    let mut body = json!({"name": name, "roles": roles});
    if let Some(password) = &password {
        body["password"] = password.as_str().into();
    }
    let call = Call::new(Method::POST, &["users"]);
    let mut user = context
        .client
        .json(call.payload(Payload::Json(body)))
        .await?;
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
        _ if robot => printer.done(&format!(
            "robot {name} is created; for a token, run `muster tokens create {name} --name PURPOSE`"
        )),
        _ => printer.done(&format!("user {name} is created")),
    }
}

async fn can(context: &Context, options: CanOptions) -> Result<(), Error> {
    let call = Call::new(Method::GET, &["users", &options.user, "can"])
        .newer()
        .query("verb", options.verb);
    let mut call = match options.thing.trim_end_matches('/').split_once('/') {
        Some((kind, key)) => call.query("kind", kind).query("key", key),
        None => call.query("kind", options.thing.trim_end_matches('/')),
    };
    if let Some(field) = options.field {
        call = call.query("field", field);
    }
    let answer = context.client.json(call).await?;
    let (word, reason) = (plain(&answer["allowed"]), plain(&answer["reason"]));
    match context.printer.for_programs() {
        true => context.printer.object(&answer)?,
        false => context.printer.done(&format!("{word}: {reason}"))?,
    }
    if answer["allowed"] == true {
        Ok(())
    } else {
        Err(Error::Differs)
    }
}
