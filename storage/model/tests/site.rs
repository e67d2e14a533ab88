//! A cluster that is written to one command at a time.

use muster_model::command::Founding;
use muster_model::{
    Actor, Command, CommandEntry, Effect, NodeId, Proposal, Rejection, RequestId, Revision, State,
    Timestamp, schema,
};
use muster_model::{Feature, Machine, Member, Octets, Sha256};
use uuid::Uuid;

/// See the module.
pub struct ModelSite {
    pub state: State,
    /// Entries so far.
    pub index: u64,
    /// Milliseconds between two.
    step: u64,
}

impl ModelSite {
    /// Founded at the newest schema; a second passes from command to command.
    pub fn new() -> Self {
        Self::founded(member(1, schema::CURRENT), 1000)
    }

    /// Founded by this member; so many milliseconds pass from command to command.
    pub fn founded(member: Member, step: u64) -> Self {
        let mut site = Self {
            state: State::default(),
            index: 0,
            step,
        };
        site.run(founding(member));
        site
    }

    /// What comes of a command.
    pub fn try_run(&mut self, command: Command) -> Result<Effect, Rejection> {
        self.index += 1;
        let entry = entry(Timestamp(1_000_000 + self.index * self.step), command);
        let mut outcomes = self.state.apply(Revision::new(self.index, 0), &entry);
        outcomes.pop().expect("one outcome").0.result
    }

    /// What a command that is accepted does.
    pub fn run(&mut self, command: Command) -> Effect {
        self.try_run(command).expect("accepted")
    }
}

/// The first command of a cluster.
pub fn founding(member: Member) -> Command {
    Command::Found(Box::new(Founding {
        cluster_id: Uuid::from_u128(1),
        ca_pem: String::new(),
        ca_key_sealed: Octets::default(),
        keyring: Vec::new(),
        admin_password_hash: String::new(),
        member,
    }))
}

/// An entry of one command.
pub fn entry(at: Timestamp, command: Command) -> CommandEntry {
    CommandEntry {
        at,
        proposals: vec![Proposal::new(
            RequestId(Uuid::nil()),
            Actor("test".into()),
            command,
        )],
    }
}

/// Lets an entry erase known data and harm machines in use, as a test of another subject needs it.
pub fn with_consent(mut entry: CommandEntry, state: &State) -> CommandEntry {
    for proposal in &mut entry.proposals {
        if state.supports(Feature::DiskGrants) {
            proposal.consent.reinstall = true;
            proposal.overridden = state.all::<Machine>().map(|it| it.uuid).collect();
        }
    }
    entry
}

/// A member whose binary supports schemas up to this; `last` is its number, and ends its address.
pub fn member(last: u8, max_schema: u16) -> Member {
    Member {
        id: NodeId(u64::from(last)),
        name: format!("n{last}"),
        address: [10, 0, 0, last].into(),
        peer_port: 8093,
        api_port: 8092,
        boot_port: 8091,
        version: env!("CARGO_PKG_VERSION").into(),
        min_schema: schema::OLDEST,
        max_schema,
        key_hash: Sha256([last; 32]),
        identifiers: Vec::new(),
        macs: Vec::new(),
        addresses6: Vec::new(),
        witness: false,
        room: None,
    }
}
