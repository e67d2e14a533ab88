//! Certificates of the company's own authority.

use std::ops::Range;
use std::time::{Duration, Instant};

use muster_site::certificates::coverage;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair,
};
use rustls::pki_types::CertificateDer;
use serde_json::{Value, json};

use super::{NAME, NamedSite};

const DAY: i64 = 86_400;
const PATH: &str = "/api/v1/certificates/site";

/// An authority with an intermediate one.
struct Company {
    root: String,
    issuer: CertifiedIssuer<'static, KeyPair>,
}

struct Issued {
    der: CertificateDer<'static>,
    chain: String,
    key: String,
}

/// Valid between these seconds from now.
fn params(names: &[&str], secs: Range<i64>) -> CertificateParams {
    let names: Vec<String> = names.iter().map(ToString::to_string).collect();
    let mut params = CertificateParams::new(names).unwrap();
    let now = jiff::Timestamp::now().as_second();
    let time = |secs: i64| {
        rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs((now + secs).unsigned_abs())
    };
    (params.not_before, params.not_after) = (time(secs.start), time(secs.end));
    params
}

impl Company {
    fn new() -> Self {
        let authority = |name: &str| {
            let mut params = CertificateParams::default();
            params.distinguished_name.push(DnType::CommonName, name);
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            params
        };
        let root =
            CertifiedIssuer::self_signed(authority("Root"), KeyPair::generate().unwrap()).unwrap();
        let issuer =
            CertifiedIssuer::signed_by(authority("Servers"), KeyPair::generate().unwrap(), &root)
                .unwrap();
        Self {
            root: root.pem(),
            issuer,
        }
    }

    fn issue(&self, names: &[&str], days: Range<i64>) -> Issued {
        self.sign(
            &params(names, days.start * DAY..days.end * DAY),
            &KeyPair::generate().unwrap(),
        )
    }

    fn sign(&self, params: &CertificateParams, key: &KeyPair) -> Issued {
        let certificate = params.signed_by(key, &self.issuer).unwrap();
        Issued {
            der: certificate.der().clone(),
            chain: certificate.pem() + &self.issuer.pem(),
            key: key.serialize_pem(),
        }
    }
}

impl NamedSite {
    async fn store(&self, name: &str, issued: &Issued) -> Value {
        let object = json!({"kind": "certificate", "name": name, "chain": issued.chain, "private_key": issued.key});
        self.api.apply(&json!([object])).await.expect(200);
        self.api
            .get(&format!("/api/v1/certificates/{name}"))
            .await
            .expect(200)
            .json()
    }
}

#[tokio::test]
async fn only_names_of_the_site_get_the_certificate() {
    let (site, company) = (NamedSite::new(json!({})).await, Company::new());
    let node = site.api.cluster.node_name();
    let stored = site
        .store(
            "site",
            &company.issue(&["*.site.test", node, "127.0.0.1"], -1..90),
        )
        .await;
    assert_eq!(stored["valid_for"], json!(["*.site.test", node]));
    assert_eq!(stored["available"], false);
    assert!(
        stored["problems"].to_string().contains("site_names"),
        "{stored}"
    );

    site.set(json!({"site_names": [NAME, "a.b.site.test", "site.test", node, "127.0.0.1"]}))
        .await;
    assert_eq!(site.api.get(PATH).await.json()["available"], true);
    assert!(site.shown(NAME, &company.root).await.is_some());
    assert!(
        site.shown("unlisted.site.test", &company.root)
            .await
            .is_none()
    );
    for name in ["a.b.site.test", "site.test", node, "127.0.0.1"] {
        assert!(site.shown(name, &site.ca).await.is_some(), "{name}");
    }
    site.api.delete(PATH).await.expect(204);
    assert!(site.shown(NAME, &site.ca).await.is_some());
}

#[tokio::test]
async fn the_valid_certificate_that_ends_last_is_shown() {
    let (site, company) = (
        NamedSite::new(json!({"site_names": [NAME]})).await,
        Company::new(),
    );
    let cluster = &site.api.cluster;
    let mut best = None;
    for (name, days, is_best, last) in [
        ("m", -1..10, true, "m"),
        ("z", -1..5, false, "m"),
        ("a", -1..20, true, "a"),
        ("after-a-gap", 50..90, false, "a"),
        ("next", 15..40, false, "next"),
        ("m", -1..60, true, "after-a-gap"),
    ] {
        let issued = company.issue(&[NAME], days);
        site.store(name, &issued).await;
        best = is_best.then_some(issued.der).or(best);
        assert_eq!(site.shown(NAME, &company.root).await, best, "{name}");
        let now = cluster.now();
        assert_eq!(
            cluster.read(|state| coverage(state, now))[0].certificate,
            last
        );
    }
}

#[tokio::test]
async fn an_expired_certificate_gives_way_and_does_not_block_its_file() {
    let (site, company) = (
        NamedSite::new(json!({"site_names": [NAME]})).await,
        Company::new(),
    );
    let issued = company.sign(&params(&[NAME], -DAY..8), &KeyPair::generate().unwrap());
    site.store("site", &issued).await;
    let deadline = Instant::now() + Duration::from_secs(60);
    while site.shown(NAME, &site.ca).await.is_none()
        || site.api.get(PATH).await.json()["available"] == true
    {
        assert!(Instant::now() < deadline, "the certificate is still in use");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    assert!(
        site.store("site", &issued).await["problems"]
            .to_string()
            .contains("expired")
    );
}

#[tokio::test]
async fn the_key_is_never_shown_and_stays_for_a_renewed_certificate() {
    let (site, company) = (
        NamedSite::new(json!({"site_names": [NAME]})).await,
        Company::new(),
    );
    let (api, first) = (&site.api, company.issue(&[NAME], -1..10));
    let stored = site.store("site", &first).await;
    assert_eq!(stored["private_key"], "<secure>");
    api.put(PATH, &stored).await.expect(200);

    let other = json!({"chain": company.issue(&[NAME], -1..90).chain});
    assert!(
        api.patch(PATH, &other)
            .await
            .problem(422)
            .1
            .contains("stored key")
    );
    let renewed = company.sign(
        &params(&[NAME], -DAY..90 * DAY),
        &KeyPair::from_pem(&first.key).unwrap(),
    );
    let from_windows = format!("\u{feff}{}", renewed.chain.replace('\n', "\r\n"));
    api.patch(PATH, &json!({"chain": from_windows}))
        .await
        .expect(200);
    assert_eq!(site.shown(NAME, &company.root).await, Some(renewed.der));

    let secret = first.key.lines().nth(1).unwrap();
    for path in [
        "certificates",
        "events",
        "audit",
        "history/certificates/site",
    ] {
        let path = format!("/api/v1/{path}");
        let text = api
            .call("GET", &path, &["accept: application/json"], "")
            .await
            .expect(200)
            .text;
        assert!(
            text.contains("site") && !text.contains(secret),
            "{path}: {text}"
        );
    }
}

#[tokio::test]
async fn what_clients_could_not_use_is_refused_with_its_cause() {
    let (site, company) = (NamedSite::new(json!({})).await, Company::new());
    let Issued { chain, key, .. } = company.issue(&[NAME], -1..90);
    let mut for_clients = params(&[NAME], -DAY..DAY);
    for_clients.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    let chains = [
        (company.issue(&[NAME], -9..-1).chain, "expired at"),
        (company.issue(&[], -1..9).chain, "subjectAltName"),
        (
            company
                .sign(&for_clients, &KeyPair::generate().unwrap())
                .chain,
            "serverAuth",
        ),
        (company.issuer.pem() + &chain, "order is wrong"),
        (company.root.clone(), "that of a CA"),
        (chain.clone() + &key, "contains a private key"),
        (chain[..200].to_owned(), "cut off"),
        (
            chain.replace("CERTIFICATE", "CERTIFICATE REQUEST"),
            "a request",
        ),
        (chain.replace("CERTIFICATE", "PKCS7"), "PKCS #7"),
        ("site.pem".to_owned(), "no certificate"),
        (chain.repeat(100), "more than"),
    ];
    let keys = [
        (company.issue(&[NAME], -1..9).key, "does not belong"),
        (key.replace("PRIVATE", "ENCRYPTED PRIVATE"), "passphrase"),
        (
            key.replacen('\n', "\nProc-Type: 4,ENCRYPTED\n", 1),
            "passphrase",
        ),
        (key.replace('\n', " "), "not a private key"),
        (chain.replace("CERTIFICATE", "PRIVATE KEY"), "not supported"),
        ("<secure>".to_owned(), "private_key"),
    ];
    let chains = chains.iter().map(|(chain, cause)| (chain, &key, cause));
    let keys = keys.iter().map(|(key, cause)| (&chain, key, cause));
    let secret = key.lines().nth(1).unwrap();
    for (chain, key, cause) in chains.chain(keys) {
        let object =
            json!({"kind": "certificate", "name": "site", "chain": chain, "private_key": key});
        for answer in [
            site.api.put(PATH, &object).await,
            site.api.apply(&json!([object])).await,
        ] {
            let text = answer.expect(422).text;
            assert!(
                text.contains(cause) && !text.contains(secret),
                "{cause}: {text}"
            );
        }
    }
}

#[tokio::test]
async fn the_issuers_in_a_chain_must_have_signed_it_and_be_valid() {
    let site = NamedSite::new(json!({"site_names": [NAME]})).await;
    let issued_under = |days: Range<i64>| {
        let mut params = params(&[], days.start * DAY..days.end * DAY);
        params
            .distinguished_name
            .push(DnType::CommonName, "Servers");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
        Company {
            root: issuer.pem(),
            issuer,
        }
        .issue(&[NAME], -1..90)
    };
    let good = issued_under(-1..10);
    let until = site.store("site", &good).await["valid_until"].take();
    let until: jiff::Timestamp = until.as_str().unwrap().parse().unwrap();
    assert!(until.as_second() <= jiff::Timestamp::now().as_second() + 10 * DAY);

    let mut forged = issued_under(-1..90);
    let first = forged
        .chain
        .split_inclusive("-----END CERTIFICATE-----\n")
        .next()
        .unwrap();
    forged.chain = first.to_owned() + &Company::new().issuer.pem();
    for (issued, cause) in [
        (forged, "has signed none"),
        (issued_under(-9..-1), "issuers expired"),
    ] {
        let answer = site
            .api
            .put(
                PATH,
                &json!({"chain": issued.chain, "private_key": issued.key}),
            )
            .await;
        assert!(answer.expect(422).text.contains(cause), "{cause}");
    }
}
