//! Quirks that a site adds without a new release.

use muster_bmc::check_quirks;
use serde_json::json;

use super::is_done;
use super::media::{ISO, boot_iso};
use crate::simulated::profiles::Profile;
use crate::simulated::server::Boot;
use crate::{Bench, source};

/// Some Supermicros offer `UsbCd`, but boot the ISO by `Cd` (openstack/sushy).
#[tokio::test(start_paused = true)]
async fn a_site_quirk_overrides_the_built_in_one_where_it_fits() {
    for (vendor, model, boot) in [
        ("Supermicro", "821GE", Boot::Iso(ISO.to_owned())),
        ("Supermicro", "111GL", Boot::Disk),
        ("Dell", "821GE", Boot::Disk),
    ] {
        let mut bench = Bench::start(Profile::Supermicro.build()).await;
        bench.bmc().server().media.boot_target = Some("Cd");
        bench.site_quirks = vec![
            json!({"vendor": vendor, "model": model, "source": "our rack", "cd_target": "Cd"}),
        ];
        check_quirks(&bench.site_quirks).unwrap();
        is_done(&bench.run(&boot_iso(), &source(ISO)).await);
        assert_eq!(bench.boots(), [boot], "{vendor} {model}");
        // Only a built-in quirk knows this log.
        bench.open().await.events().await.unwrap();
    }
}

#[test]
fn a_wrong_site_quirk_is_refused_with_the_wrong_word() {
    for (entry, word) in [
        (
            json!({"vendor": "Dell", "source": "our rack", "cd_traget": "Cd"}),
            "cd_traget",
        ),
        (
            json!({"vendor": "Dell", "source": "our rack", "boot_mode": "never"}),
            "never",
        ),
    ] {
        let why = check_quirks(&[entry]).unwrap_err();
        assert!(why.contains(word), "{why}");
    }
}
