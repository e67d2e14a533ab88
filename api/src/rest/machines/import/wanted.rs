//! Which objects the rows of a sheet stand for. A row without MACs gets them from its BMC.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use futures::StreamExt as _;
use muster_bmc::SET_COMMAND;
use muster_bmc_service::readings::hardware::REQUEST_WAIT;
use muster_bmc_service::readings::unstored::NoMacs;
use muster_bmc_service::{login, readings};
use muster_sheet::{Sheet, SheetEntry, SheetFault, SheetNetwork};
use muster_site::prepare::open_secret;
use muster_storage::State;
use muster_storage::access::{AccessTarget, Permissions, Scope, Verb};
use muster_storage::model::{
    Bmc, BmcCause, BmcProtocol, DiscoveryRule, Expected, Mac, Machine, Mark, Object, ObjectKind,
    Reservation,
};
use muster_storage::state::{DISCOVERY, PAUSED};
use muster_types::discovery::Import;
use serde_json::{Value, json};
use uuid::Uuid;

use super::bmc_leases::BmcLeases;
use super::known::KnownMachines;
use crate::App;

/// How many BMCs are asked at a time, and for how long each.
const ASKED: (usize, Duration) = (128, Duration::from_secs(90));

/// What should become of one object.
pub struct WantedObject {
    pub row: usize,
    pub kind: ObjectKind,
    pub key: String,
    pub wish: Wish,
    pub detail: String,
}

pub enum Wish {
    /// It has these fields. A new one gets those of `if_new` too.
    Have {
        fields: Value,
        if_new: Value,
    },
    Delete,
    /// The row cannot be imported now, through no fault of the sheet.
    Skip,
}

/// A row, with what the cluster and its BMC add to it.
struct ImportRow {
    entry: SheetEntry,
    /// The stored machine, or else what the stored expected one becomes.
    known: Option<Machine>,
    bmc: Option<Bmc>,
    /// The password of the stored expected machine, which goes on to the machine.
    expected_password: Option<String>,
    /// Another machine that has its serial.
    twin: Option<String>,
    /// Why its BMC gave no MACs or no certificate.
    problem: Option<String>,
    /// Whether its BMC was found by a host name, which any client can claim.
    is_found_by_lease: bool,
    /// Whether it is a machine although it has no MAC, because its BMC can be used.
    may_lack_macs: bool,
}

/// Why the BMCs of these rows could not be asked. A second login with a wrong password could lock the user out.
pub type Unanswered = BTreeMap<usize, String>;

pub async fn of(
    app: &App,
    permissions: &Permissions,
    request: &Import,
    sheet: &mut Sheet,
    unanswered: &mut Unanswered,
) -> (Vec<WantedObject>, Vec<SheetFault>) {
    let entries = std::mem::take(&mut sheet.machines);
    let rows = app.read_for(entries.len(), |state| {
        let known = KnownMachines::of(permissions, state);
        let mut rows = Vec::from_iter(entries.into_iter().map(|mut entry| {
            entry.shares_serial = known.is_shared(&entry);
            ImportRow {
                twin: known.twin_of(&entry),
                problem: unanswered.get(&entry.row).cloned(),
                ..ImportRow::new(known.find(&entry), entry, request)
            }
        }));
        let sought = rows.iter().filter_map(|row| row.serial_to_seek(request));
        let leases = BmcLeases::of(permissions, state, sought);
        rows.iter_mut()
            .for_each(|row| row.find_bmc(&leases, request));
        rows
    });
    let asked = futures::stream::iter(rows)
        .map(|row| row.ask_bmc(app, permissions, request.accept_certificate));
    let mut rows: Vec<ImportRow> = asked.buffered(ASKED.0).collect().await;
    unanswered.extend(
        rows.iter()
            .filter_map(|row| Some((row.entry.row, row.problem.clone()?))),
    );
    for row in rows.iter_mut().filter(|it| !it.is_expected()) {
        let expected = row
            .known
            .clone()
            .filter(|it| it.macs.is_empty() && it.bmc.is_some());
        row.expected_password =
            expected.and_then(|it| open_secret(&app.cluster, &Object::Machine(it)).ok());
    }
    let lacks_login = |row: &&ImportRow| row.bmc.is_none() && row.entry.bmc.place().is_some();
    if let Some(first) = rows.iter().find(lacks_login) {
        sheet.notes.push(format!(
            "BMCs with no user or no password were left out: {}, from row {} on; add columns for them, or give \
             --bmc-user and --bmc-password-file",
            rows.iter().filter(lacks_login).count(),
            first.entry.row
        ));
    }
    let (mut wanted, mut faults) = (Vec::new(), Vec::new());
    app.read_for(rows.len(), |state| {
        wanted.extend(
            sheet
                .networks
                .iter()
                .map(|it| subnet(state, it, &mut sheet.notes)),
        );
        for row in rows {
            let number = row.entry.row;
            if let Err(why) = row.add_to(&mut wanted, permissions, state, &mut sheet.notes) {
                faults.push(SheetFault::at(number, why));
            }
        }
    });
    // An address may move from one machine to another.
    wanted.sort_by_key(|it| !matches!(it.wish, Wish::Delete));
    (wanted, faults)
}

/// A new subnet is off, so that an import starts no second DHCP server.
fn subnet(state: &State, network: &SheetNetwork, notes: &mut Vec<String>) -> WantedObject {
    let SheetNetwork {
        row,
        name,
        cidr,
        gateway,
        zone,
        mtu,
        boots,
    } = network.clone();
    if boots && state.subnet(&name).is_none() {
        notes.push(format!("subnet `{name}` is off; when no other DHCP server serves it, run `muster subnets patch {name} -p 'mode: full'`"));
    }
    let options = mtu.map(|it| json!({"26": it.to_string()}));
    let fields = said(
        json!({"cidr": cidr, "routers": gateway.map(|it| [it]), "domain_name": zone, "options": options}),
    );
    let wish = Wish::Have {
        fields,
        if_new: json!({"mode": "off"}),
    };
    WantedObject {
        row,
        kind: ObjectKind::Subnet,
        key: name,
        wish,
        detail: cidr.to_string(),
    }
}

/// Without the fields that say nothing.
fn said(mut fields: Value) -> Value {
    if let Some(fields) = fields.as_object_mut() {
        fields.retain(|_, it| ![Value::Null, json!([]), json!({})].contains(it));
    }
    fields
}

impl ImportRow {
    fn new(known: Option<Machine>, entry: SheetEntry, request: &Import) -> Self {
        Self {
            bmc: Self::bmc_of(known.as_ref(), &entry, request),
            // An expected machine has no UUID yet.
            may_lack_macs: known.as_ref().is_some_and(|known| !known.uuid.is_nil()),
            entry,
            known,
            expected_password: None,
            twin: None,
            problem: None,
            is_found_by_lease: false,
        }
    }

    fn bmc_of(known: Option<&Machine>, entry: &SheetEntry, request: &Import) -> Option<Bmc> {
        let stored = known
            .and_then(|machine| machine.bmc.as_deref())
            .filter(|bmc| bmc.driver.is_none());
        let address = entry.bmc.place().or_else(|| {
            Some(
                stored
                    .filter(|_| entry.bmc.password.is_some())?
                    .address
                    .clone(),
            )
        });
        address.and_then(|address| {
            let stored = stored.filter(|it| it.address == address);
            let password = entry.bmc.password.clone().or(request.bmc_password.clone());
            let user = entry
                .bmc
                .user
                .clone()
                .or(request.bmc_user.clone())
                .or(stored.map(|it| it.user.clone()))?;
            (password.is_some() || stored.is_some()).then(|| Bmc {
                protocol: entry.bmc.protocol.or(stored.and_then(|it| it.protocol)),
                certificate: stored.and_then(|it| it.certificate),
                address,
                user,
                password,
                password_sealed: None,
                ..Bmc::default()
            })
        })
    }

    /// Its serial, if it has a BMC password, and nothing says where the BMC is.
    fn serial_to_seek(&self, request: &Import) -> Option<&str> {
        let has_password = self.entry.bmc.password.is_some() || request.bmc_password.is_some();
        let is_placed = self.entry.bmc.place().is_some()
            || self.known.as_ref().is_some_and(|known| known.bmc.is_some());
        self.own_serial()
            .filter(|_| has_password && !is_placed && self.problem.is_none())
    }

    fn find_bmc(&mut self, leases: &BmcLeases, request: &Import) {
        match self
            .serial_to_seek(request)
            .map(|serial| leases.bmc_of(serial))
        {
            Some(Ok(mac)) if request.accept_certificate => {
                (self.entry.bmc.mac, self.entry.bmc.protocol) =
                    (Some(mac), Some(BmcProtocol::Redfish));
                self.bmc = Self::bmc_of(self.known.as_ref(), &self.entry, request);
                self.is_found_by_lease = true;
            }
            Some(Ok(mac)) => {
                self.problem = Some(format!(
                    "by its host name, {mac} is its BMC; to send that the password, add --accept-certificate"
                ));
            }
            // A password for the whole sheet is not for each row.
            Some(Err(why)) if self.entry.bmc.password.is_some() || self.needs_macs() => {
                self.problem = Some(why)
            }
            Some(Err(_)) | None => {}
        }
    }

    /// Whether it waits for discovery as an expected machine.
    fn is_expected(&self) -> bool {
        self.needs_macs() && !self.may_lack_macs
    }

    fn needs_macs(&self) -> bool {
        self.entry.macs.is_empty() && self.known.as_ref().is_none_or(|it| it.macs.is_empty())
    }

    async fn ask_bmc(mut self, app: &App, permissions: &Permissions, accepts: bool) -> Self {
        let needs_login = self.needs_macs() || self.is_found_by_lease;
        let name = self
            .entry
            .name
            .clone()
            .or(self.known.as_ref().map(|it| it.name.clone()))
            .unwrap_or_default();
        let labels = self
            .known
            .as_ref()
            .map_or(&self.entry.labels, |it| &it.labels);
        let may = permissions.may(
            Verb::Power,
            &AccessTarget::named(Scope::MACHINES, name).labelled(Some(labels)),
        );
        let Some(bmc) = self.bmc.as_ref().filter(|bmc| bmc.password.is_some()) else {
            return self;
        };
        let needs_certificate = accepts && bmc.certificate.is_none();
        if self.problem.is_some() || (!needs_login && !needs_certificate) {
            return self;
        }
        let asked = async {
            if !may || app.cluster.read(State::is_paused) {
                return Err(if may {
                    PAUSED
                } else {
                    "to ask a BMC you need the permission `power`"
                }
                .to_owned());
            }
            if let Some(bmc) = self.bmc.as_mut().filter(|_| needs_certificate) {
                let target =
                    login::target_with(&app.cluster, bmc, String::new()).map_err(|it| it.detail)?;
                bmc.certificate = target.offered_certificate().await.map_err(|it| it.detail)?;
            }
            if needs_login {
                self.ask_for_macs(app).await?;
            }
            Ok(())
        };
        let late = || Err("the BMC is too slow".to_owned());
        self.problem = tokio::time::timeout(ASKED.1, asked)
            .await
            .unwrap_or_else(|_| late())
            .err();
        if self.is_found_by_lease && self.problem.is_some() {
            self.bmc = None;
        }
        self
    }

    async fn ask_for_macs(&mut self, app: &App) -> Result<(), String> {
        let (bmc, serial) = (
            self.bmc.clone().unwrap_or_default(),
            self.entry.serial.as_deref(),
        );
        let is_stored = |known: &&Machine| {
            !known.uuid.is_nil()
                && known
                    .bmc
                    .as_ref()
                    .is_some_and(|stored| stored.key() == bmc.key())
        };
        if let Some(machine) = self.known.as_ref().filter(is_stored) {
            // The password of the sheet may be out of date, so only the stored ones are sent.
            if let Ok(session) = app
                .bmc_reader
                .open(&app.cluster, machine, REQUEST_WAIT)
                .await
            {
                self.entry.macs = session.macs(serial).await.unwrap_or_default();
            }
            return Ok(());
        }
        let password = bmc.password.as_deref().unwrap_or_default();
        match app
            .bmc_reader
            .macs_of_unstored(&app.cluster, &bmc, password, serial)
            .await
        {
            Ok(macs) if self.entry.macs.is_empty() => self.entry.macs = macs,
            Ok(_) => {}
            Err(NoMacs {
                is_usable: true, ..
            }) if !self.needs_macs() => {}
            Err(NoMacs {
                is_usable: true, ..
            }) if self.name().is_some() && self.twin.is_none() => {
                self.may_lack_macs = true;
            }
            Err(NoMacs { problem, .. })
                if problem.cause == BmcCause::Identity && self.is_found_by_lease =>
            {
                return Err(format!(
                    "{} has its serial in its host name, but {problem}; add the MAC of the right BMC",
                    bmc.address
                ));
            }
            Err(NoMacs { problem, .. })
                if problem.cause == BmcCause::Login
                    && app
                        .cluster
                        .read(|state| state.has_generated_password_for(&bmc)) =>
            {
                return Err("its BMC has a password from Muster, for a machine that was renamed or deleted; see `muster machines bmc password` with that machine's name".to_owned());
            }
            Err(NoMacs { problem, .. }) => {
                return Err(problem.detail.replace(SET_COMMAND, "the import"));
            }
        }
        Ok(())
    }

    /// Adds what the row stands for: a machine with its reservation, or an expected machine if it has neither MACs nor a usable BMC.
    fn add_to(
        mut self,
        wanted: &mut Vec<WantedObject>,
        permissions: &Permissions,
        state: &State,
        notes: &mut Vec<String>,
    ) -> Result<(), String> {
        let is_expected = self.is_expected();
        self.join_twin(notes)?;
        self.find_by_macs(permissions, state);
        if let Some(problem) = &self.problem
            && is_expected
            && self.own_serial().is_none()
        {
            let key = self.name().or(self.entry.bmc.place()).unwrap_or_default();
            wanted.push(self.wants(ObjectKind::Machine, &key, Wish::Skip, problem.clone()));
            return Ok(());
        }
        let name = self.checked_name(state)?;
        if let Some(why) = &self.problem {
            notes.push(format!("row {}: {why}", self.entry.row));
        }
        if is_expected {
            wanted.push(self.expected(&name));
            return Ok(());
        }
        self.add_machine(wanted, &name, permissions, state)
    }

    /// If another machine has its serial, both count as the nodes of one chassis.
    fn join_twin(&mut self, notes: &mut Vec<String>) -> Result<(), String> {
        let Some(twin) = &self.twin else {
            return Ok(());
        };
        // Discovery would never accept an expected machine with the serial of a known one.
        if self.needs_macs() && self.problem.is_none() {
            return Err(format!(
                "its serial belongs to machine `{twin}`; use this name, or add a MAC if they share a chassis"
            ));
        }
        notes.push(format!(
            "row {}: machine `{twin}` has its serial too; they count as the nodes of one chassis",
            self.entry.row
        ));
        self.entry.shares_serial = true;
        Ok(())
    }

    /// MACs from its BMC may show only now which machine it is.
    fn find_by_macs(&mut self, permissions: &Permissions, state: &State) {
        if self.known.is_some() || self.entry.name.is_some() {
            return;
        }
        let owner = self
            .entry
            .macs
            .iter()
            .find_map(|mac| state.machine_with_mac(*mac));
        self.known = owner
            .filter(|it| permissions.may(Verb::Read, &AccessTarget::machine(it)))
            .cloned();
    }

    /// Its serial, unless other machines have it too.
    fn own_serial(&self) -> Option<&str> {
        self.entry
            .serial
            .as_deref()
            .filter(|_| !self.entry.shares_serial)
    }

    /// The name in the sheet or in the cluster, or else one that is made of its serial or its first MAC.
    fn name(&self) -> Option<String> {
        let stored = || Some(self.known.as_ref()?.name.clone());
        let by_serial = || {
            let name = DiscoveryRule::name_part(self.own_serial()?);
            name.parse::<Mac>().is_err().then_some(name)
        };
        let by_mac = || Some(format!("m-{}", hex::encode(self.entry.macs.first()?.0)));
        self.entry
            .name
            .clone()
            .or_else(stored)
            .or_else(by_serial)
            .or_else(by_mac)
    }

    /// Its name, if the machine can be recognised and the name is not that of another one.
    fn checked_name(&self, state: &State) -> Result<String, String> {
        let can_be_recognised = !self.is_expected() || self.own_serial().is_some();
        let Some(name) = self.name().filter(|_| can_be_recognised) else {
            let why = if self.entry.shares_serial {
                "several machines have its serial; add a MAC, or a BMC with its user and password"
            } else {
                "a new machine needs a MAC, a serial, or a BMC with its user and password; if this \
                 row is no machine, begin it with #"
            };
            return Err(why.to_owned());
        };
        let is_made_up = self.entry.name.is_none() && self.known.is_none();
        if is_made_up
            && (state.get::<Machine>(&name).is_some() || state.get::<Expected>(&name).is_some())
        {
            return Err(format!(
                "its name would be `{name}`, which is taken; give it a name"
            ));
        }
        Ok(name)
    }

    /// The fields that a machine and an expected machine both have.
    fn common_fields(&self) -> Value {
        let mut labels = self.entry.labels.clone();
        if let Some(serial) = &self.entry.serial {
            labels.insert(Mark::SERIAL_LABEL.to_owned(), serial.clone());
        }
        // An export has each description on one line.
        let stored = self.known.as_ref().and_then(|it| it.description.as_deref());
        let exported = stored.map(|text| text.replace(char::is_control, " "));
        let unchanged = exported.as_deref().map(str::trim);
        let description = self
            .entry
            .description
            .as_deref()
            .filter(|text| Some(*text) != unchanged);
        let mut fields = said(
            json!({"description": description, "profiles": self.entry.profiles, "labels": labels}),
        );
        if let Some(bmc) = &self.bmc {
            fields["bmc"] = readings::patch(bmc, bmc.password.as_deref());
        }
        fields
    }

    /// By what people recognise the machine.
    fn detail(&self) -> String {
        let macs = self.entry.macs.iter().map(Mac::to_string);
        let of_bmc = self.bmc.as_ref().map(|bmc| format!("BMC {}", bmc.address));
        Vec::from_iter(macs.chain(self.entry.serial.clone()).chain(of_bmc)).join(", ")
    }

    fn wants(&self, kind: ObjectKind, key: &str, wish: Wish, detail: String) -> WantedObject {
        WantedObject {
            row: self.entry.row,
            kind,
            key: key.to_owned(),
            wish,
            detail,
        }
    }

    fn expected(&self, name: &str) -> WantedObject {
        let mut fields = self.common_fields();
        let own = said(json!({"serial": self.entry.serial, "address": self.entry.address}));
        json_patch::merge(&mut fields, &own);
        let wish = Wish::Have {
            fields,
            if_new: json!({}),
        };
        self.wants(ObjectKind::Expected, name, wish, self.detail())
    }

    /// Adds the machine and its reservation. It takes the place of the expected machine with its name.
    fn add_machine(
        &self,
        wanted: &mut Vec<WantedObject>,
        name: &str,
        permissions: &Permissions,
        state: &State,
    ) -> Result<(), String> {
        let expected = state.get::<Expected>(name);
        if expected.is_some() {
            let why = if self.needs_macs() {
                "its BMC can be used now"
            } else {
                "its MACs are known now"
            };
            let why = why.to_owned();
            wanted.push(self.wants(ObjectKind::Expected, name, Wish::Delete, why));
        }
        let machine = self.machine();
        let mut fields = self.common_fields();
        fields["macs"] = json!(machine.macs);
        let wish = Wish::Have {
            fields,
            if_new: self.fields_if_new(&machine, state),
        };
        wanted.push(self.wants(ObjectKind::Machine, name, wish, self.detail()));

        let Some(address) = self.entry.address.or(expected.and_then(|it| it.address)) else {
            return Ok(());
        };
        for (address, wish) in reservations(permissions, state, &machine, address)? {
            let key = address.to_string();
            wanted.push(self.wants(ObjectKind::Reservation, &key, wish, format!("for {name}")));
        }
        Ok(())
    }

    /// What is known of the machine, with a UUID and with the MACs that the row adds.
    fn machine(&self) -> Machine {
        let mut machine = self.known.clone().unwrap_or_default();
        if self.known.is_none() || machine.uuid.is_nil() {
            machine.uuid = Uuid::new_v4();
        }
        let mut added = self.entry.macs.clone();
        added.retain(|mac| !machine.macs.contains(mac));
        machine.macs.extend(added);
        machine
    }

    /// A new machine keeps what was expected of it. If it waits in the discovery system, it goes on waiting.
    fn fields_if_new(&self, machine: &Machine, state: &State) -> Value {
        let mut discovered = machine.macs.iter().filter_map(|mac| state.discovered(*mac));
        let waits = discovered.any(|it| !it.ignored);
        let login = machine
            .bmc
            .as_deref()
            .zip(self.expected_password.as_deref());
        let bmc = login.map(|(bmc, password)| said(readings::patch(bmc, Some(password))));
        let bmc = bmc.or_else(|| machine.driver().map(|_| json!(machine.bmc)));
        said(json!({
            "uuid": machine.uuid,
            "bootenv": waits.then_some(DISCOVERY),
            "description": machine.description,
            "profiles": machine.profiles,
            "labels": machine.labels,
            "bmc": bmc,
        }))
    }
}

/// Gives a machine an address, in place of the one that it has in the same subnet.
fn reservations(
    permissions: &Permissions,
    state: &State,
    machine: &Machine,
    address: Ipv4Addr,
) -> Result<Vec<(Ipv4Addr, Wish)>, String> {
    if state.kept_for(machine).any(|it| it == address) {
        // Nothing changes, so it does not matter whose reservation it is.
        let kept = state.object(ObjectKind::Reservation, &address.to_string());
        if kept.is_some_and(|it| {
            !permissions.may(Verb::Write, &AccessTarget::object(state, &it.object))
        }) {
            return Ok(Vec::new());
        }
        return Ok(vec![(
            address,
            Wish::Have {
                fields: json!({}),
                if_new: json!({}),
            },
        )]);
    }
    if state.get::<Reservation>(&address.to_string()).is_some() {
        return Err(format!(
            "{address} is reserved for another client; see `muster reservations get {address}`"
        ));
    }
    let subnet = |it| state.subnet_with(&[it], it).map(|it| &it.name);
    let old = state
        .kept_for(machine)
        .filter(|it| subnet(*it) == subnet(address))
        .map(|it| (it, Wish::Delete));
    Ok(old
        .chain([(
            address,
            Wish::Have {
                fields: json!({"machine": machine.uuid}),
                if_new: json!({}),
            },
        )])
        .collect())
}
