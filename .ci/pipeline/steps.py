"""The steps of CI. Earlier ones start first, so the longest chains lead the list."""

from .step import BINARY, Step

MANUAL = ("docs/**/*.md", "docs/*.png", "*.md")
TESTS = ("sim/tests/**", "protocols/tests/**", "reports/tests/**", "scenarios/tests/**", "scenarios/*/tests/**")
# Neither the built-in protocols nor a crate without the feature `programs` run this code.
SUPERVISOR = ("scenarios/guest/src/**", "scenarios/guest/README.md", "scenarios/containers/src/**")
PROGRAMS = (*SUPERVISOR, "scenarios/src/programs/**", "docs/examples/programs/**")


def everything_except(*patterns: str) -> tuple[str, ...]:
    """Inputs are declared by exclusion, so that a new file reruns a step unless it is known not to matter."""
    return (".", *(f":(exclude,glob){pattern}" for pattern in patterns))


CODE = everything_except(*MANUAL, *TESTS)
SIMULATOR = everything_except(*MANUAL, *TESTS, *PROGRAMS)

PARTITIONS = " ".join(f"scenarios/{protocol}/partitions.toml" for protocol in ("paxos", "raft", "ring"))
SHARED_BUILD = "python3 -B .ci/pipeline/shared_build.py"
RELEASE = "build --release -p shaketable"
ACCEPTANCE = "test --release --workspace --test acceptance*"
SECOND_TIER = "cargo test --release --workspace --test 'acceptance*' --no-fail-fast"
POSTGRESQL = "ls /usr/lib/postgresql/*/bin/initdb /usr/bin/curl >&2 || .ci/install postgresql curl"

STEPS = [
    Step("release", f"cargo {RELEASE}; install -D target/release/shaketable {BINARY}"),
    Step("first-run", f"cargo run -- run {PARTITIONS} --seeds 0..4", as_user=True),
    Step("tier-2-build", f"{SHARED_BUILD} '{RELEASE}' '{ACCEPTANCE} --no-run'", after=("release",)),
    Step("test-build", f"{SHARED_BUILD} build 'test --workspace --no-run'", after=("first-run",), as_user=True),
    Step("tests", "cargo test --workspace", after=("test-build",), has_timeouts=True, as_user=True),
    Step("template", ".ci/template", after=("tests",), as_user=True),
    # This omits the tests that are marked as nightly. `checked` runs them.
    Step("acceptance", f"{POSTGRESQL}; {SECOND_TIER}", after=("tier-2-build",), has_timeouts=True),
    # The second tier compares the release binary with the same file.
    Step(
        "debug-digests",
        "SHAKETABLE_TESTED=$PWD/target/debug/shaketable make acceptance ONLY=digests_are_as_recorded |"
        " awk '1; / 1 passed/ { ran = 1 } END { exit !ran }'",
        after=("tier-2-build", "test-build"),
    ),
    # In the build directory of the tests, it would make them wait for its lock.
    Step("lint", "CARGO_TARGET_DIR=$PWD/target/lint make --keep-going lint doc api"),
    # These two reuse the temporary directories of the tests, and test the binary of their own build.
    Step("checked", "make checked", after=("tests", "acceptance"), has_timeouts=True, as_user=True, is_nightly=True),
    Step("samples", "make samples", after=("checked",), has_timeouts=True, as_user=True, is_nightly=True),
    Step("outside", "bash .ci/outside", after=("release",), inputs=SIMULATOR, has_timeouts=True, is_nightly=True),
    Step("crates", "bash .ci/outside --published", after=("outside",), inputs=SIMULATOR, is_nightly=True),
    Step("lint-scripts", ".ci/lint-scripts; .ci/api --selftest"),
    Step("book", ".ci/book; .ci/book --selftest", after=("release",)),
    Step(
        "servers",
        ".ci/programs --quick",
        after=("release",),
        inputs=CODE,
        tools=(
            "etcd --version",
            "redis-server --version",
            "node --version",
            "dpkg-query -W python3 python3-redis",
        ),
    ),
    Step("all-servers", ".ci/programs", after=("servers",), is_nightly=True),
    Step("patched-cpuid", ".ci/patched-cpuid", after=("servers",), inputs=CODE, is_nightly=True),
    Step(
        "old-kernel",
        ".ci/old-kernel",
        after=("release",),
        inputs=CODE,
        tools=("qemu-system-x86_64 --version",),
        is_nightly=True,
    ),
    Step(
        "harnesses",
        ".ci/harnesses",
        after=("release",),
        inputs=CODE,
        tools=("mmdebstrap --version", "umoci --version", "go version"),
    ),
    Step("shop", "SEEDS=2 .ci/harnesses shop-correct shop-bugs", after=("harnesses",), is_nightly=True),
    Step(
        "viewer",
        "bash .ci/viewer --tests",
        after=("lint-scripts", "release"),
        inputs=SIMULATOR,  # It also tests the reports that the binary writes.
        tools=("node --version", '"${CHROMIUM:-/usr/bin/chromium}" --version'),
        has_timeouts=True,
    ),
    Step(
        "podman",
        "dpkg-query -s podman busybox-static >&2 || .ci/install podman busybox-static; .ci/podman",
        after=("release",),
        inputs=CODE,
        tools=("podman --version",),
        is_nightly=True,
    ),
    Step(
        "instructions",
        ".ci/instructions; .ci/instructions --selftest",
        after=("release",),
        inputs=everything_except(*MANUAL, *TESTS, *SUPERVISOR),
        tools=("valgrind --version",),
    ),
    Step(
        "packages",
        ".ci/dist/crates; .ci/dist/build; .ci/dist/test",
        # It replaces target/release/shaketable, which these steps link.
        after=("acceptance", "debug-digests", "instructions"),
        inputs=everything_except(*TESTS),
    ),
    Step("schemas", ".ci/schemas", after=("release",), inputs=everything_except(*MANUAL)),
    Step("portability", ".ci/portability", inputs=CODE, is_nightly=True),
    Step("seeds", ".ci/seeds; bash .ci/try-recipes parallel", after=("release",), inputs=SIMULATOR, is_nightly=True),
    Step(
        "metrics",
        ".ci/metrics",
        after=("release",),
        inputs=everything_except(*TESTS, *PROGRAMS),  # It checks a table in the manual.
        tools=("PATH=$PATH:target/engines/prometheus/usr/bin prometheus --version",),
        has_timeouts=True,
        is_nightly=True,
    ),
]
