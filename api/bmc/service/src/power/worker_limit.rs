//! Keeps the work with BMCs from taking all workers of the runtime.
//!
//! The leader connects to hundreds of BMCs at once, and a TLS handshake can take milliseconds of processor time. If
//! Raft's heartbeats waited behind all of these, the other nodes would elect a new leader.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::ready;

use tokio::runtime::Handle;
use tokio::sync::Semaphore;

/// How many of a group of tasks may compute at the same time. Any number of them may wait for I/O.
#[derive(Clone)]
pub struct WorkerLimit(Arc<Semaphore>);

impl WorkerLimit {
    pub fn third_of(runtime: &Handle) -> Self {
        let workers = runtime.metrics().num_workers();
        Self(Arc::new(Semaphore::new((workers / 3).max(1))))
    }

    /// Runs `work`, with a permit for each time that it is polled. Spawn the result: if it were not polled when it gets
    /// a permit, it would hold up the whole group.
    pub async fn run<T>(self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let mut next_permit = pin!(self.0.acquire());
        poll_fn(|context| {
            let _permit = ready!(next_permit.as_mut().poll(context));
            next_permit.set(self.0.acquire());
            work.as_mut().poll(context)
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{RwLock, mpsc};
    use std::time::Duration;

    use tokio::sync::Barrier;
    use tokio::task::JoinSet;
    use tokio::time::timeout;

    use super::*;

    const TASKS: usize = 20;
    const TIMEOUT: Duration = Duration::from_secs(30);

    #[test]
    fn other_tasks_run_while_the_group_is_busy() {
        let runtime = muster_raft::runtime(2).unwrap();
        let limit = WorkerLimit::third_of(runtime.handle());
        let gate = Arc::new(RwLock::new(()));
        let closed = gate.write().unwrap();
        let mut tasks = JoinSet::new();
        for _ in 0..TASKS {
            let gate = Arc::clone(&gate);
            let block_worker = async move { drop(gate.read()) };
            tasks.spawn_on(limit.clone().run(block_worker), runtime.handle());
        }
        let (sender, heartbeats) = mpsc::channel();
        runtime.spawn(async move { sender.send(()) });
        assert_eq!(heartbeats.recv_timeout(TIMEOUT), Ok(()));

        drop(closed);
        let finished = runtime.block_on(async { timeout(TIMEOUT, tasks.join_all()).await });
        assert!(finished.is_ok(), "a task never got its permit");
    }

    #[tokio::test]
    async fn a_task_that_waits_does_not_hold_up_the_group() {
        let limit = WorkerLimit::third_of(&Handle::current());
        let barrier = Arc::new(Barrier::new(TASKS));
        let mut tasks = JoinSet::new();
        for _ in 0..TASKS {
            let barrier = Arc::clone(&barrier);
            tasks.spawn(limit.clone().run(async move { barrier.wait().await }));
        }
        assert!(timeout(TIMEOUT, tasks.join_all()).await.is_ok());
    }
}
