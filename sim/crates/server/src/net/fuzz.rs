//! The fuzz target of the bytes on a connection.

use std::fmt::Debug;

use serde::Serialize;
use serde::de::DeserializeOwned;
use shaketable_sim::base::id::NodeId;
use shaketable_sim::node::encoding::{decode, encode};
use shaketable_sim::spec::register::{Op, Ret};

use super::lines::{Lines, TooLong};
use super::wire::tests::LINES;
use super::wire::{Greeting, Request, Response, check_command};
use crate::deployment::Deployment;
use crate::fuzz_runner::Fuzz;

const LIMIT: usize = 200;

/// Returns the lines of an input that arrives in pieces, and whether a line was too long.
fn split(input: &[u8], piece: usize) -> (Vec<Vec<u8>>, bool) {
    let (mut lines, mut taken) = (Lines::default(), Vec::new());
    for bytes in input.chunks(piece) {
        lines.push(bytes);
        loop {
            match lines.pop(LIMIT) {
                Ok(Some(line)) => taken.push(line),
                Ok(None) => break,
                Err(TooLong) => return (taken, true),
            }
        }
        assert!(lines.pending() <= LIMIT);
    }
    (taken, false)
}

fn read<T: Serialize + DeserializeOwned + PartialEq + Debug>(line: &[u8]) -> Option<T> {
    let value = decode(line).ok()?;
    assert_eq!(decode::<T>(&encode(&value).unwrap()).unwrap(), value);
    Some(value)
}

#[test]
fn connections_sampled() {
    let addresses = ["127.0.0.1:1", "127.0.0.1:2"].map(|address| address.parse().unwrap());
    let deployment = Deployment::new("store", &addresses).unwrap();
    let words =
        &["\n", "\"", "[", "{", ",", "null", "-1", "0", "65535", "4294967296", "1e999", "n0", "#", ".", "\\u0000"];
    let seeds = LINES.map(|seed| seed.as_bytes().to_vec()).to_vec();
    Fuzz { name: "connections", seeds, words, inputs: 10_000 }.run(|input| {
        let mut parts = Vec::from_iter(input.split(|byte| *byte == b'\n').map(<[u8]>::to_vec));
        let too_long = parts.iter().position(|part| part.len() > LIMIT);
        parts.truncate(too_long.unwrap_or(parts.len() - 1));
        let expected = (parts, too_long.is_some());
        [1, 7, 1 << 16].into_iter().for_each(|piece| assert_eq!(split(input, piece), expected));

        for line in &expected.0 {
            if let Some(Ok(Some(peer))) = read::<Greeting>(line).map(|it| it.sender(&deployment, NodeId::at(1))) {
                deployment.check_node(peer).unwrap();
            }
            if let Some(Request::Command(command)) = read::<Request<Op>>(line) {
                drop(check_command(&command, &deployment));
            }
            read::<Response<Ret>>(line);
        }
    });
}
