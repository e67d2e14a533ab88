//! What is known of BMCs: their state, their identity and their password.

use muster_model::PowerState::{Off, On};
use muster_model::command::PowerCommand;
use muster_model::{
    BmcCause, BmcIdentity, BmcProblem, Power, PowerAction, PowerPhase, PowerState, PowerStep,
    Reading,
};
use serde_json::{Value, json};

use super::power::{identity, order, take, world};
use super::{World, bmc, mac, put};

impl World {
    /// The BMC of `m1` says this now.
    fn reading(&self, state: PowerState, serial: &str) -> Reading {
        Reading {
            login: None,
            machine: self.uuid("m1"),
            address: "10.0.1.1".into(),
            state: Some((state, self.now)),
            identity: identity(serial),
            problem: None,
        }
    }

    /// Stores a reading if it is news, and says whether it was.
    fn poll(&mut self, reading: Reading) -> bool {
        let is_news = self.state.is_news(&reading);
        if is_news {
            self.run(PowerCommand::Saw(vec![reading]));
        }
        is_news
    }

    fn known(&self) -> &Power {
        self.state.power(self.uuid("m1")).unwrap()
    }
}

fn m1_with(bmc: Value) -> Value {
    json!({"name": "m1", "macs": [mac(1)], "bmc": bmc})
}

#[test]
fn only_polls_with_news_are_written() {
    let (mut world, _) = world();
    let silent = |world: &World, detail: &str| Reading {
        state: None,
        identity: BmcIdentity::default(),
        problem: Some(BmcProblem {
            cause: BmcCause::Unreachable,
            detail: detail.into(),
        }),
        ..world.reading(On, "")
    };
    let old = world.reading(On, "S1");
    for (state, is_news) in [(On, true), (On, false), (Off, true), (Off, false)] {
        world.pass(60);
        assert_eq!(world.poll(world.reading(state, "S1")), is_news, "{state}");
    }
    assert!(!world.poll(old));
    assert!(world.poll(silent(&world, "no answer")));
    assert!(!world.poll(silent(&world, "no route")));
    assert_eq!(world.known().state, Some(Off), "the last known state stays");
    assert!(world.poll(world.reading(Off, "S1")));
    assert_eq!(world.known().problem, None);
}

#[test]
fn a_bmc_with_another_identity_is_neither_believed_nor_switched() {
    let (mut world, m1) = world();
    world.poll(world.reading(On, "S0"));
    world.poll(world.reading(Off, "S1"));
    assert_eq!(world.known().state, Some(On));
    assert_eq!(
        world.known().problem.as_ref().unwrap().cause,
        BmcCause::Identity
    );
    world.run(order(m1, PowerAction::Off));
    world.refuses(
        take(world.node(1, m1), PowerStep::Off),
        "says serial S1, and not serial S0",
    );

    world.run(PowerCommand::Forget { machine: m1 });
    assert_eq!(world.last_order(m1).phase, PowerPhase::Cancelled);
    world.run(order(m1, PowerAction::Off));
    world.take(world.node(1, m1), PowerStep::Off);
    assert_eq!(world.known().identity, identity("S1"));
}

const GUID: &str = "4c4c4544-0058-4b10-8032-b7c04f513533";
const SWAPPED: &str = "44454c4c-5800-104b-8032-b7c04f513533";
const OTHER_GUID: &str = "4c4c4544-0058-4b10-8032-b7c04f513534";
const PLACEHOLDER: &str = "01234567890123456789AB";

#[test]
fn a_bmc_with_the_serial_of_a_chassis_or_a_placeholder_gets_orders() {
    for (serial, others_guid, is_switched) in [
        (PLACEHOLDER, None, true),
        ("CHASSIS7", Some(OTHER_GUID), true),
        ("CHASSIS7", Some(SWAPPED), false),
        ("CHASSIS7", None, false),
    ] {
        let (mut world, m1) = world();
        world.put(
            "machine",
            json!({"name": "m2", "macs": [mac(2)], "labels": {"serial": serial},
            "bmc": bmc("10.0.1.2")}),
        );
        let mut own = world.reading(On, serial);
        own.identity.guid = Some(GUID.to_owned());
        let mut other = world.reading(On, serial);
        other.machine = world.uuid("m2");
        other.address = "10.0.1.2".to_owned();
        other.identity.guid = others_guid.map(str::to_owned);
        world.poll(own);
        world.poll(other);
        let ordered = world.try_run(order(m1, PowerAction::Off));
        assert_eq!(ordered.is_ok(), is_switched, "{serial} {others_guid:?}");
    }
}

#[test]
fn an_identity_is_the_same_if_something_agrees_and_nothing_differs() {
    let of = |(guid, serial): (&str, &str)| {
        let [guid, serial] = [guid, serial].map(|it| (!it.is_empty()).then(|| it.to_owned()));
        BmcIdentity { guid, serial }
    };
    for (known, found, is_same) in [
        (("", ""), ("g", "s1"), true),
        (("g", "s1"), ("g", "s1"), true),
        (("g", "s1"), ("", "s1"), true),
        (("g", "s1"), ("g", "s2"), false),
        (("g", "s1"), ("h", "s1"), false),
        (("g", ""), ("", "s1"), false),
        (("g", "s1"), ("", ""), false),
        ((GUID, "s1"), (SWAPPED, "s1"), true),
        ((GUID, "s1"), (SWAPPED, "s2"), false),
        ((GUID, PLACEHOLDER), (GUID, "s1"), true),
        ((GUID, PLACEHOLDER), (OTHER_GUID, PLACEHOLDER), false),
        (("", PLACEHOLDER), ("", ""), true),
    ] {
        let power = Power {
            identity: of(known),
            ..Power::default()
        };
        assert_eq!(
            power.check_identity(&of(found)).is_ok(),
            is_same,
            "{known:?} {found:?}"
        );
    }
}

#[test]
fn a_new_address_ends_the_order_and_all_that_was_known() {
    let (mut world, m1) = world();
    world.poll(world.reading(On, "S1"));
    world.run(order(m1, PowerAction::Off));
    world.put("machine", m1_with(bmc("10.0.1.2")));
    assert_eq!(world.last_order(m1).phase, PowerPhase::Cancelled);
    assert!(
        !world.poll(world.reading(On, "S1")),
        "it is from the old address"
    );
    assert_eq!(world.known().state, None);
    assert_eq!(world.known().identity, BmcIdentity::default());
}

#[test]
fn a_new_address_is_stored_only_with_an_encrypted_password() {
    let (mut world, _) = world();
    for bmc in [
        json!({"address": "10.0.1.2", "user": "root"}),
        json!({"address": "10.0.1.2", "user": "root", "password": "sesame"}),
    ] {
        world.refuses(put("machine", m1_with(bmc)), "bmc.password");
    }
    for address in ["http://10.0.1.2", "https://root:sesame@10.0.1.2", "10.1.2"] {
        let refusal = world
            .try_run(put("machine", m1_with(bmc(address))))
            .unwrap_err()
            .to_string();
        assert!(
            refusal.contains("bmc.address") && !refusal.contains("sesame"),
            "{refusal}"
        );
    }
}
