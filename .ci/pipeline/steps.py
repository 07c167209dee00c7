"""The steps of CI. Earlier ones start first, so the longest chains lead the list."""

from .step import Step

# The release binary, at a path that the static link of the packages does not replace.
BINARY = "target/ci/bin/shaketable"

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

# The debug build has assertions, and must give the same digests. A filter that matches no test would succeed.
DEBUG_TESTS = r"""
unset SHAKETABLE_TESTED
filters="determinism:: a_client_may_recover"
cargo test --workspace --test integration -- $filters | tee target/ci/filtered.txt
for filter in $filters; do
    grep -q "^test .*$filter.* ok$" target/ci/filtered.txt
done
"""

STEPS = [
    Step("release", f"cargo build --release -p shaketable; install -D target/release/shaketable {BINARY}"),
    Step("test-build", "cargo test --workspace --no-run"),
    # In the build directory of the tests, it would make them wait for its lock.
    Step("lint", "CARGO_TARGET_DIR=$PWD/target/lint make --keep-going lint doc api"),
    Step("debug-tests", DEBUG_TESTS, after=("test-build",), has_timeouts=True),
    # Both sets of tests use the same temporary directories.
    Step("tests", "cargo test --workspace --no-fail-fast", after=("release", "debug-tests"), has_timeouts=True),
    Step("outside", "bash .ci/outside", after=("release",), inputs=SIMULATOR, has_timeouts=True),
    Step("lint-scripts", ".ci/lint-scripts; .ci/api --selftest"),
    Step("book", ".ci/book; .ci/book --selftest"),
    Step(
        "servers",
        ".ci/programs",
        after=("release",),
        inputs=CODE,
        tools=(
            "etcd --version",
            "redis-server --version",
            "node --version",
            "go version",
            "java --version",
            "dpkg-query -W python3 python3-redis",
        ),
    ),
    Step(
        "harnesses",
        ".ci/harnesses",
        after=("release",),
        inputs=CODE,
        tools=("mmdebstrap --version", "umoci --version"),
    ),
    Step(
        "viewer",
        "bash .ci/viewer --tests",
        after=("lint-scripts",),
        inputs=(".ci", "reports/viewer", "reports/gallery"),
        tools=("node --version", '"${CHROMIUM:-/usr/bin/chromium}" --version'),
        has_timeouts=True,
    ),
    Step(
        "podman",
        "dpkg-query -s podman busybox-static >&2 || .ci/install podman busybox-static; .ci/podman",
        after=("release",),
        inputs=CODE,
        tools=("podman --version",),
    ),
    Step("packages", ".ci/dist/build; .ci/dist/test", after=("release",), inputs=everything_except(*TESTS)),
    Step(
        "instructions",
        ".ci/instructions; .ci/instructions --selftest",
        after=("packages",),  # Both link target/release/shaketable.
        inputs=everything_except(*MANUAL, *TESTS, *SUPERVISOR),
        tools=("valgrind --version",),
    ),
    Step("portability", ".ci/portability", inputs=CODE),
    Step("seeds", ".ci/seeds; bash .ci/try-recipes parallel", after=("release",), inputs=SIMULATOR),
    Step(
        "metrics",
        ".ci/metrics",
        after=("release",),
        inputs=everything_except(*TESTS, *PROGRAMS),  # It checks a table in the manual.
        tools=("PATH=$PATH:target/engines/prometheus/usr/bin prometheus --version",),
        has_timeouts=True,
    ),
]
