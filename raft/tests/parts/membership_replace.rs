//! Tests of `membership/replace.rs`.

use muster_raft::test_support::internals::membership_replace::{
    Health, ReplacementStep, Seen, next_step,
};

fn seen(id: u64) -> Seen {
    Seen {
        name: format!("n{id}"),
        id,
        member: true,
        present: true,
        votes: true,
        health: Health::Live,
    }
}

#[test]
fn the_new_node_votes_before_the_dead_one_goes() {
    let new = seen(900);
    let dead = Seen {
        health: Health::Silent,
        ..seen(3)
    };
    let learner = Seen {
        votes: false,
        ..new.clone()
    };
    let struck = Seen {
        member: false,
        ..dead.clone()
    };
    let gone = Seen {
        present: false,
        votes: false,
        ..struck.clone()
    };
    let unheard = |seen: &Seen| Seen {
        health: Health::Unheard,
        ..seen.clone()
    };
    for (dead, new, expected) in [
        (&dead, &learner, ReplacementStep::Wait),
        (&dead, &unheard(&learner), ReplacementStep::Wait),
        (&dead, &unheard(&new), ReplacementStep::Wait),
        // Dead for longer than the leader runs.
        (&unheard(&dead), &new, ReplacementStep::Remove),
        (&dead, &new, ReplacementStep::Remove),
        // The leader died after it had removed the dead node from the state.
        (&struck, &new, ReplacementStep::Wait),
        (&gone, &learner, ReplacementStep::Wait),
        (&gone, &new, ReplacementStep::Done),
    ] {
        assert_eq!(next_step(dead, new), expected, "{dead:?} by {new:?}");
    }
}

#[test]
fn what_would_harm_is_refused_with_what_to_do_instead() {
    let dead = Seen {
        health: Health::Silent,
        ..seen(3)
    };
    let new = seen(900);
    let with = |change: fn(&mut Seen)| {
        let mut new = new.clone();
        change(&mut new);
        new
    };
    for (dead, new, words) in [
        (&seen(3), &new, "muster cluster drain n3"),
        (&dead, &dead, "itself"),
        (
            &dead,
            &with(|new| new.health = Health::Silent),
            "is not live",
        ),
        (&dead, &with(|new| new.member = false), "join-token"),
        (&dead, &seen(1), "muster cluster remove n3"),
    ] {
        let step = next_step(dead, new);
        assert!(
            matches!(&step, ReplacementStep::Refuse(why) if why.contains(words)),
            "{step:?} without {words}"
        );
    }
}
