//! Starts a firmware update: by `SimpleUpdate`, with which the BMC fetches the image, or by an upload. The way is chosen
//! before anything is sent, and the other is never tried afterwards (ADR 35).

use http::Method;
use muster_model::BmcProblem;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::actions::{RedfishAction, protocol_of};
use super::client::RedfishChange;
use super::hardware::last_segment;
use super::link::Timeouts;
use super::payload::Upload;
use super::quirks::Quirks;
use super::tasks::task_of;
use super::{Redfish, items, linked, path_of, unsupported};
use crate::ImageSource;
use crate::order::{
    BootProgress, BootStage, Component, ComponentKind, Flasher, Permit, TaskState, Unsent,
};

const PROTOCOL: &str = "TransferProtocol";

/// How an image gets to the BMC, with the path for the request.
pub enum Way {
    Fetch(String, RedfishAction),
    Upload(String),
}

/// What starts an update.
pub enum Start {
    Fetch(RedfishChange),
    Upload(String, Upload),
}

/// Some BMCs stay at `SystemHardwareInitializationComplete` or `None` for good, so these prove nothing.
fn boot_stage(system: &Value, quirks: &Quirks) -> BootStage {
    if let Some(post) = &quirks.post_state
        && let Some(state) = system.pointer(&post.path).and_then(Value::as_str)
    {
        if state == post.running {
            return BootStage::Post;
        }
        if state == post.finished {
            return BootStage::Booted;
        }
    }
    match system["BootProgress"]["LastState"].as_str() {
        Some("OSRunning") => BootStage::Booted,
        Some(
            "PrimaryProcessorInitializationStarted"
            | "BusInitializationStarted"
            | "MemoryInitializationStarted"
            | "SecondaryProcessorInitializationStarted"
            | "PCIResourceConfigStarted",
        ) => BootStage::Post,
        _ => BootStage::Unknown,
    }
}

impl Redfish {
    /// `protocol` is that of the image's URL.
    pub(super) async fn way_to_update(
        &mut self,
        service: &Value,
        protocol: &str,
    ) -> Result<Way, BmcProblem> {
        let mut action = RedfishAction::of(service, "#UpdateService.SimpleUpdate");
        action.read_info(&mut self.client).await?;
        let fetch = action
            .target()
            .filter(|_| action.allows(PROTOCOL, protocol));
        let fetch = fetch.map(|path| Way::Fetch(path, action));
        let upload = service["MultipartHttpPushUri"]
            .as_str()
            .and_then(path_of)
            .map(Way::Upload);
        let way = match self.quirks().await?.prefer_upload {
            true => upload.or(fetch),
            false => fetch.or(upload),
        };
        way.ok_or_else(|| unsupported(format!(
"the BMC offers no SimpleUpdate by {protocol}, and no multipart upload; run the vendor's tool in a task instead"
)))
    }

    /// Whether a new BIOS would wait for a restart that Muster cannot know to be safe.
    pub(super) fn should_be_off_for_bios(&self) -> bool {
        let quirks = self.known_quirks();
        (quirks.bios_update_needs_restart || quirks.bios_update_needs_power_off)
            && !self.is_off()
            && self.boot_progress().stage == BootStage::Unknown
    }

    /// Replaces the placeholders in a list of targets. A BIOS or manager that the BMC lacks is left out.
    async fn targets(
        &mut self,
        patterns: &Value,
        component: &Component,
    ) -> Result<Value, BmcProblem> {
        let mut targets = Vec::new();
        for pattern in items(patterns) {
            targets.extend(match pattern.as_str() {
                Some("$bios") => linked(&self.system["Bios"]),
                Some("$manager") => linked(&self.manager().await?),
                Some("$component") => Some(self.required_inventory_path(component).await?),
                path => path.map(str::to_owned),
            });
        }
        Ok(targets.into())
    }

    /// An update without its target could fail in a way that leaves it in doubt.
    async fn required_inventory_path(
        &mut self,
        component: &Component,
    ) -> Result<String, BmcProblem> {
        self.inventory_path(component).await?.ok_or_else(|| {
            unsupported("the BMC needs the component's place in its firmware inventory, and does not link it, so nothing was sent; name the component by its id from `muster machines firmware list`")
        })
    }

    async fn prepare_fetch(
        &mut self,
        (path, action): (String, RedfishAction),
        component: &Component,
        url: &str,
    ) -> Result<RedfishChange, BmcProblem> {
        let mut body = json!({"ImageURI": url});
        if action.requires(PROTOCOL) || action.allowed(PROTOCOL).is_some() {
            body[PROTOCOL] = protocol_of(url).into();
        }
        if action.requires("Targets") {
            body["Targets"] = json!([self.required_inventory_path(component).await?]);
        }
        Ok(RedfishChange {
            method: Method::POST,
            path,
            body,
            if_match: None,
            is_repeatable: false,
        })
    }

    async fn prepare_upload(
        &mut self,
        service: &Value,
        component: &Component,
        source: &ImageSource,
    ) -> Result<Upload, BmcProblem> {
        let file = source.file.as_ref().ok_or_else(|| unsupported(
"the BMC needs an upload, but the leader does not have the image yet; request the update again"
))?;
        let by_kind = self.quirks().await?.upload;
        let mut parameters = Value::Object(match component.kind {
            ComponentKind::Bios => by_kind.bios,
            ComponentKind::Bmc => by_kind.bmc,
            ComponentKind::Other => by_kind.other,
        });
        parameters["Targets"] = self.targets(&parameters["Targets"], component).await?;
        let upload = Upload::open(file, last_segment(&source.url), &parameters).await;
        let upload = upload.map_err(|error| {
            unsupported(format!(
                "the leader cannot read the image for the upload ({error}); see `muster doctor`"
            ))
        })?;
        let size = upload.image_bytes;
        match service["MaxImageSizeBytes"].as_u64() {
            Some(most @ 1..) if size > most => Err(unsupported(format!(
                "the image has {size} bytes, but the BMC takes at most {most}; check that it is the right file"
            ))),
            _ => Ok(upload),
        }
    }
}

impl Flasher for Redfish {
    type Request = Start;

    async fn component(&mut self, name: &str) -> Result<Option<Component>, BmcProblem> {
        self.find_component(name).await
    }

    async fn prepare_flash(
        &mut self,
        component: &Component,
        source: &ImageSource,
    ) -> Result<Start, BmcProblem> {
        let service = self.update_service().await?;
        let way = self
            .way_to_update(&service, protocol_of(&source.url))
            .await?;
        if component.kind == ComponentKind::Bios
            && self.known_quirks().bios_update_needs_power_off
            && self.should_be_off_for_bios()
        {
            return Err(unsupported(
                "this update needs a restart, but the BMC does not show when one is safe, so nothing was sent; run `muster machines power shutdown` first",
            ));
        }
        let words = self.known_quirks().update_state;
        let state = words.and_then(|words| service.pointer(&words.path).cloned());
        self.former_update_state = state.map(|state| (state, Instant::now()));
        match way {
            Way::Fetch(path, action) => self
                .prepare_fetch((path, action), component, &source.url)
                .await
                .map(Start::Fetch),
            Way::Upload(path) => {
                let upload = self.prepare_upload(&service, component, source).await?;
                self.client.timeouts = Timeouts::UPLOAD;
                Ok(Start::Upload(path, upload))
            }
        }
    }

    async fn flash(&mut self, request: Start, permit: Permit) -> Result<Option<String>, Unsent> {
        let answer = match request {
            Start::Fetch(change) => {
                self.client
                    .change(&change, permit, Timeouts::CHANGE)
                    .await?
            }
            Start::Upload(path, upload) => self.client.upload(&path, upload, permit).await?,
        };
        let reporting_service =
            linked(&self.root["UpdateService"]).filter(|_| self.former_update_state.is_some());
        match answer.status.as_u16() {
            200..=299 => Ok(task_of(&answer).or(reporting_service)),
            401 | 403 => Err(Unsent::Refused(self.client.refusal(&answer))),
            status @ (301 | 307 | 308 | 400..500) if status != 408 => {
                Err(Unsent::TurnedAway(answer.told()))
            }
            _ => Err(Unsent::Error(answer.told())),
        }
    }

    fn boot_progress(&self) -> BootProgress {
        BootProgress {
            stage: boot_stage(&self.system, &self.known_quirks()),
            last_reset: self.system["LastResetTime"].as_str().map(str::to_owned),
        }
    }

    fn allow_one_login(&mut self) {
        self.client.allow_one_login();
    }

    async fn task(&mut self, path: &mut String) -> Result<TaskState, BmcProblem> {
        self.read_task(path).await
    }
}
