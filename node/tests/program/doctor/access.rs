//! What the doctor says about who gets in, about certificates, and about the journal.

use std::time::Duration;

use muster_node::doctor::access::Access;
use muster_node::doctor::{SiteFacts, judge};
use muster_raft::Cluster;
use muster_site::commit::propose;
use muster_storage::Timestamp;
use muster_storage::command::{Command, PutMode};
use muster_storage::journal::{Act, JournalFile, Stream};
use muster_storage::model::{
    Actor, Certificate, Object, Octets, Sealed, Settings, Sha256, Token, User,
};
use muster_types::cluster::{Finding, Severity};

use super::{diagnosed, of};
use crate::process::workstation::{Workstation, until};
use crate::process::{Operator, said};

const DAY: u64 = 86_400;

#[test]
fn weak_settings_and_failing_partners_are_told_to_who_may_read_them() {
    let desk = Workstation::new();
    let site = desk.site("lab");
    let checks = ["roles", "passwords", "providers", "webhooks", "syslog"];
    let counts = || {
        let (_, findings) = diagnosed(&site.dir, &[]);
        checks.map(|check| of(&findings, check).len())
    };
    assert_eq!(counts(), [0; 5]);
    // This port speaks no TLS.
    let wrong = format!("localhost:{}", site.record["boot_port"]);
    let operator = Operator::of(&site.dir);
    operator.apply(&format!(
        "[{{kind: settings, name: cluster, default_roles: [admin], password_min_length: 4, syslog: {{address: '{wrong}'}}}},
          {{kind: provider, name: hidden-provider, issuer: 'https://{wrong}', client_id: muster}},
          {{kind: webhook, name: hidden-webhook, url: 'https://{wrong}', secret: correct-horse-battery-staple, owner: admin}}]"
    ));
    operator.apply("{kind: user, name: guest, roles: [viewer]}");
    until("one finding of each check", || counts() == [1; 5]);

    let token = operator.done(&["users", "token", "guest"]);
    let line = format!(
        "-fs --cacert lab/ca.pem --oauth2-bearer {} {}/api/v1/diagnosis",
        token.trim(),
        site.url
    );
    let seen = said(&desk.program("curl").args(line.split(' ')).output().unwrap());
    assert!(
        seen.contains("default_roles") && !seen.contains("hidden-"),
        "{seen}"
    );

    for advice in [
        "default_roles: []",
        "password_min_length: 8",
        "syslog: null",
    ] {
        operator.done(&["settings", "patch", "cluster", "-p", advice]);
    }
    assert_eq!(counts(), [0, 0, 1, 1, 0]);
}

fn judged(access: Access) -> Vec<Finding> {
    judge(&SiteFacts {
        access,
        ..SiteFacts::default()
    })
}

/// Checks what the doctor would find so many days from now: the severity and a part of each finding.
#[track_caller]
fn finds(cluster: &Cluster, days: u64, expected: &[(Severity, &str)]) {
    let found = judged(Access::of(cluster, cluster.now().plus_secs(days * DAY)));
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (found, (severity, part)) in found.iter().zip(expected) {
        assert!(
            found.severity == *severity && found.finding.contains(part),
            "{found:#?}"
        );
    }
}

async fn put(cluster: &Cluster, object: Object) {
    propose(
        cluster,
        Command::Put {
            object,
            mode: PutMode::Apply,
        },
    )
    .await
    .unwrap();
}

#[tokio::test]
async fn a_certificate_is_reported_before_it_ends_unless_another_follows() {
    let cluster = Cluster::solo().await;
    let site_names = vec!["muster.site.test".to_owned()];
    let certificate = |name: &str, days: u64| {
        let mut params = rcgen::CertificateParams::new(site_names.clone()).unwrap();
        params.not_before =
            rcgen::date_time_ymd(1970, 1, 1) + Duration::from_millis(cluster.now().0);
        params.not_after = params.not_before + Duration::from_secs(days * DAY);
        let chain = params
            .self_signed(&rcgen::KeyPair::generate().unwrap())
            .unwrap()
            .pem();
        Object::Certificate(Certificate {
            name: name.into(),
            chain,
            private_key_sealed: Some(Sealed {
                key: 1,
                octets: Octets(vec![0; 64]),
            }),
            ..Certificate::default()
        })
    };
    put(
        &cluster,
        Object::Settings(Box::new(Settings {
            site_names: site_names.clone(),
            ..Settings::default()
        })),
    )
    .await;
    put(&cluster, certificate("old", 8)).await;
    finds(&cluster, 5, &[]);
    finds(&cluster, 7, &[(Severity::Warning, "expires")]);
    put(&cluster, certificate("old", 365)).await;
    finds(&cluster, 330, &[]);
    finds(&cluster, 340, &[(Severity::Warning, "expires")]);
    finds(&cluster, 370, &[(Severity::Error, "expired")]);
    put(&cluster, certificate("new", 700)).await;
    finds(&cluster, 340, &[]);
    finds(&cluster, 370, &[(Severity::Warning, "`old`: it expired")]);
}

#[tokio::test]
async fn a_token_in_use_is_reported_until_its_successor_is_used() {
    let cluster = Cluster::solo().await;
    let now = cluster.now();
    put(
        &cluster,
        Object::User(User {
            name: "ci".into(),
            ..User::default()
        }),
    )
    .await;
    for (id, name, secs) in [
        (1, "deploy", 30 * DAY),
        (2, "deploy", 90 * DAY),
        (3, "one job", 3600),
    ] {
        let token = Token {
            hash: Sha256([id; 32]),
            user: "ci".into(),
            name: Some(name.into()),
            expires_at: now.plus_secs(secs),
            ..Token::default()
        };
        propose(&cluster, Command::AddToken(token)).await.unwrap();
    }
    let used = |id| propose(&cluster, Command::TokensUsed(vec![(Sha256([id; 32]), now)]));
    used(3).await.unwrap();
    finds(&cluster, 25, &[]);
    used(1).await.unwrap();
    finds(&cluster, 10, &[]);
    finds(
        &cluster,
        25,
        &[(Severity::Warning, "token `deploy` of service account `ci`")],
    );
    used(2).await.unwrap();
    finds(&cluster, 25, &[]);
}

#[tokio::test]
async fn a_journal_that_is_not_on_the_disks_is_reported() {
    let (cluster, stream) = (Cluster::solo().await, Stream::Audit);
    let act = Act::new(Actor("admin".into()), None, "read", "backup", "");
    propose(&cluster, Command::Note(vec![act])).await.unwrap();
    let file = cluster.read(|state| {
        let ((last, chain), tail) = (
            state.journal_head(stream),
            state.tail(stream, 0).collect::<Vec<_>>(),
        );
        let (first_at, last_at) = (tail[0].at, tail[tail.len() - 1].at);
        JournalFile {
            stream,
            first: 1,
            last,
            first_at,
            last_at,
            chain,
            sha256: Sha256([1; 32]),
            size: 1,
        }
    });
    finds(&cluster, 0, &[]);
    propose(&cluster, Command::SealJournal(file)).await.unwrap();
    finds(&cluster, 0, &[(Severity::Error, "no live node has 1")]);

    for (mebibytes, severity) in [
        (8, None),
        (40, Some(Severity::Warning)),
        (127, Some(Severity::Error)),
    ] {
        let found = judged(Access {
            tail_octets: mebibytes << 20,
            ..Access::default()
        });
        assert_eq!(
            found.first().map(|it| it.severity.clone()),
            severity,
            "{mebibytes} MiB"
        );
    }
}

#[test]
fn a_record_that_is_cut_short_is_reported() {
    let day = |number| Some(Timestamp(0).plus_secs(number * DAY));
    for (respite_ends, trimmed_to, severity) in [
        (None, day(40), None),
        (None, day(390), Some(Severity::Note)),
        (day(407), None, Some(Severity::Warning)),
    ] {
        let found = judged(Access {
            now: Timestamp(0).plus_secs(400 * DAY),
            respite_ends,
            trimmed_to,
            ..Access::default()
        });
        assert_eq!(
            found.first().map(|it| it.severity.clone()),
            severity,
            "{found:?}"
        );
    }
}
