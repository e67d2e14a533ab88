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
    pub code: Code,
    /// For people: what happened, and what to do next.
    pub detail: String,
    /// Further members: `field`, `line`, `column`.
    pub more: Map<String, Value>,
}

macro_rules! codes {
    ($($code:ident = $word:literal, $status:ident, $title:literal;)*) => {
        /// The kind of a problem. Its word is stable, so programs can rely on it.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Code {
            $(#[doc = $title] $code,)*
        }

        impl Code {
            /// Every code. The reference is generated from this.
            pub const ALL: &[Self] = &[$(Self::$code),*];

            /// The word as it is sent.
            pub fn word(self) -> &'static str {
                match self { $(Self::$code => $word,)* }
            }

            /// The HTTP status of a problem with this code.
            pub fn status(self) -> StatusCode {
                match self { $(Self::$code => StatusCode::$status,)* }
            }

            /// What it means, in one line.
            pub fn title(self) -> &'static str {
                match self { $(Self::$code => $title,)* }
            }
        }
    };
}

codes! {
    Malformed = "malformed", BAD_REQUEST, "The request is malformed";
    Unauthorized = "unauthorized", UNAUTHORIZED, "Valid credentials are required";
    Forbidden = "forbidden", FORBIDDEN, "The user is not allowed to do this";
    NotFound = "not_found", NOT_FOUND, "The object or path does not exist";
    MethodNotAllowed = "method_not_allowed", METHOD_NOT_ALLOWED, "The path does not support this method";
    Exists = "exists", CONFLICT, "The object already exists";
    Conflict = "conflict", CONFLICT, "The request conflicts with the current state";
    InUse = "in_use", CONFLICT, "The object is used by another object";
    TooManyDeletions = "too_many_deletions", CONFLICT, "The apply would delete more objects than the request allows";
    Protected = "protected", CONFLICT, "A machine is in use, and the request does not override that";
    DataLoss = "data_loss", CONFLICT, "The request would erase data that it has not accepted to lose";
    PlanChanged = "plan_changed", CONFLICT, "The request would no longer do what its dry run has shown";
    NoMachines = "no_machines", CONFLICT, "The pool has too few free machines that fit";
    NotMet = "not_met", CONFLICT, "The condition was not met in time";
    UnsupportedMediaType = "unsupported_media_type", UNSUPPORTED_MEDIA_TYPE, "The body has a type or an encoding that the API does not read";
    Locked = "locked", LOCKED, "The machine is locked";
    AddressTaken = "address_taken", CONFLICT, "The address is held for another client";
    NotForClient = "not_for_client", CONFLICT, "The client may not have this address";
    Unrenderable = "unrenderable", UNPROCESSABLE_ENTITY, "A machine could not boot or render its templates";
    TokenRefused = "token_refused", CONFLICT, "The token is not valid";
    Gone = "gone", GONE, "The history no longer goes back that far";
    Stale = "stale", PRECONDITION_FAILED, "The object has changed, or another condition is not met";
    KeyReused = "key_reused", UNPROCESSABLE_ENTITY, "The idempotency key was already used for another request";
    KeysFull = "keys_full", SERVICE_UNAVAILABLE, "Too many idempotency keys are stored";
    Forgotten = "forgotten", GATEWAY_TIMEOUT, "The request may already have been applied";
    TooSlow = "too_slow", REQUEST_TIMEOUT, "The request arrived too slowly";
    TooLarge = "too_large", PAYLOAD_TOO_LARGE, "The request is too large";
    Invalid = "invalid", UNPROCESSABLE_ENTITY, "A value is not valid";
    UnknownField = "unknown_field", UNPROCESSABLE_ENTITY, "The field does not exist";
    Template = "template", UNPROCESSABLE_ENTITY, "The template has an error";
    Internal = "internal", INTERNAL_SERVER_ERROR, "The node failed to handle the request";
    Unavailable = "unavailable", SERVICE_UNAVAILABLE, "The request cannot be handled right now";
    Slowed = "slowed", TOO_MANY_REQUESTS, "There were too many wrong passwords; wait, or use a token";
    NoSpace = "no_space", INSUFFICIENT_STORAGE, "The disk is full";
    SingleCopy = "single_copy", INSUFFICIENT_STORAGE, "Only one node or one room can store the file";
    Quota = "quota", INSUFFICIENT_STORAGE, "The quota for artifacts is used up";
    NotReady = "not_ready", SERVICE_UNAVAILABLE, "The node is not ready";
    Timeout = "timeout", GATEWAY_TIMEOUT, "It is unknown whether the write was applied";
}

words! {
    /// Tells problems with the same code apart, so that no program has to read the `detail`.
    pub enum ProblemReason {
        InstallRunning = "install_running",
        MissingField = "missing_field",
        MissingSecret = "missing_secret",
        OtherDhcpServer = "other_dhcp_server",
        UnknownTask = "unknown_task",
    }
}

impl From<&Rejection> for Code {
    fn from(rejection: &Rejection) -> Self {
        match rejection {
            Rejection::NotFound { .. } => Self::NotFound,
            Rejection::Exists { .. } => Self::Exists,
            Rejection::Conflict(_) | Rejection::Unerasable(_) => Self::Conflict,
            Rejection::NoMachines(_) | Rejection::NoErasableMachines(_) => Self::NoMachines,
            Rejection::Protected { .. } => Self::Protected,
            Rejection::DataLoss { .. } => Self::DataLoss,
            Rejection::PlanChanged => Self::PlanChanged,
            Rejection::Stale { .. } => Self::Stale,
            Rejection::Invalid { .. } => Self::Invalid,
            Rejection::InUse { .. } => Self::InUse,
            Rejection::Locked { .. } => Self::Locked,
            Rejection::AddressTaken { .. } => Self::AddressTaken,
            Rejection::NotForClient { .. } => Self::NotForClient,
            Rejection::TokenRefused => Self::TokenRefused,
            Rejection::Revoked => Self::Unauthorized,
            Rejection::Forgotten => Self::Forgotten,
            Rejection::KeyReused => Self::KeyReused,
            Rejection::KeysFull => Self::KeysFull,
            Rejection::TooLarge { .. } => Self::TooLarge,
            Rejection::Quota { .. } => Self::Quota,
        }
    }
}

impl Problem {
    /// A problem by its code.
    pub fn new(code: Code, detail: impl Into<String>) -> Self {
        Self {
            status: code.status(),
            code,
            // Somebody may have typed a token in place of a name, and programs log their errors.
            detail: crate::bearer::masked(detail.into()),
            more: Map::new(),
        }
    }

    /// A value that is not valid; `field` is the path of its field.
    pub fn invalid(field: &str, problem: impl Into<String>) -> Self {
        Self::of_field(Code::Invalid, field, format!("{field}: {}", problem.into()))
    }

    /// A problem of a field. Names a character in it that looks like another one: often that is the cause.
    pub fn of_field(code: Code, field: &str, mut detail: String) -> Self {
        if let Some(strange) = look_alike(&detail) {
            detail = format!("{detail}; {strange}");
        }
        Self::new(code, detail).with("field", field)
    }

    /// Refuses a list in `field` whose `count` of items is more than one request may have.
    pub fn if_too_many(field: &str, count: usize, max: usize) -> Result<(), Self> {
        if count <= max {
            return Ok(());
        }
        let problem = format!("can have at most {max} items; send the others in further requests");
        Err(Self::invalid(field, problem))
    }

    /// A parameter of the query that is not valid.
    pub fn of_parameter(name: &str, problem: &str) -> Self {
        Self::new(Code::Malformed, format!("{name}: {problem}")).with("parameter", name)
    }

    /// There is no object of this kind with this key.
    pub fn not_found(kind: &str, key: &str) -> Self {
        Self::new(Code::NotFound, format!("{kind} `{key}` does not exist"))
    }

    /// Adds a member.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.more.insert(name.to_owned(), value.into());
        self
    }

    /// Adds the reason.
    #[must_use]
    pub fn because(self, reason: ProblemReason) -> Self {
        self.with("reason", reason.as_str())
    }

    /// Ends the detail with words that name a parameter or a flag. A client that has neither leaves them out.
    #[must_use]
    pub fn advising(mut self, advice: &str) -> Self {
        if advice.is_empty() {
            return self;
        }
        self.detail.push_str(advice);
        let whole = format!("{}{advice}", self.advice().unwrap_or_default());
        self.with("advice", whole)
    }

    /// What [`Problem::advising`] has added.
    pub fn advice(&self) -> Option<&str> {
        self.more.get("advice").and_then(Value::as_str)
    }

    /// The reason, if the problem has one.
    pub fn reason(&self) -> Option<ProblemReason> {
        self.more.get("reason")?.as_str().map(ProblemReason::from)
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

    /// The body of the answer.
    pub fn to_value(&self) -> Value {
        let mut body = self.more.clone();
        let common = json!({
            "type": format!("urn:muster:problem:{}", self.code.word()),
            "title": self.code.title(),
            "status": self.status.as_u16(),
            "detail": self.detail,
            "code": self.code.word(),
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
            } => Self::new(Code::Forbidden, why)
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
        let problem = Self::new(Code::from(&rejection), rejection.to_string());
        if rejection.is_for_running_install() {
            return problem.because(ProblemReason::InstallRunning);
        }
        match rejection {
            Rejection::Invalid { field, .. } => {
                Self::of_field(problem.code, &field, problem.detail)
            }
            Rejection::Exists { kind, key } => Self::new(
                problem.code,
                format!("{kind} `{key}` exists already; change that one instead of creating it"),
            ),
            Rejection::Stale { current } => {
                let detail = match current.0 {
                    0 => "the object no longer exists".to_owned(),
                    now => format!("the object has changed and is now at revision {now}"),
                };
                let detail = format!("{detail}; read it again before you write");
                Self::new(Code::Stale, detail).with("current", current.0)
            }
            // A failed release stores the text of the rejection, so that one cannot change.
            Rejection::Locked { machine, reason } => {
                let reason = match reason.is_empty() {
                    true => reason,
                    false => format!(" ({reason})"),
                };
                let detail = format!("machine `{machine}` is locked{reason}; unlock it first");
                Self::new(problem.code, detail)
                    .advising(&format!(", with `muster machines unlock {machine}`"))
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
            | Rejection::Conflict(_)
            | Rejection::NoMachines(_)
            | Rejection::NoErasableMachines(_)
            | Rejection::Unerasable(_)
            | Rejection::Protected { .. }
            | Rejection::DataLoss { .. }
            | Rejection::PlanChanged
            | Rejection::InUse { .. }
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
        Self::new(Code::Gone, gone.to_string())
    }
}
