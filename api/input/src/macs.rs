//! Finds MACs that have lost their last digit. `Mac` itself reads them, and must go on doing so: rules of the cluster
//! depend on what it accepts.

use muster_model::Mac;
use muster_types::Problem;
use serde_json::{Map, Value};

/// What to say about such a MAC, after its text.
pub const CUT_OFF: &str = "is cut off: its last byte has only one digit";

/// Whether the last byte has one digit although another byte keeps its leading zero, as in `52:54:00:bb:00:0`. A tool that
/// drops leading zeros drops all of them, as in `52:54:0:bb:0:0`.
pub fn is_cut_off(text: &str) -> bool {
    let bytes = text.trim().rsplit(|c: char| !c.is_ascii_hexdigit());
    let mut bytes = bytes.take(6);
    text.parse::<Mac>().is_ok()
        && bytes.next().is_some_and(|last| last.len() == 1)
        && bytes.any(|byte| byte.len() == 2 && byte.starts_with('0'))
}

/// Reads a MAC that somebody has typed as an argument.
///
/// # Errors
/// When the text is no MAC, or is cut off.
pub fn typed(text: &str) -> Result<Mac, String> {
    if is_cut_off(text) {
        return Err(format!("the MAC {CUT_OFF}; copy it again"));
    }
    text.parse::<Mac>().map_err(|error| error.to_string())
}

/// A problem for each such MAC in the fields of an object.
pub(crate) fn cut_off_in(fields: &Map<String, Value>) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut check = |path: &str, value: &Value| {
        if value.as_str().is_some_and(is_cut_off) {
            let why = format!("{CUT_OFF}; copy the MAC again");
            problems.push(Problem::invalid(path, why));
        }
    };
    for name in ["mac", "macs", "other_macs"] {
        match fields.get(name) {
            Some(Value::Array(macs)) => {
                for (at, mac) in macs.iter().enumerate() {
                    check(&format!("{name}[{at}]"), mac);
                }
            }
            Some(mac) => check(name, mac),
            None => {}
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use muster_model::ObjectKind;
    use serde_json::{Value, json};

    use super::typed;
    use crate::Draft;

    fn refused_field(kind: ObjectKind, object: Value) -> Option<String> {
        let problems = Draft::new(Some(kind), object).unwrap().parse_all().err()?;
        problems[0].field().map(str::to_owned)
    }

    #[test]
    fn an_object_or_an_argument_with_a_cut_off_mac_is_refused() {
        let (cut, short) = ("52:54:00:bb:00:0", "52:54:0:bb:0:1");
        let machine =
            |macs: Value| refused_field(ObjectKind::Machine, json!({"name": "m1", "macs": macs}));
        assert_eq!(machine(json!([short, cut])).as_deref(), Some("macs[1]"));
        assert_eq!(machine(json!([short])), None);
        let reservation = json!({"address": "10.0.0.5", "mac": cut});
        let field = refused_field(ObjectKind::Reservation, reservation);
        assert_eq!(field.as_deref(), Some("mac"));
        assert!(typed(cut).unwrap_err().contains("is cut off"));
        assert!(typed(short).is_ok());
    }
}
