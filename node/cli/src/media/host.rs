//! The mirrors and proxies of this host's apt. It is asked itself, so every form of its configuration works.

use std::process::Command;

use super::apt::Release;
use super::mirror::{Address, FetchError, Mirror};
use super::rules::Apt;
use crate::CliError;

/// The first source of this host that is a mirror of this archive.
pub async fn find(apt: &Apt, proxy: Option<&str>) -> Result<Option<Mirror>, CliError> {
    let mut failure = None;
    for address in sources(apt) {
        let mirror = as_apt_does(address, proxy)?;
        match Release::unchecked(&mirror, &apt.suite)
            .await
            .map(|it| it.field("Origin") == Some(&apt.origin))
        {
            Ok(true) => return Ok(Some(mirror)),
            Ok(false) | Err(FetchError::Missing(_)) => {}
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    failure.map_or(Ok(None), |error| Err(error.into()))
}

/// The mirror at a URL. If this host has it as a source, it is reached in the same way.
pub fn reach(apt: &Apt, url: &str, proxy: Option<&str>) -> Result<Mirror, CliError> {
    let address = Address::parse(url)?;
    match sources(apt)
        .into_iter()
        .find(|it| it.to_string() == address.to_string())
    {
        Some(_) if address.has_credentials() => as_apt_does(address, proxy),
        Some(source) => as_apt_does(source, proxy),
        None => Mirror::new(address, proxy),
    }
}

fn as_apt_does(address: Address, proxy: Option<&str>) -> Result<Mirror, CliError> {
    let proxy = proxy.map(str::to_owned).or_else(|| proxy_for(&address));
    Mirror::new(address, proxy.as_deref())
}

fn sources(apt: &Apt) -> Vec<Address> {
    let listed = output(
        "apt-get",
        &[
            "indextargets",
            "--no-release-info",
            // Otherwise apt reads all its lists of packages first, and writes its cache.
            "-oDir::State::lists=/nonexistent",
            "-oDir::State::status=/dev/null",
            "-oDir::Cache::pkgcache=",
            "-oDir::Cache::srcpkgcache=",
            "--format",
            "$(RELEASE) $(REPO_URI)",
        ],
    );
    let lines = listed.lines().filter_map(|line| line.split_once(' '));
    let fitting = lines.filter(|(suite, _)| apt.host_suites.iter().any(|it| it == suite));
    let mut uris: Vec<_> = fitting.map(|(_, uri)| uri).collect();
    uris.dedup();
    uris.into_iter().flat_map(addresses).collect()
}

/// Cloud images name a file that lists the mirrors: see apt-transport-mirror(1).
fn addresses(uri: &str) -> Vec<Address> {
    let list = match uri.strip_prefix("mirror+file:") {
        Some(file) => std::fs::read_to_string(file.trim_end_matches('/')).unwrap_or_default(),
        None => uri.to_owned(),
    };
    list.lines()
        .filter_map(|line| Address::parse(line.split_whitespace().next()?).ok())
        .collect()
}

/// See apt-transport-http(1). The settings for HTTP are the defaults for HTTPS.
fn proxy_for(address: &Address) -> Option<String> {
    let settings = output("apt-config", &["dump", "--format", "%f %v%n", "Acquire"]);
    let value = |name: String| {
        let mut all = settings.lines().filter_map(|line| line.split_once(' '));
        all.find(|(key, value)| key.eq_ignore_ascii_case(&name) && !value.is_empty())
    };
    let (scheme, host) = (address.url().scheme(), address.url().host_str()?);
    let ends = [format!("::{host}"), String::new()];
    let mut names = ends
        .iter()
        .flat_map(|end| [scheme, "http"].map(|it| format!("Acquire::{it}::Proxy{end}")));
    names.find_map(value).map(|(_, proxy)| proxy.to_owned())
}

/// What a program prints. On a host without apt that is nothing.
fn output(program: &str, arguments: &[&str]) -> String {
    let output = Command::new(program).args(arguments).output();
    String::from_utf8_lossy(&output.map(|it| it.stdout).unwrap_or_default()).into_owned()
}
