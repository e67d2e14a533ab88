//! Sign-on with a provider. These routes take no credentials: the provider's token is the proof.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::rejection::{BytesRejection, FormRejection};
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Form, Json, Router};
use muster_client::oidc::flow::{Flow, random};
use muster_input::read;
use muster_site::cluster_error::OrProblem as _;
use muster_storage::journal::Origin;
use muster_storage::model::Provider;
use muster_types::access::{
    self as api, BegunSignOn, Logout, NewSession, ReturnedSignOn, SignOn, SignOnOffer,
    SignOnOffers, SignOnWish,
};
use muster_types::{Code, Problem};
use tokio::sync::Semaphore;

use crate::oidc::{self};
use crate::rest::handlers::Encoded;
use crate::rest::handlers::Handlers;
use crate::{App, SharedApp, audit, server};

/// The longest body, in bytes. Anybody can send one. A token with a thousand groups fits.
const BODY_MAX: usize = 128 << 10;

const NO_STORE: [(&str, &str); 1] = [("cache-control", "no-store")];

/// Addresses share this many queues, and each works on this many requests at a time. So strangers take little memory.
const QUEUES: usize = 32;
const AT_ONCE: usize = 8;

/// How long a request may take, with its wait and its body.
const PATIENCE: Duration = Duration::from_secs(30);

type Queues = (SharedApp, Arc<[Semaphore; QUEUES]>, RandomState);

pub fn bind(handlers: &mut Handlers) {
    handlers.on(&api::LIST_SIGN_ON_OFFERS, providers);
    handlers.on(&api::SIGN_ON, sign_on);
    handlers.on(&api::BEGIN_SIGN_ON, begin);
    handlers.on(&api::FINISH_SIGN_ON, finish);
    handlers.on(&api::SIGN_OFF, logout);
}

/// Limits what strangers can make these routes do.
pub fn limited(router: Router<SharedApp>, app: SharedApp) -> Router<SharedApp> {
    let queues: Queues = (
        app,
        Arc::new([const { Semaphore::const_new(AT_ONCE) }; QUEUES]),
        RandomState::new(),
    );
    router
        .route_layer(DefaultBodyLimit::max(BODY_MAX))
        .route_layer(middleware::from_fn_with_state(queues, take_turns))
}

async fn take_turns(
    State((app, queues, hasher)): State<Queues>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let (parts, body) = request.into_parts();
    let queue = hasher.hash_one(origin(&app, &parts).address.map(audit::network)) as usize % QUEUES;
    let answer = async {
        let _turn = queues[queue].acquire().await;
        next.run(Request::from_parts(parts, body)).await
    };
    let answer = tokio::time::timeout(PATIENCE, answer).await;
    answer.map_err(|_| Problem::new(Code::Unavailable, "the SSO login took too long; try again"))
}

async fn providers(State(app): State<SharedApp>) -> Result<Json<SignOnOffers>, Problem> {
    let offers =
        |state: &muster_storage::State| state.all::<Provider>().cloned().map(Into::into).collect();
    // Without a quorum the sign-on would fail only after the person has been to the provider.
    let items = app.cluster.read_linear(offers).await.or_problem()?;
    Ok(Json(SignOnOffers { items, next: None }))
}

async fn sign_on(
    State(app): State<SharedApp>,
    parts: Parts,
    body: Result<Bytes, BytesRejection>,
) -> Result<Encoded<NewSession>, Problem> {
    let given: SignOn = read_body(body, "JSON with `id_token`")?;
    let granted = oidc::sign_on(&app, origin(&app, &parts), &given).await?;
    Ok(Encoded::created(NO_STORE, granted))
}

async fn begin(
    State(app): State<SharedApp>,
    body: Result<Bytes, BytesRejection>,
) -> Result<Encoded<BegunSignOn>, Problem> {
    let wish: SignOnWish = read_body(body, "JSON with `provider` and `redirect_url`")?;
    let offer = offer(&app, &wish.provider).await?;
    let (state, nonce, verifier) = (random(), random(), random());
    let page = Flow::new(&offer, verifier.clone()).await;
    let page = page.and_then(|flow| flow.page(&wish.redirect_url, &state, &nonce));
    let url = page.map_err(failure(Code::Unavailable, &offer))?.into();
    Ok(Encoded::with(
        NO_STORE,
        BegunSignOn {
            url,
            state,
            nonce,
            verifier,
        },
    ))
}

async fn finish(
    State(app): State<SharedApp>,
    parts: Parts,
    body: Result<Bytes, BytesRejection>,
) -> Result<Encoded<NewSession>, Problem> {
    let back: ReturnedSignOn = read_body(body, "JSON with the code of the provider")?;
    let offer = offer(&app, &back.provider).await?;
    let flow = Flow::new(&offer, back.verifier).await;
    let flow = flow.map_err(failure(Code::Unavailable, &offer))?;
    let returned = back.returned.into_iter().collect();
    let tokens = flow
        .finish(&returned, &back.redirect_url, &back.nonce)
        .await;
    let tokens = tokens.map_err(failure(Code::Unauthorized, &offer))?;
    let granted = oidc::sign_on(&app, origin(&app, &parts), &tokens).await?;
    Ok(Encoded::created(NO_STORE, granted))
}

async fn offer(app: &App, name: &str) -> Result<SignOnOffer, Problem> {
    let find = |state: &muster_storage::State| state.get::<Provider>(name).cloned();
    let found = app.cluster.read_linear(find).await.or_problem()?;
    let found = found.ok_or_else(|| Problem::not_found("provider", name))?;
    Ok(found.into())
}

fn failure(code: Code, offer: &SignOnOffer) -> impl Fn(String) -> Problem {
    move |why| {
        Problem::new(
            code,
            format!("cannot log in with provider `{}`: {why}", offer.name),
        )
    }
}

fn read_body<T: serde::de::DeserializeOwned + schemars::JsonSchema>(
    body: Result<Bytes, BytesRejection>,
    expected: &str,
) -> Result<T, Problem> {
    let body = body.map_err(|error| unreadable(error.status(), expected))?;
    let body = read::json(&body).map_err(|_| unreadable(StatusCode::BAD_REQUEST, expected))?;
    muster_input::read_as(body.into())
}

async fn logout(
    State(app): State<SharedApp>,
    parts: Parts,
    form: Result<Form<Logout>, FormRejection>,
) -> Result<Response, Problem> {
    let form = form.map_err(|error| unreadable(error.status(), "a form with `logout_token`"))?;
    match oidc::sign_off(&app, origin(&app, &parts), &form.logout_token).await {
        // Back-Channel Logout §2.8 asks for 400.
        Err(problem) if problem.code == Code::Unauthorized => {
            Err(Problem::new(Code::Malformed, problem.detail))
        }
        done => done.map(|()| NO_STORE.into_response()),
    }
}

fn origin(app: &App, parts: &Parts) -> Origin {
    let address = app
        .cluster
        .read(|state| server::client_address(state, &parts.headers, &parts.extensions));
    Origin {
        node: app.cluster.node_name().to_owned(),
        address,
        ..Origin::default()
    }
}

fn unreadable(status: StatusCode, expected: &str) -> Problem {
    match status {
        StatusCode::PAYLOAD_TOO_LARGE => Problem::new(
            Code::TooLarge,
            format!("the body has more than {BODY_MAX} bytes; let the provider send fewer groups"),
        ),
        _ => Problem::new(
            Code::Malformed,
            format!("the body cannot be read; send {expected}"),
        ),
    }
}
