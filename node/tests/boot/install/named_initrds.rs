//! Files that the loader adds to the initramfs.

use muster_storage::model::{Bootenv, KindOfObject as _};
use serde_json::{Value, json};

use super::{install, order, script, site};
use crate::support::{BootTestSite, MAC};

fn bootenv() -> Value {
    json!({"name": "deb", "system": "os", "installs": true, "files": [{"path": "seed", "template": "seed"}],
    "named_initrds": [
        {"name": "start", "source": "file", "path": "seed"},
        {"name": "extra", "source": "artifact", "path": "deb/initrd.img"},
        {"name": "whole.iso", "source": "iso"},
    ]})
}

async fn ordered(iso: Option<&str>) -> BootTestSite {
    let site = site().await;
    site.artifact("os.iso", b"the ISO").await;
    let medium = json!({"name": "os", "system": "os", "iso": iso, "files": {"linux": "deb/vmlinuz"},
        "boot": {"kernel": "linux"}});
    for object in [json!({"medium": medium}), json!({"bootenv": bootenv()})] {
        site.apply(&object.to_string()).await;
    }
    site.lease("127.0.0.1", MAC).await;
    order(&site, 3).await;
    site
}

#[tokio::test]
async fn ipxe_and_grub_load_them_and_pxelinux_says_that_it_cannot() {
    let site = ordered(Some("os.iso")).await;
    let ipxe = script(&site).await;
    let grub = site.get("/grub/grub.cfg").await.ok_text();
    for (name, contents) in [
        ("start", "token mmt_"),
        ("extra", "deb/initrd.img"),
        ("whole.iso", "the ISO"),
    ] {
        let (before, _) = ipxe.split_once(&format!(" {name} mode=755 ")).expect(&ipxe);
        let (_, url) = before.rsplit_once("http://").unwrap();
        let (server, path) = url.split_once('/').unwrap();
        let fetched = site.get(&format!("/{path}")).await.ok_text();
        assert!(fetched.starts_with(contents), "{name}: {fetched}");
        let argument = format!("'newc:{name}:(http,{server})/{path}'");
        assert!(grub.contains(&argument), "{grub}");
    }
    let kernel = ipxe
        .lines()
        .find(|line| line.starts_with("kernel "))
        .unwrap();
    assert!(kernel.contains(" initrd=initrd.magic "), "{kernel}");
    assert!(!kernel.contains("mmt_"), "{kernel}");

    let pxelinux = site.get("/pxelinux.cfg/default").await.ok_text();
    assert!(pxelinux.contains("iPXE or GRUB"), "{pxelinux}");
    assert!(!pxelinux.contains("KERNEL"), "{pxelinux}");
}

#[tokio::test]
async fn a_medium_without_an_iso_costs_no_attempt() {
    let site = ordered(None).await;
    let script = script(&site).await;
    assert!(script.contains("is not an ISO"), "{script}");
    assert_eq!(install(&site).attempt, 0);
}

#[tokio::test]
async fn a_bootenv_that_could_not_work_is_refused() {
    let site = BootTestSite::new().await;
    for (field, value) in [
        ("named_initrds", json!([{"name": "a b", "source": "iso"}])),
        ("named_initrds", json!([{"name": "a:b", "source": "iso"}])),
        ("named_initrds", json!([{"name": "a", "source": "file"}])),
        ("system", Value::Null),
        ("files", json!([])),
        ("final_file", json!("seed")),
        ("final_file", json!("missing")),
    ] {
        let mut fields = bootenv();
        fields[field] = value;
        let bootenv: Bootenv = serde_json::from_value(fields).unwrap();
        let refusals = site.cluster.read(|state| bootenv.against(state));
        assert_eq!(refusals.len(), 1, "{bootenv:?}");
    }
}
