//! Binds handlers to the endpoints that `muster_types` declares. The compiler checks the query and the body that a
//! handler takes, and the answer that it gives, against the declaration.

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::sync::LazyLock;

use axum::body::{Body, Bytes};
use axum::extract::rejection::{BytesRejection, FormRejection};
use axum::extract::{OriginalUri, State};
use axum::handler::Handler;
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, IntoResponseParts, Response};
use axum::routing::{MethodFilter, MethodRouter, on};
use axum::{Form, Json, Router, middleware};
use muster_types::Problem;
use muster_types::access::{ReturnedSignOn, SignOn, SignOnWish};
use muster_types::endpoint::{Dry, Endpoint};
use muster_types::routes::{DRY_RUN, ROOT, ROUTES, Route};
use muster_types::values::{Done, Raw};
use serde::Serialize;

use super::request::body::Document;
use super::request::extract::{Forced, KeyInPath, KindInPath, Params, ResourcePath};
use super::write::conditions::Conditions;
use super::write::{AuthenticatedCaller, dry_run};
use crate::SharedApp;
use crate::access::Access;

/// The routes by their whole path, as the router spells it. A key may contain slashes, unless a path goes on after it.
pub static TABLE: LazyLock<BTreeMap<String, Vec<&Route>>> = LazyLock::new(|| {
    let goes_on = |route: &'static Route| {
        let (start, rest) = route.path.split_once("/{")?;
        rest.contains('/').then_some(start)
    };
    let going_on: BTreeSet<&str> = ROUTES.iter().filter_map(goes_on).collect();
    let mut table = BTreeMap::<_, Vec<_>>::new();
    for route in ROUTES.iter() {
        let start = route
            .path
            .trim_start_matches(DRY_RUN)
            .strip_suffix("/{key}");
        let path = match start.is_some_and(|it| !going_on.contains(it)) {
            true => route.whole_path().replace("{key}", "{*key}"),
            false => route.whole_path(),
        };
        table.entry(path).or_default().push(route);
    }
    table
});

/// The handlers, by the names of their endpoints.
#[derive(Default)]
pub struct Handlers(BTreeMap<&'static str, MethodRouter<SharedApp>>);

impl Handlers {
    /// Lets a handler serve all routes of an endpoint.
    pub fn on<A, B, Q, H, T: 'static, Arguments>(
        &mut self,
        endpoint: &Endpoint<A, B, Q>,
        handler: H,
    ) where
        H: Handler<T, SharedApp> + Fits<A, B, Q, Arguments>,
    {
        let method = endpoint.declaration.method.to_uppercase().parse::<Method>();
        if let Some(filter) = method.ok().and_then(|it| MethodFilter::try_from(it).ok()) {
            self.0
                .insert(endpoint.declaration.name, on(filter, handler));
        }
    }

    /// The names of the endpoints that have a handler.
    #[cfg(feature = "test-support")]
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.0.keys().copied()
    }

    /// A router for some of the routes. The paths below [`ROOT`] are without it.
    pub fn router(&self, app: &SharedApp, is_meant: fn(&Route) -> bool) -> Router<SharedApp> {
        let mut router = Router::new();
        for (path, routes) in TABLE.iter() {
            let meant = routes.iter().filter(|it| is_meant(it));
            for (route, handler) in meant.filter_map(|it| Some((it, self.0.get(it.name)?.clone())))
            {
                let handler = match (route.dry, route.is_dry_run) {
                    (Dry::Report, true) => handler
                        .route_layer(middleware::from_fn_with_state(app.clone(), dry_run::report)),
                    (Dry::Always, _) | (_, true) => {
                        handler.route_layer(middleware::map_request(dry_run::begin))
                    }
                    (_, false) => handler,
                };
                router = router.route(path.trim_start_matches(ROOT), handler);
            }
        }
        router
    }
}

/// An answer of type `A` that is a response already.
pub struct Encoded<A>(Response, PhantomData<fn() -> A>);

impl<A> Encoded<A> {
    /// The answer, with headers.
    pub fn with(headers: impl IntoResponseParts, answer: A) -> Self
    where
        A: Serialize,
    {
        Self::new((headers, Json(answer)))
    }

    /// The answer about something new.
    pub fn created(headers: impl IntoResponseParts, answer: A) -> Self
    where
        A: Serialize,
    {
        Self::new((StatusCode::CREATED, headers, Json(answer)))
    }

    /// For an answer that the compiler cannot check: it lacks what its reader may not read, is written item by item,
    /// or comes from another node.
    pub fn new(response: impl IntoResponse) -> Self {
        Self(response.into_response(), PhantomData)
    }
}

impl<A> IntoResponse for Encoded<A> {
    fn into_response(self) -> Response {
        self.0
    }
}

/// What a handler may return for an endpoint whose answer is `A`.
#[diagnostic::on_unimplemented(
    message = "the endpoint answers with `{A}`, but the handler returns `{Self}`"
)]
pub trait Gives<A> {}

impl<A> Gives<A> for Json<A> {}
impl<A> Gives<A> for Encoded<A> {}
impl Gives<Done> for StatusCode {}
impl Gives<Done> for Response {}
impl Gives<Raw> for Response {}
impl<A, R: Gives<A>> Gives<A> for Result<R, Problem> {}

/// What a handler may take for an endpoint whose body is `B` and whose query is `Q`.
#[diagnostic::on_unimplemented(
    message = "the endpoint has the body `{B}` and the query `{Q}`, but the handler takes `{Self}`"
)]
pub trait Takes<B, Q> {}

impl<B, Q> Takes<B, Q> for Params<Q> {}
impl<B, Q> Takes<B, Q> for Document<B> {}
impl<B, Q> Takes<B, Q> for Result<Form<B>, FormRejection> {}
impl<Q> Takes<SignOn, Q> for Result<Bytes, BytesRejection> {}
impl<Q> Takes<SignOnWish, Q> for Result<Bytes, BytesRejection> {}
impl<Q> Takes<ReturnedSignOn, Q> for Result<Bytes, BytesRejection> {}
impl<Q> Takes<Raw, Q> for Body {}
impl<Q> Takes<(), Q> for Body {}

macro_rules! any_takes {
    ($($argument:ty),*) => { $(impl<B, Q> Takes<B, Q> for $argument {})* };
}

any_takes! { State<SharedApp>, Access, AuthenticatedCaller, KeyInPath, KindInPath, ResourcePath, Forced, Conditions, HeaderMap, Parts, OriginalUri }

/// A function whose arguments and result fit an endpoint.
pub trait Fits<A, B, Q, Arguments> {}

macro_rules! fits {
    ($($argument:ident)*) => {
        impl<A, B, Q, F, R, $($argument: Takes<B, Q>),*> Fits<A, B, Q, ($($argument,)*)> for F
        where
            F: FnOnce($($argument),*) -> R,
            R: Future<Output: Gives<A>>,
        {}
        fits!(@fewer $($argument)*);
    };
    (@fewer) => {};
    (@fewer $first:ident $($rest:ident)*) => { fits!($($rest)*); };
}

fits!(T1 T2 T3 T4 T5 T6 T7 T8);
