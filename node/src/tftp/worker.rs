//! The threads that run TFTP. A block waits for no other work of the node, and the thread that wakes up for an ACK also
//! sends the next block.

use std::future::Future;
use std::io;
use std::num::NonZeroUsize;
use std::sync::mpsc;
use std::thread;

use tokio::runtime::{self, Handle};
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::AbortOnDropHandle;

/// Most threads. These can already saturate a node's links.
const THREADS_MAX: usize = 4;

/// A running thread. It ends with its tasks soon after this is dropped.
pub(super) struct Worker {
    runtime: Handle,
    _stop: DropGuard,
}

impl Worker {
    /// Starts a thread for each processor, up to four.
    pub(super) fn start_all() -> io::Result<Vec<Self>> {
        let processors = thread::available_parallelism().map_or(1, NonZeroUsize::get);
        let threads = processors.min(THREADS_MAX);
        (0..threads).map(|_| Self::start()).collect()
    }

    fn start() -> io::Result<Self> {
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        let (tell, told) = mpsc::channel();
        // The runtime is created on its own thread, so it is also dropped there, where that may block.
        let run = move || match runtime::Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => {
                let _ = tell.send(Ok(runtime.handle().clone()));
                runtime.block_on(stopped.cancelled());
            }
            Err(error) => {
                let _ = tell.send(Err(error));
            }
        };
        thread::Builder::new().name("tftp".to_owned()).spawn(run)?;
        Ok(Self {
            runtime: told.recv().map_err(io::Error::other)??,
            _stop: stop.drop_guard(),
        })
    }

    /// Calls `make` in the context of the thread's runtime, for example to register a socket there.
    pub(super) fn within<T>(&self, make: impl FnOnce() -> T) -> T {
        let _entered = self.runtime.enter();
        make()
    }

    /// Runs a future on the thread until the returned handle is dropped.
    pub(super) fn spawn<T: Send + 'static>(
        &self,
        future: impl Future<Output = T> + Send + 'static,
    ) -> AbortOnDropHandle<T> {
        AbortOnDropHandle::new(self.runtime.spawn(future))
    }
}
