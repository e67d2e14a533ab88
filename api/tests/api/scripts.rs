//! What scripts see, and which of them an order refuses. The dry run shows both.

use muster_storage::command::{Admission, JobCommand};
use muster_storage::model::Sha256;
use serde_json::{Value, json};

use crate::common::Api;

const DRY_RUN: &str = "/api/v1/dry-run/jobs";

/// The machines `m1` to `m3`, with agents. `m2` is in rack `r0`, and the others in `r1`.
async fn site() -> Api {
    let api = Api::with_machines(3).await;
    for number in 1..=3 {
        let name = format!("m{number}");
        let machine = api.cluster.read(|it| it.machine(&name).unwrap().uuid);
        let token = Sha256([number; 32]);
        api.propose(JobCommand::Invite { machine, token }.into())
            .await;
        let enroll = JobCommand::Enroll {
            machine,
            by: Admission::Invitation(token),
            secret: token,
        };
        api.propose(enroll.into()).await;
    }
    api
}

/// Writes the task `t` and the workflow `w`, whose steps run it. Returns their order for `m1`.
async fn write(api: &Api, mut task: Value, mut steps: Vec<Value>) -> Value {
    task["kind"] = "task".into();
    task["name"] = "t".into();
    for step in &mut steps {
        step["task"] = "t".into();
    }
    let workflow = json!({"kind": "workflow", "name": "w", "steps": steps});
    api.apply(&json!([task, workflow])).await.expect(200);
    json!({"run": "w", "machines": ["m1"]})
}

fn script_of(job: &Value, step: usize) -> &Value {
    &job["preview"][0]["steps"][step]["script"]
}

#[tokio::test]
async fn what_fails_only_for_a_made_up_value_is_not_refused() {
    let api = site().await;
    api.change(
        "m1",
        json!({"params": {"secret": "8080", "disks": {"a": "sda"}}}),
    )
    .await;
    for (script, shown) in [
        ("a {{ outputs.n | shell }}", "a '<output>'"),
        (
            "ä {{ outputs.n | int + 1 }} {{ machine.name }}",
            "ä <output> m1",
        ),
        ("a\n{{ outputs.net | netmask }}", "a\n<output>"),
        ("{% if outputs.n | int > 3 %}a{% else %}b{% endif %}", "b"),
        ("{% set n = outputs.n | int %}{{ n * 2 }}", "<output>"),
        (
            "a{% for i in range(end=outputs.n | int) %}b{% endfor %}",
            "a",
        ),
        (
            "{{ outputs.list | split(pat=\",\") | nth(n=2) | upper }}",
            "<output>",
        ),
        ("{{ params.disks[outputs.key] }}", "<output>"),
        (
            "{% if outputs.a != \"ok\" %}{{ throw(message=\"bad\") }}{% endif %}",
            "<output>",
        ),
        (
            "{% set f = artifact(path=outputs.path) %}{{ f.size }}",
            "<output>",
        ),
        ("{{ params.secret | int }}", "<output>"),
    ] {
        let order = write(&api, json!({"script": script}), vec![json!({})]).await;
        let job = api.post(DRY_RUN, &order).await.expect(200).json();
        assert_eq!(script_of(&job, 0), shown, "{script}");
    }
}

#[tokio::test]
async fn true_mistakes_are_refused_also_after_a_made_up_value() {
    let api = site().await;
    for (script, why) in [
        ("{{ outputs.n | int }}\n{{ params.typo }}", "line 2"),
        (
            "{{ outputs.n | int + params.typo }}",
            "give the job the param typo=VALUE",
        ),
        ("{{ outputs.n | int }} {{ machine.typo }}", "machine.typo"),
        ("{% if outputs.n > 3 %}a{% endif %}", "Cannot compare"),
        (
            "{% set f = artifact(path=\"gone\") %}",
            "artifact `gone` does not exist",
        ),
        ("{{ delegate.name }}", "delegate"),
    ] {
        let order = write(&api, json!({"script": script}), vec![json!({})]).await;
        let refusal = api.post(DRY_RUN, &order).await.expect(409).text;
        assert!(refusal.contains(why), "{script}: {refusal}");
    }
}

#[tokio::test]
async fn mistakes_in_scripts_come_first_and_those_of_a_shared_template_only_once() {
    let api = site().await;
    let shared = r#"{% set file = artifact(path="gone") %}"#;
    let include = r#"{% include "shared" %}"#;
    let steps = json!([
        {"task": "look"},
        {"task": "validate"},
        {"task": "align", "delegate_to": "role=king"},
    ]);
    let objects = json!([
        {"kind": "template", "name": "shared", "contents": shared},
        {"kind": "task", "name": "look", "script": r#"{{ throw(message="unknown role") }}"#},
        {"kind": "task", "name": "validate", "script": include},
        {"kind": "task", "name": "align", "script": include},
        {"kind": "workflow", "name": "w", "steps": steps},
    ]);
    api.apply(&objects).await.expect(200);
    let order = json!({"run": "w", "machines": ["m1", "m2"]});
    let refusal = api.post(DRY_RUN, &order).await.expect(409).json();
    let lines: Vec<_> = refusal["detail"].as_str().unwrap().lines().collect();
    let [_, role, artifact, delegate] = lines.as_slice() else {
        panic!("{lines:#?}");
    };
    assert!(role.contains("unknown role"), "{role}");
    assert!(artifact.contains("m1, m2: task `validate`"), "{artifact}");
    assert!(delegate.contains("no machine fits"), "{delegate}");
}

#[tokio::test]
async fn the_error_of_a_script_hides_the_credentials_in_a_url() {
    let api = site().await;
    let params = json!({"params": {"repo": "http://ana:hush@repo/os"}});
    api.change("m1", params).await;
    let task = json!({"script": "{{ throw(message=params.repo) }}"});
    let order = write(&api, task, vec![json!({})]).await;
    let refusal = api.post(DRY_RUN, &order).await.expect(409).text;
    assert!(
        refusal.contains("http://ana:<secure>@repo/os") && !refusal.contains("hush"),
        "{refusal}"
    );
}

#[tokio::test]
async fn a_step_with_a_condition_may_use_params_that_the_machine_lacks() {
    let api = site().await;
    // `job.failed` keeps the order from deciding the condition.
    let when = "job.failed or params.port is defined";
    let steps = vec![json!({"when": when})];
    let task = json!({"script": "{{ params.port }} {{ params.host }}"});
    let order = write(&api, task, steps.clone()).await;
    let job = api.post(DRY_RUN, &order).await.expect(200).json();
    let warnings = job["warnings"].to_string();
    assert!(
        warnings.contains("`host`") && !warnings.contains("`port`"),
        "{job}"
    );
    assert_eq!(job["steps"][0]["when"], json!([when]));

    write(&api, json!({"script": "{{ machine.typo }}"}), steps).await;
    api.post(DRY_RUN, &order).await.expect(409);
}

#[tokio::test]
async fn only_the_first_machine_for_a_step_with_one_must_have_its_params() {
    let api = site().await;
    api.change("m2", json!({"params": {"port": 80}})).await;
    let task = json!({"script": "{{ params.port }}"});
    let mut order = write(&api, task, vec![json!({"one": true})]).await;
    order["machines"] = json!(["m2", "m3"]);
    let job = api.post(DRY_RUN, &order).await.expect(200).json();
    let warnings = job["warnings"].to_string();
    assert!(warnings.contains("m3: if it is chosen"), "{job}");

    order["machines"] = json!(["m1", "m2"]);
    api.post(DRY_RUN, &order).await.expect(409);
}

#[tokio::test]
async fn an_order_is_refused_a_param_that_nothing_can_read() {
    let api = site().await;
    let objects = json!([
        {"kind": "param", "name": "declared"},
        {"kind": "template", "name": "part", "contents": "{{ params.inner | default(value=1) }}"},
    ]);
    api.apply(&objects).await.expect(200);
    let greets =
        "echo {{ params.greeting | default(value='hi') }} {{ 'muster params set' }} colour";
    for (script, name, refusal) in [
        (greets, "greeting", None),
        (greets, "gretng", Some("did you mean `greeting`?")),
        (greets, "colour", Some("no step reads param `colour`")),
        (greets, "declared", None),
        (greets, "dry-run", None),
        (greets, "no-proxy", None),
        (greets, "inner", Some("no step reads param `inner`")),
        ("{% include \"part\" %}", "inner", None),
        ("{{ render(template='pa' ~ 'rt') }}", "inner", None),
        ("{{ params | length }}", "colour", None),
        ("{{ params['col' ~ 'our'] }}", "colour", None),
        (
            "{{ reservations | length }}",
            "colour",
            Some("no step reads param `colour`"),
        ),
    ] {
        let step = json!({"when": "params['dry-run'] != 'yes'"});
        let mut order = write(&api, json!({"script": script}), vec![step]).await;
        order["params"] = json!({name: "value"});
        let answer = api.post(DRY_RUN, &order).await;
        let is_right = match refusal {
            Some(words) => answer.status == 422 && answer.text.contains(words),
            None => answer.status == 200 && !answer.text.contains("no step"),
        };
        assert!(is_right, "{name} in {script}: {}", answer.text);
    }
}

#[tokio::test]
async fn params_come_from_the_step_the_order_the_profile_and_the_machine() {
    let api = site().await;
    let own = json!({"a": "machine", "b": "machine", "c": "machine", "d": "machine"});
    api.change("m1", json!({"params": own})).await;
    let shared = json!({"a": "profile", "b": "profile", "c": "profile", "secret": "hunter2"});
    let profile = json!({"kind": "profile", "name": "of-r1", "params": shared});
    api.apply(&json!([profile])).await.expect(200);
    let task = json!({"profile": "of-{{ machine.labels.rack }}",
        "script": "{{ params.a }} {{ params.b }} {{ params.c }} {{ params.d }} {{ params.secret }}"});
    let steps = vec![json!({"params": {"a": "step"}}), json!({})];
    let mut order = write(&api, task, steps).await;
    order["params"] = json!({"a": "order", "b": "order"});
    let job = api.post(DRY_RUN, &order).await.expect(200).json();
    assert_eq!(script_of(&job, 0), "step order profile machine <secure>");
    assert_eq!(script_of(&job, 1), "order order profile machine <secure>");
}

#[tokio::test]
async fn groups_have_what_the_user_may_read_and_no_secrets() {
    let api = site().await;
    api.change(
        "m3",
        json!({"params": {"color": "red", "secret": "hunter2"}}),
    )
    .await;
    let reservation = json!({"kind": "reservation", "address": "10.77.0.33", "machine": "m3"});
    api.apply(&json!([reservation])).await.expect(200);
    let script = "{% for it in groups.all %}{{ it.name }} {{ it.in_job }} {{ it.address | json }} \
        {{ it.params | json }};{% endfor %}";
    let task = json!({"groups": {"all": "rack"}, "script": script});
    let order = write(&api, task, vec![json!({})]).await;
    let m3 = r#"m3 false "10.77.0.33" {"color":"red"};"#;
    let job = api.post(DRY_RUN, &order).await.expect(200).json();
    assert_eq!(
        script_of(&job, 0),
        &format!("m1 true null {{}};m2 false null {{}};{m3}")
    );

    let rules = json!([
        {"verbs": ["read", "run"], "kinds": ["machines"], "selector": {"rack": "r1"}},
        {"verbs": ["read", "use"], "kinds": ["tasks", "workflows"]},
    ]);
    let ann = api.service_account("ann", rules).await;
    let job = api
        .by(&ann, "POST /dry-run/jobs", order)
        .await
        .expect(200)
        .json();
    assert_eq!(script_of(&job, 0), &format!("m1 true null {{}};{m3}"));
}

#[tokio::test]
async fn a_script_knows_its_delegate_and_the_digests_of_artifacts() {
    let api = site().await;
    let script = r#"{% set f = artifact(path="vm" ~ "linuz") %}{{ f.size }} {{ f.sha256 }}
{{- " gone" if artifact(path="gone", optional=true) else "" }} {{ delegate.name }} {{ job.failed }}"#;
    let order = write(
        &api,
        json!({"script": script}),
        vec![json!({"delegate_to": "m2"})],
    )
    .await;
    let job = api.post(DRY_RUN, &order).await.expect(200).json();
    let kernel = api.get("/api/v1/artifacts/vmlinuz").await.json();
    let digest = kernel["sha256"].as_str().unwrap();
    assert_eq!(script_of(&job, 0), &format!("6 {digest} <delegate> false"));
    assert_eq!(job["steps"][0]["delegate_to"], "m2");
}

#[tokio::test]
async fn the_params_of_a_step_must_fit_their_schemas() {
    let api = Api::new().await;
    let param = json!({"kind": "param", "name": "count", "schema": {"type": "integer"}});
    api.apply(&json!([param])).await.expect(200);
    let workflow = json!({"name": "w", "steps": [{"reboot": true, "params": {"count": "many"}}]});
    let refusal = api
        .post("/api/v1/workflows", &workflow)
        .await
        .expect(422)
        .text;
    assert!(refusal.contains("steps[0].params.count"), "{refusal}");
}

#[tokio::test]
async fn an_output_of_other_machines_can_be_named_in_any_place() {
    let api = site().await;
    let script = "{% for it in job.machines %}{% set outputs = it.outputs %}{{ outputs.x | upper }}{% endfor %}";
    let order = write(&api, json!({"script": script}), vec![json!({})]).await;
    let job = api.post(DRY_RUN, &order).await.expect(200).json();
    assert_eq!(script_of(&job, 0), "<OUTPUT>");
}

/// The header with an administrator's token that may only run jobs in rack `r1`.
async fn narrow_token(api: &Api) -> String {
    let rules = json!([
        {"verbs": ["read", "run"], "kinds": ["machines"], "selector": {"rack": "r1"}},
        {"verbs": ["read", "use"], "kinds": ["tasks", "workflows"]},
    ]);
    let role = json!({"kind": "role", "name": "rack", "rules": rules});
    let user = json!({"kind": "user", "name": "ann", "roles": ["admin"]});
    api.apply(&json!([role, user])).await.expect(200);
    let wanted = json!({"ttl_secs": 3600, "name": "ci", "roles": ["rack"]});
    let made = api.post("/api/v1/users/ann/tokens", &wanted).await;
    let made = made.expect(201).json();
    format!("authorization: Bearer {}", made["token"].as_str().unwrap())
}

#[tokio::test]
async fn the_task_of_a_narrow_token_learns_that_an_address_is_reserved_but_not_for_whom() {
    let api = site().await;
    let token = narrow_token(&api).await;
    api.apply(&json!([{"kind": "reservation", "address": "10.77.0.50", "machine": "m2"}]))
        .await
        .expect(200);
    let task = json!({"script": "{{ params.vip }} {% for it in reservations %}[{{ it.machine }}]{% endfor %}"});
    let order = write(&api, task, vec![json!({"params": {"vip": "10.77.0.50"}})]).await;
    let job = api.post(DRY_RUN, &order).await.expect(200).json();
    assert_eq!(script_of(&job, 0), "10.77.0.50 [m2]");

    let job = api
        .by(&token, "POST /dry-run/jobs", order.clone())
        .await
        .expect(200)
        .json();
    assert_eq!(script_of(&job, 0), "10.77.0.50 []");
    api.by(&token, "POST /jobs", order).await.expect(200);
    assert!(
        api.cluster
            .read(|state| state.all_jobs().all(|(job, _)| job.hides_reservations))
    );
}

#[tokio::test]
async fn a_job_that_misses_the_param_of_a_claim_warns() {
    let api = site().await;
    let objects = json!([
        {"kind": "workflow", "name": "release", "steps": [{"approve": "Clean?"}]},
        {"kind": "param", "name": "color", "default": "grey"},
        {"kind": "pool", "name": "ci", "allow_unerased_disks": true},
    ]);
    api.apply(&objects).await.expect(200);
    api.post(
        "/api/v1/pooled/offer",
        &json!({"pool": "ci", "machines": ["m1"]}),
    )
    .await
    .expect(200);
    let tenant = api
        .service_account("tenant", json!([{"verbs": ["claim"], "kinds": ["pools"]}]))
        .await;
    let claim = json!({"pool": "ci", "holder": "db", "params": {"color": "mauve"}});
    api.by(&tenant, "POST /claims", claim).await.expect(200);

    let mut order = write(
        &api,
        json!({"script": "{{ params.color }}"}),
        vec![json!({})],
    )
    .await;
    for (color, warns) in [("grey", true), ("blue", false)] {
        let job = api.post(DRY_RUN, &order).await.expect(200);
        assert_eq!(script_of(&job.json(), 0), color);
        assert_eq!(
            job.text.contains("m1: a claim has set param `color`"),
            warns,
            "{}",
            job.text
        );
        assert!(!job.text.contains("mauve"), "{}", job.text);
        order["params"] = json!({"color": "blue"});
    }
}

#[tokio::test]
async fn a_content_upgrade_names_the_installs_workflows_and_tokens_that_would_fail() {
    let api = site().await;
    narrow_token(&api).await;
    let pack = |version: &str, checks: &str, scripts: [&str; 2]| {
        json!({"content": [{"name": "ours", "version": version,
            "templates": [{"name": "ours/checks", "contents": checks}],
            "bootenvs": [{"name": "ours", "kernel": "vmlinuz", "installs": true, "checks": "ours/checks"}],
            "tasks": [{"name": "first", "script": scripts[0]}, {"name": "second", "script": scripts[1]}]}]})
    };
    let dry_run = async |pack| {
        let answer = api.post("/api/v1/dry-run/apply/content", &pack).await;
        answer.expect(200).json()["warnings"].to_string()
    };
    api.post(
        "/api/v1/apply/content",
        &pack("1.0.0", "", ["true", "true"]),
    )
    .await
    .expect(200);
    api.apply(&json!([{"kind": "workflow", "name": "mine", "steps": [{"task": "first"}]}]))
        .await
        .expect(200);
    api.change("m3", json!({"params": {"nic": "eno1"}})).await;

    let harmless = dry_run(pack("1.1.0", "", ["date", "date"])).await;
    assert!(!harmless.contains("affects"), "{harmless}");
    let checks = "{% if params.nic %}error: `nic` is gone{% endif %}";
    let warnings = dry_run(pack(
        "2.0.0",
        checks,
        ["{{ params.new }}", "{{ pools | json }}"],
    ))
    .await;
    for part in [
        "affects an install of `ours` on machine `m3`: ",
        "affects a job of `mine`: ",
        "affects a job of `second` with token `ci` of user `ann`: ",
    ] {
        assert!(warnings.contains(part), "{part}: {warnings}");
    }
}

#[tokio::test]
async fn a_narrow_token_reads_no_more_through_an_order() {
    let api = site().await;
    let token = narrow_token(&api).await;
    for (task, status) in [
        (json!({"script": "echo pools {{ machine.name }}"}), 200),
        (json!({"script": "{{ pools | json }}"}), 403),
        (
            json!({"groups": {"all": "rack"}, "script": "{{ groups | json }}"}),
            403,
        ),
    ] {
        let order = write(&api, task, vec![json!({})]).await;
        let answer = api.by(&token, "POST /dry-run/jobs", order.clone()).await;
        answer.expect(status);
        if status == 403 {
            let refusal = api.by(&token, "POST /jobs", order).await.expect(403).text;
            assert!(refusal.contains("your token may read less"), "{refusal}");
        }
    }
}

#[tokio::test]
async fn groups_have_a_limit() {
    let api = site().await;
    let spare = |number: u16| {
        let [high, low] = number.to_be_bytes();
        let mac = format!("02:aa:00:00:{high:02x}:{low:02x}");
        json!({"kind": "machine", "name": format!("s{number}"), "macs": [mac]})
    };
    api.apply(&(0..320).map(spare).collect()).await.expect(200);
    let groups = Value::from_iter((0..16).map(|number| (format!("g{number}"), "!rack")));
    let task = json!({"groups": groups, "script": "{{ groups | length }}"});
    let order = write(&api, task, vec![json!({})]).await;
    let refusal = api.post(DRY_RUN, &order).await.expect(409).text;
    assert!(refusal.contains("more than 5000 machines"), "{refusal}");
}

#[tokio::test]
async fn each_machine_of_a_dry_run_gets_the_groups_of_its_own_rack() {
    let api = site().await;
    let script = "{% for it in groups.rack %}{{ it.name }};{% endfor %}";
    let task = json!({"groups": {"rack": "rack={{ machine.labels.rack }}"}, "script": script});
    let mut order = write(&api, task, vec![json!({})]).await;
    order["machines"] = json!(["m1", "m2", "m3"]);
    let job = api.post(DRY_RUN, &order).await.expect(200).json();
    let previews = job["preview"].as_array().unwrap().iter();
    let scripts = Vec::from_iter(previews.map(|it| it["steps"][0]["script"].as_str().unwrap()));
    assert_eq!(scripts, ["m1;m3;", "m2;", "m1;m3;"]);
}
