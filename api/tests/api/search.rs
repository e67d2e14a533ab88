//! Searches: conditions, order, chosen fields, pages and counts.

use serde_json::json;

use crate::common::Api;
use crate::common::rack::{column, url};

#[tokio::test]
async fn conditions_compare_any_field() {
    let api = Api::with_machines(4).await;
    api.change(
        "m1",
        json!({"params": {"cores": 8, "disk.main": {"ssd": true}, "secret": "hunter2"}}),
    )
    .await;
    api.change("m2", json!({"params": {"cores": 64}, "description": "it's \"old\", sorry", "labels": {"a.b/c": "01"}})).await;
    api.lock("m3").await;
    api.install("m4").await;
    api.lease(1, 99).await;
    api.lease(2, 100).await;
    for (condition, names) in [
        ("name=m1", "m1"),
        ("labels.rack != r1", "m2 m4"),
        ("name in (m1, 'm4', m9)", "m1 m4"),
        ("name NOT IN [m1,m4]", "m2 m3"),
        ("name=m1 or labels.rack=r0 and params.cores", "m1 m2"),
        ("(name=m1 or labels.rack=r0) and not params.cores", "m4"),
        ("params.cores<10", "m1"),
        ("params.cores>=8,params.cores<=64", "m1 m2"),
        ("params.cores!=8", "m2 m3 m4"),
        ("params.cores=null", "m3 m4"),
        ("labels.slot<10", "m1 m2 m3 m4"),
        ("params.disk.main.ssd=true", "m1"),
        ("labels.a.b/c=01", "m2"),
        ("labels.a.b/c=1", ""),
        (r#"description="it's \"old\", sorry""#, "m2"),
        ("description~OLD", "m2"),
        ("description~old*", ""),
        ("name~?3", "m3"),
        ("name!~'^m(1|2)$'", "m3 m4"),
        ("macs=52-54-00-00-00-02", "m2"),
        ("locked", "m3"),
        ("locked=true and locked.by=admin", "m3"),
        ("locked!=True", "m1 m2 m4"),
        ("locked=false", "m1 m2 m4"),
        ("phase=armed and install.bootenv=deb and bootenv=deb", "m4"),
        ("address>10.77.0.99", "m2"),
        ("address in 10.77.0.96/30", "m1"),
        ("last_seen>2020-01-01", "m1 m2"),
        (
            "created_at<2020-01-01T00:00:00+01:00 or available=false",
            "",
        ),
        // Nobody can guess a secret.
        ("params.secret", "m1"),
        (
            "params.secret=hunter2 or params.secret~h* or params~hunter",
            "",
        ),
    ] {
        assert_eq!(api.names(condition).await, names, "{condition}");
    }
    for (resource, condition, field, expected) in [
        ("leases", "state=bound", "address", "10.77.0.99 10.77.0.100"),
        ("leases", "machine=m2", "address", "10.77.0.100"),
        ("nodes", "live", "role", "leader"),
        ("subnets", "cidr=10.77.0.0/24", "name", "lab"),
        ("artifacts", "size>5 and holders", "path", "vmlinuz"),
    ] {
        let found = api
            .get(&url(&format!("search/{resource}"), &[("where", condition)]))
            .await;
        assert_eq!(
            column(&found.expect(200).json(), field),
            expected,
            "{condition}"
        );
    }
}

#[tokio::test]
async fn a_mistake_in_a_query_is_refused_and_named() {
    let api = Api::with_machines(1).await;
    for (parameter, value, advice) in [
        ("where", "bootnev!=local", "did you mean `bootenv`?"),
        ("where", "install.phse!=open", "did you mean `phase`?"),
        (
            "where",
            "phase=installing",
            "did you mean `status=installing`?",
        ),
        ("where", "phase=instaled", "did you mean `installed`?"),
        ("where", "", "expected a field"),
        ("where", "name=", "expected a value"),
        ("where", "name~''", "empty"),
        ("where", "name=a b", "in quotes"),
        ("where", "name='a", "closing"),
        ("where", "name=“a”", "straight quotes"),
        ("where", "(name=a", "`)`"),
        ("where", "name~'^('", "not a valid pattern"),
        ("where", "created_at>01/02/2026", "not a time"),
        ("where", &"(".repeat(5000), "nested"),
        ("where", "available!=ture", "true or false"),
        ("where", "address!=10.77.0.0/24", "`in`"),
        ("where", "name!=m*", "!~"),
        ("where", "macs!=52:54:00:00:00", "whole MAC"),
        ("where", "revision<1O", "a number"),
        ("where", &format!("params{}", ".a".repeat(40)), "parts"),
        ("where", "sealed", "no field"),
        ("sort", "nmae", "did you mean `name`?"),
        ("fields", "name,lables.rack", "did you mean `labels`?"),
    ] {
        let (_, detail) = api
            .get(&url("search/machines", &[(parameter, value)]))
            .await
            .problem(400);
        assert!(detail.contains(advice), "{value}: {detail}");
    }
    api.get(&url("search/users", &[("sort", "password_hash")]))
        .await
        .problem(400);
    // Only a search takes it.
    api.get(&url("machines", &[("where", "name=m1")]))
        .await
        .problem(400);
}

#[tokio::test]
async fn pages_have_each_match_once_even_if_their_last_item_is_deleted() {
    let api = Api::with_machines(2500).await;
    for (label, sort) in [("rack=r1", Some("-labels.slot")), ("rack=r0", None)] {
        let odd = usize::from(sort.is_some());
        let mut expected: Vec<String> = (1..=2500)
            .rev()
            .filter(|it| it % 2 == odd)
            .map(|it| format!("m{it}"))
            .collect();
        if sort.is_none() {
            expected.reverse();
        }
        let (mut names, mut after) = (Vec::new(), None::<String>);
        while names.is_empty() || after.is_some() {
            let mut query = vec![
                ("label", label),
                ("limit", "125"),
                ("count", "true"),
                ("fields", "name,labels.rack"),
            ];
            query.extend(sort.map(|it| ("sort", it)));
            query.extend(after.as_deref().map(|it| ("after", it)));
            let page = api
                .get(&url("search/machines", &query))
                .await
                .expect(200)
                .json();
            assert_eq!(page["count"], 1250 - names.len());
            assert_eq!(
                page["items"][0],
                json!({"name": expected[names.len()], "labels.rack": label[5..]})
            );
            names.extend(column(&page, "name").split(' ').map(str::to_owned));
            api.delete(&format!("/api/v1/machines/{}", names.last().unwrap()))
                .await
                .expect(204);
            after = page["next"].as_str().map(str::to_owned);
        }
        assert_eq!(names, expected);
    }
}

#[tokio::test]
async fn patterns_of_other_tools_work_or_are_refused() {
    let api = Api::new().await;
    let names = [
        "db1",
        "gpun02",
        "n01",
        "n02.example.org",
        "n10",
        "n11",
        "web1",
    ];
    let machines = names.iter().zip(1..).map(|(name, number)| {
        json!({"kind": "machine", "name": name, "macs": [crate::common::rack::mac(number)],
            "labels": {"rack": format!("r{number}")}, "description": if number == 1 { "[old] 50% c++" } else { "c" }})
    });
    api.apply(&machines.collect()).await.expect(200);
    let range = "n01 n02.example.org n10";
    for (condition, names) in [
        ("name~n[01-10]", range),
        ("name~n[01:10]", range),
        ("name~n{01..10}", range),
        ("name=n[01-02,10]", range),
        ("name in (n[01-10])", range),
        ("name in [n[01-10],db1]", "db1 n01 n02.example.org n10"),
        ("name!~n[01-10], name~n", "gpun02 n11"),
        ("name~n1[01]", "n10 n11"),
        ("name~n1[!0]", "n11"),
        ("name~{web,db}*", "db1 web1"),
        ("name~'web|db'", "db1 web1"),
        (r"name~web\d", "web1"),
        ("name~web[0-9]+", "web1"),
        ("name=~web.*", "web1"),
        ("name~.*eb1", "web1"),
        ("name~/web/", "web1"),
        ("name~n02.*", "n02.example.org"),
        ("labels.rack=r[1-2]", "db1 gpun02"),
        ("labels.rack notin (r[2-6])", "db1 web1"),
        ("macs~52-54-00-00-00-07", "web1"),
        ("macs~0000.0007", "web1"),
        ("description~[old]", "db1"),
        ("description~50%", "db1"),
        ("description~c++", "db1"),
        ("name~n[20-30]", ""),
        ("name~web-??.*", ""),
    ] {
        assert_eq!(api.names(condition).await, names, "{condition}");
    }
    for (condition, advice) in [
        ("name~web.*", r#"write name~"^web.*""#),
        ("name~web%", "such as web*"),
        ("labels.rack~r%", r#"write labels.rack~"r*""#),
        ("labels.rack='r*'", r#"write labels.rack~"r*""#),
        ("name=n0?", r#"write name~"n0?""#),
        ("name='web1|db1'", "^(web1|db1)$"),
        ("name~\"n[01-10]|m[01-10]\"", "mixes a range"),
        ("name~n[10-01]", "10 comes after 01"),
        ("name~n[01-10", "closing ]"),
        ("name~n[01:10:2]", "two numbers"),
        ("labels.rack:r1", "labels.NAME=VALUE"),
        ("address~10.77.0.0/24", "use `in`"),
    ] {
        let (_, detail) = api
            .get(&url("search/machines", &[("where", condition)]))
            .await
            .problem(400);
        assert!(detail.contains(advice), "{condition}: {detail}");
    }
}
