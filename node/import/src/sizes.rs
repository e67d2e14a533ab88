//! Says which objects of an import are too large, or repeat long lists.

use std::collections::BTreeSet;

use muster_model::{MacPattern, Object};

use crate::report::{MigrationReport, SourcePlace};

/// More MACs than this are hard to keep equal in several subnets.
const REPEATED_MACS_MAX: usize = 16;

/// Names the objects that a cluster refuses for their size. `place` stands for the whole source.
pub fn report_too_large(objects: &[Object], place: &SourcePlace, report: &mut MigrationReport) {
    for object in objects {
        if object.octets() > object.octets_allowed() {
            let subject = format!(
                "{} {}: {} bytes",
                object.kind(),
                object.key(),
                object.octets()
            );
            let text = "This object is written, but `muster apply` refuses it: the limit is 1 MiB. Move the classes of single hosts into reservations, and upload large contents as artifacts.";
            report.left_out(place, &subject, text);
        }
    }
}

/// Says what `--per-subnet` costs, if several subnets have the same long list of MACs.
pub fn report_repeated_macs(objects: &[Object], place: &SourcePlace, report: &mut MigrationReport) {
    let mut lists = BTreeSet::<&Vec<MacPattern>>::new();
    for object in objects {
        let Object::Subnet(subnet) = object else {
            continue;
        };
        let own = subnet.classes.iter().map(|class| &class.condition.macs);
        let long = Vec::from_iter(own.filter(|macs| macs.len() > REPEATED_MACS_MAX));
        if long.iter().any(|macs| lists.contains(macs)) {
            let text = "Several subnets repeat a long list of MACs, because this flag keeps classes out of the settings. Import without it to have the list once, or give the hosts fixed addresses.";
            return report.check(place, "--per-subnet", text);
        }
        lists.extend(long);
    }
}
