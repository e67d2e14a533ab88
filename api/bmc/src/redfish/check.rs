//! Says for each feature whether a Redfish service offers it. It asks the functions that the actions themselves use.

use muster_model::listing::some_of;
use muster_model::{BIOS_PARAM, BmcProblem, FirmwareInventory, PowerStep, printable};
use regex::Regex;
use tokio::time::{Instant, timeout_at};

use super::actions::{PROTOCOLS, RedfishAction};
use super::boot::TARGETS;
use super::update::Way;
use super::{RESET, Redfish, items, linked, links, lists, locator, media, unsupported};
use crate::check::{Feature, Support, TOO_SLOW};

const NEEDS_HTTPS: &str = "only by HTTPS, so `bmc_base_url` must name a proxy with TLS";

/// How many boot options are searched for one of the network.
const BOOT_OPTIONS_MAX: usize = 32;

/// Lower-case words by which vendors name a boot from the network.
const NETWORK_WORDS: [&str; 5] = ["pxe", "network", "nic", "ipv4", "ipv6"];

/// An error means no, unless the BMC is away.
type Checked = Result<(Support, String), BmcProblem>;

fn yes(detail: impl Into<String>) -> Checked {
    Ok((Support::Yes, detail.into()))
}

fn unknown(detail: impl Into<String>) -> Checked {
    Ok((Support::Unknown, detail.into()))
}

impl Redfish {
    pub(crate) async fn check(&mut self, feature: Feature, end: Instant) -> (Support, String) {
        match timeout_at(end, Box::pin(self.offers(feature, end))).await {
            Ok(Ok(finding)) => finding,
            Ok(Err(problem)) if self.client.is_away(&problem) => (Support::Unknown, problem.detail),
            Ok(Err(problem)) => (Support::No, problem.detail),
            Err(_) => (Support::Unknown, TOO_SLOW.to_owned()),
        }
    }

    async fn offers(&mut self, feature: Feature, end: Instant) -> Checked {
        self.root().await?;
        match feature {
            Feature::Power => self.offers_steps(&[PowerStep::On, PowerStep::Off]).await,
            Feature::Shutdown => self.offers_steps(&[PowerStep::Shutdown]).await,
            Feature::Netboot => self.offers_netboot().await,
            Feature::Health => self.offers_health().await,
            Feature::Events => self.offers_events().await,
            Feature::Locator => self.offers_locator().await,
            Feature::FirmwareList => self.offers_firmware_list(end).await,
            Feature::FirmwareUpdate => self.offers_update().await,
            Feature::Bios => self.offers_bios().await,
            Feature::VirtualMedia => self.offers_media().await,
            Feature::Console => self.offers_console().await,
            Feature::Password => yes(self.password_policy().await?),
        }
    }

    async fn offers_steps(&mut self, steps: &[PowerStep]) -> Checked {
        if RedfishAction::of(&self.system, RESET).target().is_none() {
            return unknown("the system names no action for a reset");
        }
        self.read_offered().await?;
        let (mut words, mut doubt) = (Vec::new(), None);
        for step in steps {
            match self.reset_type(*step) {
                Ok(word) => words.push(word),
                Err(problem) if (*step == PowerStep::On) == self.is_off() => return Err(problem),
                Err(problem) => doubt = Some(problem.detail),
            }
        }
        match doubt {
            Some(why) => unknown(format!("{why}; that may change with the power state")),
            None => yes(format!("by {}", words.join(" and "))),
        }
    }

    /// A BMC takes the override also while the firmware has no PXE device.
    async fn offers_netboot(&mut self) -> Checked {
        let by_override = self.offers_boot("Pxe").await?;
        let disabled = self.disabled_pxe_settings().await?;
        if !disabled.is_empty() {
            let names = some_of(&disabled, 3);
            return Err(unsupported(format!(
                "PXE is off in the BIOS; enable one of {names} by the param `{BIOS_PARAM}`"
            )));
        }
        let list = self
            .client
            .optional(linked(&self.system["Boot"]["BootOptions"]))
            .await?;
        let options = links(&list["Members"]);
        if options.is_empty() || options.len() > BOOT_OPTIONS_MAX {
            return Ok(by_override);
        }
        for path in options {
            let option = self.client.optional(Some(path)).await?;
            let name = format!("{} {}", option["DisplayName"], option["Alias"]).to_lowercase();
            if !name.contains("http") && NETWORK_WORDS.iter().any(|word| name.contains(word)) {
                return Ok(by_override);
            }
        }
        unknown(
            "the BMC takes the boot target Pxe, but none of its boot options is PXE; enable PXE for a NIC in the BIOS",
        )
    }

    /// The BIOS settings for PXE, if all of them are disabled.
    async fn disabled_pxe_settings(&mut self) -> Result<Vec<String>, BmcProblem> {
        let Some(Ok(pattern)) = self.known_quirks().pxe_settings.as_deref().map(Regex::new) else {
            return Ok(Vec::new());
        };
        let bios = self.client.optional(linked(&self.system["Bios"])).await?;
        let settings = bios["Attributes"].as_object().into_iter().flatten();
        let mut of_pxe = Vec::from_iter(settings.filter(|(name, _)| pattern.is_match(name)));
        if of_pxe.iter().any(|(_, value)| *value != "Disabled") {
            return Ok(Vec::new());
        }
        of_pxe.sort_by_key(|(name, _)| (name.len(), *name));
        Ok(of_pxe
            .into_iter()
            .map(|(name, _)| printable(name))
            .collect())
    }

    async fn offers_boot(&mut self, target: &str) -> Checked {
        let mut why = "the BMC has no setting for the next boot".to_owned();
        for place in self.boot_places().await? {
            let resource = self.client.optional(Some(place)).await?;
            let (boot, targets) = (&resource["Boot"], &resource["Boot"][TARGETS]);
            let has_override = ["BootSourceOverrideTarget", "BootSourceOverrideEnabled"]
                .iter()
                .any(|name| boot.get(name).is_some());
            if lists(targets, target) || has_override && items(targets).is_empty() {
                return yes(format!("by the boot target {target}"));
            }
            if has_override {
                why = format!("the BMC does not offer the boot target {target}");
            }
        }
        Err(unsupported(why))
    }

    async fn offers_health(&mut self) -> Checked {
        match self.health().await {
            Some(report) => yes(format!("it is {}", report.level)),
            None if self.system["Status"]["Health"].is_string() => {
                unknown("the health of the system or of a chassis cannot be read")
            }
            None => Err(unsupported("the system reports no health")),
        }
    }

    async fn offers_events(&mut self) -> Checked {
        let log = self.event_log().await?;
        self.client.get(&log).await?;
        yes("it has a hardware event log")
    }

    async fn offers_locator(&mut self) -> Checked {
        for path in self.locator_places().await? {
            let resource = self.client.content(Some(path)).await?;
            if !locator::changes(&resource, true).is_empty() {
                return yes("it has a locator LED");
            }
        }
        Err(unsupported(locator::NO_LOCATOR))
    }

    async fn offers_firmware_list(&mut self, end: Instant) -> Checked {
        let mut found = FirmwareInventory::default();
        let read = timeout_at(end, self.read_firmware(&mut found)).await;
        match (found.components.len(), read) {
            (0, Err(_)) => unknown(TOO_SLOW),
            (0, Ok(read)) => read.and(Err(unsupported("the BMC lists no firmware"))),
            (count, Ok(Ok(()))) => yes(format!("{count} listed")),
            (count, Ok(Err(problem))) => yes(format!("{count} listed; then: {}", problem.detail)),
            (count, Err(_)) => yes(format!("at least {count} listed")),
        }
    }

    async fn offers_update(&mut self) -> Checked {
        let service = self.update_service().await?;
        if service["ServiceEnabled"] == false {
            return Err(unsupported(
                "the update service is disabled; enable it in the BMC",
            ));
        }
        let way = match self.way_to_update(&service, "HTTP").await {
            Ok(Way::Fetch(..)) => "by SimpleUpdate",
            Ok(Way::Upload(_)) => "by multipart upload",
            Err(_) if self.way_to_update(&service, "HTTPS").await.is_ok() => {
                return unknown(NEEDS_HTTPS);
            }
            Err(problem) => return Err(problem),
        };
        match self.should_be_off_for_bios() {
            true => yes(format!(
                "{way}; shut the machine down before you update its BIOS"
            )),
            false => yes(way),
        }
    }

    async fn offers_bios(&mut self) -> Checked {
        let count = self.read_bios().await?.present.len();
        if count == 0 {
            return Err(unsupported(
                "the BIOS lists no settings; some do only after the machine was on once",
            ));
        }
        let mut detail = match self.read_pending_bios().await {
            Ok(pending) => format!("{count} listed, {} pending", pending.len()),
            Err(problem) => format!("{count} listed; for pending ones: {}", problem.detail),
        };
        let bios = self.find_bios().await?.answer.body;
        if self.registry(&bios).await.is_empty() {
            detail += "; without an attribute registry, a wrong value may cost a restart";
        }
        if self.check_shutdown().await.is_err() {
            detail += "; the machine must be off, because the BMC cannot shut it down";
        }
        yes(detail)
    }

    async fn offers_media(&mut self) -> Checked {
        let Some(drive) = self.find_drive().await? else {
            return Err(unsupported(self.why_no_drive().await?));
        };
        let insert = self.insert_action(&drive).await?;
        let boot = match self.vendor_cd_boot().await? {
            Some(_) => yes("by the vendor's boot attributes"),
            None => self.offers_boot(&self.cd_target()).await,
        };
        match PROTOCOLS.map(|protocol| insert.allows(media::PROTOCOL, protocol)) {
            [true, _] => boot,
            [false, true] => boot.and(unknown(NEEDS_HTTPS)),
            [false, false] => Err(unsupported(
                "the virtual CD drive takes neither HTTP nor HTTPS",
            )),
        }
    }

    /// Redfish only tells which other protocols lead to the console. Some BMCs deny a console that works.
    async fn offers_console(&mut self) -> Checked {
        let manager = self.manager().await?;
        let network = self
            .client
            .optional(linked(&manager["NetworkProtocol"]))
            .await?;
        let is_off = |protocol: &str| network[protocol]["ProtocolEnabled"] == false;
        let is_unlisted = self.known_quirks().unlisted_console;
        let is_offered = |protocol: &str| {
            let console = &manager["SerialConsole"];
            let by_manager = console["ServiceEnabled"] != false
                && lists(&console["ConnectTypesSupported"], protocol);
            let by_system = self.system["SerialConsole"][protocol]["ServiceEnabled"].as_bool();
            !is_off(protocol) && by_system.unwrap_or(by_manager || is_unlisted)
        };
        match (is_offered("IPMI"), is_offered("SSH")) {
            (true, true) => yes("by IPMI or SSH"),
            (true, false) => yes("by IPMI"),
            (false, true) => yes("only by SSH"),
            _ if is_off("IPMI") && is_off("SSH") => Err(unsupported(
                "IPMI and SSH are disabled; enable one in the BMC",
            )),
            _ => unknown("the BMC names no serial console; try it"),
        }
    }
}
