//! What a firmware update needs of a BMC, and how versions are compared.

use std::collections::BTreeSet;
use std::time::Duration;

use muster_model::{BmcProblem, FirmwareVersion, printable};

use super::{BmcControl, Permit, TaskState, Unsent};
use crate::ImageSource;

/// How long a node waits during a change.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    /// Between two looks.
    pub look: Duration,
    /// Before it restarts the machine, or trusts a version without a completed task. Some BMCs restart it by
    /// themselves, and flash then.
    pub quiet: Duration,
    /// For the result, while no task is seen to run.
    pub without_task: Duration,
    /// For the result, in any case.
    pub most: Duration,
}

impl Patience {
    /// For real hardware.
    pub const USUAL: Self = Self {
        look: Duration::from_secs(10),
        quiet: Duration::from_secs(5 * 60),
        without_task: Duration::from_secs(30 * 60),
        most: Duration::from_secs(2 * 3600),
    };
}

/// How far a machine that is on has booted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BootStage {
    /// It may write firmware or BIOS settings, and its power button cuts the power.
    Post,
    /// Its POST has ended.
    Booted,
    /// The BMC does not say, or reports a state that can mean either.
    #[default]
    Unknown,
}

/// What a BMC reports of the last boot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BootProgress {
    /// How far it has come.
    pub stage: BootStage,
    /// When it began. A change proves a restart, but some BMCs never change it.
    pub last_reset: Option<String>,
}

/// What a piece of firmware belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ComponentKind {
    /// The BIOS or UEFI.
    Bios,
    /// The BMC itself. A restart of the machine does nothing for it.
    Bmc,
    /// Any other part.
    Other,
}

impl ComponentKind {
    /// The kind, if the name is one that all vendors share.
    pub(crate) fn named(name: &str) -> Option<Self> {
        match name.to_ascii_lowercase().as_str() {
            FirmwareVersion::BIOS | "uefi" => Some(Self::Bios),
            FirmwareVersion::BMC => Some(Self::Bmc),
            _ => None,
        }
    }
}

/// The parts that an update names. Several can have one name, such as two equal NICs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Component {
    /// The id of the first part.
    pub id: String,
    /// What they are.
    pub kind: ComponentKind,
    /// Their versions, at least one.
    pub versions: BTreeSet<String>,
}

impl Component {
    pub(super) fn version(&self) -> String {
        printable(&Vec::from_iter(self.versions.iter().cloned()).join(" and "))
    }

    pub(super) fn has_version(&self, wanted: &str) -> bool {
        self.versions
            .iter()
            .all(|reported| is_version(reported, wanted))
    }
}

/// Vendors put a model and a date around the number, as in `A42 v2.60 (08/11/2022)`.
fn is_version(reported: &str, wanted: &str) -> bool {
    let mut prefixes = reported
        .split_whitespace()
        .filter_map(|word| word.strip_suffix(wanted));
    reported == wanted
        || wanted.contains('.')
            && prefixes.any(|prefix| matches!(prefix, "" | "v" | "V") || prefix.ends_with('-'))
}

/// What an update needs of a BMC.
pub trait Flasher: BmcControl {
    /// The component with this id or name. None if the BMC does not list it.
    fn component(
        &mut self,
        name: &str,
    ) -> impl Future<Output = Result<Option<Component>, BmcProblem>> + Send;

    /// What starts an update.
    type Request: Send;

    /// Makes the request and sends nothing. It refuses an update that is known not to work.
    fn prepare_flash(
        &mut self,
        component: &Component,
        source: &ImageSource,
    ) -> impl Future<Output = Result<Self::Request, BmcProblem>> + Send;

    /// Sends it, once. Returns the path of its task.
    fn flash(
        &mut self,
        request: Self::Request,
        permit: Permit,
    ) -> impl Future<Output = Result<Option<String>, Unsent>> + Send;

    /// The boot progress that came with the last status. It takes no request.
    fn boot_progress(&self) -> BootProgress;

    /// Lets the next request try the login once, although it was refused.
    fn allow_one_login(&mut self);

    /// Reads a task. If its work goes on elsewhere, `path` is changed to that place.
    fn task(
        &mut self,
        path: &mut String,
    ) -> impl Future<Output = Result<TaskState, BmcProblem>> + Send;
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_version_is_found_in_the_text_of_its_vendor() {
        for (reported, wanted, fits) in [
            ("A42 v2.60 (08/11/2022)", "2.60", true),
            ("42S-2.83", "2.83", true),
            ("iLO 5 v2.72", "5", false),
            ("12.72", "2.72", false),
            ("1.2.72", "2.72", false),
            ("2.14.0-dev", "2.14.0", false),
        ] {
            assert_eq!(super::is_version(reported, wanted), fits, "{reported}");
        }
    }
}
