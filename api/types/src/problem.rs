//! The only map from errors to HTTP: RFC 9457 problem details.

use http::StatusCode;
use muster_model::Rejection;
use muster_model::access::Denied;
use muster_model::state::Gone;
use serde_json::{Map, Value, json};

use crate::nearest::look_alike;

/// An error of the API: what went wrong, and what to do about it.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{detail}")]
pub struct Problem {
    /// HTTP status.
    pub status: StatusCode,
    /// Stable code, for programs.
    pub code: &'static str,
    /// For people: what happened, and what to do next.
    pub detail: String,
    /// Further members: `field`, `line`, `column`.
    pub more: Map<String, Value>,
}

/// Every code with its status and title; the reference is generated from it.
pub const CODES: &[(&str, StatusCode, &str)] = &[
    (
        "malformed",
        StatusCode::BAD_REQUEST,
        "The request is malformed",
    ),
    (
        "unauthorized",
        StatusCode::UNAUTHORIZED,
        "Valid credentials are required",
    ),
    (
        "forbidden",
        StatusCode::FORBIDDEN,
        "The user is not allowed to do this",
    ),
    (
        "not_found",
        StatusCode::NOT_FOUND,
        "The object or path does not exist",
    ),
    (
        "method_not_allowed",
        StatusCode::METHOD_NOT_ALLOWED,
        "The path does not support this method",
    ),
    ("exists", StatusCode::CONFLICT, "The object already exists"),
    (
        "conflict",
        StatusCode::CONFLICT,
        "The request conflicts with the current state",
    ),
    (
        "in_use",
        StatusCode::CONFLICT,
        "The object is used by another object",
    ),
    (
        "too_many_deletions",
        StatusCode::CONFLICT,
        "The apply would delete more objects than the request allows",
    ),
    (
        "not_met",
        StatusCode::CONFLICT,
        "The condition was not met in time",
    ),
    (
        "unsupported_media_type",
        StatusCode::UNSUPPORTED_MEDIA_TYPE,
        "The body has a type or an encoding that the API does not read",
    ),
    ("locked", StatusCode::LOCKED, "The machine is locked"),
    (
        "address_taken",
        StatusCode::CONFLICT,
        "The address is held for another client",
    ),
    (
        "not_for_client",
        StatusCode::CONFLICT,
        "The client may not have this address",
    ),
    (
        "unrenderable",
        StatusCode::UNPROCESSABLE_ENTITY,
        "A machine could not boot or render its templates",
    ),
    (
        "token_refused",
        StatusCode::CONFLICT,
        "The token is not valid",
    ),
    (
        "gone",
        StatusCode::GONE,
        "The history no longer goes back that far",
    ),
    (
        "stale",
        StatusCode::PRECONDITION_FAILED,
        "The object has changed, or another condition is not met",
    ),
    (
        "key_reused",
        StatusCode::UNPROCESSABLE_ENTITY,
        "The idempotency key was already used for another request",
    ),
    (
        "keys_full",
        StatusCode::SERVICE_UNAVAILABLE,
        "Too many idempotency keys are stored",
    ),
    (
        "forgotten",
        StatusCode::GATEWAY_TIMEOUT,
        "The request may already have been applied",
    ),
    (
        "too_slow",
        StatusCode::REQUEST_TIMEOUT,
        "The request arrived too slowly",
    ),
    (
        "too_large",
        StatusCode::PAYLOAD_TOO_LARGE,
        "The request is too large",
    ),
    (
        "invalid",
        StatusCode::UNPROCESSABLE_ENTITY,
        "A value is not valid",
    ),
    (
        "unknown_field",
        StatusCode::UNPROCESSABLE_ENTITY,
        "The field does not exist",
    ),
    (
        "template",
        StatusCode::UNPROCESSABLE_ENTITY,
        "The template has an error",
    ),
    (
        "internal",
        StatusCode::INTERNAL_SERVER_ERROR,
        "The node failed to handle the request",
    ),
    (
        "unavailable",
        StatusCode::SERVICE_UNAVAILABLE,
        "The request cannot be handled right now",
    ),
    (
        "slowed",
        StatusCode::TOO_MANY_REQUESTS,
        "There were too many wrong passwords; wait, or use a token",
    ),
    (
        "no_space",
        StatusCode::INSUFFICIENT_STORAGE,
        "The disk is full",
    ),
    (
        "quota",
        StatusCode::INSUFFICIENT_STORAGE,
        "The quota for artifacts is used up",
    ),
    (
        "not_ready",
        StatusCode::SERVICE_UNAVAILABLE,
        "The node is not ready",
    ),
    (
        "timeout",
        StatusCode::GATEWAY_TIMEOUT,
        "It is unknown whether the write was applied",
    ),
];

impl Problem {
    /// A problem by its code, which is one of [`CODES`].
    pub fn new(code: &'static str, detail: impl Into<String>) -> Self {
        let status = CODES
            .iter()
            .find(|(known, _, _)| *known == code)
            .map_or(StatusCode::INTERNAL_SERVER_ERROR, |(_, status, _)| *status);
        Self {
            status,
            code,
            // Somebody may have typed a token in place of a name, and programs log their errors.
            detail: crate::bearer::masked(detail.into()),
            more: Map::new(),
        }
    }

    /// A value that is not valid; `field` is the path of its field.
    pub fn invalid(field: &str, problem: impl Into<String>) -> Self {
        Self::of_field("invalid", field, format!("{field}: {}", problem.into()))
    }

    /// A problem of a field. Names a character in it that looks like another one: often that is the cause.
    pub fn of_field(code: &'static str, field: &str, mut detail: String) -> Self {
        if let Some(strange) = look_alike(&detail) {
            detail = format!("{detail}; {strange}");
        }
        Self::new(code, detail).with("field", field)
    }

    /// A parameter of the query that is not valid.
    pub fn of_parameter(name: &str, problem: &str) -> Self {
        Self::new("malformed", format!("{name}: {problem}")).with("parameter", name)
    }

    /// There is no object of this kind with this key.
    pub fn not_found(kind: &str, key: &str) -> Self {
        Self::new("not_found", format!("{kind} `{key}` does not exist"))
    }

    /// Adds a member.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.more.insert(name.to_owned(), value.into());
        self
    }

    /// The path of the field that the problem is about.
    pub fn field(&self) -> Option<&str> {
        self.more.get("field").and_then(Value::as_str)
    }

    /// Puts `context` before the detail.
    #[must_use]
    pub fn inside(mut self, context: &str) -> Self {
        self.detail = format!("{context}: {}", self.detail);
        self
    }

    fn title(&self) -> &'static str {
        let known = CODES.iter().find(|(code, _, _)| *code == self.code);
        known.map_or("Unknown problem", |(_, _, title)| title)
    }

    /// The body of the answer.
    pub fn to_value(&self) -> Value {
        let mut body = self.more.clone();
        let common = json!({
            "type": format!("urn:muster:problem:{}", self.code),
            "title": self.title(),
            "status": self.status.as_u16(),
            "detail": self.detail,
            "code": self.code,
        });
        if let Value::Object(common) = common {
            body.extend(common);
        }
        Value::Object(body)
    }
}

impl From<Denied> for Problem {
    fn from(denied: Denied) -> Self {
        match denied {
            Denied::Hidden { kind, key } => Self::not_found(kind, &key),
            Denied::Forbidden {
                verb,
                scope,
                key,
                why,
            } => Self::new("forbidden", why)
                .with("verb", verb.word())
                .with("kind", scope.word())
                .with("key", key),
        }
    }
}

#[cfg(feature = "axum")]
impl axum_core::response::IntoResponse for Problem {
    fn into_response(self) -> axum_core::response::Response {
        use http::{HeaderValue, header};

        /// Seconds after which a client is told to try again. By then there usually is a new leader.
        const RETRY_AFTER_SECS: u32 = 1;

        let mut response = (self.status, self.to_value().to_string()).into_response();
        let headers = response.headers_mut();
        headers.insert(
            header::CONTENT_TYPE,
            HeaderValue::from_static("application/problem+json"),
        );
        match self.status {
            StatusCode::UNAUTHORIZED => {
                headers.append(
                    header::WWW_AUTHENTICATE,
                    HeaderValue::from_static("Basic realm=\"muster\", charset=\"UTF-8\""),
                );
                headers.append(
                    header::WWW_AUTHENTICATE,
                    HeaderValue::from_static("Bearer realm=\"muster\""),
                );
            }
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS => {
                headers.insert(header::RETRY_AFTER, HeaderValue::from(RETRY_AFTER_SECS));
            }
            _ => {}
        }
        // For the layers around the handler.
        response.extensions_mut().insert(self);
        response
    }
}

impl From<Rejection> for Problem {
    fn from(rejection: Rejection) -> Self {
        let problem = Self::new(rejection.code(), rejection.to_string());
        match rejection {
            Rejection::Invalid { field, .. } => {
                Self::of_field(problem.code, &field, problem.detail)
            }
            Rejection::Stale { current } => {
                let detail = match current.0 {
                    0 => "the object no longer exists".to_owned(),
                    now => format!("the object has changed and is now at revision {now}"),
                };
                let detail = format!("{detail}; read it again before you write");
                Self::new("stale", detail).with("current", current.0)
            }
            Rejection::Forgotten => Self::new(
                problem.code,
                "this request may already have been applied; read the object before you retry",
            ),
            Rejection::Quota { quota, left } => {
                let detail = format!(
                    "only {left} of the {quota} bytes for artifacts are free; delete artifacts that are \
                     not used, or raise `artifacts.quota_bytes` in the settings"
                );
                Self::new(problem.code, detail)
            }
            Rejection::NotFound { .. }
            | Rejection::Exists { .. }
            | Rejection::Conflict(_)
            | Rejection::InUse { .. }
            | Rejection::Locked { .. }
            | Rejection::AddressTaken { .. }
            | Rejection::NotForClient { .. }
            | Rejection::TokenRefused
            | Rejection::Revoked
            | Rejection::KeyReused
            | Rejection::KeysFull
            | Rejection::TooLarge { .. } => problem,
        }
    }
}

impl From<Gone> for Problem {
    fn from(gone: Gone) -> Self {
        Self::new("gone", gone.to_string())
    }
}
