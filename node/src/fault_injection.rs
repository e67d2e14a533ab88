//! Makes this node fail on purpose, for `muster cluster drill`.

use std::process::Stdio;
use std::time::Duration;

use muster_raft::{Cluster, Role};
use muster_types::cluster::{DRILL_VOTERS_MIN, DrillFailure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getpid, getppid};

use crate::notify;

/// Time to send the answer before the node fails.
const REPLY_GRACE: Duration = Duration::from_millis(300);

/// The longest pause.
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// Makes this node fail in a moment, if the other nodes can go on without it.
pub async fn carry_out(cluster: &Cluster, failure: DrillFailure) -> Result<(), String> {
    check(cluster).await?;
    match failure {
        DrillFailure::Kill { force } => {
            if !force && !notify::supervised() {
                return Err(
                    "no service manager runs this node, so nothing would restart it; add --force \
                     to kill it anyway, then start it yourself"
                        .to_owned(),
                );
            }
            tracing::warn!("this node kills itself for a drill");
            std::thread::spawn(|| {
                std::thread::sleep(REPLY_GRACE);
                // This does not return.
                let _ = kill(getpid(), Signal::SIGKILL);
            });
            Ok(())
        }
        DrillFailure::Pause { millis } => {
            let length = Duration::from_millis(millis).min(PAUSE_MAX);
            tracing::warn!("this node pauses for {length:?} as part of a drill");
            pause(length)
                .map_err(|error| format!("cannot start the process that ends the pause: {error}"))
        }
    }
}

async fn check(cluster: &Cluster) -> Result<(), String> {
    if !cluster.has_quorum() {
        return Err("there is no quorum: this is no time for a drill".to_owned());
    }
    if getpid().as_raw() == 1 {
        return Err(
            "this node is the first process of its container, which no signal stops; run it below an \
             init (`docker run --init`)"
                .to_owned(),
        );
    }
    let status = cluster.status();
    let voters = status.nodes.iter().filter(|it| it.role == Role::Voter);
    if voters.count() < DRILL_VOTERS_MIN {
        return Err("with fewer than three voters nothing goes on without this node".to_owned());
    }
    let spare = cluster.check_spare().await;
    spare.map_err(|error| error.to_string())
}

/// Pauses this process. A child process does that, because a paused process cannot continue by itself.
fn pause(length: Duration) -> std::io::Result<()> {
    notify::stretch_watchdog(length);
    let mut waker = tokio::process::Command::new("/proc/self/exe")
        .arg("pause-parent")
        .arg((REPLY_GRACE.as_millis()).to_string())
        .arg(length.as_millis().to_string())
        .stdin(Stdio::null())
        // An interrupt from the terminal must not end the child while this process is paused.
        .process_group(0)
        .spawn()?;
    tokio::spawn(async move {
        // When this process continues, the child is done.
        let _ = waker.wait().await;
        notify::restore_watchdog();
        tracing::warn!("this node is back");
    });
    Ok(())
}

/// Pauses the parent process after a moment, for `length`.
pub fn pause_parent(after: Duration, length: Duration) -> std::io::Result<()> {
    let parent = getppid();
    let still = |parent: Pid| match getppid() == parent {
        true => Ok(()),
        false => Err(std::io::Error::other("the node has ended")),
    };
    std::thread::sleep(after);
    still(parent)?;
    kill(parent, Signal::SIGSTOP)?;
    std::thread::sleep(length.min(PAUSE_MAX));
    still(parent)?;
    Ok(kill(parent, Signal::SIGCONT)?)
}
