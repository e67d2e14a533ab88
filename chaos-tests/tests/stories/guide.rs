//! Takes commands and settings from a page of the manual, so that a story runs what users read.

use anyhow::{Context, Result};
use muster_chaos::lab::node::{CliAnswer, LabNode};

/// The text of a page.
pub struct Guide(pub &'static str);

impl Guide {
    /// The first line that begins with these words, without a prompt.
    pub fn line(&self, start: &str) -> Result<&'static str> {
        let lines = self.0.lines();
        let mut commands = lines.map(|line| line.trim().trim_start_matches("$ "));
        commands
            .find(|line| line.starts_with(start))
            .with_context(|| format!("no line of the guide begins with `{start}`"))
    }

    /// The first block of code that begins with these words.
    pub fn block(&self, start: &str) -> Result<&'static str> {
        let mut blocks = self.0.split("```").map(str::trim);
        blocks
            .find(|block| block.starts_with(start))
            .with_context(|| format!("no block of the guide begins with `{start}`"))
    }

    /// The value of a line of `muster.env`.
    pub fn setting(&self, name: &str) -> Result<&'static str> {
        let (_, value) = self.line(name)?.split_once('=').context("no value")?;
        Ok(value.trim_matches('\''))
    }

    /// Runs the first command `muster …` that begins with these words.
    pub fn run(&self, node: &LabNode, start: &str) -> Result<CliAnswer> {
        let words = self.line(&format!("muster {start}"))?.split_whitespace();
        node.cli(&Vec::from_iter(words.skip(1)))
    }
}
