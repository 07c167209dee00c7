//! `cargo test` runs every scenario file as a test.

fn main() -> std::process::ExitCode {
    tested_omnipaxos::program().test()
}
