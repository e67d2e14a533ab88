//! What answers say of a certificate besides its fields.

use std::time::{SystemTime, UNIX_EPOCH};

use muster_storage::model::Certificate;
use muster_storage::{State, Timestamp};
use muster_types::objects::OfCertificate;
use serde_json::Value;

use super::add;
use crate::certificates::{self, chain::Chain};

/// Adds the names and the end of a certificate to its JSON form, and why no client is shown it.
pub fn describe(state: &State, certificate: &Certificate, shown: &mut Value) {
    if let Ok(chain) = Chain::of(certificate) {
        let (valid_for, valid_until) = (Some(chain.names), Some(chain.until.into()));
        add(
            shown,
            &OfCertificate {
                valid_for,
                valid_until,
            },
        );
    }
    // The time of the state stands still while nothing is written.
    let wall = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    let now = state.time().max(Timestamp(0).plus_secs(wall.as_secs()));
    if let Some(why) = certificates::why_unused(state, certificate, now) {
        shown["available"] = false.into();
        shown["problems"] = vec![why].into();
    }
}
