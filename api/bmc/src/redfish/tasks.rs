//! The one reader of tasks, task monitors and jobs (DSP0266 §12.2). What it does not understand counts as still running,
//! so that no machine is restarted during a flash (invariant 15).

use std::time::Duration;

use http::{Method, StatusCode};
use muster_model::{BmcProblem, printable};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::client::{RedfishChange, moved_to};
use super::hardware::last_segment;
use super::link::RedfishAnswer;
use super::messages::{has_id, is_refusal, messages_in, text_of};
use super::quirks::{Quirks, has_any};
use super::{Redfish, is_accelerator, linked, nonsense, path_of};
use crate::order::{Fence, NotSet, TaskState, Turns};

/// For how long the task of a step is followed, and the pause before each look. Then only the power state counts.
const TASK: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(1));

/// The longest path of a task. It is stored with its order.
const PATH_MAX: usize = 512;

/// How many tasks and jobs that point to each other are read in one look.
const MOVES_MAX: usize = 4;

/// For how long an update service may still show the result of the update before.
const FORMER_STATE: Duration = Duration::from_secs(120);

/// The task that a request has become. Its own path comes first, because a monitor is gone once it has told the end.
pub fn task_of(answer: &RedfishAnswer) -> Option<String> {
    let is_task = answer.status == StatusCode::ACCEPTED || state_word(&answer.body).is_some();
    let own = linked(&answer.body).filter(|_| is_task);
    let path = job_of(&answer.body)
        .or(own)
        .or_else(|| answer.header("location").and_then(path_of));
    path.filter(|path| path.len() <= PATH_MAX)
}

fn state_word(task: &Value) -> Option<&str> {
    task["TaskState"].as_str().or(task["JobState"].as_str())
}

/// Some BMCs call a failed task `Completed`.
pub fn has_failed(task: &Value) -> bool {
    match state_word(task) {
        Some("Exception" | "Killed" | "Cancelled" | "Failed" | "CompletedWithErrors") => true,
        Some("Completed") => task["TaskStatus"] == "Critical" || task["JobStatus"] == "Critical",
        _ => false,
    }
}

fn message<'a>(task: &'a Value, id: &str) -> Option<&'a Value> {
    messages_in(task)
        .iter()
        .rfind(|message| has_id(message, id))
}

fn handover(task: &Value) -> Option<&Value> {
    message(task, "OperationTransitionedToJob")
}

/// The job to which a task has handed its work over.
fn job_of(task: &Value) -> Option<String> {
    let path = path_of(handover(task)?["MessageArgs"][0].as_str()?);
    path.filter(|path| path.len() <= PATH_MAX)
}

/// The reset that a task asks for.
fn wanted_reset(task: &Value, quirks: &Quirks) -> Option<TaskState> {
    let named = message(task, "ResetRequired").and_then(|reset| reset["MessageArgs"][0].as_str());
    match named {
        Some(uri) if uri.ends_with("ComputerSystem.Reset") && !is_accelerator(uri) => {
            Some(TaskState::NeedsReset)
        }
        Some(uri) => Some(TaskState::NeedsOtherReset(printable(uri))),
        None => has_any(&task["Messages"], &quirks.needs_reset).then_some(TaskState::NeedsReset),
    }
}

/// The state of a task or a job that has not failed.
fn state_of_task(task: &Value, word: &str, quirks: &Quirks) -> TaskState {
    let latest = messages_in(task).last().unwrap_or(&task["Message"]);
    match (word, wanted_reset(task, quirks)) {
        ("Completed", Some(other @ TaskState::NeedsOtherReset(_))) => other,
        ("Completed", _) => TaskState::Completed,
        _ if has_any(latest, &quirks.staged) => TaskState::Staged,
        // That is how bmcweb shows a staged image.
        ("Stopping", _) if has_id(latest, "TaskPaused") => TaskState::Staged,
        ("UserIntervention" | "Pending" | "Suspended" | "Interrupted", Some(reset)) => reset,
        _ => TaskState::Running,
    }
}

fn is_gone(answer: &RedfishAnswer) -> bool {
    let says_so = ["ResourceMissingAtURI", "ResourceNotFound"]
        .iter()
        .any(|id| message(&answer.body, id).is_some());
    matches!(answer.status.as_u16(), 404 | 410) || says_so && state_word(&answer.body).is_none()
}

/// Whether it is the good answer of an operation, which is empty or has only messages. HPE puts these into `error`.
fn is_success(answer: &RedfishAnswer) -> bool {
    let is_good = messages_in(&answer.body)
        .iter()
        .all(|message| !is_refusal(message));
    match answer.body.as_object() {
        Some(body) => body
            .keys()
            .all(|key| key == "error" && is_good || key == "@Message.ExtendedInfo"),
        None => {
            answer.status == StatusCode::NO_CONTENT || answer.header("content-length") == Some("0")
        }
    }
}

/// A monitor can have any path, but tasks and jobs are members of their collections.
fn is_monitor(path: &str) -> bool {
    !matches!(
        path.trim_end_matches('/').rsplit('/').nth(1),
        Some("Tasks" | "Jobs")
    )
}

/// None for an error that may be about the BMC, and not about the task.
fn state_of(path: &str, answer: &RedfishAnswer, quirks: &Quirks) -> Option<TaskState> {
    let body = &answer.body;
    let is_other_resource =
        linked(body).is_some_and(|path| !path.contains("Task") && !path.contains("Job"));
    Some(match (answer.status.as_u16(), state_word(body)) {
        _ if handover(body).is_some() && body.get("JobState").is_none() => TaskState::Running,
        (_, Some("Cancelled" | "Killed")) => TaskState::Abandoned(answer.told()),
        _ if has_failed(body) => TaskState::Failed(answer.told()),
        (_, Some(word)) => state_of_task(body, word, quirks),
        _ if is_gone(answer) => TaskState::Unknown,
        (202, None) => TaskState::Running,
        // In the end, a monitor gives the answer of the operation itself.
        (200..300, None) if is_monitor(path) && is_success(answer) => TaskState::Completed,
        (400, None) if !is_monitor(path) => TaskState::Unknown,
        (400, None) if !quirks.says_busy(body) && answer.busy_for().is_none() => {
            TaskState::Failed(answer.told())
        }
        (200..300, None) if is_other_resource => TaskState::Unknown,
        (200..300, None) => TaskState::Running,
        _ => return None,
    })
}

/// The job that has the id of a task, and outlives it.
fn kept_job(task: &str, quirks: &Quirks) -> Option<String> {
    let path = format!("{}/{}", quirks.jobs.as_ref()?, last_segment(task));
    (path != task && path.len() <= PATH_MAX).then_some(path)
}

impl Redfish {
    async fn ask_task(&mut self, path: &str) -> Result<RedfishAnswer, BmcProblem> {
        let answer = self.client.ask(Method::GET, path, None, None).await?;
        match moved_to(&answer) {
            Some(other) => self.client.ask(Method::GET, &other, None, None).await,
            None => Ok(answer),
        }
    }

    /// Reads a task, or the job that has taken its place. `path` follows.
    async fn trace_task(
        &mut self,
        path: &mut String,
        quirks: &Quirks,
    ) -> Result<RedfishAnswer, BmcProblem> {
        let mut answer = self.ask_task(path).await?;
        if let Some(job) = kept_job(path, quirks).filter(|_| is_gone(&answer)) {
            answer = self.ask_task(&job).await?;
            if state_word(&answer.body).is_some() {
                *path = job;
            }
        }
        for _ in 0..MOVES_MAX {
            let Some(job) = job_of(&answer.body).filter(|job| job != path) else {
                break;
            };
            *path = job;
            answer = self.ask_task(path).await?;
        }
        Ok(answer)
    }

    pub(super) async fn read_task(&mut self, path: &mut String) -> Result<TaskState, BmcProblem> {
        let quirks = self.quirks().await?;
        let answer = self.trace_task(path, &quirks).await?;
        let is_service = linked(&self.root["UpdateService"]).as_ref() == Some(&*path);
        let state = match is_service {
            true => self.state_of_service(&answer.body, &quirks),
            false => state_of(path, &answer, &quirks),
        };
        state.ok_or_else(|| nonsense(answer.told()))
    }

    /// Some BMCs make no task, and report in their update service.
    fn state_of_service(&mut self, service: &Value, quirks: &Quirks) -> Option<TaskState> {
        let Some(words) = &quirks.update_state else {
            return Some(TaskState::Unknown);
        };
        let state = service.pointer(&words.path)?;
        self.former_update_state
            .take_if(|(former, read_at)| former != state || read_at.elapsed() >= FORMER_STATE);
        let is = |word: &str| {
            state
                .as_str()
                .is_some_and(|state| state.eq_ignore_ascii_case(word))
        };
        Some(match state {
            _ if self.former_update_state.is_some() => TaskState::Running,
            _ if is(&words.completed) => TaskState::Completed,
            _ if is(&words.idle) => TaskState::Unknown,
            _ if is(&words.failed) => {
                let reason = service.pointer(&words.result).and_then(text_of);
                let reason = self.masked(reason.unwrap_or(&words.failed));
                TaskState::Failed(format!("the BMC's update has failed ({reason})"))
            }
            _ => TaskState::Running,
        })
    }

    /// Follows the task that a short request has become. Returns why it has failed, if it says so in time.
    pub(super) async fn failure_of_task(&mut self, accepted: &RedfishAnswer) -> Option<String> {
        let mut path = task_of(accepted).filter(|_| accepted.status == StatusCode::ACCEPTED)?;
        let quirks = self.known_quirks();
        let end = Instant::now() + TASK.0;
        while Instant::now() < end {
            sleep(TASK.1).await;
            // The BMC may have closed the connection. The next look opens another.
            let Ok(answer) = self.trace_task(&mut path, &quirks).await else {
                continue;
            };
            match state_of(&path, &answer, &quirks) {
                Some(TaskState::Running) => {}
                Some(TaskState::Failed(why) | TaskState::Abandoned(why)) => return Some(why),
                None if matches!(answer.status.as_u16(), 400 | 409 | 500) => {
                    return Some(answer.told());
                }
                _ => return None,
            }
        }
        None
    }

    /// Tries each way to delete a task that waits.
    pub(super) async fn delete_task(
        &mut self,
        path: &str,
        turns: &mut Turns<'_, impl Fence>,
    ) -> Result<(), NotSet> {
        let quirks = self.quirks().await?;
        let delete = |path: &str| RedfishChange::repeatable(Method::DELETE, path, Value::Null);
        let post = |action: &str| {
            RedfishChange::repeatable(Method::POST, action, json!({"JobID": last_segment(path)}))
        };
        let mut ways = Vec::from_iter(quirks.delete_job.as_deref().map(post));
        ways.push(delete(path));
        ways.extend(kept_job(path, &quirks).as_deref().map(delete));
        for way in ways {
            let state = self.read_task(&mut path.to_owned()).await?;
            if state == TaskState::Running {
                return Err(NotSet::Failed(
                    "the BMC's job has begun, and was left alone".to_owned(),
                ));
            }
            let answer = self.send_in_turn(&way, turns).await?;
            match self.judge(&answer).map_err(NotSet::from) {
                Err(NotSet::Failed(_)) => {}
                outcome => return outcome,
            }
        }
        // Its values may be replaced all the same, and they are read back.
        Ok(())
    }
}
