# Runs the linters, the first tier of tests and the API guard, and checks the dependencies for advisories.
name: check
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: true
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      # The API guard reads rustdoc's JSON, whose format changes between releases of Rust.
      - run: rustup toolchain install 1.100 --profile minimal --component clippy,rustfmt && rustup default 1.100
      - run: sudo apparmor_parser --replace docs/examples/shaketable.apparmor
      - run: make --keep-going check
  # RustSec also reports unmaintained, unsound and yanked crates, as warnings.
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - run: cargo install --locked cargo-audit --version 0.23.0
      - run: cargo audit --deny warnings
  # The README's two commands, with the newest Rust and each host's C compiler.
  readme:
    strategy:
      fail-fast: false
      matrix:
        host: [ubuntu-26.04, ubuntu-26.04-arm, macos-latest]
    runs-on: ${{ matrix.host }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - if: runner.os == 'Linux'
        run: sudo apparmor_parser --replace docs/examples/shaketable.apparmor
      - run: cargo run --bin shaketable-lite -- run scenarios/{paxos,raft,ring}/partitions.toml --seeds 0..4
      # With `CI` set, the tests of programs fail on a host that cannot run them.
      - run: |
          [ "$(uname -sm)" = "Linux x86_64" ] || unset CI
          cargo test --workspace
