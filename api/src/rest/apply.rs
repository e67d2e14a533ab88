//! Writes of many objects in one step: `muster apply`, its sets, and content.

pub mod built_in;
pub mod bundle;
pub mod content;
pub mod merged;
pub mod problems;
pub mod sets;
mod upgrade_trial;
