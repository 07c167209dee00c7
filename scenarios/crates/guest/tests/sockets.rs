//! Control messages, socket options, IPv6 and the cluster's names.

use std::path::Path;

use shaketable_guest::ExitStatus;

use crate::common;
use crate::conformance::conforms;

#[test]
fn descriptors_and_credentials_pass_between_processes() {
    conforms("passing", &[]);
}

#[test]
fn tcp_options_take_effect() {
    conforms("tcp_options", &[]);
}

#[test]
fn udp_options_take_effect() {
    conforms("udp_options", &[]);
}

#[test]
fn a_machine_has_ipv6_and_a_name_server() {
    let directory = common::directory("cluster");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/probes/cluster.c");
    common::compile(&source, &directory, &["-Wl,--no-as-needed", "-lresolv"]);
    let (lines, status) = common::simulate(common::config(&directory), 0).expect("the run completes");
    assert_eq!(status, ExitStatus::Code(0), "{lines:#?}");
}
