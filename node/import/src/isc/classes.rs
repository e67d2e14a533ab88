//! Who is in a class, and what its members get. Of two classes the first counts, and a subclass overrides its class.

use std::collections::BTreeMap;

use super::IscTranslator;
use super::conditions::{self, Data};
use super::declarations::{Class, Declared, IscDeclarations};
use super::layers::{Layer, fields_of};
use super::syntax::Statement;
use crate::dhcp::clients::Clients;
use crate::dhcp::comparisons::{self, NoCondition, WHOLE};
use crate::report::Field;

#[derive(Default)]
pub struct Classes {
    /// By the name of the class.
    pub members: BTreeMap<String, Clients>,
    pub layers: Vec<Layer>,
}

/// What the statements `match` and `spawn with` of a class say.
struct Membership {
    /// What all members must meet. None without `match if`.
    condition: Option<Clients>,
    /// What is compared with the value of each subclass. None if the class has no subclasses.
    compared: Option<Result<Data, NoCondition>>,
    /// The clients for which dhcpd makes up a subclass.
    spawned: Clients,
}

impl IscTranslator<'_, '_> {
    pub(super) fn classes(&mut self, server: &IscDeclarations<'_>) -> Classes {
        let mut classes = Classes::default();
        for class in &server.classes {
            let members = self.class(server, class, &mut classes.layers);
            classes.members.insert(class.name.clone(), members);
        }
        classes
    }

    /// Adds the layers of a class, and returns its members.
    fn class(
        &mut self,
        server: &IscDeclarations<'_>,
        class: &Class<'_>,
        layers: &mut Vec<Layer>,
    ) -> Clients {
        let fields = fields_of_class(server, class);
        let membership = self.membership(class, &fields);
        let condition = membership.condition.clone().unwrap_or(Clients::EVERYONE);
        let name = Some(class.name.as_str());

        let mut listed = membership.spawned.clone();
        for subclass in &class.subclasses {
            let clients = self.subclass(subclass.statement, &membership, &fields);
            for layer in server.layers([subclass.block]) {
                layers.push(layer.narrowed(&condition.clone().and(clients.clone()), name));
            }
            listed = listed.or(clients);
        }
        let members = match membership.compared {
            Some(_) => condition.and(listed),
            None => membership.condition.unwrap_or(Clients::NOBODY),
        };
        for declared in class.declarations.iter().rev() {
            self.report_inherited(server, *declared);
            for layer in server.brought_everywhere(declared.block) {
                layers.push(layer.narrowed(&members, name));
            }
        }
        members
    }

    fn membership(&mut self, class: &Class<'_>, fields: &[Field]) -> Membership {
        let mut membership = Membership {
            condition: None,
            compared: None,
            spawned: Clients::NOBODY,
        };
        let mut spawn = None;
        for statement in class
            .declarations
            .iter()
            .flat_map(|declared| declared.statement.inner())
        {
            match statement.words()[..] {
                ["match", "if", ..] => {
                    membership.condition = Some(self.condition(statement, 2, fields))
                }
                ["match", ..] => {
                    // If Muster cannot compare this, each subclass is reported.
                    let items = statement.items_from(1);
                    let compared = conditions::data(items, &self.definitions);
                    if compared.is_ok() && !fields.is_empty() {
                        self.report_inexact(statement, items, fields);
                    }
                    membership.compared = Some(compared);
                    self.used(statement);
                }
                ["spawn", "with", ..] => {
                    membership.compared =
                        Some(conditions::data(statement.items_from(2), &self.definitions));
                    spawn = Some(statement);
                }
                _ => {}
            }
        }
        if let Some(statement) = spawn {
            membership.spawned = self.spawned(statement, &membership, fields);
        }
        membership
    }

    /// Each client that sends the value at all gets a subclass.
    fn spawned(
        &mut self,
        statement: &Statement,
        membership: &Membership,
        fields: &[Field],
    ) -> Clients {
        let senders = match &membership.compared {
            Some(Ok(Data::Sent(sent, WHOLE))) => {
                if let Some(text) = comparisons::caveat_of_exists(*sent)
                    && !fields.is_empty()
                {
                    self.differs(statement, fields, text);
                }
                comparisons::exists(*sent)
            }
            _ => Err(NoCondition::Unknown),
        };
        if senders.is_err() && membership.condition.is_some() {
            let text =
                "The class also has the clients that meet its condition and do not send this.";
            self.differs(statement, fields, text);
            self.used(statement);
            return Clients::EVERYONE;
        }
        self.clients_of(statement, senders, fields)
    }

    fn subclass(
        &mut self,
        statement: &Statement,
        membership: &Membership,
        fields: &[Field],
    ) -> Clients {
        let compared = membership
            .compared
            .clone()
            .unwrap_or(Err(NoCondition::Unknown));
        let value = conditions::data(statement.items_from(2), &self.definitions);
        let clients = compared.and_then(|compared| conditions::equals(compared, value?));
        self.clients_of(statement, clients, fields)
    }

    /// Reports what a class, or a host without an address, takes along from the subnet or the pool in which it stands.
    pub(super) fn report_inherited(
        &mut self,
        server: &IscDeclarations<'_>,
        declared: Declared<'_>,
    ) {
        let fields = fields_of(server.brought_elsewhere(declared.block));
        if !fields.is_empty() {
            let text = "With an address from elsewhere, dhcpd still gave these clients the settings of the subnet or the pool around this. In Muster the address decides.";
            self.differs(declared.statement, &fields, text);
        }
    }
}

/// What depends on who is in a class.
fn fields_of_class(server: &IscDeclarations<'_>, class: &Class<'_>) -> Vec<Field> {
    let declarations = class.declarations.iter().chain(&class.subclasses);
    let layers = declarations.flat_map(|declared| server.brought_everywhere(declared.block));
    let mut fields = fields_of(layers);
    let mut in_pools = server.pools.iter().flat_map(|pool| pool.statement.inner());
    if in_pools.any(|permit| permit.text(3) == class.name) {
        fields.extend([Field::Answer, Field::Address]);
    }
    fields
}
