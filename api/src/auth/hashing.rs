//! Hashes and checks passwords, with a limited share of the node.

use std::sync::{Arc, LazyLock};

use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use argon2::{Algorithm, Argon2, Params, Version};
use muster_types::Problem;
use tokio::sync::Semaphore;

/// How many passwords are checked at the same time. Each check takes 19 MiB and about 30 ms of a core,
/// and somebody who guesses passwords must not slow down the node.
const CHECKS_MAX: usize = 2;

/// How many requests may wait for a check. More are refused at once.
const CHECKS_WAITING_MAX: usize = 64;

/// Longest password, in octets.
const PASSWORD_MAX: usize = 1024;

static CHECKS: LazyLock<Checks> = LazyLock::new(Checks::default);

/// Limits how much of the node hashing passwords may use.
struct Checks {
    waiting: Semaphore,
    running: Arc<Semaphore>,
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
    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Problem> {
        let place = self.waiting.try_acquire().map_err(|_| {
            Problem::new(
                "unavailable",
                "too many logins with a password at the same time; try again, or use a token",
            )
        })?;
        let failed = || Problem::new("internal", "a worker thread failed");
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

/// Argon2id as OWASP recommends it: 19 MiB, two passes.
fn argon2() -> Argon2<'static> {
    let params = Params::new(19 * 1024, 2, 1, None).unwrap_or_default();
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
}

/// Whether a password matches a hash. Without a hash it takes as long, so the time does not tell which users exist.
pub async fn is_password(password: &str, hash: &str) -> Result<bool, Problem> {
    if password.len() > PASSWORD_MAX {
        return Ok(false);
    }
    let (password, hash) = (password.to_owned(), hash.to_owned());
    let check = move || match PasswordHash::new(&hash) {
        Ok(hash) => argon2().verify_password(password.as_bytes(), &hash).is_ok(),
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
    hash.ok_or_else(|| Problem::new("internal", "the password could not be hashed"))
}

fn hash_now(password: &str) -> Option<String> {
    let hash = argon2().hash_password(password.as_bytes()).ok()?;
    Some(hash.to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::*;

    #[tokio::test]
    async fn who_hangs_up_does_not_make_room() {
        let checks = Arc::new(Checks::default());
        let mut ends = Vec::new();
        let mut tasks = Vec::new();
        for _ in 0..CHECKS_MAX {
            let (end, ended) = std::sync::mpsc::channel::<()>();
            ends.push(end);
            let checks = Arc::clone(&checks);
            tasks.push(tokio::spawn(async move {
                checks.run(move || ended.recv().is_ok()).await
            }));
        }
        while checks.running.available_permits() > 0 {
            tokio::task::yield_now().await;
        }
        for task in tasks {
            task.abort();
            assert!(task.await.is_err());
        }
        assert_eq!(checks.running.available_permits(), 0);
        let waiting: Vec<_> = (0..CHECKS_WAITING_MAX)
            .map(|_| {
                let checks = Arc::clone(&checks);
                tokio::spawn(async move { checks.run(|| ()).await })
            })
            .collect();
        while checks.waiting.available_permits() > 0 {
            tokio::task::yield_now().await;
        }
        assert_eq!(checks.run(|| ()).await.unwrap_err().status, 503);
        drop(ends);
        for task in waiting {
            task.await.unwrap().unwrap();
        }
    }
}
