//! Answers hide secrets, so a write may leave them out. This puts the stored ones back, and says when it cannot.

use std::borrow::Cow;
use std::collections::BTreeMap;

use muster_model::{
    BIOS_PARAM, HIDDEN, Object, ObjectKind, Params, Revision, Sealed, State, User, Webhook,
    bios_passwords,
};
use muster_types::fields::lookup;
use muster_types::{Problem, ProblemReason};
use serde_json::{Map, Value};

use super::{Draft, PASSWORD, PASSWORD_HASH};
use crate::draft::MISSING;
use crate::secrets::{self, has_hidden_part};

/// The secrets in a write that the node itself has taken from what is stored. They are not new, so they are not refused
/// for what they contain. Otherwise one odd value would cost a machine all of its secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestoredSecrets {
    /// All were sent.
    Nothing,
    /// An expected machine hands it on to its machine.
    BmcPassword,
    /// An earlier version, or the kept secrets of a deleted machine.
    ParamsAndBmcPassword,
}

impl RestoredSecrets {
    /// Whether the secret in this field is one of them.
    pub fn has(self, field: &str) -> bool {
        match self {
            Self::Nothing => false,
            Self::BmcPassword => field == "bmc.password",
            Self::ParamsAndBmcPassword => field == "bmc.password" || field.starts_with("params."),
        }
    }
}

impl Draft {
    /// Puts back the secrets that were hidden when the object was read. So people can read an object, edit it and
    /// write it. Returns the revision of the object that the secrets came from, if there were any.
    pub fn keep_secrets(&mut self, state: &State) -> Option<Revision> {
        let record = state.object(self.kind, self.key()?)?;
        // First, because other secrets stay only if the URL is the same.
        let has_credentials = secrets::put_back(&mut self.fields, &record.object);
        let kept = match &record.object {
            Object::User(user) => {
                let is_kept = self.leaves_out(PASSWORD_HASH);
                if is_kept {
                    self.fields
                        .insert(PASSWORD_HASH.to_owned(), user.password_hash.clone().into());
                }
                is_kept
            }
            Object::Param(param) => {
                let hidden = self
                    .fields
                    .get("default")
                    .is_some_and(|sent| sent == HIDDEN);
                let known = param.default_sealed.as_ref().filter(|_| hidden);
                known.map(|known| self.keep("default", known)).is_some()
            }
            object @ Object::Webhook(webhook) => {
                let has_headers = self.keep_headers(webhook);
                self.keep_own_secret(object).is_some() || has_headers
            }
            object => {
                let sent = self.fields.get_mut("params").and_then(Value::as_object_mut);
                let params = object.params().zip(sent);
                let has_params =
                    params.is_some_and(|(known, sent)| keep_params(known, sent, &mut self.sealed));
                self.keep_own_secret(object).is_some() || has_params
            }
        };
        (kept || has_credentials).then_some(record.revision)
    }

    /// A secret stays only with the address that it was given for.
    fn keep_own_secret(&mut self, stored: &Object) -> Option<()> {
        if stored.params().is_some() && stored.bmc().is_none() {
            return None;
        }
        let (known, mut stored) = (
            Value::Object(stored.without_machine_params().fields()),
            stored.clone(),
        );
        let secret = stored.secret()?;
        let sent = self.fields.iter().filter(|(name, _)| *name != "params");
        let sent = Value::from_iter(sent.map(|(name, value)| (name.clone(), value.clone())));
        // A digest has several spellings.
        let is_same = |field: &&str| match (lookup(&sent, field), lookup(&known, field)) {
            (Value::String(one), Value::String(other)) if field.ends_with("certificate") => {
                one.eq_ignore_ascii_case(&other)
            }
            (one, other) => one == other,
        };
        let is_left_out = [Value::Null, HIDDEN.into()].contains(&lookup(&sent, secret.name));
        let sealed = secret
            .sealed
            .as_ref()
            .filter(|_| is_left_out && secret.belongs_to.iter().all(is_same))?;
        self.keep(secret.name, sealed);
        Some(())
    }

    /// Moves hidden headers out of what was sent. They stay only with the URL that they were given for.
    fn keep_headers(&mut self, stored: &Webhook) -> bool {
        let has_same_url =
            self.fields.get("url").and_then(Value::as_str) == Some(stored.url.as_str());
        let sent = self.fields.get_mut("headers");
        let Some(sent) = sent.and_then(Value::as_object_mut).filter(|_| has_same_url) else {
            return false;
        };
        for (name, sealed) in stored.sealed_headers() {
            if sent.get(name).is_some_and(|value| *value == HIDDEN) {
                sent.remove(name);
                let name = Webhook::sealed_name(name);
                self.sealed.insert(name, sealed.clone());
            }
        }
        !self.sealed.is_empty()
    }

    fn leaves_out(&self, field: &str) -> bool {
        self.fields
            .get(field)
            .is_none_or(|sent| sent.is_null() || sent == HIDDEN)
    }

    fn keep(&mut self, field: &str, sealed: &Sealed) {
        let _ = match field.split_once('.') {
            Some((outer, inner)) => self
                .fields
                .get_mut(outer)
                .and_then(|it| it.as_object_mut()?.remove(inner)),
            None => self.fields.remove(field),
        };
        self.own_sealed = Some(sealed.clone());
    }
}

/// Moves params out of what was sent if they are hidden there and stored encrypted in the object. Returns
/// whether there are any.
fn keep_params(
    known: Params<'_>,
    sent: &mut Map<String, Value>,
    kept: &mut BTreeMap<String, Sealed>,
) -> bool {
    sent.retain(|name, value| match known.sealed.get(name) {
        Some(sealed) if *value == HIDDEN => {
            kept.insert(name.clone(), sealed.clone());
            false
        }
        _ => true,
    });
    for name in bios_passwords::hidden_in(sent.get(BIOS_PARAM)).map(bios_passwords::sealed_name) {
        if let Some(sealed) = known.sealed.get(&name) {
            kept.insert(name, sealed.clone());
        }
    }
    !kept.is_empty()
}

/// A problem for each secret of an object that was neither sent nor put back.
pub fn lacking(state: &State, object: &Object) -> Vec<Problem> {
    let mut problems = Vec::from_iter(lacking_own_secret(state, object));
    match object {
        Object::Webhook(webhook) => problems.extend(lacking_headers(state, webhook)),
        Object::Provider(provider) if provider.public_client_secret.as_deref() == Some(HIDDEN) => {
            problems.push(missing_secret("public_client_secret", no_value()));
        }
        Object::PowerDriver(driver) => {
            let hidden = driver.urls().filter(|(_, url)| *url == HIDDEN);
            problems.extend(hidden.map(|(field, _)| missing_secret(field, no_value())));
        }
        _ => {}
    }
    problems.extend(lacking_in_texts(state, object));
    problems
}

fn lacking_headers(state: &State, webhook: &Webhook) -> Vec<Problem> {
    let stored = state.get::<Webhook>(&webhook.name);
    let problem = |name: &String| {
        let mut known = stored.into_iter().flat_map(Webhook::sealed_headers);
        let why = if known.any(|(known, _)| known == name) {
            format!("{MISSING}; a new `url` needs the value again, or null to remove the header")
        } else {
            no_value()
        };
        missing_secret(&format!("headers.{name}"), why)
    };
    let hidden = webhook.headers.iter().filter(|(_, value)| *value == HIDDEN);
    hidden.map(|(name, _)| problem(name)).collect()
}

/// Without this check, an edit of an exported text would replace the password in it by the placeholder.
fn lacking_in_texts(state: &State, object: &Object) -> Vec<Problem> {
    let mut fields = with_hidden_parts(object);
    if !fields.is_empty()
        && let Some(record) = state.object(object.kind(), &object.key())
    {
        // Older versions have stored such texts.
        let known = with_hidden_parts(&record.object);
        fields.retain(|field| !known.contains(field));
    }
    let why = format!(
        "`{HIDDEN}` stands for a password or a token, but no text is stored here that is otherwise the same; write \
         the secret itself"
    );
    let fields = fields.iter();
    fields.map(|field| missing_secret(field, &why)).collect()
}

/// The fields and params of an object that have a text with a hidden part.
fn with_hidden_parts(object: &Object) -> Vec<String> {
    let mut fields = object.without_machine_params().fields();
    fields.remove("params");
    if object.kind() == ObjectKind::Webhook {
        // The check of the URL says so.
        fields.remove("url");
    }
    let none = BTreeMap::new();
    let mut params = Cow::Borrowed(object.params().map_or(&none, |params| params.plain));
    for setting in object
        .sealed()
        .filter_map(|(name, _)| bios_passwords::setting_of(name))
    {
        bios_passwords::remove(params.to_mut().get_mut(BIOS_PARAM), setting);
    }
    let params = params
        .iter()
        .filter(|(name, value)| has_hidden_part(name, value));
    secrets::with_hidden_parts(&fields)
        .cloned()
        .chain(params.map(|(name, _)| format!("params.{name}")))
        .collect()
}

fn lacking_own_secret(state: &State, object: &Object) -> Option<Problem> {
    if let Object::User(user) = object {
        return against_user(state, user);
    }
    if object.goes_without_secret() {
        return None;
    }
    if object.bmc().is_none() {
        super::secret_field(object.kind())?;
    }
    let is_stored = state.object(object.kind(), &object.key()).is_some();
    let mut object = object.clone();
    let secret = object.secret().filter(|it| it.sealed.is_none())?;
    let why = match (secret.plain.as_deref(), secret.belongs_to) {
        (None | Some(HIDDEN), fields @ [_, ..]) if is_stored => {
            format!(
                "{MISSING}; a new `{}` needs the secret again",
                fields.join("` or `")
            )
        }
        (Some(HIDDEN), _) => no_value(),
        (None, _) => MISSING.to_owned(),
        (Some(_), _) => return None,
    };
    Some(missing_secret(secret.name, why))
}

fn against_user(state: &State, user: &User) -> Option<Problem> {
    if user.password_hash == HIDDEN {
        return Some(missing_secret(PASSWORD, MISSING));
    }
    // Without roles, the password was more likely forgotten.
    let is_new = state.user(&user.name).is_none();
    (is_new && user.is_service_account() && user.roles.is_none()).then(|| {
        missing_secret(
            PASSWORD,
            format!("{MISSING}; to create a service account, give `roles` instead"),
        )
    })
}

/// The problem of a field whose secret the client has to supply.
pub fn missing_secret(field: &str, why: impl Into<String>) -> Problem {
    Problem::invalid(field, why).because(ProblemReason::MissingSecret)
}

/// Refuses a new secret that has the placeholder in it. Its writer has edited an answer, and would lose the real secret.
pub fn check_new_secret(field: &str, value: &Value) -> Result<(), Problem> {
    if value == HIDDEN {
        return Err(missing_secret(field, no_value()));
    }
    // With an end tag it is an element of XML, as in the `web.xml` of a cloud-config.
    let text = value.to_string();
    if text.matches(HIDDEN).count() > text.matches("</secure>").count() {
        let why = format!(
            "contains `{HIDDEN}`, which only stands for a hidden secret; write the whole secret itself"
        );
        return Err(missing_secret(field, why));
    }
    Ok(())
}

/// The problem of a secret that was sent hidden, while none is stored.
pub fn no_value() -> String {
    format!(
        "`{HIDDEN}` stands for a stored secret, but none is stored here; write the secret itself"
    )
}
