# Each target is one or two cargo lines.

.PHONY: check book dist dist-test portability test lint doc api viewer programs snapshots defects planted maze clock-steps harnesses suites check-ext4 demo hunt verdicts build-times rebuilds shrink-table bench growth detection mechanisms clean-hunts peers instructions fuzz ci scale-test

# No check may reach the container engine of the host.
export SHAKETABLE_ENGINE = none

check: lint test doc api ## Everything that a commit must pass.

lint:
	cargo fmt --all --check
	cargo clippy --workspace --all-targets --features benchmarks --quiet --keep-going -- -D warnings

test:
	cargo test --workspace

doc:
	RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items --quiet

api: ## Compares the public API with every release. Needs Python 3.11.
	.ci/api

book: ## The manual as a searchable book in target/book, with its links checked. Needs mdBook 0.5 or micromamba.
	.ci/book

dist: ## A static binary as a tarball, a Debian package and a Python wheel, in target/dist. Needs Debian or Ubuntu, and python3-venv.
	.ci/dist/build

dist-test: dist ## Installs and uses each package, without Rust and without privileges.
	.ci/dist/test

portability: ## Type-checks the workspace for macOS and Windows.
	.ci/portability

viewer: ## The page that shows runs: types, lint, and tests in a real browser. Needs Node.js and Chromium.
	bash .ci/viewer

programs: ## A few seeds of the examples with real servers. Needs etcd, Redis, Node.js, Go and a JDK.
	cargo build --release -p shaketable
	.ci/programs

snapshots: ## Digests and CPU time of the examples, with and without snapshots.
	cargo build --release -p shaketable
	.ci/bench/snapshots.py 50
	.ci/bench/snapshots.py --branches

harnesses: ## The examples with containers, tests and assertions, with all their seeds.
	cargo build --release -p shaketable
	.ci/harnesses --full

suites: ## CPython's and Go's tests, natively and simulated. Needs libpython3.11-testsuite and Go.
	cargo build --release -p shaketable-guest --example run
	.ci/suites target/release/examples/run

check-ext4: ## The durability model against ext4 on a loop device. Needs root and e2fsprogs.
	EXT4_SEEDS=$(or $(EXT4_SEEDS),0..500) cargo test -p shaketable-guest --test integration agrees_with_ext4 -- --nocapture

demo: ## The main job: every scenario over its seeds.
	cargo run --release -- run scenarios

hunt: ## Hours of fresh seeds of every right protocol: for a night, not for a commit. It can be stopped, and goes on where it was.
	cargo run --release -- hunt scenarios/raft scenarios/paxos scenarios/synod scenarios/ring scenarios/dynamo scenarios/two-phase scenarios/three-phase scenarios/shards scenarios/transactions scenarios/files scenarios/registry scenarios/queue scenarios/zab scenarios/partitioned-log scenarios/stream-checkpoints scenarios/stream-acks scenarios/mapreduce --for 8h

verdicts: ## 20,000 fresh scenarios for the correct protocols, every planted bug with every harmless fault, and 3,000 combinations for programs. `make verdicts SEED=1 COUNT=500` repeats a part, and `ONLY=programs` selects one.
	cargo build --release -p shaketable
	SHAKETABLE_TESTED=$(CURDIR)/target/release/shaketable VERDICT_SCENARIOS=$(or $(COUNT),20000) VERDICT_PROGRAMS=$(or $(COUNT),3000) VERDICT_SEED=$(or $(SEED),$$(date +%s)) cargo test --workspace --test integration generated::$(ONLY) -- --nocapture

build-times: ## CPU time of three first builds, beside the last release.
	.ci/bench/build_times.py 4a6fc866

rebuilds: ## Regression cases of ten bugs in programs, after changes of timing and after their fixes. `SEED=1000` hunts other cases.
	REBUILD_BUGS="$(or $(ONLY),all)" REBUILD_SEED=$(or $(SEED),0) cargo test -p shaketable --test integration rebuilds::matrix -- --nocapture

shrink-table: ## How small the failures of all planted bugs become, and how fast.
	cargo run --release -- shrink scenarios/negative/*.toml --table --for 30s

bench: ## Every benchmark beside its reference, in one call, and the ratios at its end.
	cargo bench -p shaketable-sim -p shaketable-protocols --features benchmarks
	cargo run --quiet --release -p shaketable-sim --example ratios

growth: ## CPU time and memory at 1, 10 and 100 times the duration. `make growth ONLY="raft zab/lists"` measures some rows.
	cargo build --release -p shaketable
	.ci/bench/growth.py $(ONLY)

detection: ## CPU time that a hunt needs for each planted bug, from a minimal scenario. `make detection ONLY=^zab` selects bugs.
	cargo build --release -p shaketable
	.ci/bench/detection.py --only '$(ONLY)'

defects: ## CPU time that a hunt needs for published defects of real servers. `make defects ONLY=etcd FOR=120` measures a part.
	cargo build --release -p shaketable
	.ci/bench/defects.py --only '$(or $(ONLY),^(?!raft ))' --for $(or $(FOR),1800) $(if $(SET),--set $(SET))

planted: ## The same for defects planted in a small replicated server. `make planted SET=tuning FOR=20` measures a part.
	cargo build --release -p shaketable
	.ci/bench/defects.py --only '^raft $(ONLY)' --for $(or $(FOR),60) $(if $(SET),--set $(SET))

maze: ## How many successive rare events a hunt can chain in 600 runs.
	cargo build --release -p shaketable
	.ci/bench/maze.py

clock-steps: ## 200 runs each of four correct servers with clock steps. Needs etcd, Redis, PostgreSQL and NATS 2.10 on PATH.
	cargo build --release -p shaketable
	.ci/clock-steps $(ONLY)

mechanisms: ## What the hunt would find without each mechanism of its generator.
	cargo build --release -p shaketable
	.ci/bench/mechanisms.py --only '$(ONLY)'

clean-hunts: ## Ten CPU minutes of the default hunt for each correct protocol. `make clean-hunts ONLY="raft zab"` selects protocols.
	cargo build --release -p shaketable
	.ci/bench/clean_hunts.py $(ONLY)

peers: ## Shaketable beside published simulators and implementations of consensus, in one run.
	cd protocols/benches/peers && cargo run --release

instructions: ## Instruction counts and code size, compared with the recorded figures. Needs valgrind.
	.ci/instructions

fuzz: ## Every parser against what libFuzzer comes up with: `make fuzz`, or `make fuzz FOR=600 ONLY=histories`. Goes on where it was.
	bash .ci/fuzz $(or $(FOR),60) $(ONLY)

ci: ## Every step of CI, including those that have passed with the same inputs.
	bash .ci/run --force

scale-test: ## The recipes for clusters, run for real: a Slurm and a Dask of this machine alone. Needs packages; says which.
	bash .ci/try-recipes slurm dask
