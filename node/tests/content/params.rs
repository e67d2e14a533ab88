//! What holds for every param with every OS.

use std::fs;

use muster_render::param_schemas::Schemas;
use serde_json::{Value, json};

use crate::assert_none;
use crate::folders::{CATALOG, VALUES, merged, oses};
use crate::process::said;
use crate::renderings::{ALL, Purpose, Rendering};
use crate::site::{ContentTestSite, MACHINE, machine};

fn strings(value: &Value) -> Vec<&str> {
    match value {
        Value::Array(items) => items.iter().flat_map(strings).collect(),
        Value::Object(fields) => fields.values().flat_map(strings).collect(),
        other => Vec::from_iter(other.as_str()),
    }
}

#[test]
#[ignore = "needs the lab"]
fn no_installer_ignores_a_param_silently() {
    let installs = ALL.iter().filter(|it| it.os.bootenv.installs);
    assert_none(installs.filter_map(|it| {
        let Purpose::Example { param, has_effect } = it.purpose else {
            return None;
        };
        let is_named = it.checks().contains(&format!("`{param}`"));
        (!has_effect && !is_named).then(|| it.finding(&format!("`{param}` changes nothing")))
    }));
}

#[test]
#[ignore = "needs the lab"]
fn a_key_is_all_that_an_os_needs() {
    let plain = ALL
        .iter()
        .filter(|it| it.params == VALUES.base && matches!(it.purpose, Purpose::Base));
    let troubled = plain.filter(|it| !it.is_accepted() || !it.checks().trim().is_empty());
    assert_none(troubled.map(|it| it.finding(it.refusal.as_deref().unwrap_or(it.checks()))));
}

#[test]
#[ignore = "needs the lab"]
fn an_os_renders_or_says_why_not_and_what_to_run() {
    assert_none(ALL.iter().filter_map(|it| {
        let has_errors = it.checks().contains("error:");
        let is_explained =
            |why: &str| why.contains("`muster ") && (has_errors || why.contains("no medium"));
        match &it.refusal {
            Some(why) => (!is_explained(why)).then(|| it.finding(why)),
            None => (has_errors && it.os.bootenv.installs)
                .then(|| it.finding("the order is not refused")),
        }
    }));
}

/// The values of secure params, except hashes.
fn secrets(rendering: &Rendering) -> Vec<&str> {
    let secure = rendering.os.params().filter(|it| it.secure);
    let clear = secure.filter(|it| {
        it.schema
            .as_ref()
            .is_none_or(|schema| schema["format"] != "crypt")
    });
    clear
        .flat_map(|it| strings(&rendering.params[&it.name]))
        .filter(|secret| !secret.is_empty())
        .collect()
}

#[test]
#[ignore = "needs the lab"]
fn only_hashes_travel_by_http_unannounced() {
    for it in ALL.iter() {
        let bootenv = it.os.bootenv;
        // An OS without a shell can only fetch its config by HTTP, with the token of the attempt.
        let is_safe = |path: &str| {
            let mut files = bootenv.files.iter();
            files.any(|file| file.https_only && file.path == path)
                || bootenv.final_file.as_deref() == Some(path)
                || (path == "user-data" && it.checks().contains("reaches this OS over plain HTTP"))
        };
        for (path, text) in it.texts.iter().filter(|(path, _)| !is_safe(path)) {
            let has_secret = secrets(it).iter().any(|secret| text.contains(secret));
            assert!(
                !has_secret,
                "{}",
                it.finding(&format!("{path} has a secret"))
            );
        }
    }
}

/// The validators read these renderings too, and would find a quote that is not closed.
#[test]
#[ignore = "needs the lab"]
fn an_odd_key_arrives_as_it_is() {
    let odd = &VALUES.odd["ssh_authorized_keys"];
    let key = strings(odd)[0].lines().next().unwrap();
    let forms = [json!(key).to_string(), key.replace('\'', r"'\''")];
    let with_key = ALL
        .iter()
        .filter(|it| it.os.installs_a_shell() && it.params["ssh_authorized_keys"] == *odd);
    let is_quoted = |text: &String| forms.iter().any(|form| text.contains(form));
    let lost = with_key.filter(|it| !it.texts.values().any(is_quoted));
    assert_none(lost.map(|it| it.finding("no file has the key in quotes")));
}

#[test]
#[ignore = "needs the lab"]
fn a_wrong_value_names_the_param_and_the_machine() {
    let site = ContentTestSite::start();
    let file = site.home.path().join("machine.yaml");
    for param in &CATALOG.get("common").unwrap().declares {
        let name = param.name.as_str();
        for value in VALUES.wrong.get(name).expect(name) {
            let mut document = machine(&json!({name: value}));
            document["kind"] = "machine".into();
            fs::write(&file, document.to_string()).unwrap();
            let output = site
                .operator()
                .run(&["apply", "-f", file.to_str().unwrap()]);
            let said = said(&output);
            assert!(!output.status.success(), "{name}: {value} is accepted");
            assert!(
                said.contains(name) && said.contains(MACHINE),
                "{name}: {value}: {said}"
            );
            let is_jargon = |it| said.contains(it);
            assert!(
                !["^", "A-Z", "propert", "of type"]
                    .into_iter()
                    .any(is_jargon),
                "{said}"
            );
        }
    }
}

#[test]
#[ignore = "needs the lab"]
fn an_order_without_a_login_is_refused_with_the_command_that_mends_it() {
    let site = ContentTestSite::start();
    let home = site.home.path();
    fs::create_dir(home.join(".ssh")).unwrap();
    fs::write(
        home.join(".ssh/id_ed25519.pub"),
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGvtZgmKrbmPVWEL9xlz1s+HusWY/hX9ShygBXZvKnWG ana\n",
    )
    .unwrap();
    let bare = machine(&json!({}));
    for os in oses().filter(|os| os.installs_a_shell()) {
        let refusal = site.assign(os, &bare).expect(os.name);
        assert!(refusal.contains("nobody could log in"), "{refusal}");
        let command = refusal
            .split('`')
            .find_map(|it| it.strip_prefix("muster "))
            .expect(&refusal);
        let command = command.replace('~', home.to_str().unwrap());
        site.operator().done(&Vec::from_iter(command.split(' ')));
        assert_eq!(site.assign(os, &bare), None, "{}", os.name);

        site.replace(bare.clone());
        site.operator()
            .done(&["params", "unset", "ssh_authorized_keys"]);
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_mirror_may_be_the_url_of_a_repository() {
    let site = ContentTestSite::start();
    for (name, given, template, expected) in [
        (
            "rocky-9",
            "/9/BaseOS/x86_64/os/",
            "el/ks.cfg",
            "--baseurl='http://m/9/AppStream/x86_64/os/'",
        ),
        (
            "rocky-9",
            "/9/isos/x86_64",
            "el/ks.cfg",
            "--url='http://m/9/BaseOS/x86_64/os/'",
        ),
        (
            "fedora",
            "/42/Server/x86_64/os",
            "fedora/ks.cfg",
            "--url='http://m/42/Everything/x86_64/os/'",
        ),
        (
            "debian-13",
            "/debian/dists/trixie",
            "debian/preseed.cfg",
            "directory string /debian\n",
        ),
    ] {
        let os = oses().find(|it| it.name == name).unwrap();
        let params = json!({"mirror": {name: format!("http://m{given}")}});
        site.assign(os, &machine(&merged(&VALUES.base, &params)));
        let text = site.render(template).unwrap();
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_late_script_runs_as_it_is_meant() {
    let site = ContentTestSite::start();
    let template = json!({"kind": "template", "name": "dos", "contents": "{# ours #}\r\n#!/bin/bash\r\necho a\r\n"});
    site.operator().apply(&template.to_string());
    site.replace(machine(&json!({"install-late": "dos"})));
    assert_eq!(
        site.render("debian/late.sh").unwrap(),
        "#!/bin/bash\necho a\n"
    );
    let of_others = site.render("common/late.sh").unwrap();
    assert!(
        of_others.contains(r"printf '%s\n' '#!/bin/bash' 'echo a'"),
        "{of_others}"
    );
}

#[test]
#[ignore = "needs the lab"]
fn an_install_with_the_agent_needs_the_agent_and_carries_the_token() {
    let site = ContentTestSite::start();
    let wanted = machine(&merged(&VALUES.base, &json!({"install-agent": true})));
    for os in oses().filter(|os| os.installs_a_shell()) {
        let refusal = site.assign(os, &wanted).expect(os.name);
        assert!(refusal.contains("`muster agent upload`"), "{refusal}");
    }
    let installs = ALL
        .iter()
        .filter(|rendering| rendering.os.installs_a_shell());
    assert_none(installs.filter_map(|it| {
        let mut texts = it.texts.values();
        let has_agent = texts.any(|text| text.replace('\\', "").contains("MUSTER_TOKEN=\"TOKEN\""));
        let is_refused = it.checks().contains("`install-agent` cannot be used");
        let is_wanted = it.params["install-agent"] == true && !is_refused;
        (has_agent != is_wanted).then(|| it.finding("the agent does not follow `install-agent`"))
    }));
}

#[test]
#[ignore = "needs the lab"]
fn no_proxy_exempts_hosts_domains_and_networks() {
    let site = ContentTestSite::start();
    for (entries, host, is_exempt) in [
        (json!(["example.org"]), "example.org", true),
        (json!("other, *.Example.org"), "a.example.org", true),
        (json!(["example.org"]), "badexample.org", false),
        (json!(["example.org:81"]), "example.org", false),
        (json!(["10.0.0.0/9"]), "10.127.0.1", true),
        (json!(["10.0.0.0/9"]), "10.128.0.1", false),
        (json!(["10.0.0.0/99", "fc00::/7", "$("]), "10.0.0.1", false),
        (json!(["2001:db8::1"]), "[2001:db8::1]", true),
        (json!("*"), "any", true),
        (json!(["example.org:8080"]), "example.org", true),
    ] {
        let params = json!({"http-proxy": "http://proxy.example.org", "no-proxy": entries});
        site.replace(machine(&params));
        let exempt = site.evaluate(&format!(
            "{{% set url = 'http://{host}:8080/a' %}}{{% include 'common/exempt-host' %}}"
        ));
        assert_eq!(!exempt.is_empty(), is_exempt, "{entries} {host}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_long_no_proxy_list_is_rendered_within_the_limits() {
    let site = ContentTestSite::start();
    let hosts = (0..1500).map(|number| format!("host{number}.example.org"));
    let entries = Vec::from_iter(hosts.chain((0..250).map(|number| format!("10.{number}.0.0/16"))));
    site.replace(machine(
        &json!({"http-proxy": "http://proxy.example.org", "no-proxy": entries}),
    ));
    let exempt = site.evaluate("{% set medium = {'system': 'a', 'mirror': 'http://10.249.0.1'} %}{% include 'common/apt-exempt-hosts' %}");
    assert!(
        exempt.starts_with("10.249.0.1,host0.example.org,"),
        "{exempt}"
    );
    assert_eq!(exempt.split(',').count(), 1501);
}

pub fn example_certificate() -> &'static str {
    let mut declared = CATALOG.get("common").unwrap().declares.iter();
    let param = declared
        .find(|param| param.name == "ca-certificates")
        .unwrap();
    param.schema.as_ref().unwrap()["examples"][0][0]
        .as_str()
        .unwrap()
}

#[test]
#[ignore = "needs the lab"]
fn a_refused_value_is_explained_without_its_secret() {
    let site = ContentTestSite::start();
    let certificate = example_certificate();
    let key = "-----BEGIN PRIVATE KEY-----\nhush\n-----END PRIVATE KEY-----\n";
    let file = site.home.path().join("machine.yaml");
    for (name, value, expected) in [
        (
            "http-proxy",
            "http://ana:hush@proxy.example.org".to_owned(),
            "without a password",
        ),
        (
            "http-proxy",
            "ana:hush@proxy.example.org:3128".to_owned(),
            "without a password",
        ),
        (
            "ca-certificates",
            format!("{key}{certificate}"),
            "private key",
        ),
        (
            "ca-certificates",
            certificate.to_owned() + &certificate.replace("MIIB", "MIIC"),
            "certificate 2 is damaged",
        ),
    ] {
        let mut document = machine(&json!({name: value}));
        document["kind"] = "machine".into();
        fs::write(&file, document.to_string()).unwrap();
        let said = said(
            &site
                .operator()
                .run(&["apply", "-f", file.to_str().unwrap()]),
        );
        assert!(said.contains(expected) && !said.contains("hush"), "{said}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn every_built_in_param_refuses_a_wrong_type() {
    let params = Vec::from_iter(CATALOG.iter().flat_map(|it| &it.declares));
    let (schemas, invalid) = Schemas::of(params.iter().copied());
    assert_eq!(invalid, []);
    for param in params {
        let name = param.name.as_str();
        let is_flag = param.schema.as_ref().expect(name)["type"] == "boolean";
        let scalar = if is_flag { json!("no") } else { json!(false) };
        for value in [scalar, json!(null), json!(1.5), json!({"a": [1]})] {
            let checked = schemas.check("", name, &value);
            assert!(checked.is_err(), "{name}: {value} is accepted");
        }
        // Its items are checked when they are read as keys.
        if name != "ssh_authorized_keys" {
            let checked = schemas.check("", name, &json!([["a"]]));
            assert!(checked.is_err(), "{name}: a list of lists is accepted");
        }
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_value_that_is_older_than_its_schema_is_not_rendered() {
    let site = ContentTestSite::empty();
    let operator = site.operator();
    for (name, contents) in [
        ("reads", "{{ params.speed }}"),
        ("other", "{{ machine.name }}"),
    ] {
        let template = json!({"kind": "template", "name": name, "contents": contents});
        operator.apply(&template.to_string());
    }
    let file = site.home.path().join("param.yaml");
    for secure in [false, true] {
        let declare = |schema: Value| {
            let param =
                json!({"kind": "param", "name": "speed", "secure": secure, "schema": schema});
            fs::write(&file, param.to_string()).unwrap();
            operator.done(&["apply", "--force", "-f", file.to_str().unwrap()]);
        };
        declare(json!({}));
        site.replace(machine(&json!({"speed": ["fast"]})));
        declare(json!({"type": "string"}));

        let refusal = site.render("reads").unwrap_err();
        assert!(refusal.contains("param `speed` in machine m1"), "{refusal}");
        assert!(!refusal.contains("fast"), "{refusal}");
        assert_eq!(site.render("other").unwrap(), MACHINE);

        site.replace(machine(&json!({"speed": "slow"})));
        assert_eq!(site.render("reads").unwrap(), "slow");
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_value_that_does_not_fit_stops_an_install_whose_templates_do_not_name_it() {
    let site = ContentTestSite::start();
    let os = oses().find(|it| it.name == "debian-13").unwrap();
    let with = |speed: Value| machine(&merged(&VALUES.base, &json!({"speed": speed})));
    site.replace(with(json!(["fast"])));
    let file = site.home.path().join("param.yaml");
    fs::write(&file, "{kind: param, name: speed, schema: {type: string}}").unwrap();
    site.operator()
        .done(&["apply", "--force", "-f", file.to_str().unwrap()]);

    let refusal = site.assign(os, &with(json!(["fast"]))).unwrap();
    assert!(refusal.contains("param `speed` in machine m1"), "{refusal}");
    assert_eq!(site.assign(os, &with(json!("fast"))), None);
}
