//! Private parts that the tests in `node/cli/tests/parts` call, by the module that has them.
#![allow(missing_docs)]

pub mod ansible {
    pub use crate::ansible::{AnsibleHost, InventoryOptions, inventory, variables_of};
}
pub mod completion_line {
    pub use crate::completion::line::CompletionLine;
}
pub mod connection {
    pub use crate::connection::CliConnection;
}
pub mod context_store {
    pub use crate::context_store::parse;
}
pub mod drill_report {
    pub use crate::drill::report::{Attempt, Span, Times, service};
}
pub mod drill_site {
    pub use crate::drill::site::link;
}
pub mod duration {
    pub use crate::duration::Timeout;
}
pub mod file_text {
    pub use crate::file_text::secret;
}
pub mod help {
    pub use crate::help::{command, commands_below, groups};
}
pub mod help_examples {
    pub use crate::help::examples::{ALL, of};
}
pub mod hints {
    pub use crate::hints::Hints;
}
pub mod jobs {
    pub use crate::jobs::JobVerb;
}
pub mod jobs_exec {
    pub use crate::jobs::exec::{ExecOutcome, exit_code, grouped, verdict};
}
pub mod jobs_steps {
    pub use crate::jobs::steps::table;
}
pub mod jobs_wait {
    pub use crate::jobs::wait::goes_on_by_itself;
}
pub mod output_cells {
    pub use crate::output::cells::age;
}
pub mod output_table {
    pub use crate::output::table::Layout;
}
pub mod params_given {
    pub use crate::params::given::{Given, typed};
}
pub mod requests {
    pub use crate::requests::read;
}
pub mod resource_upload {
    pub use crate::resource::upload::items;
}
pub mod support {
    pub use crate::support::failed_machines;
}
pub mod terminal {
    pub use crate::terminal::{harmless, one_line, own};
}
pub mod terraform {
    pub use crate::terraform::{HOSTS, arguments, install, platform};
}
