//! The servers and files from which a client boots.

use super::*;

/// Boot data by architecture and class; none for who does not ask.
#[test]
fn boot_data() {
    let mut world = World::new();
    let plain = read(
        &mut world,
        &TestPacket::discover(MAC).option(55, &[1, 3, 66, 67]),
    );
    assert_eq!(
        (plain.address(20), plain.file()),
        (ip("0.0.0.0"), String::new())
    );
    assert_eq!((plain.get(66), plain.get(67)), (None, None));

    let files = [
        (0, "undionly.kpxe"),
        (6, "snponly-i386.efi"),
        (7, "snponly.efi"),
        (9, "snponly.efi"),
        (11, "ipxe-arm64.efi"),
    ];
    for (architecture, file) in files {
        let offer = read(&mut world, &TestPacket::discover(MAC).pxe(architecture));
        assert_eq!(offer.file(), file);
        assert_eq!(offer.get(67), Some(file.as_bytes()));
        assert_eq!(offer.get(66), Some(&b"10.77.0.1"[..]));
        assert_eq!(offer.address(20), NODE, "siaddr");
        assert_eq!(offer.get(60), Some(&b"PXEClient"[..]));
        assert_eq!(offer.get(43), Some(&[6, 1, 8, 255][..]));
        assert_eq!(offer.get(97), Some(&[0; 17][..]));
    }
    let unknown = read(&mut world, &TestPacket::discover(MAC).pxe(0x4242));
    assert_eq!((unknown.file(), unknown.get(43)), (String::new(), None));
    assert_ne!(
        unknown.address(16),
        ip("0.0.0.0"),
        "it gets an address all the same"
    );

    let script = "http://10.77.0.1:8091/boot.ipxe?mac=52:54:00:00:00:50";
    let offer = read(&mut world, &TestPacket::discover(MAC).ipxe());
    assert_eq!(offer.file(), script);
    assert_eq!(offer.get(67), Some(script.as_bytes()));
    assert_eq!(
        offer.get(175),
        Some(&[176, 1, 1][..]),
        "no wait for a proxyDHCP server"
    );
    assert_eq!((offer.get(60), offer.get(43)), (None, None));
    let classed = TestPacket::discover(MAC).pxe(7).option(77, b"\x04iPXE");
    assert_eq!(read(&mut world, &classed).file(), script, "RFC 3004");

    let http = TestPacket::discover(MAC)
        .option(60, b"HTTPClient:Arch:00016:UNDI:003000")
        .option(93, &[0, 16]);
    let offer = read(&mut world, &http);
    let url = "http://10.77.0.1:8091/snponly.efi";
    assert_eq!(offer.get(67), Some(url.as_bytes()));
    assert_eq!(offer.get(60), Some(&b"HTTPClient"[..]), "UEFI 2.10 §24.7");
    let by_class = http.without(93);
    assert_eq!(read(&mut world, &by_class).file(), url);
}

/// Old ROMs read them on to the next 0 octet, whatever their length says.
#[test]
fn names_of_servers_and_files_are_followed_by_a_0() {
    let mut world = World::new();
    let offer = read(&mut world, &TestPacket::discover(MAC).pxe(7));
    for (code, name) in [(66, "10.77.0.1"), (67, "snponly.efi")] {
        let length = u8::try_from(name.len()).unwrap();
        let option = [&[code, length], name.as_bytes(), &[0]].concat();
        let mut places = offer.bytes.windows(option.len());
        assert!(places.any(|place| place == option), "{:?}", offer.bytes);
    }
}

/// 66, 67 and next_server override our choice, for boot clients alone.
#[test]
fn boot_overrides() {
    let mut world = World::with(|subnet| {
        subnet.next_server = Some(ip("10.77.0.8"));
        subnet
            .options
            .insert("66".to_owned(), "tftp.example".to_owned());
        subnet
            .options
            .insert("bootfile-name".to_owned(), "grub-{{ node }}".to_owned());
    });
    let offer = read(&mut world, &TestPacket::discover(MAC).pxe(7));
    assert_eq!(offer.address(20), ip("10.77.0.8"));
    assert_eq!(offer.get(66), Some(&b"tftp.example"[..]));
    assert_eq!(offer.file(), "grub-10.77.0.1");
    let plain = read(
        &mut world,
        &TestPacket::discover(OTHER).option(55, &[66, 67]),
    );
    assert_eq!(
        (plain.file(), plain.get(66), plain.get(67)),
        (String::new(), None, None)
    );
    assert_eq!(plain.address(20), Ipv4Addr::UNSPECIFIED);
}
