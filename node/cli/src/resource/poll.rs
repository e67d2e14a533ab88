//! Asks again and again, for what the cluster does by itself.

use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBuilder};
use muster_client::ClientError;

use crate::CliError;

/// The pauses between two looks.
const PAUSES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(200))
    .with_max_delay(Duration::from_secs(1))
    .without_max_times();

/// For how long no node may answer before the command stops waiting.
const OUTAGE: Duration = Duration::from_secs(120);

/// Looks until `look` has a result, also while nodes fail. `advice` is said if it gives up.
pub async fn until<T>(
    advice: &str,
    mut look: impl AsyncFnMut() -> Result<Option<T>, CliError>,
) -> Result<T, CliError> {
    let (mut pauses, mut answered) = (PAUSES.build(), tokio::time::Instant::now());
    let mut has_warned = false;
    loop {
        match look().await {
            Ok(Some(result)) => return Ok(result),
            Ok(None) => (answered, has_warned) = (tokio::time::Instant::now(), false),
            Err(CliError::Api(
                ClientError::Unreachable { .. }
                | ClientError::Problem {
                    status: 502..=504, ..
                },
            )) if answered.elapsed() < OUTAGE => {
                if !std::mem::replace(&mut has_warned, true) {
                    eprintln!("muster: the cluster does not answer; still waiting");
                }
            }
            Err(error) => {
                eprintln!("muster: {advice}");
                return Err(error);
            }
        }
        let pause = pauses.next().unwrap_or_default();
        crate::progress::step("waiting", tokio::time::sleep(pause)).await;
    }
}
