//! The health, the event log and the locator LED of a simulated BMC.

use serde_json::{Value, json};

const LOG: &str = "/redfish/v1/Systems/1/Logs/SEL";

/// The part is named later than a cell of a table ends.
const EVENT: &str = "The cooling of the system is no longer redundant, because Fan 2 has failed";

/// What a BMC reports of its hardware. Its log has one event, about a fan.
#[derive(Debug, Default)]
pub struct Hardware {
    /// `OK`, `Warning` or `Critical`.
    pub status: Option<&'static str>,
    /// The version of its BIOS.
    pub bios_version: Option<&'static str>,
    /// Whether its locator LED is on.
    pub is_lit: bool,
}

impl Hardware {
    /// None for a request that is about something else.
    pub(super) fn answer(&mut self, method: &str, path: &str, body: &Value) -> Option<Value> {
        Some(match (method, path) {
            ("GET", "/1/Logs") => json!({"Members": [{"@odata.id": LOG}]}),
            ("GET", "/1/Logs/SEL") => json!({"Entries": {"@odata.id": format!("{LOG}/Entries")}}),
            ("GET", "/1/Logs/SEL/Entries") => json!({"Members": [{"Message": EVENT}]}),
            ("PATCH", "/1") => {
                self.is_lit = body["LocationIndicatorActive"].as_bool()?;
                json!({})
            }
            _ => return None,
        })
    }
}
