//! A library that makes a disk slow when it is preloaded. `build.rs` compiles it.

use std::ffi::{c_int, c_long};
use std::time::Duration;

/// The number of the system call, on x86_64 and on arm64.
const FSYNC: c_long = if cfg!(target_arch = "x86_64") { 74 } else { 82 };

unsafe extern "C" {
    fn syscall(number: c_long, ...) -> c_long;
}

/// The milliseconds in the file that `SLOW_SYNC_FILE` names.
fn delay() -> Option<Duration> {
    let text = std::fs::read_to_string(std::env::var_os("SLOW_SYNC_FILE")?).ok()?;
    text.parse().ok().map(Duration::from_millis)
}

// SAFETY: it has the signature of the function that it replaces.
#[unsafe(no_mangle)]
extern "C" fn fsync(descriptor: c_int) -> c_int {
    std::thread::sleep(delay().unwrap_or_default());
    // SAFETY: this system call takes a file descriptor, and touches no memory.
    unsafe { syscall(FSYNC, descriptor) as c_int }
}

// SAFETY: it has the signature of the function that it replaces, and syncs at least as much.
#[unsafe(no_mangle)]
extern "C" fn fdatasync(descriptor: c_int) -> c_int {
    fsync(descriptor)
}
