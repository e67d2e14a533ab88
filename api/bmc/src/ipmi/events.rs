//! Reads the system event log (§31), and puts the common events into words (§42).

use std::collections::BTreeSet;

use muster_model::HealthLevel::{self, Critical, Warning};
use muster_model::{BmcCause, BmcProblem, Timestamp};

use super::session::Command;
use super::{Ipmi, refused};
use crate::hardware::{EVENTS_MAX, LogEntry};
use crate::problem;

const GET_SEL_ENTRY: Command = (0x0a, 0x43);
const NOT_PRESENT: u8 = 0xcb;

/// The id that follows the last record.
const END: [u8; 2] = [0xff; 2];

/// The type of a record that is not a vendor's own.
const SYSTEM_EVENT: u8 = 0x02;

/// Types of events.
const THRESHOLD: u8 = 0x01;
const REDUNDANCY: u8 = 0x0b;
const SENSOR_SPECIFIC: u8 = 0x6f;

/// Lower times count from the start of the BMC, and the highest one means that there is none (§37.1).
const REAL_TIMES: std::ops::Range<u32> = 0x2000_0001..u32::MAX;

fn sensor_name(sensor_type: u8) -> String {
    let name = match sensor_type {
        0x01 => "Temperature",
        0x02 => "Voltage",
        0x03 => "Current",
        0x04 => "Fan",
        0x05 => "Intrusion",
        0x07 => "Processor",
        0x08 => "Power supply",
        0x09 => "Power unit",
        0x0c => "Memory",
        0x0d => "Drive",
        0x10 => "Event log",
        0x13 => "Critical interrupt",
        other => return format!("Type 0x{other:02x}"),
    };
    name.to_owned()
}

fn meaning(event_type: u8, sensor_type: u8, offset: u8) -> Option<(HealthLevel, &'static str)> {
    Some(match (event_type, sensor_type, offset) {
        (THRESHOLD, _, 0) => (Warning, "low"),
        (THRESHOLD, _, 2 | 4) => (Critical, "critically low"),
        (THRESHOLD, _, 7) => (Warning, "high"),
        (THRESHOLD, _, 9 | 11) => (Critical, "critically high"),
        (REDUNDANCY, _, 0) => (HealthLevel::Ok, "redundant"),
        (REDUNDANCY, _, 1) => (Warning, "redundancy lost"),
        (SENSOR_SPECIFIC, 0x05, 0) => (Warning, "chassis opened"),
        (SENSOR_SPECIFIC, 0x07, 0) => (Critical, "internal error"),
        (SENSOR_SPECIFIC, 0x07, 1) => (Critical, "thermal trip"),
        (SENSOR_SPECIFIC, 0x07, 5) => (Critical, "configuration error"),
        (SENSOR_SPECIFIC, 0x07, 7) => (HealthLevel::Ok, "present"),
        (SENSOR_SPECIFIC, 0x07, 10) => (Warning, "throttled"),
        (SENSOR_SPECIFIC, 0x07, 11) => (Critical, "uncorrectable machine check"),
        (SENSOR_SPECIFIC, 0x07, 12) => (Warning, "correctable machine check"),
        (SENSOR_SPECIFIC, 0x08, 0) => (HealthLevel::Ok, "present"),
        (SENSOR_SPECIFIC, 0x08, 1) => (Critical, "failed"),
        (SENSOR_SPECIFIC, 0x08, 2) => (Warning, "failure predicted"),
        (SENSOR_SPECIFIC, 0x08, 3) => (Critical, "input lost"),
        (SENSOR_SPECIFIC, 0x0c, 0) => (Warning, "correctable ECC error"),
        (SENSOR_SPECIFIC, 0x0c, 1) => (Critical, "uncorrectable ECC error"),
        (SENSOR_SPECIFIC, 0x0c, 4) => (Critical, "disabled"),
        (SENSOR_SPECIFIC, 0x0c, 5) => (Warning, "too many correctable errors"),
        (SENSOR_SPECIFIC, 0x0c, 10) => (Critical, "too hot"),
        (SENSOR_SPECIFIC, 0x0d, 0) => (HealthLevel::Ok, "present"),
        (SENSOR_SPECIFIC, 0x0d, 1) => (Critical, "failed"),
        (SENSOR_SPECIFIC, 0x0d, 2) => (Warning, "failure predicted"),
        (SENSOR_SPECIFIC, 0x10, 2) => (HealthLevel::Ok, "cleared"),
        (SENSOR_SPECIFIC, 0x10, 4) => (Warning, "full"),
        (SENSOR_SPECIFIC, 0x13, 4) => (Critical, "PCI parity error"),
        (SENSOR_SPECIFIC, 0x13, 5) => (Critical, "PCI system error"),
        (SENSOR_SPECIFIC, 0x13, 7) => (Warning, "correctable bus error"),
        (SENSOR_SPECIFIC, 0x13, 8) => (Critical, "uncorrectable bus error"),
        (SENSOR_SPECIFIC, 0x13, 10) => (Critical, "fatal bus error"),
        _ => return None,
    })
}

/// §32.1.
fn decode(record: [u8; 16]) -> LogEntry {
    if record[2] != SYSTEM_EVENT {
        return LogEntry {
            at: None,
            severity: None,
            message: format!("Vendor record {record:02x?}"),
        };
    }
    let secs = u32::from_le_bytes([record[3], record[4], record[5], record[6]]);
    let [.., sensor_type, sensor, event, data, _, _] = record;
    let (event_type, offset) = (event & 0x7f, data & 0x0f);
    let (mut severity, mut what) = match meaning(event_type, sensor_type, offset) {
        Some((level, words)) => (Some(level), words.to_owned()),
        None => (
            None,
            format!("event type 0x{event_type:02x}, offset {offset}"),
        ),
    };
    if event & 0x80 != 0 {
        // The end of a fault is good news. The end of a normal state may not be.
        severity = (severity > Some(HealthLevel::Ok)).then_some(HealthLevel::Ok);
        what.push_str(" (deasserted)");
    }
    LogEntry {
        at: REAL_TIMES
            .contains(&secs)
            .then(|| Timestamp(u64::from(secs) * 1000)),
        severity,
        message: format!("{} sensor 0x{sensor:02x}: {what}", sensor_name(sensor_type)),
    }
}

impl Ipmi {
    /// Each record names only the next one, so the whole log is read. Whole records need no reservation.
    pub async fn events(&mut self) -> Result<Vec<LogEntry>, BmcProblem> {
        let session = self.session().await?;
        let mut records = Vec::new();
        let mut asked = BTreeSet::new();
        let mut id = [0_u8; 2];
        while id != END && asked.insert(id) {
            let (code, data) = session
                .ask(GET_SEL_ENTRY, &[0, 0, id[0], id[1], 0, 0xff])
                .await?;
            match (code, data.first_chunk::<18>().copied()) {
                (0, Some([low, high, record @ ..])) => {
                    id = [low, high];
                    records.push(record);
                }
                (NOT_PRESENT, _) => break,
                _ => {
                    return Err(problem(
                        BmcCause::Answer,
                        format!("{} for its event log", refused(code)),
                    ));
                }
            }
        }
        let older = records.len().saturating_sub(EVENTS_MAX);
        Ok(records.into_iter().skip(older).map(decode).collect())
    }
}
