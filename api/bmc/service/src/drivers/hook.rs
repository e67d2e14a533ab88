//! The HTTP hook, with the contract of the power type `webhook` of MAAS.

use std::time::Duration;

use muster_bmc::order::{Permit, Unsent};
use muster_client::guard;
use muster_storage::model::{BmcProblem, PowerDriver, PowerState, PowerStep};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use regex::bytes::{Regex, RegexBuilder};
use reqwest::header::CONTENT_LENGTH;
use reqwest::{Method, RequestBuilder, Url};
use tokio::time::{Instant, sleep_until};

use super::http::Http;
use crate::problem::failed;

/// How long an outlet stays off. A power supply bridges a shorter gap.
pub const OFF_FOR: Duration = Duration::from_secs(5);

const ON_PATTERN: &str = "status.*:.*running";
const OFF_PATTERN: &str = "status.*:.*stopped";

/// The most bytes of a compiled pattern. Each poll compiles two.
const PATTERN_MAX: usize = 1 << 20;

/// All but the unreserved characters of RFC 3986 §2.3.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

pub struct Hook {
    http: Http,
    id: String,
    on_url: Url,
    off_url: Url,
    query_url: Url,
    on_pattern: Regex,
    off_pattern: Regex,
    was_on: bool,
    /// When the machine was seen to go off.
    off_since: Option<Instant>,
}

/// A URL of a hook, for the machine with this id.
pub fn url_for(template: &str, id: &str) -> Result<Url, String> {
    guard::url(&template.replace(
        PowerDriver::ID,
        &utf8_percent_encode(id, ENCODED).to_string(),
    ))
}

pub fn pattern(text: &str) -> Result<Regex, String> {
    let compiled = RegexBuilder::new(text).size_limit(PATTERN_MAX).build();
    compiled.map_err(|error| {
        let whole = error.to_string();
        let cause = whole
            .lines()
            .last()
            .unwrap_or_default()
            .trim_start_matches("error: ");
        format!("is not a valid regular expression: {cause}; put a backslash before a bracket or brace that stands for itself")
    })
}

impl Hook {
    pub fn new(http: Http, driver: &PowerDriver, id: String) -> Result<Self, String> {
        let url = |template: Option<&str>| url_for(template.unwrap_or_default(), &id);
        Ok(Self {
            http,
            on_url: url(driver.on_url.as_deref())?,
            off_url: url(driver.off_url.as_deref())?,
            query_url: url(driver.query_url.as_deref())?,
            on_pattern: pattern(driver.on_pattern.as_deref().unwrap_or(ON_PATTERN))?,
            off_pattern: pattern(driver.off_pattern.as_deref().unwrap_or(OFF_PATTERN))?,
            id,
            was_on: false,
            off_since: None,
        })
    }

    pub async fn state(&mut self) -> Result<PowerState, BmcProblem> {
        let body = self
            .http
            .read(self.request(Method::GET, &self.query_url))
            .await?;
        if self.on_pattern.is_match(&body) {
            self.was_on = true;
            return Ok(PowerState::On);
        }
        if !self.off_pattern.is_match(&body) {
            // The answer is not quoted: it could be a page that only the node may see.
            return Err(failed(
                "the hook's answer matches neither `on_pattern` nor `off_pattern`; compare them with what `query_url` returns",
            ));
        }
        if std::mem::take(&mut self.was_on) {
            self.off_since = Some(Instant::now());
        }
        Ok(PowerState::Off)
    }

    /// Waits until a machine that went off has been so for [`OFF_FOR`].
    pub async fn stay_off(&self) {
        if let Some(since) = self.off_since {
            sleep_until(since + OFF_FOR).await;
        }
    }

    pub async fn send(&self, step: PowerStep, permit: Permit) -> Result<(), Unsent> {
        let url = match step {
            PowerStep::On => &self.on_url,
            PowerStep::Off => &self.off_url,
            _ => return Err(Unsent::Refused(failed("a hook can only power on and off"))),
        };
        let request = self.request(Method::POST, url).header(CONTENT_LENGTH, 0);
        let answer = self.http.send(request, permit).await?;
        // A hook may redirect after it has switched, so the state decides.
        if answer.status.is_redirection() {
            return Err(Unsent::Error(self.http.refused(&answer)));
        }
        self.http.accepted(answer).map(drop)
    }

    fn request(&self, method: Method, url: &Url) -> RequestBuilder {
        self.http
            .request(method, url.clone())
            .header("system_id", &self.id)
    }
}
