//! A hall is switched on, while a third of its BMCs are slow or dead. `docs/development/benchmarks.md` has the method.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use muster_chaos::lab::bmcs::Health;
use muster_chaos::lab::wait_until;
use muster_model::Revision;
use serde_json::Value;

use super::{has_done, machines, with_bmcs};
use crate::BOOT;

/// The time between two looks at the nodes. Each look costs them time, too.
const LOOK: Duration = Duration::from_secs(2);

cases! {
    sixty_bmcs_get_one_order_each: hall(60, 20, false);
}

mod long {
    cases! {
        two_thousand_bmcs_get_one_order_each: super::hall(2000, 200, true);
    }
}

fn health(number: usize) -> Health {
    match number % 6 {
        0 => Health::Dead,
        1 => Health::Slow(Duration::from_secs(2)),
        _ => Health::Well,
    }
}

fn hall(count: usize, at_once: usize, watches_polls: bool) -> Result<()> {
    with_bmcs(3, count, |cluster, bmcs| {
        (0..count).for_each(|number| bmcs.get(number).health = health(number));
        let nodes = || cluster.nodes().iter();
        let metric = |name| nodes().map(|it| it.metric(name)).sum::<Result<f64>>();
        let processor_time = || {
            nodes()
                .map(|it| it.processor_time())
                .sum::<Result<Duration>>()
        };
        let revision = || anyhow::Ok(Revision(cluster.node(0).status()?.revision).log_index());
        let measure = |what: &str, work: &dyn Fn() -> Result<()>| {
            let (began, time, before) = (Instant::now(), processor_time()?, revision()?);
            work()?;
            let (used, entries) = (processor_time()? - time, revision()? - before);
            println!(
                "{what}: {:.1?}, {used:.1?} of processor time on all nodes, {entries} entries in the log",
                began.elapsed()
            );
            anyhow::Ok(entries)
        };
        let all = || machines(cluster, "power status --cached")?.json::<Vec<Value>>();
        cluster.apply(&bmcs.machines())?;
        measure("the first poll of all", &|| {
            wait_until("each controller to be polled", BOOT, || {
                std::thread::sleep(LOOK);
                let polled = metric("muster_bmc_polls_total")? >= count as f64;
                Ok((polled
                    && all()?
                        .iter()
                        .all(|it| it["state"].is_string() || it["problem"].is_string()))
                .then_some(()))
            })
        })?;
        measure("switching all on", &|| {
            let ordered = machines(
                cluster,
                &format!("power on -l rack=power --at-once {at_once} --yes"),
            )?;
            ensure!(ordered.code != 0, "the dead ones are not reported");
            Ok(())
        })?;
        let powers = all()?;
        ensure!(powers.len() == count, "{} machines", powers.len());
        for power in powers {
            let number = power["machine"]
                .as_str()
                .and_then(|it| it[1..].parse().ok())
                .context("no name")?;
            let (phase, done) = match health(number) {
                Health::Dead => ("failed", &[][..]),
                _ => ("done", &["on"][..]),
            };
            ensure!(power["order"]["phase"] == phase, "{power}");
            has_done(bmcs, number, done)?;
        }
        if watches_polls {
            let answered = || metric("muster_bmc_polls_total{outcome=\"answered\"");
            let wanted = answered()? + (count * 5 / 6) as f64;
            let entries = measure("a round of polls", &|| {
                wait_until("a round of polls", BOOT, || {
                    std::thread::sleep(LOOK);
                    Ok((answered()? >= wanted).then_some(()))
                })
            })?;
            ensure!(
                entries < 20,
                "polls without news have written {entries} entries"
            );
        }
        Ok(())
    })
}
