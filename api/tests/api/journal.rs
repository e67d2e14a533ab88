//! The journal: how it is sealed, trimmed, searched and verified.

mod backup;
mod chain;
mod index;
mod search;

use std::time::Duration;

use muster_journal::JournalReader;
use muster_storage::journal::{
    Act, ActEnding, Body, JournalEntry, JournalFile, LeasePeriod, Stream,
};
use muster_storage::model::{ClientKey, LeaseState, Octets, Sha256};
use muster_storage::{Actor, Command, Mac, Revision, State, Timestamp, journal_file};
use serde_json::{Value, json};

use crate::common::Api;

const DAY: u64 = 86_400;

fn act(actor: &str, key: &str, outcome: ActEnding) -> Act {
    Act {
        outcome,
        ..Act::new(Actor(actor.into()), None, "ordered", "node", key)
    }
}

async fn note(api: &Api, count: usize, outcome: ActEnding) {
    let acts = (0..count).map(|n| act("ann", &format!("k{n}"), outcome));
    api.propose(Command::Note(acts.collect())).await;
}

async fn limit(api: &Api, limits: Value) {
    api.patch("/api/v1/settings/cluster", &json!({"journal": limits}))
        .await
        .expect(200);
}

async fn pass(api: &Api, secs: u64) -> Timestamp {
    let to = api.cluster.now().plus_secs(secs);
    api.propose(Command::CorrectTime { to }).await;
    to
}

async fn until(api: &Api, what: &str, is_so: impl Fn(&State) -> bool) {
    let wait = async {
        while !api.cluster.read(&is_so) {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), wait)
        .await
        .expect(what);
}

/// Seals the whole tail as a leader does, after `forge` has changed its entries.
async fn seal(api: &Api, stream: Stream, forge: impl FnOnce(&mut Vec<Vec<u8>>)) -> JournalFile {
    let tail: Vec<_> = api
        .cluster
        .read(|state| state.tail(stream, 0).cloned().collect());
    let mut entries: Vec<Vec<u8>> = tail.iter().map(|it| it.stored.0.clone()).collect();
    forge(&mut entries);
    let mut writer = api.cluster.blobs().writer().unwrap();
    writer
        .write(&journal_file::pack(entries.iter().map(Vec::as_slice)).unwrap())
        .unwrap();
    let (sha256, size) = writer.finish(None).unwrap();
    let (first, last) = (&tail[0], tail.last().unwrap());
    let file = JournalFile {
        stream,
        first: first.number,
        last: last.number,
        first_at: first.at,
        last_at: last.at,
        chain: Sha256::of(&last.stored.0),
        sha256,
        size,
    };
    api.propose(Command::SealJournal(file.clone())).await;
    file
}

async fn page(api: &Api, query: &str) -> Value {
    api.get(&format!("/api/v1/audit?{query}"))
        .await
        .expect(200)
        .json()
}

fn column(page: &Value, name: &str) -> Vec<String> {
    let items = page["items"].as_array().unwrap().iter();
    items
        .map(|it| it[name].as_str().unwrap().to_owned())
        .collect()
}

async fn verified(api: &Api) -> Value {
    let report = api.get("/api/v1/audit/verify").await.expect(200).json();
    assert_eq!(report["whole"], true, "{report:#}");
    report
}

async fn numbers(reader: &mut JournalReader) -> Vec<u64> {
    let mut numbers = Vec::new();
    while let Some(found) = reader.next().await.unwrap() {
        numbers.push(found.entry.number);
    }
    numbers
}

fn is_trimmed(state: &State, stream: Stream) -> bool {
    let oldest = state.journal_files(stream).next().map(|it| it.first);
    oldest.or(state.tail(stream, 0).next().map(|it| it.number)) > Some(1)
}

#[tokio::test]
async fn old_entries_leave_the_state_while_readers_go_on() {
    let api = Api::new().await;
    note(&api, 4500, ActEnding::Done).await;
    let (head, _) = api.cluster.read(|state| state.journal_head(Stream::Audit));
    let mut up = JournalReader::forward(&api.cluster, Stream::Audit, 7);
    let mut down = JournalReader::backward(&api.cluster, Stream::Audit, u64::MAX);
    assert_eq!(up.next().await.unwrap().unwrap().entry.number, 7);
    assert_eq!(down.next().await.unwrap().unwrap().entry.number, head);

    let api = api.working();
    until(&api, "a short tail", |state| {
        state.tail(Stream::Audit, 0).count() < 500
    })
    .await;
    assert_eq!(numbers(&mut up).await, Vec::from_iter(8..=head));
    assert_eq!(numbers(&mut down).await, Vec::from_iter((1..head).rev()));
    note(&api, 1, ActEnding::Done).await;
    assert_eq!(numbers(&mut up).await, [head + 1]);
    assert_eq!(verified(&api).await["streams"][0]["files"], 2);
}

#[tokio::test]
async fn a_few_large_entries_are_sealed_too() {
    let api = Api::new().await.working();
    for _ in 0..12 {
        let large = Act {
            detail: "x".repeat(100_000),
            ..act("ann", "k", ActEnding::Done)
        };
        api.propose(Command::Note(vec![large])).await;
    }
    until(&api, "a small tail", |state| {
        state.tail_octets(Stream::Audit) < 200_000
    })
    .await;
    assert_eq!(
        column(&page(&api, "actor=ann").await, "detail")
            .concat()
            .len(),
        1_200_000
    );
}

#[tokio::test]
async fn the_limits_for_entries_and_bytes_hold_and_refusals_push_out_nothing() {
    for limits in [
        json!({"audit_entries": 100}),
        json!({"audit_bytes": 10_000}),
    ] {
        let api = Api::new().await.working();
        limit(&api, limits.clone()).await;
        note(&api, 600, ActEnding::Refused).await;
        until(&api, "trimmed refusals", |state| {
            is_trimmed(state, Stream::Refusals)
        })
        .await;
        let early = verified(&api).await;
        assert_eq!(early["streams"][0]["first"], 1, "{limits}");

        note(&api, 600, ActEnding::Done).await;
        until(&api, "a trimmed record", |state| {
            state
                .journal_files(Stream::Audit)
                .next()
                .is_some_and(|it| it.first > 200)
        })
        .await;
        assert!(
            verified(&api).await["streams"][0]["entries"].as_u64() >= Some(100),
            "{limits}"
        );
        let old = api
            .get(&format!(
                "/api/v1/audit/verify?head={}",
                early["head"].as_str().unwrap()
            ))
            .await;
        assert!(old.text.contains("is no longer kept"), "{}", old.text);
    }
}

#[tokio::test]
async fn a_quiet_site_forgets_after_the_days_that_are_set() {
    let api = Api::new().await.working();
    limit(&api, json!({"audit_days": 5})).await;
    note(&api, 1, ActEnding::Done).await;
    pass(&api, 4 * DAY).await;
    until(&api, "a file", |state| {
        state.all_journal_files().count() == 1
    })
    .await;
    assert_eq!(column(&page(&api, "actor=ann").await, "key"), ["k0"]);
    pass(&api, 2 * DAY).await;
    until(&api, "a trimmed record", |state| {
        is_trimmed(state, Stream::Audit)
    })
    .await;
    assert_eq!(
        column(&page(&api, "order=oldest").await, "action"),
        ["read", "trimmed"]
    );
    verified(&api).await;
}

#[test]
fn files_of_the_first_format_stay_readable() {
    let sample = hex::decode("1f8b0800000000000203cb2d2d2e492d52c8ca2f2dca4bcc5130e462606060cecf4b0552ac251945a9a900265a8d3321000000").unwrap();
    assert_eq!(journal_file::unpack(&sample).unwrap(), ["one", "three"]);
    for length in 0..sample.len() {
        assert!(journal_file::unpack(&sample[..length]).is_err(), "{length}");
    }
}

/// 10,000 machines with two tenures a day. No client comes twice in a file, and each has a long identifier.
#[test]
fn a_year_of_leases_fits_into_a_gibibyte() {
    let (count, mut previous) = (2048, Sha256::default());
    let entry = |number: u64| {
        let random = Sha256::of(&number.to_be_bytes()).0;
        let at = Timestamp(1_800_000_000_000 + number * 4320 + u64::from(random[0]));
        let name = format!("rack{}-node{}", random[1], random[2]);
        let tenure = LeasePeriod {
            address: [10, 77, random[3], random[4]].into(),
            subnet: format!("hall-{}", random[3]),
            client: ClientKey::Id(Octets(random[5..22].to_vec())),
            mac: Some(Mac(random[22..28].try_into().unwrap())),
            hostname: Some(name.clone()),
            machine: Some(name),
            from: Timestamp(at.0 - u64::from(random[28]) * 170_001),
            to: at,
            ended: LeaseState::Released,
        };
        let entry = JournalEntry {
            number: 5_000_000 + number,
            previous: Octets(previous.0.to_vec()),
            at,
            revision: Revision(at.0 / 4),
            body: Body::LeasePeriod(tenure),
        };
        let stored = entry.encode().unwrap();
        previous = Sha256::of(&stored);
        stored
    };
    let entries: Vec<Vec<u8>> = (0..count).map(entry).collect();
    let each = journal_file::pack(entries.iter().map(Vec::as_slice))
        .unwrap()
        .len() as u64
        / count
        + 1;
    println!("{each} bytes for each tenure");
    assert!(
        each * 10_000 * 2 * 366 < 1 << 30,
        "{each} bytes for each tenure"
    );
}
