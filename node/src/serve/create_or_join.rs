//! Starts the node as a member of a cluster: it creates a cluster, joins one, or belongs to one already.

use std::io;
use std::path::Path;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable as _};
use muster_api::auth;
use muster_raft::{Cluster, Limits, NodeOptions, Start, Timing, belongs_to_cluster};
use muster_types::random;

use super::files::write_file;
use super::settings::{Settings, peers, token_file};
use super::{ServeError, system};
use muster_config::ServeOptions;

/// The pauses between attempts to join.
const RETRIES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(250))
    .with_max_delay(Duration::from_secs(5))
    .without_max_times();

/// How often the token file is read while it is empty.
const TOKEN_PAUSE: Duration = Duration::from_millis(250);

/// Creates a cluster, joins one, or resumes. To join, it tries again and again until it succeeds.
pub(super) async fn create_or_join(
    data_dir: &Path,
    options: &ServeOptions,
    settings: &Settings,
) -> Result<Cluster, ServeError> {
    if belongs_to_cluster(data_dir)? {
        if options.found {
            tracing::info!("this node belongs to a cluster already, so it ignores --found");
        }
        let cluster =
            Cluster::start(cluster_options(data_dir, options, settings, Start::Resume)).await?;
        cluster.search_peers_at(peers(options));
        return Ok(cluster);
    }
    if options.found {
        let admin_password_hash = first_password(data_dir, options).await?;
        let start = Start::Found {
            admin_password_hash,
        };
        return Ok(Cluster::start(cluster_options(data_dir, options, settings, start)).await?);
    }
    join(data_dir, options, settings).await
}

async fn join(
    data_dir: &Path,
    options: &ServeOptions,
    settings: &Settings,
) -> Result<Cluster, ServeError> {
    let peers = peers(options);
    let path = token_file(options).unwrap_or(Path::new(""));
    let attempt = || async {
        let start = Start::Join {
            peers: peers.clone(),
            token: join_token(path).await,
        };
        Cluster::start(cluster_options(data_dir, options, settings, start)).await
    };
    let joined = attempt
        .retry(RETRIES)
        .when(|error| !matches!(error, muster_raft::ClusterError::TokenRefused))
        .notify(|error, _| match error {
            // Somebody may be copying the file at this moment.
            muster_raft::ClusterError::BadToken => {
                let file = path.display();
                tracing::warn!(%error, %file, "cannot join the cluster yet; trying again");
            }
            _ => tracing::warn!(%error, ?peers, "cannot join the cluster yet; trying again"),
        });
    Ok(joined.await?)
}

/// Waits until somebody has written a token to the file, and reads it.
async fn join_token(path: &Path) -> String {
    let file = path.display();
    let read = || async {
        match tokio::fs::read_to_string(path).await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
            other => other,
        }
    };
    let mut told = false;
    loop {
        let text = read.retry(RETRIES).notify(|error, _| {
            tracing::warn!(%file, %error, "cannot read the join token yet; trying again");
        });
        let text = text.await.unwrap_or_default();
        if !text.trim().is_empty() {
            return text.trim().to_owned();
        }
        if !told {
            tracing::info!(%file, "waiting for a join token");
            told = true;
        }
        tokio::time::sleep(TOKEN_PAUSE).await;
    }
}

fn cluster_options(
    data_dir: &Path,
    options: &ServeOptions,
    settings: &Settings,
    start: Start,
) -> NodeOptions {
    NodeOptions {
        data_dir: data_dir.to_owned(),
        node_name: settings.node_name.clone(),
        advertise: settings.advertise,
        listen: settings.listen.clone(),
        peer_port: options.peer_port,
        api_port: options.api_port,
        boot_port: options.boot_port,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        witness: options.witness,
        room: options.room.clone().filter(|room| !room.is_empty()),
        start,
        timing: timing(options),
        limits: Limits::default(),
        unsafe_no_sync: options.unsafe_no_sync,
    }
}

/// How fast the cluster reacts: by default as fast as a busy small machine allows.
fn timing(options: &ServeOptions) -> Timing {
    let default = Timing::default();
    match options.election_ms {
        None => default,
        Some(election) => Timing {
            heartbeat: (election / 6).max(1),
            election: election.max(6),
        },
    }
}

/// The hash of the first password of `admin`: the one in the file, or a random one that is left in
/// the data directory.
async fn first_password(data_dir: &Path, options: &ServeOptions) -> Result<String, ServeError> {
    let failed = |problem: muster_types::Problem| ServeError::Service(problem.detail);
    let password = match &options.admin_password_file {
        Some(path) => {
            let text = std::fs::read_to_string(path)
                .map_err(system(format!("cannot read {}", path.display())))?;
            muster_cli::without_blank_lines(&text).to_owned()
        }
        None => {
            let password = random::random_secret().map_err(failed)?;
            let path = data_dir.join("admin-password");
            write_file(&path, format!("{password}\n").as_bytes(), 0o600)?;
            tracing::info!(
                file = %path.display(),
                "this file has the random password of `admin`; note it down, then delete the file"
            );
            password
        }
    };
    muster_input::check_new_secret("the password of `admin`", &password.as_str().into())
        .map_err(|problem| ServeError::Usage(problem.detail))?;
    auth::hash_password(password).await.map_err(failed)
}
