//! Durations as people write them in flags and in the provider's `timeouts`.

use std::time::Duration;

use jiff::SpanRelativeTo;
use jiff::fmt::friendly::SpanParser;

/// Reads `500ms`, `10s`, `5m`, `24h`, `7d`, several of these as in `1h30m`, or a number of seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let refusal =
        || format!("`{text}` is not a duration; write it like 500ms, 10s, 5m, 1h30m or 7d");
    // The library takes a comma for a decimal point, but `1,500s` may as well mean 1500 seconds.
    if text.contains(',') {
        return Err(refusal());
    }
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
    let unit = if is_number { "s" } else { "" };
    SpanParser::new()
        .parse_span(format!("{text}{unit}"))
        .and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()))
        .and_then(Duration::try_from)
        .map_err(|_| refusal())
}
