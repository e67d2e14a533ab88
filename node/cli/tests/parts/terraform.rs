//! Tests of `terraform.rs`.

use std::fs;

use clap::Parser as _;
use muster_cli::test_support::terraform::{HOSTS, arguments, install, platform};
use muster_terraform::Login;

const VERSION: &str = env!("CARGO_PKG_VERSION");

#[test]
fn a_second_install_replaces_the_first_for_both_programs() {
    let dir = tempfile::tempdir().unwrap();
    let (program, mirror) = (dir.path().join("muster"), dir.path().join("mirror"));
    for contents in ["old", "new"] {
        fs::write(&program, contents).unwrap();
        install(&program, &mirror).unwrap();
    }
    for host in HOSTS {
        let package = mirror.join(format!("{host}/muster/muster/{VERSION}/{}", platform()));
        let copy = package.join(format!("terraform-provider-muster_v{VERSION}"));
        assert_eq!(fs::read_to_string(copy).unwrap(), "new");
        assert_eq!(fs::read_dir(package).unwrap().count(), 1);
    }
}

#[test]
fn the_attributes_of_the_provider_are_flags() {
    let endpoints = ["https://n1:8092".to_owned(), "https://n2:8092".to_owned()];
    let login = Login {
        endpoints: Some(endpoints.to_vec()),
        password: Some("--a=b".to_owned()),
        ..Login::default()
    };
    let read = muster_cli::Cli::try_parse_from(arguments(&login)).unwrap();
    assert_eq!(read.connection.endpoint, endpoints);
    assert_eq!(read.connection.password, login.password);
}
