//! Signing on with a password. HTTP Basic sends it with every request, so a node remembers what it has checked.

use std::collections::{HashMap, HashSet};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use muster_storage::State;
use muster_storage::model::User;
use muster_types::{Code, Problem};
use parking_lot::Mutex;
use ring::hmac;

use super::AuthMemory;
use super::hashing::is_password;
use super::revocation_freshness::confirm;
use crate::App;

/// How many verified credentials are remembered.
const VERIFIED_MAX: usize = 1024;

/// How many pairs of user and address are remembered.
const SIGN_ONS_MAX: usize = 4096;

/// For so long, the requests of one user from one address count as one sign-on.
const SIGN_ON_LASTS: Duration = Duration::from_secs(3600);

/// Checks a password when it is its turn. Returns the stored hash that it matches.
pub async fn check_password(
    app: &App,
    name: &str,
    password: &str,
    from: Option<IpAddr>,
) -> Result<String, Problem> {
    let hash = matching_hash(app, name, password, from).await?;
    let is_suspended = |state: &State| state.user(name).is_some_and(User::is_password_suspended);
    if !app.cluster.read(is_suspended) {
        return Ok(hash);
    }
    // It may have been confirmed on another node a moment ago.
    confirm(app).await?;
    if !app.cluster.read(is_suspended) {
        return Ok(hash);
    }
    Err(Problem::new(
        Code::Unauthorized,
        format!(
            "this password is from before a restore; an administrator, or root on a node, must run `muster cluster pending \
             confirm user/{name}`"
        ),
    ))
}

/// The hash of a password that is right, also if it is suspended.
async fn matching_hash(
    app: &App,
    name: &str,
    password: &str,
    from: Option<IpAddr>,
) -> Result<String, Problem> {
    let AuthMemory {
        guesses,
        verified,
        sign_ons,
        ..
    } = &app.auth;
    let stored = |state: &State| {
        let user = state.user(name).filter(|it| !it.disabled);
        user.map(|it| it.confirmed_hash().to_owned())
            .unwrap_or_default()
    };
    // Also for a password that is remembered, or a quick answer would tell that a guess is right.
    let turn = guesses.turn(name, from, sign_ons.knows(name, from)).await?;
    let mut hash = app.cluster.read(stored);
    if !verified.matches(password, &hash).await? {
        // Counted before the wait, in which more guesses can come.
        drop(turn);
        // The user or the password may have been changed on another node a moment ago.
        confirm(app).await?;
        let older = std::mem::replace(&mut hash, app.cluster.read(stored));
        let is_right = hash != older && verified.matches(password, &hash).await?;
        return is_right.then_some(hash).ok_or_else(wrong);
    }
    turn.was_right();
    Ok(hash)
}

pub fn wrong() -> Problem {
    Problem::new(Code::Unauthorized, "the user name or the password is wrong")
}

/// Digests of passwords that matched their stored hash. Without the key of this process they do not help to guess.
pub struct Verified {
    key: hmac::Key,
    digests: Mutex<HashSet<Vec<u8>>>,
}

impl Default for Verified {
    fn default() -> Self {
        Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, &rand::random::<[u8; 32]>()),
            digests: Mutex::default(),
        }
    }
}

impl Verified {
    async fn matches(&self, password: &str, hash: &str) -> Result<bool, Problem> {
        let digest = hmac::sign(&self.key, format!("{hash}\0{password}").as_bytes());
        if self.digests.lock().contains(digest.as_ref()) {
            return Ok(true);
        }
        let is_right = is_password(password, hash).await?;
        if is_right {
            let mut digests = self.digests.lock();
            if digests.len() >= VERIFIED_MAX {
                digests.clear();
            }
            digests.insert(digest.as_ref().to_vec());
        }
        Ok(is_right)
    }
}

type UserAt = (String, Option<IpAddr>);

/// From where users have signed on, and when that was last recorded.
#[derive(Default)]
pub struct SignOns(Mutex<HashMap<UserAt, Instant>>);

impl SignOns {
    fn knows(&self, name: &str, from: Option<IpAddr>) -> bool {
        self.0.lock().contains_key(&(name.to_owned(), from))
    }

    /// Whether a request belongs to a sign-on that is in the audit record.
    pub fn is_recorded(&self, name: &str, from: Option<IpAddr>) -> bool {
        let recorded = self.0.lock().get(&(name.to_owned(), from)).copied();
        recorded.is_some_and(|at| at.elapsed() < SIGN_ON_LASTS)
    }

    pub fn note(&self, name: &str, from: Option<IpAddr>) {
        let mut known = self.0.lock();
        if known.len() >= SIGN_ONS_MAX {
            known.clear();
        }
        known.insert((name.to_owned(), from), Instant::now());
    }
}
