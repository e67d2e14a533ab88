//! Begins and ends sessions on the word of a provider. Each of its tokens has an effect only once in the cluster.

use std::time::{Duration, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use muster_client::oidc::claims::{Claims, Purpose, quoted};
use muster_client::oidc::remote::Remote;
use muster_site::cluster_error::OrProblem as _;
use muster_site::commit;
use muster_storage::journal::{Act, ActEnding, Origin, Proof};
use muster_storage::model::{Identity, Provider, Sha256, SignOnSession, Token, User};
use muster_storage::{Actor, Command, Proposal, Remember, RequestId, State};
use muster_types::access as api;
use muster_types::{Code, Problem, random};
use ring::digest::{SHA256, SHA384, SHA512};

use super::{keys, signature};
use crate::{App, audit};

/// How long each request for the groups of a person may take.
const USER_INFO_WAIT: Duration = Duration::from_secs(5);

/// A token that a provider has signed for this cluster.
struct Verified {
    provider: Provider,
    claims: Claims,
    /// Of the signed part. Anybody can turn an ECDSA signature into another valid one.
    digest: Sha256,
    origin: Origin,
}

impl Verified {
    fn request(&self) -> RequestId {
        let half = self.digest.0.first_chunk().copied().unwrap_or_default();
        RequestId(uuid::Builder::from_custom_bytes(half).into_uuid())
    }

    fn claim(&self, name: &str) -> Option<String> {
        self.claims.text(name).map(str::to_owned)
    }

    /// The groups in the token, or else those that the provider names for the access token. The inner error says why the
    /// provider names none, and the outer one why it could not be asked.
    async fn groups(
        &self,
        access_token: Option<&str>,
    ) -> Result<Result<Vec<String>, String>, String> {
        let Self {
            provider, claims, ..
        } = self;
        let is_absent = claims
            .find(muster_types::access::groups_claim(provider))
            .is_none();
        let (lacking, access_token) = match (claims.groups(provider), access_token) {
            (Err(lacking), Some(access_token)) if is_absent => (lacking, access_token),
            (groups, _) => return Ok(groups),
        };
        let asked = async {
            if claims
                .text("at_hash")
                .is_some_and(|hash| !is_hash_of(hash, access_token))
            {
                return Err("the access token did not come with this ID token".to_owned());
            }
            let remote =
                Remote::discover(&provider.issuer, provider.ca.clone(), USER_INFO_WAIT).await?;
            claims.user_info(remote.user_info(access_token).await?)
        };
        match asked.await {
            Ok(claims) => Ok(claims.groups(provider).map_err(|_| lacking)),
            Err(why) => Err(format!(
                "the ID token has no groups, and this node cannot ask the provider for them: {why}"
            )),
        }
    }

    /// Writes what the token says. False if it was used for something other than `asked` before.
    async fn spend(
        &self,
        app: &App,
        actor: &str,
        asked: Sha256,
        command: Command,
    ) -> Result<bool, Problem> {
        if app.cluster.read(|state| state.remembers(self.request())) {
            return Ok(false);
        }
        let proposal = Proposal {
            origin: Some(Box::new(self.origin.clone())),
            remember: Some(Remember::Key { asked }),
            ..Proposal::new(self.request(), Actor(actor.to_owned()), command)
        };
        match commit::commit(&app.cluster, proposal, commit::WRITE_WAIT).await {
            Err(problem) if problem.code == Code::KeyReused => Ok(false),
            done => done.map(|_| true),
        }
    }
}

/// OpenID Connect Core §3.1.3.6. The algorithm of the ID token chooses the digest.
fn is_hash_of(hash: &str, access_token: &str) -> bool {
    [&SHA256, &SHA384, &SHA512].into_iter().any(|algorithm| {
        let digest = ring::digest::digest(algorithm, access_token.as_bytes());
        let half = digest.as_ref().get(..algorithm.output_len() / 2);
        half.is_some_and(|it| URL_SAFE_NO_PAD.encode(it) == hash.trim_end_matches('='))
    })
}

/// Exchanges an ID token for a session.
pub async fn sign_on(
    app: &App,
    origin: Origin,
    given: &api::SignOn,
) -> Result<api::NewSession, Problem> {
    let failed = |actor: &str, origin: &Origin, problem: &Problem| {
        gather(app, actor, origin, "signed_on", problem)
    };
    app.cluster.read_linear(|_| ()).await.or_problem()?;
    let verified = verify(app, &origin, &given.id_token, Purpose::SignOn).await;
    let verified = verified.inspect_err(|problem| failed(audit::ANONYMOUS, &origin, problem))?;
    let groups = verified.groups(given.access_token.as_deref()).await;
    let subject = verified.claim("sub").unwrap_or_default();
    let has_groups = |state: &State| {
        let known = state.person(&verified.provider.issuer, &subject);
        known
            .and_then(|it| it.identity.as_ref())
            .is_some_and(|it| !it.groups.is_empty())
    };
    let groups = match groups {
        // Otherwise one failure would take away the person's roles, and end all sessions.
        Err(why) if app.cluster.read(has_groups) => {
            let problem = Problem::new(Code::Unavailable, format!("{why}; try again"));
            failed(audit::ANONYMOUS, &verified.origin, &problem);
            return Err(problem);
        }
        groups => groups.and_then(|it| it),
    };
    let identity = Identity {
        issuer: verified.provider.issuer.clone(),
        subject,
        groups: groups.clone().unwrap_or_default(),
        changed_secs: Some(verified.claims.issued_secs()),
    };
    let person = app
        .cluster
        .read(|state| Person::of(state, identity, &verified.claims));
    let granted = begin(app, &verified, &person, groups.err()).await;
    granted.inspect_err(|problem| failed(&person.name, &verified.origin, problem))
}

/// Ends the sessions that a logout token names (OpenID Connect Back-Channel Logout §2.7).
pub async fn sign_off(app: &App, origin: Origin, logout_token: &str) -> Result<(), Problem> {
    let failed = |problem: &Problem| gather(app, audit::ANONYMOUS, &origin, "sign_off", problem);
    let verified = verify(app, &origin, logout_token, Purpose::Logout)
        .await
        .inspect_err(failed)?;
    let command = Command::EndSessions {
        issuer: verified.provider.issuer.clone(),
        subject: verified.claim("sub"),
        session: verified.claim("sid"),
        issued_secs: verified.claims.issued_secs(),
    };
    let actor = format!("provider:{}", verified.provider.name);
    let spent = verified.spend(app, &actor, verified.digest, command).await;
    spent
        .map(drop)
        .inspect_err(|problem| gather(app, &actor, &verified.origin, "sign_off", problem))
}

/// Messages repeat nothing of a token before its signature is checked, because they go into the audit record.
async fn verify(
    app: &App,
    origin: &Origin,
    token: &str,
    purpose: Purpose,
) -> Result<Verified, Problem> {
    let token = token.trim();
    let read = Claims::unverified(token).zip(token.rsplit_once('.'));
    let (claims, (signed, _)) = read.ok_or_else(|| refused("it is not a signed JSON Web Token"))?;
    let provider = app
        .cluster
        .read(|state| state.provider_of(claims.text("iss")?).cloned());
    let provider = provider
        .ok_or_else(|| refused("no provider has its issuer; see `muster providers list`"))?;
    let is_signed =
        |keys: Option<&str>| signature::is_signed(token, &provider, keys).map_err(refused);
    let tried = keys::stored(&app.cluster, &provider);
    if !is_signed(tried.as_deref())? {
        keys::renew(app, &provider, tried.as_deref()).await.map_err(|why| {
            let name = &provider.name;
            Problem::new(Code::Unavailable, format!("this node lacks the token's key, and cannot fetch it from provider `{name}`: {why}"))
        })?;
        if !is_signed(keys::stored(&app.cluster, &provider).as_deref())? {
            return Err(refused(
                "no key of the provider has signed it; if the keys are new, try again in a minute",
            ));
        }
    }
    // Not the time of the cluster: the provider reads a wall clock.
    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
    claims.check(&provider, purpose, now).map_err(refused)?;
    let origin = Origin {
        proof: Proof::Provider,
        ..origin.clone()
    };
    Ok(Verified {
        provider,
        claims,
        digest: Sha256::of(signed.as_bytes()),
        origin,
    })
}

/// Who signs on, with the groups of this sign-on.
struct Person {
    name: String,
    identity: Identity,
    roles: Vec<String>,
    known: Option<User>,
}

impl Person {
    fn of(state: &State, identity: Identity, claims: &Claims) -> Self {
        let known = state.person(&identity.issuer, &identity.subject).cloned();
        let name = known
            .as_ref()
            .map_or_else(|| free_name(state, &identity, claims), |it| it.name.clone());
        let user = User {
            identity: Some(identity.clone()),
            ..known.clone().unwrap_or_default()
        };
        let mut roles: Vec<String> = state.roles_of(&user).cloned().collect();
        roles.sort();
        roles.dedup();
        Self {
            name,
            identity,
            roles,
            known,
        }
    }
}

/// The preferred name. If it is taken, it gets as much of a digest of the identity as makes it free.
fn free_name(state: &State, identity: &Identity, claims: &Claims) -> String {
    let preferred = format!("{}{}", User::PERSON, claims.preferred_name());
    let mark =
        hex::encode(Sha256::of(format!("{}\0{}", identity.issuer, identity.subject).as_bytes()).0);
    let marked = (6..=mark.len()).map(|length| format!("{preferred}-{mark:.length$}"));
    let free = std::iter::once(preferred.clone())
        .chain(marked)
        .find(|name| state.user(name).is_none());
    free.unwrap_or(preferred)
}

/// `doubt` says why the groups are not known.
async fn begin(
    app: &App,
    verified: &Verified,
    person: &Person,
    doubt: Option<String>,
) -> Result<api::NewSession, Problem> {
    let user = &person.name;
    if person.known.as_ref().is_some_and(|it| it.disabled) {
        return Err(Problem::new(
            Code::Forbidden,
            format!("user `{user}` is disabled; ask an administrator"),
        ));
    }
    let (secret, hash) = random::new_token()?;
    let secs = verified
        .provider
        .session_secs
        .unwrap_or(Provider::SESSION_SECS_MAX);
    let expires_at = app.cluster.now().plus_secs(secs.into());
    let session = Some(SignOnSession::Provider {
        id: verified.claim("sid"),
    });
    let token = Token {
        hash,
        user: user.clone(),
        expires_at,
        session,
        ..Token::default()
    };
    let id = token.id();
    let command = Command::SignOn {
        identity: person.identity.clone(),
        token,
    };
    if person.roles.is_empty() {
        if person
            .known
            .as_ref()
            .and_then(|it| it.identity.as_ref())
            .is_some_and(|it| it.groups != person.identity.groups)
        {
            // This stores the new groups, and leaves no session.
            let commands = vec![command, Command::RevokeTokens { user: user.clone() }];
            verified
                .spend(app, user, hash, Command::Many(commands))
                .await?;
        }
        return Err(no_role(&verified.provider, &person.identity, doubt));
    }
    if !verified.spend(app, user, hash, command).await? {
        return Err(refused("it was used already; log in again"));
    }
    Ok(api::NewSession {
        token: secret,
        id,
        user: user.clone(),
        roles: person.roles.clone(),
        expires_at: expires_at.to_string(),
        warnings: Vec::from_iter(doubt),
    })
}

fn no_role(provider: &Provider, identity: &Identity, doubt: Option<String>) -> Problem {
    let why = doubt.unwrap_or_else(|| match identity.groups.as_slice() {
        [] => "the provider names no group; ask its administrator for one".to_owned(),
        groups => format!(
            "ask an administrator to add one of {} to the provider's `groups`",
            quoted(&groups.join(", "))
        ),
    });
    let (subject, name) = (quoted(&identity.subject), &provider.name);
    Problem::new(
        Code::Forbidden,
        format!("subject {subject} of provider `{name}` has no role here: {why}"),
    )
}

fn refused(why: impl std::fmt::Display) -> Problem {
    Problem::new(Code::Unauthorized, format!("the token is refused: {why}"))
}

fn gather(app: &App, actor: &str, origin: &Origin, action: &str, problem: &Problem) {
    let outcome = if problem.status.is_server_error() {
        ActEnding::Failed
    } else {
        ActEnding::Refused
    };
    let key = if actor.starts_with(User::PERSON) {
        actor
    } else {
        ""
    };
    let act = Act::new(
        Actor(actor.to_owned()),
        Some(origin.clone()),
        action,
        "user",
        key,
    );
    audit::gather(
        app,
        Act {
            outcome,
            detail: problem.detail.clone(),
            ..act
        },
    );
}
