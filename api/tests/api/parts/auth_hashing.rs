//! Tests of `auth/hashing.rs`.

use std::sync::Arc;

use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher as _, PasswordVerifier as _};
use argon2::{Argon2, Params};
use muster_api::test_support::auth_hashing::{
    CHECKS_MAX, CHECKS_WAITING_MAX, Checks, hash_password, is_password,
};

#[tokio::test]
async fn hashes_are_those_of_the_library() {
    let ours = hash_password("right".to_owned()).await.unwrap();
    let parsed = PasswordHash::new(&ours).unwrap();
    Argon2::default()
        .verify_password(b"right", &parsed)
        .unwrap();

    let cheap = Argon2::from(Params::new(64, 1, 2, Some(20)).unwrap());
    let theirs = cheap.hash_password(b"right").unwrap().to_string();
    for hash in [ours, theirs] {
        assert!(is_password("right", &hash).await.unwrap(), "{hash}");
        assert!(!is_password("wrong", &hash).await.unwrap(), "{hash}");
    }
}

#[tokio::test]
async fn a_cancelled_check_keeps_its_place_until_it_ends() {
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
