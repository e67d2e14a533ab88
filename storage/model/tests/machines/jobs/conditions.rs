//! `when`, the selectors of `on`, and the params of a step.

use muster_model::command::Steering::Cancel;
use muster_model::{RunPhase, StepOutcome, schema};
use serde_json::{Value, json};

use super::claims::{claim, lab, release};
use super::{World, site};
use crate::machines::{has, put};

fn workflow(step: Value) -> muster_model::Command {
    put("workflow", json!({"name": "w", "steps": [step]}))
}

/// A site whose task `once` names the outputs of these tests.
fn site_with_outputs(machines: u16) -> World {
    let mut world = site(machines);
    let script = "report member free-gb names none due";
    world.put("task", json!({"name": "once", "script": script}));
    world
}

/// What becomes of a step with this condition, on a machine with some params and outputs.
fn phase_with(when: &str) -> RunPhase {
    let mut world = site_with_outputs(1);
    world.label("m1", "rack", "r1");
    world.workflow(
        "w",
        json!([{"task": "once"}, {"task": "once", "when": when}]),
    );
    let params = json!({"version": "1.30", "count": 3, "dry": false, "racks": ["r1", "r2"]});
    world.run(world.order_with("w", |it| {
        it.params = serde_json::from_value(params).unwrap()
    }));
    world.leave_outputs(
        "m1",
        &[("member", "no\n"), ("free-gb", "20"), ("names", "m1 m2")],
    );
    world.run_of("m1").phase
}

#[test]
fn a_condition_asks_for_params_outputs_and_labels() {
    for (when, holds) in [
        ("outputs.member == 'no'", true),
        ("outputs.member", false),
        ("not outputs.member and not params.dry", true),
        ("params.version == 1.30", true),
        ("params.version == '1.3'", false),
        ("outputs[\"free-gb\"] >= 9 and params.count < 4", true),
        ("outputs.free-gb > 20", false),
        ("machine.labels.rack in params.racks", true),
        ("machine.name not in ['m1', 'm7']", false),
        ("machine.name in outputs.names", true),
        ("'1 m' in outputs.names", true),
        ("'m3' in outputs.names", false),
        ("'r' in params.racks", false),
        (
            "outputs.none is defined or (params.none is not defined and machine.has_agent)",
            true,
        ),
        ("outputs.none == params.none", false),
        ("outputs.none != 'x'", true),
        ("params.dry == False or job.failed", true),
    ] {
        let expected = if holds {
            RunPhase::Ready
        } else {
            RunPhase::Done
        };
        assert_eq!(phase_with(when), expected, "{when}");
    }
    assert_eq!(phase_with("outputs.member > 3"), RunPhase::Failed);
}

#[test]
fn what_is_not_understood_is_refused_when_it_is_written() {
    let mut world = site(1);
    world.put("param", json!({"name": "key", "secure": true}));
    for (field, value, words) in [
        (
            "when",
            json!("member == 'no'"),
            "`member` is not known; write params.NAME",
        ),
        ("when", json!("{{ params.a }}"), "leave out `{{`"),
        ("when", json!("params.a = 1"), "compare with `==`"),
        ("when", json!("params.a | bool"), "filters cannot be used"),
        ("when", json!("(params.a"), "`)` is missing at the end"),
        ("when", json!("(".repeat(500)), "nested at most"),
        ("on", json!("a=1 and b=2"), "is not understood"),
        (
            "when",
            json!("params.v >= 1.30"),
            "`1.30` is no whole number",
        ),
        ("when", json!("'a' < params.v"), "`a` is no whole number"),
        (
            "on",
            json!("a={{ b }}"),
            "write params.NAME, machine.name or",
        ),
        ("on", json!("a=1,"), "is not understood"),
        ("on", json!("a={{ outputs.b }}"), "not known at the order"),
        (
            "delegate_to",
            json!({"on": "a=1", "when": "x"}),
            "`x` is not known",
        ),
        ("params", json!({"key": "x"}), "is secure"),
    ] {
        world.refuses(workflow(json!({"task": "once", field: value})), words);
    }
    world.refuses(
        workflow(json!({"reboot": true, "delegate_to": "m1"})),
        "only for tasks",
    );
}

#[test]
fn a_condition_on_a_workflow_is_decided_once_and_a_false_one_is_recorded() {
    let mut world = site_with_outputs(2);
    let steps = json!([{"task": "once"}, {"workflow": "twice", "when": "outputs.due"}]);
    world.workflow("w", steps);
    world.order("w");
    world.leave_outputs("m1", &[("due", "yes")]);
    world.leave_outputs("m1", &[("due", "no")]);
    world.leave_outputs("m2", &[]);
    world.shows("running: ready done");
    let skipped = world.run_of("m2").results.last().unwrap();
    assert_eq!(skipped.outcome, StepOutcome::Skipped);
    assert_eq!(skipped.message, "its condition is false: outputs.due");
}

#[test]
fn one_is_chosen_among_the_machines_that_meet_the_condition() {
    let mut world = site_with_outputs(3);
    let steps = json!([{"task": "once"}, {"task": "often", "one": true, "when": "outputs.member"}]);
    world.workflow("w", steps);
    world.order("w");
    for (machine, member) in [("m1", "no"), ("m2", "yes"), ("m3", "yes")] {
        world.leave_outputs(machine, &[("member", member)]);
    }
    assert_eq!(world.play("m3 m2 m1"), "often:m2");
    world.order("w");
    assert_eq!(world.play("m1 m2 m3"), "once:m1 once:m2 once:m3");
    world.shows("done: done done done");
}

#[test]
fn a_condition_may_ask_only_for_an_output_that_a_script_names() {
    for (output, is_named) in [
        ("included", true),
        ("kept", true),
        ("optional", true),
        ("inclued", false),
        ("include-d", false),
        ("option", false),
    ] {
        let mut world = site(1);
        let template = json!({"name": "look.sh", "contents": "output included yes"});
        world.put("template", template);
        let script = "{% include \"look.sh\" %}";
        world.put(
            "task",
            json!({"name": "look", "script": script, "keeps": ["kept"]}),
        );
        world.put(
            "task",
            json!({"name": "hook", "script": "touch outputs/optional"}),
        );
        let when = format!("outputs.{output}");
        world.workflow(
            "w",
            json!([{"task": "look"}, {"task": "once", "when": when}]),
        );
        let order = world.order_with("w", |_| {});
        match is_named {
            true => world.run(order),
            false => world.refuses(order, &format!("asks for output `{output}`")),
        }
    }
}

#[test]
fn a_release_with_a_misspelt_output_fails_before_it_skips_a_step() {
    let mut world = lab(1);
    world.run(claim("a", 1));
    world.put(
        "task",
        json!({"name": "look", "script": "touch outputs/dirty"}),
    );
    world.workflow(
        "w",
        json!([{"task": "look"}, {"task": "once", "when": "outputs.dritty"}]),
    );
    world.put(
        "pool",
        json!({"name": "lab", "release_workflow": "w", "allow_unerased_disks": true}),
    );
    world.run(release("a"));
    assert_eq!(world.pool_phases(), "release_failed");
    let pooled = world.state.pooled(world.uuid("m1")).unwrap();
    has(&pooled.why, "asks for output `dritty`");
    assert!(world.state.open_run(world.uuid("m1")).is_none());
}

#[test]
fn a_step_whose_condition_stays_false_blocks_no_order() {
    let mut world = site(1);
    world.workflow("w", json!([{"task": "erase", "when": "params.wipe"}]));
    world.order("w");
    world.shows("done: done");
    let wiping = world.order_with("w", |it| it.params = [("wipe".into(), true.into())].into());
    world.refuses(wiping, "runs only in memory");
}

/// The machines that do a step with this `on`.
fn chosen(world: &mut World, on: Value) -> String {
    world.run(workflow(
        json!({"task": "once", "on": on, "params": {"mine": "r2"}}),
    ));
    world.run(world.order_with("w", |it| {
        it.params = [("racks".into(), json!(["r1", "r3"]))].into()
    }));
    let names = Vec::from_iter(
        world
            .state
            .runs_in(world.job(), RunPhase::Ready)
            .map(|it| it.name.clone()),
    );
    world.steer(Cancel, &[]);
    names.join(" ")
}

#[test]
fn on_takes_selectors_with_not_and_with_params() {
    let mut world = site(3);
    world.label("m1", "rack", "r1");
    world.label("m2", "rack", "r2");
    for (on, machines) in [
        (json!("rack"), "m1 m2"),
        (json!("!rack"), "m3"),
        (json!("rack!=r1"), "m2 m3"),
        (json!("rack, rack notin (r1, r3)"), "m2"),
        (json!("rack in ($racks)"), "m1"),
        (json!("rack={{ params['mine'] }}"), "m2"),
        (json!({"rack": "$mine"}), "m2"),
    ] {
        assert_eq!(chosen(&mut world, on.clone()), machines, "{on}");
    }
    world.run(workflow(json!({"task": "once", "on": "rack=$other"})));
    world.refuses(world.order_with("w", |_| {}), "param `other` has no value");
}

#[test]
fn the_params_of_a_step_count_for_the_steps_inside_it() {
    let mut world = site(1);
    world.workflow("inner", json!([{"task": "$what"}]));
    let params = json!({"what": "needy", "layout": "a"});
    world.run(workflow(json!({"workflow": "inner", "params": params})));
    world.order("w");
    assert_eq!(world.play("m1"), "needy:m1");
}

/// The smallest schema is part of the bytes of a row, and so of the digest.
#[test]
fn each_form_of_a_field_is_written_as_the_schema_that_brought_it() {
    for (field, value, needed) in [
        ("on", json!({"a": "b"}), 5),
        ("on", json!("a=b"), 6),
        ("at_once", json!(3), 5),
        ("at_once", json!("all"), 6),
    ] {
        assert_eq!(
            schema::needs(&workflow(json!({"task": "t", field: value}))),
            needed
        );
    }
}
