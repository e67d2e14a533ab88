//! The queries that wait for forwarders. It does no I/O.
//!
//! A question is out only once at a time, and all who ask it meanwhile get the same response. So a query that a
//! forwarder sends back goes no further, whichever way it comes.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr};

use hickory_proto::op::{Edns, Message, MessageType, OpCode, Query};
use tokio::sync::oneshot;

use super::answer::UDP_MAX;

/// The most questions that are out. Each has a socket for each server.
const QUESTIONS_MAX: usize = 512;

/// How many of them one client may have begun, so that it cannot keep the others out.
const QUESTIONS_OF_CLIENT_MAX: usize = QUESTIONS_MAX / 2;

/// The most queries that wait for all questions together. Each has a task.
const WAITING_MAX: usize = 4096;

/// The most that wait for one, so that a flood of one question leaves room for others.
const WAITING_FOR_ONE_MAX: usize = WAITING_MAX / 4;

/// Takes what the forwarders have said, if anything.
pub type Waiter = oneshot::Sender<Option<Message>>;

/// All that the response of a forwarder depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Question {
    pub servers: Vec<Ipv4Addr>,
    queries: Vec<Query>,
    checking_disabled: bool,
    /// None without EDNS.
    dnssec_ok: Option<bool>,
}

impl Question {
    pub fn new(servers: &[Ipv4Addr], query: &Message) -> Self {
        Self {
            servers: servers.to_vec(),
            queries: query.queries.clone(),
            checking_disabled: query.metadata.checking_disabled,
            dnssec_ok: query.edns.as_ref().map(|it| it.flags().dnssec_ok),
        }
    }

    /// The query for the forwarders, with a random id. Many clients may get the response, so it has nothing else of
    /// what the first one has sent, such as cookies or other flags.
    pub fn query(&self) -> Message {
        let mut query = Message::new(rand::random(), MessageType::Query, OpCode::Query);
        query.metadata.recursion_desired = true;
        query.metadata.checking_disabled = self.checking_disabled;
        // Asks whether the data is authentic (RFC 6840 §5.7). Only clients that ask too are told.
        query.metadata.authentic_data = true;
        query.queries.clone_from(&self.queries);
        if let Some(dnssec_ok) = self.dnssec_ok {
            let mut edns = Edns::new();
            edns.set_max_payload(UDP_MAX).set_dnssec_ok(dnssec_ok);
            query.set_edns(edns);
        }
        query
    }

    fn goes_to(&self, host: IpAddr) -> bool {
        matches!(host.to_canonical(), IpAddr::V4(host) if self.servers.contains(&host))
    }
}

/// What becomes of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueryAdmission {
    /// It waits. The caller asks the forwarders, and then calls [`Pending::finish`].
    First,
    /// It waits for the response to an earlier one.
    Joined,
    /// It comes from a server that is being asked just this, so it would wait for itself.
    SentBack,
    /// There is no room.
    Overload,
}

struct Asked {
    /// The client that has asked first.
    client: IpAddr,
    waiters: Vec<Waiter>,
}

/// The questions that are out.
#[derive(Default)]
pub struct Pending {
    questions: HashMap<Question, Asked>,
    /// The waiters of all.
    waiting: usize,
}

impl Pending {
    /// Takes the query of a client. The waiter is kept only if the query waits.
    pub fn enter(&mut self, question: &Question, client: IpAddr, waiter: Waiter) -> QueryAdmission {
        let entry = self.judge(question, client);
        if matches!(entry, QueryAdmission::First | QueryAdmission::Joined) {
            let asked = self.questions.entry(question.clone()).or_insert(Asked {
                client,
                waiters: Vec::new(),
            });
            asked.waiters.push(waiter);
            self.waiting += 1;
        }
        entry
    }

    fn judge(&self, question: &Question, client: IpAddr) -> QueryAdmission {
        match self.questions.get(question) {
            _ if question.goes_to(client) && self.is_out(question) => QueryAdmission::SentBack,
            _ if self.waiting >= WAITING_MAX => QueryAdmission::Overload,
            Some(asked) if asked.waiters.len() < WAITING_FOR_ONE_MAX => QueryAdmission::Joined,
            None if self.has_room_for(client) => QueryAdmission::First,
            _ => QueryAdmission::Overload,
        }
    }

    /// Whether the same name and type are being asked. A server that sends a query back may set flags of its own.
    fn is_out(&self, question: &Question) -> bool {
        let mut out = self.questions.keys();
        out.any(|other| other.queries == question.queries)
    }

    fn has_room_for(&self, client: IpAddr) -> bool {
        let begun = self.questions.values().filter(|it| it.client == client);
        self.questions.len() < QUESTIONS_MAX && begun.count() < QUESTIONS_OF_CLIENT_MAX
    }

    /// Ends a question, and returns those who wait for it.
    pub fn finish(&mut self, question: &Question) -> Vec<Waiter> {
        let asked = self.questions.remove(question);
        let waiters = asked.map(|it| it.waiters).unwrap_or_default();
        self.waiting -= waiters.len();
        waiters
    }
}

#[cfg(test)]
mod tests {
    use hickory_proto::rr::{Name, RecordType};

    use super::*;

    const FORWARDER: u8 = 53;

    fn host(last: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 77, 0, last)
    }

    fn question(name: &str) -> Question {
        let mut query = Message::new(rand::random(), MessageType::Query, OpCode::Query);
        query.add_query(Query::query(Name::from_ascii(name).unwrap(), RecordType::A));
        Question::new(&[host(FORWARDER)], &query)
    }

    fn enter(pending: &mut Pending, name: &str, client: u8) -> QueryAdmission {
        pending.enter(&question(name), host(client).into(), oneshot::channel().0)
    }

    #[test]
    fn a_query_that_comes_back_is_not_forwarded_again() {
        let mut pending = Pending::default();
        for (name, client, entry) in [
            ("loop.example.", 5, QueryAdmission::First),
            ("loop.example.", FORWARDER, QueryAdmission::SentBack),
            ("lOOp.Example.", FORWARDER, QueryAdmission::SentBack),
            // By way of a third server, or from another address of the forwarder.
            ("loop.example.", 54, QueryAdmission::Joined),
            // The host of a forwarder is a client too.
            ("other.example.", FORWARDER, QueryAdmission::First),
        ] {
            assert_eq!(enter(&mut pending, name, client), entry, "{name} {client}");
        }
        assert_eq!(pending.finish(&question("loop.example.")).len(), 2);
        assert_eq!(
            enter(&mut pending, "loop.example.", 5),
            QueryAdmission::First
        );
    }

    #[test]
    fn other_flags_need_a_query_of_their_own_but_do_not_hide_a_loop() {
        let mut pending = Pending::default();
        enter(&mut pending, "loop.example.", 5);
        let with_flags = Question {
            checking_disabled: true,
            dnssec_ok: Some(true),
            ..question("loop.example.")
        };
        for (client, entry) in [
            (FORWARDER, QueryAdmission::SentBack),
            (6, QueryAdmission::First),
        ] {
            let found = pending.enter(&with_flags, host(client).into(), oneshot::channel().0);
            assert_eq!(found, entry, "{client}");
        }
        let sent = Question::new(&with_flags.servers, &with_flags.query());
        assert_eq!(sent, with_flags);
    }

    #[test]
    fn one_client_cannot_keep_the_others_out() {
        let mut pending = Pending::default();
        for number in 0..QUESTIONS_MAX {
            enter(&mut pending, &format!("n{number}.example."), 5);
        }
        for _ in 0..WAITING_MAX {
            enter(&mut pending, "n0.example.", 5);
        }
        assert_eq!(
            enter(&mut pending, "n0.example.", 5),
            QueryAdmission::Overload
        );
        assert_eq!(
            enter(&mut pending, "new.example.", 5),
            QueryAdmission::Overload
        );
        assert_eq!(
            enter(&mut pending, "new.example.", 6),
            QueryAdmission::First
        );
    }
}
