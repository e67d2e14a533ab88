//! The switch and the way back, while clients ask without a pause and new ones keep coming.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use muster_chaos::clients::dhcp::Port;
use muster_chaos::clients::dhcp::load::{self, Arrivals, Binding, Task, Timeouts};
use muster_chaos::clients::ethernet::{Mac, mac_text};
use muster_chaos::lab::cluster::LabCluster;
use muster_chaos::lab::wait_until;

use super::{Clients, ISC, MigratingSite, OldServerKind};
use crate::{TIMEOUT, with_logs};

cases! {
    isc: switch_under_load(&ISC);
}

mod long {
    use super::super::{DNSMASQ, KEA};

    cases! {
        kea: super::switch_under_load(&KEA);
        dnsmasq: super::switch_under_load(&DNSMASQ);
    }
}

/// As many as the pool has addresses, so a server that lacks a lease gives its address to another client.
const CLIENTS: u32 = 150;

#[derive(Default)]
struct Crowd {
    /// How many clients may have come, and how many have an address.
    admitted: AtomicU32,
    served: AtomicU32,
    is_stopped: AtomicBool,
}

impl Crowd {
    /// In each round one client is new, and the others renew or start again. Every third one asks only once.
    fn ask(&self, port: &Port) -> Result<Vec<Binding>> {
        let (mut given, mut addresses) = (Vec::new(), BTreeMap::<Mac, Ipv4Addr>::new());
        for round in 0.. {
            let served = self.served.load(Ordering::SeqCst);
            if self.is_stopped.load(Ordering::SeqCst) {
                break;
            }
            let count = self.admitted.load(Ordering::SeqCst).min(served + 1);
            let asking = (0..count).filter(|it| it % 3 != 0 || *it == served);
            let tasks = asking.map(|number| {
                let client = Clients::client(number);
                let renewed = addresses.get(&client.mac).copied();
                let renewed = renewed.filter(|_| (number + round) % 4 != 0);
                Task { client, renewed }
            });
            let answers = ask_all(port, tasks)?;
            addresses.extend(answers.iter().map(|it| (it.mac, it.address)));
            given.extend(answers);
            self.served.store(count, Ordering::SeqCst);
        }
        Ok(given)
    }

    /// Lets more clients come, and returns when `served` of them have an address.
    fn admit(&self, admitted: u32, served: u32) -> Result<()> {
        self.admitted.store(admitted, Ordering::SeqCst);
        wait_until("new clients to get addresses", 3 * TIMEOUT, || {
            Ok((self.served.load(Ordering::SeqCst) >= served).then_some(()))
        })
    }
}

fn ask_all(port: &Port, tasks: impl Iterator<Item = Task>) -> Result<Vec<Binding>> {
    let timeouts = Timeouts {
        waits: vec![Duration::from_millis(500); 120],
        restart_after: Some(4),
    };
    let outcome = load::run(port, tasks, Arrivals::InFlight(32), &timeouts, |_| false)?;
    ensure!(outcome.gave_up.is_empty(), "{:?}", outcome.gave_up);
    Ok(outcome.given)
}

fn switch_under_load(kind: &OldServerKind) -> Result<()> {
    let cluster = LabCluster::found(3)?;
    with_logs(&cluster, || {
        let site = MigratingSite::new(kind, CLIENTS, &cluster)?;
        let (port, old, crowd) = (site.port()?, site.prepare()?, Crowd::default());
        crowd.admitted.store(1, Ordering::SeqCst);
        let (_old, mut given) = std::thread::scope(|scope| {
            let asking = scope.spawn(|| crowd.ask(&port));
            let steps = || {
                crowd.admit(60, 20)?;
                site.import_leases()?;
                site.take_over(old)?;
                crowd.admit(120, 80)?;
                site.import_leases()?;
                let old = site.give_back()?;
                crowd.admit(CLIENTS, CLIENTS).map(|()| old)
            };
            let old = steps();
            crowd.is_stopped.store(true, Ordering::SeqCst);
            let given = asking.join().map_err(|_| anyhow!("the clients panicked"));
            anyhow::Ok((old?, given??))
        })?;
        let all = (0..CLIENTS).map(Clients::client).map(Task::acquire);
        given.extend(ask_all(&port, all)?);

        load::one_owner(&given)?;
        let mut first = BTreeMap::new();
        for Binding { mac, address, .. } in &given {
            let before = *first.entry(mac).or_insert(address);
            ensure!(
                before == address,
                "{} had {before}, and got {address}",
                mac_text(*mac)
            );
        }
        println!("{} answers to {} clients", given.len(), first.len());
        Ok(())
    })
}
