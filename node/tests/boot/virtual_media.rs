//! The iPXE ISO that a BMC mounts.

use crate::support::{BootTestSite, MAC, UUID};

const ARTIFACT: &str = "virtual-media.iso";
const SECTOR: usize = 2048;
const SCRIPT: usize = 65536;

/// Two placeholders, between three sectors of `filler`.
fn template(filler: &str) -> String {
    let mut placeholder = "#!ipxe\n# muster: placeholder 1\n".to_owned();
    placeholder.push_str(&" ".repeat(SCRIPT - placeholder.len()));
    let sector = filler.repeat(SECTOR);
    [sector.as_str(); 3].join(&placeholder)
}

fn path() -> String {
    format!("/iso/{UUID}.iso")
}

async fn site() -> BootTestSite {
    let site = BootTestSite::new().await;
    site.lab().await;
    site.artifact(ARTIFACT, template("a").as_bytes()).await;
    site
}

#[tokio::test]
async fn both_placeholders_become_a_script_that_asks_for_the_boot_script() {
    let site = site().await;
    let iso = site.get(&path()).await.ok_text();
    let script = &iso[SECTOR..SECTOR + SCRIPT];
    assert_eq!(iso, ["a".repeat(SECTOR).as_str(); 3].join(script));
    assert!(script.starts_with("#!ipxe\n"));
    assert!(script.contains(&format!("{}/boot.ipxe?mac={MAC}", site.url)));
    assert!(script.contains("ifconf -c dhcp"));
    assert!(!script.contains("set net${nic}/ip"));
}

#[tokio::test]
async fn a_reserved_address_is_tried_before_dhcp() {
    let site = site().await;
    let before = site.get(&path()).await;
    site.apply(r#"{"subnet": {"name": "far", "cidr": "192.0.2.0/25", "routers": ["192.0.2.1"]}}"#)
        .await;
    site.apply(&format!(
        r#"{{"reservation": {{"address": "192.0.2.50", "mac": "{MAC}"}}}}"#
    ))
    .await;
    let after = site.get(&path()).await;
    assert_ne!(before.header("etag"), after.header("etag"));
    let iso = after.ok_text();
    let (before_dhcp, _) = iso.split_once("ifconf -c dhcp").unwrap();
    for setting in [
        "ip 192.0.2.50",
        "netmask 255.255.255.128",
        "gateway 192.0.2.1",
    ] {
        assert!(before_dhcp.contains(setting), "{setting}");
    }
    // No machine takes the address of a router.
    site.apply(r#"{"subnet": {"name": "far", "cidr": "192.0.2.0/25", "routers": ["192.0.2.50"]}}"#)
        .await;
    assert!(!site.get(&path()).await.ok_text().contains("192.0.2.50"));
}

#[tokio::test]
async fn head_and_ranges_agree_with_the_whole_iso() {
    let site = site().await;
    let whole = site.get(&path()).await.body;
    let head = site.send("HEAD", &path(), &[], b"").await;
    assert_eq!(head.header("content-length"), whole.len().to_string());
    assert_eq!(head.header("accept-ranges"), "bytes");
    let end = whole.len() - 1;
    for (first, last) in [
        (0, 0),
        (2047, 2048),
        (2050, 2090),
        (3000, 70_000),
        (end, end),
    ] {
        let range = format!("Range: bytes={first}-{last}");
        let part = site.send("GET", &path(), &[&range], b"").await;
        assert_eq!(part.status, 206, "{range}");
        assert_eq!(part.body, &whole[first..=last], "{range}");
    }
}

#[tokio::test]
async fn a_new_template_is_served_at_once() {
    let site = site().await;
    assert!(site.get(&path()).await.ok_text().starts_with('a'));
    site.artifact(ARTIFACT, template("b").as_bytes()).await;
    assert!(site.get(&path()).await.ok_text().starts_with('b'));
}

#[tokio::test]
async fn a_request_for_a_missing_iso_is_told_what_is_wrong() {
    let site = BootTestSite::new().await;
    let is_refused = async |words: &str| {
        let answer = site.get(&path()).await;
        let text = String::from_utf8(answer.body).unwrap();
        assert_eq!(answer.status, 404, "{text}");
        assert!(text.contains(words), "{text}");
    };
    is_refused("there is no artifact").await;
    site.artifact(ARTIFACT, &template("a").as_bytes()[..SCRIPT])
        .await;
    is_refused("no machine has this UUID").await;
    site.lab().await;
    is_refused("was not made for virtual media").await;
}
