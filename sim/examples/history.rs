//! Prints a linearizable history of a million operations on 1,000 registers, for benchmarking
//! `shaketable check`. The argument selects the format: `ndjson` or `edn`.

use std::io::{self, BufWriter, Write};

use shaketable_sim::base::rng::Seed;

const OPERATIONS: u64 = 1_000_000;
const REGISTERS: usize = 1_000;
const PROCESSES: usize = 20;

fn main() -> io::Result<()> {
    let is_edn = match std::env::args().nth(1).as_deref() {
        Some("edn") => true,
        Some("ndjson") => false,
        _ => return Err(io::Error::other("usage: history ndjson|edn")),
    };
    let mut out = BufWriter::new(io::stdout().lock());
    let mut rng = Seed(0).stream("history");
    let mut registers = [None; REGISTERS];
    // The pending operation of each process: its key, and its value if it is a write.
    let mut pending: [Option<(usize, Option<u64>)>; PROCESSES] = [None; PROCESSES];
    let (mut invoked, mut index, mut time) = (0, 0, 0);
    while index < 2 * OPERATIONS {
        let process = rng.below(PROCESSES as u64) as usize;
        let (kind, key, written, value) = match pending[process].take() {
            Some((key, written)) => {
                registers[key] = written.or(registers[key]);
                ("ok", key, written, registers[key])
            }
            None if invoked < OPERATIONS => {
                invoked += 1;
                let (key, written) = (rng.below(REGISTERS as u64) as usize, (rng.below(2) == 0).then_some(invoked));
                pending[process] = Some((key, written));
                ("invoke", key, written, written)
            }
            None => continue,
        };
        let f = if written.is_some() { "write" } else { "read" };
        let value = value.map_or(if is_edn { "nil" } else { "null" }.to_owned(), |value| value.to_string());
        time += rng.between(1, 1_000);
        if is_edn {
            write!(out, "{{:index {index}, :time {time}, :type :{kind}, :process {process}, ")?;
            writeln!(out, ":f :{f}, :value [{key} {value}]}}")?;
        } else {
            write!(out, r#"{{"type":"{kind}","process":{process},"f":"{f}","#)?;
            writeln!(out, r#""key":{key},"value":{value},"time":{time}}}"#)?;
        }
        index += 1;
    }
    out.flush()
}
