//! `muster machines console`.

mod interactive;

use std::io::{self, IsTerminal as _};
use std::time::{Duration, Instant};

use clap::Args;
use muster_client::{ApiCall, ClientError};
use muster_types::consoles::{
    ConsoleInput, ConsoleQuery, GET_CONSOLE, SerialConsole, WRITE_CONSOLE,
};
use muster_types::machines::{GET_INSTALL, GET_REPORT};
use muster_types::objects::GET_OBJECT;
use muster_types::values::to_json;
use uuid::Uuid;

use crate::{CliError, Context};

/// How long keys from a pipe wait for the connection, and then for the screen to stand still.
const CONNECT_WAIT: Duration = Duration::from_secs(45);
const OUTPUT_WAIT: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub struct ConsoleOptions {
    /// Name, UUID, MAC or IP address of the machine.
    machine: String,
    /// Print the recorded output as plain text, without connecting.
    #[arg(long)]
    log: bool,
    /// Print the last recorded screen, without connecting.
    #[arg(long, conflicts_with = "log")]
    screen: bool,
    /// Take the console from a user who is typing, or from another program that has it.
    #[arg(long, conflicts_with_all = ["log", "screen"])]
    take_over: bool,
}

/// The requests of one terminal.
struct ConsoleClient<'a> {
    context: &'a Context,
    machine: &'a str,
    /// Names the machine in requests.
    key: String,
    id: Uuid,
}

impl ConsoleClient<'_> {
    async fn watch(&self, known_version: Option<u64>) -> Result<SerialConsole, CliError> {
        let query = ConsoleQuery {
            connect: true,
            known_version,
            log: false,
        };
        read(self.context, &self.key, query).await
    }

    /// It is not tried again, because late keys could do harm.
    async fn send(&self, keys: String, take_over: bool) -> Result<(), CliError> {
        let input = ConsoleInput {
            client: self.id,
            sequence: rand::random::<u32>().into(),
            keys,
            take_over,
        };
        let call = ApiCall::to(&WRITE_CONSOLE, &[&self.key]).body(&input);
        self.context.client.send(call.once()).await?;
        Ok(())
    }
}

/// The UUID of a machine, which outlasts a rename. A user who cannot read it keeps the given name.
async fn lasting_key(context: &Context, machine: &str) -> Result<String, CliError> {
    let call = ApiCall::to(&GET_OBJECT, &["machines", machine]);
    match context.client.json(call).await {
        Ok(found) => Ok(found["uuid"].as_str().unwrap_or(machine).to_owned()),
        Err(ClientError::Problem { .. }) => Ok(machine.to_owned()),
        Err(error) => Err(error.into()),
    }
}

async fn read(
    context: &Context,
    machine: &str,
    query: ConsoleQuery,
) -> Result<SerialConsole, CliError> {
    let call = ApiCall::to(&GET_CONSOLE, &[machine]).with(&query);
    Ok(context.client.ask(call).await?)
}

pub async fn run(context: &Context, options: ConsoleOptions) -> Result<(), CliError> {
    crate::progress::turn_off();
    let machine = options.machine.as_str();
    if options.log || options.screen {
        let query = ConsoleQuery {
            log: options.log,
            ..ConsoleQuery::default()
        };
        let console = read(context, machine, query).await?;
        if console.screen.is_empty() {
            let hint = "the setting `record_consoles` records installs";
            let why = console.problem.as_deref().unwrap_or(hint);
            return Err(CliError::NotFound(format!(
                "no console output of `{machine}` is recorded; {why}"
            )));
        }
        return print(context, &console);
    }
    let is_interactive = io::stdin().is_terminal();
    if is_interactive && !io::stdout().is_terminal() {
        return Err(CliError::Usage(
            "the console needs a terminal; use --log or --screen".to_owned(),
        ));
    }
    // Piped runs share an id, so that one run of a script does not lock out the next.
    let id = if is_interactive {
        Uuid::new_v4()
    } else {
        Uuid::nil()
    };
    let client = ConsoleClient {
        context,
        machine,
        key: lasting_key(context, machine).await?,
        id,
    };
    let console = client.watch(None).await?;
    if options.take_over {
        client.send(String::new(), true).await?;
    }
    match is_interactive {
        true => interactive::run(&client, console).await,
        false => type_from_pipe(&client, console).await,
    }
}

async fn type_from_pipe(
    client: &ConsoleClient<'_>,
    mut console: SerialConsole,
) -> Result<(), CliError> {
    let keys = io::read_to_string(io::stdin())
        .map_err(|error| CliError::Usage(format!("cannot read the keys: {error}")))?;
    let began = Instant::now();
    while !console.connected {
        if began.elapsed() > CONNECT_WAIT {
            let why = console.problem.as_deref().unwrap_or("the BMC is too slow");
            return Err(CliError::Failed(format!("cannot open the console: {why}")));
        }
        console = client.watch(Some(console.version)).await?;
    }
    if !keys.is_empty() {
        let keys = keys.replace("\r\n", "\r").replace('\n', "\r");
        client.send(keys, false).await?;
    }
    let began = Instant::now();
    loop {
        let known = console.version;
        console = client.watch(Some(known)).await?;
        if console.version == known || began.elapsed() > OUTPUT_WAIT {
            return print(client.context, &console);
        }
    }
}

fn print(context: &Context, console: &SerialConsole) -> Result<(), CliError> {
    if context.printer.for_programs() {
        return context.printer.object(&to_json(console));
    }
    let text = match console.log.is_empty() {
        true => console.screen_text(),
        false => console.log.trim_end().to_owned(),
    };
    context.printer.text(&(text + "\n"))
}

/// The last report of a machine. After a failed install this prints the last screen, even if there is no report.
pub async fn report(context: &Context, machine: &str) -> Result<serde_json::Value, CliError> {
    if !context.printer.for_programs()
        && let Ok(install) = context
            .client
            .json(ApiCall::to(&GET_INSTALL, &[machine]))
            .await
        && install["phase"] == "failed"
        && let Ok(console) = read(context, machine, ConsoleQuery::default()).await
        && !console.screen.is_empty()
    {
        eprintln!(
            "The last screen of {machine}:\n\n{}\n",
            console.screen_text()
        );
    }
    let report = context.client.json(ApiCall::to(&GET_REPORT, &[machine]));
    Ok(report.await?)
}
