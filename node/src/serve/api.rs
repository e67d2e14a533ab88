//! Where the API listens, from before the node belongs to a cluster until it ends.

use std::path::{Path, PathBuf};

use muster_api::rest;
use muster_api::server::{self, Serving, SocketFile};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::settings::Settings;
use super::{ServeError, bootstrap_tls, system};
use crate::tcp_port::TcpPort;
use crate::virtual_ip::{EssentialService, VirtualIps};

/// The console of a node in a cluster.
pub(super) fn console(cluster: &muster_raft::Cluster) -> axum::Router {
    let cluster = cluster.clone();
    muster_console::router(move || {
        let node = |it: &muster_storage::model::Member| muster_console::ConsoleNode {
            name: it.name.clone(),
            api: (it.address, it.api_port).into(),
        };
        cluster.read(|state| state.members().map(node).collect())
    })
}

/// Logs where the console is, and on a new site what to do next.
pub(super) fn announce_console(cluster: &muster_raft::Cluster) {
    let Some(url) = cluster.read(|state| Some(state.member(cluster.node_id())?.console_url()))
    else {
        return;
    };
    if cluster.read(|state| state.boot_subnets().next().is_none()) {
        tracing::info!(%url, "this site has no subnet yet; run `muster init`, or open the web console");
    } else {
        tracing::info!(%url, "the web console is ready");
    }
}

/// The listeners of the API, up from the first moment.
pub(super) struct Api {
    pub serving: Serving,
    stop: CancellationToken,
    tasks: Vec<JoinHandle<()>>,
    _socket: SocketFile,
}

impl Api {
    pub fn listen(
        data_dir: &Path,
        settings: &Settings,
        virtual_ips: &VirtualIps,
    ) -> Result<Self, ServeError> {
        let why = "this node does not belong to a cluster yet, or is still starting";
        let tls = bootstrap_tls::self_signed(&settings.node_name, settings.advertise)?;
        let serving = Serving::new(
            rest::waiting(why).merge(muster_console::router(Vec::new)),
            tls,
        );
        let stop = CancellationToken::new();
        let path: PathBuf = data_dir.join("muster.sock");
        let unix = server::listen_unix(&path)
            .map_err(system(format!("cannot listen on {}", path.display())))?;
        let socket = SocketFile(path);
        let port = settings.api_port;
        let tcp = TcpPort {
            service: EssentialService::Api,
            port,
            configure: |_| Ok(()),
        };
        let tcp = tcp
            .open(&settings.listen, virtual_ips)
            .map_err(system(format!(
                "cannot listen on TCP port {port} (--api-port)"
            )))?;
        let tasks = vec![
            tokio::spawn(server::serve_unix(unix, serving.clone(), stop.clone())),
            tokio::spawn(server::serve_tls(tcp, serving.clone(), stop.clone())),
        ];
        Ok(Self {
            serving,
            stop,
            tasks,
            _socket: socket,
        })
    }

    pub async fn finish(self) {
        self.stop.cancel();
        for task in self.tasks {
            let _ = task.await;
        }
    }
}
