//! Tests of `compat.rs`.

use muster_cli::test_support::compat::{reason, unfit_params};
use muster_client::Error as ClientError;
use muster_types::ProblemReason;
use serde_json::{Value, json};

fn refusal(body: Value) -> ClientError {
    ClientError::Problem {
        status: 422,
        code: "invalid".to_owned(),
        detail: String::new(),
        body,
    }
}

#[test]
fn a_reason_comes_from_its_field_or_else_from_the_released_text() {
    for (word, detail) in [
        ("unknown_task", "no task or workflow has the name `x`"),
        ("install_running", "machine `m1`, whose install is running"),
        ("missing_secret", "`<secure>` stands for a stored secret"),
        ("missing_field", "password: is missing"),
    ] {
        let older = refusal(json!({"detail": detail}));
        let newer = refusal(json!({"detail": "no task", "reason": word}));
        assert_eq!(reason(&older), Some(ProblemReason::from(word)));
        assert_eq!(reason(&newer), Some(ProblemReason::from(word)));
    }
    assert_eq!(reason(&refusal(json!({"detail": "other words"}))), None);
}

#[test]
fn unfit_params_come_from_their_field_or_else_from_the_released_text() {
    let detail = "schema: the schema of param `size` does not fit the values in profile `p`";
    for body in [json!({"detail": detail}), json!({"params": ["size"]})] {
        assert_eq!(unfit_params(&refusal(body)), ["size"]);
    }
}
