"""Runs small pipelines on a temporary repository."""

import contextlib
import io
import os
import shutil
import signal
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock

from . import checkout, runner, shared_build
from .runner import Status
from .step import Passes, Step
from .steps import OWN_FILES, STEPS, everything_except

BUILDS = {"release", "first-run", "test-build", "tier-2-build"}
CHECK = Step("check", "test -e input", inputs=everything_except("*.md"))


class PipelineTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(mock.patch("pipeline.step.TOOLCHAIN", ("cat ../version",)))
        self.source = self.root / "source"
        self.copy = self.root / "copy"
        self.write("input", "1")
        checkout.git(self.source, "init", "--quiet")

    def write(self, name: str, text: str) -> None:
        (self.source / name).parent.mkdir(parents=True, exist_ok=True)
        (self.source / name).write_text(text)

    def statuses(self, *steps: Step, force: bool = False) -> list[Status]:
        checkout.update(self.source, self.copy)
        results = runner.run(list(steps), Passes(self.root / "passed", self.copy), jobs=2, force=force)
        return [result.status for result in results.values()]

    def assert_runs_once(self, step: Step = CHECK) -> None:
        self.assertEqual(self.statuses(step) + self.statuses(step), [Status.PASSED, Status.SKIPPED])

    def test_a_changed_input_reruns_its_step(self) -> None:
        self.assert_runs_once()
        self.write("input", "2")
        self.assert_runs_once()
        self.write("new/file", "")
        self.assert_runs_once()
        (self.source / "input").chmod(0o755)
        self.assert_runs_once()
        self.write("README.md", "not an input")
        self.assertEqual(self.statuses(CHECK), [Status.SKIPPED])
        (self.source / "input").unlink()
        self.assertEqual(self.statuses(CHECK), [Status.FAILED])

    def test_a_changed_script_toolchain_or_variable_reruns_the_step(self) -> None:
        self.assert_runs_once()
        self.assert_runs_once(replace(CHECK, script="true"))
        (self.root / "version").write_text("2")
        self.assert_runs_once()
        with mock.patch.dict(os.environ, RUSTFLAGS="--cfg other"):
            self.assert_runs_once()

    def test_a_failure_is_not_recorded_and_withdraws_an_earlier_pass(self) -> None:
        flaky = replace(CHECK, script="test ! -e ../broken; true")
        self.assert_runs_once(flaky)
        (self.root / "broken").touch()
        self.assertEqual(self.statuses(flaky, force=True), [Status.FAILED])
        others = (Step("dependent", "true", needs=("check",)), Step("independent", "true"))
        self.assertEqual(self.statuses(flaky, *others), [Status.FAILED, Status.NOT_RUN, Status.PASSED])

    def test_a_step_waits_for_an_earlier_one_whatever_its_result(self) -> None:
        steps = (
            Step("build", "sleep 0.2; touch ../ended; false"),
            Step("dependent", "true", needs=("build",)),
            Step("later", "test -e ../ended", after=("dependent", "not-selected")),
        )
        self.assertEqual(self.statuses(*steps), [Status.FAILED, Status.NOT_RUN, Status.PASSED])

    def test_an_interrupted_step_is_not_recorded_even_if_it_exits_with_0(self) -> None:
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        script = "trap 'exit 0' TERM; until grep -q '^State:.S' /proc/$PPID/status; do :; done; kill -INT $PPID"
        step = replace(CHECK, script=f"[ -e ../resumed ] && exit; {script}; while :; do :; done")
        self.assertEqual(self.statuses(step), [Status.INTERRUPTED])
        (self.root / "resumed").touch()
        self.assert_runs_once(step)

    def test_another_clone_keeps_builds_and_times_but_no_other_files(self) -> None:
        build = replace(CHECK, script="touch target/built stray")
        self.statuses(build)
        written = (self.copy / "input").stat().st_mtime_ns
        self.source = shutil.copytree(self.source, self.root / "clone", copy_function=shutil.copy)
        self.assertEqual(self.statuses(build), [Status.SKIPPED])
        self.assertEqual((self.copy / "input").stat().st_mtime_ns, written)
        self.assertTrue((self.copy / "target/built").exists())
        self.assertFalse((self.copy / "stray").exists())

    def test_the_summary_names_an_omission_even_if_its_step_is_skipped(self) -> None:
        step = replace(CHECK, script='echo "Go: no compiler" >>"$NOT_TESTED"')
        for status in (Status.PASSED, Status.SKIPPED):
            checkout.update(self.source, self.copy)
            results = runner.run([step], Passes(self.root / "passed", self.copy), jobs=1, force=False)
            self.assertRegex(runner.table(results, 0), f"{status.value}\n +not tested: Go: no compiler\n")

    def test_the_summary_repeats_the_end_of_a_failed_step(self) -> None:
        checkout.update(self.source, self.copy)
        steps = [Step("good", "echo fine"), Step("bad", "seq 100; false")]
        results = runner.run(steps, Passes(self.root / "passed", self.copy), jobs=1, force=False)
        expected = ["==> bad: FAILED, and its output ends with:", *map(str, range(81, 101))]
        self.assertEqual(runner.failures(results, self.copy).splitlines(), expected)

    def test_a_library_that_the_tests_compile_again_is_reported(self) -> None:
        self.write("shared/Cargo.toml", 'package = { name = "shared", edition = "2024" }\nfeatures.more = []')
        self.write("shared/src/lib.rs", "")
        self.write("src/lib.rs", "")
        manifest = 'package = { name = "app", edition = "2024" }\ndependencies.shared.path = "shared"\n'
        for features, expected in [([], []), (["more"], ["app", "shared"])]:
            self.write("Cargo.toml", f'{manifest}dev-dependencies.shared = {{path = "shared", features = {features}}}')
            self.assertEqual(shared_build.rebuilt("build", "test --no-run", self.source), expected)

    def test_the_two_commands_are_the_readmes_and_get_no_settings(self) -> None:
        first, tests = (step for step in STEPS if step.name in ("first-run", "tests"))
        readme = (Path(__file__).parents[2] / "README.md").read_text()
        self.assertIn(f"```sh\n{first.script}\n{tests.script}\n```", readme)
        script = 'test -z "${SHAKETABLE_TESTED:-}${CARGO_INCREMENTAL:-}"'
        steps = (replace(tests, script=script), Step("other", script))
        with mock.patch.dict(os.environ, SHAKETABLE_TESTED="", CARGO_INCREMENTAL=""):
            self.assertEqual(self.statuses(*steps), [Status.PASSED, Status.FAILED])

    def executed(self, **scripts: str) -> set[str]:
        """Runs the real steps with these scripts, or with `true`. Returns those that were not skipped."""
        steps = [replace(step, script=scripts.get(step.name, "true"), tools=()) for step in STEPS]
        results = zip(steps, self.statuses(*steps), strict=True)
        return {step.name for step, status in results if status in (Status.PASSED, Status.FAILED)}

    def test_the_real_steps_run_when_they_must(self) -> None:
        names = {step.name for step in STEPS}
        of_any_file = BUILDS | {"tests", "lint-scripts", "script-tests", "book"}
        of_tests = of_any_file | {"acceptance", "programs", "nightly", "samples", "lint"}
        of_hosts = {"patched-cpuid", "old-kernel", "podman", "portability"}
        of_programs = of_hosts | {"servers", "all-servers", "harnesses", "shop", "packages", "schemas", "template"}
        for changed, expected in {
            ".ci/run": names,
            "sim/src/lib.rs": names,
            "scenarios/crates/guest/src/lib.rs": of_tests | of_programs | {"debug-digests"},
            "docs/examples/alerts/README.md": of_tests | {"packages", "metrics", "template", "all-servers"},
            "scenarios/tests/cli.rs": of_tests | {"schemas", "debug-digests", "verdicts"},
            ".ci/outside": of_any_file | {"outside", "crates"},
        }.items():
            self.write(changed, "")
            self.assertEqual(self.executed(), expected, changed)
        self.assertEqual(self.executed(), BUILDS)

    def test_the_real_steps_resume_after_a_late_failure(self) -> None:
        self.write(".ci/metrics", "false")
        self.assertEqual(self.executed(metrics="bash .ci/metrics"), {step.name for step in STEPS})
        self.assertEqual(self.executed(metrics="bash .ci/metrics"), BUILDS | {"metrics"})
        self.write(".ci/metrics", "true")
        readers = {"tests", "lint-scripts", "script-tests", "book"}
        self.assertEqual(self.executed(metrics="bash .ci/metrics"), BUILDS | readers | {"metrics"})

    def test_only_a_failed_build_keeps_a_real_step_from_running(self) -> None:
        checks = {step.name: "false" for step in STEPS if step.name not in ("release", "test-build")}
        self.assertEqual(self.executed(**checks), {step.name for step in STEPS})
        for index, step in enumerate(STEPS):
            self.assertLessEqual({*step.needs, *step.after}, {earlier.name for earlier in STEPS[:index]}, step.name)

    def test_a_step_that_names_a_script_has_it_as_an_input(self) -> None:
        for pattern in (pattern for patterns in OWN_FILES.values() for pattern in patterns):
            self.assertTrue((Path(__file__).parents[2] / pattern.removesuffix("/**")).exists(), pattern)
            for step in STEPS:
                if pattern.removesuffix("**") in step.script:
                    self.assertNotIn(f":(exclude,glob){pattern}", step.inputs, step.name)
