//! The real servers judge the imports. The same clients ask a real server and the site that its file has become, and
//! the report must name every difference. Needs root.
//!
//! `MUSTER_IMPORT_SEEDS=17` runs one configuration of each server, and `MUSTER_IMPORT_SEEDS=1-1000` a range.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

#[path = "../dhcp/world/mod.rs"]
mod world;

mod boot_data;
mod clients;
mod failures;
mod grammar;
mod offer;
mod rules;
mod servers;

use std::ops::RangeInclusive;

use muster_import::{Finding, FindingKind};

use clients::AskingClient;
use failures::Failures;
use grammar::{ConfigReader, Configuration, Grammar};
use offer::{Difference, Offer};
use rules::SwitchedSite;
use servers::{Lab, ReferenceServer};

const SEEDS: RangeInclusive<u64> = 1..=200;

#[test]
#[ignore = "needs the lab"]
fn every_difference_from_isc_dhcpd_is_reported() {
    judge(&servers::ISC);
}

#[test]
#[ignore = "needs the lab"]
fn every_difference_from_kea_is_reported() {
    judge(&servers::KEA);
}

#[test]
#[ignore = "needs the lab"]
fn every_difference_from_dnsmasq_is_reported() {
    judge(&servers::DNSMASQ);
}

fn judge(server: &ReferenceServer) {
    let grammar = Grammar::read(server.name);
    let clients = clients::all();
    let lab = Lab::new();
    let mut failures = Failures::default();
    let mut without_findings = 0;
    let chosen = chosen_seeds();
    let seeds = chosen.clone().unwrap_or(SEEDS);
    for seed in seeds.clone() {
        let configuration = grammar.draw(seed);
        let old_offers = lab.ask(server, &configuration.text(ConfigReader::Server), &clients);
        let site = SwitchedSite::import(server.source, &configuration.text(ConfigReader::Import));
        match (old_offers, site) {
            (Err(why), _) => failures.add("the real server fails", &configuration, &[], why),
            (_, Err(why)) => failures.add("the import fails", &configuration, &[], why),
            (Ok(old_offers), Ok(mut site)) => {
                check_errors(&configuration, &site, &mut failures);
                for (client, old) in clients.iter().zip(old_offers) {
                    check_client(&configuration, &mut site, client, old, &mut failures);
                }
                if !site.findings.iter().any(is_warning) {
                    without_findings += 1;
                }
            }
        }
    }

    let count = seeds.count();
    println!("{without_findings} of {count} configurations import without a finding");
    assert!(failures.is_empty(), "{failures}");
    // A report that warns of everything would pass too. A few chosen seeds say nothing about that.
    assert!(
        chosen.is_some() || without_findings * 2 >= count,
        "at least half must import without a finding"
    );
}

fn chosen_seeds() -> Option<RangeInclusive<u64>> {
    let text = std::env::var("MUSTER_IMPORT_SEEDS").ok()?;
    let text = text.as_str();
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let number = |text: &str| text.parse::<u64>().expect("seeds, as in 17 or 1-1000");
    Some(number(first)..=number(last))
}

/// Whether a finding says that the site is not what the old server was.
fn is_warning(finding: &Finding) -> bool {
    match finding.kind {
        FindingKind::SourceError | FindingKind::LeftOut | FindingKind::Differs => true,
        FindingKind::Check | FindingKind::NoEffect => false,
    }
}

/// The real server has taken the file, so it has no errors.
fn check_errors(configuration: &Configuration, site: &SwitchedSite, failures: &mut Failures) {
    for finding in &site.findings {
        if matches!(finding.kind, FindingKind::SourceError) {
            let kind = "an error in the source, which the real server takes";
            failures.add(kind, configuration, &site.findings, finding.to_string());
        }
    }
}

fn check_client(
    configuration: &Configuration,
    site: &mut SwitchedSite,
    client: &AskingClient,
    old: Option<Offer>,
    failures: &mut Failures,
) {
    let old_address = old.as_ref().map(|offer| offer.address);
    let is_fixed = old_address.is_some_and(|address| configuration.fixes(client, address));
    let new = site.offer(client, old_address.filter(|_| !is_fixed));
    for difference in offer::differences(client, old.as_ref(), new.as_ref(), is_fixed) {
        let mut findings = site.findings.iter();
        if !findings.any(|finding| names(finding, &difference, configuration, client)) {
            let text = format!("{client}: {difference}");
            failures.add(&difference.kind(), configuration, &site.findings, text);
        }
    }
}

/// Whether a finding has the field that differs, and a statement that can have an effect on this client.
fn names(
    finding: &Finding,
    difference: &Difference,
    configuration: &Configuration,
    client: &AskingClient,
) -> bool {
    let mut fields = finding.fields.iter();
    // Most sites have a domain name. The report must say that it is sent only on request, but need not warn.
    // So it is with dnsmasq, which names itself as next server even if it serves no files.
    let is_harmless = difference.is_unasked_domain(client)
        || difference.is_own_next_server()
            && !configuration
                .text(ConfigReader::Server)
                .contains("enable-tftp");
    let is_enough = finding.kind == FindingKind::Check && is_harmless;
    (is_warning(finding) || is_enough)
        && fields.any(|field| difference.subject.is_named_by(*field))
        && configuration.concerns(finding.line, client)
}
