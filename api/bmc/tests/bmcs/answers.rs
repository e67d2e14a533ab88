//! Long and unusual answers.

use muster_bmc::order::BmcControl as _;
use muster_bmc::{BmcSession, BmcTarget};
use muster_model::{BmcCause, PowerAction};
use serde_json::json;

use crate::Bench;
use crate::simulated::{PASSWORD, Simulated};

#[tokio::test(start_paused = true)]
async fn a_long_list_is_read_whole_or_refused() {
    for (count, expected) in [(106, Some(106)), (1025, None)] {
        let mut simulated = Simulated::plain();
        let nics = (0..count)
            .map(|number| json!({"MACAddress": format!("3c:ec:ef:00:00:{:02x}", number % 256)}));
        let nics = simulated.put_all("/nics", nics.collect());
        simulated.system()["EthernetInterfaces"] = nics;
        let bench = Bench::start(simulated).await;
        let macs = bench.session().macs(None).await;
        assert_eq!(macs.ok().map(|macs| macs.len()), expected);
    }
}

#[tokio::test]
async fn an_answer_of_two_megabytes_is_read_except_by_a_poll() {
    let mut simulated = Simulated::plain();
    simulated.system()["Description"] = "x".repeat(2 << 20).into();
    let bench = Bench::start(simulated).await;
    bench.session().status().await.unwrap();
    let target = BmcTarget::new(&bench.bmc, PASSWORD.to_owned(), |_| None).unwrap();
    BmcSession::new(target.for_poll())
        .status()
        .await
        .unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn reset_is_a_passing_state() {
    let mut simulated = Simulated::plain();
    simulated.system()["PowerState"] = "Reset".into();
    let bench = Bench::start(simulated).await;
    assert!(bench.session().status().await.unwrap().is_changing);
}

#[tokio::test(start_paused = true)]
async fn a_factory_password_gets_its_own_hint() {
    for status in [401, 403] {
        let mut simulated = Simulated::plain();
        simulated.stray("GET", 0, status, "Base.1.18.PasswordChangeRequired");
        let bench = Bench::start(simulated).await;
        let problem = bench.session().macs(None).await.unwrap_err();
        assert_eq!(problem.cause, BmcCause::Login);
        assert!(
            problem.detail.contains("new password for the user `root`"),
            "{problem}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_completed_task_with_a_critical_status_has_failed() {
    let mut simulated = Simulated::plain();
    simulated.task = Some(json!({"TaskState": "Completed", "TaskStatus": "Critical"}));
    let bench = Bench::start(simulated).await;
    let ending = bench.order(PowerAction::Off).await;
    assert!(ending.why.contains("task has failed"), "{ending:?}");
}
