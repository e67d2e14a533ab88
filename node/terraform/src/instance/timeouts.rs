//! How long an instance waits.

use std::time::Duration;

use muster_types::duration::duration;

use crate::schema::{Attribute, Role, Type};
use crate::value::Value;

/// The name of the attribute.
pub const TIMEOUTS: &str = "timeouts";

/// A longer time is a mistake, and could overflow the clock.
const LONGEST: Duration = Duration::from_secs(30 * 24 * 3600);

/// What is waited for.
#[derive(Clone, Copy)]
pub struct Wait {
    name: &'static str,
    default: &'static str,
    about: &'static str,
}

impl Wait {
    /// It is short, because a provider cannot say why nothing fits until it gives up.
    pub const CLAIM: Self = Self {
        name: "claim",
        default: "1m",
        about: "For a free machine.",
    };
    pub const CREATE: Self = Self {
        name: "create",
        default: "1h",
        about: "For a free machine and its install, or for a rebuild.",
    };
    pub const DELETE: Self = Self {
        name: "delete",
        default: "1h",
        about: "For its release.",
    };
    pub const ALL: [Self; 3] = [Self::CLAIM, Self::CREATE, Self::DELETE];

    /// How long this instance waits.
    pub fn of(self, instance: &Value) -> Result<Duration, String> {
        let given = instance.get(TIMEOUTS).get(self.name).text();
        let text = given.unwrap_or(self.default);
        let time = duration(text).ok().filter(|time| *time <= LONGEST);
        time.ok_or_else(|| {
            let name = self.name;
            format!("timeouts.{name}: `{text}` is not a time of up to 30 days; write it like 90s, 45m or 1h30m")
        })
    }
}

/// The attribute.
pub fn attribute() -> Attribute {
    let inner = Wait::ALL.map(|it| {
        let about = format!("{} Default: {}.", it.about, it.default);
        Attribute::new(it.name, Type::Text, Role::Optional, &about)
    });
    Attribute::new(
        TIMEOUTS,
        Type::Object(inner.to_vec()),
        Role::Either,
        "How long to wait.",
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn times_may_have_several_units() {
        for (text, secs) in [
            ("0s", Some(0)),
            ("1h30m", Some(5400)),
            ("30d", Some(2_592_000)),
            ("90", Some(90)),
            ("31d", None),
            ("1é", None),
            ("", None),
        ] {
            let instance = Value::config(&[attribute()], &json!({"timeouts": {"create": text}}));
            assert_eq!(
                Wait::CREATE.of(&instance).ok().map(|time| time.as_secs()),
                secs,
                "{text}"
            );
        }
    }
}
