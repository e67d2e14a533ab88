//! The attribute `rebuild_plan`: the disks that a rebuild erases. An apply erases these or none.
//!
//! An apply plans again, and tells the provider nothing of the saved plan but the state that its refresh has left. So each
//! refresh stores the attribute, and each plan checks that it still holds. If a new bootenv gives it another value,
//! OpenTofu itself compares the two plans.

use muster_client::{ApiCall, ApiClient, ClientError};
use muster_types::claims::{Claim, REBUILD_CLAIM, Rebuild};

use super::plan::{self, IN_PLACE, REBUILD_PLAN, text};
use crate::protocol::Diagnostic;
use crate::site;
use crate::value::Value;

/// The dry run of a rebuild with the bootenv of this instance. No other input can change which disks that erases, so
/// they may be unknown, and what the install would lack without them does not count.
pub fn dry_run(instance: &Value) -> ApiCall<Claim, Rebuild> {
    let new = plan::order(instance);
    let order = Rebuild {
        holder: new.holder,
        pool: Some(new.pool),
        claim: plan::claim_id(instance),
        bootenv: new.bootenv,
        ..Rebuild::default()
    };
    ApiCall::to(&REBUILD_CLAIM, &[])
        .body(&order)
        .query("force", "true")
        .dry_run()
}

/// The attribute for the answer to a dry run. It has no digest if the OS is diskless.
pub fn of_answer(claim: &Claim) -> Value {
    let line = claim.plan.first();
    let erases = line.and_then(|line| line.erases.clone());
    let erases = erases.map_or(Value::Null, |serials| {
        Value::List(serials.into_iter().map(Value::Text).collect())
    });
    let digest = line.and_then(|line| line.digest.clone());
    let digest = digest.map_or(Value::Null, Value::Text);
    Value::Map([("erases".to_owned(), erases), ("digest".to_owned(), digest)].into())
}

/// None if the rebuild would be refused now, as in maintenance, or if this user may not ask.
async fn present(client: &ApiClient, instance: &Value) -> Result<Option<Value>, ClientError> {
    match client.ask(dry_run(instance)).await {
        Ok(claim) => Ok(Some(of_answer(&claim))),
        Err(error) if is_refusal(&error) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Whether a node has decided against the request. After any other error, the next try may succeed.
fn is_refusal(error: &ClientError) -> bool {
    matches!(error, ClientError::Problem { status: status @ 400..500, .. } if !matches!(status, 408 | 429))
}

/// The instance with what a rebuild would erase now. If the cluster does not say that, the last answer stays.
pub async fn refreshed(client: &ApiClient, instance: Value) -> Value {
    if *instance.get(IN_PLACE) != Value::Bool(true) {
        return instance.with(REBUILD_PLAN, Value::Null);
    }
    match present(client, &instance).await {
        Ok(Some(now)) => instance.with(REBUILD_PLAN, now),
        // The plan of a rebuild checks the last answer again.
        Ok(None) | Err(_) => instance,
    }
}

/// Fails if the disks have changed since the state was refreshed, or if the cluster does not answer.
pub async fn check_unchanged(client: &ApiClient, prior: &Value) -> Result<(), String> {
    let seen = prior.get(REBUILD_PLAN);
    if seen.is_null() {
        return Ok(());
    }
    match present(client, prior).await {
        Ok(Some(now)) if now != *seen => Err(changed(prior)),
        Ok(_) => Ok(()),
        Err(error) => Err(format!(
            "cannot check which disks a rebuild of machine `{}` would erase, so nothing was erased: {}. Plan again",
            text(prior, "name"),
            site::told(error)
        )),
    }
}

/// The error for a rebuild that would erase something else than its plan has shown.
pub fn changed(instance: &Value) -> String {
    format!(
        "a rebuild of machine `{}` would now erase other disks than the plan has shown, so nothing was erased; plan again, \
         as the user who has made the claim and without -refresh=false",
        text(instance, "name")
    )
}

/// The warning of a plan. OpenTofu hides an attribute that does not change, and all but one warning with the same summary.
pub fn warning(planned: &Value) -> Diagnostic {
    let (name, shown) = (text(planned, "name"), planned.get(REBUILD_PLAN));
    let disks = match shown.get("erases") {
        _ if shown.is_null() => "This plan cannot show its disks, so its apply fails".to_owned(),
        Value::List(serials) => {
            let serials = Vec::from_iter(serials.iter().filter_map(Value::text));
            format!("The rebuild takes only `{}`", serials.join("`, `"))
        }
        _ => "Muster cannot tell the serials of the disks that the rebuild takes".to_owned(),
    };
    let detail = format!(
        "the update in place rebuilds machine `{name}`: its OS disk is erased. {disks}. If the apply reports an inconsistent \
         final plan for `{REBUILD_PLAN}`, it has found other disks and erased nothing; plan again"
    );
    Diagnostic {
        summary: format!("Muster erases disks of {name}"),
        ..Diagnostic::warning(detail)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::*;

    fn of_line(line: &Json) -> Value {
        of_answer(&serde_json::from_value(json!({"plan": [line]})).unwrap())
    }

    #[test]
    fn a_plan_says_which_disks_it_erases_or_that_it_cannot() {
        let instance = Value::config(&plan::attributes(), &json!({"name": "m1"}));
        for (shown, words) in [
            (
                of_line(&json!({"erases": ["A", "B"], "digest": "3f9a"})),
                "only `A`, `B`.",
            ),
            (of_line(&json!({"digest": "3f9a"})), "cannot tell"),
            (Value::Null, "its apply fails"),
        ] {
            let told = warning(&instance.clone().with(REBUILD_PLAN, shown));
            assert!(told.detail.contains(words), "{told:?}");
            assert!(told.summary.contains("m1"), "{told:?}");
        }
    }

    #[test]
    fn only_a_definite_answer_counts_as_a_refusal() {
        let problem = |status: u16| ClientError::Problem {
            status,
            code: String::new(),
            detail: String::new(),
            body: Json::Null,
        };
        for status in [403, 404, 409, 422, 423] {
            assert!(is_refusal(&problem(status)), "{status}");
        }
        for status in [408, 429, 500, 503, 504] {
            assert!(!is_refusal(&problem(status)), "{status}");
        }
        assert!(!is_refusal(&ClientError::Unknown {
            target: "n1".to_owned(),
            problem: "connection reset".to_owned(),
        }));
    }

    #[test]
    fn disks_that_muster_cannot_tell_are_not_an_empty_list() {
        assert_eq!(
            of_line(&json!({"digest": "3f9a"})).json(),
            json!({"erases": null, "digest": "3f9a"})
        );
    }
}
