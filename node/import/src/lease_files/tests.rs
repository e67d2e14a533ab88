use std::fs;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// 2027-01-15 08:00:00 UTC.
const NOW: u32 = 1_800_000_000;

const ISC: &str = r#"# A lease file
authoring-byte-order little-endian;
server-duid "\000\001}#;";
lease 10.77.0.100 {
  starts 5 2027/01/15 07:00:00;
  ends 5 2027/01/15 09:00:00;
  binding state active;
  hardware ethernet 52:54:00:00:00:09;
}
lease 10.77.0.100 {
  starts 5 2027/01/15 07:00:00;
  ends epoch 1800003600; # Fri Jan 15 10:00:00 2027
  cltt 5 2027/01/15 08:00:00;
  binding state active;
  next binding state free;
  hardware ethernet 52:54:0:0:0:A;
  uid "\001\"\\{#";
  set vendor-class-identifier = "lease 1 {";
  client-hostname "printer";
  on expiry { log("gone"); binding state free; }
}
lease 10.77.0.101 { ends never; binding state active; hardware ethernet 52:54:00:00:00:0b; }
lease 10.77.0.101 { ends never; binding state abandoned; }
failover peer "pair" state { my state normal at 5 2027/01/15 07:00:00; }
host fixed { dynamic; fixed-address 10.77.0.50; }
"#;

const KEA: &str = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state,user_context,pool_id
10.77.0.100,52:54:00:00:00:0a,01:22:5c:7b:23,3600,1800003600,4,0,0,printer.,0,{ \"a\": 1&#x2c \"b\": 2 },0
10.77.0.101,52:54:00:00:00:0b,,3600,1800003600,4,0,0,\"quote,0,,0
10.77.0.101,52:54:00:00:00:0b,,0,1800000000,4,0,0,,0,,0
10.77.0.102,,,86400,1800086400,4,0,0,,1,,0
10.77.0.103,52:54:00:00:00:0c,,3600,1800003600,4,0,0,,3,,0
";

fn printer() -> OldLease {
    OldLease {
        address: [10, 77, 0, 100].into(),
        mac: Some(Mac([0x52, 0x54, 0, 0, 0, 10])),
        client_id: Some(Octets(b"\x01\"\\{#".to_vec())),
        hostname: Some("printer".to_owned()),
        renewed_secs: Some(NOW),
        until_secs: NOW + 3600,
    }
}

/// Writes all files, and reads those with these names.
fn read_files(all: &[(&str, &[u8])], names: &[&str]) -> Result<Contents, ImportError> {
    let dir = tempfile::tempdir().unwrap();
    for (name, bytes) in all {
        fs::write(dir.path().join(name), bytes).unwrap();
    }
    Contents::read(
        &Vec::from_iter(names.iter().map(|it| dir.path().join(it))),
        NOW,
    )
}

fn read_one(bytes: impl AsRef<[u8]>) -> Contents {
    read_files(&[("f", bytes.as_ref())], &["f"]).unwrap()
}

fn leases(contents: Contents) -> Vec<OldLease> {
    assert_eq!(contents.faults, [""; 0]);
    contents.leases.into_values().collect()
}

#[test]
fn the_last_record_of_an_address_counts_however_the_file_was_saved() {
    let sheet = format!(
        "Leases of hall 1\n\n{}",
        KEA.replace(',', ";").replace("address", "Address")
    );
    for text in [ISC, KEA, &sheet] {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let utf16 = Vec::from_iter(windows.encode_utf16().flat_map(u16::to_le_bytes));
        for bytes in [text.as_bytes(), windows.as_bytes(), &utf16] {
            let contents = read_one(bytes);
            assert!(contents.remarks.contains_key(DECLINED));
            assert_eq!(leases(contents), [printer()], "{text}");
        }
    }
}

#[test]
fn a_file_in_a_code_page_is_refused_with_its_line() {
    let text = b"duid 00:01\n0 52:54:00:00:00:0a 10.77.0.100 gr\xf6\xdfe *\n";
    let refusal = read_files(&[("leases", text)], &["leases"]).err().unwrap();
    assert!(
        refusal.to_string().contains("leases:2: this is not UTF-8"),
        "{refusal}"
    );
}

#[test]
fn dnsmasq_has_endless_leases_durations_and_other_hardware() {
    let text =
        b"0 52:54:00:00:00:0a 10.77.0.100 gr\xc3\xb6\xc3\x9fe *\n600 20- 10.77.0.101 * ff:01\n\
        duid 00:01\n1800003600 7 2001:db8::1 * 00:01\nvendorclass 10.77.0.100 4d\n";
    let contents = read_one(text);
    assert!(contents.remarks.contains_key(IPV6));
    let found = Vec::from_iter(
        leases(contents)
            .into_iter()
            .map(|it| (it.mac, it.until_secs)),
    );
    assert_eq!(found, [(printer().mac, OldLease::NEVER), (None, NOW + 600)]);
}

#[test]
fn a_damaged_record_is_named_by_its_line_and_hides_no_other() {
    let good = Format::Isc.write(&printer());
    for (text, fault) in [
        (
            format!("lease 10.77.0.9 {{\n  ends never;\n{good}"),
            "f:1: this block has no `}`",
        ),
        (
            format!("{good}lease 10.77.0.9 {{\n  uid \"a"),
            "f:11: this block has no `}`",
        ),
        (
            format!("lease 10.77.0.9 {{\n  ends 1 2027/13/01 00:00:00;\n}}\n{good}"),
            "f:2: `2027/13/01 00:00:00` is not a time",
        ),
        (
            format!("lease 10.77.0.9 {{\n  binding state active\n  ends never;\n}}\n{good}"),
            "f:2: this `binding` cannot be read",
        ),
        (
            format!("{KEA}10.77.0.9,52:54"),
            "f:7: this row has 2 of 12 columns",
        ),
        (
            KEA.replace("10.77.0.103", "10.77.0.300"),
            "f:6: `10.77.0.300` is not an IPv4 address",
        ),
        (
            format!("lease 10.77.0.9 {{\n  hardware ethernet 52:54:00:bb:00:0;\n}}\n{good}"),
            "f:2: the MAC `52:54:00:bb:00:0` is cut off",
        ),
    ] {
        let contents = read_one(&text);
        assert!(
            matches!(&contents.faults[..], [it] if it.contains(fault)),
            "{text}: {:?}",
            contents.faults
        );
        assert_eq!(Vec::from_iter(contents.leases.into_values()), [printer()]);
    }
}

#[test]
fn a_configuration_is_refused_and_an_empty_file_is_not() {
    let refused = read_files(
        &[("f", b"host a {\n  fixed-address 10.77.0.9;\n}\n")],
        &["f"],
    );
    assert!(
        refused
            .unwrap_err()
            .to_string()
            .contains("this is not a lease file")
    );
    assert_eq!(leases(read_one("\n# nothing yet\n")), []);
}

#[test]
fn the_files_of_keas_clean_up_are_read_first_and_once() {
    let file = |row: &str| format!("{}{row}\n", kea::HEADER);
    let given = file("10.77.0.101,52:54:00:00:00:0b,,3600,1800003600,1,0,0,,0,");
    let deleted = file("10.77.0.101,52:54:00:00:00:0b,,0,1800000000,1,0,0,,0,");
    let kept = file(&Format::Kea.write(&printer()));
    let files = [
        ("l.csv.2", given.as_bytes()),
        ("l.csv.1", kept.as_bytes()),
        ("l.csv", deleted.as_bytes()),
    ];
    for names in [&["l.csv"][..], &["l.csv", "l.csv.1", "l.csv.2"]] {
        assert_eq!(leases(read_files(&files, names).unwrap()), [printer()]);
    }
    let completed = [&files[..], &[("l.csv.completed", given.as_bytes())]].concat();
    assert_eq!(leases(read_files(&completed, &["l.csv"]).unwrap()), []);
}

#[test]
fn of_two_servers_the_later_lease_counts() {
    let earlier = OldLease {
        mac: None,
        renewed_secs: Some(NOW - 1),
        until_secs: NOW + 9000,
        ..printer()
    };
    let [a, b] = [printer(), earlier].map(|it| Format::Isc.write(&it));
    for names in [["a", "b"], ["b", "a"]] {
        let contents = read_files(&[("a", a.as_bytes()), ("b", b.as_bytes())], &names);
        assert_eq!(leases(contents.unwrap()), [printer()]);
    }
}

fn replayed(text: &str) -> (Contents, Vec<OldLease>) {
    let (mut contents, mut log) = (Contents::default(), BTreeMap::new());
    let _ = contents.replay("f", text, NOW, &mut log);
    (contents, log.into_values().collect())
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(37), ..ProptestConfig::default() })]

    /// No host name that a client chooses can add a lease or change one.
    #[test]
    fn what_is_written_is_read_again(
        address: u32,
        mac: Option<[u8; 6]>,
        id in proptest::option::of(proptest::collection::vec(any::<u8>(), 2..40)),
        hostname in "[a-z \",;{}#*\\\\\n]{1,12}|[a-z]{1,12}",
        until_secs in prop_oneof![NOW + 1.., Just(OldLease::NEVER)],
    ) {
        let is_plain = hostname.chars().all(char::is_alphabetic);
        let (address, mac, client_id) = (address.into(), mac.map(Mac), id.map(Octets));
        let lease = OldLease { address, mac, client_id, hostname: Some(hostname), renewed_secs: Some(NOW), until_secs };
        for format in [Format::Isc, Format::Kea, Format::Dnsmasq] {
            let (contents, read) = replayed(&(format.header().to_owned() + &format.write(&lease)));
            let has_start = format == Format::Isc || format == Format::Kea && until_secs != OldLease::NEVER;
            let expected = OldLease {
                hostname: lease.hostname.clone().filter(|_| is_plain),
                renewed_secs: has_start.then_some(NOW),
                ..lease.clone()
            };
            prop_assert_eq!((contents.faults, read), (vec![], vec![expected]));
        }
    }

    /// Whatever is put into the first record, the reader finds the last one.
    #[test]
    fn damage_stays_in_its_record(place in 0_usize..200, damage in "[ \"{};,#\\\\\n0-9aé]{1,8}") {
        let first = OldLease { address: [10, 77, 0, 1].into(), ..printer() };
        for format in [Format::Isc, Format::Kea, Format::Dnsmasq] {
            let mut text = format.write(&first);
            text.insert_str(place % text.len(), &damage);
            let (_, read) = replayed(&[format.header(), &text, &format.write(&printer())].concat());
            prop_assert!(read.iter().any(|it| (it.address, it.mac) == (printer().address, printer().mac)), "{text}");
        }
    }
}

#[test]
fn a_lease_has_the_name_that_dhcpd_has_published() {
    for (published, name) in [
        ("Printer.lab.example", "printer"),
        ("ubu.lab.example.", "ubu"),
    ] {
        let file = ISC.replace(
            "on expiry",
            &format!("set ddns-fwd-name = \"{published}\"; on expiry"),
        );
        let contents = read_files(&[("dhcpd.leases", file.as_bytes())], &["dhcpd.leases"]).unwrap();
        assert_eq!(
            contents.leases[&printer().address].hostname.as_deref(),
            Some(name)
        );
    }
}
