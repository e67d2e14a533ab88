//! Reads whole lists from the REST API of NetBox. A list is complete, or it is an error.

use std::collections::BTreeMap;
use std::time::Duration;

use backon::{ExponentialBuilder, Retryable as _};
use muster_client::{chain, outbound};
use muster_import::netbox::Listed;
use reqwest::header::{ACCEPT, AUTHORIZATION, HeaderMap, HeaderValue, LOCATION};
use reqwest::{Client, Response, StatusCode, Url};
use serde::Deserialize;
use serde_json::Value;

use crate::{CliError, terminal};

/// NetBox's default for `MAX_PAGE_SIZE`. With a lower one, it sends fewer objects.
const PAGE_OBJECTS: usize = 1000;

/// A page of devices has about 2 MiB.
const PAGE_BYTES_MAX: usize = 64 << 20;

/// Far above the interfaces and addresses of 100,000 devices.
const LIST_OBJECTS_MAX: usize = 5_000_000;

/// How many values of a filter one request has. Gunicorn takes 4094 bytes in the first line of a request.
const FILTER_VALUES_MAX: usize = 100;

/// How long NetBox may take to accept a connection, and for a page.
const CONNECT_WAIT: Duration = Duration::from_secs(15);
const PAGE_WAIT: Duration = Duration::from_secs(300);

/// The pauses before a request is repeated, if NetBox or its proxy is busy.
const RETRY_PAUSES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_secs(1))
    .with_factor(4.0)
    .with_max_times(2);

/// The most characters of NetBox's own words in a message.
const DETAIL_MAX: usize = 300;

/// A query parameter that chooses objects.
pub type Filter = (&'static str, String);

/// Why a list could not be read.
#[derive(Debug, thiserror::Error)]
enum ListError {
    #[error("{0}; check the URL, and for HTTPS --netbox-ca-file")]
    Unreachable(String),
    #[error(
        "NetBox refuses the request ({0}); give it a valid token by NETBOX_TOKEN or --netbox-token-file, whose user may view \
         devices, interfaces, IP addresses, prefixes and IP ranges, and VLANs for --vlan-prefixes"
    )]
    Forbidden(String),
    #[error(
        "NetBox refuses a filter ({0}); --site, --tag and the roles take slugs. If a device was just deleted, try again"
    )]
    BadFilter(String),
    #[error("it redirects to {0}; use the URL under which NetBox answers itself")]
    Redirect(String),
    #[error("there is no such list (404); use the URL of NetBox's home page")]
    NotFound,
    #[error("it answers {0}; try again later")]
    Busy(StatusCode),
    #[error("it answers {0}; look into the log of NetBox")]
    Status(StatusCode),
    #[error(
        "the answer is cut off, or no list of NetBox 3.7 or later ({0}); check the URL, and any proxy in between"
    )]
    Malformed(String),
    #[error(
        "the pages do not add up to the list; check any proxy or cache in between, and try again"
    )]
    Incomplete,
    #[error("the answer is too large; choose fewer objects with --site or --tag")]
    TooLarge,
}

#[derive(Deserialize)]
struct Page<T> {
    /// How many objects the filters choose.
    count: usize,
    results: Vec<T>,
}

pub struct NetBox {
    http: Client,
    /// Without `/api` and the last slash.
    url: String,
}

impl NetBox {
    pub fn new(url: &str, token: Option<&str>, ca_pem: Option<&str>) -> Result<Self, CliError> {
        let url = home_page(url)?;
        let tls = if url.starts_with("https:") {
            outbound::tls(ca_pem)
        } else {
            outbound::unused_tls()
        };
        let mut headers = HeaderMap::new();
        headers.insert(ACCEPT, HeaderValue::from_static("application/json"));
        if let Some(token) = token.filter(|token| !token.trim().is_empty()) {
            headers.insert(AUTHORIZATION, authorization(token)?);
        }
        let tls = tls.map_err(|problem| CliError::Usage(format!("--netbox-ca-file: {problem}")))?;
        let http = outbound::http_without_redirects(tls)
            .default_headers(headers)
            .connect_timeout(CONNECT_WAIT)
            .timeout(PAGE_WAIT)
            .build()
            .map_err(|error| CliError::Failed(chain(&error)))?;
        Ok(Self { http, url })
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    /// The objects that meet `filters`, in the order of their ids.
    pub async fn list<T: Listed>(&self, filters: &[Filter]) -> Result<Vec<T>, CliError> {
        self.pages(filters).await.map_err(|error| {
            CliError::Failed(format!(
                "cannot read {}/api/{}/, so nothing is written: {error}",
                self.url,
                T::PATH
            ))
        })
    }

    /// The objects that meet `filters` and any one of the `alternatives`. Each group of these has filters of one name.
    pub async fn list_any<T: Listed>(
        &self,
        filters: &[Filter],
        alternatives: &[&[Filter]],
    ) -> Result<Vec<T>, CliError> {
        let mut by_id = BTreeMap::new();
        for group in alternatives {
            for values in group.chunks(FILTER_VALUES_MAX) {
                let objects: Vec<T> = self.list(&[filters, values].concat()).await?;
                by_id.extend(objects.into_iter().map(|object| (object.id(), object)));
            }
        }
        Ok(by_id.into_values().collect())
    }

    /// Each page begins after the last id. With NetBox's own link `next`, which counts objects, a deletion between two
    /// pages would hide another object.
    async fn pages<T: Listed>(&self, filters: &[Filter]) -> Result<Vec<T>, ListError> {
        let mut objects: Vec<T> = Vec::new();
        loop {
            let after = objects.last().map_or(0, T::id);
            let page: Page<T> = self.page_with_retries(filters, after).await?;
            let ids = page.results.iter().map(T::id);
            let ascends = [after]
                .into_iter()
                .chain(ids)
                .is_sorted_by(|id, next| id < next);
            let is_last = page.results.len() >= page.count;
            if !ascends || page.results.is_empty() && !is_last {
                return Err(ListError::Incomplete);
            }
            if objects.len().saturating_add(page.count) > LIST_OBJECTS_MAX {
                return Err(ListError::TooLarge);
            }
            objects.extend(page.results);
            if is_last {
                return Ok(objects);
            }
        }
    }

    async fn page_with_retries<T: Listed>(
        &self,
        filters: &[Filter],
        after: usize,
    ) -> Result<Page<T>, ListError> {
        (|| self.page::<T>(filters, after))
            .retry(RETRY_PAUSES)
            .when(|error| matches!(error, ListError::Busy(_)))
            .await
    }

    async fn page<T: Listed>(
        &self,
        filters: &[Filter],
        after: usize,
    ) -> Result<Page<T>, ListError> {
        let mut url = Url::parse(&format!("{}/api/{}/", self.url, T::PATH))
            .map_err(|error| ListError::Unreachable(error.to_string()))?;
        url.query_pairs_mut()
            .extend_pairs(filters)
            .append_pair("fields", T::FIELDS)
            .append_pair("ordering", "id")
            .append_pair("id__gt", &after.to_string())
            .append_pair("limit", &PAGE_OBJECTS.to_string());
        let response = self.http.get(url).send().await;
        let response = response.map_err(|error| ListError::Unreachable(cause(error)))?;
        if response.status() != StatusCode::OK {
            return Err(refusal(response).await);
        }
        serde_json::from_slice(&body(response).await?)
            .map_err(|error| ListError::Malformed(short_line(&error.to_string())))
    }
}

/// The URL of NetBox's home page. People also give that of its API.
fn home_page(text: &str) -> Result<String, CliError> {
    let is_plain = |url: &Url| {
        matches!(url.scheme(), "http" | "https")
            && url.username().is_empty()
            && url.password().or(url.query()).or(url.fragment()).is_none()
    };
    let url = Url::parse(text).ok().filter(is_plain).ok_or_else(|| {
        CliError::Usage(
            "the URL of NetBox is not valid; write that of its home page, as in https://netbox.example.org, without a \
             password or a query"
                .to_owned(),
        )
    })?;
    let url = url.as_str().trim_end_matches('/');
    let path_start = url.find("://").map_or(0, |scheme| scheme + 3);
    let without_api = url.strip_suffix("/api");
    let without_api = without_api.filter(|home| home.len() > path_start);
    Ok(without_api.unwrap_or(url).to_owned())
}

/// NetBox shows a new token with the word before it, so people copy that too.
fn authorization(text: &str) -> Result<HeaderValue, CliError> {
    let token = text.split_whitespace().last().unwrap_or_default();
    // Tokens of version 2, since NetBox 4.5, have this prefix.
    let scheme = if token.starts_with("nbt_") {
        "Bearer"
    } else {
        "Token"
    };
    let mut value = HeaderValue::from_str(&format!("{scheme} {token}")).map_err(|_| {
        CliError::Usage(
            "the token of NetBox has characters that no token has; copy it again".to_owned(),
        )
    })?;
    value.set_sensitive(true);
    Ok(value)
}

async fn body(mut response: Response) -> Result<Vec<u8>, ListError> {
    let broken = |error: reqwest::Error| ListError::Malformed(cause(error));
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(broken)? {
        if body.len() + chunk.len() > PAGE_BYTES_MAX {
            return Err(ListError::TooLarge);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

async fn refusal(response: Response) -> ListError {
    let status = response.status();
    match status.as_u16() {
        300..=399 => {
            let location = response.headers().get(LOCATION);
            let location = location.and_then(|value| value.to_str().ok()?.split('?').next());
            ListError::Redirect(short_line(location.unwrap_or("another page")))
        }
        400 => ListError::BadFilter(detail(response).await),
        401 | 403 => ListError::Forbidden(detail(response).await),
        404 => ListError::NotFound,
        429 | 502..=504 => ListError::Busy(status),
        _ => ListError::Status(status),
    }
}

/// NetBox's own words about a refusal, or else its status.
async fn detail(response: Response) -> String {
    let status = response.status();
    let body = body(response).await.unwrap_or_default();
    let Ok(json) = serde_json::from_slice::<Value>(&body) else {
        return status.to_string();
    };
    let detail = json.get("detail").and_then(Value::as_str);
    short_line(&detail.map_or_else(|| json.to_string(), str::to_owned))
}

/// Why a request has failed, without its long URL.
fn cause(error: reqwest::Error) -> String {
    short_line(&chain(&error.without_url()))
}

fn short_line(text: &str) -> String {
    terminal::one_line(&String::from_iter(text.chars().take(DETAIL_MAX)))
}
