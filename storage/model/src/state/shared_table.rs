//! Tables that the state shares with its copies, so that a copy is made in no time while writes wait.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// A table that is copied only when it is changed while another state has it too.
#[derive(Clone, Debug, Default)]
pub(crate) struct SharedTable<T>(Arc<T>);

impl<T> Deref for SharedTable<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T: Clone> DerefMut for SharedTable<T> {
    fn deref_mut(&mut self) -> &mut T {
        Arc::make_mut(&mut self.0)
    }
}
