//! How long an instance waits.

use std::time::Duration;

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
        about: "For a free machine and its install.",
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
        duration(text).ok_or_else(|| {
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

/// Reads a time as other providers do, with several units.
fn duration(text: &str) -> Option<Duration> {
    let mut secs: u64 = 0;
    for part in text.split_inclusive(['d', 'h', 'm', 's']) {
        let (number, unit) = part.split_at_checked(part.len() - 1)?;
        let unit: u64 = match unit {
            "s" => 1,
            "m" => 60,
            "h" => 3600,
            "d" => 24 * 3600,
            _ => return None,
        };
        let number: u64 = number.parse().ok()?;
        secs = secs.checked_add(number.checked_mul(unit)?)?;
    }
    let time = Duration::from_secs(secs);
    (!text.is_empty() && time <= LONGEST).then_some(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_may_have_several_units() {
        for (text, secs) in [
            ("0s", Some(0)),
            ("1h30m", Some(5400)),
            ("30d", Some(2_592_000)),
            ("31d", None),
            ("90", None),
            ("5ms", None),
            ("1é", None),
            ("", None),
        ] {
            assert_eq!(duration(text).map(|it| it.as_secs()), secs, "{text}");
        }
    }
}
