//! Remembers the classes of a client while one packet is decided. Many rules ask for them, and a site can have hundreds.

use std::cell::RefCell;
use std::ops::Deref;
use std::rc::Rc;

use crate::Subnet;
use crate::command::DhcpClient;

/// Where a class stands. Places are sorted in the order in which classes count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::state) enum ClassPlace {
    Reservation(usize),
    Subnet(usize),
    Site(usize),
}

/// The classes of a client in one subnet.
#[derive(Debug)]
struct FoundClasses {
    subnet: String,
    places: Vec<ClassPlace>,
}

/// A client whose classes are found when a rule first asks, once for each subnet. Copies share what is found.
///
/// It holds for one state. Make a new one when the state may have changed.
#[derive(Clone, Debug)]
pub struct Classified<'a> {
    client: &'a DhcpClient,
    /// The bootenv that counts in place of the one that its machine has now.
    pub(super) bootenv: Option<&'a str>,
    found: Rc<RefCell<Vec<FoundClasses>>>,
}

impl<'a> Classified<'a> {
    /// A client as it will be classified once its machine has this bootenv, if one is given.
    pub fn with_bootenv(client: &'a DhcpClient, bootenv: Option<&'a str>) -> Self {
        Self {
            client,
            bootenv,
            found: Rc::default(),
        }
    }

    /// The same client, which now asks for another address or lease time. No class depends on these.
    pub fn asking_as<'b>(&self, client: &'b DhcpClient) -> Classified<'b>
    where
        'a: 'b,
    {
        Classified {
            client,
            bootenv: self.bootenv,
            found: Rc::clone(&self.found),
        }
    }

    /// The places of its classes. Only the first call for a subnet runs `find`.
    pub(in crate::state) fn places_in(
        &self,
        subnet: &Subnet,
        find: impl FnOnce() -> Vec<ClassPlace>,
    ) -> Vec<ClassPlace> {
        if let Some(found) = self
            .found
            .borrow()
            .iter()
            .find(|it| it.subnet == subnet.name)
        {
            return found.places.clone();
        }
        let places = find();
        self.found.borrow_mut().push(FoundClasses {
            subnet: subnet.name.clone(),
            places: places.clone(),
        });
        places
    }
}

impl<'a> From<&'a DhcpClient> for Classified<'a> {
    fn from(client: &'a DhcpClient) -> Self {
        Self::with_bootenv(client, None)
    }
}

impl From<&Self> for Classified<'_> {
    fn from(client: &Self) -> Self {
        client.clone()
    }
}

impl Deref for Classified<'_> {
    type Target = DhcpClient;

    fn deref(&self) -> &DhcpClient {
        self.client
    }
}
