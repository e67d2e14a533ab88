//! Judges a request for an update: `SimpleUpdate`, or an upload (DSP0266, "Multipart HTTP push updates").

use serde_json::Value;

use super::SimulatedServer;
use super::flash::{FirmwarePart, FirmwarePartKind};
use crate::{Simulated, SimulatedBmcCall, SimulatedBmcReply, lists};

pub const UPDATES: &str = "/redfish/v1/UpdateService";
pub const SIMPLE_UPDATE: &str = "#UpdateService.SimpleUpdate";

/// The content of every image. It is longer than a buffer, and has lines that look like a boundary.
pub fn image() -> String {
    (0..10_000).map(|line| format!("--{line}\0\r\n")).collect()
}

/// What an upload must have in `Targets`.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Targets {
    /// Nothing, or as with `Member`.
    #[default]
    Optional,
    Empty,
    /// The member of the inventory, or the manager for its own image.
    Member,
    /// The manager or the BIOS.
    RelatedItem,
}

/// The headers and the content of a field of a form (RFC 7578).
fn field<'a>(call: &'a SimulatedBmcCall, name: &str) -> Option<(&'a str, &'a str)> {
    let (_, boundary) = call
        .header("content-type")?
        .strip_prefix("multipart/form-data")?
        .split_once("boundary=")?;
    let boundary = boundary.trim_matches('"');
    let text = str::from_utf8(call.bytes)
        .ok()?
        .strip_prefix(&format!("--{boundary}\r\n"))?;
    let text = text
        .trim_end()
        .strip_suffix(&format!("\r\n--{boundary}--"))?;
    text.split(&format!("\r\n--{boundary}\r\n"))
        .filter_map(|field| field.split_once("\r\n\r\n"))
        .find(|(headers, _)| headers.contains(&format!(" name=\"{name}\"")))
}

impl SimulatedServer {
    pub(super) fn take_update(
        &mut self,
        bmc: &mut Simulated,
        call: &SimulatedBmcCall,
    ) -> Option<SimulatedBmcReply> {
        let service = &bmc.resources[UPDATES];
        let action = &service["Actions"][SIMPLE_UPDATE];
        let (way, judged) = if call.is_post_to(&action["target"]) {
            ("Fetch", self.judge_fetch(bmc, action, &call.body))
        } else if call.is_post_to(&service["MultipartHttpPushUri"]) {
            ("Upload", self.judge_upload(call))
        } else {
            return None;
        };
        Some(match judged {
            Ok((part, parameters)) => {
                bmc.done.push(way.to_owned());
                self.begin_flash(part, &parameters);
                self.updates.accepted(bmc)
            }
            Err(refusal) => refusal,
        })
    }

    fn part_named_in(&self, text: &str) -> Result<FirmwarePart, SimulatedBmcReply> {
        let part = self
            .updates
            .parts
            .iter()
            .find(|part| text.contains(&part.kind.file_name()));
        part.cloned()
            .ok_or_else(|| SimulatedBmcReply::error(400, "ResourceAtUriInUnknownFormat"))
    }

    fn judge_fetch(
        &self,
        bmc: &Simulated,
        action: &Value,
        body: &Value,
    ) -> Result<(FirmwarePart, Value), SimulatedBmcReply> {
        for parameter in bmc.parameters(action) {
            let name = parameter["Name"].as_str().unwrap();
            if parameter["Required"] == true && body[name].is_null() {
                return Err(SimulatedBmcReply::missing(name));
            }
        }
        for (name, value) in body.as_object().unwrap() {
            let allowed = bmc.allowed(action, name);
            let values = value
                .as_array()
                .cloned()
                .unwrap_or_else(|| vec![value.clone()]);
            if allowed.is_array() && !values.iter().all(|value| lists(&allowed, value)) {
                return Err(SimulatedBmcReply::explained(
                    400,
                    "ActionParameterValueNotInList",
                    name,
                ));
            }
        }
        Ok((
            self.part_named_in(&body["ImageURI"].to_string())?,
            body.clone(),
        ))
    }

    fn judge_upload(
        &self,
        call: &SimulatedBmcCall,
    ) -> Result<(FirmwarePart, Value), SimulatedBmcReply> {
        // An iDRAC refuses chunks (bmc-toolbox/bmclib).
        call.header("content-length")
            .ok_or_else(|| SimulatedBmcReply::error(411, "HeaderMissing"))?;
        let (headers, content) =
            field(call, "UpdateFile").ok_or_else(|| SimulatedBmcReply::missing("UpdateFile"))?;
        let parameters: Value = field(call, "UpdateParameters")
            .and_then(|(_, text)| serde_json::from_str(text).ok())
            .ok_or_else(|| SimulatedBmcReply::missing("UpdateParameters"))?;
        if content != image() {
            return Err(SimulatedBmcReply::error(400, "VerificationFailed"));
        }
        let part = self.part_named_in(headers)?;
        let fits = match (self.updates.targets, parameters["Targets"][0].as_str()) {
            (Targets::Member, None) => return Err(SimulatedBmcReply::error(500, "InternalError")),
            (Targets::Empty, target) => target.is_none(),
            (Targets::RelatedItem, target) => target == part.related.as_deref(),
            (Targets::Optional, None) => true,
            (Targets::Optional | Targets::Member, Some(target)) => {
                target == part.path(false)
                    || part.kind == FirmwarePartKind::Bmc && target == self.manager
            }
        };
        match fits {
            true => Ok((part, parameters)),
            false => Err(SimulatedBmcReply::explained(
                400,
                "PropertyValueFormatError",
                "Targets",
            )),
        }
    }
}
