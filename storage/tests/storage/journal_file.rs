//! Sealed files of the journal that released versions wrote stay readable.

use muster_storage::journal::JournalEntry;
use muster_storage::journal_file::{pack, unpack};
use muster_storage::model::Sha256;

/// The first file of the audit record, from the data directory that `node/tests/program/offered` keeps of the version.
const OF_0_3_0: &[u8] = include_bytes!("journal-0.3.0.gz");

#[test]
fn a_file_of_0_3_0_is_read_and_its_chain_holds() {
    let entries = unpack(OF_0_3_0).unwrap();
    assert_eq!(entries.len(), 20);
    let mut previous = vec![0; 32];
    for (stored, number) in entries.iter().zip(1..) {
        let entry = JournalEntry::decode(stored).unwrap();
        assert_eq!((entry.number, &entry.previous.0), (number, &previous));
        assert_eq!(entry.encode().unwrap(), *stored);
        previous = Sha256::of(stored).0.to_vec();
    }
    let packed = pack(entries.iter().map(|stored| &**stored)).unwrap();
    assert_eq!(unpack(&packed).unwrap(), entries);
}
