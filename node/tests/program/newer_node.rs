//! The command line works with a node whose objects have fields that it does not know.

use std::fs;
use std::io::Write as _;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};

use serde_json::Value;

use crate::process::{Operator, said, serve, started};
use crate::stand_in::request;

/// Adds a field to all that looks like an object, a part of a content pack, or a step.
fn add_fields(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(add_fields),
        Value::Object(fields) => {
            fields.values_mut().for_each(add_fields);
            if ["name", "task"]
                .iter()
                .any(|name| fields.get(*name).is_some_and(Value::is_string))
            {
                fields.insert("future".to_owned(), 1.into());
            }
        }
        _ => {}
    }
}

/// Passes requests on to a node, as if it knew the field `future`. Returns the bodies of the PUTs.
fn stand_in(node: &Path, dir: &Path) -> Receiver<String> {
    fs::create_dir(dir).unwrap();
    let listener = UnixListener::bind(dir.join("muster.sock")).unwrap();
    let (socket, (sender, puts)) = (node.join("muster.sock"), channel());
    std::thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            let (head, body) = request(&client);
            let Some(first) = head.first() else { continue };
            let body = String::from_utf8(body).unwrap();
            if first.starts_with("PUT") {
                sender.send(body.clone()).unwrap();
            }
            let (head, field) = (
                head.join("\r\n").replacen("HTTP/1.1", "HTTP/1.0", 1),
                "\"future\":1,",
            );
            let body = body.replace(field, &" ".repeat(field.len()));
            let mut node = UnixStream::connect(&socket).unwrap();
            write!(node, "{head}\r\n\r\n{body}").unwrap();
            let answer = std::io::read_to_string(node).unwrap();
            let (head, body) = answer.split_once("\r\n\r\n").unwrap();
            let mut body: Value = serde_json::from_str(body).unwrap_or_default();
            add_fields(&mut body);
            write!(
                client,
                "{}\r\n\r\n{body}",
                head.replace("content-length", "x-length")
            )
            .unwrap();
        }
    });
    puts
}

#[test]
fn unknown_fields_are_tolerated_in_answers_and_kept_but_refused_in_files() {
    let dir = tempfile::tempdir().unwrap();
    let [real, newer, copy] = ["real", "newer", "copy"].map(|name| dir.path().join(name));
    let _node = started(serve(&real).arg("--found"), &real);
    Operator::of(&real).done(&["content", "install", "debian-12", "kubernetes"]);
    Operator::of(&real).apply(
        "kind: subnet\nname: lab\ncidr: 10.77.0.0/24\npools: [10.77.0.9]\ndescription: before\n",
    );
    let puts = stand_in(&real, &newer);
    let operator = Operator::of(&newer);

    for command in [
        &["content", "list"][..],
        &["content", "show", "kubernetes"],
        &["media", "list"],
    ] {
        operator.done(command);
    }
    assert!(said(&operator.run(&["status"])).contains("10.77.0.0/24"));
    let exported: Vec<Value> = serde_json::from_slice(&operator.run(&["export"]).stdout).unwrap();
    let subnet = exported
        .iter()
        .find(|object| object["kind"] == "subnet")
        .unwrap();
    assert_eq!(subnet["future"], 1);

    let mut edit = operator.command(&["subnets", "edit", "lab"]);
    let edited = edit
        .env("VISUAL", "sed -i s/before/after/")
        .output()
        .unwrap();
    assert!(edited.status.success(), "{}", said(&edited));
    let sent = puts.try_iter().last().unwrap();
    assert!(sent.contains("after") && sent.contains("future"), "{sent}");

    let refused = operator.run(&["content", "copy", "debian-12", copy.to_str().unwrap()]);
    assert!(
        said(&refused).contains("does not know") && !copy.exists(),
        "{}",
        said(&refused)
    );
    let file = dir.path().join("typo.yaml");
    fs::write(&file, "kind: profile\nname: web\nparms: {}\n").unwrap();
    assert!(
        said(&operator.run(&["apply", "-f", file.to_str().unwrap()]))
            .contains("unknown field `parms`")
    );
}
