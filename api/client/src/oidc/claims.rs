//! What a token of a provider says, and whether that counts. Nothing here reads a clock or the network.

use std::collections::BTreeSet;

use muster_model::Provider;
use serde_json::Value;

/// How far the clocks of provider and node may differ, in seconds.
const SKEW_SECS: f64 = 60.0;

/// The greatest age of a token, in seconds. The cluster remembers used ones for longer. Entra ID dates its tokens five
/// minutes back.
const AGE_SECS_MAX: f64 = 600.0;

/// The longest `sub` (OpenID Connect Core §2) and `sid`, in bytes.
const ID_MAX: usize = 255;

/// The most characters that the name of a user takes from a token.
const NAME_MAX: usize = 64;

/// The most characters of a foreign text that a message repeats.
const QUOTED_MAX: usize = 300;

/// Okta cuts the list of groups at this length, and does not say so.
const GROUPS_CUT: usize = 100;

/// Marks a logout token (OpenID Connect Back-Channel Logout §2.4).
const LOGOUT_EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";

/// What a token is handed in for.
#[derive(Clone, Copy)]
pub enum Purpose {
    /// An ID token, with which somebody signs on.
    SignOn,
    /// A logout token, with which the provider ends sessions.
    Logout,
}

/// The claims of a token.
pub struct Claims {
    all: Value,
    /// The `typ` of its header, in lower case.
    media_type: String,
}

impl Claims {
    /// Reads a token, and checks nothing.
    pub fn unverified(token: &str) -> Option<Self> {
        let read = jsonwebtoken::dangerous::insecure_decode(token).ok()?;
        Some(Self {
            all: read.claims,
            media_type: read.header.typ.unwrap_or_default().to_lowercase(),
        })
    }

    /// A claim that is a text, and not empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.all[name].as_str().filter(|it| !it.is_empty())
    }

    /// When the token was issued, in whole seconds since 1970.
    pub fn issued_secs(&self) -> u64 {
        self.all["iat"].as_f64().unwrap_or_default() as u64
    }

    /// OpenID Connect Core §3.1.3.7. `now` is in seconds since 1970.
    pub fn check(&self, provider: &Provider, purpose: Purpose, now: f64) -> Result<(), String> {
        let (client, audience) = (provider.client_id.as_str(), words(&self.all["aud"]));
        let is_ours = match (self.text("azp"), purpose) {
            (Some(party), _) => party == client,
            (None, Purpose::SignOn) => audience.len() == 1,
            (None, Purpose::Logout) => true,
        };
        if !is_ours || !audience.contains(&client) {
            return Err(format!(
                "it was not issued for the client {}",
                quoted(client)
            ));
        }
        if ["sub", "sid"]
            .iter()
            .filter_map(|it| self.text(it))
            .any(|it| it.len() > ID_MAX)
        {
            return Err(format!("its `sub` or `sid` has more than {ID_MAX} bytes"));
        }
        match purpose {
            Purpose::SignOn if !self.is_id_token() => Err("it is not an ID token".to_owned()),
            Purpose::Logout if !self.is_logout_token() => {
                Err("it is not a logout token".to_owned())
            }
            Purpose::SignOn | Purpose::Logout => self.check_time(now),
        }
    }

    fn is_id_token(&self) -> bool {
        // Keycloak marks access tokens by a claim, RFC 9068 by the header.
        let is_other = self.all["typ"] == "Bearer"
            || ["at+jwt", "logout+jwt"]
                .iter()
                .any(|it| self.media_type.ends_with(it));
        !is_other
            && self.all["events"].is_null()
            && self.all["exp"].is_number()
            && self.text("sub").is_some()
    }

    fn is_logout_token(&self) -> bool {
        self.all["events"][LOGOUT_EVENT].is_object()
            && self.all["nonce"].is_null()
            && self.text("sub").or(self.text("sid")).is_some()
    }

    fn check_time(&self, now: f64) -> Result<(), String> {
        let time = |name: &str| self.all[name].as_f64();
        let issued = time("iat").ok_or("it has no `iat`")?;
        let begins = time("nbf").unwrap_or(issued).max(issued);
        let wrong = if begins > now + SKEW_SECS {
            format!("it is valid only in {:.0} seconds", begins - now)
        } else if time("exp").is_some_and(|end| end + SKEW_SECS < now) {
            "it has expired".to_owned()
        } else if issued + AGE_SECS_MAX < now {
            format!("it is older than {AGE_SECS_MAX} seconds")
        } else {
            return Ok(());
        };
        Err(format!(
            "{wrong}; get a new one, or compare the clocks of the node and the provider"
        ))
    }

    /// A claim by its name, or by a path with dots.
    pub fn find(&self, name: &str) -> Option<&Value> {
        let nested = || {
            name.split('.')
                .try_fold(&self.all, |value, part| value.get(part))
        };
        self.all.get(name).or_else(nested)
    }

    /// The claims of the UserInfo endpoint, if they are about the same person (OpenID Connect Core §5.3.2).
    pub fn user_info(&self, all: Value) -> Result<Self, String> {
        let media_type = String::new();
        match all["sub"] == self.all["sub"] {
            true => Ok(Self { all, media_type }),
            false => Err("the access token is of another person".to_owned()),
        }
    }

    /// The groups of the person, sorted. An error says why they are not known.
    pub fn groups(&self, provider: &Provider) -> Result<Vec<String>, String> {
        let name = muster_types::access::groups_claim(provider);
        let listed = self.find(name).map(words);
        if !self.all["_claim_names"][name].is_null()
            || name == "groups" && is_true(&self.all["hasgroups"])
        {
            return Err("the list of groups is incomplete: the provider left it out, as Entra ID does above 200 groups; \
                        let it send only the groups that are assigned to the application, or use app roles".to_owned());
        }
        match listed {
            None => Err(format!(
                "the provider sends no claim {}; let it send that, or set `scopes` or `groups_claim`",
                quoted(name)
            )),
            Some(_) if name == "email" && !is_true(&self.all["email_verified"]) => {
                Err("the provider has not verified the e-mail address".to_owned())
            }
            Some(groups) if groups.len() == GROUPS_CUT => Err(format!(
                "the list of groups may be incomplete: it has exactly {GROUPS_CUT}, where Okta cuts it; \
                 narrow the filter for groups at the provider"
            )),
            Some(groups) => Ok(BTreeSet::from_iter(groups)
                .into_iter()
                .map(str::to_owned)
                .collect()),
        }
    }

    /// What the person is called, in the characters that a name can have. It proves nothing.
    pub fn preferred_name(&self) -> String {
        let cleaned = |text: &str| {
            let parts = text.split(|c: char| !c.is_ascii_alphanumeric() && !"._+@".contains(c));
            let joined = parts
                .filter(|it| !it.is_empty())
                .collect::<Vec<_>>()
                .join("-");
            joined
                .to_ascii_lowercase()
                .chars()
                .take(NAME_MAX)
                .collect::<String>()
        };
        let given = ["preferred_username", "email", "name", "sub"]
            .into_iter()
            .filter_map(|it| self.text(it));
        given
            .map(cleaned)
            .find(|it| !it.is_empty())
            .unwrap_or_else(|| "person".to_owned())
    }
}

/// A list of texts. Providers send a list of one as the text alone, and some send roles as the keys of a map.
fn words(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(items) => items.iter().filter_map(Value::as_str).collect(),
        Value::Object(map) => map
            .iter()
            .filter(|(_, it)| it.is_object() || is_true(it))
            .map(|(key, _)| key.as_str())
            .collect(),
        other => Vec::from_iter(other.as_str()),
    }
}

fn is_true(value: &Value) -> bool {
    value.as_bool() == Some(true) || value == "true"
}

/// A text of a provider for a message: short, and without characters that control a terminal.
pub fn quoted(text: &str) -> String {
    let mut characters = text.chars().map(|c| if c.is_control() { ' ' } else { c });
    let start: String = characters.by_ref().take(QUOTED_MAX).collect();
    format!("`{start}{}`", characters.next().map_or("", |_| "…"))
}
