//! Durations as people write them in flags and in the provider's `timeouts`.

use std::time::Duration;

/// Reads `500ms`, `10s`, `5m`, `24h`, `7d`, several of these as in `1h30m`, or a number of seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let seconds = || {
        text.parse::<u64>()
            .ok()
            .filter(|_| !text.starts_with('+'))?
            .checked_mul(1000)
    };
    let millis = seconds().or_else(|| millis_with_units(text));
    millis.map(Duration::from_millis).ok_or_else(|| {
        format!("`{text}` is not a duration; write it like 500ms, 10s, 5m, 1h30m or 7d")
    })
}

fn millis_with_units(mut text: &str) -> Option<u64> {
    let mut millis = 0_u64;
    loop {
        let (number, rest) = text.split_at(text.find(|letter: char| !letter.is_ascii_digit())?);
        let (unit, rest) = rest.split_at(
            rest.find(|letter: char| letter.is_ascii_digit())
                .unwrap_or(rest.len()),
        );
        let unit = match unit {
            "ms" => 1,
            "s" => 1000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            _ => return None,
        };
        millis = millis.checked_add(number.parse::<u64>().ok()?.checked_mul(unit)?)?;
        if rest.is_empty() {
            return Some(millis);
        }
        text = rest;
    }
}
