# The entry points for development. `make help` lists them: `##@` starts a group, and `##` describes a target.

.DEFAULT_GOAL := check

# No check may reach the container engine of the host.
export SHAKETABLE_ENGINE = none

##@ Everyday
.PHONY: help check lint test acceptance doc api binary reference book dist

help: ## List the targets.
	@awk -v command='make ' -f .ci/help.awk $(MAKEFILE_LIST)

check: lint test doc api ## Run lint, test, doc and api, which every commit must pass. This is the default target.

lint: ## Check formatting, and run clippy.
	cargo fmt --all --check
	cargo clippy --workspace --all-targets --features benchmarks --quiet --keep-going -- -D warnings
	cargo clippy --workspace --test 'acceptance*' --features benchmarks --quiet --keep-going -- -D warnings

test: ## Run the first tier of tests, and the doctests.
	cargo test --workspace

acceptance: ## Run the second tier of tests with the release build. Example: ONLY=programs::suites
	cargo test --release --workspace --test 'acceptance*' --no-fail-fast -- --include-ignored $(ONLY)

doc: ## Build the API documentation, with private items and the protocols' overviews.
	RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items --quiet

api: ## Build and test the examples and the template of the last release, unchanged.
	.ci/api

binary: ## Build target/release/shaketable.
	cargo build --release -p shaketable

reference: ## Generate docs/reference/generated from the declarations in the code.
	RENEW_PAGE=1 cargo test --workspace --lib --test integration reference_page

book: ## Build the manual in target/book, and check its links. Needs mdBook 0.5 or micromamba.
	.ci/book

dist: ## Package a static binary as a tarball, a Debian package and a Python wheel in target/dist. Needs Debian or Ubuntu, and python3-venv.
	.ci/dist/build

##@ Long checks
.PHONY: ci checked samples demo hunt verdicts mutants fuzz programs harnesses clock-steps suites check-ext4
.PHONY: instructions script-tests viewer portability dist-test scale-test

ci: ## Run every step of CI, including the nightly ones. It skips those that have passed with the same inputs.
	bash .ci/run --all

checked: ## Run the second tier with overflow checks and debug assertions, before a publication. Example: ONLY=conformance
	cargo test --profile checked --workspace --test 'acceptance*' --no-fail-fast -- --include-ignored $(ONLY)

samples: ## Run the tests that sample, of both tiers, at their full size and with the release build.
	SHAKETABLE_TEST_SCALE=full cargo test --release --workspace --lib --test '*' --no-fail-fast _sampled -- --include-ignored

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

instructions: ## Compare instruction counts with the recorded figures, and report code size. Needs valgrind.
	.ci/instructions

script-tests: ## Test the Python scripts of CI and of the benchmarks. Needs Python 3.11.
	cd .ci && python3 -B -m unittest discover --quiet -s bench
	cd .ci && python3 -B -m unittest discover --quiet -s bench/benchmark/etcd
	cd .ci && python3 -B -m unittest --quiet pipeline.selftest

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
.PHONY: bench

bench: ## Run the microbenchmarks, or the benchmark NAME. NAME=help lists them. Example: NAME=detection ONLY=^raft
	@$(MAKE) --no-print-directory -f .ci/bench/Makefile $(if $(filter command line,$(origin NAME)),$(NAME),micro)
