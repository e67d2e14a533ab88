//! The statements of a block that say what its clients get: options, parameters and `if`.

use super::IscTranslator;
use super::conditions::{self, is_word};
use super::layers::{Layer, Setting, Variable, fields_of};
use super::syntax::Statement;
use crate::dhcp::clients::Clients;
use crate::dhcp::values::{self, Item, Type};
use crate::dhcp::{BOOT_FILE, SERVER_NAME, ScopeKey};
use crate::report::Field;

/// The option with which a client asks for options. A server that sets it sends those instead.
const REQUEST_LIST: u8 = 55;

/// What a statement says, before it is known to be a setting.
struct Assignment {
    variable: Variable,
    value: Vec<u8>,
}

impl IscTranslator<'_, '_> {
    /// What these statements set, the last one first.
    pub(super) fn layers(&mut self, statements: &[&Statement]) -> Vec<Layer> {
        let mut layers = Vec::new();
        for chain in statements.chunk_by(|_, next| is_further_branch(next)) {
            if matches!(chain, [first, ..] if first.first() == "if") {
                layers.extend(self.branches(chain).into_iter().rev());
                continue;
            }
            for statement in chain {
                if let Some(setting) = self.setting(statement) {
                    append(&mut layers, setting);
                }
            }
        }
        layers.reverse();
        layers
    }

    /// The layers of an `if` with its `elsif` and `else`. Each client is in one branch, so they keep their order.
    fn branches(&mut self, chain: &[&Statement]) -> Vec<Layer> {
        let mut bodies = Vec::new();
        for branch in chain {
            bodies.push(self.layers(&Vec::from_iter(branch.inner())));
        }
        // A condition also decides who reaches the later branches.
        let fields = fields_of(bodies.iter().flatten());
        let mut layers = Vec::new();
        let mut remaining = Clients::EVERYONE;
        for (branch, body) in chain.iter().zip(&bodies) {
            let clients = match branch.words()[..] {
                ["else"] => self.clients_of(branch, Ok(Clients::EVERYONE), &fields),
                ["else", "if", ..] => self.condition(branch, 2, &fields),
                _ => self.condition(branch, 1, &fields),
            };
            let reached = clients.clone().and(remaining.clone());
            layers.extend(body.iter().map(|layer| layer.narrowed(&reached, None)));
            remaining = remaining.and(clients.negated());
        }
        layers
    }

    /// What a statement sets. Any other statement is settled here.
    fn setting(&mut self, statement: &Statement) -> Option<Setting> {
        let Assignment { variable, value } = self.assignment(statement)?;
        let place = statement.place.clone();
        self.import.report.decides(&place, &[variable.field()]);
        Some(Setting {
            variable,
            value,
            place,
            subject: statement.subject(),
        })
    }

    fn assignment(&mut self, statement: &Statement) -> Option<Assignment> {
        match statement.words()[..] {
            _ if statement.block.is_some() => self.other(statement),
            ["option", "space", ..] | ["option", _, "code", ..] => self.used(statement),
            // To dhcpd these are the same. A lease file has `supersede`.
            ["option" | "supersede" | "send", name, ..] => {
                let value = statement.items_from(2);
                return self.option(statement, name.trim_start_matches("dhcp."), value);
            }
            [verb @ ("allow" | "deny" | "ignore"), ref whom @ ..] => match permission(whom) {
                Some(variable) => return Some(flag(variable, verb == "allow")),
                None => self.other(statement),
            },
            _ => return self.parameter(statement, statement.first(), statement.items_from(1)),
        }
        None
    }

    /// A statement such as `filename "a.0"`. `items` follow its name.
    fn parameter(
        &mut self,
        statement: &Statement,
        name: &str,
        items: &[Item],
    ) -> Option<Assignment> {
        let assignment = match name {
            "filename" => return self.file(statement, items),
            "next-server" => return self.next_server(statement, items),
            _ => only_value(items).and_then(|text| plain_parameter(name, &text)),
        };
        match assignment.as_ref().map(|assignment| &assignment.variable) {
            None => self.other(statement),
            Some(Variable::MinLease) => {
                let text = "A client can ask for a lease as short as a minute.";
                self.differs(statement, &[Field::LeaseTime], text);
            }
            Some(_) => {}
        }
        assignment
    }

    fn file(&mut self, statement: &Statement, items: &[Item]) -> Option<Assignment> {
        self.import.report.decides(&statement.place, &[Field::File]);
        Some(Assignment {
            variable: Variable::Sent(ScopeKey::File),
            value: self.value(statement, BOOT_FILE, &[], items)?,
        })
    }

    fn next_server(&mut self, statement: &Statement, items: &[Item]) -> Option<Assignment> {
        let fields = [Field::NextServer];
        self.import.report.decides(&statement.place, &fields);
        // Of several addresses of a name, dhcpd takes the first.
        let addresses = self.value(statement, SERVER_NAME, &[Type::Address], items)?;
        let first = *addresses.first_chunk::<4>()?;
        if first == [0; 4] {
            let text = "Muster cannot take a boot server away from some clients. If a wider scope names one, they get that.";
            self.differs(statement, &fields, text);
        }
        Some(Assignment {
            variable: Variable::Sent(ScopeKey::NextServer),
            value: first.to_vec(),
        })
    }

    fn option(&mut self, statement: &Statement, name: &str, items: &[Item]) -> Option<Assignment> {
        let (variable, code) = match name.split_once('.') {
            Some((space, _)) => {
                let code = self.sub_option_code(statement, space, name)?;
                let space = space.to_owned();
                (Variable::SubOption { space, code }, code)
            }
            None => {
                let code = self.option_code(statement, name)?;
                (Variable::Sent(ScopeKey::Option(code)), code)
            }
        };
        self.import
            .report
            .decides(&statement.place, &[variable.field()]);
        let own = self.definitions.own_option(name);
        let types = own.map(|option| option.types.clone()).unwrap_or_default();
        let value = self.value(statement, code, &types, items)?;
        Some(Assignment { variable, value })
    }

    /// The code of an option that Muster can send.
    fn option_code(&mut self, statement: &Statement, name: &str) -> Option<u8> {
        let Some(code) = self.definitions.code(name) else {
            self.refuse(
                statement,
                "The files do not define this option, so it is left out.",
            );
            return None;
        };
        if code == REQUEST_LIST {
            let text = "Clients get the options that they ask for, and PXE firmware also those of pxelinux.";
            self.leave_out(statement, &[Field::AnyOption], text);
            return None;
        }
        let subject = statement.subject();
        let may_set = self.import.may_set(code, &statement.place, &subject);
        may_set.then_some(code)
    }

    fn sub_option_code(&mut self, statement: &Statement, space: &str, name: &str) -> Option<u8> {
        if !self.definitions.is_plain_space(space) {
            let text = "Muster does not send the options of this space. It can send a whole option that is written in hexadecimal.";
            self.leave_out(statement, &[Field::AnyOption], text);
            return None;
        }
        let code = self.definitions.own_option(name).map(|option| option.code);
        if code.is_none() {
            self.refuse(
                statement,
                "The files do not define this option, so it is left out.",
            );
        }
        code
    }

    /// The bytes of a value, or of an expression after `=`.
    fn value(
        &mut self,
        statement: &Statement,
        code: u8,
        types: &[Type],
        items: &[Item],
    ) -> Option<Vec<u8>> {
        if let Some(expression) = expression_in(items) {
            let bytes = conditions::constant(expression, &self.definitions);
            if bytes.is_none() {
                let text = "The value is made from the request, which Muster cannot do. Clients do not get it.";
                self.leave_out(statement, &[], text);
            }
            return bytes;
        }
        if items.iter().skip(1).any(|item| is_word(item, "option")) {
            self.refuse(
                statement,
                "A `;` is missing, so the next statement is a part of this one. Both are left out.",
            );
            return None;
        }
        let fields = Vec::from_iter(items.iter().filter(|item| !is_word(item, ",")).cloned());
        if fields.is_empty() {
            self.leave_out(statement, &[], "Muster sends no option without a value.");
            return None;
        }
        let subject = statement.subject();
        self.import
            .option_value(code, types, &fields, &statement.place, &subject)
    }
}

fn is_further_branch(statement: &Statement) -> bool {
    matches!(statement.first(), "elsif" | "else")
}

/// Adds a setting for everyone after layers that are in the order of the file.
fn append(layers: &mut Vec<Layer>, setting: Setting) {
    match layers.last_mut() {
        Some(last) if last.is_for_everyone() => last.settings.push(setting),
        _ => layers.push(Layer {
            name: None,
            clients: Clients::EVERYONE,
            settings: vec![setting],
        }),
    }
}

/// The expression in the items of a value, if they are one.
fn expression_in(items: &[Item]) -> Option<&[Item]> {
    match items {
        [sign, expression @ ..] if is_word(sign, "=") => Some(expression),
        _ if items.iter().any(|item| is_word(item, "(")) => Some(items),
        _ => None,
    }
}

/// The one word after the name of a parameter, with or without `=`, in lower case.
fn only_value(items: &[Item]) -> Option<String> {
    match expression_in(items).unwrap_or(items) {
        [value] => Some(value.text().to_ascii_lowercase()),
        _ => None,
    }
}

/// A parameter whose value is a time, a flag or a name.
fn plain_parameter(name: &str, text: &str) -> Option<Assignment> {
    let switch = || match text {
        "on" | "true" | "1" | "01" => Some(vec![1]),
        "off" | "false" | "0" | "00" => Some(vec![0]),
        _ => None,
    };
    // A lease file writes a time as four bytes.
    let secs = || match text.split(':').count() {
        4 => text
            .split(':')
            .map(|byte| u8::from_str_radix(byte, 16).ok())
            .collect(),
        _ => values::number(text, 4),
    };
    let (variable, value) = match name {
        "default-lease-time" => (Variable::DefaultLease, secs()?),
        "max-lease-time" => (Variable::MaxLease, secs()?),
        "min-lease-time" => (Variable::MinLease, secs()?),
        "allow-booting" => (Variable::AllowsBooting, switch()?),
        "boot-unknown-clients" => (Variable::AllowsUnknown, switch()?),
        "use-host-decl-names" => (Variable::SendsLabels, switch()?),
        "ping-check" => (Variable::Pings, switch()?),
        "ignore-client-uids" => (Variable::IgnoresIdentifiers, switch()?),
        "vendor-option-space" => (Variable::VendorSpace, text.as_bytes().to_vec()),
        "site-option-space" => (Variable::SiteSpace, text.as_bytes().to_vec()),
        _ => return None,
    };
    Some(Assignment { variable, value })
}

/// What `allow`, `deny` and `ignore` set outside of a pool.
fn permission(whom: &[&str]) -> Option<Variable> {
    match whom {
        ["booting"] => Some(Variable::AllowsBooting),
        ["unknown-clients"] | ["unknown", "clients"] => Some(Variable::AllowsUnknown),
        _ => None,
    }
}

fn flag(variable: Variable, is_on: bool) -> Assignment {
    Assignment {
        variable,
        value: vec![u8::from(is_on)],
    }
}
