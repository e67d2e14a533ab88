//! Packets that come to this node and leave it by the host's routes, not on the link of one interface.

use std::sync::Arc;

use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::interfaces::Routed;
use super::service::DhcpService;
use super::socket::{LinkSockets, Port};
use super::{DhcpServiceOptions, receive_loop};

/// The sockets for these packets, if they can be opened.
#[derive(Default)]
pub struct Routes {
    open: Option<(Arc<LinkSockets>, CancellationToken)>,
    /// Whether the failure to open them was already logged.
    logged: bool,
}

impl Routes {
    /// Opens the sockets if they are not open, and serves the packets that `routed` allows.
    pub fn follow(
        &mut self,
        routed: &Routed,
        service: &Arc<DhcpService>,
        options: &DhcpServiceOptions,
        tasks: &mut JoinSet<()>,
        shutdown: &CancellationToken,
    ) {
        if let Some((link, stop)) = &self.open
            && !stop.is_cancelled()
        {
            return link.set_routed(routed);
        }
        self.open = None;
        let link = match LinkSockets::open_routed(options.dhcp_port, options.proxy_port) {
            Ok(link) => Arc::new(link),
            Err(problem) => {
                if !std::mem::replace(&mut self.logged, true) {
                    tracing::warn!(
                        error = %problem,
                        port = options.dhcp_port,
                        "another program uses this port alone, so replies to relays ignore the host's routes and \
                         leave on the interface on which the request came in"
                    );
                }
                return service.set_routes(None);
            }
        };
        link.set_routed(routed);
        service.set_routes(Some(Arc::clone(&link)));
        let stop = shutdown.child_token();
        for port in [Port::Server, Port::BootServer] {
            let (service, link) = (Arc::clone(service), Arc::clone(&link));
            tasks.spawn(receive_loop(service, link, port, stop.clone()));
        }
        self.open = Some((link, stop));
    }
}
