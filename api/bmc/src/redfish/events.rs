//! Finds the hardware event log among the logs of a BMC, and reads its newest entries.

use muster_model::{BmcCause, BmcProblem, Timestamp};
use serde_json::Value;

use super::client::next_page;
use super::hardware::last_segment;
use super::health::level_of;
use super::link::without_secrets;
use super::{Redfish, linked, nonsense};
use crate::hardware::{EVENTS_MAX, LogEntry};
use crate::problem;

/// The ids that many vendors give their hardware logs. Other logs have logins, POST codes or debug output.
const COMMON_LOGS: [&str; 2] = ["SEL", "EventLog"];

/// The most pages of a log. With the usual 50 entries each, that is more than BMCs keep.
const PAGES_MAX: usize = 200;

/// The most characters of a message.
const MESSAGE_MAX: usize = 512;

/// An entry as its collection lists it. Some BMCs list only links.
#[derive(PartialEq)]
struct ListedEntry {
    path: Option<String>,
    entry: Option<LogEntry>,
}

/// Dell lists the newest entry first. Numbers decide where there are any, because clocks of BMCs jump.
fn is_newest_first(listed: &[ListedEntry]) -> bool {
    let [first, .., last] = listed else {
        return false;
    };
    let number = |listed: &ListedEntry| last_segment(listed.path.as_ref()?).parse::<u64>().ok();
    let time = |listed: &ListedEntry| Some(listed.entry.as_ref()?.at?.0);
    let ends = number(first)
        .zip(number(last))
        .or(time(first).zip(time(last)));
    ends.is_some_and(|(first, last)| first > last)
}

/// Old iDRACs send `[{"Member": "…"}]` where a text belongs.
fn text(value: &Value) -> Option<&str> {
    value
        .as_str()
        .or(value[0].as_str())
        .or(value[0]["Member"].as_str())
}

fn time(value: &Value) -> Option<Timestamp> {
    let time: jiff::Timestamp = text(value)?.parse().ok()?;
    u64::try_from(time.as_millisecond()).ok().map(Timestamp)
}

impl Redfish {
    /// The path of the entries of the hardware event log.
    pub(super) async fn event_log(&mut self) -> Result<String, BmcProblem> {
        let log = self.find_event_log().await?;
        log.ok_or_else(|| problem(BmcCause::Answer, "the BMC has no hardware event log"))
    }

    pub async fn events(&mut self) -> Result<Vec<LogEntry>, BmcProblem> {
        let log = self.event_log().await?;
        let mut entries = Vec::new();
        for ListedEntry { path, mut entry } in self.newest_entries(log).await? {
            if entry.is_none() {
                let member = self.client.content(path).await?;
                entry = self.log_entry(&member);
            }
            entries.extend(entry);
        }
        Ok(entries)
    }

    /// The path of the entries of a log with a known id: the system's, the manager's or the chassis'. Only then does
    /// the type of a log count, because AMI's log of the BIOS also has the type `SEL`.
    async fn find_event_log(&mut self) -> Result<Option<String>, BmcProblem> {
        let mut seen = Vec::new();
        let system = self.system.clone();
        if let Some(log) = self.known_log_of(&system, &mut seen).await? {
            return Ok(Some(log));
        }
        let manager = self.manager().await?;
        if let Some(log) = self.known_log_of(&manager, &mut seen).await? {
            return Ok(Some(log));
        }
        let chassis = self.chassis().await?.into_iter().next();
        let chassis = self.client.content(chassis).await?;
        if let Some(log) = self.known_log_of(&chassis, &mut seen).await? {
            return Ok(Some(log));
        }
        for path in seen {
            let service = self.client.content(Some(path)).await?;
            let entries = linked(&service["Entries"]);
            if entries.is_some() && service["LogEntryType"] == "SEL" {
                return Ok(entries);
            }
        }
        Ok(None)
    }

    /// If `owner` has no log with a known id, its logs are added to `seen`.
    async fn known_log_of(
        &mut self,
        owner: &Value,
        seen: &mut Vec<String>,
    ) -> Result<Option<String>, BmcProblem> {
        let mut ids = self.quirks().await?.event_logs;
        ids.extend(COMMON_LOGS.map(str::to_owned));
        let paths = self.client.members(linked(&owner["LogServices"])).await?;
        for id in ids {
            let path = paths
                .iter()
                .find(|path| id.eq_ignore_ascii_case(last_segment(path)))
                .cloned();
            let service = self.client.content(path).await?;
            if let Some(entries) = linked(&service["Entries"]) {
                return Ok(Some(entries));
            }
        }
        seen.extend(paths);
        Ok(None)
    }

    async fn newest_entries(&mut self, mut path: String) -> Result<Vec<ListedEntry>, BmcProblem> {
        let mut listed = Vec::new();
        for _ in 0..PAGES_MAX {
            let page = self.client.get(&path).await?.answer.body;
            let mut more = self.listed_entries(&page);
            // Entries move to the next page when new ones arrive.
            more.retain(|entry| !listed.contains(entry));
            let next = next_page(&page).filter(|next| *next != path && !more.is_empty());
            listed.append(&mut more);
            if !is_newest_first(&listed) {
                listed.drain(..listed.len().saturating_sub(EVENTS_MAX));
            } else if next.is_none() || listed.len() >= EVENTS_MAX {
                listed.truncate(EVENTS_MAX);
                listed.reverse();
                return Ok(listed);
            }
            match next {
                Some(next) => path = next,
                None => return Ok(listed),
            }
        }
        Err(nonsense(format!(
            "its event log has more than {PAGES_MAX} pages"
        )))
    }

    fn listed_entries(&self, page: &Value) -> Vec<ListedEntry> {
        let members = page["Members"].as_array().into_iter().flatten();
        members
            .map(|member| ListedEntry {
                path: linked(member),
                entry: self.log_entry(member),
            })
            .collect()
    }

    fn log_entry(&self, member: &Value) -> Option<LogEntry> {
        let message = ["Message", "MessageId", "Name"]
            .into_iter()
            .find_map(|name| text(&member[name]))?;
        let message = match text(&member["SensorType"]) {
            // Some messages are only the bytes of an IPMI event.
            Some(sensor) if message.starts_with("0x") => format!("{sensor}: {message}"),
            _ => message.to_owned(),
        };
        let message = without_secrets(&message, &super::link::secrets_of(&self.client.target));
        let plain = |character: char| {
            if character.is_ascii_graphic() {
                character
            } else {
                ' '
            }
        };
        Some(LogEntry {
            at: time(&member["Created"]).or_else(|| time(&member["EventTimestamp"])),
            severity: text(&member["Severity"]).and_then(level_of),
            message: message
                .trim()
                .chars()
                .take(MESSAGE_MAX)
                .map(plain)
                .collect(),
        })
    }
}
