//! The table of routes: every declared endpoint, with its family and its dry run spelled out.

use std::sync::LazyLock;

use muster_model::access::Scope;

use crate::endpoint::{Declaration, Described, Dry, Needs};
use crate::query::{Force, Freshness, Parameter, Protection, Query as _};
use crate::resource::Resource;
use crate::{
    access, apply, audit, bulk, cluster, dhcp, discovery, events, health, jobs, leases, machines,
    objects, power, service, uploads, zones,
};

/// The path prefix of the API.
pub const ROOT: &str = "/api/v1";

/// A write below this prefix is a dry run.
pub const DRY_RUN: &str = "/dry-run";

/// A method and a path that a node serves.
pub struct Route {
    /// The endpoint that it belongs to.
    pub endpoint: &'static Described,
    /// Spelled as in OpenAPI, without [`ROOT`].
    pub path: String,
    /// What the path is about, if that is a resource.
    pub resource: Option<Resource>,
    /// Whether it is below [`DRY_RUN`].
    pub is_dry_run: bool,
}

/// All routes.
pub static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    let modules = [
        access::ENDPOINTS,
        apply::ENDPOINTS,
        audit::ENDPOINTS,
        bulk::ENDPOINTS,
        crate::claims::ENDPOINTS,
        crate::lifecycle::ENDPOINTS,
        crate::storage::ENDPOINTS,
        crate::interfaces::ENDPOINTS,
        cluster::ENDPOINTS,
        crate::consoles::ENDPOINTS,
        discovery::ENDPOINTS,
        events::ENDPOINTS,
        crate::exec::ENDPOINTS,
        jobs::ENDPOINTS,
        leases::ENDPOINTS,
        dhcp::ENDPOINTS,
        machines::ENDPOINTS,
        objects::ENDPOINTS,
        crate::pending::ENDPOINTS,
        power::ENDPOINTS,
        health::ENDPOINTS,
        service::ENDPOINTS,
        crate::setup::ENDPOINTS,
        uploads::ENDPOINTS,
        zones::ENDPOINTS,
    ];
    modules.into_iter().flatten().flat_map(expand).collect()
});

fn expand(endpoint: &'static Described) -> Vec<Route> {
    let Declaration { path, family, .. } = endpoint.declaration;
    let mut all = Resource::all();
    let resources = match family {
        Some(has) => all.filter(|it| has(*it)).map(Some).collect(),
        None => vec![all.find(|it| it.plural() == subject(path))],
    };
    let prefixes: &[&str] = match endpoint.declaration.dry {
        Dry::Report | Dry::OwnAnswer => &["", DRY_RUN],
        Dry::Never | Dry::Always => &[""],
    };
    let routes = resources.into_iter().flat_map(|resource| {
        prefixes.iter().map(move |prefix| Route {
            endpoint,
            path: format!("{prefix}{}", filled(path, resource)),
            resource,
            is_dry_run: !prefix.is_empty(),
        })
    });
    routes.collect()
}

fn filled(text: &str, resource: Option<Resource>) -> String {
    let (one, all) = resource.map_or(("", ""), |it| (it.singular(), it.plural()));
    text.replace("{one}", one).replace("{all}", all)
}

impl std::ops::Deref for Route {
    type Target = Declaration;

    fn deref(&self) -> &Declaration {
        &self.endpoint.declaration
    }
}

impl Route {
    /// The id of its operation.
    pub fn id(&self) -> String {
        let prefix = if self.is_dry_run { "dry_run_" } else { "" };
        let id = if self.id.is_empty() {
            self.name
        } else {
            self.id
        };
        prefix.to_owned() + &filled(id, self.resource).to_lowercase()
    }

    /// What it does.
    pub fn summary(&self) -> String {
        let prefix = if self.is_dry_run { "Dry run: " } else { "" };
        prefix.to_owned()
            + filled(self.summary, self.resource)
                .trim()
                .trim_end_matches('.')
    }

    /// The path as a client sends it.
    pub fn whole_path(&self) -> String {
        format!("{}{}", if self.is_versioned { ROOT } else { "" }, self.path)
    }

    /// What somebody needs to send it, with the kind filled in.
    pub fn needs(&self) -> Needs {
        match self.needs {
            Needs::OfKind(verb) => {
                Needs::Permission(verb, self.resource.map_or(Scope::Cluster, Resource::scope))
            }
            needs => needs,
        }
    }

    /// All parameters of its query. A write accepts the parameters for reads too: it always has.
    pub fn parameters(&self) -> impl Iterator<Item = &'static Parameter> {
        let has_labels = self.resource.is_none_or(|it| it == Resource::MACHINES);
        let own = self.endpoint.parameters.iter();
        let force = Force::PARAMETERS.iter().filter(|_| self.method != "get");
        // Without a dry run there is no plan, and nothing would compare a digest.
        let has_plan = matches!(self.dry, Dry::Report | Dry::OwnAnswer);
        let needs_plan = |it: &Parameter| ["reviewed", "unchanged_since"].contains(&it.name());
        let protection = Protection::PARAMETERS
            .iter()
            .filter(move |it| self.method != "get" && (has_plan || !needs_plan(it)));
        own.filter(move |it| has_labels || it.name() != "label")
            .chain(force)
            .chain(protection)
            .chain(Freshness::PARAMETERS)
    }
}

/// The word of a path that says what it is about.
pub fn subject(path: &str) -> &str {
    let verbs = [
        "", "dry-run", "search", "wait", "bulk", "history", "revert", "undelete",
    ];
    let mut words = path.split('/');
    words.find(|it| !verbs.contains(it)).unwrap_or_default()
}
