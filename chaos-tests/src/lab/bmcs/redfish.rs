//! What a simulated BMC answers (DMTF DSP0266). `api/bmc/quirks.yaml` has the sources of the quirks.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hyper::http::request::Parts;
use serde_json::{Value, json};

use super::{Health, LabBmc, Make, PASSWORD, USER};

pub const WEAK_ETAG: &str = "W/\"1\"";
const SYSTEMS: &str = "/redfish/v1/Systems";

/// A status and a body.
type LabRedfishAnswer = (u16, Value);

fn error(status: u16, id: &str) -> LabRedfishAnswer {
    (
        status,
        json!({"error": {"@Message.ExtendedInfo": [{"MessageId": id}]}}),
    )
}

fn link(path: &str) -> Value {
    json!({"@odata.id": format!("{SYSTEMS}{path}")})
}

impl LabBmc {
    pub(super) fn answer(&mut self, head: &Parts, body: &Value) -> LabRedfishAnswer {
        let header = |name| head.headers.get(name).and_then(|it| it.to_str().ok());
        self.logins += usize::from(header("authorization").is_some());
        let Some(path) = head.uri.path().strip_prefix(SYSTEMS) else {
            return (
                200,
                json!({"RedfishVersion": "1.11.0", "Vendor": self.vendor(), "Systems": link(""), "UpdateService": link("/1/Updates")}),
            );
        };
        if header("authorization")
            != Some(&format!(
                "Basic {}",
                STANDARD.encode(format!("{USER}:{PASSWORD}"))
            ))
        {
            return error(401, "NoValidSession");
        }
        let path = match (self.make, path) {
            (Make::Supermicro, "/1") => "/unknown",
            (Make::Supermicro, "/1/") => "/1",
            (_, path) => path,
        };
        if let Some(resource) = self.hardware.answer(head.method.as_str(), path, body) {
            return (200, resource);
        }
        if let Some(resource) = self.manager_resource(path) {
            return (200, resource);
        }
        if let Some(answer) = self.maintain(head.method.as_str(), path, body) {
            return answer;
        }
        match (head.method.as_str(), path, self.make) {
            ("GET", "", Make::Hgx) => (
                200,
                json!({"Members": [link("/HGX_Baseboard_0"), link("/1")]}),
            ),
            ("GET", "", _) => (200, json!({"Members": [link("/1")]})),
            ("GET", "/HGX_Baseboard_0", Make::Hgx) => (200, json!({"PowerState": "On"})),
            ("GET", "/1", _) | ("GET", "/1/SD", Make::Ami) => (200, self.system()),
            ("GET", "/1/Cards", _) => (
                200,
                json!({"Members": [link("/1/Cards/0"), link("/1/Cards/1")]}),
            ),
            // The USB link to the BMC.
            ("GET", "/1/Cards/0", _) => (200, json!({"MACAddress": "BE:3A:F2:B6:05:9F"})),
            ("GET", "/1/Cards/1", _) => (200, json!({"MACAddress": self.mac.to_uppercase()})),
            ("PATCH", "/1", Make::Ami) => error(400, "OperationSupportedInFutureStateURI"),
            ("PATCH", "/1", _) | ("PATCH", "/1/SD", Make::Ami) => {
                self.set_boot(&body["Boot"], header("if-match"))
            }
            ("POST", "/1/Switch", _) if header("if-match").is_none() => {
                self.switch(&body["ResetType"])
            }
            _ => error(404, "ResourceMissingAtURI"),
        }
    }

    fn manager_resource(&self, path: &str) -> Option<Value> {
        let (mac, port) = self.manager?;
        Some(match path.strip_prefix("/1/Manager")? {
            "" => {
                json!({"EthernetInterfaces": link("/1/Manager/Nics"), "NetworkProtocol": link("/1/Manager/Protocols")})
            }
            "/Nics" => json!({"Members": [link("/1/Manager/Nics/1")]}),
            "/Nics/1" => json!({"MACAddress": mac}),
            "/Protocols" => json!({"HTTPS": {"Port": port}}),
            _ => return None,
        })
    }

    fn vendor(&self) -> &'static str {
        match self.make {
            Make::Plain => "Contoso",
            Make::Dell => "Dell Inc.",
            Make::Hpe => "HPE",
            Make::Supermicro => "Supermicro",
            Make::Ami => "AMI",
            Make::Hgx => "NVIDIA",
        }
    }

    fn system(&self) -> Value {
        let (serial, sku) = match self.make {
            Make::Dell => ("CNIVC0017B0412", self.serial.as_str()),
            _ => (self.serial.as_str(), "P05172-B21"),
        };
        json!({
            "Manufacturer": self.vendor(),
            "SerialNumber": serial,
            "UUID": self.uuid,
            "SKU": sku,
            "Links": {"ManagedBy": self.manager.map(|_| [link("/1/Manager")])},
            "Model": "R1",
            "BiosVersion": self.hardware.bios_version,
            "Status": {"Health": self.hardware.status},
            "LocationIndicatorActive": self.hardware.is_lit,
            "LogServices": link("/1/Logs"),
            "Bios": link("/1/Bios"),
            "BootProgress": {"LastState": "OSRunning"},
            "PowerState": if self.is_on { "On" } else { "Off" },
            "EthernetInterfaces": link("/1/Cards"),
            "Boot": {
                "BootSourceOverrideMode": "Legacy",
                "BootSourceOverrideTarget": if self.boots_from_network { "Pxe" } else { "None" },
            },
            "Actions": {"#ComputerSystem.Reset": {
                "target": format!("{SYSTEMS}/1/Switch"),
                "ResetType@Redfish.AllowableValues": ["On", "ForceOff", "ForceRestart", "GracefulShutdown"],
            }},
        })
    }

    fn set_boot(&mut self, boot: &Value, if_match: Option<&str>) -> LabRedfishAnswer {
        let wanted = match self.make {
            Make::Hpe => WEAK_ETAG.trim_start_matches("W/"),
            Make::Ami => "*",
            _ => WEAK_ETAG,
        };
        match (self.make, boot["BootSourceOverrideMode"].as_str()) {
            _ if if_match != Some(wanted) => return error(412, "PreconditionFailed"),
            (Make::Dell | Make::Hpe, Some(_)) => return error(400, "PropertyNotWritable"),
            (Make::Supermicro, mode) if mode != Some("UEFI") => {
                return error(400, "PropertyValueConflict");
            }
            _ => {}
        }
        self.boots_from_network = boot["BootSourceOverrideTarget"] == "Pxe";
        self.done.extend(self.boots_from_network.then_some("pxe"));
        (204, Value::Null)
    }

    /// It notes each order that it carries out, also one that changes nothing.
    fn switch(&mut self, kind: &Value) -> LabRedfishAnswer {
        let (did, is_on) = match kind.as_str() {
            _ if self.health == Health::Lying => return (204, Value::Null),
            Some("On")
                if self.make == Make::Dell && !std::mem::replace(&mut self.was_busy, true) =>
            {
                return error(409, "ActionParameterValueConflict");
            }
            Some("On") => ("on", true),
            Some("GracefulShutdown") => ("shutdown", false),
            Some("ForceOff") => ("off", false),
            Some("ForceRestart") => ("reset", true),
            _ => return error(400, "ActionParameterNotSupported"),
        };
        self.done.push(did);
        self.is_on = is_on;
        if is_on {
            self.maintenance.boot();
        }
        self.boots_from_network &= !is_on;
        match self.health {
            Health::Grumbling => error(400, "GeneralError"),
            _ => (204, Value::Null),
        }
    }
}
