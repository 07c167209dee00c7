# A nightly sweep as a matrix of GitHub Actions: copy it to .github/workflows. Each night has seeds of its own, the same in all shards,
# because they follow from the number of the run.
#
# A shard that finds a violation is red, and uploads its file like any other. The merge runs in any case: it reports the whole sweep, and names
# the missing shards. All jobs share one executable. Whoever changes the list of shards must change the count in the command, too.
name: sweep
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
env:
  SEEDS: ${{ github.run_number }}0000..${{ github.run_number }}1000
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: cargo build --release
      - uses: actions/upload-artifact@v7
        with:
          name: executable
          path: target/release/shaketable
  shard:
    needs: build
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: executable
      - run: chmod +x shaketable && ./shaketable run scenarios --seeds "$SEEDS" --shard ${{ matrix.shard }}/8 --out shards
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: shard-${{ matrix.shard }}
          path: shards
          if-no-files-found: error
          overwrite: true # a shard may be run again
  merge:
    needs: shard
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: executable
      - uses: actions/download-artifact@v8
        with:
          pattern: shard-*
          path: shards
      - run: chmod +x shaketable && ./shaketable merge shards --out cases
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: cases
          path: cases
          if-no-files-found: ignore
