//! The rarer parts of RFC 2131: INFORM, DECLINE, addresses of other networks, and who gets a boot file.

use std::collections::HashSet;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use dhcproto::v4::{MessageType, OptionCode};
use muster_chaos::checks::invariant;
use muster_chaos::clients::dhcp::{LabDhcpClient, LabDhcpReply, Port};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::{content, wait_until};
use serde_json::Value;

use crate::{TIMEOUT, with_logs};

/// How long to wait before concluding that nobody answers.
const SILENCE: Duration = Duration::from_secs(2);

#[test]
#[ignore = "needs the lab"]
fn three_nodes_speak_as_one_server() -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        cluster.apply(content::SUBNET)?;
        cluster.wait_settled(TIMEOUT)?;
        let port = Port::direct(&cluster.lab().host("clients", None)?)?;
        one_answer_to_each(&port)?;
        inform(&cluster, &port)?;
        renew_and_rebind(&port)?;
        decline(&cluster, &port)?;
        release(&cluster, &port)?;
        remembered(&port)?;
        who_boots(&port)
    })
}

/// All nodes receive a DISCOVER, but only one answers while all are healthy.
fn one_answer_to_each(port: &Port) -> Result<()> {
    let mut replies = Vec::new();
    for number in 0..20 {
        let discover = LabDhcpClient::numbered(0, number).discover();
        port.send(&discover)?;
        let deadline = Instant::now() + TIMEOUT;
        while !replies
            .iter()
            .any(|reply: &LabDhcpReply| reply.message.xid() == discover.xid())
        {
            replies.push(port.next(deadline)?.context("nobody offers")?);
        }
    }
    let deadline = Instant::now() + Duration::from_millis(500);
    while let Some(late) = port.next(deadline)? {
        replies.push(late);
    }
    let offered: HashSet<_> = replies
        .iter()
        .map(|reply| (reply.message.xid(), reply.address()))
        .collect();
    ensure!(
        offered.len() == 20,
        "a client is offered several addresses: {offered:?}"
    );
    let offers = replies.len();
    println!("{offers} offers to 20 clients");
    // A busy node may be late, and another may then have answered in its place.
    ensure!(
        offers < 30,
        "{offers} offers to 20 clients: all nodes answer"
    );
    Ok(())
}

fn inform(cluster: &LabCluster, port: &Port) -> Result<()> {
    let client = LabDhcpClient::numbered(1, 0);
    let address = Ipv4Addr::new(10, 77, 0, 90);
    let inform = client.inform(address);
    let node = cluster.node(0);
    port.send_to(
        &inform,
        (
            muster_chaos::clients::ethernet::BROADCAST_MAC,
            Ipv4Addr::BROADCAST,
        ),
    )?;
    let ack = port
        .first(&inform, TIMEOUT)?
        .context("no ACK to an INFORM")?;
    ensure!(ack.kind() == Some(MessageType::Ack), "{:?}", ack.kind());
    ensure!(ack.to == address, "the ACK went to {}", ack.to);
    ensure!(ack.address().is_unspecified(), "it gives an address");
    for none in [
        OptionCode::AddressLeaseTime,
        OptionCode::Renewal,
        OptionCode::Rebinding,
    ] {
        ensure!(ack.option(none).is_none(), "it has {none:?}");
    }
    ensure!(ack.option(OptionCode::Router).is_some(), "it tells nothing");
    ensure!(
        !invariant::bound(node)?.contains_key(&address),
        "an INFORM made a lease"
    );
    Ok(())
}

fn renew_and_rebind(port: &Port) -> Result<()> {
    let client = LabDhcpClient::numbered(2, 0);
    let ack = port.bind(&client)?;
    ensure!(ack.server().is_some(), "no identifier");
    // The ACK names another node than its sender, if that one was late.
    let server = *ack.from.ip();
    let renew = client.renew(ack.address());
    port.send_to(&renew, (ack.from_mac.context("a MAC")?, server))?;
    let renewed = port.first(&renew, TIMEOUT)?.context("no answer to RENEW")?;
    ensure!(
        renewed.kind() == Some(MessageType::Ack),
        "{:?}",
        renewed.kind()
    );
    ensure!(
        renewed.address() == ack.address() && renewed.server() == Some(server),
        "renewed as {} by {:?}",
        renewed.address(),
        renewed.server()
    );
    ensure!(
        renewed.to == ack.address(),
        "the ACK went to {}",
        renewed.to
    );

    let rebind = client.renew(ack.address());
    port.send_to(
        &rebind,
        (
            muster_chaos::clients::ethernet::BROADCAST_MAC,
            Ipv4Addr::BROADCAST,
        ),
    )?;
    let rebound = port
        .first(&rebind, TIMEOUT)?
        .context("no answer to REBIND")?;
    ensure!(
        rebound.kind() == Some(MessageType::Ack),
        "{:?}",
        rebound.kind()
    );

    let stranger = LabDhcpClient::numbered(2, 1).renew(ack.address());
    port.send(&stranger)?;
    let replies = port.replies(&stranger, SILENCE)?;
    ensure!(
        replies
            .iter()
            .all(|reply| reply.kind() != Some(MessageType::Ack)),
        "a stranger's renewal of {} was acknowledged",
        ack.address()
    );
    Ok(())
}

fn decline(cluster: &LabCluster, port: &Port) -> Result<()> {
    let client = LabDhcpClient::numbered(3, 0);
    let ack = port.bind(&client)?;
    let (address, server) = (ack.address(), ack.server().context("no identifier")?);
    port.send(&client.decline(address, server))?;
    wait_until("a declined address to be put aside", TIMEOUT, || {
        let lease: Value = cluster
            .cli(&["leases", "get", &address.to_string()])?
            .json()?;
        ensure!(lease["state"] == "declined", "{lease}");
        Ok(Some(()))
    })?;
    let again = port.bind(&client)?;
    ensure!(again.address() != address, "it is given the same again");
    let other = LabDhcpClient::numbered(3, 1).reboot(address);
    port.send(&other)?;
    let replies = port.replies(&other, SILENCE)?;
    ensure!(
        replies
            .iter()
            .all(|reply| reply.kind() != Some(MessageType::Ack)),
        "another is given a declined address"
    );
    Ok(())
}

fn release(cluster: &LabCluster, port: &Port) -> Result<()> {
    let client = LabDhcpClient::numbered(4, 0);
    let ack = port.bind(&client)?;
    let (address, server) = (ack.address(), ack.server().context("no identifier")?);
    let state = |wanted: &str| {
        wait_until(&format!("{address} to be {wanted}"), TIMEOUT, || {
            let lease: Value = cluster
                .cli(&["leases", "get", &address.to_string()])?
                .json()?;
            ensure!(lease["state"] == wanted, "{lease}");
            Ok(Some(()))
        })
    };
    state("bound")?;
    port.send_to(
        &client.release(address, server),
        (ack.from_mac.context("a MAC")?, *ack.from.ip()),
    )?;
    state("released")?;
    let again = port.bind(&client)?;
    ensure!(
        again.address() == address,
        "its old address is not remembered"
    );
    Ok(())
}

/// INIT-REBOOT: right, wrong, of another network, and of somebody who is not known.
fn remembered(port: &Port) -> Result<()> {
    let client = LabDhcpClient::numbered(5, 0);
    let ack = port.bind(&client)?;
    let right = port.retransmit_until(&client.reboot(ack.address()), MessageType::Ack)?;
    ensure!(right.address() == ack.address(), "{}", right.address());
    for wrong in [[10, 77, 0, 198], [192, 168, 9, 9]] {
        let nak = port.retransmit_until(&client.reboot(wrong.into()), MessageType::Nak)?;
        ensure!(nak.address().is_unspecified(), "a NAK with an address");
        ensure!(nak.to == Ipv4Addr::BROADCAST, "a NAK to {}", nak.to);
    }
    let stranger = LabDhcpClient::numbered(5, 1);
    port.retransmit_until(&stranger.reboot([192, 168, 9, 9].into()), MessageType::Nak)?;
    let unknown = stranger.reboot([10, 77, 0, 197].into());
    port.send(&unknown)?;
    let replies = port.replies(&unknown, SILENCE)?;
    ensure!(
        replies.is_empty(),
        "a client of whom nothing is known is told {:?}",
        replies[0].kind()
    );
    Ok(())
}

fn who_boots(port: &Port) -> Result<()> {
    let plain = LabDhcpClient::numbered(6, 0);
    let offer = port.retransmit_until(&plain.discover(), MessageType::Offer)?;
    ensure!(!offer.boots(), "an operating system is told what to boot");
    let ack = port.retransmit_until(&plain.select(&offer)?, MessageType::Ack)?;
    ensure!(!ack.boots(), "an operating system is told what to boot");
    let rom = LabDhcpClient::numbered(6, 1).pxe();
    let offer = port.retransmit_until(&rom.discover(), MessageType::Offer)?;
    ensure!(offer.boots(), "a ROM is not told what to boot");
    Ok(())
}
