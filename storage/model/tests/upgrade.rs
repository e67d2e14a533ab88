//! From one schema to the next: not before every member supports it, and never back.

use muster_model::command::PutMode;
use muster_model::schema::{CURRENT, Corrupt, OLDEST};
use muster_model::{Command, Effect, NodeId, Rejection, Revision, State, Timestamp};
use muster_model::{Member, Object, Settings};

use crate::site::{ModelSite, entry, founding, member};

/// One that no binary of today knows.
const NEXT: u16 = CURRENT + 1;

const HOUR: u64 = 3_600_000;

/// Of one member, which supports schemas up to this. An hour passes from command to command.
fn founded(max_schema: u16) -> ModelSite {
    ModelSite::founded(member(1, max_schema), HOUR)
}

fn join(site: &mut ModelSite, last: u8, max_schema: u16) -> Result<NodeId, Rejection> {
    let member = Box::new(member(last, max_schema));
    match site.try_run(Command::AddMember {
        member,
        token: None,
    })? {
        Effect::Member(id) => Ok(id),
        other => unreachable!("{other:?}"),
    }
}

/// A node was started with a binary that supports schemas up to this.
fn restarted(
    site: &mut ModelSite,
    id: NodeId,
    last: u8,
    max_schema: u16,
) -> Result<Effect, Rejection> {
    let member = Member {
        id,
        ..member(last, max_schema)
    };
    site.try_run(Command::UpdateMember(Box::new(member)))
}

fn refused(result: Result<impl std::fmt::Debug, Rejection>) -> String {
    match result {
        Err(Rejection::Conflict(why)) => why,
        other => format!("{other:?} is no refusal"),
    }
}

#[test]
fn the_schema_is_raised_only_when_every_member_supports_it() {
    let mut site = founded(OLDEST);
    let second = join(&mut site, 2, OLDEST).expect("it joins");
    let raise = || Command::RaiseSchema { to: CURRENT };
    assert!(refused(site.try_run(raise())).contains("n1, n2"));
    restarted(&mut site, NodeId(1), 1, CURRENT).expect("it is upgraded");
    assert_eq!(site.state.raisable_since(), None);
    let why = refused(site.try_run(raise()));
    assert!(why.contains("n2") && !why.contains("n1"), "{why}");
    assert_eq!(site.state.schema(), OLDEST);

    // As long as it is not raised, any of them may be put back.
    restarted(&mut site, second, 2, CURRENT).expect("it is upgraded");
    assert!(site.state.raisable_since().is_some());
    restarted(&mut site, second, 2, OLDEST).expect("it is put back");
    assert_eq!(site.state.raisable_since(), None);
}

#[test]
fn the_cluster_goes_on_by_itself_when_the_settings_say_so() {
    let mut site = founded(OLDEST);
    restarted(&mut site, NodeId(1), 1, CURRENT).expect("it is upgraded");
    let since = Timestamp(1_000_000 + 2 * HOUR);
    assert_eq!(site.state.raisable_since(), Some(since));
    assert_eq!(
        site.state.raise_due(),
        Some(Timestamp(since.0 + 24 * HOUR)),
        "a day later"
    );
    // Another restart does not put it off.
    restarted(&mut site, NodeId(1), 1, CURRENT).expect("it is restarted");
    assert_eq!(site.state.raisable_since(), Some(since));
    let by_hand = Settings {
        finalize_after_secs: 0,
        ..Settings::default()
    };
    let put = Command::Put {
        object: Object::Settings(Box::new(by_hand)),
        mode: PutMode::Replace,
    };
    site.try_run(put).expect("it is set");
    assert_eq!(site.state.raise_due(), None);
}

#[test]
fn a_binary_that_does_not_know_the_schema_stops_where_it_is_raised() {
    let mut site = founded(OLDEST);
    restarted(&mut site, NodeId(1), 1, NEXT).expect("its record says so");
    site.state.take_rows().expect("rows until here");
    let raised = site.try_run(Command::RaiseSchema { to: NEXT });
    assert_eq!(raised, Ok(Effect::Done));
    let stopped = site.state.take_rows();
    assert!(
        matches!(stopped, Err(Corrupt::Newer { found, .. }) if found == NEXT),
        "{stopped:?}"
    );
}

#[test]
fn a_binary_that_is_too_old_or_too_new_is_no_member() {
    // All of its members support it from the start.
    let mut site = founded(CURRENT);
    assert_eq!(site.state.schema(), CURRENT);
    let old = refused(join(&mut site, 2, OLDEST));
    assert!(old.contains("install a newer version"), "{old}");
    let new = Box::new(Member {
        min_schema: NEXT,
        ..member(3, NEXT)
    });
    let new = refused(site.try_run(Command::AddMember {
        member: new,
        token: None,
    }));
    assert!(new.contains("in between"), "{new}");
    let back = refused(restarted(&mut site, NodeId(1), 1, OLDEST));
    assert!(back.contains("this cluster has schema"), "{back}");
}

#[test]
fn state_of_a_newer_schema_is_not_loaded() {
    let mut site = founded(CURRENT);
    let rows = site.state.take_rows().expect("its rows");
    let rows = rows.into_iter().filter_map(|row| {
        let mut value = row.value?;
        if row.key == [0] {
            let stamp = value.get_mut(..2).expect("a schema of two octets");
            stamp.copy_from_slice(&NEXT.to_be_bytes());
        }
        Some((row.key, value))
    });
    let loaded = State::load(rows);
    assert!(
        matches!(loaded, Err(Corrupt::Newer { found, .. }) if found == NEXT),
        "{:?}",
        loaded.err()
    );
}

#[test]
fn a_cluster_of_a_schema_that_no_longer_runs_is_not_founded() {
    let mut state = State::default();
    let first = entry(Timestamp(HOUR), founding(member(1, OLDEST - 1)));
    state.apply(Revision::new(1, 0), &first);
    assert!(state.cluster().is_none());
    let stopped = state.take_rows();
    assert!(matches!(stopped, Err(Corrupt::Older { .. })), "{stopped:?}");
}
