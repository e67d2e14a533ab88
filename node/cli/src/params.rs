//! `muster params`: declarations, and the values of one param in a machine or a profile.

pub(crate) mod given;

use std::path::PathBuf;

use clap::{Args, Subcommand};
use muster_client::{ApiCall, ClientError};
use muster_model::state::GLOBAL;
use muster_model::{BIOS_PARAM, MachineClaim, ObjectKind, RAID_PARAM};
use muster_types::headers::JSON_PATCH;
use muster_types::machines::GET_MACHINE_PARAMS;
use muster_types::nearest::nearest;
use muster_types::objects::{CREATE_OBJECT, Item, ObjectBody, PATCH_OBJECT, PatchBody};
use serde_json::{Value, json};

use crate::requests::forced;
use crate::resource::{Look, Mode, Verb, stored};
use crate::{CliError, Context, content, requests};
use given::Given;
use muster_content::Catalog;

/// The built-in params whose look-alikes `params set` refuses. The list never grows, because a new name in it would make
/// a command fail that has worked. Nodes warn about look-alikes of all params.
const GUARDED_NAMES: &str = "install-disk install-layout install-passphrase root-password-hash admin-user \
    admin-password-hash ssh_authorized_keys timezone locale keyboard ntp-servers mirror http-proxy packages network domain \
    console kernel-args boot-order registration architecture secure-boot install-medium install-layout-hook packages-hook \
    network-hook install-late install-agent erase-method erase-disks burn-in-minutes bmc-user ansible-repository \
    ansible-checkout ansible-playbook reinstall-bootenv update-before update-after";

/// What can be done with params.
#[derive(Debug, Subcommand)]
pub enum ParamVerb {
    /// What can be done with their declarations.
    #[command(flatten)]
    Declaration(Verb),
    /// Set the value of a param: for all machines, for one machine or for a profile.
    #[command(override_usage = "muster params set [OPTIONS] <NAME> <VALUE|--file <FILE>|--ask>")]
    Set {
        #[command(flatten)]
        place: ParamPlace,
        #[command(flatten)]
        given: Given,
    },
    /// Remove the value of a param.
    Unset(ParamPlace),
}

/// A param in a machine or a profile.
#[derive(Debug, Args)]
pub struct ParamPlace {
    /// Name of the param.
    name: String,
    /// For this machine: name, UUID, MAC or IP address.
    #[arg(long, value_name = "MACHINE", conflicts_with = "profile")]
    machine: Option<String>,
    /// For the machines with this profile.
    #[arg(long, value_name = "NAME", default_value = GLOBAL)]
    profile: String,
    /// Even if templates no longer render for some machines, or the name looks like a mistake.
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    mode: Mode,
}

/// A verb on params.
pub async fn run(context: &Context, verb: ParamVerb) -> Result<(), CliError> {
    match verb {
        ParamVerb::Declaration(Verb::Look(Look::Get(selection))) if selection.only().is_some() => {
            get(context, selection.only().unwrap_or_default()).await
        }
        ParamVerb::Declaration(verb) => {
            crate::resource::run(context, ObjectKind::Param, verb).await
        }
        ParamVerb::Set { place, given } => {
            let declaration = place.declaration(context).await?;
            if given.ask {
                check_secure(&place.name, &declaration)?;
            }
            place
                .set(context, given.read(&place.name, &declaration["schema"])?)
                .await
        }
        ParamVerb::Unset(place) => {
            let patch = json!({"params": {&place.name: null}});
            place.send(context, place.patch(patch), "not set").await?;
            place.tell_of_inherited(context).await
        }
    }
}

/// The value of a param for one order: from a file, or else from a prompt.
pub async fn read_for_order(
    context: &Context,
    name: &str,
    file: Option<PathBuf>,
) -> Result<Value, CliError> {
    let declaration = match stored::find(context, &["params", name]).await {
        // To give a value, nobody needs a permission on its declaration. The node checks the value.
        Err(CliError::Api(ClientError::Problem { status: 403, .. })) => Value::Null,
        found => found?.unwrap_or_default(),
    };
    if file.is_none() {
        check_secure(name, &declaration)?;
        eprintln!("muster: give the value of `{name}`");
    }
    // Without a schema it is a text, as that of `--param` is.
    let schema = match &declaration["schema"] {
        Value::Null => json!({"type": "string"}),
        schema => schema.clone(),
    };
    Given::file_or_prompt(file).read(name, &schema)
}

/// What is typed at a prompt must not be stored or shown as plain text.
fn check_secure(name: &str, declaration: &Value) -> Result<(), CliError> {
    match declaration["secure"] == true {
        true => Ok(()),
        false => Err(CliError::Usage(format!(
            "param `{name}` is not declared as secure, or you may not read it; so it may not keep a secret"
        ))),
    }
}

/// Prints the declaration of a param. People often expect its value, so this says where to find that.
async fn get(context: &Context, name: &str) -> Result<(), CliError> {
    const VALUES: &str = "`muster machines params MACHINE` shows the values for a machine, and `muster profiles get global` those for all";
    let mut done = requests::get(context, "params", name).await;
    match &mut done {
        Ok(()) if !context.printer.for_programs() => {
            eprintln!("muster: this is the declaration of the param; {VALUES}");
        }
        Err(CliError::Api(ClientError::Problem {
            status: 404,
            detail,
            ..
        })) => {
            *detail += &format!("\nmuster: this command shows only declarations; {VALUES}");
        }
        _ => {}
    }
    done
}

impl ParamPlace {
    fn owner(&self) -> (ObjectKind, &str) {
        match &self.machine {
            Some(machine) => (ObjectKind::Machine, machine),
            None => (ObjectKind::Profile, &self.profile),
        }
    }

    /// The declaration of the param, or null. That of a secret in built-in content is installed first, so that the value
    /// is never stored unencrypted.
    async fn declaration(&self, context: &Context) -> Result<Value, CliError> {
        let may_read = match stored::find(context, &["params", &self.name]).await {
            Ok(Some(known)) => return Ok(known),
            Ok(None) => true,
            // To set a value, nobody needs a permission on its declaration. The node checks the value.
            Err(CliError::Api(ClientError::Problem { status: 403, .. })) => false,
            Err(error) => return Err(error),
        };
        let catalog = Catalog::built_in()?;
        for content in catalog.iter() {
            if let Some(param) = content.declares.iter().find(|it| it.name == self.name) {
                if param.secure && !self.mode.dry_run {
                    content::ensure(context, &content.name).await?;
                    self.check_not_renamed(context, &content.name).await?;
                }
                return Ok(json!(param));
            }
        }
        if !may_read {
            return Ok(Value::Null);
        }
        if [BIOS_PARAM, RAID_PARAM, MachineClaim::USER_DATA].contains(&self.name.as_str()) {
            return Ok(Value::Null);
        }
        if let Some(meant) = nearest(&self.name, GUARDED_NAMES.split_whitespace())
            && !self.force
            // If it is set already, its name is no typo.
            && self.own_value(context).await.is_none()
        {
            return Err(CliError::Usage(format!(
                "param `{}` is not declared; did you mean `{meant}`? If not, add --force",
                self.name
            )));
        }
        eprintln!(
            "muster: param `{}` is not declared; `muster params list` shows those that are",
            self.name
        );
        Ok(Value::Null)
    }

    /// The value that the machine or the profile has now.
    async fn own_value(&self, context: &Context) -> Option<Value> {
        let (kind, key) = self.owner();
        let owner = stored::find(context, &[kind.plural(), key]).await.ok()??;
        owner["params"].get(&self.name).cloned()
    }

    /// Under its old name, the value of a renamed secret would be stored in plain text, and no installer would get it.
    async fn check_not_renamed(&self, context: &Context, content: &str) -> Result<(), CliError> {
        let installed = match stored::find(context, &["content", content]).await {
            Err(CliError::Api(ClientError::Problem { status: 403, .. })) => None,
            found => found?,
        };
        match installed.unwrap_or_default()["renamed"][format!("param/{}", self.name)].as_str() {
            Some(new) if !self.force => Err(CliError::Usage(format!(
                "on this site the secure param is called `{new}`; to store `{}` in plain text, add --force",
                self.name
            ))),
            _ => Ok(()),
        }
    }

    /// Says if the machine still has a value, from one of its profiles.
    async fn tell_of_inherited(&self, context: &Context) -> Result<(), CliError> {
        let Some(machine) = self.machine.as_ref().filter(|_| !self.mode.dry_run) else {
            return Ok(());
        };
        let params = context
            .client
            .ask(ApiCall::to(&GET_MACHINE_PARAMS, &[machine]))
            .await?;
        if let Some(param) = params.items.iter().find(|it| it.name == self.name) {
            eprintln!("muster: {machine} still has a value from: {}", param.from);
        }
        Ok(())
    }

    fn patch(&self, patch: Value) -> Patch {
        let (kind, key) = self.owner();
        ApiCall::to(&PATCH_OBJECT, &[kind.plural(), key]).body(&PatchBody(patch))
    }

    async fn set(&self, context: &Context, value: Value) -> Result<(), CliError> {
        let params = json!({&self.name: value});
        // A merge patch would mix a map with the stored one.
        let call = if value.is_object() {
            let path = format!(
                "/params/{}",
                self.name.replace('~', "~0").replace('/', "~1")
            );
            self.patch(json!([{"op": "add", "path": path, "value": value}]))
                .header("content-type", JSON_PATCH)
        } else {
            self.patch(json!({"params": params}))
        };
        match self.owner() {
            (ObjectKind::Profile, GLOBAL) => {
                write_global(call, params, async |call| {
                    self.send(context, call, "set").await
                })
                .await
            }
            _ => self.send(context, call, "set").await,
        }
    }

    async fn send(&self, context: &Context, call: Patch, result: &str) -> Result<(), CliError> {
        let (kind, key) = self.owner();
        let done = format!("{} is {result} in {kind} {key}", self.name);
        self.mode
            .write_briefly(context, forced(call, self.force), &done)
            .await
    }
}

type Patch = ApiCall<Item, PatchBody>;

/// Patches the profile `global`. A new site does not have it yet, so the first write creates it with these params.
pub async fn write_global<T>(
    patch: Patch,
    params: Value,
    send: impl AsyncFn(Patch) -> Result<T, CliError>,
) -> Result<T, CliError> {
    match send(patch.clone()).await {
        Err(CliError::Api(ClientError::Problem { status: 404, .. })) => {}
        done => return done,
    }
    // A PUT would replace a profile that somebody has just created.
    let profile = ObjectBody(json!({"name": GLOBAL, "params": params}));
    match send(
        ApiCall::to(&CREATE_OBJECT, &["profiles"])
            .body(&profile)
            .cast(),
    )
    .await
    {
        Err(CliError::Api(ClientError::Problem { status: 409, .. })) => send(patch).await,
        done => done,
    }
}
