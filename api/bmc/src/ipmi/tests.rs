//! No emulator has cipher suite 17. So here is a BMC that has only that one, and `ipmitool` vouches for it.

use std::net::UdpSocket;

use muster_model::{Bmc, BmcCause, PowerState};

use super::packet::{self, Keys, RMCP, SUITES};
use crate::order::BmcControl as _;
use crate::{BmcSession, BmcTarget};

const PASSWORD: &str = "seven-green-herons";
const ID: [u8; 4] = [9, 8, 7, 6];
const RANDOM: [u8; 16] = [0x5a; 16];
const GUID: [u8; 16] = *b"0f1e2d3c4b5a6978";

#[derive(Default)]
struct Suite17Bmc {
    /// It answers each request for a session with suite 3, as pyghmi 1.5 does.
    imposes_suite_3: bool,
    console_id: [u8; 4],
    console_random: Vec<u8>,
    /// The privilege, the length of the name, and the name.
    user: Vec<u8>,
    keys: Option<Keys>,
    sequence: u32,
}

/// The answer to a message: a machine that is on, with a faulty fan and one event.
fn answer_to(message: &[u8]) -> Vec<u8> {
    let data: &[u8] = match (message[1] >> 2, message[5]) {
        (0x06, 0x38) => &[0, 1, 0x80, 0x04, 0x02, 0, 0, 0, 0],
        (0x06, 0x3b) => &[0, 4],
        (0x06, 0x3c) => &[0],
        (0x00, 0x01) => &[0, 1, 0, 0x08],
        // It takes only a duration for the locator LED.
        (0x00, 0x04) if message.len() == 8 => &[0],
        (0x06, 0x01) => &[0, 0, 3, 9, 0x18, 2, 0x9f, 0x91, 0x12, 0, 2, 0x0f],
        (0x0a, 0x43) => &[
            0, 0xff, 0xff, 1, 0, 2, 0x9c, 0x2d, 0, 0, 0x20, 0, 4, 8, 1, 0x6f, 1, 0xff, 0xff,
        ],
        _ => &[0xc1],
    };
    let checked = |part: &[u8]| {
        [
            part,
            &[part.iter().fold(0, |sum: u8, it| sum.wrapping_sub(*it))],
        ]
        .concat()
    };
    [
        checked(&[0x81, message[1] + 4]),
        checked(&[&[0x20, message[4], message[5]], data].concat()),
    ]
    .concat()
}

impl Suite17Bmc {
    fn answer(&mut self, request: &[u8]) -> Option<Vec<u8>> {
        let suite = SUITES[usize::from(self.imposes_suite_3)];
        let password = PASSWORD.as_bytes();
        let (status, rest) = match (request[4], request[5]) {
            (0, _) => {
                let answer = answer_to(&request[14..]);
                return Some([&RMCP[..], &[0; 9], &[answer.len() as u8], &answer].concat());
            }
            (_, 0x10) => {
                let open = packet::payload(request, 0x10)?;
                self.console_id = *open[4..].first_chunk()?;
                let is_17 = [open[12], open[20], open[28]] == [3, 4, 1];
                let mut algorithms = open[8..].to_vec();
                (algorithms[4], algorithms[12]) = suite.algorithms;
                let status = if is_17 || self.imposes_suite_3 {
                    0
                } else {
                    0x11
                };
                (status, [&ID[..], &algorithms].concat())
            }
            (_, 0x12) => {
                let first = packet::payload(request, 0x12)?;
                (self.console_random, self.user) = (
                    first[8..24].to_vec(),
                    [&first[24..25], &first[27..]].concat(),
                );
                let proof = suite.sign(
                    password,
                    &[
                        &self.console_id,
                        &ID,
                        &self.console_random,
                        &RANDOM,
                        &GUID,
                        &self.user,
                    ],
                );
                (0, [&RANDOM[..], &GUID, &proof].concat())
            }
            (_, 0x14) => {
                let third = packet::payload(request, 0x14)?;
                let is_right =
                    third[8..] == suite.sign(password, &[&RANDOM, &self.console_id, &self.user]);
                let key = suite.sign(password, &[&self.console_random, &RANDOM, &self.user]);
                self.keys = is_right.then(|| Keys::new(suite, &key));
                (
                    if is_right { 0 } else { 0x0f },
                    suite.sign(&key, &[&self.console_random, &ID, &GUID])[..suite.code_octets]
                        .to_vec(),
                )
            }
            _ => {
                let keys = self.keys.as_ref()?;
                self.sequence += 1;
                return Some(keys.seal(
                    self.console_id,
                    self.sequence,
                    &answer_to(&keys.open(request)?),
                ));
            }
        };
        let privilege = if request[5] == 0x10 { 4 } else { 0 };
        Some(packet::plain(
            request[5] + 1,
            &[
                &[request[16], status, privilege, 0][..],
                &self.console_id,
                &rest,
            ]
            .concat(),
        ))
    }
}

/// Starts a BMC, and returns its port.
fn start(mut simulated: Suite17Bmc) -> u16 {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let port = socket.local_addr().unwrap().port();
    std::thread::spawn(move || {
        let mut buffer = [0; 1024];
        while let Ok((length, from)) = socket.recv_from(&mut buffer) {
            if let Some(answer) = simulated.answer(&buffer[..length]) {
                socket.send_to(&answer, from).unwrap();
            }
        }
    });
    port
}

#[test]
#[ignore = "needs ipmitool"]
fn ipmitool_agrees_with_the_bmc_of_these_tests() {
    let call = format!(
        "-I lanplus -C 17 -H 127.0.0.1 -p {} -U root -P {PASSWORD} chassis power status",
        start(Suite17Bmc::default())
    );
    let output = std::process::Command::new("ipmitool")
        .args(call.split(' '))
        .output()
        .unwrap();
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        "Chassis Power is on\n",
        "{output:?}"
    );
}

#[tokio::test]
async fn a_bmc_with_only_suite_17_is_read() {
    is_read_with_the_right_password(Suite17Bmc::default()).await;
}

#[tokio::test]
async fn a_bmc_that_answers_with_suite_3_is_read() {
    let simulated = Suite17Bmc {
        imposes_suite_3: true,
        ..Suite17Bmc::default()
    };
    is_read_with_the_right_password(simulated).await;
}

async fn is_read_with_the_right_password(simulated: Suite17Bmc) {
    let bmc = Bmc {
        address: format!("ipmi://127.0.0.1:{}", start(simulated)),
        user: "root".to_owned(),
        ..Bmc::default()
    };
    for (password, expected) in [
        (PASSWORD, Ok(PowerState::On)),
        ("wrong", Err(BmcCause::Login)),
    ] {
        let mut session =
            BmcSession::new(BmcTarget::new(&bmc, password.to_owned(), |_| None).unwrap());
        assert_eq!(
            session
                .status()
                .await
                .map(|it| it.state)
                .map_err(|it| it.cause),
            expected
        );
        session.close().await;
    }
}

#[tokio::test]
async fn health_events_firmware_and_locator_work_by_ipmi() {
    let bmc = Bmc {
        address: format!("ipmi://127.0.0.1:{}", start(Suite17Bmc::default())),
        user: "root".to_owned(),
        ..Bmc::default()
    };
    let mut session = BmcSession::new(BmcTarget::new(&bmc, PASSWORD.to_owned(), |_| None).unwrap());
    session.status().await.unwrap();
    assert_eq!(session.health().await.unwrap().faults, ["Cooling"]);
    let events = session.events().await.unwrap();
    assert_eq!(events[0].message, "Power supply sensor 0x01: failed");
    assert_eq!(events[0].at, None);
    let mut firmware = muster_model::FirmwareInventory::default();
    session.read_firmware(&mut firmware).await.unwrap();
    assert_eq!(firmware.version("bmc"), Some("9.18"));
    assert_eq!(session.set_locator(true).await, Ok(Some(255)));
    assert_eq!(session.set_locator(false).await, Ok(None));
}
