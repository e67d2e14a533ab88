//! Runs seeds, each in a process of its own, so that nothing that one leaves behind changes another.

use std::collections::BTreeMap;
use std::env;
use std::ops::Range;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use parking_lot::Mutex;

use crate::mutant::Mutant;
use crate::run::{SimulationReport, run};
use crate::{claims, faults, jobs, reservations};

/// Tells the child which seed to run, and with what broken.
const SEED: &str = "MUSTER_SIM_SEED";
const MUTANT: &str = "MUSTER_SIM_MUTANT";
/// How many seeds the long test runs, and which is the first.
const SEEDS: &str = "MUSTER_SIM_SEEDS";
const FIRST: &str = "MUSTER_SIM_FIRST";
/// Prints the trace as it comes.
const ECHO: &str = "MUSTER_SIM_ECHO";
/// Stands before the report in the child's output.
const REPORT: &str = "muster-sim-report ";

fn number(name: &str) -> Option<u64> {
    env::var(name).ok()?.parse().ok()
}

/// The mutant that the environment names.
fn named_mutant() -> Option<Mutant> {
    let name = env::var(MUTANT).ok()?;
    Some(Mutant::named(&name).unwrap_or_else(|| panic!("no mutant has the name {name}")))
}

/// Runs the seed that the environment names: the other tests and `make sim SEED=n` start it so. Without one it
/// starts itself with seed 0.
#[test]
fn one_seed_holds() {
    match number(SEED) {
        Some(seed) => run_here(seed),
        None => seeds_hold(0..1),
    }
}

fn run_here(seed: u64) {
    if env::var_os(ECHO).is_some() {
        // What the nodes and openraft log, with RUST_LOG, between the lines of the trace.
        tracing_subscriber::fmt()
            .with_env_filter(tracing_subscriber::EnvFilter::from_default_env())
            .without_time()
            .init();
    }
    let report = run(seed, named_mutant(), env::var_os(ECHO).is_some());
    println!(
        "\n{REPORT}{}",
        serde_json::to_string(&report).expect("a report")
    );
    assert_eq!(report.violation, None, "seed {seed}");
}

/// The report of a seed; what the child said when it made none.
fn report(seed: u64, mutant: Option<Mutant>) -> Result<SimulationReport, String> {
    let mut child = Command::new(env::current_exe().expect("this binary"));
    child
        .args([
            "--exact",
            "seeds::one_seed_holds",
            "--nocapture",
            "--test-threads=1",
        ])
        .env(SEED, seed.to_string())
        .env_remove(MUTANT)
        .env_remove(ECHO);
    if let Some(mutant) = mutant {
        child.env(MUTANT, format!("{mutant:?}"));
    }
    let output = child.output().expect("a process");
    let said = String::from_utf8_lossy(&output.stdout);
    let line = said.lines().find_map(|line| line.strip_prefix(REPORT));
    line.and_then(|line| serde_json::from_str(line).ok())
        .ok_or_else(|| format!("{said}{}", String::from_utf8_lossy(&output.stderr)))
}

/// Whether a seed has the workload in which a mutant can show.
fn can_catch(seed: u64, mutant: Mutant) -> bool {
    match mutant {
        Mutant::UnblockAlone => reservations::is_in(seed, Some(mutant)),
        Mutant::ForgetEarlierLives => faults::only_cuts_and_crashes(seed),
        _ if mutant.needs_jobs() => jobs::is_in(seed),
        _ if mutant.needs_claims() => claims::is_in(seed, Some(mutant)),
        _ => true,
    }
}

/// Runs seeds, as many at a time as there are processors, until `enough` says so.
fn many(
    seeds: Range<u64>,
    mutant: Option<Mutant>,
    enough: impl Fn(u64, &Result<SimulationReport, String>) -> bool + Sync,
) {
    let next = AtomicU64::new(seeds.start);
    let workers = std::thread::available_parallelism().map_or(2, usize::from);
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds.end {
                        return;
                    }
                    if mutant.is_some_and(|mutant| !can_catch(seed, mutant)) {
                        continue;
                    }
                    if enough(seed, &report(seed, mutant)) {
                        next.store(seeds.end, Ordering::Relaxed);
                    }
                }
            });
        }
    });
}

#[derive(Default)]
struct Sum {
    seeds: u64,
    acknowledged: u64,
    unknown: u64,
    faults: u64,
    counts: BTreeMap<String, u64>,
    virtual_ms: u64,
    failed: Vec<u64>,
}

fn seeds_hold(seeds: Range<u64>) {
    let start = Instant::now();
    let sum = Mutex::new(Sum::default());
    many(seeds, None, |seed, report| {
        let mut sum = sum.lock();
        sum.seeds += 1;
        match report {
            Ok(report) => {
                sum.acknowledged += report.acknowledged;
                sum.unknown += report.unknown;
                sum.faults += report.faults;
                for (what, count) in &report.counts {
                    *sum.counts.entry(what.clone()).or_default() += count;
                }
                sum.virtual_ms += report.virtual_ms;
                if let Some(violation) = &report.violation {
                    sum.failed.push(seed);
                    println!("seed {seed}: {violation}\n{}\n", report.last.join("\n"));
                }
            }
            Err(said) => {
                sum.failed.push(seed);
                println!("seed {seed} made no report:\n{said}");
            }
        }
        false
    });
    let mut sum = sum.into_inner();
    sum.failed.sort_unstable();
    println!(
        "{} seeds, {} failed {:?}: {} operations acknowledged and {} of unknown outcome, {} faults, \
         {} virtual seconds in {:.1} s; {:?}",
        sum.seeds,
        sum.failed.len(),
        sum.failed,
        sum.acknowledged,
        sum.unknown,
        sum.faults,
        sum.virtual_ms / 1000,
        start.elapsed().as_secs_f64(),
        sum.counts,
    );
    assert!(
        sum.failed.is_empty(),
        "replay one with `make sim SEED={}`",
        sum.failed[0]
    );
}

/// The last seed that the gate runs without a mutant.
const LAST_ORDINARY: u64 = 10;

#[test]
#[ignore = "slow"]
fn the_first_seeds_hold() {
    seeds_hold(1..LAST_ORDINARY + 1);
}

mod long {
    use super::{FIRST, SEEDS, catching, named_mutant, number};

    /// So many seeds have to hold for a release.
    const FOR_A_RELEASE: u64 = 100;

    /// With a mutant it searches for a seed that catches it: `MUSTER_SIM_MUTANT=SkipSync make sim`.
    #[test]
    #[ignore = "slow"]
    fn seeds_hold() {
        let first = number(FIRST).unwrap_or(1);
        let seeds = first..first + number(SEEDS).unwrap_or(FOR_A_RELEASE);
        match named_mutant() {
            Some(mutant) => assert!(
                catching(mutant, seeds).is_some(),
                "no seed catches {mutant:?}"
            ),
            None => super::seeds_hold(seeds),
        }
    }

    #[test]
    #[ignore = "slow"]
    fn further_seeds_hold() {
        super::seeds_hold(FOR_A_RELEASE + 1..301);
    }

    #[test]
    #[ignore = "slow"]
    fn further_seeds_run_the_same_twice() {
        (2..=4).for_each(super::runs_the_same_twice);
    }
}

#[test]
#[ignore = "slow"]
fn a_seed_runs_the_same_twice() {
    runs_the_same_twice(1);
}

fn runs_the_same_twice(seed: u64) {
    let traces = [(); 2].map(|()| report(seed, None).map(|report| report.trace));
    assert!(traces[0].is_ok(), "{traces:?}");
    assert_eq!(traces[0], traces[1], "seed {seed}");
}

/// Up to which seed one is searched that catches a mutant.
const SEARCH_MAX: u64 = 200;
/// A search up to this seed is quick enough to be made in every run.
const SEARCH_QUICK: u64 = 8;

/// One of these seeds that catches the mutant.
fn catching(mutant: Mutant, seeds: Range<u64>) -> Option<u64> {
    let caught = Mutex::new(None);
    many(seeds, Some(mutant), |seed, report| {
        // A run that made no report proves nothing.
        let violation = report.as_ref().ok().and_then(|it| it.violation.as_ref());
        if let Some(violation) = violation {
            println!("seed {seed} catches {mutant:?}: {violation}");
            caught.lock().get_or_insert(seed);
        }
        violation.is_some()
    });
    caught.into_inner()
}

/// A change of the code can change what a seed does. Then a long search fails the test, so that it is made only once.
fn is_caught(mutant: Mutant, kept: u64) {
    // A seed that fails by itself says nothing about the mutant.
    if kept > LAST_ORDINARY {
        seeds_hold(kept..kept + 1);
    }
    if catching(mutant, kept..kept + 1).is_none() {
        let found = catching(mutant, 1..SEARCH_MAX + 1);
        let found = found.unwrap_or_else(|| panic!("no seed catches {mutant:?}"));
        assert!(
            found <= SEARCH_QUICK,
            "seed {kept} no longer catches {mutant:?}, but seed {found} does: write it into {}",
            file!()
        );
    }
}

macro_rules! mutants {
    ($($name:ident: $mutant:ident by $seed:literal,)*) => {
        mod is_caught {
            use super::Mutant;

            $(
                #[test]
                #[ignore = "slow"]
                fn $name() {
                    super::is_caught(Mutant::$mutant, $seed);
                }
            )*

            // Every mutant has a test.
            const _: [Mutant; Mutant::ALL.len()] = [$(Mutant::$mutant),*];
        }
    };
}

mutants! {
    skip_sync: SkipSync by 1,
    sync_lies: SyncLies by 1,
    ignore_rollback: IgnoreRollback by 7,
    never_step_down: NeverStepDown by 1,
    healthy_while_live: HealthyWhileLive by 3,
    apply_before_commit: ApplyBeforeCommit by 1,
    forget_vote: ForgetVote by 1,
    vote_not_synced: VoteNotSynced by 1,
    ack_before_commit: AckBeforeCommit by 1,
    forget_quarantine: ForgetQuarantine by 1,
    forget_promises: ForgetPromises by 4,
    forget_earlier_lives: ForgetEarlierLives by 143,
    forget_margin: ForgetMargin by 3,
    read_without_index: ReadWithoutIndex by 1,
    read_before_applied: ReadBeforeApplied by 1,
    repeat_unknown: RepeatUnknown by 3,
    propose_twice: ProposeTwice by 1,
    trust_wall_clock: TrustWallClock by 7,
    send_without_quorum: SendWithoutQuorum by 3,
    send_after_permit: SendAfterPermit by 3,
    flash_again: FlashAgain by 3,
    script_before_commit: ScriptBeforeCommit by 12,
    script_from_old_state: ScriptFromOldState by 4,
    script_to_any_agent: ScriptToAnyAgent by 4,
    place_without_quorum: PlaceWithoutQuorum by 8,
    on_splits_place: OnSplitsPlace by 4,
    search_then_claim: SearchThenClaim by 2,
    drop_late_answers: DropLateAnswers by 3,
    remove_last_copy: RemoveLastCopy by 11,
    unblock_alone: UnblockAlone by 33,
}
