//! Test: the program refuses a history that never ends, in time.
//!
//! No file is endless, but a stream can be.

use std::io::{self, BufReader};

use shaketable_sim::check::linearizable::Budget;
use shaketable_sim::check::transactions::Assumptions;

use super::calls::{Keyed, MOST_MISTAKES};
use super::check::model::CheckOptions;
use super::{HistoryOptions, check};
use crate::scale::scaled;

/// Repeats these bytes forever.
struct Endless(&'static [u8]);

impl io::Read for Endless {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let some = buffer.len().min(self.0.len());
        buffer[..some].copy_from_slice(&self.0[..some]);
        Ok(some)
    }
}

#[test]
fn what_has_no_end_is_not_waited_for_sampled() {
    let budget = Budget { states: 1_000, bytes: 100_000 };
    let options = CheckOptions { budget, level: None, assume: Assumptions::default(), so_far: &|_| {} };
    for (head, tail) in [
        (&b"{\"type\":\""[..], &b"xxxxxxxxxxxxxxxx"[..]),
        (b"{:type \"", b"xxxxxxxxxxxxxxxx"),
        (b"{:type ", b"[]"),
        (b"{:type ", b"#_ "),
        (b"; ", b"xxxxxxxxxxxxxxxx"),
        (b"0 :invoke ", b"xxxxxxxxxxxxxxxx"),
        (b"process,type,f,value\n\"", b"xxxxxxxxxxxxxxxx"),
        (b"{:a ", b"["),
        (b"[", b"7 "),
        (b"[", b"{:process 0, :type :invoke, :f :read} "),
    ]
    .into_iter()
    .step_by(scaled(3, 1))
    {
        let input = Box::new(BufReader::new(io::Read::chain(head, Endless(tail))));
        let how = HistoryOptions {
            format: None,
            model: None,
            keyed: Keyed::Auto,
            renames: Vec::new(),
            strict_cas: false,
            initial: None,
            options,
        };
        let mistakes = check(input, &how, &|_| {}).expect_err("it has no end");
        assert!(!mistakes.is_empty() && mistakes.len() <= MOST_MISTAKES);
    }
}
