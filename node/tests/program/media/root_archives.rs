//! What `media add --root` repairs and refuses, on made-up archives. The cases are in `root_archives.sh`, and need root.

use std::process::Command;

fn passes(case: &str) {
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/program/media/root_archives.sh"
    );
    let output = Command::new("bash").args([script, case]).output().unwrap();
    assert!(
        output.status.success(),
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
}

macro_rules! cases {
    ($($case:ident),*) => {
        $(
            #[test]
            fn $case() {
                passes(stringify!($case));
            }
        )*
    };
}

cases![
    the_kernel_is_the_one_that_the_distribution_boots,
    a_container_becomes_a_machine,
    nothing_overrides_the_settings_for_cloud_init,
    one_service_sets_up_the_network,
    networkd_sets_the_name_servers_also_without_resolved,
    only_the_disks_of_the_builder_are_not_mounted,
    a_private_key_is_refused_wherever_it_is_not_public,
    no_generated_key_stays_and_machines_make_their_own,
    files_keep_their_attributes_and_give_the_same_bytes,
    links_and_programs_of_an_image_do_not_reach_the_host,
    dracut_opens_volumes_only_with_systemd_cryptsetup,
    a_refusal_names_all_faults
];
