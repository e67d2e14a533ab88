//! Renders options whose values are templates. This happens outside the state's lock, so that a slow template delays
//! only the clients of its subnet.

use std::collections::BTreeMap;
use std::net::IpAddr;

use muster_input::options::is_template;
use muster_raft::Cluster;
use muster_render::template::{self, RenderContext, RenderJob};
use muster_storage::State;
use muster_storage::state::Classified;

use super::request::Request;

/// The result of each template, by its text.
pub type Rendered = BTreeMap<String, Result<String, String>>;

/// Whether the client has options to render on a subnet of its link.
pub fn needed(state: &State, client: &Classified<'_>) -> bool {
    templates(state, client).next().is_some()
}

/// Renders the options of the client's link for the client.
pub async fn render(cluster: &Cluster, request: &Request) -> Rendered {
    let link = request.client.link.first().copied();
    let (node, nodes) = template::nodes_for(cluster, link.map(IpAddr::V4));
    let jobs: Vec<(String, RenderJob)> = cluster.read(|state| {
        let context = RenderContext {
            machine: request
                .client
                .mac
                .and_then(|mac| state.machine_with_mac(mac)),
            node,
            nodes,
            // No machine token: anybody can read DHCP packets.
            token: None,
            client: None,
        };
        let client = Classified::from(&request.client);
        templates(state, &client)
            .map(|text| (text.to_owned(), RenderJob::text(state, &context, text)))
            .collect()
    });
    let rendered = template::on_pool(move || {
        let (texts, jobs): (Vec<_>, Vec<_>) = jobs.into_iter().unzip();
        let rendered = template::run_all(jobs).into_iter();
        let rendered = rendered.map(|text| text.map_err(|problem| problem.to_string()));
        texts.into_iter().zip(rendered).collect()
    });
    rendered.await.unwrap_or_default()
}

fn templates<'a>(state: &'a State, client: &'a Classified<'a>) -> impl Iterator<Item = &'a str> {
    state
        .subnets_of_link(&client.link)
        .flat_map(move |subnet| state.layers_of(client, subnet))
        .flat_map(|layer| layer.options.values())
        .map(String::as_str)
        .filter(|value| is_template(value))
}
