//! The examples in the help of the commands.

use muster_types::resource::Resource;

/// Paragraphs of comments and command lines. Each belongs to the command of its last line. One with `KINDS` serves
/// all kinds that have no example of their own for this verb.
pub const ALL: &str = include_str!("examples.txt");

/// `muster machines` has too many commands to show the examples of all.
const OF_MACHINES: &str = "\
muster machines list
muster machines describe web1
muster machines install web1 --mac 52:54:00:00:00:51 --bootenv image --wait
muster machines install -l rack=r1 --bootenv image --power --wait
muster machines power cycle web1 web2";

/// The examples of a command such as `machines install`, as lines for a shell.
pub fn of(path: &str) -> String {
    if path == "machines" {
        return OF_MACHINES.to_owned();
    }
    let own = written_for(path);
    let resource = |plural| Resource::all().find(|it| it.plural() == plural);
    match path.split_once(' ') {
        Some((plural, verb)) if own.is_empty() => resource(plural).map_or(own, |resource| {
            written_for(&format!("KINDS {verb}"))
                .replace("KINDS", plural)
                .replace("KEY", &resource.key_field().to_uppercase())
        }),
        _ => own,
    }
}

fn written_for(path: &str) -> String {
    let start = format!("muster {path} ");
    let is_for = |line: &str| format!("{line} ").starts_with(&start);
    let paragraphs = ALL.split("\n\n").map(str::trim);
    let own = paragraphs.filter(|it| it.lines().last().is_some_and(is_for));
    own.collect::<Vec<_>>().join("\n")
}
