//! The start of a plugin, and its gRPC server.
//!
//! The provider listens on a Unix socket, and prints its path and a new certificate. It does not ask for the certificate
//! of the client, whose P-521 key ring cannot verify. Instead the socket is in a directory that only this user can enter.

use std::convert::Infallible;
use std::error::Error;
use std::fs::Permissions;
use std::future::ready;
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::parent_id;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use prost::Message;
use rustls::pki_types::PrivatePkcs8KeyDer;
use tempfile::TempDir;
use tokio::net::{UnixListener, UnixStream};
use tokio::signal::unix::{SignalKind, signal};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::body::Body;
use tonic::server::Grpc;
use tonic_prost::ProstCodec;

use crate::protocol::{ConfigureRequest, Empty};
use crate::provider::{self, Provider};

/// The longest directory for the socket, whose whole path must fit into about 100 bytes.
const TEMP_DIR_MAX: usize = 60;

/// The longest request. It has a resource three times.
const REQUEST_MAX: usize = 64 << 20;

/// How often the provider looks whether OpenTofu was killed.
const PARENT_CHECK: Duration = Duration::from_millis(100);

struct PluginServer {
    provider: Provider,
    tls: TlsAcceptor,
    ended: CancellationToken,
}

/// Serves until OpenTofu says so or is gone. It must run in a `LocalSet`.
pub async fn serve(provider: Provider) -> Result<(), Box<dyn Error>> {
    let parent = parent_id();
    // Ctrl-C reaches this process too. It must live on, so that OpenTofu can stop it and save the state.
    let _interrupts = signal(SignalKind::interrupt())?;
    let _terminations = signal(SignalKind::terminate())?;
    let dir = private_dir()?;
    let path = dir.path().join("provider.sock");
    let listener = UnixListener::bind(&path)?;
    let (tls, certificate) = new_identity()?;
    let ended = CancellationToken::new();
    let server = Rc::new(PluginServer {
        provider,
        tls,
        ended,
    });
    // The version of this line, and that of the protocol.
    writeln!(
        io::stdout(),
        "1|6|unix|{}|grpc|{certificate}",
        path.display()
    )?;
    while parent_id() == parent && !server.ended.is_cancelled() {
        tokio::select! {
            accepted = listener.accept() => {
                let (stream, _) = accepted?;
                tokio::task::spawn_local(converse(Rc::clone(&server), stream));
            }
            () = server.ended.cancelled() => {}
            () = tokio::time::sleep(PARENT_CHECK) => {}
        }
    }
    Ok(())
}

fn private_dir() -> io::Result<TempDir> {
    let mut base = std::env::temp_dir();
    if base.as_os_str().len() > TEMP_DIR_MAX {
        base = "/tmp".into();
    }
    tempfile::Builder::new()
        .prefix("muster-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(base)
}

/// TLS with a new key, and its certificate as OpenTofu reads it.
fn new_identity() -> Result<(TlsAcceptor, String), Box<dyn Error>> {
    let made = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()])?;
    let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
    let crypto = Arc::new(muster_client::outbound::crypto());
    let mut config = rustls::ServerConfig::builder_with_provider(crypto)
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key.into())?;
    config.alpn_protocols = vec![b"h2".to_vec()];
    let certificate = STANDARD_NO_PAD.encode(made.cert.der());
    Ok((TlsAcceptor::from(Arc::new(config)), certificate))
}

/// Runs the calls of a connection on this thread.
#[derive(Clone)]
struct ThisThread;

impl<F: Future + 'static> hyper::rt::Executor<F> for ThisThread {
    fn execute(&self, call: F) {
        tokio::task::spawn_local(call);
    }
}

/// Serves one connection. If it fails, OpenTofu says so.
async fn converse(server: Rc<PluginServer>, stream: UnixStream) {
    let Ok(stream) = server.tls.accept(stream).await else {
        return;
    };
    let service = hyper::service::service_fn(move |request: Request<Incoming>| {
        let server = Rc::clone(&server);
        async move { Ok::<_, Infallible>(route(&server, request).await) }
    });
    let mut builder = http2::Builder::new(ThisThread);
    // However many instances wait, the call that stops them must get through.
    builder.max_concurrent_streams(None::<u32>);
    let _ = builder
        .serve_connection(TokioIo::new(stream), service)
        .await;
}

async fn route(server: &PluginServer, request: Request<Incoming>) -> Response<Body> {
    let provider = &server.provider;
    let path = request.uri().path().to_owned();
    match path.strip_prefix("/tfplugin6.Provider/").unwrap_or(&path) {
        "GetProviderSchema" => unary(request, |_: Empty| ready(provider.schemas())).await,
        // The schemas check the types, and plans and nodes the rest.
        "ValidateProviderConfig" | "ValidateResourceConfig" | "ValidateDataResourceConfig" => {
            unary(request, |_: Empty| ready(Empty {})).await
        }
        "ConfigureProvider" => {
            unary(request, |it: ConfigureRequest| {
                ready(provider.configure(&it))
            })
            .await
        }
        "UpgradeResourceState" => unary(request, |it| ready(provider::upgrade(it))).await,
        "ReadResource" => unary(request, |it| provider.read(it)).await,
        "ReadDataSource" => unary(request, |it| provider.read_data(it)).await,
        "ImportResourceState" => unary(request, |it| provider.import(it)).await,
        "PlanResourceChange" => unary(request, |it| provider.plan(it)).await,
        "ApplyResourceChange" => unary(request, |it| provider.apply(it)).await,
        "StopProvider" => unary(request, |_: Empty| ready(provider.stop())).await,
        "/plugin.GRPCController/Shutdown" => {
            server.ended.cancel();
            unary(request, |_: Empty| ready(Empty {})).await
        }
        _ => Status::unimplemented("this provider does not have this call").into_http(),
    }
}

/// Answers a call that has one request and one answer.
async fn unary<Q, A, F>(request: Request<Incoming>, call: impl Fn(Q) -> F) -> Response<Body>
where
    Q: Message + Default + Send + 'static,
    A: Message + Send + 'static,
    F: Future<Output = A>,
{
    let service = tower::service_fn(move |request: tonic::Request<Q>| {
        let answer = call(request.into_inner());
        async move { Ok::<_, Status>(tonic::Response::new(answer.await)) }
    });
    let mut grpc = Grpc::new(ProstCodec::<A, Q>::new()).max_decoding_message_size(REQUEST_MAX);
    grpc.unary(service, request).await
}
