//! Tests of `disk/stall.rs`.

use std::time::Duration;

use muster_raft::test_support::internals::disk_stall::Pending;

#[tokio::test(start_paused = true)]
async fn a_write_without_an_end_is_a_fault_and_its_end_mends_it() {
    let pending = Pending::default();
    let runtime = tokio::runtime::Handle::current();
    let (begun, wait_begun) = std::sync::mpsc::channel();
    let (end, wait_end) = std::sync::mpsc::channel::<()>();
    let writer = std::thread::spawn({
        let pending = pending.clone();
        move || {
            // The thread reads the paused clock of the test.
            let _entered = runtime.enter();
            pending.write(|| {
                begun.send(()).unwrap();
                wait_end.recv().unwrap();
            });
        }
    });
    wait_begun.recv().unwrap();
    assert_eq!(pending.fault(), None);
    tokio::time::advance(Duration::from_secs(7)).await;
    let said = pending.fault().unwrap();
    assert!(said.contains("check the disk"), "{said}");
    // Writes that go well beside it do not hide it.
    pending.write(|| ());
    assert!(pending.fault().is_some());
    end.send(()).unwrap();
    writer.join().unwrap();
    assert_eq!(pending.fault(), None);
}
