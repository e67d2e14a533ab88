//! The command line. Most commands make one call to the API, and print the answer.

mod audit;
mod backup;
mod certificates;
mod cluster;
mod command;
mod completion;
mod confirm;
mod connection;
mod content;
mod contexts;
mod doctor;
mod drill;
mod duration;
mod explain;
mod fields;
mod files;
mod history;
mod login;
mod manual;
mod media;
mod offline;
mod output;
mod recover;
pub mod reference;
mod render;
mod resource;
mod support;
mod tokens;
mod upgrade;
mod whoami;

use std::io;

use muster_client::{Call, Client, Error as ClientError};
use muster_storage::Mac;
use reqwest::Method;

use cluster::ClusterCommand;
use command::BootCommand;
pub use command::{Cli, Command};
use connection::Connection;
use output::Printer;
use render::Rendering;
use resource::kinds::ObjectCommand;
use support::SupportCommand;

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The flags or the input are wrong.
    #[error("{0}")]
    Usage(String),
    /// The API refused, failed, or could not be reached.
    #[error(transparent)]
    Api(#[from] ClientError),
    /// The command ran, and the result is an error.
    #[error("{0}")]
    Failed(String),
    /// The cluster answers, but has no quorum.
    #[error("the cluster has no quorum and accepts no writes; start the nodes that are not live")]
    NoQuorum,
    /// The result of `diff` if something differs, and of `users can` for no. It prints nothing.
    #[error("the cluster differs from the file")]
    Differs,
    /// What the command names does not exist.
    #[error("{0}")]
    NotFound(String),
    /// Others have changed the same fields.
    #[error("{0}")]
    Conflict(String),
    /// Some of the work is done, and some is not.
    #[error("{0}")]
    PartlyDone(String),
    /// The condition of `wait` was not met in time.
    #[error("{0}")]
    TimedOut(String),
    /// Output cannot be written.
    #[error("cannot write the output: {0}")]
    Output(#[from] io::Error),
}

impl Error {
    /// As in the table of `docs/operate/command-line.md`.
    fn exit_code(&self) -> u8 {
        match self {
            Self::Usage(_) | Self::Api(ClientError::Setup(_) | ClientError::File { .. }) => 2,
            Self::Api(ClientError::Problem {
                status: 404 | 410, ..
            })
            | Self::NotFound(_) => 3,
            Self::Api(ClientError::Problem {
                status: 409 | 412 | 423,
                ..
            })
            | Self::Conflict(_) => 4,
            Self::Api(ClientError::Problem {
                status: 503 | 504, ..
            })
            | Self::Api(ClientError::Unreachable { .. } | ClientError::Unknown { .. })
            | Self::NoQuorum => 5,
            Self::PartlyDone(_) => 6,
            Self::TimedOut(_) => 7,
            Self::Api(ClientError::Problem { .. } | ClientError::OlderNode(_))
            | Self::Api(ClientError::Unreadable(_))
            | Self::Failed(_)
            | Self::Differs
            | Self::Output(_) => 1,
        }
    }
}

/// Runs a command; the exit code.
pub fn main(mut connection: Connection, command: Command) -> u8 {
    let is_diff = matches!(command, Command::Diff(_));
    match execute(&mut connection, command) {
        Ok(()) => 0,
        Err(Error::Differs) => 1,
        // The reader of our output has closed it, as `head` does. That is no error.
        Err(Error::Output(error)) if error.kind() == io::ErrorKind::BrokenPipe => u8::from(is_diff),
        Err(error) => {
            eprintln!("muster: {}", error_text(&error, &connection));
            // For `diff`, 1 says that something differs.
            error.exit_code().max(1 + u8::from(is_diff))
        }
    }
}

/// The text of an error on a terminal. If the login failed, it names flags and commands, where the
/// API names headers.
fn error_text(error: &Error, connection: &Connection) -> String {
    if let Some(text) = connection.chosen.as_ref().and_then(|it| it.explain(error)) {
        return text;
    }
    let Error::Api(ClientError::Problem {
        status: 401,
        detail,
        ..
    }) = error
    else {
        return error.to_string();
    };
    let name = &connection.username;
    match (&connection.token, &connection.password) {
        (Some(_), _) => format!(
            "{detail}; run `muster users token NAME` on a node, and give the new token by --token or \
             MUSTER_TOKEN"
        ),
        (None, Some(_)) => format!(
            "{detail}: check --username (`{name}`) and --password; to set a new password, run `muster \
             users passwd {name}` as root on a node"
        ),
        (None, None) if connection.is_local() => {
            format!("{detail}: run this with sudo, or log in with --password or --token")
        }
        (None, None) => {
            "you are not logged in: give --token or --password, or set MUSTER_TOKEN or \
             MUSTER_PASSWORD; `muster users token NAME` on a node prints a token. Or run \
             `muster login URL` once, and give no endpoint after that"
                .to_owned()
        }
    }
}

/// Leaves in `connection` what was really used, for [`error_text`].
fn execute(connection: &mut Connection, command: Command) -> Result<(), Error> {
    let printer = Printer::new(connection.output);
    match command {
        Command::Node(command) => return offline::run(printer, &connection.data_dir, &command),
        Command::Explain { path } => return explain::run(printer, path.as_deref()),
        Command::Backup(options) if options.check => return backup::check(printer, &options),
        Command::Restore(options) => {
            return backup::restore(printer, &connection.data_dir, &options);
        }
        Command::PauseParent { after, length } => {
            let millis = std::time::Duration::from_millis;
            return Ok(crate::fault_injection::pause_parent(
                millis(after),
                millis(length),
            )?);
        }
        Command::RenderWorker => return Ok(muster_render::template::work()?),
        Command::Reference { dir } => return Ok(reference::write(&dir)?),
        Command::Manual { dir } => return Ok(manual::write(&dir)?),
        Command::Completion(options) => return completion::run(printer, &options),
        Command::Context(command) => return contexts::run(printer, connection, &command),
        Command::Login(options) => {
            return runtime()?.block_on(login::run(printer, connection, &options));
        }
        _ => {}
    }
    *connection = contexts::choice::resolve(connection)?;
    let runtime = runtime()?;
    let context = Context {
        client: connection.client()?,
        printer,
    };
    match command {
        Command::Doctor(options) => runtime.block_on(doctor::run(&context, connection, &options)),
        Command::Cluster(ClusterCommand::Drill(command)) => {
            runtime.block_on(drill::run(&context, connection, command))
        }
        Command::Support(SupportCommand::Bundle(options)) => {
            runtime.block_on(support::bundle(&context, connection, &options))
        }
        command => runtime.block_on(online(&context, command)).inspect(|()| {
            if context.client.was_stale() && !printer.for_programs() {
                eprintln!(
                    "muster: this answer may be out of date, because the node cannot reach a quorum"
                );
            }
        }),
    }
}

fn runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}

/// Makes new files readable only by their owner, as `muster serve` does.
fn keep_private() {
    nix::sys::stat::umask(nix::sys::stat::Mode::from_bits_truncate(0o077));
}

async fn online(context: &Context, command: Command) -> Result<(), Error> {
    match command {
        Command::Cluster(command) => cluster::run(context, command).await,
        Command::Apply(options) => resource::apply_bundle(context, &options).await,
        Command::Export { dir } => resource::export(context, dir.as_deref()).await,
        Command::Sets(verb) => resource::sets::run(context, verb).await,
        Command::Diff(site) => match resource::compare(context, site).await? {
            true => Err(Error::Differs),
            false => Ok(()),
        },
        Command::Render {
            machine,
            template,
            bootenv,
            file,
            diff,
            from,
        } => {
            let text = Rendering {
                machine,
                template,
                bootenv,
                file,
            };
            match (diff, from) {
                (false, _) => text.print(context).await,
                (true, from) => text.print_changes(context, from).await,
            }
        }
        Command::Boot(BootCommand::Explain { machine }) => {
            let mut call = Call::new(Method::GET, &["boot", "explain"]);
            // Nodes of older versions read only `mac`.
            if let Ok(mac) = machine.parse::<Mac>() {
                call = call.query("mac", mac.to_string());
            }
            let call = call.query("machine", machine);
            context.printer.object(&context.client.json(call).await?)
        }
        Command::Machines(verb) => resource::machines::run(context, verb).await,
        Command::Object(ObjectCommand { kind, verb }) => resource::run(context, kind, verb).await,
        Command::Media(verb) => media::run(context, verb).await,
        Command::Content(verb) => content::run(context, verb).await,
        Command::Params(verb) => resource::params::run(context, verb).await,
        Command::Leases(verb) => resource::leases::run(context, verb).await,
        Command::Artifacts(verb) => resource::run_artifacts(context, verb).await,
        Command::Whoami => whoami::run(context).await,
        Command::Tokens(verb) => tokens::run(context, verb).await,
        Command::Certificates(verb) => certificates::run(context, verb).await,
        Command::Audit(verb) => audit::run(context, verb).await,
        Command::History(options) => history::list(context, options).await,
        Command::Revert(options) => history::revert(context, options).await,
        Command::Undelete(options) => history::undelete(context, options).await,
        Command::Users(verb) => resource::users::run(context, verb).await,
        Command::Nodes(verb) => resource::look_at_nodes(context, verb).await,
        Command::Events(verb) => resource::run_events(context, verb).await,
        Command::Backup(options) => backup::make(context, &options).await,
        Command::Serve(_)
        | Command::Login(_)
        | Command::Context(_)
        | Command::Completion(_)
        | Command::Manual { .. }
        | Command::Doctor(_)
        | Command::Explain { .. }
        | Command::Support(_)
        | Command::Node(_)
        | Command::Restore(_)
        | Command::RenderWorker
        | Command::PauseParent { .. }
        | Command::Reference { .. } => Err(Error::Usage("this command needs no server".to_owned())),
    }
}

/// What every command needs.
pub struct Context {
    client: Client,
    printer: Printer,
}
