//! Which boot of a machine a step belongs to. Nodes do not ask each other: each works out the same trace id
//! from the machine's timeline
//! ([ADR 16](../../../docs/development/adr/0016-a-boot-is-named-by-what-ended-the-one-before.md)).

use std::fmt;

use muster_storage::model::{Fact, LOCAL, Timeline, TimelineStep, Timestamp};
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

/// If a machine does nothing for this long, in milliseconds, its next address, loader or script belongs
/// to a new boot.
const QUIET_MILLIS: u64 = 10 * 60_000;

/// The id of one boot of one machine, the same on all nodes (a trace id of W3C Trace Context).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct TraceId(pub [u8; 16]);

impl TraceId {
    /// The boot that `step` belongs to, if it happens now.
    pub fn of(
        cluster: Uuid,
        machine: Uuid,
        timeline: Option<&Timeline>,
        step: &TimelineStep,
        now: Timestamp,
    ) -> Self {
        let facts = timeline.map_or(&[][..], |timeline| timeline.facts.as_slice());
        let ended = ended_before(facts, step, now).unwrap_or_default();
        let digest = Sha256::new()
            .chain_update(b"muster boot")
            .chain_update(cluster.as_bytes())
            .chain_update(machine.as_bytes())
            .chain_update(ended.0.to_be_bytes())
            .finalize();
        // A digest is always longer than that.
        Self(digest.first_chunk().copied().unwrap_or_default())
    }
}

impl fmt::Display for TraceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

/// The part of a boot in which a step can happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BootPart {
    /// Before the kernel.
    Begin,
    /// From the kernel on, or from the boot of the local disk. A beginning after it belongs to a new boot.
    End,
    /// In both parts, or not done by the machine.
    Any,
}

fn part(step: &TimelineStep) -> BootPart {
    match step {
        TimelineStep::Script { boots, .. } if boots == LOCAL => BootPart::End,
        TimelineStep::ProxyOffered
        | TimelineStep::Offered { .. }
        | TimelineStep::Bound { .. }
        | TimelineStep::Offered6 { .. }
        | TimelineStep::Bound6 { .. }
        | TimelineStep::Loader { .. }
        | TimelineStep::Script { .. } => BootPart::Begin,
        TimelineStep::Kernel { .. } | TimelineStep::Initrd { .. } | TimelineStep::Reported => {
            BootPart::End
        }
        TimelineStep::File { .. }
        | TimelineStep::Download(_)
        | TimelineStep::Install { .. }
        | TimelineStep::ExternallyBound { .. }
        | TimelineStep::OsBound6 { .. }
        | TimelineStep::Used6 { .. }
        | TimelineStep::Stalled => BootPart::Any,
    }
}

/// The last time that the boot before this one was seen. Steps of this boot do not change it. So it does
/// not matter how many of them this node has heard of.
fn ended_before(facts: &[Fact], step: &TimelineStep, now: Timestamp) -> Option<Timestamp> {
    let mut facts: Vec<&Fact> = facts
        .iter()
        .filter(|fact| part(&fact.step) != BootPart::Any)
        .collect();
    // Nodes do not write facts in the order in which they happened.
    facts.sort_by_key(|fact| fact.at);
    let mut facts = facts.into_iter().rev();
    // Unless this step is a beginning, the last facts may be of this boot's own end.
    let begins = step.is_dhcp_answer()
        || matches!(
            step,
            TimelineStep::Loader { .. } | TimelineStep::Script { .. }
        );
    let mut next = facts.next();
    while next.is_some_and(|fact| !begins && part(&fact.step) == BootPart::End) {
        next = facts.next();
    }
    // After the kernel has started, any pause belongs to the same boot.
    let mut later = begins.then_some(now);
    while let Some(fact) = next {
        let seen = fact.until.unwrap_or(fact.at);
        let quiet = later.is_some_and(|later| later.0.saturating_sub(seen.0) >= QUIET_MILLIS);
        if part(&fact.step) == BootPart::End || quiet {
            return Some(seen);
        }
        later = Some(fact.at);
        next = facts.next();
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use muster_storage::model::InstallPhase;

    const CLUSTER: Uuid = Uuid::from_u128(1);
    const MACHINE: Uuid = Uuid::from_u128(2);

    fn offered() -> TimelineStep {
        TimelineStep::Offered {
            address: [10, 0, 0, 5].into(),
        }
    }

    fn bound() -> TimelineStep {
        TimelineStep::Bound {
            address: [10, 0, 0, 5].into(),
        }
    }

    fn loader() -> TimelineStep {
        TimelineStep::Loader {
            name: "snponly.efi".to_owned(),
        }
    }

    fn script(boots: &str) -> TimelineStep {
        TimelineStep::Script {
            boots: boots.to_owned(),
            revision: Default::default(),
            attempt: None,
            why: String::new(),
        }
    }

    fn kernel() -> TimelineStep {
        TimelineStep::Kernel {
            path: "k".to_owned(),
        }
    }

    fn initrd() -> TimelineStep {
        TimelineStep::Initrd {
            path: "i".to_owned(),
        }
    }

    fn file() -> TimelineStep {
        TimelineStep::File {
            path: "f".to_owned(),
        }
    }

    fn of(facts: &[(u64, TimelineStep)], step: &TimelineStep, now: u64) -> TraceId {
        let facts = facts.iter().map(|(at, step)| Fact {
            at: Timestamp(at * 1000),
            until: None,
            times: 1,
            node: None,
            step: step.clone(),
        });
        let timeline = Timeline {
            external_leases: Vec::new(),
            addresses6: Vec::new(),
            unconfirmed6: Vec::new(),
            left_bootenv: None,
            arch: None,
            machine: MACHINE,
            facts: facts.collect(),
            under_way: None,
        };
        let now = Timestamp(now * 1000);
        TraceId::of(CLUSTER, MACHINE, Some(&timeline), step, now)
    }

    /// Checks consecutive boots, each a list of (second, step).
    fn boots(each: &[&[(u64, TimelineStep)]]) {
        let mut before: Vec<(u64, TimelineStep)> = Vec::new();
        let mut names: Vec<TraceId> = Vec::new();
        for boot in each {
            let first = of(&before, &boot[0].1, boot[0].0);
            assert!(!names.contains(&first), "two boots have one name: {boot:?}");
            names.push(first);
            for known in 0..boot.len() {
                for (place, (at, step)) in boot.iter().enumerate().skip(known) {
                    // A node knows a prefix of this boot's facts. At the end of a boot, it knows at least one.
                    if known == 0 && place > 0 && part(step) != BootPart::Begin {
                        continue;
                    }
                    let facts = [&before[..], &boot[..known]].concat();
                    let name = of(&facts, step, *at);
                    assert_eq!(
                        name, first,
                        "{known} facts are known at {step:?} of {boot:?}"
                    );
                }
            }
            before.extend_from_slice(boot);
        }
    }

    #[test]
    fn a_boot_has_one_name_whatever_a_node_has_heard_of_it() {
        boots(&[
            &[
                (10, offered()),
                (11, bound()),
                (12, loader()),
                (13, offered()),
                (13, bound()),
                (14, script("debian")),
                (15, kernel()),
                (16, initrd()),
                (20, file()),
                // The installer takes its time.
                (2000, TimelineStep::Reported),
            ],
            &[
                (2010, offered()),
                (2011, bound()),
                (2012, loader()),
                (2014, script(LOCAL)),
            ],
            &[
                (2500, offered()),
                (2501, script("debian")),
                (2502, kernel()),
            ],
            // Its power was cut at once.
            &[
                (2510, offered()),
                (2511, loader()),
                (2512, file()),
                (2513, script("debian")),
            ],
        ]);
    }

    #[test]
    fn a_boot_that_came_to_nothing_ends_when_the_machine_is_quiet() {
        boots(&[
            &[
                (10, offered()),
                (12, loader()),
                (20, offered()),
                (22, loader()),
            ],
            &[
                (700, offered()),
                (702, loader()),
                (704, script("debian")),
                (705, kernel()),
            ],
        ]);
    }

    #[test]
    fn it_is_no_matter_who_wrote_first() {
        let told = [(15, kernel()), (20, TimelineStep::Reported), (16, initrd())];
        let in_order = [(15, kernel()), (16, initrd()), (20, TimelineStep::Reported)];
        let name = of(&in_order, &offered(), 60);
        assert_eq!(of(&told, &offered(), 60), name);
        assert_eq!(
            of(&told[..2], &offered(), 60),
            name,
            "the initrd is yet to be told of"
        );
    }

    #[test]
    fn what_people_and_the_cluster_do_is_no_part_of_a_boot() {
        let order = TimelineStep::Install {
            phase: InstallPhase::Armed,
            why: String::new(),
            lapse: None,
        };
        let facts = [(10, offered()), (12, script("debian")), (13, kernel())];
        let ordered = [&facts[..], &[(50, order)]].concat();
        assert_eq!(of(&facts, &offered(), 60), of(&ordered, &offered(), 60));
    }

    #[test]
    fn other_machines_and_clusters_have_other_names() {
        let name = |cluster, machine| TraceId::of(cluster, machine, None, &offered(), Timestamp(1));
        let own = name(CLUSTER, MACHINE);
        assert_ne!(own, name(MACHINE, MACHINE));
        assert_ne!(own, name(CLUSTER, CLUSTER));
        assert_eq!(own.to_string().len(), 32);
    }
}
