//! The calls that are timed. A command that reads or changes many objects belongs here.

/// Command lines without `muster`, and the lists of the console. `site.yaml` is the site as it is, `changed.yaml` has another
/// label on each machine, and `rack.yaml` and `rack.csv` have the rack r1. The order matters: some calls undo others.
pub const ALL: &str = "\
status
doctor
machines list
machines list -o name
machines list -o json
machines list --fields name,address,status
machines list --sort -labels.rack
machines list --where hardware.disks.serial=D7-3
machines list -l rack=r1
machines describe m7
machines known-hosts
machines boots
machines claims
machines pools
reservations list
leases list
zones names lab.example
jobs list
sets list
ansible-inventory --list
ansible-inventory --host m7
events list
events list -o json
audit list --key m7
audit verify
history machine m7
export exported
backup site.backup --passphrase-file passphrase
support bundle
diff -f site.yaml
apply -f site.yaml
apply -f rack.yaml
machines import rack.csv
machines patch -l rack=r1 -p description:patched --yes
machines label -l rack=r1 row=7 --yes
machines install -l rack=r1 --bootenv image --reinstall --yes
machines cancel -l rack=r1 --yes
run hosts m51 --dry-run
run hosts -l rack=r1 --dry-run
run hello -l rack=r1 --yes
machines claim --pool ci --holder bench --count 10
params set timezone Europe/Paris
profiles patch all -p description:patched
apply -f changed.yaml
GET events?limit=100
GET search/machines?fields=name,uuid,macs,labels,bootenv,install,locked,available,bmc,status,status_flag,disk,in_use&limit=5000
GET boots?limit=5000
GET pooled
GET leases?limit=5000";
