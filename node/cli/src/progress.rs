//! Shows on a terminal that a command still works. When it has printed nothing for two seconds, a line appears with its
//! step and the elapsed time. The next output replaces that line.

use std::io::{self, IsTerminal as _};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle, WeakProgressBar};

const SILENCE: Duration = Duration::from_secs(2);
pub const TICK: Duration = Duration::from_millis(500);
const ANY_STEP: &str = "working";

static LINE: LazyLock<Mutex<StatusLine>> = LazyLock::new(|| {
    Mutex::new(StatusLine {
        // A pager at the end of a pipe uses the terminal itself.
        is_enabled: io::stdout().is_terminal(),
        shown: None,
        step: ANY_STEP,
        counts: None,
        started: Instant::now(),
        silent_since: Some(Instant::now()),
        bar: WeakProgressBar::new(),
    })
});

struct StatusLine {
    is_enabled: bool,
    shown: Option<ProgressBar>,
    step: &'static str,
    /// How far a wait for several machines has come. It is shown in place of the step.
    counts: Option<String>,
    started: Instant,
    /// None while the cursor is in the middle of a line, as after a question.
    silent_since: Option<Instant>,
    /// The bar of a step that knows how far it is.
    bar: WeakProgressBar,
}

fn line() -> MutexGuard<'static, StatusLine> {
    LINE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Does the work of a command, and shows the line meanwhile.
pub async fn during<T>(work: impl Future<Output = T>) -> T {
    let mut work = Box::pin(work);
    hide();
    loop {
        if let Ok(result) = tokio::time::timeout(TICK, &mut work).await {
            hide();
            return result;
        }
        tick();
    }
}

/// Names the step while `work` lasts.
pub async fn step<T>(name: &'static str, work: impl Future<Output = T>) -> T {
    line().step = name;
    let result = work.await;
    line().step = ANY_STEP;
    result
}

/// Shows these counts in place of the step, or the step again.
pub fn set_counts(counts: Option<String>) {
    line().counts = counts;
}

/// Draws the line, if it is due.
pub fn tick() {
    let mut line = line();
    let has_bar = line.bar.upgrade().is_some_and(|bar| !bar.is_finished());
    if line.is_enabled
        && !has_bar
        && line
            .silent_since
            .is_some_and(|since| since.elapsed() >= SILENCE)
    {
        let step = line.counts.as_deref().unwrap_or(line.step);
        let text = format!("{}  {step} ...", clock(line.started.elapsed()));
        line.shown.get_or_insert_with(bar_of_text).set_message(text);
    }
}

fn bar_of_text() -> ProgressBar {
    let style = ProgressStyle::with_template("{msg}");
    ProgressBar::new_spinner()
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()))
}

/// Makes room for a text that is about to be printed.
pub fn before_output(text: &str) {
    let mut line = line();
    if let Some(shown) = line.shown.take() {
        shown.finish_and_clear();
    }
    if !text.is_empty() {
        line.silent_since = text.ends_with('\n').then(Instant::now);
    }
}

/// Removes the line until the next silence. The cursor must be at the start of a line.
pub fn hide() {
    before_output("\n");
}

/// For commands that are silent until something happens, or that use the terminal themselves.
pub fn turn_off() {
    hide();
    line().is_enabled = false;
}

/// Lets a bar take the place of the line, for as long as it lasts.
pub fn with_bar(bar: ProgressBar) -> ProgressBar {
    hide();
    line().bar = bar.downgrade();
    bar
}

/// For how long the command has run.
pub fn elapsed() -> Duration {
    line().started.elapsed()
}

/// An elapsed time, as in ` 1:30`.
pub fn clock(elapsed: Duration) -> String {
    format!("{:2}:{:02}", elapsed.as_secs() / 60, elapsed.as_secs() % 60)
}
