# Runs every step of CI. See .ci/README.md.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # The steps install Debian's servers as root, and need ptrace and namespaces.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
      # Podman cannot keep its overlays on that of the container.
      volumes: ["/tmp"]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/install curl postgresql procps python3-pip python3-venv
      # Other tools of these steps need user namespaces too, which Shaketable's profile does not give them.
      - run: sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: rustup component add clippy rustfmt && rustup target add aarch64-apple-darwin x86_64-pc-windows-msvc
      - run: cargo install --locked mdbook --version 0.5.4
      - run: make ci
