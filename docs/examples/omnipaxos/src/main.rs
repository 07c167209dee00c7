//! `cargo run --release -- run`, and every other command of Shaketable.

fn main() -> std::process::ExitCode {
    tested_omnipaxos::program().main()
}
