//! The services of a node that belongs to a cluster.

use muster_api::Shared;
use muster_bmc_service::power;
use muster_raft::Cluster;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::Error;
use super::settings::Settings;
use crate::boot::Recorder;
use crate::dhcp::{self, Interfaces};
use crate::minority::Minority;
use crate::reconcile;
use crate::service_address::ServiceAddresses;
use crate::{boot, event_log, ra, tftp, upkeep};
use muster_config::ServeOptions;

/// Services that run.
pub struct Services {
    tasks: JoinSet<Result<(), Error>>,
    pub addresses: ServiceAddresses,
}

impl Services {
    /// Waits until a service fails, which none should.
    pub async fn failure(&mut self) -> Error {
        loop {
            match self.tasks.join_next().await {
                Some(Ok(Err(error))) => return error,
                Some(Err(error)) => return Error::Service(format!("a service failed: {error}")),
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
) -> Result<dhcp::Server, Error> {
    let dhcp_options = dhcp::Options {
        interfaces: interfaces(&options.dhcp_interfaces)?,
        dhcp_port: options.dhcp_port,
        proxy_port: options.proxy_dhcp_port,
        boot_port: options.boot_port,
        tftp_port: options.tftp_port,
        loader_dir: options.effective_loader_dir(),
        advertise: settings.advertise,
        recorder,
        service_addresses: ServiceAddresses::default(),
    };
    Ok(dhcp::Server::new(cluster.clone(), dhcp_options))
}

/// Starts all services; each ends when `stop` is cancelled.
pub fn start(
    app: &Shared,
    options: &ServeOptions,
    settings: &Settings,
    dhcp: dhcp::Server,
    minority: Minority,
    recorder: Recorder,
    stop: &CancellationToken,
) -> Services {
    let failed = |error: &dyn std::error::Error| Error::Service(muster_client::chain(error));
    let cluster = &app.cluster;
    let mut services = JoinSet::new();

    let work = app.clone().work();
    services.spawn(async move {
        work.await;
        Ok(())
    });

    let power = power::run(cluster.clone(), app.bmc_reader.clone());
    let token = stop.clone();
    services.spawn(async move {
        token.run_until_cancelled(power).await;
        Ok(())
    });
    let service_addresses = dhcp.service_addresses().clone();
    let keeping = service_addresses
        .clone()
        .run(cluster.clone(), minority.clone(), stop.clone());
    services.spawn(async move {
        keeping.await;
        Ok(())
    });
    let reachability = service_addresses.reachability().clone();
    let (probing, token) = (
        reachability.run(cluster.clone(), options.tftp_port),
        stop.clone(),
    );
    services.spawn(async move {
        token.run_until_cancelled(probing).await;
        Ok(())
    });
    let isos = boot::Isos::default();
    let boot_options = boot::Options {
        isos: isos.clone(),
        boot_port: options.boot_port,
        advertise: settings.advertise,
        loader_dir: options.effective_loader_dir(),
        recorder: recorder.clone(),
    };
    let (own, token) = (cluster.clone(), stop.clone());
    services.spawn(async move {
        boot::serve(own, boot_options, token)
            .await
            .map_err(|error| failed(&error))
    });

    let tftp_options = tftp::Options {
        isos,
        tftp_port: options.tftp_port,
        boot_port: options.boot_port,
        advertise: settings.advertise,
        loader_dir: options.effective_loader_dir(),
        recorder,
        service_addresses: service_addresses.clone(),
    };
    let (own, token) = (cluster.clone(), stop.clone());
    services.spawn(async move {
        tftp::serve(own, tftp_options, token)
            .await
            .map_err(|error| failed(&error))
    });

    let (own, token) = (cluster.clone(), stop.clone());
    let interfaces = dhcp.interfaces().clone();
    services.spawn(async move {
        ra::serve(own, interfaces, token).await;
        Ok(())
    });
    let token = stop.clone();
    services.spawn(async move { dhcp.serve(token).await.map_err(|error| failed(&error)) });
    let (own, token) = (cluster.clone(), stop.clone());
    services.spawn(async move {
        event_log::run(own, token).await;
        Ok(())
    });
    let (own, token) = (cluster.clone(), stop.clone());
    services.spawn(async move {
        token.run_until_cancelled(minority.watch(own)).await;
        Ok(())
    });
    let (own, token) = (cluster.clone(), stop.clone());
    services.spawn(async move {
        token.run_until_cancelled(upkeep::run(own)).await;
        Ok(())
    });
    let (own, token) = (cluster.clone(), stop.clone());
    services.spawn(async move {
        reconcile::run(own, token).await;
        Ok(())
    });
    Services {
        tasks: services,
        addresses: service_addresses,
    }
}

/// Reads `--dhcp-interfaces`.
pub fn interfaces(text: &str) -> Result<Interfaces, Error> {
    interfaces_of("--dhcp-interfaces", text)
}

/// Reads `--dns-interfaces`.
pub(super) fn dns_interfaces(options: &ServeOptions) -> Result<Interfaces, Error> {
    interfaces_of("--dns-interfaces", &options.dns_interfaces)
}

fn interfaces_of(flag: &str, text: &str) -> Result<Interfaces, Error> {
    let names: Vec<String> = text.split(',').map(|name| name.trim().to_owned()).collect();
    match text.trim() {
        "all" => Ok(Interfaces::All),
        "none" => Ok(Interfaces::None),
        _ if names.iter().all(|name| !name.is_empty()) => Ok(Interfaces::Named(names)),
        _ => Err(Error::Usage(format!(
            "{flag} must be `all`, `none`, or names separated by commas"
        ))),
    }
}
