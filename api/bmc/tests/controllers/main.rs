//! Orders and readings against simulated Redfish controllers. The clock is paused, so their minutes take no time.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod answers;
mod boot;
mod changes;
mod hardware;
mod messages;
mod orders;
mod reading;
mod simulated;

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use muster_bmc::order::{Ending, Fence, Firmware, NoTurn, carry_out};
use muster_bmc::{Session, Target};
use muster_model::command::Actor;
use muster_model::{
    Bmc, BmcIdentity, Power, PowerAction, PowerOrder, PowerPhase, PowerStep, Revision, Sha256,
    Timestamp,
};
use rustls::ServerConfig;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_rustls::TlsAcceptor;

use simulated::{PASSWORD, Simulated, USER};

type Shared = Arc<Mutex<Simulated>>;

/// A simulated controller on a port of this host.
struct Bench {
    shared: Shared,
    bmc: Bmc,
    /// What the cluster has recorded of it.
    power: Power,
    _tasks: JoinSet<()>,
}

impl Bench {
    #[allow(deprecated)] // Upstream prefers post-quantum algorithms, which need another C library.
    async fn start(simulated: Simulated) -> Self {
        let made = rcgen::generate_simple_self_signed(["controller".to_owned()]).unwrap();
        let key = made.signing_key.serialize_der().try_into().unwrap();
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let tls = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![made.cert.der().clone()], key)
            .unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let bmc = Bmc {
            address: format!("https://{}", listener.local_addr().unwrap()),
            user: USER.to_owned(),
            certificate: Some(Sha256::of(made.cert.der())),
            ..Bmc::default()
        };
        let shared = Arc::new(Mutex::new(simulated));
        let mut tasks = JoinSet::new();
        tasks.spawn(serve(
            listener,
            TlsAcceptor::from(Arc::new(tls)),
            Arc::clone(&shared),
        ));
        tasks.spawn(keep_clock_in_step());
        Self {
            shared,
            bmc,
            power: Power::default(),
            _tasks: tasks,
        }
    }

    fn controller(&self) -> MutexGuard<'_, Simulated> {
        self.shared.lock().unwrap()
    }

    fn session(&self) -> Session {
        let mut target = Target::new(&self.bmc, PASSWORD.to_owned(), |_| None).unwrap();
        target.recall(&self.power);
        Session::new(target)
    }

    async fn order(&self, action: PowerAction) -> Ending {
        self.order_for(action, Firmware::Unknown).await
    }

    /// Carries out an order, and checks that nothing was sent without a turn.
    async fn order_for(&self, action: PowerAction, firmware: Firmware) -> Ending {
        let order = PowerOrder {
            order: Revision(1),
            action,
            phase: PowerPhase::Waiting,
            step: None,
            batch: None,
            install: None,
            ordered_at: Timestamp(0),
            ordered_by: Actor("admin".to_owned()),
            ended: None,
            change: None,
            task: None,
        };
        let mut session = self.session();
        let mut turns = Turns {
            shared: Arc::clone(&self.shared),
            last: None,
        };
        let ending = carry_out(&mut session, &mut turns, (&self.power, &order), firmware).await;
        session.close().await;
        assert_eq!(self.controller().changes_without_turn, 0);
        ending.expect("the order has lost its turn")
    }

    #[track_caller]
    fn has_done(&self, ending: &Ending, expected: &[&str]) {
        assert_eq!(ending.phase, PowerPhase::Done, "{ending:?}");
        assert_eq!(self.controller().done, expected, "{ending:?}");
    }
}

/// Gives turns as the state does: never for an earlier step, and one for a reset.
struct Turns {
    shared: Shared,
    last: Option<PowerStep>,
}

impl Fence for Turns {
    async fn take(&mut self, step: PowerStep, _: &BmcIdentity) -> Result<(), NoTurn> {
        if self.last > Some(step) || self.last == Some(step) && !step.is_repeatable() {
            return Err(NoTurn::NotNow);
        }
        self.last = Some(step);
        self.shared.lock().unwrap().turn = Some(Instant::now());
        Ok(())
    }
}

/// A paused clock jumps to the next timer while a packet is on its way. With this it moves in small steps, and leaves
/// the kernel time for the packet.
async fn keep_clock_in_step() {
    loop {
        sleep(Duration::from_millis(20)).await;
        std::thread::sleep(Duration::from_micros(50));
    }
}

async fn serve(listener: TcpListener, acceptor: TlsAcceptor, shared: Shared) {
    while let Ok((stream, _)) = listener.accept().await {
        stream.set_nodelay(true).unwrap();
        let acceptor = acceptor.clone();
        let shared = Arc::clone(&shared);
        tokio::spawn(async move {
            let Ok(stream) = acceptor.accept(stream).await else {
                return;
            };
            let service =
                hyper::service::service_fn(move |request| answer(Arc::clone(&shared), request));
            let builder = hyper::server::conn::http1::Builder::new();
            let _ = builder
                .serve_connection(TokioIo::new(stream), service)
                .await;
        });
    }
}

async fn answer(
    shared: Shared,
    request: Request<Incoming>,
) -> Result<Response<Full<Bytes>>, hyper::Error> {
    let (head, body) = request.into_parts();
    let body = body.collect().await?.to_bytes();
    let body: serde_json::Value = serde_json::from_slice(&body).unwrap_or_default();
    let (reply, delay) = {
        let mut controller = shared.lock().unwrap();
        (controller.answer(&head, &body), controller.delay)
    };
    sleep(delay).await;
    let version = shared.lock().unwrap().http_version;
    let mut response = Response::builder().status(reply.status).version(version);
    for (name, value) in reply.headers {
        response = response.header(name, value);
    }
    let text = if reply.body.is_null() {
        String::new()
    } else {
        reply.body.to_string()
    };
    Ok(response.body(Full::new(Bytes::from(text))).unwrap())
}
