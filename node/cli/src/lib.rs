//! The command line. Most commands make one call to the API, and print the answer.
//!
//! This crate has no code of a node, so it builds without RocksDB. [`host`] has the commands that need such code.

// First, so that its macros hold in all others.
#[macro_use]
mod terminal;

mod actors;
mod ansible;
mod arguments;
mod artifacts;
mod audit;
pub mod backup;
mod ca_rotation;
mod certificates;
mod cluster;
mod command;
mod completion;
mod confirm;
mod connection;
mod content;
mod context;
mod context_ca;
mod context_store;
mod contexts;
mod dhcp;
mod doctor;
mod drill;
mod duration;
mod error;
mod events;
mod explain;
mod fields;
mod file_text;
mod files;
mod guesses;
mod help;
mod hints;
mod history;
pub mod host;
mod import;
mod init;
mod jobs;
mod leases;
mod login;
mod machines;
mod manual;
mod media;
mod moment;
mod nodes;
mod output;
mod overview;
mod params;
mod pending;
mod profiles;
mod progress;
pub mod reference;
mod render;
mod requests;
mod reserve;
mod resource;
mod secret_params;
mod sets;
mod status;
mod support;
mod terraform;
#[cfg(feature = "test-support")]
pub mod test_support;
mod tokens;
mod trust;
mod upgrade;
mod users;
mod zones;

use std::io;
use std::process::ExitCode;

use clap::CommandFactory as _;
use muster_client::{ApiCall, ClientError};
use muster_types::access::WHOAMI;

use cluster::ClusterCommand;
use command::BootCommand;
pub use command::{Cli, Command};
use connection::CliConnection;
pub use context::Context;
use context::runtime;
pub use error::CliError;
pub use file_text::{exact_secret as read_secret, without_blank_lines};
use hints::Hints;
use host::HostProgram;
pub use output::Printer;
use render::Rendering;
use resource::kinds::ObjectCommand;
use support::SupportCommand;
pub use terminal::tell;

/// Runs the command that the process was started with. The client alone has no `host`.
pub fn main(host: Option<&'static dyn HostProgram>) -> ExitCode {
    // One provider for TLS in the whole program; an error means that it is installed already.
    let _ = muster_client::outbound::crypto().install_default();
    if muster_terraform::is_started() {
        return muster_terraform::main(|login| terraform::connect(Cli::command(), login));
    }
    let (
        Cli {
            mut connection,
            command,
        },
        hints,
    ) = Cli::read();
    let is_diff = matches!(command, Command::Diff { .. } | Command::Dhcp(_));
    let printer = Printer::new(connection.output);
    output::Layout::choose(
        connection.output == output::Format::Wide,
        connection.no_headers,
    );
    let result = match (command, host) {
        (Command::Host(command), Some(host)) => host.run(printer, &connection.data_dir, command),
        (command, _) => {
            execute(printer, &mut connection, command, host, &hints).map(|()| ExitCode::SUCCESS)
        }
    };
    result.unwrap_or_else(|error| {
        ExitCode::from(match error {
            CliError::Differs => 1,
            // The reader of our output has closed it, as `head` does. That is no error.
            CliError::Output(error) if error.kind() == io::ErrorKind::BrokenPipe => {
                u8::from(is_diff)
            }
            error => {
                eprintln!(
                    "muster: {}",
                    hints.with_flags(&error_text(&error, &connection))
                );
                // For `diff`, 1 says that something differs.
                error.exit_code().max(1 + u8::from(is_diff))
            }
        })
    })
}

/// The text of an error on a terminal. If the login failed, it names flags and commands, where the
/// API names headers.
fn error_text(error: &CliError, connection: &CliConnection) -> String {
    if let Some(text) = connection.chosen.as_ref().and_then(|it| it.explain(error)) {
        return text;
    }
    let CliError::Api(ClientError::Problem {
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
fn execute(
    printer: Printer,
    connection: &mut CliConnection,
    command: Command,
    host: Option<&'static dyn HostProgram>,
    hints: &Hints,
) -> Result<(), CliError> {
    match command {
        Command::Host(_) => return Err(host::missing()),
        Command::Explain { path } => return explain::run(printer, path.as_deref()),
        Command::Backup(options) if options.check => return backup::check(printer, host, &options),
        Command::Import(options) => return import::run(printer, &options),
        Command::Terraform(verb) => return terraform::run(printer, verb),
        Command::Manual { dir } => return Ok(manual::write(&dir)?),
        Command::Completion(options) => return completion::run(printer, Cli::command(), &options),
        Command::Context(command) => return contexts::run(printer, connection, &command),
        Command::Login(options) => {
            return runtime()?.block_on(login::run(printer, connection, &options));
        }
        _ => {}
    }
    *connection = connection::choice::resolve(connection)?;
    let runtime = runtime()?;
    let context = Context {
        client: connection.client()?,
        printer,
        host,
        hints: hints.clone(),
        ca: context_ca::ContextCa::of(connection),
    };
    reserve::set_data_dir(&connection.data_dir);
    if let Some(ca) = &context.ca {
        runtime.block_on(ca.drop_former(&context.client));
    }
    match command {
        Command::Doctor(options) => runtime.block_on(progress::during(doctor::run(&context, connection, &options))),
        Command::Cluster(ClusterCommand::Drill(command)) => {
            runtime.block_on(progress::during(drill::run(&context, connection, command)))
        }
        Command::Support(SupportCommand::Bundle(options)) => {
            runtime.block_on(progress::during(support::bundle(&context, connection, &options)))
        }
        command => runtime.block_on(progress::during(online(&context, command))).inspect(|()| {
            if context.client.was_stale() && !printer.for_programs() {
                eprintln!(
                    "muster: this answer may be out of date, because the node cannot reach a quorum"
                );
            }
        }),
    }
}

async fn online(context: &Context, command: Command) -> Result<(), CliError> {
    match command {
        Command::Init(options) => init::run(context, &options).await,
        Command::Status => status::run(context).await,
        Command::Cluster(command) => cluster::run(context, command).await,
        Command::Apply(options) => resource::apply_bundle(context, &options).await,
        Command::Export { dir } => resource::export(context, dir.as_deref()).await,
        Command::Sets(verb) => sets::run(context, verb).await,
        Command::Diff { site, hide_secrets } => {
            match resource::compare(context, site, hide_secrets).await? {
                true => Err(CliError::Differs),
                false => Ok(()),
            }
        }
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
            machines::explain_boot(context, machine).await
        }
        Command::Machines(verb) => machines::run(context, verb).await,
        Command::Object(ObjectCommand { kind, verb }) => resource::run(context, kind, verb).await,
        Command::Exec(options) => jobs::exec::run(context, options).await,
        Command::Run(options) => jobs::run::run(context, options).await,
        Command::Jobs(verb) => jobs::run(context, verb).await,
        Command::Agent(verb) => jobs::agent::run(context, verb).await,
        Command::AnsibleInventory(options) => ansible::run(context, &options).await,
        Command::Dhcp(verb) => dhcp::run(context, verb).await,
        Command::Media(verb) => media::run(context, verb).await,
        Command::Content(verb) => content::run(context, verb).await,
        Command::Params(verb) => params::run(context, verb).await,
        Command::Profiles(verb) => profiles::run(context, verb).await,
        Command::Zones(verb) => zones::run(context, verb).await,
        Command::Leases(verb) => leases::run(context, verb).await,
        Command::Artifacts(verb) => artifacts::run(context, verb).await,
        Command::Whoami => {
            let account = context.client.json(ApiCall::to(&WHOAMI, &[]));
            context.printer.object(&account.await?)
        }
        Command::Tokens(verb) => tokens::run(context, verb).await,
        Command::Certificates(verb) => certificates::run(context, verb).await,
        Command::Audit(verb) => audit::run(context, verb).await,
        Command::History(options) => history::list(context, options).await,
        Command::Revert(options) => history::revert(context, options).await,
        Command::Undelete(options) => history::undelete(context, options).await,
        Command::Users(verb) => users::run(context, verb).await,
        Command::Nodes(verb) => nodes::run(context, verb).await,
        Command::Events(verb) => events::run(context, verb).await,
        Command::Backup(options) => backup::make(context, &options).await,
        Command::Host(_)
        | Command::Import(_)
        | Command::Login(_)
        | Command::Context(_)
        | Command::Completion(_)
        | Command::Terraform(_)
        | Command::Manual { .. }
        | Command::Doctor(_)
        | Command::Explain { .. }
        | Command::Support(_) => Err(CliError::Usage("this command needs no server".to_owned())),
    }
}
