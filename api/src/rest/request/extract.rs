//! Reads queries, paths and headers of requests. Errors become problems.

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use muster_storage::model::ObjectKind;
use muster_types::query::Force;
use muster_types::resource::Resource;
use muster_types::routes::{ROOT, Route};
use muster_types::{Code, Problem};
use serde::de::DeserializeOwned;

/// The query.
pub struct Params<T>(pub T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequestParts<S> for Params<T> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        Query::try_from_uri(&parts.uri)
            .map(|Query(query)| Self(query))
            .map_err(|error| Problem::new(Code::Malformed, error.body_text()))
    }
}

/// The parameter `force`, which every write takes.
pub struct Forced(pub Force);

impl<S: Send + Sync> FromRequestParts<S> for Forced {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        Ok(Self(Params::from_request_parts(parts, state).await?.0))
    }
}

/// The resource in the path.
pub struct ResourcePath(pub Resource);

impl<S: Send + Sync> FromRequestParts<S> for ResourcePath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let resource = parts.extensions.get::<&Route>().and_then(|it| it.resource);
        resource
            .map(Self)
            .ok_or_else(|| Problem::new(Code::Internal, "the route has no resource"))
    }
}

/// The kind of object in the path.
pub struct KindInPath(pub ObjectKind);

impl<S: Send + Sync> FromRequestParts<S> for KindInPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        match ResourcePath::from_request_parts(parts, state).await? {
            ResourcePath(Resource::Objects(kind)) => Ok(Self(kind)),
            ResourcePath(_) => Err(Problem::new(
                Code::Internal,
                "the route has no kind of object",
            )),
        }
    }
}

/// The rest of the path: a key.
pub struct KeyInPath(pub String);

impl<S: Send + Sync> FromRequestParts<S> for KeyInPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        <Path<String> as FromRequestParts<S>>::from_request_parts(parts, state)
            .await
            .map(|Path(key)| Self(key))
            .map_err(|error| Problem::new(Code::Malformed, error.body_text()))
    }
}

/// A header as text.
pub fn text(headers: &HeaderMap, name: header::HeaderName) -> Result<Option<&str>, Problem> {
    headers
        .get(&name)
        .map(|value| value.to_str().map(str::trim))
        .transpose()
        .map_err(|_| {
            Problem::new(
                Code::Malformed,
                format!("the header {name} is not valid text"),
            )
        })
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
