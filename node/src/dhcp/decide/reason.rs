//! The reasons why a node does not answer a DHCP client.

/// Why nothing is sent. Counted by reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Reason {
    /// No subnet contains the client's network.
    UnknownSubnet,
    /// The subnet's mode is `off`.
    Off,
    /// A class of the client has `ignore`.
    Ignored,
    /// This node has no registered address on the client's link.
    NoIdentifier,
    /// No address is free for the client.
    NoAddress,
    /// Only reservations are served, and the client has none that is free. Counted as
    /// [`Self::NoAddress`].
    NoReservation,
    /// The client takes over the reservation of its switch port, whose address is not free yet.
    PortHandover,
    /// The reservation of the client has changed, and its address is not free yet.
    ReservationBlocked,
    /// The client chose another server.
    ForeignServer,
    /// Without a quorum a node gives no new leases and writes nothing.
    NoQuorum,
    /// This node has not caught up with the cluster since it started.
    NotCaughtUp,
    /// Nothing is known about the client, so nothing is said about its address.
    UnknownClient,
    /// The client returns or declines an address that it does not have.
    NotHolder,
    /// A field that this message must have is missing (RFC 2131 table 5).
    Incomplete,
    /// Proxy mode answers boot clients only.
    NotForProxy,
    /// Servers do not answer messages of this type.
    Unsupported,
    /// Another client has the address, or another address is the client's.
    Refused,
    /// A peer has answered.
    Answered,
    /// Only addresses are left that peers give out first.
    LeftToPeer,
    /// Every free address is on offer to another client.
    AllOffered,
    /// Too many packets wait already.
    Overload,
    /// The packet waited for too long before this node read it.
    Stale,
    /// The write that the answer needs was not committed.
    NotCommitted,
    /// The write was not committed in the time that a client waits.
    CommitTimeout,
    /// The kernel did not take the reply.
    SendFailed,
}

impl Reason {
    /// Label of the counter.
    pub fn label(self) -> &'static str {
        match self {
            Self::UnknownSubnet => "unknown_subnet",
            Self::Off => "subnet_off",
            Self::Ignored => "ignored",
            Self::NoIdentifier => "no_identifier",
            Self::NoAddress | Self::NoReservation => "no_address",
            Self::PortHandover => "port_handover",
            Self::ReservationBlocked => "reservation_blocked",
            Self::ForeignServer => "foreign_server",
            Self::NoQuorum => "no_quorum",
            Self::NotCaughtUp => "not_caught_up",
            Self::UnknownClient => "unknown_client",
            Self::NotHolder => "not_holder",
            Self::Incomplete => "incomplete",
            Self::NotForProxy => "not_for_proxy",
            Self::Unsupported => "unsupported",
            Self::Refused => "refused",
            Self::Answered => "answered_by_peer",
            Self::LeftToPeer => "left_to_peer",
            Self::AllOffered => "all_offered",
            Self::Overload => "overload",
            Self::Stale => "stale",
            Self::NotCommitted => "not_committed",
            Self::CommitTimeout => "commit_timeout",
            Self::SendFailed => "send_failed",
        }
    }

    /// The reason in words, with the remedy if there is one.
    pub fn explain(self) -> &'static str {
        match self {
            Self::UnknownSubnet => {
                "no subnet contains the client's network; create one, or check the relay's address"
            }
            Self::Off => "the subnet's mode is `off`",
            Self::Ignored => "the client is in a class that has `ignore`",
            Self::NoIdentifier => "this node has no address in the client's network",
            Self::NoAddress => "no address is free for this client; add a pool to the subnet",
            Self::NoReservation => {
                "the subnet's mode is `reserved-only`, and this client has no reservation, or its \
                 address is still taken"
            }
            Self::ReservationBlocked => {
                "the reservation has changed, and its address is still blocked; `muster cluster status` says until when"
            }
            Self::PortHandover => {
                "the client takes over the address of its switch port, and gets it when it asks again"
            }
            Self::ForeignServer => {
                "the client chose another DHCP server, which is not a node of this cluster"
            }
            Self::NoQuorum => "this node has no quorum, so it cannot write leases",
            Self::NotCaughtUp => "this node has not caught up with the cluster yet",
            Self::UnknownClient => {
                "the cluster does not know this client and its address; wait for its next DISCOVER"
            }
            Self::NotHolder => "the client returns or declines an address that it does not have",
            Self::Incomplete => "the message lacks a required field (RFC 2131 table 5)",
            Self::NotForProxy => {
                "the subnet's mode is `proxy`, in which only boot clients get answers"
            }
            Self::Unsupported => "DHCP servers do not answer messages of this type",
            Self::Refused => "another client has the address, or this client has another one",
            Self::Answered => "another node has answered",
            Self::LeftToPeer => "another node gives out the remaining addresses first",
            Self::AllOffered => "every free address is on offer to another client",
            Self::Overload => "too many packets were waiting at this node",
            Self::Stale => {
                "the packet waited for seconds before this node read it; check the node's load"
            }
            Self::NotCommitted => {
                "the cluster could not write the lease; see `muster cluster status`"
            }
            Self::CommitTimeout => {
                "the cluster did not write the lease in time; see `muster cluster status`"
            }
            Self::SendFailed => "the reply could not be sent; check the node's interface",
        }
    }

    /// Whether the reason is about the client, and not only about which node answers.
    pub fn concerns_client(self) -> bool {
        !matches!(self, Self::Answered | Self::LeftToPeer)
    }
}
