# The benchmarks of `make bench NAME=...`, which runs this file from the project's root.

.PHONY: help binary

help:
	@awk -v command='make bench NAME=' -f .ci/help.awk $(MAKEFILE_LIST)

binary:
	@$(MAKE) --no-print-directory binary

##@ Benchmarks
.PHONY: micro peers growth speed views snapshots build-times detection clean-hunts defects planted
.PHONY: slow-tests rates negatives rebuilds explanations protocol-fixes

micro: ## Run the microbenchmarks and their references, and print the ratios.
	cargo bench -p shaketable-sim -p shaketable-protocols --features benchmarks
	cargo run --quiet --release -p shaketable-sim --example ratios

peers: ## Compare speed with published simulators and consensus libraries.
	cd protocols/benches/peers && cargo run --release

growth: binary ## Measure CPU time and memory at 1, 10 and 100 times the duration of a run. Example: ONLY="raft zab/lists"
	.ci/bench/growth.py $(ONLY)

speed: binary ## Compare the CPU time of five real systems with another binary and with native runs. Example: BASELINE=/usr/bin/shaketable ONLY=etcd
	.ci/bench/speed.py $(BASELINE) --only '$(ONLY)'

views: binary ## Measure each view of a long run as a multiple of its simulation. Example: BASELINE=/usr/bin/shaketable ONLY=^raft
	.ci/bench/views.py $(BASELINE) --only '$(ONLY)'

snapshots: binary ## Compare the digests and CPU time of the examples with and without snapshots.
	.ci/bench/snapshots.py 50
	.ci/bench/snapshots.py --branches

build-times: ## Compare the CPU time of four clean builds with the last release.
	.ci/bench/build_times.py bacbb29b

slow-tests: ## List the tests of the first tier that take over 2 CPU seconds. Example: ONLY=hunt::
	.ci/bench/slow_tests.py --only '$(ONLY)'

detection: binary ## Measure the CPU time that a hunt needs for each planted bug of the protocols. Example: ONLY=^zab
	.ci/bench/detection.py --only '$(ONLY)'

clean-hunts: binary ## Count false alarms in a hunt of ten CPU minutes for each correct protocol. Example: ONLY="raft zab"
	.ci/bench/clean_hunts.py $(ONLY)

defects: binary ## Measure the CPU time that a hunt needs for published defects of real servers. Example: ONLY=etcd SET=tuning FOR=120
	.ci/bench/defects.py --only '$(or $(ONLY),^(?!raft ))' --for $(or $(FOR),1800) $(if $(SET),--set $(SET))

rates: binary ## Compare how often the hunts of two binaries hit the planted defects, in 28 CPU minutes. Example: BASELINE=/usr/bin/shaketable SET=tuning
	.ci/bench/rates.py $(BASELINE) --only '$(ONLY)' $(if $(FOR),--for $(FOR)) $(if $(SET),--set $(SET))

planted: binary ## Measure the CPU time that a hunt needs for defects planted in a small Raft server. ONLY selects defects. Example: SET=tuning FOR=20
	.ci/bench/defects.py --only '^raft $(ONLY)' --for $(or $(FOR),60) $(if $(SET),--set $(SET))

negatives: binary ## Count the seeds until each planted bug is caught. RUNS also shrinks its failure. Example: ONLY=^zab RUNS=5000
	.ci/bench/negatives.py --only '$(ONLY)' --runs $(or $(RUNS),0)

rebuilds: ## Run the regression cases of ten bugs in programs after timing changes, and after their fixes. Example: ONLY=lease SEED=1000
	REBUILD_BUGS="$(or $(ONLY),all)" REBUILD_SEED=$(or $(SEED),0) cargo test --release --workspace --test acceptance rebuilds::matrix -- --include-ignored --nocapture

explanations: binary ## Compare the explanations of Paxos, Raft and the ring with their planted bugs. Example: ONLY=^ring
	.ci/bench/explanations.py --only '$(ONLY)'

protocol-fixes: binary ## Judge the cases of their planted bugs after a fix, and after a change of timing. Example: ONLY=^ring
	.ci/bench/protocol_fixes.py --only '$(ONLY)'
