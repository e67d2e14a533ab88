//! The questions of `muster init`. A flag answers its question in advance.

use std::fmt::Display;
use std::io;
use std::net::{AddrParseError, Ipv4Addr};
use std::path::{Path, PathBuf};

use clap::Args;
use muster_input::params::ssh_keys;
use muster_model::{LOCAL, Pool, Settings};
use muster_types::setup::{DhcpMode, NodeNetwork, SiteAnswers};

use crate::{CliError, confirm, file_text};

/// The answer that leaves something out.
const NONE: &str = "none";

/// The public keys that `ssh-keygen` writes, the best one first.
const KEY_FILES: [&str; 3] = [
    "~/.ssh/id_ed25519.pub",
    "~/.ssh/id_ecdsa.pub",
    "~/.ssh/id_rsa.pub",
];

/// The answers that are given as flags.
#[derive(Debug, Args)]
pub struct AnswerFlags {
    /// The name of the subnet [default: from its address].
    #[arg(long)]
    name: Option<String>,
    /// `proxy` if another DHCP server hands out the addresses, `full` if Muster does [default: by the probe].
    #[arg(long, value_parser = mode)]
    mode: Option<DhcpMode>,
    /// In the mode `full`: the addresses to hand out [default: a quarter of the network].
    #[arg(long, value_name = "FIRST-LAST")]
    pool: Option<Pool>,
    /// In the mode `full`: the default gateway of machines, or `none` [default: that of the node].
    #[arg(long, value_name = "ADDRESS")]
    router: Option<String>,
    /// In the mode `full`: their DNS servers, separated by commas, or `none` [default: those of the node].
    #[arg(long, value_name = "ADDRESSES")]
    dns: Option<String>,
    /// The file with the public SSH keys for installed machines, or `none` [default: your key in ~/.ssh].
    #[arg(long, value_name = "FILE")]
    ssh_key: Option<String>,
    /// Has no effect: machines in use are always protected.
    #[arg(long, hide = true, value_name = "yes|no", value_parser = yes_or_no)]
    protect_in_use: Option<bool>,
    /// Whether unknown machines boot their disk or wait [default: on a new site, `local` in proxy mode, else `hold`].
    #[arg(long, value_name = "local|hold", value_parser = local_or_hold)]
    unknown: Option<String>,
}

impl AnswerFlags {
    /// Asks for all that the flags do not say.
    pub fn complete(
        &self,
        prompt: Prompt,
        network: &NodeNetwork,
        site_keys: Vec<String>,
    ) -> Result<SiteAnswers, CliError> {
        let mut answers = network.suggested.clone();
        answers.name = self.name.clone().unwrap_or(answers.name);
        answers.mode = self.choose_mode(prompt, network)?;
        if answers.mode == DhcpMode::Full {
            self.choose_addresses(prompt, &mut answers)?;
        } else if self.pool.is_some() || self.router.is_some() || self.dns.is_some() {
            return Err(CliError::Usage(
                "in proxy mode the other DHCP server decides about --pool, --router and --dns; leave them out".to_owned(),
            ));
        }
        answers.ssh_keys = self.choose_keys(prompt, site_keys)?;
        if self.protect_in_use == Some(false) {
            eprintln!(
                "muster: --protect-in-use has no effect; machines in use are always protected"
            );
        }
        answers.unknown_bootenv = self.choose_unknown(prompt, network, answers.mode)?;
        Ok(answers)
    }

    fn choose_unknown(
        &self,
        prompt: Prompt,
        network: &NodeNetwork,
        mode: DhcpMode,
    ) -> Result<Option<String>, CliError> {
        if self.unknown.is_some() || !network.asks_about_unknown {
            return Ok(self.unknown.clone());
        }
        let suggested = match mode {
            // Other people's computers are in such a network, and some try PXE first.
            DhcpMode::Proxy => LOCAL.to_owned(),
            DhcpMode::Full => Settings::hold(),
        };
        let question =
            "Should unknown machines boot their disk (local), or wait until you add them (hold)?";
        prompt.ask(question, &suggested, local_or_hold).map(Some)
    }

    fn choose_mode(&self, prompt: Prompt, network: &NodeNetwork) -> Result<DhcpMode, CliError> {
        if let Some(given) = self.mode {
            return Ok(given);
        }
        let question = "Does a router or another DHCP server hand out the addresses there?";
        if prompt.yes_or_no(question, network.suggested.mode == DhcpMode::Proxy)? {
            eprintln!("Muster will work in proxy mode: it only tells machines what to boot.");
            return Ok(DhcpMode::Proxy);
        }
        if !network.dhcp_servers.is_empty() {
            confirm::require(
                "A second DHCP server can break this network for all of its hosts. Continue?",
            )?;
        }
        eprintln!("Muster will be the DHCP server of this network.");
        Ok(DhcpMode::Full)
    }

    fn choose_addresses(&self, prompt: Prompt, answers: &mut SiteAnswers) -> Result<(), CliError> {
        answers.pool = Some(match self.pool {
            Some(given) => given,
            None => prompt.ask(
                "Which addresses may it hand out?",
                &listed(answers.pool.as_slice()),
                str::parse,
            )?,
        });
        answers.router = match &self.router {
            Some(given) => address(given).map_err(wrong_flag("--router"))?,
            None => prompt.ask(
                "Default gateway for machines?",
                &listed(answers.router.as_slice()),
                address,
            )?,
        };
        answers.dns_servers = match &self.dns {
            Some(given) => addresses(given).map_err(wrong_flag("--dns"))?,
            None => prompt.ask(
                "DNS servers for machines?",
                &listed(&answers.dns_servers),
                addresses,
            )?,
        };
        Ok(())
    }

    /// The keys for the file. They include those of the site, because a node of the last release does not add them.
    fn choose_keys(
        &self,
        prompt: Prompt,
        mut site_keys: Vec<String>,
    ) -> Result<Vec<String>, CliError> {
        let mut keys = match &self.ssh_key {
            Some(given) => public_keys(given)?,
            None if !site_keys.is_empty() => Vec::new(),
            None => {
                let own = KEY_FILES
                    .into_iter()
                    .find(|file| expand_home(file).exists());
                prompt.ask(
                    "Public SSH key for installed machines (a file, or the key)?",
                    own.unwrap_or(NONE),
                    public_keys,
                )?
            }
        };
        keys.retain(|key| !site_keys.contains(key));
        if keys.is_empty() {
            return Ok(keys);
        }
        site_keys.extend(keys);
        Ok(site_keys)
    }
}

/// Asks on the terminal.
#[derive(Clone, Copy)]
pub struct Prompt {
    /// Whether every question gets its default, unasked.
    pub takes_defaults: bool,
}

impl Prompt {
    /// Asks until `parse` accepts the answer. An empty answer is the default.
    pub fn ask<T, E: Display>(
        self,
        question: &str,
        default: &str,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<T, CliError> {
        if self.takes_defaults {
            return parse(default).map_err(|error| CliError::Usage(error.to_string()));
        }
        loop {
            eprint!("{question} [{default}] ");
            let mut line = String::new();
            if io::stdin().read_line(&mut line)? == 0 {
                return Err(CliError::Failed(
                    "no answer was given, so nothing was applied".to_owned(),
                ));
            }
            let typed = Some(line.trim()).filter(|typed| !typed.is_empty());
            match parse(typed.unwrap_or(default)) {
                Ok(answer) => return Ok(answer),
                Err(error) => eprintln!("{error}"),
            }
        }
    }

    pub fn yes_or_no(self, question: &str, default: bool) -> Result<bool, CliError> {
        self.ask(question, if default { "yes" } else { "no" }, yes_or_no)
    }
}

fn wrong_flag(flag: &str) -> impl Fn(AddrParseError) -> CliError {
    move |error| CliError::Usage(format!("{flag}: {error}"))
}

fn listed(values: &[impl Display]) -> String {
    if values.is_empty() {
        return NONE.to_owned();
    }
    values
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(",")
}

fn yes_or_no(text: &str) -> Result<bool, &'static str> {
    match text.to_lowercase().as_str() {
        "y" | "yes" | "true" => Ok(true),
        "n" | "no" | "false" => Ok(false),
        _ => Err("answer `yes` or `no`"),
    }
}

fn local_or_hold(text: &str) -> Result<String, &'static str> {
    Some(text.to_lowercase())
        .filter(|word| word == LOCAL || *word == Settings::hold())
        .ok_or("write `local` or `hold`")
}

fn mode(text: &str) -> Result<DhcpMode, &'static str> {
    match text.to_lowercase().as_str() {
        "proxy" => Ok(DhcpMode::Proxy),
        "full" => Ok(DhcpMode::Full),
        _ => Err("write `proxy` or `full`"),
    }
}

fn address(text: &str) -> Result<Option<Ipv4Addr>, AddrParseError> {
    (!text.eq_ignore_ascii_case(NONE))
        .then(|| text.parse())
        .transpose()
}

fn addresses(text: &str) -> Result<Vec<Ipv4Addr>, AddrParseError> {
    let words = text.split([',', ';', ' ']).filter(|word| !word.is_empty());
    words.filter_map(|word| address(word).transpose()).collect()
}

/// The keys in a file, or a key that was pasted.
fn public_keys(answer: &str) -> Result<Vec<String>, CliError> {
    if answer.eq_ignore_ascii_case(NONE) {
        return Ok(Vec::new());
    }
    ssh_keys::read(answer).or_else(|_| {
        let text = file_text::text(&expand_home(answer))?;
        ssh_keys::read(&text).map_err(|error| CliError::Usage(format!("{answer}: {error}")))
    })
}

/// No shell has seen an answer, so `~` is still in it.
fn expand_home(path: &str) -> PathBuf {
    match path.strip_prefix("~/").zip(std::env::var_os("HOME")) {
        Some((rest, home)) => Path::new(&home).join(rest),
        None => path.into(),
    }
}
