//! What has failed on machines, and has not been put right: one finding for each cause.

use muster_storage::listing::{MessageGroup, by_message, some_of};

use super::super::machines::Machines;
use super::cluster::MANY;
use super::{Finding, Severity, found};

/// How many machines a finding names. It counts the others.
const NAMED_MAX: usize = 5;

/// The texts for one kind of failure. In `one` and `next`, `NAME` stands for the first machine that has it.
struct FailureKind {
    check: &'static str,
    one: &'static str,
    /// It follows their number.
    several: &'static str,
    meaning: &'static str,
    next: &'static str,
}

const INSTALL: FailureKind = FailureKind {
    check: "machines",
    one: "the install of machine `NAME` has failed",
    several: "installs have failed",
    meaning: "such a machine boots from its own disk",
    next: "see `muster machines report NAME` and `muster machines timeline NAME`, then request the install again",
};

const DISKLESS_BOOT: FailureKind = FailureKind {
    check: "machines",
    one: "the diskless OS of machine `NAME` has not started",
    several: "diskless boots have failed",
    meaning: "such a machine runs no OS",
    next: "fix the cause, then run `muster machines power cycle NAME`",
};

const STALLED_BOOT: FailureKind = FailureKind {
    check: "machines",
    one: "machine `NAME` has stopped in the middle of a boot",
    several: "machines have stopped in the middle of a boot",
    meaning: "such a machine began to boot, and has not been heard from since",
    next: "see `muster machines timeline NAME` and the machine's console",
};

const POWER_ACTION: FailureKind = FailureKind {
    check: "machines",
    one: "the last power action of machine `NAME` has failed",
    several: "power actions have failed",
    meaning: "such a machine may not be on or off as it was requested",
    next: "see `muster machines power status NAME`, then try again",
};

const FLASH: FailureKind = FailureKind {
    check: "power",
    one: "the firmware update of machine `NAME` was not seen to end",
    several: "firmware updates were not seen to end",
    meaning: "it takes no power action and no install",
    next: "when its BMC shows no running update, run `muster machines power cancel NAME --flash-ended`",
};

const PASSWORD: FailureKind = FailureKind {
    check: "power",
    one: "the BMC of machine `NAME` may have its old or its new password",
    several: "BMCs may have their old or their new password",
    meaning: "Muster keeps both, and its next login tells which one works",
    next: "when the BMC can be reached, run `muster machines power status NAME`",
};

const CONSOLE: FailureKind = FailureKind {
    check: "power",
    one: "the serial console of `NAME` cannot be opened",
    several: "serial consoles cannot be opened",
    meaning: "its output is neither shown nor recorded",
    next: "see docs/guides/bmc/serial-console.md",
};

const RELEASE: FailureKind = FailureKind {
    check: "claims",
    one: "the release of machine `NAME` has failed",
    several: "releases have failed",
    meaning: "nobody can claim it, and its disks may still have the data of its last holder",
    next: "fix the cause, then run `muster machines release NAME`",
};

const NEXT_RELEASE: FailureKind = FailureKind {
    check: "claims",
    one: "the release of machine `NAME` would fail",
    several: "releases would fail",
    meaning: "such a machine stays out of its pool once its holder has released it",
    next: "fix the cause, then check with `muster machines release NAME --dry-run`",
};

const LAPSED_INSTALL: FailureKind = FailureKind {
    check: "machines",
    one: "the pending install of machine `NAME` will be cancelled",
    several: "pending installs will be cancelled",
    meaning: "an install erases only what its request has shown, so the machine will boot its disk",
    next: "run `muster machines cancel NAME`, and request the install again",
};

pub fn findings(facts: &Machines) -> Vec<Finding> {
    let without_reason =
        |names: &[String]| Vec::from_iter(names.iter().map(|name| (name.clone(), String::new())));
    [
        INSTALL.findings(facts.failed_installs.clone()),
        DISKLESS_BOOT.findings(facts.failed_diskless_boots.clone()),
        STALLED_BOOT.findings(without_reason(&facts.stalled)),
        POWER_ACTION.findings(facts.failed_power_actions.clone()),
        FLASH.findings(without_reason(&facts.flashes_in_doubt)),
        PASSWORD.findings(without_reason(&facts.passwords_in_doubt)),
        CONSOLE.findings(facts.consoles.clone()),
        RELEASE.findings(facts.failed_releases.clone()),
        NEXT_RELEASE.findings(facts.failing_releases.clone()),
        LAPSED_INSTALL.findings(facts.lapsed_installs.clone()),
    ]
    .concat()
}

impl FailureKind {
    /// The most frequent causes, and one finding for all others.
    fn findings(&self, failures: Vec<(String, String)>) -> Vec<Finding> {
        let mut causes = by_message(failures);
        causes.sort_by_key(|cause| std::cmp::Reverse(cause.names.len()));
        if causes.len() > MANY {
            let names = causes
                .drain(MANY - 1..)
                .flat_map(|cause| cause.names)
                .collect();
            let text = "each for another reason".to_owned();
            causes.push(MessageGroup { names, text });
        }
        causes.iter().map(|cause| self.finding(cause)).collect()
    }

    fn finding(&self, MessageGroup { names, text }: &MessageGroup) -> Finding {
        let first = names.first().map_or("", String::as_str);
        let why = if text.is_empty() {
            String::new()
        } else {
            format!(": {text}")
        };
        let finding = match names.len() {
            1 => self.one.replace("NAME", first) + &why,
            count => format!(
                "{count} {}{why} ({})",
                self.several,
                some_of(names, NAMED_MAX)
            ),
        };
        found(
            Severity::Warning,
            self.check,
            finding,
            self.meaning,
            self.next.replace("NAME", first),
        )
        .about("machine", first)
    }
}
