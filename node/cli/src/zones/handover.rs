//! `muster zones adopt` and `hand-back`: move names between another DHCP server and Muster.

use std::time::{Duration, Instant};

use clap::{Args, ValueEnum};
use muster_client::ApiCall;
use muster_model::{PublishMode, Zone};
use muster_types::objects::{PATCH_OBJECT, PatchBody};
use muster_types::values::to_json;
use muster_types::zones::{GET_NAME_HANDOVER, HandoverState, NameHandover};
use serde_json::{Value, json};

use crate::{CliError, Context, confirm};

const COLUMNS: [&str; 4] = ["name", "state", "on_server", "in_muster"];

/// The shortest pause between two looks at the server. Each look is a zone transfer.
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// The wait ends when no name has moved for so long. A new leader needs up to a minute to go on.
const STALL_MAX: Duration = Duration::from_secs(120);

/// The zone of a handover.
#[derive(Debug, Args)]
pub struct HandoverArgs {
    /// Name of the zone.
    #[arg(value_name = "ZONE")]
    key: String,
    /// Only list the names, and the rights that the zone's key lacks.
    #[arg(long)]
    dry_run: bool,
}

/// A DHCP server that sends DNS updates.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum OldServer {
    /// ISC dhcpd, with `ddns-update-style standard`.
    Isc,
    /// Kea.
    Kea,
}

/// Which way the names go.
#[derive(Clone, Copy)]
enum HandoverDirection {
    ToMuster,
    Back,
}

impl HandoverDirection {
    /// How many names and PTR records still have to move.
    fn pending(self, handover: &NameHandover) -> usize {
        match self {
            Self::ToMuster => handover.adoptable,
            Self::Back => handover.returnable,
        }
    }

    fn stalled(self, handover: &NameHandover) -> String {
        let state = match self {
            Self::ToMuster => HandoverState::Adoptable,
            Self::Back => HandoverState::Returnable,
        };
        let left = handover.items.iter().filter(|item| item.state == state);
        let names = match Vec::from_iter(left.map(|item| item.name.clone())) {
            names if names.is_empty() => "some PTR records".to_owned(),
            names => confirm::some_of(&names),
        };
        format!(
            "these have not moved for two minutes: {names}; Muster goes on trying, and `muster doctor` says why"
        )
    }

    fn lists(self, state: &HandoverState) -> bool {
        let is_own = matches!(state, HandoverState::Returnable | HandoverState::Published);
        is_own == matches!(self, Self::Back)
    }

    fn summary(self, handover: &NameHandover, is_done: bool) -> String {
        let count = |state| {
            let items = handover.items.iter();
            items.filter(|item| item.state == state).count()
        };
        let text = match self {
            Self::ToMuster => format!(
                "Names {}: {}. Unknown to Muster, and left alone: {}. In conflict: {}.",
                if is_done { "adopted" } else { "to adopt" },
                count(HandoverState::Adoptable),
                count(HandoverState::Unknown),
                count(HandoverState::Conflict)
            ),
            Self::Back => format!(
                "Names {}: {}. Not of DHCP clients, and still Muster's: {}.",
                if is_done {
                    "handed back"
                } else {
                    "to hand back"
                },
                count(HandoverState::Returnable),
                count(HandoverState::Published)
            ),
        };
        match handover.unlisted {
            0 => text,
            more => format!("{text} Neither listed nor counted here: {more}."),
        }
    }
}

pub async fn adopt(context: &Context, args: &HandoverArgs) -> Result<(), CliError> {
    let handover = args.check(context, HandoverDirection::ToMuster).await?;
    if args.dry_run {
        return Ok(());
    }
    let zone = args.patch(context, json!({"adopt_names": true})).await?;
    let mode: Option<PublishMode> = crate::requests::read(&zone["publish"])?;
    if !matches!(mode, None | Some(PublishMode::All | PublishMode::Forward)) {
        let text = "Muster will adopt the names as soon as the zone publishes. Run this again then, to wait for that.";
        return tell(context, text);
    }
    args.wait(context, HandoverDirection::ToMuster, &handover)
        .await
}

pub async fn hand_back(
    context: &Context,
    args: &HandoverArgs,
    to: OldServer,
) -> Result<(), CliError> {
    let handover = args.check(context, HandoverDirection::Back).await?;
    if args.dry_run {
        return Ok(());
    }
    let mode = match to {
        OldServer::Isc => PublishMode::HandBackIsc,
        OldServer::Kea => PublishMode::HandBackKea,
    };
    // Otherwise a site file that still says `publish: all` would take the names again.
    let fields = json!({"publish": mode, "adopt_names": false});
    args.patch(context, fields).await?;
    args.wait(context, HandoverDirection::Back, &handover).await
}

impl HandoverArgs {
    async fn compare(&self, context: &Context) -> Result<NameHandover, CliError> {
        let call = ApiCall::to(&GET_NAME_HANDOVER, &[self.key.as_str()]);
        Ok(context
            .client
            .ask(call.patience(NameHandover::WAIT))
            .await?)
    }

    /// Prints the names, and fails if the key lacks a permission.
    async fn check(
        &self,
        context: &Context,
        direction: HandoverDirection,
    ) -> Result<NameHandover, CliError> {
        let mut handover = self.compare(context).await?;
        handover.items.retain(|item| direction.lists(&item.state));
        if context.printer.for_programs() && !context.printer.is_sheet() {
            context.printer.object(&to_json(&handover))?;
        } else if !handover.items.is_empty() {
            let items = handover.items.iter().map(to_json).collect();
            context.printer.list(items, &COLUMNS)?;
        }
        if let Some(text) = missing_permissions(&handover, true) {
            eprintln!("muster: warning: unless the zone publishes no PTR records, {text}");
        }
        require_permissions(&handover)?;
        if self.dry_run {
            tell(context, &direction.summary(&handover, false))?;
        }
        Ok(handover)
    }

    async fn patch(&self, context: &Context, fields: Value) -> Result<Value, CliError> {
        let key = Zone::key_for(&self.key);
        let call = ApiCall::to(&PATCH_OBJECT, &["zones", &key]).body(&PatchBody(fields));
        Ok(context.client.json(call).await?)
    }

    async fn wait(
        &self,
        context: &Context,
        direction: HandoverDirection,
        first: &NameHandover,
    ) -> Result<(), CliError> {
        let (mut last, mut moved_at) = (first.clone(), Instant::now());
        let mut pause = PAUSE_MIN;
        while direction.pending(&last) > 0 {
            if moved_at.elapsed() > STALL_MAX {
                return Err(CliError::TimedOut(direction.stalled(&last)));
            }
            tokio::time::sleep(pause).await;
            let asked_at = Instant::now();
            let now = match self.compare(context).await {
                Ok(now) => now,
                Err(error) if moved_at.elapsed() + pause > STALL_MAX => return Err(error),
                // A node or the DNS server may be restarting.
                Err(_) => continue,
            };
            require_permissions(&now)?;
            // The looks must leave the server time for the updates.
            pause = PAUSE_MIN.max(asked_at.elapsed() * 4);
            if direction.pending(&now) < direction.pending(&last) {
                moved_at = Instant::now();
            }
            last = now;
        }
        tell(context, &direction.summary(first, true))
    }
}

/// A sentence is no row of a sheet.
fn tell(context: &Context, text: &str) -> Result<(), CliError> {
    if context.printer.is_sheet() {
        eprintln!("{text}");
        return Ok(());
    }
    context.printer.done(text)
}

fn require_permissions(handover: &NameHandover) -> Result<(), CliError> {
    missing_permissions(handover, false).map_or(Ok(()), |text| Err(CliError::Failed(text)))
}

/// What the key lacks in the reverse zones, or in the others.
fn missing_permissions(handover: &NameHandover, in_reverse: bool) -> Option<String> {
    let all = handover.missing_permissions.iter();
    let lines = all
        .filter(|missing| missing.is_reverse == in_reverse)
        .map(|missing| {
            let zone = &missing.zone;
            match missing.permission.as_str() {
                "transfer" => {
                    format!("\n  to transfer {zone}; until then its records cannot be listed")
                }
                kind => format!("\n  to update {kind} records in {zone}"),
            }
        });
    let lines = Some(String::from_iter(lines)).filter(|lines| !lines.is_empty())?;
    Some(format!(
        "on DNS server {}, first allow the zone's key{lines}",
        handover.server
    ))
}
