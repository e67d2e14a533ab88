//! A library that shifts the wall clock when it is preloaded. `build.rs` compiles it.
//!
//! libfaketime cannot do this for a node: it allocates when jemalloc first reads the clock, which is a deadlock.

use std::ffi::{c_int, c_long};
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

/// The number of the system call, on x86_64 and on arm64.
const CLOCK_GETTIME: c_long = if cfg!(target_arch = "x86_64") { 228 } else { 113 };
const CLOCK_REALTIME: c_int = 0;
const NANOS_PER_SECOND: i64 = 1_000_000_000;

#[repr(C)]
struct Timespec {
    seconds: i64,
    nanos: i64,
}

unsafe extern "C" {
    fn syscall(number: c_long, ...) -> c_long;
}

/// The milliseconds in the file that `WALL_CLOCK_FILE` names.
fn read_offset() -> Option<i64> {
    let text = std::fs::read_to_string(std::env::var_os("WALL_CLOCK_FILE")?).ok()?;
    text.parse().ok()
}

/// Reads the file at most once in each second of the true time.
fn offset_millis(second: i64) -> i64 {
    static READ_AT: AtomicI64 = AtomicI64::new(0);
    static OFFSET: AtomicI64 = AtomicI64::new(0);
    if READ_AT.load(Relaxed) != second {
        OFFSET.store(read_offset().unwrap_or_default(), Relaxed);
        READ_AT.store(second, Relaxed);
    }
    OFFSET.load(Relaxed)
}

// SAFETY: it has the signature of the function that it replaces.
#[unsafe(no_mangle)]
extern "C" fn clock_gettime(clock: c_int, time: &mut Timespec) -> c_int {
    // SAFETY: this system call writes one `timespec`.
    let status = unsafe { syscall(CLOCK_GETTIME, clock, &raw mut *time) as c_int };
    if status == 0 && clock == CLOCK_REALTIME {
        let nanos = time.nanos + offset_millis(time.seconds) * 1_000_000;
        time.seconds += nanos.div_euclid(NANOS_PER_SECOND);
        time.nanos = nanos.rem_euclid(NANOS_PER_SECOND);
    }
    status
}
