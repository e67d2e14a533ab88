//! What holders were told, and what has really happened on the machines. It never reads the state of the cluster.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

/// A machine that has somebody's data on its disks.
struct Use {
    holder: String,
    /// Whether the holder has asked for its release. Until then it works on the machine.
    is_given_back: bool,
}

/// Each method that can fail says which rule is broken.
#[derive(Default)]
pub struct Ledger {
    /// The machines that each holder was told first.
    told: BTreeMap<String, Vec<Uuid>>,
    /// The holders that want their machines no more.
    gone: BTreeSet<String>,
    uses: BTreeMap<Uuid, Use>,
}

impl Ledger {
    /// How many claims were granted.
    pub fn granted(&self) -> usize {
        self.told.len()
    }

    /// A holder has asked for `count` machines, and a node has named these.
    pub fn grant(&mut self, holder: &str, count: u32, machines: &[Uuid]) -> Result<(), String> {
        if let Some(first) = self.told.get(holder) {
            if first != machines {
                return Err(format!(
                    "the same claim gives {holder} first {first:?} and then {machines:?}"
                ));
            }
            return Ok(());
        }
        if machines.len() != count as usize {
            return Err(format!(
                "{holder} has claimed {count} machines, and is given {machines:?}"
            ));
        }
        self.told.insert(holder.to_owned(), machines.to_vec());
        machines
            .iter()
            .try_for_each(|it| self.hand_over(*it, holder))
    }

    fn hand_over(&mut self, machine: Uuid, holder: &str) -> Result<(), String> {
        let new = Use {
            holder: holder.to_owned(),
            is_given_back: false,
        };
        match self.uses.insert(machine, new) {
            None => Ok(()),
            Some(old) if old.is_given_back => Err(format!(
                "{machine} is given to {holder} before the data of {} is erased",
                old.holder
            )),
            Some(old) => Err(format!(
                "{machine} has two holders: {} and {holder}",
                old.holder
            )),
        }
    }

    /// A node has told a holder that too few machines are free.
    pub fn refuse(&self, holder: &str) -> Result<(), String> {
        match self.told.get(holder) {
            Some(first) => Err(format!(
                "the same claim gives {holder} first {first:?} and then nothing"
            )),
            None => Ok(()),
        }
    }

    /// A holder stops its work, before it asks for the release.
    pub fn leave(&mut self, holder: &str) {
        self.gone.insert(holder.to_owned());
        for used in self.uses.values_mut().filter(|it| it.holder == holder) {
            used.is_given_back = true;
        }
    }

    /// Whether a holder has left. No later one has its name.
    pub fn has_left(&self, holder: &str) -> bool {
        self.gone.contains(holder)
    }

    /// The script of a release has run on a machine.
    pub fn erase(&mut self, machine: Uuid, has_succeeded: bool) -> Result<(), String> {
        if let Some(used) = self.uses.get(&machine).filter(|it| !it.is_given_back) {
            return Err(format!(
                "{machine} is erased while {} holds it",
                used.holder
            ));
        }
        if has_succeeded {
            self.uses.remove(&machine);
        }
        Ok(())
    }

    /// The cluster says that all machines are free.
    pub fn check_all_erased(&self) -> Result<(), String> {
        match self.uses.first_key_value() {
            Some((machine, used)) => Err(format!(
                "{machine} is free, and still has the data of {}",
                used.holder
            )),
            None => Ok(()),
        }
    }
}
