//! How much users and strangers can make the state keep.

use serde_json::{Map, Value, json};

use super::agents::runs;
use super::discovery::{found, inventory};
use super::jobs::{order, steer, tidy, workflow};
use super::{SceneLog, machine, with};
use crate::rules::cases::put;

/// Params that are small when they are stored and large in memory, and the largest outputs and plans.
pub fn large_jobs(log: &mut SceneLog) {
    let costly = json!({"params": {"x": vec![json!({"": 0}); 37_000]}});
    log.send([
        order("hello", &[1], costly.clone()),
        steer("cancel", &[]),
        tidy(),
        put("machine", with(machine(4), costly)),
        order("hello", &[1], json!({})),
    ]);
    let output = |number: u8| (format!("o{number}"), json!({"plain": "x".repeat(1000)}));
    let outputs: Map<String, Value> = (0..64).map(output).collect();
    let report = json!({"outputs": outputs, "message": "x".repeat(600)});
    log.send(runs(1, report));
    log.send([
        workflow("longest", json!(vec![json!({"task": "hello"}); 256])),
        workflow("more", json!([{"workflow": "longest"}, {"task": "hello"}])),
        order("more", &[1], json!({})),
        order("longest", &[1], json!({})),
        steer("cancel", &[]),
    ]);
}

/// The largest reports, and one machine more than a minute has room for.
pub fn many_strangers(log: &mut SceneLog) {
    let largest = |letter: &str| {
        let text = |number: u8| format!("{}{number:03}", letter.repeat(93));
        let part = |number: u8| json!({"model": text(number), "serial": text(number)});
        let parts: Vec<Value> = (0..128).map(part).collect();
        json!({"disks": parts, "modules": parts})
    };
    log.send([
        inventory(1, largest("a")),
        inventory(1, largest("b")),
        found(0x10, largest("c")),
    ]);
    for number in 0x11..=0x88 {
        log.after(0, found(number, json!({})));
    }
    log.after(60, found(0x88, json!({})));
}
