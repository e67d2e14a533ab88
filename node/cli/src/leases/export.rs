//! `muster leases export`: the leases as another server reads them. This is the way back.

use std::collections::BTreeSet;

use clap::Args;
use muster_client::ApiCall;
use muster_import::lease_files::Format;
use muster_model::Octets;
use muster_model::command::OldLease;
use muster_types::leases::{LIST_LEASES, Lease, LeaseState};
use muster_types::limits::PAGE_MAX;
use muster_types::query::Paging;
use muster_types::values::Time;

use crate::{CliError, Context};

/// dnsmasq refuses to start with more leases, unless `dhcp-lease-max` allows them.
const DNSMASQ_LEASES_MAX: usize = 1000;

/// What `export` takes.
#[derive(Debug, Args)]
pub struct ExportOptions {
    /// The server that is to read the file.
    #[arg(long, value_enum, ignore_case = true)]
    format: Format,
}

pub async fn run(
    context: &Context,
    &ExportOptions { format }: &ExportOptions,
) -> Result<(), CliError> {
    // Nothing is printed before all is read, so that no server starts with a part of the leases.
    let (mut bound, mut held, mut left_out) = (Vec::new(), Vec::new(), Vec::new());
    let mut paging = Paging {
        limit: Some(PAGE_MAX),
        after: None,
    };
    loop {
        let page = context
            .client
            .ask(ApiCall::to(&LIST_LEASES, &[]).with(&paging))
            .await?;
        for lease in page.items.iter().filter(|it| !it.binding.free) {
            match lease.binding.state {
                LeaseState::Bound => bound.push(exported(lease)?),
                LeaseState::Declined => left_out.push(lease.binding.address.clone()),
                _ => held.push(exported(lease)?),
            }
        }
        paging.after = page.next;
        if paging.after.is_none() {
            break;
        }
    }
    // Other servers expect one lease for each client.
    let mut clients = BTreeSet::from_iter(bound.iter().map(|it| (it.mac, &it.client_id)));
    let (held, further): (Vec<_>, Vec<_>) = held
        .iter()
        .partition(|it| clients.insert((it.mac, &it.client_id)));
    left_out.extend(further.iter().map(|it| it.address.to_string()));
    if !left_out.is_empty() {
        eprintln!(
            "muster: warning: these addresses were found in use, or are earlier ones of a client, so the file does not contain them: {}",
            left_out.join(", ")
        );
    }
    let leases = Vec::from_iter(bound.iter().chain(held));
    let text = String::from_iter(leases.iter().map(|it| format.write(it)));
    context.printer.text(format.header())?;
    context.printer.file(&text)?;
    match format {
        Format::Kea => eprintln!(
            r#"muster: Kea needs "sanity-checks": {{"lease-checks": "fix"}} to find the subnets of these leases"#
        ),
        Format::Dnsmasq if leases.len() > DNSMASQ_LEASES_MAX => {
            eprintln!(
                "muster: dnsmasq needs a `dhcp-lease-max` of more than {} to start with this file",
                leases.len()
            );
        }
        Format::Dnsmasq | Format::Isc => {}
    }
    Ok(())
}

/// The lease until the last moment at which a node may have promised it.
fn exported(
    Lease {
        binding, stored, ..
    }: &Lease,
) -> Result<OldLease, CliError> {
    let secs = |Time(text): &Time| {
        let millis = u64::try_from(text.parse::<jiff::Timestamp>().ok()?.as_millisecond()).ok()?;
        Some(u32::try_from(millis.div_ceil(1000)).unwrap_or(OldLease::NEVER))
    };
    let lease = || {
        Some(OldLease {
            address: binding.address.parse().ok()?,
            mac: binding.mac.as_deref().map(str::parse).transpose().ok()?,
            client_id: binding
                .client_id
                .as_deref()
                .map(hex::decode)
                .transpose()
                .ok()?
                .map(Octets),
            hostname: binding.hostname.clone(),
            renewed_secs: Some(secs(stored.updated_at.as_ref()?)?.saturating_sub(1)),
            until_secs: secs(&binding.held_until)?,
        })
    };
    lease().ok_or_else(|| {
        CliError::Failed(format!(
            "the lease of {} cannot be read; use the client of the node's version",
            binding.address
        ))
    })
}
