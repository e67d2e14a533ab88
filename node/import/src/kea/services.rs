//! What Kea does beside its own rules: hooks and databases.

use crate::record::SourceObject;
use crate::report::{Field, FindingKind, MigrationReport};

/// Hooks that only give commands or statistics to operators.
const PASSIVE_HOOKS: [&str; 6] = [
    "libdhcp_lease_cmds.so",
    "libdhcp_stat_cmds.so",
    "libdhcp_host_cmds.so",
    "libdhcp_subnet_cmds.so",
    "libdhcp_class_cmds.so",
    "libdhcp_perfmon.so",
];

const HIGH_AVAILABILITY: &str = "libdhcp_ha.so";

/// The fields with databases, and what clients get from each.
const DATABASES: [(&str, Field); 4] = [
    ("lease-database", Field::Address),
    ("hosts-database", Field::Everything),
    ("hosts-databases", Field::Everything),
    ("config-control", Field::Everything),
];

pub fn report(server: &mut SourceObject, report: &mut MigrationReport) {
    for hook in server.children("hooks-libraries", report) {
        report_hook(hook, report);
    }
    for (name, field) in DATABASES {
        for mut database in server.children(name, report) {
            if database.text("type").as_deref() == Some("memfile") {
                report.no_effect(&database.place, name);
            } else {
                let text = "What is in a database is not read. Export it to files first.";
                report.note(FindingKind::LeftOut, &[field], &database.place, name, text);
            }
            database.discard(report);
        }
    }
}

fn report_hook(mut hook: SourceObject, report: &mut MigrationReport) {
    let library = hook.text("library").unwrap_or_default();
    let file = library.rsplit('/').next().unwrap_or_default();
    if PASSIVE_HOOKS.contains(&file) {
        report.no_effect(&hook.place, &library);
    } else if file == HIGH_AVAILABILITY {
        let text = "The cluster takes the place of all peers, and serves all their pools. Stop them all at the cutover.";
        report.check(&hook.place, &library, text);
    } else {
        let text = "A hook can change any answer, and Muster runs none. Check the result with `muster dhcp compare`.";
        report.note(
            FindingKind::LeftOut,
            &[Field::Everything],
            &hook.place,
            &library,
            text,
        );
    }
    hook.discard(report);
}
