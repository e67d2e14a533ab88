//! Derives keys and hashes from passwords by Argon2, and gives its memory back to the system afterwards.
//!
//! The allocator would keep that memory: 19 MiB after a login, and 64 MiB after a backup.

use argon2::{Argon2, Block, Error};
use nix::libc;

/// A multiple of every page size of Linux.
const PAGE: usize = 64 << 10;

/// As [`Argon2::hash_password_into`].
pub fn derive_from_password(
    argon2: &Argon2<'_>,
    password: &str,
    salt: &[u8],
    out: &mut [u8],
) -> Result<(), Error> {
    let count = argon2.params().block_count();
    let mut blocks = Vec::new();
    blocks
        .try_reserve_exact(count)
        .map_err(|_| Error::OutOfMemory)?;
    blocks.resize(count, Block::new());
    let done = argon2.hash_password_into_with_memory(password.as_bytes(), salt, out, &mut blocks);
    release(blocks);
    done
}

fn release(mut blocks: Vec<Block>) {
    let start = blocks.as_mut_ptr().cast::<u8>();
    let skipped = start.addr().next_multiple_of(PAGE) - start.addr();
    let length = size_of_val(blocks.as_slice()).saturating_sub(skipped) / PAGE * PAGE;
    // SAFETY: these whole pages are inside `blocks`, which nobody reads any more. If the call fails, they stay.
    unsafe {
        libc::madvise(
            start.wrapping_add(skipped).cast(),
            length,
            libc::MADV_DONTNEED,
        )
    };
}
