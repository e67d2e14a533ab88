//! A console on a terminal. All control codes that the terminal gets are made here, none by the machine.

use std::io::{self, Read as _, Write as _};
use std::time::Duration;

use muster_client::ClientError;
use muster_types::consoles::{KEYS_MAX, ScreenSpan, SerialConsole};
use rustix::termios::{self, OptionalActions, Termios};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, oneshot, watch};

use super::ConsoleClient;
use crate::CliError;
use crate::terminal::one_line;

/// Ctrl-], as in telnet.
const QUIT: u8 = 0x1d;

/// The pause after no node has answered.
const RETRY: Duration = Duration::from_secs(1);

/// How many reads of the keyboard may wait for a node.
const QUEUE_MAX: usize = 256;

/// The alternate screen, without a cursor and without wrapping.
const ENTER: &str = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[2J";
const LEAVE: &str = "\x1b[0m\x1b[?7h\x1b[?25h\x1b[?1049l";

/// Restores the terminal when it is dropped.
struct RawMode(Termios);

impl RawMode {
    fn enter() -> io::Result<Self> {
        let before = Self(termios::tcgetattr(io::stdin())?);
        let mut raw = before.0.clone();
        raw.make_raw();
        termios::tcsetattr(io::stdin(), OptionalActions::Now, &raw)?;
        write(ENTER)?;
        Ok(before)
    }
}

impl Drop for RawMode {
    fn drop(&mut self) {
        let _ = write(LEAVE);
        let _ = termios::tcsetattr(io::stdin(), OptionalActions::Flush, &self.0);
    }
}

pub(super) async fn run(
    client: &ConsoleClient<'_>,
    console: SerialConsole,
) -> Result<(), CliError> {
    let mut terminated = signal(SignalKind::terminate())?;
    let _raw_mode = RawMode::enter()?;
    let (queue, mut keys) = mpsc::channel(QUEUE_MAX);
    let (quit, has_quit) = oneshot::channel();
    // Tokio's own standard input would keep the program from ending.
    std::thread::spawn(move || {
        read_keys(&queue);
        quit.send(())
    });
    let (refuse, refusal) = watch::channel(None);
    let typing = async {
        while let Some(typed) = keys.recv().await {
            let failure = client.send(typed, false).await.err();
            // The rest of a command line must not be typed without its beginning.
            while failure.is_some() && keys.try_recv().is_ok() {}
            refuse.send_replace(failure.map(|error| error.to_string()));
        }
    };
    tokio::select! {
        ended = show(client, console, refusal) => ended,
        () = typing => Ok(()),
        _ = has_quit => Ok(()),
        _ = terminated.recv() => Ok(()),
    }
}

fn read_keys(queue: &mpsc::Sender<String>) {
    let (mut buffer, mut pending) = ([0; KEYS_MAX / 4], Vec::new());
    while let Ok(length @ 1..) = io::stdin().read(&mut buffer) {
        pending.extend_from_slice(buffer.get(..length).unwrap_or_default());
        let whole = match std::str::from_utf8(&pending) {
            Err(error) if error.error_len().is_none() => error.valid_up_to(),
            _ => pending.len(),
        };
        let keys = Vec::from_iter(pending.drain(..whole));
        let text = String::from_utf8_lossy(&keys).into_owned();
        if keys.contains(&QUIT) || queue.blocking_send(text).is_err() {
            return;
        }
    }
}

/// Draws each new screen. It outlasts the failure of a node, and ends when a node refuses.
async fn show(
    client: &ConsoleClient<'_>,
    mut console: SerialConsole,
    refusal: watch::Receiver<Option<String>>,
) -> Result<(), CliError> {
    let mut drawn = String::new();
    loop {
        let state = if console.connected {
            "connected"
        } else {
            "connecting"
        };
        let notice = console.problem.clone().or(refusal.borrow().clone());
        let status = format!(
            "Ctrl-] quits | {} | {}",
            client.machine,
            notice.as_deref().unwrap_or(state)
        );
        let height = termios::tcgetwinsize(io::stdout()).map_or(0, |size| size.ws_row);
        let next = frame(&console.screen, &status, height.into());
        if next != drawn {
            write(&next)?;
            drawn = next;
        }
        match client.watch(Some(console.version)).await {
            Ok(newer) => console = newer,
            Err(
                error @ CliError::Api(ClientError::Problem {
                    status: 400..500, ..
                }),
            ) => return Err(error),
            Err(error) => {
                console.problem = Some(error.to_string());
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

/// A low window shows the rows up to the cursor. A height of 0 is unknown.
fn frame(screen: &[Vec<ScreenSpan>], status: &str, height: usize) -> String {
    let room = height.checked_sub(1).unwrap_or(screen.len());
    let cursor = screen
        .iter()
        .position(|row| row.iter().any(|span| span.cursor));
    let hidden = cursor
        .map_or(screen.len(), |row| row + 1)
        .saturating_sub(room);
    let mut frame = "\x1b[H".to_owned();
    for row in screen.iter().skip(hidden).take(room) {
        frame.push_str("\x1b[2K");
        frame.extend(row.iter().map(styled));
        frame.push_str("\r\n");
    }
    format!("{frame}\x1b[J\x1b[7m{}\x1b[0m", one_line(status))
}

fn styled(span: &ScreenSpan) -> String {
    let codes = [
        span.foreground.map(|colour| format!(";38;5;{colour}")),
        span.background.map(|colour| format!(";48;5;{colour}")),
        span.bold.then(|| ";1".to_owned()),
        (span.inverse != span.cursor).then(|| ";7".to_owned()),
    ];
    let codes = String::from_iter(codes.into_iter().flatten());
    format!("\x1b[0{codes}m{}\x1b[0m", one_line(&span.text))
}

fn write(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()
}
