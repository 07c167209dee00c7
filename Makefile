# The entry points for development. `make help` lists them: `##@` starts a group, and `##` describes a target.

.DEFAULT_GOAL := check

# No check may reach the container engine of the host.
export SHAKETABLE_ENGINE = none

##@ Everyday
.PHONY: help check lint test acceptance doc api binary book dist

help: ## List the targets.
	@awk -f .ci/help.awk $(MAKEFILE_LIST)

check: lint test doc api ## Run lint, test, doc and api, which every commit must pass. This is the default target.

lint: ## Check formatting, and run clippy.
	cargo fmt --all --check
	cargo clippy --workspace --all-targets --features benchmarks --quiet --keep-going -- -D warnings
	cargo clippy --workspace --test 'acceptance*' --features benchmarks --quiet --keep-going -- -D warnings

test: ## Run the first tier of tests, and the doctests.
	cargo test --workspace

acceptance: ## Run the second tier of tests with the release build. Example: ONLY=programs::suites
	cargo test --release --workspace --test 'acceptance*' --no-fail-fast -- --include-ignored $(ONLY)

doc: ## Build the API documentation, with private items.
	RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items --quiet

api: ## Compare the public API with every release. Needs Rust 1.95 and Python 3.11.
	.ci/api

binary: ## Build target/release/shaketable.
	cargo build --release -p shaketable

book: ## Build the manual in target/book, and check its links. Needs mdBook 0.5 or micromamba.
	.ci/book

dist: ## Package a static binary as a tarball, a Debian package and a Python wheel in target/dist. Needs Debian or Ubuntu, and python3-venv.
	.ci/dist/build

##@ Long checks
.PHONY: ci checked samples demo hunt verdicts mutants fuzz programs harnesses clock-steps suites check-ext4
.PHONY: instructions viewer portability dist-test scale-test

ci: ## Run every step of CI, including the nightly ones and those that have passed with the same inputs.
	bash .ci/run --all --force

checked: ## Run the second tier with overflow checks and debug assertions. Example: ONLY=conformance
	cargo test --profile checked --workspace --test 'acceptance*' --no-fail-fast -- --include-ignored $(ONLY)

samples: ## Run the tests that sample, of both tiers, at their full size and with the same build.
	SHAKETABLE_TEST_SCALE=full cargo test --profile checked --workspace --lib --test '*' --no-fail-fast _sampled -- --include-ignored

demo: ## Run every file in scenarios/ with all its seeds. This is not `shaketable demo`.
	cargo run --release -- run scenarios

hunt: ## Hunt the correct protocols with new seeds for 8 hours. It resumes after an interruption.
	cargo run --release -- hunt scenarios/raft scenarios/paxos scenarios/synod scenarios/ring scenarios/dynamo scenarios/two-phase scenarios/three-phase scenarios/shards scenarios/transactions scenarios/files scenarios/registry scenarios/queue scenarios/zab scenarios/partitioned-log scenarios/stream-checkpoints scenarios/stream-acks scenarios/mapreduce --for 8h

verdicts: ## Check the verdicts of 5,000 generated scenarios of correct protocols, every planted bug with every harmless fault, 600 scenarios of programs, 300 workflows and 600 commits. Example: SEED=1 COUNT=500 ONLY=programs
	SHAKETABLE_TEST_SCALE=full VERDICT_SCENARIOS=$(or $(COUNT),5000) VERDICT_PROGRAMS=$(or $(COUNT),600) VERDICT_WORKFLOWS=$(or $(COUNT),300) VERDICT_COMMITS=$(or $(COUNT),600) VERDICT_SEED=$(or $(SEED),$$(date +%s)) cargo test --release --workspace --test acceptance generated::$(ONLY) -- --include-ignored --nocapture

mutants: ## Check that the tests of the verdicts' crate detect its mutants. Needs cargo-mutants. Example: ONLY=necessity
	cargo mutants --no-config --gitignore true -p shaketable-verdicts --re '$(ONLY)' --output target -- --lib

fuzz: ## Run each fuzz target with libFuzzer for 60 s, from the saved corpus. Needs a C++ compiler. Example: FOR=600 ONLY=histories
	bash .ci/fuzz $(or $(FOR),60) $(ONLY)

programs: binary ## Run a few seeds of the examples with real servers. Needs etcd, Redis, Node.js, Go and a JDK.
	.ci/programs

harnesses: binary ## Run the examples with containers, test commands and assertions, with all their seeds.
	.ci/harnesses --full

clock-steps: binary ## Run four correct servers with clock steps, 200 seeds each. Needs etcd, Redis, PostgreSQL and NATS 2.10 on PATH. Example: ONLY=redis
	.ci/clock-steps $(ONLY)

suites: ## Run CPython's and Go's tests natively and in the simulator. Needs libpython3.11-testsuite and Go.
	cargo build --release -p shaketable-guest --example run
	.ci/suites target/release/examples/run

check-ext4: ## Compare the durability model with ext4 on a loop device. Needs root and e2fsprogs. Example: EXT4_SEEDS=0..50
	EXT4_SEEDS=$(or $(EXT4_SEEDS),0..500) cargo test --release --workspace --test acceptance agrees_with_ext4 -- --include-ignored --nocapture

instructions: ## Compare instruction counts and code size with the recorded figures. Needs valgrind.
	.ci/instructions

viewer: ## Type-check and lint the HTML viewer, and test it in a browser. Needs Node.js and Chromium.
	bash .ci/viewer

portability: ## Type-check the workspace for macOS and Windows.
	.ci/portability

dist-test: dist ## Install and use each package, without Rust or root, and check the packaged crates.
	.ci/dist/crates
	.ci/dist/test

scale-test: ## Run the Slurm and Dask recipes on this machine. It names any packages that are missing.
	bash .ci/try-recipes slurm dask

##@ Benchmarks
.PHONY: bench peers growth speed snapshots build-times detection mechanisms clean-hunts defects planted maze
.PHONY: slow-tests rates shrink-table rebuilds explanations protocol-fixes

bench: ## Run the microbenchmarks and their references, and print the ratios.
	cargo bench -p shaketable-sim -p shaketable-protocols --features benchmarks
	cargo run --quiet --release -p shaketable-sim --example ratios

peers: ## Compare speed with published simulators and consensus libraries.
	cd protocols/benches/peers && cargo run --release

growth: binary ## Measure CPU time and memory at 1, 10 and 100 times the duration of a run. Example: ONLY="raft zab/lists"
	.ci/bench/growth.py $(ONLY)

speed: binary ## Compare the CPU time of five real systems with another binary and with native runs. Example: BASELINE=/usr/bin/shaketable ONLY=etcd
	.ci/bench/speed.py $(BASELINE) --only '$(ONLY)'

snapshots: binary ## Compare the digests and CPU time of the examples with and without snapshots.
	.ci/bench/snapshots.py 50
	.ci/bench/snapshots.py --branches

build-times: ## Compare the CPU time of three clean builds with the last release.
	.ci/bench/build_times.py 724f996e

slow-tests: ## List the tests of the first tier that take over 2 CPU seconds. Example: ONLY=hunt::
	.ci/bench/slow_tests.py --only '$(ONLY)'

detection: binary ## Measure the CPU time that a hunt needs for each planted bug of the protocols. Example: ONLY=^zab
	.ci/bench/detection.py --only '$(ONLY)'

mechanisms: binary ## Estimate how many planted bugs a hunt finds without each mechanism of its generator. Example: ONLY=^zab
	.ci/bench/mechanisms.py --only '$(ONLY)'

clean-hunts: binary ## Count false alarms in a hunt of ten CPU minutes for each correct protocol. Example: ONLY="raft zab"
	.ci/bench/clean_hunts.py $(ONLY)

defects: binary ## Measure the CPU time that a hunt needs for published defects of real servers. Example: ONLY=etcd SET=tuning FOR=120
	.ci/bench/defects.py --only '$(or $(ONLY),^(?!raft ))' --for $(or $(FOR),1800) $(if $(SET),--set $(SET))

rates: binary ## Compare how often the hunts of two binaries hit the planted defects, in 28 CPU minutes. Example: BASELINE=/usr/bin/shaketable SET=tuning
	.ci/bench/rates.py $(BASELINE) --only '$(ONLY)' $(if $(FOR),--for $(FOR)) $(if $(SET),--set $(SET))

planted: binary ## Measure the CPU time that a hunt needs for defects planted in a small Raft server. ONLY selects defects. Example: SET=tuning FOR=20
	.ci/bench/defects.py --only '^raft $(ONLY)' --for $(or $(FOR),60) $(if $(SET),--set $(SET))

maze: binary ## Measure how many successive rare events a hunt reaches in 600 runs.
	.ci/bench/maze.py

shrink-table: ## Measure the size and time of shrinking a failure of each planted bug.
	cargo run --release -- shrink scenarios/negative/*.toml --table --for 30s

rebuilds: ## Run the regression cases of ten bugs in programs after timing changes, and after their fixes. Example: ONLY=lease SEED=1000
	REBUILD_BUGS="$(or $(ONLY),all)" REBUILD_SEED=$(or $(SEED),0) cargo test --release --workspace --test acceptance rebuilds::matrix -- --include-ignored --nocapture

explanations: binary ## Compare the explanations of Paxos, Raft and the ring with their planted bugs. Example: ONLY=^ring
	.ci/bench/explanations.py --only '$(ONLY)'

protocol-fixes: binary ## Judge the cases of their planted bugs after a fix, and after a change of timing. Example: ONLY=^ring
	.ci/bench/protocol_fixes.py --only '$(ONLY)'
