//! `muster login` with what a company has: a certified OpenID Connect provider, and its own authority.

mod company;

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;

use reqwest::Url;
use serde_json::{Value, json};

use crate::process::Operator;
use crate::process::workstation::until;
use company::Company;

fn parameter(page: &str, name: &str) -> String {
    let url = Url::parse(page).unwrap();
    url.query_pairs()
        .find(|(key, _)| key == name)
        .unwrap()
        .1
        .into_owned()
}

#[test]
#[ignore = "needs the lab"]
fn a_session_begins_in_the_browser_and_ends_with_the_providers() {
    let company = Company::with_provider();
    let desk = &company.desk;
    company.sign_on(&company.login());
    desk.check("whoami", 0, "operator");
    desk.done("machines label lab-1 rack=r1");
    desk.check("--data-dir lab audit list --kind machine", 0, "sso:alice");

    company.browse(
        "alice",
        &format!("{}/session/end", company.issuer()),
        "logout=yes",
    );
    desk.check("machines list", 1, "to log in again");

    // The context knows its provider, and the browser is started.
    fs::write(
        desk.path("browser"),
        "#!/bin/sh\necho \"$1\" >page && mv page opened\n",
    )
    .unwrap();
    fs::set_permissions(desk.path("browser"), fs::Permissions::from_mode(0o755)).unwrap();
    company.configure(json!({"name": "another", "issuer": company.issuer() + "/another"}));
    let terminal = desk.terminal("env BROWSER=./browser muster login");
    until("the browser", || desk.path("opened").exists());
    let last = company.browse(
        "alice",
        fs::read_to_string(desk.path("opened")).unwrap().trim(),
        "",
    );
    assert!(last.contains("You can close this page"), "{last}");
    assert_eq!(terminal.exit_code(), 0);
    desk.check("machines list", 0, "lab-1");
    desk.check(
        &format!("{} --context new", company.login()),
        2,
        "one of: another, company",
    );
}

#[test]
#[ignore = "needs the lab"]
fn a_shell_without_a_browser_waits_for_another_device() {
    let mut company = Company::with_provider();
    let (terminal, page) = company.begin(&format!("{} --device", company.login()));
    company.provider_logs("authorization_pending");
    company.browse("alice", &page, "abort=yes");
    terminal.shows("access_denied");
    assert_eq!(terminal.exit_code(), 1);
    company.sign_on(&format!(
        "login --ca-file lab/ca.pem --device --sso {}",
        company.site.url
    ));
}

#[test]
#[ignore = "needs the lab"]
fn sessions_and_local_users_outlast_the_provider_and_its_keys() {
    let mut company = Company::with_provider();
    company.sign_on(&company.login());
    company.provider = None;
    company
        .desk
        .check("login", 1, "Local users can still log in");
    company.desk.done("machines label lab-1 rack=r1");
    company
        .desk
        .check(&company.site.login, 0, "logged in as admin");

    company.start("ES256");
    company.sign_on("login --sso company");
    for algorithm in ["PS256", "ES384", "EdDSA"] {
        company.start(algorithm);
        company.configure(json!({"algorithms": [algorithm]}));
        company.sign_on("login");
    }
}

#[test]
#[ignore = "needs the lab"]
fn only_the_answer_to_this_login_counts() {
    let company = Company::with_provider();
    let (terminal, page) = company.begin(&company.login());
    let stray = format!("{}?code=x&state=x", parameter(&page, "redirect_uri"));
    assert!(
        company
            .browse("alice", &stray, "")
            .contains("another login")
    );
    company.browse("alice", &page.replace("&nonce=", "&nonce=x"), "");
    terminal.shows("belongs to another SSO login");
    assert_eq!(terminal.exit_code(), 1);

    for (query, told) in [
        ("code=x&iss=x", "another provider"),
        ("code=x", "invalid_grant"),
        ("error=no%1b%5b2J", "`no [2J`"),
    ] {
        let (terminal, page) = company.begin(&company.login());
        let back = format!(
            "{}?state={}&{query}",
            parameter(&page, "redirect_uri"),
            parameter(&page, "state")
        );
        company.browse("alice", &back, "");
        terminal.shows(told);
        assert_eq!(terminal.exit_code(), 1);
    }
}

#[test]
#[ignore = "needs the lab"]
fn each_obstacle_to_a_sign_on_is_named() {
    let mut company = Company::new();
    let login = company.login();
    company.desk.check(&login, 1, "has no provider");
    company.start("ES256");
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let redirect = format!(
        "http://localhost:{}/back",
        taken.local_addr().unwrap().port()
    );
    for (changes, more, code, hint) in [
        (json!({"ca": null}), "", 1, "`ca`"),
        (
            json!({"issuer": company.issuer() + "/"}),
            "",
            1,
            "correct the provider's `issuer`",
        ),
        (
            json!({"client_id": "unknown"}),
            "--device",
            1,
            "public client",
        ),
        (json!({}), "compny", 2, "`company`"),
        (json!({"redirect_url": redirect}), "", 1, "cannot listen"),
    ] {
        company.configure(changes);
        company.desk.check(&format!("{login} {more}"), code, hint);
    }
    drop(taken);
    let (terminal, page) = company.begin(&login);
    assert_eq!(parameter(&page, "redirect_uri"), redirect);
    company.browse("admin", &page, "");
    terminal.shows("has no role here: ask an administrator to add one of `sales`");
    assert_eq!(terminal.exit_code(), 1);
}

#[test]
#[ignore = "needs the lab"]
fn a_login_at_a_name_trusts_the_companys_authority() {
    let company = Company::new();
    let desk = &company.desk;
    Operator::of(&company.site.dir).apply("{kind: settings, site_names: [localhost]}");
    let url = company.site.url.replace("127.0.0.1", "localhost");
    let login = format!("login {url} --password-file password");
    let endpoints = |name: &str| {
        let all: Vec<Value> = serde_json::from_str(&desk.done("context list -o json")).unwrap();
        all.iter().find(|it| it["name"] == name).unwrap()["endpoints"].clone()
    };
    let shows = |ca: &str| {
        desk.program("curl")
            .args(["--cacert", ca, &format!("{url}/healthz")])
            .output()
            .unwrap()
            .status
            .success()
    };
    until("the name", || shows("lab/ca.pem"));
    desk.done(&format!("{login} --ca-file lab/ca.pem --context own"));
    assert_eq!(endpoints("own"), json!([url, company.site.url]));

    desk.done("certificates set site --chain server.pem --key server.key");
    until("the certificate", || shows("company.pem"));
    desk.check("machines list", 0, "lab-1");
    desk.check(&login, 1, "muster context remove own");
    desk.done("context remove own");
    desk.check(&login, 5, "give --ca-file");

    for (name, host, flags) in [
        ("host", "SSL_CERT_FILE=company.pem", ""),
        ("file", "", "--ca-file company.pem"),
    ] {
        desk.done(&format!("{host} {login} {flags} --context {name}"));
        desk.done(&format!("{host} login --password-file password"));
        desk.check(&format!("{host} machines list"), 0, "lab-1");
        assert_eq!(endpoints(name), json!([url]));
    }
    desk.check("--context host machines list", 5, "");
}

#[test]
#[ignore = "needs the lab"]
fn a_node_redeems_the_code_of_a_web_page() {
    const BACK: &str = "http://localhost/back";
    let company = Company::with_provider();
    let post = |path: &str, body: Value| {
        let mut curl = company.desk.program("curl");
        curl.args(["-sS", "--cacert", "lab/ca.pem", "--json", &body.to_string()]);
        let answer = curl.arg(format!("{}/sign-on/{path}", company.site.url));
        serde_json::from_slice::<Value>(&answer.output().unwrap().stdout).unwrap()
    };
    let returned = || {
        let begun = post(
            "begin",
            json!({"provider": "company", "redirect_url": BACK}),
        );
        let back = company.returns_to("alice", begun["url"].as_str().unwrap());
        assert_eq!(parameter(&back, "state"), begun["state"]);
        json!({"provider": "company", "redirect_url": BACK, "nonce": begun["nonce"], "verifier": begun["verifier"],
            "returned": {"code": parameter(&back, "code"), "iss": parameter(&back, "iss")}})
    };
    let back = returned();
    assert_eq!(post("finish", back.clone())["user"], "sso:alice");
    assert_eq!(post("finish", back)["code"], "unauthorized");
    for field in ["nonce", "verifier"] {
        let mut back = returned();
        back[field] = "x".repeat(43).into();
        assert_eq!(post("finish", back)["code"], "unauthorized", "{field}");
    }
    let unknown = json!({"provider": "typo", "redirect_url": BACK});
    assert_eq!(post("begin", unknown)["code"], "not_found");
}
