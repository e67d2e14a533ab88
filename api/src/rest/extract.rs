//! Reads queries, paths and headers of requests. Errors become problems.

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use serde::de::DeserializeOwned;

use super::dry_run::DryRun;
use super::routes::ROOT;
use super::write::{Caller, IdempotencyKey};
use crate::access::Access;
use crate::problem::Problem;

/// The query.
pub struct Params<T>(pub T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequestParts<S> for Params<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Query::try_from_uri(&parts.uri)
            .map(|Query(query)| Self(query))
            .map_err(|error| Problem::new("malformed", error.body_text()))
    }
}

/// The rest of the path: a key.
pub struct Key(pub String);

impl<S: Send + Sync> FromRequestParts<S> for Key {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        <Path<String> as FromRequestParts<S>>::from_request_parts(parts, state)
            .await
            .map(|Path(key)| Self(key))
            .map_err(|error| Problem::new("malformed", error.body_text()))
    }
}

/// The user of the request, as [`crate::auth`] found it, and its idempotency key.
pub struct On(pub Caller);

impl<S: Send + Sync> FromRequestParts<S> for On {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let access = Access::from_request_parts(parts, state).await?;
        let key = parts.extensions.get::<IdempotencyKey>().cloned();
        let dry_run = parts.extensions.get::<DryRun>().cloned();
        // A dry run neither uses up a key nor gets the answer of an earlier write.
        let key = key.filter(|_| dry_run.is_none());
        Ok(Self(Caller {
            access,
            key,
            dry_run,
        }))
    }
}

/// A header as text.
pub fn text(headers: &HeaderMap, name: header::HeaderName) -> Result<Option<&str>, Problem> {
    headers
        .get(&name)
        .map(|value| value.to_str().map(str::trim))
        .transpose()
        .map_err(|_| Problem::new("malformed", format!("the header {name} is not valid text")))
}

/// 201 for what is new.
pub fn created(new: bool) -> StatusCode {
    if new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    }
}

/// The header that says where something new is. Names have only characters that need no escaping.
pub fn location(path: &[&str]) -> [(header::HeaderName, String); 1] {
    [(header::LOCATION, format!("{ROOT}/{}", path.join("/")))]
}
