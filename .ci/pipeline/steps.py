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

STEPS = [
    Step("release", f"cargo build --release -p shaketable; install -D target/release/shaketable {BINARY}"),
    Step("test-build", "cargo test --workspace --no-run", as_user=True),
    # In the build directory of the tests, it would make them wait for its lock.
    Step("lint", "CARGO_TARGET_DIR=$PWD/target/lint make --keep-going lint doc api"),
    Step("tests", "cargo test --workspace", after=("test-build",), has_timeouts=True, as_user=True),
    # It reuses the build and the temporary directories of the tests.
    Step(
        "samples",
        f"SHAKETABLE_TESTED={BINARY} .ci/samples",
        after=("release", "tests"),
        has_timeouts=True,
        as_user=True,
    ),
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
    Step("patched-cpuid", ".ci/patched-cpuid", after=("servers",), inputs=CODE),
    Step("old-kernel", ".ci/old-kernel", after=("release",), inputs=CODE, tools=("qemu-system-x86_64 --version",)),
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
    Step("schemas", ".ci/schemas", after=("release",), inputs=everything_except(*MANUAL)),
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
