//! `muster serve`: builds a node, runs it, and drains it.

mod address;
mod api;
mod bootstrap_tls;
mod create_or_join;
mod drain;
mod files;
mod interface_flags;
mod node_api;
mod services;
mod settings;

use std::io::{self, Write as _};
use std::path::Path;
use std::time::Duration;

use muster_api::{App, rest};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

use api::Api;
use create_or_join::create_or_join;
use drain::{drain, step_out};
use files::make_data_dir;
use node_api::NodeApi;
pub use services::interfaces;
use settings::Settings;

use crate::agents::Agents;
use crate::backups::{self, Backups};
use crate::boot::{Recorder, Tree, https};
use crate::doctor::site::Inspector;
use crate::minority::Minority;
use crate::notify::{feed_watchdog, notify};
use crate::spans::Spans;
use crate::telemetry::{self, ProcessLog};
use crate::virtual_ip::VirtualIps;
use muster_config::ServeOptions;

/// How long running threads may take to end. A store should not be writing when the process ends, but a
/// template that never ends must not keep the process alive.
const THREADS: Duration = Duration::from_secs(2);

/// How many open files are enough for all connections and the stores.
const FILES_MIN: u64 = 32_768;

/// Why a node does not run.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The flags are wrong or do not fit together. systemd does not restart the node after this, so it is only for
    /// errors that cannot go away by themselves.
    #[error("{0}")]
    Usage(String),
    /// Logs or metrics.
    #[error(transparent)]
    Telemetry(#[from] telemetry::TelemetryError),
    /// The system refused something.
    #[error("{doing}: {source}")]
    System {
        /// What the node could not do.
        doing: String,
        /// What the system said.
        source: io::Error,
    },
    /// The cluster.
    #[error(transparent)]
    Cluster(#[from] muster_raft::ClusterError),
    /// A service could not start, or failed.
    #[error("{0}")]
    Service(String),
}

impl ServeError {
    fn exit_code(&self) -> u8 {
        match self {
            Self::Usage(_)
            | Self::Cluster(
                muster_raft::ClusterError::Config(_) | muster_raft::ClusterError::NeedsDecision(_),
            ) => 2,
            Self::Telemetry(_) | Self::System { .. } | Self::Cluster(_) | Self::Service(_) => 1,
        }
    }
}

fn system(doing: impl Into<String>) -> impl FnOnce(io::Error) -> ServeError {
    let doing = doing.into();
    move |source| ServeError::System { doing, source }
}

/// Whether a node could start with these options, as far as that can be known before.
pub fn check(data_dir: &Path, options: &ServeOptions) -> Result<(), ServeError> {
    let address = settings::prepare(data_dir, options)?.find(Duration::ZERO)?;
    Settings::new(options, address)?;
    backups::Schedule::of(options, data_dir).map_err(ServeError::Usage)?;
    interface_flags::check(options)
}

/// Runs a node until it is told to stop; the exit code.
pub fn main(data_dir: &Path, options: &ServeOptions) -> u8 {
    // With huge pages an empty node takes 50 % more memory. A kernel without huge pages refuses
    // this call.
    let _ = nix::sys::prctl::set_thp_disable(true);
    // Only the owner can read the files of a node, even if somebody else has created the directory.
    // A file that others may read gets its own mode.
    nix::sys::stat::umask(nix::sys::stat::Mode::from_bits_truncate(0o077));
    let result = telemetry::log(&options.log_level, options.log_format)
        .map_err(ServeError::from)
        .and_then(|log| {
            open_more_files();
            // This path works even if a newer version has replaced the binary since.
            muster_render::template::isolate(Path::new("/proc/self/exe"));
            let processors = std::thread::available_parallelism().map_or(1, usize::from);
            let runtime =
                muster_raft::runtime(processors).map_err(system("cannot start threads"))?;
            let result = runtime.block_on(run(data_dir, options, &log));
            runtime.shutdown_timeout(THREADS);
            if let Err(error) = &result {
                tracing::debug!(?error, "the node stops because of an error");
            }
            result
        });
    match result {
        Ok(()) => 0,
        Err(error) => {
            // Nobody may be reading any more.
            let _ = writeln!(io::stderr(), "muster: {error}");
            error.exit_code()
        }
    }
}

/// Raises the limit of open files as far as the system allows. Otherwise the stores might not be
/// able to open a file when many clients are connected.
fn open_more_files() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    let raised = getrlimit(Resource::RLIMIT_NOFILE).and_then(|(_, hard)| {
        setrlimit(Resource::RLIMIT_NOFILE, hard, hard)?;
        Ok(hard)
    });
    match raised {
        Ok(limit) if limit >= FILES_MIN => {}
        Ok(limit) => tracing::warn!(
            limit,
            "this node can open too few files at a time; raise the limit to {FILES_MIN} (LimitNOFILE= in the \
             systemd unit, or ulimit -Hn)"
        ),
        Err(error) => tracing::warn!(%error, "cannot raise the limit of open files"),
    }
}

async fn run(data_dir: &Path, options: &ServeOptions, log: &ProcessLog) -> Result<(), ServeError> {
    let address_finder = settings::prepare(data_dir, options)?;
    backups::Schedule::of(options, data_dir).map_err(ServeError::Usage)?;
    let metrics = telemetry::metrics()?;
    tokio::spawn(telemetry::keep_up(metrics.clone(), log.dropped.clone()));
    let mut stop_signal = StopSignal::new()?;

    let settings = tokio::select! {
        address = address_finder.wait() => Settings::new(options, address?)?,
        () = stop_signal.wait() => return Ok(()),
    };

    interface_flags::check(options)?;

    make_data_dir(data_dir)?;
    let virtual_ips = VirtualIps::default();
    let api = Api::listen(data_dir, &settings, &virtual_ips)?;
    let begun = tokio::select! {
        cluster = create_or_join(data_dir, options, &settings) => Some(cluster?),
        () = stop_signal.wait() => None,
    };
    let Some(cluster) = begun else {
        tracing::info!("stopped before this node belonged to a cluster");
        api.finish().await;
        return Ok(());
    };
    address_finder.record(settings.advertise)?;
    let options = &match cluster.is_witness() {
        true => options.of_witness(),
        false => options.clone(),
    };
    let backups =
        Backups::new(backups::Schedule::of(options, data_dir).map_err(ServeError::Usage)?);

    let stopping = CancellationToken::new();
    let spans = match options.otlp_endpoint.as_deref() {
        // Machines can boot without traces.
        Some(url) if !url.is_empty() => Spans::export(url, &cluster).unwrap_or_else(|error| {
            tracing::warn!(url, %error, "cannot export traces");
            Spans::default()
        }),
        _ => Spans::default(),
    };
    let recorder = Recorder::start(cluster.clone(), spans, stopping.clone());
    let dhcp = services::dhcp(
        &cluster,
        options,
        &settings,
        recorder.clone(),
        virtual_ips.clone(),
    )?;
    let dns = crate::dns::DnsService::new(
        cluster.clone(),
        options.dns_port,
        services::dns_interfaces(options)?,
        virtual_ips,
    );
    tokio::spawn(
        stopping
            .clone()
            .run_until_cancelled_owned(dns.clone().serve()),
    );
    let dhcp6 = crate::dhcp6::Dhcp6Server::new(cluster.clone(), &dhcp);
    tokio::spawn(
        stopping
            .clone()
            .run_until_cancelled_owned(dhcp6.clone().serve()),
    );
    let ra = crate::ra::RaServer::default();
    let interfaces = dhcp.interfaces().clone();
    tokio::spawn(
        ra.clone()
            .serve(cluster.clone(), interfaces, stopping.clone()),
    );
    let publisher = crate::dns_update::Publisher::new(cluster.clone());
    tokio::spawn(
        stopping
            .clone()
            .run_until_cancelled_owned(publisher.clone().run()),
    );
    let minority = Minority::default();
    let agents = Agents::new(cluster.clone(), stopping.clone());
    let node_api = NodeApi {
        step_logs: agents.logs.clone(),
        agent_calls: agents.calls.clone(),
        cluster: cluster.clone(),
        metrics,
        minority: minority.clone(),
        log: log.recent.clone(),
        inspector: Inspector {
            cluster: cluster.clone(),
            dhcp: dhcp.clone(),
            dhcp6,
            ra,
            dns,
            publisher,
            backups: backups.clone(),
            data_dir: data_dir.to_owned(),
            options: options.clone(),
        },
    };
    let app = App::new(cluster.clone(), node_api.clone(), stopping.clone());
    cluster.answer_with(node_api.answerer(app.consoles.clone()));
    recorder.audit_by(&app);
    let tree = Tree::new(
        cluster.clone(),
        &options.effective_loader_dir(),
        recorder.clone(),
    );
    let mut router = rest::router(app.clone()).merge(api::console(&cluster));
    if !options.witness {
        router = router.merge(https::router(tree)).merge(agents.router());
    }
    let calls = agents.calls.clone().keep(cluster.clone());
    tokio::spawn(stopping.clone().run_until_cancelled_owned(calls));
    tokio::spawn(agents.run());
    tokio::spawn(
        stopping
            .clone()
            .run_until_cancelled_owned(backups.run(app.clone())),
    );
    api.serving.set_for(router, &cluster);
    let mut services = services::start(
        &app, options, &settings, dhcp, minority, recorder, &stopping,
    );
    // The status may still say that the node waits for its address.
    notify("STATUS=");
    notify("READY=1");
    tokio::spawn(feed_watchdog(cluster.clone()));
    tracing::info!(
        node = settings.node_name,
        node_id = %cluster.node_id(),
        address = %settings.advertise,
        "serving"
    );
    api::announce_console(&cluster);

    let failure = tokio::select! {
        () = stop_signal.wait() => None,
        failure = services.failure() => Some(failure),
        why = cluster.diverges() => {
            let router = rest::out_of_service(app.clone(), why).merge(api::console(&cluster));
            api.serving.set_for(router, &cluster);
            step_out(&stopping, &mut services).await;
            stop_signal.wait().await;
            None
        }
    };
    notify("STOPPING=1");
    drain(&app, &stopping, services, api).await;
    match failure {
        None => Ok(()),
        Some(failure) => Err(failure),
    }
}

/// SIGTERM or SIGINT.
struct StopSignal {
    terminate: tokio::signal::unix::Signal,
    interrupt: tokio::signal::unix::Signal,
}

impl StopSignal {
    fn new() -> Result<Self, ServeError> {
        let listen = |kind| signal(kind).map_err(system("cannot listen for signals"));
        Ok(Self {
            terminate: listen(SignalKind::terminate())?,
            interrupt: listen(SignalKind::interrupt())?,
        })
    }

    async fn wait(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}
