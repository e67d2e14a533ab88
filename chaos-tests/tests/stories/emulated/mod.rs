//! Stories that run QEMU. An emulated machine takes a processor, so few of them run at once.

mod debian_installer;
mod discovery;
mod each_node;
mod firmware;
mod images;
mod install_debian;
mod install_disk;
mod ipv6;
mod leader_dies;
mod loaders;
mod local_disk;
mod package;
mod pages;
mod readme;
mod try_os;
mod tutorial;
mod unknown_machine;
mod virtual_media;
