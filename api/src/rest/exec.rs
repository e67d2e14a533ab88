//! Runs a command on machines: a job whose task comes with its order. The words of the command stay text.

use axum::Json;
use axum::extract::State;
use muster_storage::model::Task;
use muster_types::Problem;
use muster_types::exec::{EXEC_JOB, NewCommand};
use muster_types::jobs::{JobAnswer, NewJob};

use super::handlers::Handlers;
use super::jobs::order;
use super::request::body::Document;
use super::write::AuthenticatedCaller;
use crate::SharedApp;

/// The name of the job and of its task.
const NAME: &str = "exec";

/// The most bytes in a command. The audit record keeps all of them.
const COMMAND_MAX: usize = 64 << 10;

/// The longest time-out, in seconds: that of a task.
const TIMEOUT_MAX: u32 = 30 * 24 * 3600;

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&EXEC_JOB, exec);
}

async fn exec(
    State(app): State<SharedApp>,
    AuthenticatedCaller(caller): AuthenticatedCaller,
    body: Document<NewCommand>,
) -> Result<Json<JobAnswer>, Problem> {
    let asked: NewCommand = body.read()?;
    let line = shell_line(&asked.command);
    check(&line).map_err(|why| Problem::invalid("command", why))?;
    if let Some(secs) = asked.timeout_secs
        && !(1..=TIMEOUT_MAX).contains(&secs)
    {
        let why = format!("must be 1 to {TIMEOUT_MAX} (30 days)");
        return Err(Problem::invalid("timeout_secs", why));
    }
    let task = Task {
        name: NAME.to_owned(),
        script: format!("#!/bin/sh\n{}\n", as_template(&line)),
        // The audit record shows it.
        description: Some(line),
        timeout_secs: asked.timeout_secs,
        ..Task::default()
    };
    let new = NewJob {
        run: NAME.to_owned(),
        tolerate: u32::try_from(asked.machines.len()).unwrap_or(u32::MAX),
        machines: asked.machines,
        at_once: asked.at_once,
        skip_unavailable: asked.skip_unavailable,
        skip: asked.skip,
        ..NewJob::default()
    };
    order::place(app, caller, new, Some(task)).await.map(Json)
}

fn check(line: &str) -> Result<(), String> {
    if line.trim().is_empty() {
        Err("must not be empty".to_owned())
    } else if line.len() > COMMAND_MAX {
        Err(format!(
            "can have at most {COMMAND_MAX} bytes; write a task instead"
        ))
    } else if line.contains('\0') {
        Err("cannot have the character NUL".to_owned())
    } else {
        Ok(())
    }
}

/// A single word is a line for the shell already. Several reach the program as they are.
fn shell_line(words: &[String]) -> String {
    match words {
        [line] => line.clone(),
        words => Vec::from_iter(words.iter().map(|word| quoted(word))).join(" "),
    }
}

fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "%+,-./:=@_".contains(c);
    match !word.is_empty() && word.chars().all(is_plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

/// The template that renders as this text. A script would also lose the `\r` of a `\r\n`.
fn as_template(text: &str) -> String {
    text.replace('{', "{{ '{' }}")
        .replace("\r\n", "\r{{ '' }}\n")
}
