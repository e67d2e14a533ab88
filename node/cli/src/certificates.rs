//! `muster certificates`.

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use muster_client::{ApiCall, ClientError};
use muster_model::ObjectKind;
use muster_types::objects::{GET_OBJECT, Item, ObjectBody, PATCH_OBJECT, PUT_OBJECT, PatchBody};
use serde_json::json;

use super::resource::{self, Mode, Verb};
use super::{CliError, Context, files};

/// What can be done with certificates.
#[derive(Debug, Subcommand)]
pub enum CertificateVerb {
    /// Add or replace a certificate from PEM files.
    ///
    /// All nodes show it immediately to clients that ask for one of its names, if that name is in
    /// `site_names` in the settings.
    Set(SetOptions),
    /// List, get, delete and so on.
    #[command(flatten)]
    Verb(Verb),
}

/// `muster certificates set`.
#[derive(Debug, Args)]
pub struct SetOptions {
    /// Name of the certificate in Muster, for example `site`.
    name: String,
    /// The certificate, followed by those of intermediate CAs; `-` for standard input.
    #[arg(long, value_name = "FILE")]
    chain: PathBuf,
    /// Its private key, without a passphrase; `-` for standard input [default: the key in the file
    /// of the chain, or else the stored one].
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Show it as a client to the syslog server, and not to clients of the API.
    #[arg(long)]
    for_syslog: bool,
    #[command(flatten)]
    mode: Mode,
}

/// A verb on certificates.
pub async fn run(context: &Context, verb: CertificateVerb) -> Result<(), CliError> {
    match verb {
        CertificateVerb::Set(options) => set(context, options).await,
        CertificateVerb::Verb(verb) => resource::run(context, ObjectKind::Certificate, verb).await,
    }
}

async fn set(context: &Context, options: SetOptions) -> Result<(), CliError> {
    let name = &options.name;
    let (chain, included) = split_off_key(&pem(&options.chain)?);
    let mut body = json!({"name": name, "chain": chain});
    if options.for_syslog {
        body["for_syslog"] = true.into();
    }
    // Standard input can be read only once.
    match options.key.filter(|file| *file != options.chain) {
        Some(file) => body["private_key"] = pem(&file)?.into(),
        None if included.is_empty() => {}
        None => body["private_key"] = included.into(),
    }
    let path = ["certificates", name];
    // A patch keeps the description.
    let write = match context.client.json(ApiCall::to(&GET_OBJECT, &path)).await {
        Ok(_) => ApiCall::to(&PATCH_OBJECT, &path)
            .body(&PatchBody(body))
            .cast(),
        Err(ClientError::Problem { status: 404, .. }) => {
            ApiCall::to(&PUT_OBJECT, &path).body(&ObjectBody(body))
        }
        Err(error) => return Err(error.into()),
    };
    let answer = context.client.json(options.mode.of(write)).await?;
    if options.mode.dry_run {
        return options.mode.print_changes(context, vec![answer]);
    }
    let stored: Item = crate::requests::read(&answer)?;
    for problem in stored.usable.problems.iter().flatten() {
        eprintln!("muster: the certificate is not in use: {problem}");
    }
    if context.printer.for_programs() {
        return context.printer.object(&answer);
    }
    let until = stored.certificate.valid_until.unwrap_or_default();
    context.printer.done(&format!(
        "certificate {name} is set; it is valid until {until}"
    ))
}

fn pem(file: &Path) -> Result<String, CliError> {
    files::text(file).map_err(|error| match error {
        CliError::Usage(_) => CliError::Usage(format!(
            "{} is not PEM text; convert DER with `openssl x509 -inform der -in FILE` (a key: `openssl pkey`), \
             and PKCS #12 with `openssl pkcs12 -nodes -in FILE`",
            file.display()
        )),
        other => other,
    })
}

/// The text without private keys, and those keys. Many programs put certificates and key into one file.
fn split_off_key(pem: &str) -> (String, String) {
    let (mut rest, mut key, mut in_key) = (String::new(), String::new(), false);
    // Files that were joined may lack the line break between them.
    for line in pem
        .replace("----------", "-----\n-----")
        .lines()
        .map(str::trim)
    {
        if line.starts_with("-----BEGIN") {
            in_key = line.contains("PRIVATE KEY");
        }
        let part = if in_key { &mut key } else { &mut rest };
        part.extend([line, "\n"]);
    }
    (rest, key)
}
