"""The steps of CI. Earlier ones start first, so the longest chains lead the list."""

from .step import BINARY, Step

MANUAL = ("docs/**/*.md", "docs/*.png", "*.md")
TESTS = ("sim/tests/**", "protocols/tests/**", "reports/tests/**", "scenarios/tests/**", "scenarios/crates/*/tests/**")
# Neither the built-in protocols nor a crate without the feature `programs` run this code.
SUPERVISOR = ("scenarios/crates/guest/src/**", "scenarios/crates/guest/README.md", "scenarios/crates/containers/src/**")
PROGRAMS = (*SUPERVISOR, "scenarios/crates/programs/src/**", "docs/examples/programs/**")

# The files that only one step executes. Linters and the first tier, which checks their style, read them all.
OWN_FILES = {
    "template": (".ci/template",),
    "outside": (".ci/outside",),
    "book": (".ci/book", ".ci/manual/**", ".ci/reports"),
    "servers": (".ci/programs",),
    "patched-cpuid": (".ci/patched-cpuid",),
    "old-kernel": (".ci/old-kernel",),
    "harnesses": (".ci/harnesses",),
    "viewer": (".ci/viewer",),
    "podman": (".ci/podman",),
    "instructions": (".ci/instructions", ".ci/instructions.tsv"),
    "packages": (".ci/dist/**",),
    "schemas": (".ci/schemas",),
    "portability": (".ci/portability",),
    "seeds": (".ci/seeds",),
    "recipes": (".ci/try-recipes",),
    "verdicts": (".ci/verdicts",),
    "metrics": (".ci/metrics",),
    "api": (".ci/api", ".ci/released-examples.tar.xz"),
    "lint-scripts": (".ci/lint-scripts",),
}
EVERYTHING = (".",)
NOT_CODE = (*MANUAL, *TESTS)
NOT_SIMULATOR = (*NOT_CODE, *PROGRAMS)


def everything_except(*patterns: str, own: str = "") -> tuple[str, ...]:
    """Inputs are declared by exclusion, so that a new file reruns a step unless it is known not to matter.

    They also omit the `OWN_FILES` of all steps but `own`.
    """
    assert not own or own in OWN_FILES, own
    others = [pattern for step, files in OWN_FILES.items() if step != own for pattern in files]
    return (".", *(f":(exclude,glob){pattern}" for pattern in (*patterns, *others)))


PARTITIONS = " ".join(f"scenarios/{protocol}/partitions.toml" for protocol in ("paxos", "raft", "ring"))
SHARED_BUILD = "python3 -B .ci/pipeline/shared_build.py"
RELEASE = "build --release -p shaketable"
ACCEPTANCE = "test --release --workspace --test acceptance*"
SECOND_TIER = "cargo test --release --workspace --test 'acceptance*' --no-fail-fast"
POSTGRESQL = "ls /usr/lib/postgresql/*/bin/initdb /usr/bin/curl >&2 || .ci/install postgresql curl"
SERVER_VERSIONS = ("etcd --version", "redis-server --version", "node --version", "dpkg-query -W python3 python3-redis")
IMAGE_TOOLS = ("mmdebstrap --version", "umoci --version", "go version")
RELEASE_TESTS = ("acceptance", "programs", "debug-digests", "nightly", "samples", "verdicts")

STEPS = [
    Step("release", f"cargo {RELEASE}; install -D target/release/shaketable {BINARY}"),
    Step("first-run", f"cargo run --bin shaketable-lite -- run {PARTITIONS} --seeds 0..4", as_user=True),
    Step("tier-2-build", f"{SHARED_BUILD} '{RELEASE}' '{ACCEPTANCE} --no-run'", needs=("release",)),
    Step("test-build", f"{SHARED_BUILD} build 'test --workspace --no-run'", after=("first-run",), as_user=True),
    Step("tests", "cargo test --workspace", after=("test-build",), inputs=EVERYTHING, has_timeouts=True, as_user=True),
    Step(
        "template",
        ".ci/template",
        after=("tests",),
        inputs=everything_except(*TESTS, own="template"),
        as_user=True,
    ),
    # The next two omit the tests that are marked as nightly.
    Step(
        "acceptance",
        f"{POSTGRESQL}; {SECOND_TIER} -- --skip programs::",
        needs=("release",),
        after=("tier-2-build",),
        inputs=everything_except(),
        has_timeouts=True,
    ),
    Step(
        "programs",
        f"{POSTGRESQL}; {SECOND_TIER} -- programs::",
        needs=("release",),
        after=("acceptance",),
        inputs=everything_except(),
        has_timeouts=True,
        is_nightly=True,
    ),
    # The second tier compares the release binary with the same file.
    Step(
        "debug-digests",
        "SHAKETABLE_TESTED=$PWD/target/debug/shaketable make acceptance ONLY=digests_are_as_recorded |"
        " awk '1; / 1 passed/ { ran = 1 } END { exit !ran }'",
        needs=("test-build",),
        after=("tier-2-build",),
        inputs=everything_except(*MANUAL),
        is_nightly=True,
    ),
    # In the build directory of the tests, it would make them wait for its lock.
    Step(
        "lint",
        "CARGO_TARGET_DIR=$PWD/target/lint make --keep-going lint doc",
        inputs=everything_except(),
    ),
    # `samples` runs the nightly tests that sample, at their full size.
    Step(
        "nightly",
        f"{POSTGRESQL}; {SECOND_TIER} -- --ignored --skip _sampled",
        needs=("release",),
        after=("acceptance", "programs"),
        inputs=everything_except(),
        has_timeouts=True,
        is_nightly=True,
    ),
    # The next two reuse the temporary directories of the tests before them.
    Step(
        "samples",
        f"{POSTGRESQL}; make samples",
        needs=("release",),
        after=("tests", "nightly", "acceptance"),
        inputs=everything_except(),
        has_timeouts=True,
        is_nightly=True,
    ),
    Step(
        "verdicts",
        ".ci/verdicts",
        needs=("release",),
        after=("acceptance", "samples"),
        inputs=everything_except(*MANUAL, *PROGRAMS, own="verdicts"),
        is_nightly=True,
    ),
    Step(
        "outside",
        "bash .ci/outside",
        needs=("release",),
        inputs=everything_except(*NOT_SIMULATOR, own="outside"),
        has_timeouts=True,
        is_nightly=True,
    ),
    Step(
        "crates",
        "bash .ci/outside --published",
        needs=("release",),
        after=("outside",),
        inputs=everything_except(*NOT_SIMULATOR, own="outside"),
        is_nightly=True,
    ),
    Step("lint-scripts", ".ci/lint-scripts", inputs=EVERYTHING),
    Step("api", ".ci/api", inputs=everything_except(*NOT_SIMULATOR, own="api"), is_nightly=True),
    Step(
        "api-published",
        ".ci/api --published",
        after=("api",),
        inputs=everything_except(*NOT_SIMULATOR, own="api"),
        is_nightly=True,
    ),
    Step("script-tests", "make script-tests", inputs=EVERYTHING),
    Step("book", ".ci/book; .ci/book --selftest", needs=("release",), inputs=EVERYTHING),
    Step(
        "servers",
        ".ci/programs --quick",
        needs=("release",),
        inputs=everything_except(*NOT_CODE, own="servers"),
        tools=SERVER_VERSIONS,
    ),
    Step(
        "all-servers",
        ".ci/programs",
        needs=("release",),
        after=("servers",),
        inputs=everything_except(*TESTS, own="servers"),  # It runs a scenario of the README.
        tools=SERVER_VERSIONS,
        is_nightly=True,
    ),
    Step(
        "patched-cpuid",
        "type etcd redis-server >&2 || .ci/install etcd-server redis-server; .ci/patched-cpuid",
        needs=("release",),
        after=("servers",),
        inputs=everything_except(*NOT_CODE, own="patched-cpuid"),
        tools=SERVER_VERSIONS,
        is_nightly=True,
    ),
    Step(
        "old-kernel",
        ".ci/old-kernel",
        needs=("release",),
        inputs=everything_except(*NOT_CODE, own="old-kernel"),
        tools=("qemu-system-x86_64 --version",),
        is_nightly=True,
    ),
    Step(
        "harnesses",
        ".ci/harnesses",
        needs=("release",),
        inputs=everything_except(*NOT_CODE, own="harnesses"),
        tools=IMAGE_TOOLS,
        is_nightly=True,
    ),
    Step(
        "shop",
        "SEEDS=2 .ci/harnesses shop-correct shop-bugs",
        needs=("release",),
        after=("harnesses",),
        inputs=everything_except(*NOT_CODE, own="harnesses"),
        tools=IMAGE_TOOLS,
        is_nightly=True,
    ),
    Step(
        "viewer",
        "bash .ci/viewer --tests",
        needs=("release",),
        after=("lint-scripts",),
        inputs=everything_except(*NOT_SIMULATOR, own="viewer"),  # It also tests the reports that the binary writes.
        tools=("node --version", '"${CHROMIUM:-/usr/bin/chromium}" --version'),
        has_timeouts=True,
    ),
    Step(
        "podman",
        "dpkg-query -s podman busybox-static >&2 || .ci/install podman busybox-static; .ci/podman",
        needs=("release",),
        inputs=everything_except(*NOT_CODE, own="podman"),
        tools=("podman --version",),
        is_nightly=True,
    ),
    Step(
        "instructions",
        ".ci/instructions; .ci/instructions --selftest",
        needs=("release",),
        inputs=everything_except(*NOT_CODE, *SUPERVISOR, own="instructions"),
        tools=("valgrind --version",),
        is_nightly=True,
    ),
    Step(
        "packages",
        ".ci/dist/crates; .ci/dist/build; .ci/dist/test",
        needs=("release",),
        # It replaces target/release/shaketable, which these steps link.
        after=("tier-2-build", *RELEASE_TESTS, "instructions"),
        inputs=everything_except(*TESTS, own="packages"),
        is_nightly=True,
    ),
    Step("schemas", ".ci/schemas", needs=("release",), inputs=everything_except(*MANUAL, own="schemas")),
    Step("portability", ".ci/portability", inputs=everything_except(*NOT_CODE, own="portability"), is_nightly=True),
    Step(
        "seeds",
        ".ci/seeds",
        needs=("release",),
        inputs=everything_except(*NOT_SIMULATOR, own="seeds"),
        is_nightly=True,
    ),
    Step(
        "recipes",
        "bash .ci/try-recipes parallel",
        needs=("release",),
        inputs=everything_except(*NOT_SIMULATOR, own="recipes"),
        is_nightly=True,
    ),
    Step(
        "metrics",
        ".ci/metrics",
        needs=("release",),
        inputs=everything_except(*TESTS, *PROGRAMS, own="metrics"),  # It checks a table in the manual.
        tools=("PATH=$PATH:target/engines/prometheus/usr/bin prometheus --version",),
        has_timeouts=True,
        is_nightly=True,
    ),
]
