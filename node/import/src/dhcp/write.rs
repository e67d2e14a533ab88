//! Says what the old server gives as subnets, classes, reservations and settings.
//!
//! In Muster a reservation counts first, then its classes, those of the subnet, those of the site, the subnet and the
//! site. Where the old server has another order, the classes of a subnet restore it.

mod boot;
mod cases;
mod denials;
mod forced;
mod groups;
mod hosts;
mod ledger;
mod pools;
mod roaming;
mod routes;
mod rules;
mod small_groups;
mod subnets;

use super::classes::{Owner, SiteClasses};
use super::{Dhcp, Scope, ScopeKey, ScopeRule, Values};
use crate::report::MigrationReport;
use crate::site::ImportedSite;
use boot::BootData;
use hosts::Reservations;
use subnets::SubnetDefaults;

const MASK: ScopeKey = ScopeKey::Option(1);

impl Dhcp {
    /// With `per_subnet` the settings get nothing, so other subnets of the cluster stay as they are.
    pub fn write(
        mut self,
        per_subnet: bool,
        site: &mut ImportedSite,
        report: &mut MigrationReport,
    ) {
        ledger::take_over(&mut self, report);
        let always_sent = forced::by_subnet(&mut self, report);
        if self.subnets.is_empty() && self.hosts.is_empty() {
            return;
        }
        // These are always written. Subnets and hosts are marked when the site has taken them.
        ledger::mark(
            &ledger::sources(&self.global.values, &self.global.rules),
            report,
        );
        ledger::mark(&ledger::sources(&Values::new(), &self.classes), report);
        let sources = Vec::from_iter(self.subnets.iter().map(ledger::sources_of_subnet));

        routes::explain(&mut self, report);
        boot::prefer_option(&mut self);
        let boot = BootData::of_site(&self);
        roaming::join_groups(&mut self);
        small_groups::dissolve(&mut self);
        let mut reservations = Reservations::of(&self, site, report);
        let mut of_hosts = groups::share(&mut reservations.all, &self.hosts);
        of_hosts.extend(roaming::rules(&self.hosts, report));
        self.classes.splice(0..0, of_hosts);
        denials::resolve(&mut self);

        let of_site = if per_subnet {
            None
        } else {
            self.in_settings(boot)
        };
        let mut shared = match of_site {
            Some(shared) => {
                let mut values = self.global.values.clone();
                // A mask for the whole site would be wrong for a subnet that is added later.
                values.remove(&MASK);
                site.settings.dhcp.options = rules::class_of(&values).options;
                shared
            }
            None => self.in_each_subnet(boot),
        };
        for (at, (subnet, sources)) in self.subnets.iter().zip(sources).enumerate() {
            let has_hosts = reservations.subnets.contains(&at);
            let always_send = always_sent.get(at).cloned().unwrap_or_default();
            if shared.write_subnet(subnet, has_hosts, always_send, site, report) {
                ledger::mark(&sources, report);
            }
        }
        reservations.write(&mut shared.classes, site, report);
        site.settings.dhcp.classes = shared.classes.finish();
    }

    /// What holds for all subnets, as classes of the site. None if they are too many.
    fn in_settings(&self, boot: BootData) -> Option<SubnetDefaults> {
        let mut classes = SiteClasses::new(true);
        let mut list = classes.list_for(Owner::Site);
        let overriding = rules::write(&mut list, self.classes.clone());
        rules::write(&mut list, self.global.rules.clone());
        classes.fit().then(|| SubnetDefaults {
            classes,
            overriding,
            first_rules: Vec::new(),
            global: self.global.clone(),
            boot,
        })
    }

    /// Moves what holds for all subnets into each of them.
    fn in_each_subnet(&mut self, boot: BootData) -> SubnetDefaults {
        for subnet in &mut self.subnets {
            let own = std::mem::replace(&mut subnet.scope, self.global.clone());
            subnet.scope.add(own);
        }
        SubnetDefaults {
            classes: SiteClasses::new(false),
            overriding: rules::Setters::new(),
            first_rules: self.classes.clone(),
            global: Scope::default(),
            boot,
        }
    }

    /// The rules of hosts, of classes, of subnets and of the whole server.
    fn rule_lists(&mut self) -> Vec<&mut Vec<ScopeRule>> {
        let mut lists = vec![&mut self.classes, &mut self.global.rules];
        lists.extend(self.hosts.iter_mut().map(|host| &mut host.scope.rules));
        lists.extend(
            self.subnets
                .iter_mut()
                .map(|subnet| &mut subnet.scope.rules),
        );
        lists
    }

    /// The values of all scopes and of all rules.
    fn all_values(&mut self) -> Vec<&mut Values> {
        let mut all = Vec::from_iter(self.classes.iter_mut().map(|rule| &mut rule.values));
        let of_hosts = self.hosts.iter_mut().map(|host| &mut host.scope);
        let of_subnets = self.subnets.iter_mut().map(|subnet| &mut subnet.scope);
        for Scope { values, rules } in of_hosts.chain(of_subnets).chain([&mut self.global]) {
            all.push(values);
            all.extend(rules.iter_mut().map(|rule| &mut rule.values));
        }
        all
    }
}
