//! `dhcpd.leases`, as dhcpd.leases(5) describes it: a block for each change of a lease.

pub mod tokens;

use std::fmt::Write as _;
use std::net::Ipv4Addr;

use jiff::civil::DateTime;
use jiff::tz::Offset;
use muster_model::Octets;
use muster_model::command::OldLease;
use muster_model::state::first_label;

use super::{
    DECLINED, IPV6, LeaseFileRecord, Records, address, mac, octets, plain_hostname, quoted,
    seconds, with_colons,
};
use tokens::Token::{Text, Word};
use tokens::{Token, Tokens, unescaped};

const HOSTS: &str = "`host` blocks are reservations, not leases, and are not imported; `muster import isc` takes them";

/// How dhcpd writes a time, after the day of the week. It is in UTC.
const TIME: &str = "%Y/%m/%d %H:%M:%S";

pub fn is_record(line: &str) -> bool {
    let mut words = line.split_whitespace();
    match (words.next(), words.next()) {
        (Some("lease"), Some(next)) => next
            .split('{')
            .next()
            .is_some_and(|it| it.parse::<Ipv4Addr>().is_ok()),
        // Only a host in a lease file has `dynamic`.
        (Some("authoring-byte-order" | "server-duid" | "ia-na" | "ia-pd" | "dynamic;"), _) => true,
        _ => false,
    }
}

/// Tokens up to `;` or to a brace.
#[derive(Default)]
struct Statement<'a> {
    line: usize,
    tokens: Vec<Token<'a>>,
}

/// An outermost block, without the blocks inside it.
struct Block<'a> {
    line: usize,
    head: Vec<Token<'a>>,
    statements: Vec<Statement<'a>>,
}

/// What is wrong with a record, and in which of its lines.
struct LeaseRecordFault {
    line: usize,
    problem: String,
}

/// Unlike the reader of dhcpd.conf, this keeps one block at a time and goes on after a fault: a lease file is large, and
/// a crash can cut it off.
#[derive(Default)]
struct IscLeaseReader<'a> {
    records: Records,
    /// The one that has not ended yet.
    statement: Statement<'a>,
    block: Option<Block<'a>>,
    depth: usize,
}

pub(super) fn read(text: &str) -> Records {
    let mut reader = IscLeaseReader::default();
    for (line, token) in Tokens::of(text) {
        if reader.statement.tokens.is_empty() {
            reader.statement.line = line;
        }
        match token {
            Token::Open => reader.open_block(line),
            Token::Close => reader.close_block(),
            Token::End => reader.end_statement(),
            Word(_) | Text(_) => reader.statement.tokens.push(token),
        }
    }
    reader.drop_unclosed();
    reader.records
}

impl IscLeaseReader<'_> {
    fn open_block(&mut self, line: usize) {
        let head = std::mem::take(&mut self.statement).tokens;
        // Leases are never inside a block. So one that is damaged does not hide those after it.
        if self.depth == 0 || matches!(head[..], [.., Word("lease"), _]) {
            self.drop_unclosed();
            self.depth = 0;
            self.block = Some(Block {
                line,
                head,
                statements: Vec::new(),
            });
        }
        self.depth += 1;
    }

    fn close_block(&mut self) {
        let unfinished = std::mem::take(&mut self.statement);
        self.depth = self.depth.saturating_sub(1);
        if self.depth == 0
            && let Some(mut block) = self.block.take()
        {
            block.statements.push(unfinished);
            block.add_to(&mut self.records);
        }
    }

    fn end_statement(&mut self) {
        let statement = std::mem::take(&mut self.statement);
        match &mut self.block {
            Some(block) if self.depth == 1 => block.statements.push(statement),
            None if !may_stand_alone(&statement.tokens) => {
                let problem = "this statement is in no lease".to_owned();
                self.records.push((statement.line, Err(problem)));
            }
            _ => {}
        }
    }

    fn drop_unclosed(&mut self) {
        if let Some(block) = self.block.take() {
            let problem = "this block has no `}`; the file may be cut off".to_owned();
            self.records.push((block.line, Err(problem)));
        }
    }
}

fn may_stand_alone(tokens: &[Token<'_>]) -> bool {
    matches!(
        *tokens,
        [] | [Word("authoring-byte-order" | "server-duid"), _]
    )
}

impl Block<'_> {
    fn add_to(&self, records: &mut Records) {
        let record = match self.head[..] {
            [.., Word("lease"), Word(given)] => return self.add_lease(given, records),
            [Word("host"), ..] => Ok(LeaseFileRecord::Remark(HOSTS)),
            [Word("ia-na" | "ia-ta" | "ia-pd"), ..] => Ok(LeaseFileRecord::Remark(IPV6)),
            [
                Word("failover" | "class" | "subclass" | "group" | "subgroup"),
                ..,
            ] => return,
            _ => Err("this block is not one of a lease file".to_owned()),
        };
        records.push((self.line, record));
    }

    fn add_lease(&self, given: &str, records: &mut Records) {
        let lease = match self.lease(given) {
            Ok(lease) => lease,
            Err(LeaseRecordFault { line, problem }) => return records.push((line, Err(problem))),
        };
        let state = self.state();
        if state == "abandoned" {
            records.push((self.line, Ok(LeaseFileRecord::Remark(DECLINED))));
        }
        let record = match state {
            "active" | "bootp" | "reserved" => LeaseFileRecord::Lease(lease),
            _ => LeaseFileRecord::Ended(lease.address),
        };
        records.push((self.line, Ok(record)));
    }

    fn state(&self) -> &str {
        for statement in self.statements.iter().rev() {
            if let [Word("binding"), Word("state"), Word(state)] | [Word(state @ "abandoned")] =
                statement.tokens[..]
            {
                return state;
            }
        }
        // Version 2 wrote no state.
        "active"
    }

    fn lease(&self, given: &str) -> Result<OldLease, LeaseRecordFault> {
        let line = self.line;
        let mut lease = OldLease {
            address: address(given).map_err(|problem| LeaseRecordFault { line, problem })?,
            mac: None,
            client_id: None,
            hostname: None,
            renewed_secs: None,
            until_secs: 0,
        };
        for statement in &self.statements {
            let line = statement.line;
            set_field(&mut lease, &statement.tokens)
                .map_err(|problem| LeaseRecordFault { line, problem })?;
        }
        let sent = lease.hostname.as_deref().map(first_label);
        let published = self.published_label();
        if published
            .as_ref()
            .is_some_and(|own| sent.is_none_or(|sent| !sent.eq_ignore_ascii_case(own)))
        {
            lease.hostname = published;
        }
        Ok(lease)
    }

    /// The first label of the name that dhcpd has published. It can come from option 81, or from an expression.
    fn published_label(&self) -> Option<String> {
        self.statements
            .iter()
            .find_map(|statement| match statement.tokens[..] {
                [Word("set"), Word("ddns-fwd-name"), Word("="), Text(name)] => {
                    Some(first_label(&String::from_utf8(unescaped(name)).ok()?).to_owned())
                }
                _ => None,
            })
    }
}

/// Takes what one statement says about a lease. Most say nothing that Muster keeps.
fn set_field(lease: &mut OldLease, tokens: &[Token<'_>]) -> Result<(), String> {
    match *tokens {
        [Word("starts" | "cltt"), ref words @ ..] => {
            lease.renewed_secs = lease.renewed_secs.max(Some(time(words)?));
        }
        [Word("ends"), ref words @ ..] => lease.until_secs = time(words)?,
        [Word("hardware"), _, Word(text)] => lease.mac = mac(text)?,
        [Word("uid"), Word(text)] => lease.client_id = Some(Octets(octets(text)?)),
        [Word("uid"), Text(text)] => lease.client_id = Some(Octets(unescaped(text))),
        [Word("client-hostname"), Text(text)] => {
            lease.hostname = String::from_utf8(unescaped(text)).ok();
        }
        [Word("binding"), Word("state"), Word(_)] | [Word("hardware"), _] => {}
        [Word(name @ ("binding" | "hardware" | "uid")), ..] => {
            return Err(format!(
                "this `{name}` cannot be read; a `;` may be missing"
            ));
        }
        _ => {}
    }
    Ok(())
}

fn time(words: &[Token<'_>]) -> Result<u32, String> {
    let text = match words {
        [Word("never")] => return Ok(OldLease::NEVER),
        [Word("epoch"), Word(secs)] => return seconds(secs),
        [_, Word(day), Word(time)] | [_, Word(day), Word(time), Word("UTC")] => {
            format!("{day} {time}")
        }
        _ => {
            return Err(
                "a time must be written as `4 2026/12/24 18:30:00`, `epoch SECONDS` or `never`"
                    .to_owned(),
            );
        }
    };
    let time = DateTime::strptime(TIME, &text).and_then(|it| Offset::UTC.to_timestamp(it));
    let time = time.map_err(|_| {
        format!(
            "{} is not a time such as 2026/12/24 18:30:00",
            quoted(&text)
        )
    })?;
    Ok(u32::try_from(time.as_second().max(0)).unwrap_or(OldLease::NEVER))
}

pub fn write(lease: &OldLease) -> String {
    let time = |secs: u32| match jiff::Timestamp::from_second(secs.into()) {
        Ok(time) if secs != OldLease::NEVER => {
            format!("{} {}", time.strftime("%w"), time.strftime(TIME))
        }
        _ => "never".to_owned(),
    };
    let statements = [
        lease.renewed_secs.map(|it| format!("starts {}", time(it))),
        Some(format!("ends {}", time(lease.until_secs))),
        lease.renewed_secs.map(|it| format!("cltt {}", time(it))),
        Some("binding state active".to_owned()),
        Some("next binding state free".to_owned()),
        lease.mac.map(|it| format!("hardware ethernet {it}")),
        lease
            .client_id
            .as_ref()
            .map(|it| format!("uid {}", with_colons(it))),
        plain_hostname(lease).map(|it| format!("client-hostname \"{it}\"")),
    ];
    let mut text = format!("lease {} {{\n", lease.address);
    for statement in statements.into_iter().flatten() {
        let _ = writeln!(text, "  {statement};");
    }
    text + "}\n"
}
