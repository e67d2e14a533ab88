//! What machines fetch, by HTTP and TFTP, from a tree over a node of one.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod support;

mod firmware;
mod hostile;
mod https;
mod install;
mod iso_serving;
mod iso_tables;
mod loaders;
mod metadata;
mod proxy_mode;
mod replay;
mod sharing;
mod tftp;
mod tftp_senders;
mod tree;
mod virtual_media;
