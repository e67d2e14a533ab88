//! The options of a subnet.

use super::*;

/// A site whose subnet `lab` has these options.
fn with_options(options: &str, objects: &str) -> World {
    site(&format!(
        "- {{kind: subnet6, name: lab, cidr: '2001:db8:77::/64', domain_name: lab.example, options: {options}}}\n{objects}"
    ))
}

fn requesting(world: &World, codes: &[u16]) -> Query {
    let codes: Vec<u8> = codes.iter().flat_map(|code| code.to_be_bytes()).collect();
    Query::new(world, MessageType::Request).with(code::OPTION_REQUEST, codes)
}

/// The options of the whole reply, and why some were left out. `rendered` stands for the results of the templates.
fn reply(
    world: &World,
    query: &Query,
    rendered: &[Result<&str, &str>],
) -> (Dhcp6Options, Vec<String>) {
    let answer = query.ask(world).unwrap();
    assert_eq!(answer.subnet_options.templates().count(), rendered.len());
    let rendered = rendered
        .iter()
        .map(|text| text.map(str::to_owned).map_err(str::to_owned));
    let mut options = answer.reply.message.options;
    let problems = answer
        .subnet_options
        .add_to(&mut options, rendered.collect());
    (options, problems)
}

#[test]
fn a_client_gets_the_options_that_it_requests_in_their_formats() {
    let [server, group] = ["2001:db8:77::1", "ff05::101"].map(|text| ip6(text).octets());
    let time_servers = [
        &b"\0\x01\0\x10"[..],
        &server,
        b"\0\x02\0\x10",
        &group,
        b"\0\x03\0\x07\x03ntp\x01a\0",
    ];
    let rows: [(&str, u16, &[u8]); 11] = [
        (
            "ntp-server: '2001:db8:77::1, ff05::101, ntp.a'",
            56,
            &time_servers.concat(),
        ),
        ("dhcp6.sntp-servers: '2001:db8:77::1'", 31, &server),
        (
            "'59': 'http://[2001:db8:77::9]/ztp'",
            59,
            b"http://[2001:db8:77::9]/ztp",
        ),
        ("bootfile_param: 'a=1, b'", 60, b"\0\x03a=1\0\x01b"),
        ("new-tzdb-timezone: Europe/Oslo", 42, b"Europe/Oslo"),
        ("vendor-opts: '0x00000009'", 17, &[0, 0, 0, 9]),
        ("'64': aftr.example", 64, b"\x04aftr\x07example\0"),
        ("'82': '3600'", 82, &[0, 0, 0x0e, 0x10]),
        ("inf-max-rt: '60'", 83, &[0, 0, 0, 60]),
        ("'239': text", 239, b"text"),
        ("'239': '01:0a'", 239, &[1, 10]),
    ];
    for (option, code, expected) in rows {
        let world = with_options(&format!("{{{option}}}"), "");
        let sent = |codes: &[u16]| reply(&world, &requesting(&world, codes), &[]).0;
        assert_eq!(sent(&[23, code]).get(code), Some(expected), "{option}");
        assert_eq!(sent(&[23]).get(code), None, "{option}");
    }
}

#[test]
fn the_search_list_replaces_or_withholds_the_domain() {
    for (value, expected) in [("a.b, c", &[&b"\x01a\x01b\0\x01c\0"[..]][..]), ("", &[])] {
        let world = with_options(&format!("{{domain-search: '{value}'}}"), "");
        let (options, _) = reply(&world, &requesting(&world, &[]), &[]);
        assert_eq!(options.all(code::DOMAIN_LIST).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn the_url_for_switches_does_not_reach_firmware() {
    let world = with_options(
        "{bootfile-url: 'http://ztp.example/', bootfile-param: a}",
        "",
    );
    let (options, _) = reply(&world, &requesting(&world, &[59, 60]).by_pxe(), &[]);
    let urls: Vec<&[u8]> = options.all(code::BOOT_URL).collect();
    assert!(
        matches!(urls[..], [url] if url.starts_with(b"tftp://[2001:db8:77::11]/")),
        "{urls:?}"
    );
    assert_eq!(options.get(code::BOOT_ARGUMENTS), None);
}

#[test]
fn the_host_name_gets_the_domain_and_says_who_enters_it_into_dns() {
    let zone = "- {kind: zone, name: lab.example}";
    for (objects, own_flags, flags) in [
        (zone, None, 1),
        (zone, Some(1), 1),
        (zone, Some(0), 3),
        ("", Some(0), 4),
        ("", Some(1), 6),
    ] {
        let world = with_options("{fqdn: '{{ machine.name }}'}", objects);
        let query = match own_flags {
            Some(own) => requesting(&world, &[]).with(code::CLIENT_FQDN, [own]),
            None => requesting(&world, &[code::CLIENT_FQDN]),
        };
        let expected = [&[flags][..], b"\x04web1\x03lab\x07example\0"].concat();
        let (options, _) = reply(&world, &query, &[Ok("web1")]);
        assert_eq!(
            options.get(code::CLIENT_FQDN),
            Some(&expected[..]),
            "{objects} {own_flags:?}"
        );
    }
}

#[test]
fn a_template_that_fails_costs_only_its_option() {
    let world = with_options("{bootfile-url: '{{ params.url }}', ntp-server: ntp.a}", "");
    let long = "a".repeat(2000);
    for rendered in [Err("no such param"), Ok(long.as_str())] {
        let (options, problems) = reply(&world, &requesting(&world, &[56, 59]), &[rendered]);
        assert!(options.get(code::IA_NA).is_some() && options.get(56).is_some());
        assert_eq!((options.get(code::BOOT_URL), problems.len()), (None, 1));
    }
}
