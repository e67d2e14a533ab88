//! Storage layouts: what is refused, and that a plan stays within the disks that it names.

use muster_model::layout::{GroupPlan, StorageLayout, StoragePlan};
use muster_model::{Disk, DiskChoice, Hardware};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

fn plan(layout: &Value, install_disk: Option<&Value>) -> Result<StoragePlan, String> {
    let plan = StorageLayout::read(layout).and_then(|layout| layout.unwrap().plan(install_disk));
    plan.map_err(|problems| problems.join("; "))
}

/// The disks have the serials S0, S1 and so on.
fn hardware(sizes_mb: &[u64]) -> Hardware {
    let disks = sizes_mb.iter().enumerate().map(|(number, &size_mb)| Disk {
        name: format!("nvme{number}n1"),
        serial: format!("S{number}"),
        size_mb,
        ..Disk::default()
    });
    Hardware {
        disks: disks.collect(),
        ..Hardware::default()
    }
}

#[test]
fn options_are_checked_by_file_system() {
    for (fs, option, errors, warnings) in [
        ("xfs", "nobarrier", 1, 0),
        ("xfs", "errors=remount-ro", 1, 0),
        ("xfs", "prjquota,logbsize=256k,x-systemd.automount", 0, 0),
        ("ext4", "prjquota", 1, 0),
        ("ext4", "inode64", 1, 0),
        ("ext4", "errors=remount-ro,acl,noatime", 0, 0),
        ("ext4", "comit=60", 0, 1),
    ] {
        let planned = plan(
            &json!([{"volumes": [{"mount": "/", "fs": fs, "options": option}]}]),
            None,
        )
        .unwrap();
        assert_eq!(
            (planned.errors.len(), planned.warnings.len()),
            (errors, warnings),
            "{fs} {option}"
        );
    }
}

#[test]
fn a_layout_with_too_many_partitions_is_read_but_not_written() {
    let volumes =
        Vec::from_iter((0..64).map(|number| json!({"mount": format!("/v{number}"), "size": "1%"})));
    let layout = json!([
        {"disks": {"serial": "S0"}, "volumes": [{"mount": "/"}]},
        {"disks": {"size": "1TB"}, "count": 256, "raid": 0, "volumes": volumes},
    ]);
    assert!(plan(&layout, None).is_ok());
    assert!(StorageLayout::check(&layout).unwrap_err()[0].contains("16388 partitions"));
}

#[test]
fn a_group_takes_the_remaining_disks_wherever_it_stands() {
    let layout = json!([
        {"disks": "remaining", "count": 2, "raid": 1, "keep": true, "volumes": [{"mount": "/data"}]},
        {"disks": {"serial": "S1"}, "volumes": [{"mount": "/"}]},
    ]);
    let (planned, three) = (plan(&layout, None).unwrap(), hardware(&[9000; 3]));
    let kept = planned.install_disks(&three).unwrap().kept;
    assert_eq!(
        Vec::from_iter(kept.iter().map(|disk| &disk.serial)),
        ["S0", "S2"]
    );
    let problem = planned.assign_disks(&hardware(&[9000; 4])).unwrap_err();
    assert!(
        problem.contains("3 disks remain, but its `count` is 2"),
        "{problem}"
    );
}

#[test]
fn a_layout_that_cannot_work_is_refused() {
    let root = json!({"volumes": [{"mount": "/"}]});
    let data = |group: Value| json!([root, group]);
    let disks = json!({"serial": "S1"});
    for (layout, expected) in [
        (
            json!([{"volumes": [{"mount": "/var"}]}]),
            "no volume has `mount: /`",
        ),
        (
            json!([{"volumes": [{"mount": "/"}, {"mount": "/var"}]}]),
            "only one volume can take the rest",
        ),
        (
            json!([{"volumes": [{"mount": "/", "size": "60%"}, {"mount": "/var", "size": "50%"}]}]),
            "add up to 110%",
        ),
        (
            json!([{"volumes": [{"mount": "/", "size": "100M"}]}]),
            "at least 1024 MiB",
        ),
        (
            json!([{"volumes": [{"mount": "/", "size": "30"}]}]),
            "such as 30G",
        ),
        (
            json!([{"volumes": [{"mount": "/"}, {"mount": "/boot"}]}]),
            "needs a fixed size",
        ),
        (
            json!([{"volumes": [{"mount": "/"}, {"mount": "/boot/efi", "size": "1G"}]}]),
            "added by Muster",
        ),
        (
            json!([{"volumes": [{"mount": "/"}, {"mount": "/a/../etc", "size": "1G"}]}]),
            "not an absolute path",
        ),
        (
            json!([{"keep": true, "volumes": [{"mount": "/"}]}]),
            "cannot be kept",
        ),
        (
            data(
                json!({"disks": disks, "keep": true, "volumes": [{"mount": "/var/lib/cloud/seed"}]}),
            ),
            "cannot be kept",
        ),
        (
            json!([{"volumes": [{"mount": "/", "options": "nodev, noexec"}]}]),
            "the option `noexec`",
        ),
        (
            json!([{"disks": disks, "volumes": [{"mount": "/"}]}, {"disks": disks, "volumes": [{"mount": "/data"}]}]),
            "would get the same disks",
        ),
        (
            json!([{"raid": 1, "volumes": [{"mount": "/"}]}]),
            "raid1 needs 2 or more disks",
        ),
        (
            data(json!({"volumes": [{"mount": "/data"}]})),
            "`disks` is missing; only the group",
        ),
        (
            data(json!({"disks": disks, "volumes": [{"mount": "/"}]})),
            "mounted twice",
        ),
        (
            data(json!({"disks": disks, "count": 2, "volumes": [{"mount": "/data"}]})),
            "so it needs `raid`",
        ),
        (
            data(json!({"disks": "/dev/sdb", "keep": true, "volumes": [{"mount": "/data"}]})),
            "can change at each boot",
        ),
    ] {
        let refusal = plan(&layout, None).unwrap_err();
        assert!(refusal.contains(expected), "{layout}: {refusal}");
    }
}

#[test]
fn one_layout_fits_machines_with_different_disks() {
    let layout = json!([{"raid": "RAID1", "lvm": true, "volumes": [{"mount": "/", "size": "25%"}, {"mount": "/var/"}]}]);
    let mirror = json!([{"size": "smallest"}, {"size": "smallest"}]);
    let plan = plan(&layout, Some(&mirror)).unwrap();
    for (small, root_gib) in [(480_103, 111), (960_197, 222)] {
        let hardware = hardware(&[4_000_787, small, small]);
        let [Some(found)] = &plan.assign_disks(&hardware).unwrap()[..] else {
            panic!("no disks")
        };
        assert_eq!(found.disks, [&hardware.disks[1], &hardware.disks[2]]);
        let volumes = &plan.groups[0].partitions[3].volumes;
        assert_eq!(volumes[0].size.in_space(found.space) / 1024, root_gib);
    }
}

fn size() -> impl Strategy<Value = String> {
    prop_oneof![
        (1..40u32).prop_map(|size| format!("{size}G")),
        (1030..9000u32).prop_map(|size| format!("{size}MiB")),
        (1..45u32).prop_map(|share| format!("{share}%")),
    ]
}

/// A group whose mount points are still to be made unique. It names each disk by its serial, or all by their size.
fn group() -> impl Strategy<Value = Value> {
    let arrays = prop::sample::select(vec![
        (Value::Null, 1),
        (Value::Null, 1),
        (json!(0), 2),
        (json!(1), 2),
        (json!(1), 3),
        (json!(5), 3),
        (json!(6), 4),
        (json!(10), 4),
    ]);
    let disks = Just((0..12).collect::<Vec<u8>>()).prop_shuffle();
    let sizes = prop::collection::vec(size(), 0..4);
    (arrays, disks, sizes, any::<[bool; 3]>(), 0..8u8).prop_map(
        |((raid, count), disks, mut sizes, [lvm, keep, has_rest], way)| {
            if has_rest || sizes.is_empty() {
                sizes.push("rest".to_owned());
            }
            let serials = disks
                .iter()
                .take(count)
                .map(|number| json!({"serial": format!("S{number}")}));
            let disks: Value = if way == 0 {
                vec![json!({"size": "smallest"}); count].into()
            } else {
                serials.collect()
            };
            let volumes: Value = sizes.iter().map(|size| json!({"size": size})).collect();
            json!({"disks": disks, "raid": raid, "lvm": lvm, "keep": keep, "volumes": volumes})
        },
    )
}

fn layout() -> impl Strategy<Value = Value> {
    prop::collection::vec(group(), 1..4).prop_map(|mut groups| {
        for (number, group) in groups.iter_mut().enumerate() {
            for (position, volume) in group["volumes"]
                .as_array_mut()
                .unwrap()
                .iter_mut()
                .enumerate()
            {
                volume["mount"] = format!("/srv/{number}-{position}").into();
            }
        }
        (groups[0]["keep"], groups[0]["volumes"][0]["mount"]) = (false.into(), "/".into());
        groups.into()
    })
}

/// The partitions fit on each disk beside its GPT, and the logical volumes into what mdadm, LUKS and LVM leave.
fn check_sizes(group: &GroupPlan, disks: &[&Disk], space: i64) {
    let total: i64 = group
        .partitions
        .iter()
        .map(|partition| partition.size.in_space(space))
        .sum();
    for disk in disks {
        assert!(
            (total + 2) << 20 <= disk.size_mb as i64 * 1_000_000,
            "{disk} is too small for {group:?}"
        );
    }
    for partition in &group.partitions {
        let sizes: Vec<i64> = partition
            .volumes
            .iter()
            .map(|volume| volume.size.in_space(space))
            .collect();
        assert!(sizes.iter().all(|size| *size >= 64), "{partition:?}");
        let member = partition.size.in_space(space);
        let array = partition
            .raid
            .map(|level| (member - 258) * level.data_disks(disks.len()).unwrap() as i64);
        assert!(
            !partition.is_lvm || sizes.iter().sum::<i64>() <= array.unwrap_or(member) - 16 - 5,
            "{partition:?}"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1000, rng_seed: RngSeed::Fixed(45), max_global_rejects: 20_000, ..ProptestConfig::default() })]

    #[test]
    fn a_plan_erases_only_named_disks_that_are_not_kept_and_exceeds_none(
        layout in layout(),
        sizes in prop::collection::vec(prop_oneof![5_000..60_000u64, Just(5_000u64), 400_000..20_000_000u64], 12),
    ) {
        let (plan, hardware) = (plan(&layout, None), hardware(&sizes));
        prop_assume!(plan.as_ref().is_ok_and(|plan| plan.assign_disks(&hardware).is_ok()));
        let plan = plan.unwrap();
        let DiskChoice::Erases(erased) = plan.erased_disks(&hardware) else { panic!("{layout}") };

        let names = |group: &Value, disk: &Disk| {
            let mut selectors = group["disks"].as_array().unwrap().iter();
            let is_smallest = sizes.iter().all(|size| disk.size_mb <= *size);
            selectors.any(|selector| selector["serial"] == disk.serial || (selector["size"] == "smallest" && is_smallest))
        };
        for disk in &hardware.disks {
            let groups = Vec::from_iter(layout.as_array().unwrap().iter().filter(|group| names(group, disk)));
            prop_assert!(groups.len() <= 1, "{} is in two groups", disk);
            prop_assert_eq!(erased.contains(&disk), groups.iter().any(|group| group["keep"] == false));
        }
        for (group, found) in plan.groups.iter().zip(plan.assign_disks(&hardware).unwrap()) {
            let found = found.unwrap();
            check_sizes(group, &found.disks, found.space);
            // The smallest disk that the machine's own check accepts.
            let least = Disk { size_mb: (group.least_mib as u64 * 1_048_576).div_ceil(1_000_000), ..Disk::default() };
            check_sizes(group, &vec![&least; found.disks.len()], group.least_mib - group.reserved_mib);
        }
    }
}
