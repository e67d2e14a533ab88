//! Tests of `auth/login_throttle.rs`.

use futures::future::join_all;
use muster_api::test_support::auth_login_throttle::LoginThrottle;

#[tokio::test(start_paused = true)]
async fn a_flood_for_one_name_lets_another_one_in_at_the_same_address() {
    let guesses = LoginThrottle::default();
    let queue = |name: &str| guesses.queue_of(name);
    let other = (0..100)
        .map(|it| it.to_string())
        .find(|it| queue(it) != queue("admin"))
        .unwrap_or_default();
    let gets_a_turn = async |name| guesses.turn(name, None, false).await.is_ok();
    let turns = join_all(
        ["admin"; 28]
            .into_iter()
            .chain([other.as_str()])
            .map(gets_a_turn),
    )
    .await;
    assert_eq!(turns[27..], [false, true]);
}
