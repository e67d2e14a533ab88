//! Hashes and checks passwords, with a limited share of the node.

use std::sync::{Arc, LazyLock};

use argon2::password_hash::phc::{Output, PasswordHash, Salt};
use argon2::password_hash::try_generate_salt;
use argon2::{Algorithm, Argon2, Params, Version};
use muster_types::{Code, Problem};
use tokio::sync::Semaphore;

/// How many passwords are checked at the same time. Each check takes 19 MiB and about 30 ms of a core,
/// and somebody who guesses passwords must not slow down the node.
pub const CHECKS_MAX: usize = 2;

/// How many requests may wait for a check. More are refused at once.
pub const CHECKS_WAITING_MAX: usize = 64;

/// Longest password, in octets.
const PASSWORD_MAX: usize = 1024;

static CHECKS: LazyLock<Checks> = LazyLock::new(Checks::default);

/// Limits how much of the node hashing passwords may use.
pub struct Checks {
    /// The places of requests that wait.
    pub waiting: Semaphore,
    /// The places of checks that run.
    pub running: Arc<Semaphore>,
}

impl Default for Checks {
    fn default() -> Self {
        Self {
            waiting: Semaphore::new(CHECKS_WAITING_MAX),
            running: Arc::new(Semaphore::new(CHECKS_MAX)),
        }
    }
}

impl Checks {
    /// Works on a thread of its own when it is its turn.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let place = self.waiting.try_acquire().map_err(|_| {
            Problem::new(
                Code::Unavailable,
                "too many logins with a password at the same time; try again, or use a token",
            )
        })?;
        let failed = || Problem::new(Code::Internal, "a worker thread failed");
        let running = Arc::clone(&self.running).acquire_owned().await;
        let permit = running.map_err(|_| failed())?;
        drop(place);
        // The thread keeps the permit: a client that hangs up does not end the work.
        let working = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        working.await.map_err(|_| failed())
    }
}

/// Whether a password matches a hash. Without a hash it takes as long, so the time does not tell which users exist.
pub async fn is_password(password: &str, hash: &str) -> Result<bool, Problem> {
    if password.len() > PASSWORD_MAX {
        return Ok(false);
    }
    let (password, hash) = (password.to_owned(), hash.to_owned());
    let check = move || match PasswordHash::new(&hash) {
        Ok(hash) => matches(&password, &hash) == Some(true),
        Err(_) => {
            std::hint::black_box(hash_now(&password));
            false
        }
    };
    CHECKS.run(check).await
}

/// The PHC string of a password, computed on a thread of its own.
pub async fn hash_password(password: String) -> Result<String, Problem> {
    if password.is_empty() || password.len() > PASSWORD_MAX {
        return Err(Problem::invalid(
            "password",
            format!("must have 1 to {PASSWORD_MAX} bytes"),
        ));
    }
    let hash = CHECKS.run(move || hash_now(&password)).await?;
    hash.ok_or_else(|| Problem::new(Code::Internal, "the password could not be hashed"))
}

/// Argon2id as OWASP recommends it: 19 MiB, two passes.
fn hash_now(password: &str) -> Option<String> {
    let (algorithm, version) = (Algorithm::Argon2id, Version::V0x13);
    let params = Params::new(19 * 1024, 2, 1, None).ok()?;
    let salt = Salt::new(&try_generate_salt().ok()?).ok()?;
    let hash = PasswordHash {
        algorithm: algorithm.ident(),
        version: Some(version.into()),
        params: (&params).try_into().ok()?,
        hash: Some(output(
            &Argon2::new(algorithm, version, params),
            password,
            &salt,
        )?),
        salt: Some(salt),
    };
    Some(hash.to_string())
}

/// Hashes with the parameters of the stored hash. Outputs are compared in constant time.
fn matches(password: &str, stored: &PasswordHash) -> Option<bool> {
    let argon2 = Argon2::new(
        stored.algorithm.as_str().try_into().ok()?,
        stored
            .version
            .map_or(Ok(Version::V0x13), Version::try_from)
            .ok()?,
        stored.try_into().ok()?,
    );
    Some(output(&argon2, password, stored.salt.as_ref()?)? == *stored.hash.as_ref()?)
}

fn output(argon2: &Argon2<'_>, password: &str, salt: &Salt) -> Option<Output> {
    let length = argon2.params().output_len();
    let mut bytes = vec![0; length.unwrap_or(Params::DEFAULT_OUTPUT_LEN)];
    muster_raft::derive_from_password(argon2, password, salt, &mut bytes).ok()?;
    Output::new(&bytes).ok()
}
