//! Muster against the profiles of vendors. Every action also checks that it has done no harm.

mod bios;
mod check;
mod doubts;
mod features;
mod media;
mod passwords;
mod raid;
mod site_quirks;
mod updates;

use std::time::Duration;

use muster_bmc::order::{BmcControl as _, OrderEnding};
use muster_bmc::{BmcSession, ImageSource};
use muster_model::{Cleanup, PowerOrder, PowerPhase};
use tokio::task::LocalSet;
use tokio::time::timeout;

use crate::Bench;
use crate::simulated::Simulated;
use crate::simulated::profiles::Profile;
use crate::simulated::server::Boot;

/// Runs a test with a new BMC of each profile, and names all that fail.
async fn on_each(profiles: &[Profile], test: impl AsyncFn(Bench, Profile) + Copy + 'static) {
    on_each_built(profiles, Profile::build, test).await;
}

/// The same, with each as it comes from the factory.
async fn on_each_delivered(
    profiles: &[Profile],
    test: impl AsyncFn(Bench, Profile) + Copy + 'static,
) {
    on_each_built(profiles, delivered, test).await;
}

fn delivered(profile: Profile) -> Simulated {
    profile.factory_new(&profile.delivery(1))
}

async fn on_each_built(
    profiles: &[Profile],
    build: fn(Profile) -> Simulated,
    test: impl AsyncFn(Bench, Profile) + Copy + 'static,
) {
    let tasks = LocalSet::new();
    let mut failed = Vec::new();
    for &profile in profiles {
        let task = tasks
            .spawn_local(async move { test(Bench::start(build(profile)).await, profile).await });
        if tasks.run_until(task).await.is_err() {
            failed.push(profile);
        }
    }
    assert!(failed.is_empty(), "it fails with {failed:?}");
}

#[track_caller]
fn is_done(ending: &OrderEnding) {
    assert_eq!(ending.phase, PowerPhase::Done, "{ending:?}");
}

#[track_caller]
fn has_failed(ending: &OrderEnding, words: &str) {
    assert_eq!(ending.phase, PowerPhase::Failed, "{ending:?}");
    assert!(ending.why.contains(words), "{ending:?}");
}

impl Bench {
    async fn open(&self) -> BmcSession {
        let mut session = self.session();
        session.status().await.unwrap();
        session
    }

    /// Stops the work as a cancel or the death of the leader does. Returns the order as the cluster has stored it.
    async fn interrupt(
        &self,
        order: &PowerOrder,
        source: &ImageSource,
        after: Duration,
    ) -> PowerOrder {
        let mut turns = self.turns(order.clone());
        let ending = timeout(after, self.work(&mut turns, source)).await;
        assert!(ending.is_err(), "it has ended too early: {ending:?}");
        turns.order
    }

    async fn clean_up(&self, cleanup: &Cleanup, source: &ImageSource) -> OrderEnding {
        let mut turns = self.turns(crate::order("on", serde_json::Value::Null));
        let mut session = self.session();
        let ending = Box::pin(session.clean_up(&mut turns, &self.power, cleanup, source)).await;
        self.bmc().assert_unharmed();
        ending.expect("the clean-up has lost its turn")
    }

    fn boots(&self) -> Vec<Boot> {
        self.bmc().server().boots.clone()
    }

    fn is_on(&self) -> bool {
        self.bmc().system()["PowerState"] == "On"
    }

    fn switch_off(&self) {
        self.bmc().system()["PowerState"] = "Off".into();
    }

    #[track_caller]
    fn is_untouched(&self) {
        assert_eq!(self.bmc().done, [""; 0]);
    }
}
