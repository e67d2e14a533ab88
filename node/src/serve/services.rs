//! The services of a node that belongs to a cluster.

use futures::{FutureExt as _, TryFutureExt as _};
use muster_api::SharedApp;
use muster_bmc_service::power;
use muster_raft::Cluster;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::ServeError;
use super::settings::Settings;
use crate::boot::Recorder;
use crate::dhcp::{self, Interfaces};
use crate::minority::Minority;
use crate::reconcile;
use crate::virtual_ip::VirtualIps;
use crate::{boot, event_log, tftp, upkeep};
use muster_config::ServeOptions;

/// Services that run.
pub struct Services {
    tasks: JoinSet<Result<(), ServeError>>,
    pub addresses: VirtualIps,
}

impl Services {
    /// Waits until a service fails, which none should.
    pub async fn failure(&mut self) -> ServeError {
        loop {
            match self.tasks.join_next().await {
                Some(Ok(Err(error))) => return error,
                Some(Err(error)) => {
                    return ServeError::Service(format!("a service failed: {error}"));
                }
                Some(Ok(Ok(()))) => {}
                None => std::future::pending::<()>().await,
            }
        }
    }

    /// Waits until all have ended, after they were told to stop.
    pub async fn finish(&mut self) {
        while let Some(ended) = self.tasks.join_next().await {
            if let Ok(Err(error)) = ended {
                tracing::warn!(%error, "a service failed while it was stopping");
            }
        }
    }
}

/// The DHCP service, which does not serve yet.
pub fn dhcp(
    cluster: &Cluster,
    options: &ServeOptions,
    settings: &Settings,
    recorder: Recorder,
    virtual_ips: VirtualIps,
) -> Result<dhcp::DhcpServer, ServeError> {
    let dhcp_options = dhcp::DhcpServiceOptions {
        interfaces: interfaces(&options.dhcp_interfaces)?,
        dhcp_port: options.dhcp_port,
        proxy_port: options.proxy_dhcp_port,
        boot_port: options.boot_port,
        tftp_port: options.tftp_port,
        loader_dir: options.effective_loader_dir(),
        advertise: settings.advertise,
        recorder,
        virtual_ips,
    };
    Ok(dhcp::DhcpServer::new(cluster.clone(), dhcp_options))
}

/// Starts all services; each ends when `stop` is cancelled.
pub fn start(
    app: &SharedApp,
    options: &ServeOptions,
    settings: &Settings,
    dhcp: dhcp::DhcpServer,
    minority: Minority,
    recorder: Recorder,
    stop: &CancellationToken,
) -> Services {
    let cluster = &app.cluster;
    let mut services = JoinSet::new();

    let virtual_ips = dhcp.virtual_ips().clone();
    let (keeper, reachability) = (virtual_ips.clone(), virtual_ips.reachability().clone());
    let stopping_by_themselves = [
        app.clone().work().boxed(),
        keeper
            .run(cluster.clone(), minority.clone(), stop.clone())
            .boxed(),
        event_log::run(cluster.clone(), stop.clone()).boxed(),
        reconcile::run(cluster.clone(), stop.clone()).boxed(),
    ];
    for service in stopping_by_themselves {
        services.spawn(service.map(Ok));
    }
    let endless = [
        power::run(cluster.clone(), app.bmc_reader.clone()).boxed(),
        reachability.run(cluster.clone(), options.tftp_port).boxed(),
        minority.watch(cluster.clone()).boxed(),
        upkeep::run(cluster.clone()).boxed(),
    ];
    for service in endless {
        let stopped = stop.clone().run_until_cancelled_owned(service);
        services.spawn(stopped.map(|_| Ok(())));
    }

    if !options.witness {
        serve_machines(
            &mut services,
            cluster,
            options,
            settings,
            dhcp,
            recorder,
            stop,
        );
    }
    Services {
        tasks: services,
        addresses: virtual_ips,
    }
}

/// Starts HTTP boot, TFTP and DHCP.
fn serve_machines(
    services: &mut JoinSet<Result<(), ServeError>>,
    cluster: &Cluster,
    options: &ServeOptions,
    settings: &Settings,
    dhcp: dhcp::DhcpServer,
    recorder: Recorder,
    stop: &CancellationToken,
) {
    let isos = boot::Isos::default();
    let boot_options = boot::BootServiceOptions {
        isos: isos.clone(),
        boot_port: options.boot_port,
        advertise: settings.advertise,
        loader_dir: options.effective_loader_dir(),
        recorder: recorder.clone(),
    };
    let virtual_ips = dhcp.virtual_ips().clone();
    let http = boot::serve(
        cluster.clone(),
        boot_options,
        virtual_ips.clone(),
        stop.clone(),
    );
    services.spawn(http.map_err(failed));

    let tftp_options = tftp::TftpServiceOptions {
        isos,
        tftp_port: options.tftp_port,
        boot_port: options.boot_port,
        advertise: settings.advertise,
        loader_dir: options.effective_loader_dir(),
        recorder,
        virtual_ips,
    };
    let tftp = tftp::serve(cluster.clone(), tftp_options, stop.clone());
    services.spawn(tftp.map_err(failed));
    services.spawn(dhcp.serve(stop.clone()).map_err(failed));
}

fn failed(error: impl std::error::Error) -> ServeError {
    ServeError::Service(muster_client::chain(&error))
}

/// Reads `--dhcp-interfaces`.
pub fn interfaces(text: &str) -> Result<Interfaces, ServeError> {
    interfaces_of("--dhcp-interfaces", text)
}

/// Reads `--dns-interfaces`.
pub(super) fn dns_interfaces(options: &ServeOptions) -> Result<Interfaces, ServeError> {
    interfaces_of("--dns-interfaces", &options.dns_interfaces)
}

fn interfaces_of(flag: &str, text: &str) -> Result<Interfaces, ServeError> {
    let names: Vec<String> = text.split(',').map(|name| name.trim().to_owned()).collect();
    match text.trim() {
        "all" => Ok(Interfaces::All),
        "none" => Ok(Interfaces::None),
        _ if names.iter().all(|name| !name.is_empty()) => Ok(Interfaces::Named(names)),
        _ => Err(ServeError::Usage(format!(
            "{flag} must be `all`, `none`, or names separated by commas"
        ))),
    }
}
