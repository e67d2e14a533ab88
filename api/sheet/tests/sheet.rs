//! Sheets in the forms that people and spreadsheets save. Each is read right, or refused with its row.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::collections::BTreeMap;
use std::io::{Cursor, Write as _};

use muster_sheet::{Sheet, SheetEntry, read};

const PLAIN: &str = "name,mac,ip,rack,comment\n\
    m1,52:54:00:00:00:51,10.77.0.51,r1,Gerät\n\
    m2,52:54:00:00:00:5a,10.77.0.52,r1,\n";

fn sheet(file: impl AsRef<[u8]>) -> Sheet {
    read(file.as_ref(), &BTreeMap::new()).unwrap()
}

fn machines(file: impl AsRef<[u8]>) -> Vec<SheetEntry> {
    let all = sheet(file).machines.into_iter();
    all.map(|it| SheetEntry { row: 0, ..it }).collect()
}

fn faults(file: impl AsRef<[u8]>) -> String {
    match read(file.as_ref(), &BTreeMap::new()) {
        Ok(sheet) => format!("none: {sheet:?}"),
        Err(faulty) => Vec::from_iter(faulty.faults.iter().map(ToString::to_string)).join("\n"),
    }
}

/// A worksheet. A cell that begins with `<` is the XML after its position, and any other is a text.
fn worksheet(rows: &[&[&str]], merged: &[&str]) -> String {
    let mut xml = "<worksheet><sheetData>".to_owned();
    for (row, cells) in (1..).zip(rows) {
        xml += &format!("<row r=\"{row}\">");
        for (column, cell) in ('A'..).zip(*cells).filter(|(_, it)| !it.is_empty()) {
            xml += &match cell.strip_prefix('<') {
                Some(rest) => format!("<c r=\"{column}{row}\" {rest}</c>"),
                None => {
                    format!("<c r=\"{column}{row}\" t=\"inlineStr\"><is><t>{cell}</t></is></c>")
                }
            };
        }
        xml += "</row>";
    }
    let merged = Vec::from_iter(merged.iter().map(|it| format!("<mergeCell ref=\"{it}\"/>")));
    xml + "</sheetData><mergeCells>" + &merged.concat() + "</mergeCells></worksheet>"
}

fn workbook(worksheets: &[String]) -> Vec<u8> {
    workbook_with(worksheets, &[], 1)
}

/// A workbook with further parts, which lists each of its worksheets `copies` times.
fn workbook_with(worksheets: &[String], parts: &[(&str, &str)], copies: usize) -> Vec<u8> {
    const TYPES: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options =
        zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    let mut add = |name: &str, text: &str| {
        archive.start_file(name, options).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    };
    for (name, text) in parts.iter().copied() {
        add(name, text);
    }
    let (mut names, mut links) = (String::new(), String::new());
    for (at, xml) in (1..).zip(worksheets) {
        add(&format!("xl/worksheets/sheet{at}.xml"), xml);
        names += &format!("<sheet name=\"s{at}\" sheetId=\"{at}\" r:id=\"r{at}\"/>").repeat(copies);
        links += &format!(
            "<Relationship Id=\"r{at}\" Type=\"{TYPES}/worksheet\" Target=\"worksheets/sheet{at}.xml\"/>"
        );
    }
    let root = format!(
        "<Relationship Id=\"r\" Type=\"{TYPES}/officeDocument\" Target=\"xl/workbook.xml\"/>"
    );
    add(
        "_rels/.rels",
        &format!("<Relationships>{root}</Relationships>"),
    );
    add(
        "xl/_rels/workbook.xml.rels",
        &format!("<Relationships>{links}</Relationships>"),
    );
    add(
        "xl/workbook.xml",
        &format!("<workbook xmlns:r=\"{TYPES}\"><sheets>{names}</sheets></workbook>"),
    );
    archive.finish().unwrap().into_inner()
}

#[test]
fn every_way_to_save_a_sheet_gives_the_same_machines() {
    let expected = machines(PLAIN);
    assert_eq!(expected[1].macs[0].to_string(), "52:54:00:00:00:5a");
    assert_eq!(expected[0].description.as_deref(), Some("Gerät"));
    let (header, _) = PLAIN.split_once('\n').unwrap();
    let quoted = |between| {
        String::from_iter(
            PLAIN
                .lines()
                .map(|it| ["\"", &it.replace(',', between), "\"\n"].concat()),
        )
    };
    let texts = [
        PLAIN.replace(',', ";"),
        PLAIN.replace(',', "\t"),
        PLAIN.replace(',', " | "),
        PLAIN.replace('\n', "\r\n"),
        PLAIN.replace('\n', "\r"),
        PLAIN.replace('\n', ",,\n\n,,,,\n"),
        PLAIN.replace(
            header,
            " Host Name ,MAC-Adresse,IP Address (fixed),RACK,Notes",
        ),
        PLAIN.replace("m2", &format!("{header}\n# later\nm2")),
        PLAIN.replace("52:54:00:00:00:5a", "5254.0000.005A"),
        PLAIN.replace("52:54:00:00:00:51", "=\"525400000051\""),
        PLAIN.replace("52:54:00:00:00:51", "'525400000051"),
        PLAIN.replace("10.77.0.51", "010.077.000.051/24"),
        PLAIN.replace("r1,\n", "r1,n/a"),
        quoted("\",\""),
        quoted("\", \""),
        format!("\u{feff}{PLAIN}"),
        format!("#{PLAIN}"),
        format!("sep=;\n{}", PLAIN.replace(',', ";")),
        format!("Delivery of March; hall 2\nRack,r1\n\n{PLAIN}"),
    ];
    for text in texts {
        assert_eq!(machines(&text), expected, "{text}");
    }
    let marked = format!("\u{feff}{}", PLAIN.replace(',', "\t"));
    let rows = Vec::from_iter(PLAIN.lines().map(|it| Vec::from_iter(it.split(','))));
    let rows = Vec::from_iter(rows.iter().map(Vec::as_slice));
    let files = [
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        workbook(&[worksheet(&[&["Read me"]], &[]), worksheet(&rows, &[])]),
    ];
    for (at, file) in files.iter().enumerate() {
        assert_eq!(machines(file), expected, "file {at}");
    }
}

#[test]
fn a_sheet_in_a_code_page_is_refused_with_its_row() {
    let said = faults(Vec::from_iter(PLAIN.chars().map(|c| c as u8)));
    assert!(said.starts_with("row 2: this is not UTF-8"), "{said}");
    assert!(said.contains("`CSV UTF-8`"), "{said}");
}

#[test]
fn headers_are_known_by_their_usual_names() {
    for (header, cell, meaning) in [
        ("Service Tag", "7XK2Q53", "serial"),
        ("S/N", "7XK2Q53", "serial"),
        ("NIC2 MAC", "525400000052", "mac"),
        ("eth1", "525400000052", "mac"),
        ("eth1", "up", "ignore"),
        ("Port", "Ethernet7", "ignore"),
        ("iDRAC9 IP", "10.77.1.5", "bmc.address"),
        ("BMC/IPMI IP", "10.77.1.5", "bmc.address"),
        ("IP (iLO)", "10.77.1.5", "bmc.address"),
        ("power_address", "https://bmc1", "bmc.address"),
        ("IPMI MAC Address", "525400000052", "bmc.mac"),
        ("power_pass", "x", "bmc.password"),
        ("Password", "x", "ignore"),
        ("CIMC IP", "10.77.1.5", "bmc.address"),
        ("iBMC IP", "10.77.1.5", "bmc.address"),
        ("iBMC", "10.77.1.5", "bmc.address"),
        ("BMC*", "10.77.1.5", "bmc.address"),
        ("BMC IP (*)", "10.77.1.5", "bmc.address"),
        ("IPMI/BMC", "10.77.1.5", "bmc.address"),
        ("BMC IP (iDRAC static)", "10.77.1.5", "bmc.address"),
        ("IP-адрес BMC", "10.77.1.5", "bmc.address"),
        ("BMC (password)", "x", "bmc.password"),
        ("BMC Port", "Gi1/0/7", "ignore"),
        ("System S/N", "7XK2Q53", "serial"),
        ("Serial (Service Tag)", "7XK2Q53", "serial"),
        ("Numéro de série", "7XK2Q53", "serial"),
        ("Gerätename", "m1", "name"),
        ("Hostname (required)", "m1", "name"),
        ("MAC地址", "525400000052", "mac"),
        ("MAC (aa:bb:cc:dd:ee:ff)", "525400000052", "mac"),
        ("NIC1 (PXE)", "525400000052", "mac"),
        ("IP (e.g. 10.0.0.1)", "10.77.0.5", "address"),
        ("Position (U)", "7", "labels.position"),
        ("labels.feed", "a", "labels.feed"),
    ] {
        let read = sheet(format!("mac,{header}\n525400000051,{cell}\n"));
        assert_eq!(read.columns[1].1.to_string(), meaning, "{header}");
    }
}

#[test]
fn a_mac_column_may_say_which_nic_it_is_about() {
    let expected = machines("name,mac\nm1,52:54:00:00:00:51\n");
    for header in [
        "Provisioning MAC",
        "Provisioning MAC Address",
        "provisioning_nic_mac",
        "Provisioning NIC",
        "MAC Provisioning",
        "MAC (provisioning)",
        "Prov. MAC",
        "PXE Boot MAC",
        "bootMACAddress",
        "Deployment MAC",
        "Install MAC",
        "Ethernet MAC",
        "Node MAC",
        "Data MAC",
        "Primary NIC MAC",
        "Onboard LAN1 MAC",
        "Embedded NIC 1 Port 1 MAC Address",
        "OCP 25GbE MAC",
        "ens1f0 MAC",
    ] {
        let text = format!("name,{header}\nm1,52:54:00:00:00:51\n");
        assert_eq!(machines(text), expected, "{header}");
    }
    let twice = "name,NIC1 MAC,Provisioning MAC\nm1,525400000051,525400000051\n";
    assert_eq!(machines(twice), expected);
    assert_eq!(machines("Provisioning MAC\n525400000051\n").len(), 1);
}

#[test]
fn a_provisioning_address_counts_unless_there_is_a_plain_one() {
    let expected = machines("name,ip\nm1,10.77.0.51\n");
    for text in [
        "name,Provisioning IP\nm1,10.77.0.51\n",
        "name,PXE IP Address\nm1,10.77.0.51\n",
        "name,Provisioning IP,IP\nm1,10.78.0.51,10.77.0.51\n",
    ] {
        assert_eq!(machines(text), expected, "{text}");
    }
}

#[test]
fn a_header_that_is_understood_in_part_is_not_read() {
    for (header, cell) in [
        ("Пароль BMC", "hunter2"),
        ("?????? BMC", "hunter2"),
        ("BMC 密码", "hunter2"),
        ("BMC (secret)", "hunter2"),
        ("BMC ***", "hunter2"),
        ("BMC (*)", "hunter2"),
        ("BMC #", "hunter2"),
        ("iLO (default)", "hunter2"),
        ("iDRAC (e.g. calvin)", "hunter2"),
        ("BMC (user/password)", "hunter2"),
        ("Host (root password)", "hunter2"),
        ("Notes (password)", "hunter2"),
        ("IP (gateway)", "10.77.0.1"),
        ("IP (DNS)", "10.77.0.1"),
        ("IP (v4) gateway", "10.77.0.1"),
        ("IP шлюза", "10.77.0.1"),
        ("MAC (switch)", "52:54:00:00:00:52"),
        ("eth0 (switch)", "52:54:00:00:00:52"),
        ("Switch Port MAC", "52:54:00:00:00:52"),
        ("Provisioning Switch MAC", "52:54:00:00:00:52"),
        ("Provisioning Server IP", "10.77.0.1"),
        ("Provisioning Password", "hunter2"),
    ] {
        let read = sheet(format!("mac,{header}\n525400000051,{cell}\n"));
        assert_eq!(read.columns[1].1.to_string(), "ignore", "{header}");
        assert!(!format!("{read:?}").contains(cell), "{read:?}");
    }
    let notes = sheet("mac,IP (gateway)\n525400000051,10.77.0.1\n").notes;
    assert!(
        notes[0].contains("`IP (gateway)` was not read"),
        "{notes:?}"
    );
}

/// The name, the last bytes of the MACs, the address and the BMC of each machine.
fn summary(text: &str) -> Vec<String> {
    let line = |entry: SheetEntry| {
        let macs = Vec::from_iter(entry.macs.iter().map(|it| it.0[5]));
        let address = entry.address.map_or("-".to_owned(), |it| it.to_string());
        let bmc = entry.bmc.place().unwrap_or("-".to_owned());
        format!("{} {macs:x?} {address} {bmc}", entry.name.unwrap())
    };
    machines(text).into_iter().map(line).collect()
}

#[test]
fn the_exports_of_other_tools_are_ordinary_sheets() {
    let cases: [(&str, &[&str]); 10] = [
        // NetBox.
        (
            "Name,IP Address,Position (Device Bay),Position (U),IPv4 Address,IPv6 Address,OOB IP\n\
             a,10.77.0.5/24,,7.0,10.77.0.5/24,,10.77.1.5/24\n\
             b,fd00::6/64,2,,10.77.0.6/24,fd00::6/64,\n",
            &["a [] 10.77.0.5 10.77.1.5", "b [] 10.77.0.6 -"],
        ),
        (
            "Name,Status,IP Address\na,Active,fd00::5/64\n",
            &["a [] - -"],
        ),
        (
            "Name,Device,Enabled,MAC Address\n\
             eno1,a,True,52:54:00:00:00:51\n\
             iDRAC,a,True,52:54:00:00:01:51\n",
            &["a [51] - 52:54:00:00:01:51"],
        ),
        // xCAT.
        (
            "#node,interface,mac,comments,disable\n\
             \"a\",,\"52:54:00:00:00:51!a|52:54:00:00:00:52!*NOIP*\",,\n\
             \"b\",,\"52:54:00:00:00:51\",,\"1\"\n\
             \"c\",,\"gone\",,\"yes\"\n",
            &["a [51, 52] - -"],
        ),
        (
            "#node,bmc,bmcport,username,password,disable\n\"a\",\"a-bmc\",\"2\",\"root\",\"x\",\"0\"\n",
            &["a [] - a-bmc"],
        ),
        // Stacki.
        (
            "NAME,IP,MAC,INTERFACE\na,auto,52:54:00:00:00:51,eth0\n",
            &["a [51] - -"],
        ),
        // EKS Anywhere.
        (
            "hostname,bmc_ip,bmc_port,mac,ip_address,gateway,nameservers\n\
             a,10.77.1.5,6230,52:54:00:00:00:51,10.77.0.5,10.77.0.1,10.77.0.2|10.77.0.3\n\
             b,10.77.1.5,6231,52:54:00:00:00:52,10.77.0.6,10.77.0.1,\n\
             c,10.77.1.7,623,52:54:00:00:00:53,10.77.0.7,10.77.0.1,\n",
            &[
                "a [51] 10.77.0.5 10.77.1.5:6230",
                "b [52] 10.77.0.6 10.77.1.5:6231",
                "c [53] 10.77.0.7 10.77.1.7",
            ],
        ),
        // Metal3.
        (
            "metadata.name,spec.bootMACAddress,spec.bmc.address\n\
             a,52:54:00:00:00:51,idrac-virtualmedia://bmc1/redfish/v1/Systems/System.Embedded.1\n\
             b,52:54:00:00:00:52,ilo5-virtualmedia+https://bmc2\n",
            &[
                "a [51] - redfish://bmc1/redfish/v1/Systems/System.Embedded.1",
                "b [52] - redfish://bmc2",
            ],
        ),
        (
            "name,bmc,bmc port\na,https://[fd00::5]/redfish/v1,8443\n",
            &["a [] - https://[fd00::5]:8443/redfish/v1"],
        ),
        (
            "Server Name,iLO Name,iLO IP Address\na,ILOCZ2012,10.77.1.5\n",
            &["a [] - 10.77.1.5"],
        ),
    ];
    for (text, expected) in cases {
        assert_eq!(summary(text), expected, "{text}");
    }
}

#[test]
fn the_nodes_of_a_chassis_share_a_serial_and_a_placeholder_is_none() {
    let read = sheet(
        "mac,serial\n525400000051,CH7\n525400000052,ch7\n\
         525400000053,01234567890123456789AB\n525400000054,01234567890123456789AB\n",
    );
    let all = read.machines.iter();
    assert_eq!(
        Vec::from_iter(all.map(|it| (it.serial.is_some(), it.shares_serial))),
        [(true, true), (true, true), (false, false), (false, false)]
    );
    let notes = read.notes.join("\n");
    for part in ["2 rows have the serial CH7", "placeholders for serials"] {
        assert!(notes.contains(part), "{notes}");
    }
}

#[test]
fn a_column_that_can_mean_two_things_needs_to_be_told() {
    for header in ["Mgmt IP", "IP (management)"] {
        let text = format!("name,{header}\nm1,10.77.1.5\n");
        assert!(faults(&text).contains("--column"), "{header}");
        let told = BTreeMap::from([(header.to_uppercase(), "bmc.address".to_owned())]);
        let read = read(text.as_bytes(), &told).unwrap();
        assert_eq!(read.machines[0].bmc.place().unwrap(), "10.77.1.5");
    }
}

#[test]
fn what_is_not_read_is_told() {
    let notes = sheet("Title\nserial,Uplink\n7XK2Q53,525400000051\n#old,\n")
        .notes
        .join("\n");
    for part in ["row 2 names", "`Uplink` has MACs", "from row 4 on"] {
        assert!(notes.contains(part), "{part}: {notes}");
    }
}

#[test]
fn numbers_that_a_spreadsheet_has_made_are_refused() {
    let spoiled = [
        "5.254E+11",
        "5,254E+11",
        "5.254e11",
        "1E+10",
        "525400000051.0",
        "525,400,000,051",
        "#REF!",
        "#####",
    ];
    for (column, cell) in ["mac", "serial"]
        .iter()
        .flat_map(|column| spoiled.map(|it| (column, it)))
        .chain([(&"mac", "2590123456")])
    {
        let said = faults(format!("{column};name\n{cell};m1\n"));
        assert!(
            said.starts_with("row 2: ") && said.contains("as text"),
            "{column} {cell}: {said}"
        );
    }
    for serial in ["00123", "1E10", "12.43.56"] {
        assert_eq!(
            machines(format!("serial\n{serial}\n"))[0].serial.as_deref(),
            Some(serial)
        );
    }
    for mac in ["52540000E002", "5254.0000.0050", "52.54.00.00.01.00"] {
        assert_eq!(machines(format!("mac\n{mac}\n"))[0].macs.len(), 1, "{mac}");
    }
    for column in ["mac", "serial", "bmc password"] {
        let said = faults(workbook(&[worksheet(
            &[&["name", column], &[], &["m1", "<><v>525400000051</v>"]],
            &[],
        )]));
        assert!(
            said.starts_with("row 3: ") && said.contains("a number") && !said.contains("5254"),
            "{said}"
        );
    }
}

#[test]
fn what_could_be_misread_is_refused_with_its_row() {
    let (a, b, c) = ("525400000051", "525400000052", "525400000053");
    for (text, expected) in [
        (String::new(), "the file is empty"),
        ("name,mac\n".to_owned(), "no machines"),
        ("network,address,mask\n".to_owned(), "no networks"),
        (
            format!("name,mac\nm1,{a}\n\nm2,{a}\n"),
            "row 4: the MAC 52:54:00:00:00:51 is in row 2 too",
        ),
        (format!("name,mac\nm1,{a}\nM1,{b}\n"), "row 3: the name"),
        (
            format!("mac,bmc mac\n{a},{a}\n"),
            "row 2: the machine and its BMC",
        ),
        (
            format!("name,host,mac\nm1,m2,{a}\n"),
            "row 1: columns `name` and `host`",
        ),
        (
            format!("name,mac\nm1,{a},{b}\n"),
            "row 2: it has more cells",
        ),
        (
            format!("mac,notes\n{a},\"two\nlines\"\n52:54:00:00:00:5O,\n"),
            "row 3: column `mac`",
        ),
        (format!("mac,rack\n{a},\"r1\n{b},r1\n"), "row 2: a quote"),
        (
            format!("mac,rack\n{a},r1\n{b},\"\n{c},\"\n"),
            "row 3: a quote",
        ),
        (
            format!("mac,rack,u\n{a},\"r1,1\n{b},\"r1\",2\n{c},r1,3\n"),
            "row 2: a quote",
        ),
        (
            format!("name,mac\nm1,{a}\n\nname,mac,rack\nm2,{b},r1\n"),
            "row 2: it has a MAC",
        ),
        (
            format!("Server,,iDRAC\nname,mac,ip\nm1,{a},10.77.1.5\n"),
            "row 1: the header has two rows",
        ),
        (
            format!("name,mac,interface\nm1,{a},eth0\n,{b},eth1\n"),
            "row 3: a NIC needs the name",
        ),
        (
            "name,serial,interface\nm1,7XK1,eth0\nm1,7XK2,eth1\n".to_owned(),
            "row 3: row 2 has the same name",
        ),
        (
            format!("mac,serial\n{a},7XK1\n,7xk1\n"),
            "row 3: the serial 7XK1 is in row 2 too",
        ),
        (
            "name,IP Address,IPv4 Address\nm1,10.77.0.5,10.77.0.6\n".to_owned(),
            "both mean address",
        ),
        (
            "name,bmc,bmc_port\nm1,bmc1:6230,6231\n".to_owned(),
            "row 2: its BMC",
        ),
        (
            "name,bmc\nm1,idrac-virtualmedia+http://bmc1\n".to_owned(),
            "plain HTTP",
        ),
        ("mac\nff:ff:ff:ff:ff:ff\n".to_owned(), "no NIC"),
    ] {
        let said = faults(&text);
        assert!(said.contains(expected), "{text}: {said}");
    }
}

#[test]
fn no_fault_and_no_header_has_a_password() {
    for text in [
        "m1,525400000051,ipmi,root,hunter2\nm2,525400000052,,root,hunter2\n",
        "m1,bmc1,root,hunter2\nm2,bmc2,root,hunter2\n",
        "name,mac,bmc password\nm1,hunter2\n",
        "name,ip,bmc password\nm1,hunter2\n",
        "name,bmc\nm1,https://root:hunter2@bmc1\n",
        "name,bmc password\nm1,a,hunter2\n",
        "name,bmc,bmc password\nm1,bmc1,hunter2\n",
    ] {
        let said = faults(text);
        assert!(!said.contains("hunter2"), "{said}");
    }
}

#[test]
fn a_password_in_the_column_of_bmcs_is_refused_unseen() {
    let with = |cells: &str| format!("name,user,bmc,password,rack\nm1,root,{cells}\n");
    for (password, rest) in [
        ("S3cretPw", ",r1"),
        ("hunter2", ",r1"),
        ("hunter2", ""),
        ("hunter.2", ",10.77.1.5,r1"),
        ("hunter2", ",m1-bmc,r1"),
        ("calvin", ",,r1"),
    ] {
        let said = faults(with(&format!("{password}{rest}")));
        assert!(
            said.starts_with("row 2: ") && !said.contains(password),
            "{said}"
        );
    }
    for (host, rest) in [
        ("m1-bmc", ""),
        ("m1-sp", ""),
        ("10.77.1.5", ""),
        ("sp.example.org", ""),
        ("sp01", ",hunter2,"),
        ("alpha", ",hunter2,r1"),
        ("sp01", ",,"),
    ] {
        let read = machines(with(&format!("{host}{rest}")));
        assert_eq!(read[0].bmc.address.as_deref(), Some(host));
    }
    let rows: [&[&str]; 2] = [&["name", "bmc", "password"], &["m1", "sp01"]];
    assert_eq!(machines(workbook(&[worksheet(&rows, &[])])).len(), 1);
}

#[test]
fn a_serial_that_is_not_ascii_is_left_out_with_a_note() {
    for serial in ["7XKÄ53", "序列号"] {
        let read = sheet(format!("mac,serial\n525400000051,{serial}\n"));
        assert_eq!(read.machines[0].serial, None);
        assert!(read.notes[0].contains("not ASCII"), "{:?}", read.notes);
    }
}

#[test]
fn a_column_of_zeros_has_no_ports() {
    let read = sheet("node,bmc,bmcport\nm1,10.77.1.5,0\n");
    assert_eq!(read.columns[2].1.to_string(), "ignore");
}

#[test]
fn a_password_is_taken_as_it_is() {
    for (cell, password) in [
        ("none", Some("none")),
        ("'=1E+5", Some("'=1E+5")),
        ("#REF!", Some("#REF!")),
        ("-", None),
        ("<secure>", None),
    ] {
        let read = machines(format!("bmc,password\nbmc1,{cell}\n"));
        assert_eq!(read[0].bmc.password.as_deref(), password);
    }
}

#[test]
fn labels_keep_the_commas_of_their_values() {
    let read = machines("mac\tlabels\n525400000051\tgpu, a=b, c=Smith, Ann|d=\n");
    assert_eq!(
        format!("{:?}", read[0].labels),
        r#"{"a": "b", "c": "Smith, Ann", "d": "", "gpu": ""}"#
    );
}

#[test]
fn a_merged_cell_counts_for_each_of_its_rows() {
    let rows: [&[&str]; 4] = [
        &["serial", "rack"],
        &["7XK1", "<><v>12</v>"],
        &["7XK2"],
        &["7XK3"],
    ];
    let read = machines(workbook(&[worksheet(&rows, &["B2:B3"])]));
    let racks = Vec::from_iter(
        read.iter()
            .map(|it| it.labels.get("rack").map(String::as_str)),
    );
    assert_eq!(racks, [Some("12"), Some("12"), None]);
}

#[test]
fn a_formula_counts_by_its_result() {
    let with = |cell| workbook(&[worksheet(&[&["serial", "name"], &["7XK1", cell]], &[])]);
    for (cell, name) in [
        ("<t=\"str\"><f>C1</f><v>m1</v>", Some("m1")),
        ("<t=\"str\"><f>C1</f><v></v>", None),
    ] {
        assert_eq!(machines(with(cell))[0].name.as_deref(), name);
    }
    for cell in ["<><f>C1</f><v></v>", "<t=\"e\"><f>C1</f><v>#REF!</v>"] {
        assert!(
            faults(with(cell)).starts_with("row 2: column `name`"),
            "{cell}"
        );
    }
}

#[test]
fn a_damaged_workbook_is_refused() {
    let whole = workbook(&[worksheet(&[&["serial"], &["7XK1"]], &[])]);
    for length in (4..whole.len()).step_by(37) {
        assert!(
            faults(&whole[..length]).contains("save it as xlsx"),
            "{length}"
        );
    }
}

#[test]
fn the_rows_of_one_name_are_the_nics_of_a_stacki_host() {
    let read = machines(
        "NAME,DEFAULT,RACK,IP,MAC,INTERFACE,NETWORK\n\
         n1,,4,10.78.0.5,52:54:00:00:00:52,eth1,data\n\
         n1,True,,10.77.0.5,52:54:00:00:00:51,eth0,private\n\
         n1,,,10.77.1.5,52:54:00:00:01:51,ipmi,ipmi\n\
         n1,,,,,bond0,\n",
    );
    let [host] = read.as_slice() else {
        panic!("{read:?}")
    };
    assert_eq!(
        Vec::from_iter(host.macs.iter().map(|it| it.0[5])),
        [0x51, 0x52]
    );
    assert_eq!(host.address.unwrap().to_string(), "10.77.0.5");
    assert_eq!(host.bmc.place().unwrap(), "10.77.1.5");
}

#[test]
fn only_a_sheet_without_machines_is_one_of_networks() {
    let read = sheet("NETWORK,ADDRESS,MASK,GATEWAY,PXE\nlab,10.77.0.0,255.255.254.0,None,True\n");
    let network = &read.networks[0];
    assert_eq!(
        (
            network.cidr.to_string().as_str(),
            network.gateway,
            network.boots
        ),
        ("10.77.0.0/23", None, true)
    );
    let read = sheet("Host,MAC Address,Network,Address,Mask\nm1,525400000051,lab,10.77.0.5,24\n");
    assert_eq!((read.machines.len(), read.networks.len()), (1, 0));
}

fn one_machine() -> [String; 1] {
    [worksheet(&[&["serial"], &["7XK1"]], &[])]
}

#[test]
fn a_worksheet_beyond_the_last_column_is_refused_and_not_passed_over() {
    let [exact] = one_machine();
    let wrong = exact.replace("<sheetData>", "<dimension ref=\"A1:ZZZ2\"/><sheetData>");
    let said = faults(workbook(&[wrong, exact]));
    assert!(
        said.contains("beyond the last possible row or column; open it"),
        "{said}"
    );
}

#[test]
fn a_workbook_may_announce_only_as_many_texts_as_it_may_have() {
    let with = |attributes: &str| {
        let texts = format!("<sst {attributes}><si><t>a</t></si></sst>");
        workbook_with(&one_machine(), &[("xl/sharedStrings.xml", &texts)], 1)
    };
    assert_eq!(machines(with("uniqueCount=\"2000000\"")).len(), 1);
    for attributes in [
        "uniqueCount=\"2000001\"",
        "uniqueCount=\"99999999999999999\"",
        "a='uniqueCount=1'uniqueCount = '099999999999999999'",
    ] {
        let said = faults(with(attributes));
        assert!(said.contains("more than 2000000 different texts"), "{said}");
    }
}

#[test]
fn what_the_library_keeps_of_a_workbook_is_bounded() {
    let with = |styles: &str| {
        let styles = format!("<styleSheet>{styles}</styleSheet>");
        workbook_with(&one_machine(), &[("xl/styles.xml", &styles)], 1)
    };
    let styles = |count: usize| {
        let styles = "<xf numFmtId=\"200\"/>".repeat(count);
        format!("<cellXfs>{styles}</cellXfs>")
    };
    let code = "0".repeat(1 << 20);
    let long = format!("<numFmts><numFmt numFmtId=\"200\" formatCode=\"{code}\"/></numFmts>");
    assert_eq!(machines(with(&styles(65_490))).len(), 1);
    for (hostile, expected) in [
        (styles(200_001), "more than 200000 styles"),
        (long + &styles(10_000), "bytes of formats and paths"),
        ("<a>".repeat(10_001), "save it as xlsx"),
    ] {
        let said = faults(with(&hostile));
        assert!(said.contains(expected), "{expected}: {said}");
    }
}

#[test]
fn a_comment_cannot_hide_parts_from_the_limits() {
    let [exact] = one_machine();
    let with = |comment: &str| workbook(&[format!("<!--{comment}-->{exact}")]);
    assert_eq!(machines(with(" by hand ")).len(), 1);
    assert!(faults(with(" -x-> <xf/> ")).contains("save it as xlsx"));
}

#[test]
fn one_part_is_not_read_for_many_worksheets() {
    let listed = |copies| workbook_with(&one_machine(), &[], copies);
    assert_eq!(machines(listed(2)).len(), 1);
    assert!(faults(listed(1000)).contains("save it as xlsx"));
    assert!(faults(listed(1001)).contains("more than 1000 worksheets"));
}

#[test]
fn a_shared_text_counts_for_each_cell_that_has_it() {
    for letter in ["a", " "] {
        let text = letter.repeat(1 << 20);
        let texts = format!("<sst><si><t xml:space=\"preserve\">{text}</t></si></sst>");
        let row: &[&str] = &["<t=\"s\"><v>0</v>"];
        let worksheets = [worksheet(&[row; 33], &[])];
        let file = workbook_with(&worksheets, &[("xl/sharedStrings.xml", &texts)], 1);
        let said = faults(file);
        assert!(
            said.contains("at most 32 MiB of text"),
            "`{letter}`: {said}"
        );
    }
}

#[test]
fn far_cells_count_with_the_empty_ones_before_them() {
    let cell = |place: &str| format!("<c r=\"{place}\"><v>1</v></c>");
    let with = |cells: &str| {
        let [worksheet] = one_machine();
        workbook(&[worksheet.replace("</sheetData>", &format!("{cells}</sheetData>"))])
    };
    assert_eq!(machines(with(&cell("XFD1048576"))).len(), 1);
    let far = String::from_iter((3..8000).map(|row| cell(&format!("SR{row}"))));
    assert!(faults(with(&far)).contains("4000000 cells"));
}

#[test]
fn cells_and_headers_do_not_multiply() {
    let profiles = |count: usize| format!("name,profiles\nm1,{}\n", "a ".repeat(count));
    assert_eq!(machines(profiles(512)).len(), 1);
    assert!(faults(profiles(513)).contains("at most 512 MACs, profiles and labels"));
    assert!(faults(profiles(8193)).contains("more than 16384 bytes"));
    let said = faults(format!("name,mac ({}\nm1,x\n", "1".repeat(100_000)));
    assert!(said.contains("is not a MAC") && said.len() < 1000, "{said}");
}

#[test]
fn a_guessed_column_that_does_not_fit_is_left_out_with_a_note() {
    let expected = machines("name,mac\nm1,52:54:00:00:00:51\nm2,52:54:00:00:00:52\n");
    for (headers, first, second) in [
        (
            "Management Network MAC",
            "52:54:00:00:01:51",
            "52:54:00:00:01:52",
        ),
        ("Data MAC", "52:54:00:00:01:51", "pending"),
        ("PXE IP", "10.77.0.51", "10.77.0.51"),
        (
            "PXE IP,PXE IP",
            "10.77.0.51,10.77.1.51",
            "10.77.0.52,10.77.1.52",
        ),
    ] {
        let text = format!(
            "name,mac,{headers}\nm1,52:54:00:00:00:51,{first}\nm2,52:54:00:00:00:52,{second}\n"
        );
        assert_eq!(machines(&text), expected, "{headers}");
        let (notes, header) = (
            sheet(&text).notes.concat(),
            headers.split(',').next().unwrap(),
        );
        assert!(
            notes.contains(&format!("column `{header}` was ")),
            "{notes}"
        );
    }
    let told = BTreeMap::from([("Data MAC".to_owned(), "mac".to_owned())]);
    assert!(read(b"name,mac,Data MAC\nm1,52:54:00:00:00:51,pending\n", &told).is_err());
}

#[test]
fn a_mac_that_is_cut_off_is_refused() {
    for (column, cell) in [
        ("mac", "52:54:00:bb:00:0"),
        ("mac", "52-54-00-BB-00-A"),
        ("mac", "52 54 00 bb 00 0"),
        ("mac", "52:54:00:bb:00:01 52:54:00:bb:00:0"),
        ("mac", "52:54:00:bb:00:0!m1"),
        ("bmc mac", "52:54:00:bb:00:0"),
        ("bmc", "52:54:00:bb:00:0"),
    ] {
        let said = faults(format!("name,{column}\nm1,{cell}\n"));
        assert!(
            said.starts_with("row 2: ") && said.contains("is cut off"),
            "{cell}: {said}"
        );
    }
}

#[test]
fn a_mac_without_leading_zeros_is_read_with_a_note() {
    for (cell, mac) in [
        ("52:54:0:bb:0:0", "52:54:00:bb:00:00"),
        ("01-52-54-0-bb-0-1", "52:54:00:bb:00:01"),
        ("3c:ec:ef:12:34:5", "3c:ec:ef:12:34:05"),
    ] {
        let text = format!("name,mac\nm1,52-54-00-00-01-0A\nm2,{cell}\n");
        let notes = sheet(text).notes.join("\n");
        let note = format!("row 3: a MAC has a byte of one digit, and was read as {mac}");
        assert!(notes.contains(&note), "{notes}");
        assert!(!notes.contains("more such rows"), "{notes}");
    }
}

#[test]
fn a_column_that_is_not_understood_hides_no_fault_of_another() {
    let said = faults("name,mac,Management IP\nm1,52:54:00:00:00:5O,10.77.0.5\n");
    for part in ["row 1: column `Management IP`", "row 2: column `mac`"] {
        assert!(said.contains(part), "{part}: {said}");
    }
}

#[test]
fn a_faulty_sheet_gives_the_machines_that_are_whole() {
    let text =
        "name,interface,mac\nm1,eth0,\nm1,eth1,52:54:00:00:00:5O\nm2,eth0,52:54:00:00:00:52\n";
    let others = read(text.as_bytes(), &BTreeMap::new()).unwrap_err().others;
    assert_eq!(Vec::from_iter(others.iter().map(|it| it.row)), [4]);
}
