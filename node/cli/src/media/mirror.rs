//! Requests to a mirror. The user and the password of a URL are sent, but never shown.

use std::fmt;
use std::time::Duration;

use hyper_util::client::proxy::matcher::Matcher;
use muster_client::{chain, outbound};
use muster_model::Sha256;
use reqwest::{Client, Proxy, Response, StatusCode, Url, header};

use crate::CliError;

/// How long a mirror may take to accept a connection, and how long it may then be silent.
const CONNECT_WAIT: Duration = Duration::from_secs(15);
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// The most bytes of a file that is read into memory.
const SMALL_MAX: usize = 16 << 20;

/// The word for no proxy, as apt has it.
const DIRECT: &str = "DIRECT";

/// Why a mirror did not give a file.
#[derive(Debug, thiserror::Error)]
pub enum FetchError {
    #[error(
        "the mirror has no {0}; check the URL of the mirror, or give another one with --mirror"
    )]
    Missing(String),
    #[error(
        "{url} has the SHA-256 {found}, not {expected}; the mirror is damaged or being updated. Try again later, or use another one"
    )]
    Differs {
        url: String,
        found: Sha256,
        expected: Sha256,
    },
    #[error("cannot fetch {url}: {problem}; try again, or give another --mirror or --proxy")]
    Broken { url: String, problem: String },
    #[error("the mirror refuses {0} (403 Forbidden); check the URL of the mirror and its password")]
    Forbidden(String),
    #[error(
        "{0} is a web page, not the file; a proxy or the mirror may want you to sign in. Check the URL, or give another --mirror or --proxy"
    )]
    WebPage(String),
    #[error(transparent)]
    Other(#[from] CliError),
}

impl From<FetchError> for CliError {
    fn from(error: FetchError) -> Self {
        match error {
            FetchError::Other(error) => error,
            error => Self::Failed(error.to_string()),
        }
    }
}

/// The URL of a mirror. As text it has no credentials and no last slash.
#[derive(Clone)]
pub struct Address(Url);

impl Address {
    pub fn parse(text: &str) -> Result<Self, CliError> {
        let is_folder = |url: &Url| url.query().or(url.fragment()).is_none();
        match Url::parse(text) {
            Ok(url) if matches!(url.scheme(), "http" | "https") && is_folder(&url) => Ok(Self(url)),
            _ => Err(CliError::Usage(
                "the URL of the mirror is not valid; write http://HOST/PATH or https://HOST/PATH"
                    .to_owned(),
            )),
        }
    }

    pub fn has_credentials(&self) -> bool {
        !self.0.username().is_empty() || self.0.password().is_some()
    }

    /// The URL with its credentials.
    pub fn url(&self) -> &Url {
        &self.0
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}{}",
            self.0.origin().ascii_serialization(),
            self.0.path().trim_end_matches('/')
        )
    }
}

pub struct Mirror {
    pub address: Address,
    http: Client,
    /// The proxy that requests go through, for messages.
    proxy: Option<String>,
}

/// The proxy that reqwest takes from the environment for a mirror.
fn proxy_of_environment(mirror: &Address) -> Option<String> {
    let proxy = Matcher::from_system().intercept(&mirror.to_string().parse().ok()?)?;
    let (host, scheme) = (proxy.uri().authority()?, mirror.0.scheme());
    Some(format!(
        "{host} of the variable {scheme}_proxy or all_proxy"
    ))
}

/// Whether a file that should be checksums, a signature or an index of apt is HTML.
fn is_web_page(bytes: &[u8]) -> bool {
    let start = String::from_utf8_lossy(bytes.get(..512).unwrap_or(bytes)).to_lowercase();
    start
        .trim_start_matches(|c: char| c.is_whitespace() || c == '\u{feff}')
        .starts_with('<')
        && ["<!doctype html", "<html", "<head", "<body"]
            .iter()
            .any(|tag| start.contains(tag))
}

impl Mirror {
    /// Without a proxy, that of the environment is used.
    pub fn new(address: Address, proxy: Option<&str>) -> Result<Self, CliError> {
        let invalid = || {
            CliError::Usage("the URL of the proxy is not valid; write http://HOST:PORT".to_owned())
        };
        let through = proxy
            .filter(|it| *it != DIRECT)
            .map(Proxy::all)
            .transpose()
            .map_err(|_| invalid())?;
        let builder = || {
            let builder = outbound::http()
                .connect_timeout(CONNECT_WAIT)
                .read_timeout(SILENCE_MAX);
            match (&through, proxy) {
                (Some(through), _) => builder.proxy(through.clone()),
                (None, Some(_)) => builder.no_proxy(),
                (None, None) => builder,
            }
        };
        // A host without any authorities can still use plain HTTP.
        let http = builder()
            .build()
            .or_else(|_| builder().tls_certs_only([]).build())
            .map_err(|error| match through {
                Some(_) => invalid(),
                None => CliError::Failed(chain(&error)),
            })?;
        let proxy = match proxy {
            Some(DIRECT) => None,
            Some(given) => Some(given.to_owned()),
            None => proxy_of_environment(&address),
        };
        // Its URL may have a password.
        let proxy = proxy.and_then(|url| url.rsplit('@').next().map(str::to_owned));
        Ok(Self {
            address,
            http,
            proxy,
        })
    }

    /// The URL of a file, for people.
    pub fn shown(&self, path: &str) -> String {
        format!("{}/{path}", self.address)
    }

    pub fn broken(&self, path: &str, problem: impl fmt::Display) -> FetchError {
        FetchError::Broken {
            url: self.shown(path),
            problem: problem.to_string(),
        }
    }

    /// Asks for a file from an offset on. The answer may also be the whole file, or say that it is not that long.
    pub async fn get(&self, path: &str, from: u64) -> Result<Response, FetchError> {
        let mut request = self.http.get(format!(
            "{}/{path}",
            self.address.0.as_str().trim_end_matches('/')
        ));
        if from > 0 {
            request = request.header(header::RANGE, format!("bytes={from}-"));
        }
        let failed = |problem: String| match &self.proxy {
            Some(proxy) => self.broken(path, format!("through the proxy {proxy}: {problem}")),
            None => self.broken(path, problem),
        };
        let response = request.send().await;
        let response = response.map_err(|error| failed(chain(&error.without_url())))?;
        match response.status() {
            StatusCode::FORBIDDEN => Err(FetchError::Forbidden(self.shown(path))),
            StatusCode::NOT_FOUND | StatusCode::GONE => Err(FetchError::Missing(self.shown(path))),
            StatusCode::OK => Ok(response),
            StatusCode::PARTIAL_CONTENT | StatusCode::RANGE_NOT_SATISFIABLE if from > 0 => {
                Ok(response)
            }
            status => Err(failed(format!("the answer is {status}"))),
        }
    }

    /// The next bytes of an answer.
    pub async fn chunk(
        &self,
        path: &str,
        response: &mut Response,
    ) -> Result<Option<bytes::Bytes>, FetchError> {
        response
            .chunk()
            .await
            .map_err(|error| self.broken(path, chain(&error.without_url())))
    }

    /// A small file, or the index page of a folder.
    pub async fn read(&self, path: &str) -> Result<Vec<u8>, FetchError> {
        let (mut response, mut bytes) = (self.get(path, 0).await?, Vec::new());
        while let Some(chunk) = self.chunk(path, &mut response).await? {
            bytes.extend_from_slice(&chunk);
            if bytes.len() > SMALL_MAX {
                return Err(self.broken(path, "it is too large"));
            }
        }
        match is_web_page(&bytes) && !path.ends_with('/') {
            true => Err(FetchError::WebPage(self.shown(path))),
            false => Ok(bytes),
        }
    }
}
