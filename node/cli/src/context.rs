//! What commands run with.

use std::io;

use muster_client::ApiClient;

use crate::context_ca::ContextCa;
use crate::hints::Hints;
use crate::host::HostProgram;
use crate::output::Printer;

/// What every command needs.
pub struct Context {
    pub(crate) client: ApiClient,
    pub(crate) printer: Printer,
    pub(crate) host: Option<&'static dyn HostProgram>,
    pub(crate) hints: Hints,
    pub(crate) ca: Option<ContextCa>,
}

/// A command needs only one thread.
pub(crate) fn runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}
