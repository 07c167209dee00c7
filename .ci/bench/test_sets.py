"""Tests planted defects, the held-out set, and measurements from several first seeds."""

import io
import os
import tempfile
import unittest
from contextlib import redirect_stdout
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

from common import Error
from defects import hunt_keys, is_done, measure, plan_hunts, print_set
from hunts import Finding, Options, Result
from install import prepare, sources
from manifest import CORRECT, catalog, full_name, load, select, split

MANIFEST = """
build = "cp code built"
versions.correct = {}
planted = [
    { name = "a", symptom = "no write", edits = [["code", "write", "skip"]] },
    { name = "b", symptom = "no sync", edits = [["code", "sync", "skip"]] },
]
"""
CLEAN = Result(seconds=10, runs=5, passed=5)
FOUND = replace(CLEAN, findings=[Finding("liveness/service", 7, "")])


class Planted(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(patch.dict(os.environ, SHAKETABLE_TESTED=os.path.abspath(__file__)))
        self.store = Path(self.enterContext(tempfile.TemporaryDirectory()))
        directory = self.store / "system"
        directory.mkdir()
        for name, text in {"defects.toml": MANIFEST, "scenario.toml": "", "code": "write sync"}.items():
            (directory / name).write_text(text)
        self.system = load(directory)
        self.selection = [(self.system, defect) for defect in self.system.defects]
        options = {seed: Options(self.store, None, seed) for seed in (0, 1)}
        self.seeds = {seed: plan_hunts(self.selection, options[seed]) for seed in options}

    def record(self, seed: int, version: str, result: Result) -> None:
        self.seeds[seed]["system", version, "scenario.toml"].result = result

    def test_each_version_is_built_with_only_its_own_edits(self) -> None:
        for version, text in [("a", "skip sync"), ("b", "write skip"), (CORRECT, "write sync"), ("a", "skip sync")]:
            prepare(self.system, version, self.store, self.store / "copy")
            self.assertEqual((self.store / "copy/built").read_text(), text)

    def test_an_edit_must_match_once(self) -> None:
        for text in ("sync", "write write"):
            (self.system.directory / "code").write_text(text)
            self.assertRaisesRegex(Error, "exactly once", sources, self.system, "a")

    def test_controls_are_shared_and_can_run_alone(self) -> None:
        for controls, versions in [("also", ["a", CORRECT, "b"]), ("only", [CORRECT]), ("skip", ["a", "b"])]:
            self.assertEqual([version for _, version, _ in hunt_keys(self.selection, controls)], versions)

    def test_a_hunt_stops_at_its_defect_and_a_control_at_the_budget(self) -> None:
        _, control, affected = self.seeds[0].values()
        self.assertTrue(is_done(affected, self.selection, 60, "also", FOUND))
        self.assertFalse(is_done(affected, self.selection, 60, "also", CLEAN))
        self.assertFalse(is_done(control, self.selection, 60, "also", CLEAN))
        self.assertTrue(is_done(control, self.selection, 10, "also", CLEAN))

    def test_a_control_that_fails_from_any_seed_cancels_the_findings(self) -> None:
        self.record(0, "b", FOUND)
        self.record(1, "b", CLEAN)
        cells = ["7 s", "missed in 10 s", "correct: not run"]
        self.assertEqual(measure(*self.selection[1], self.seeds, 60), (cells, 1))
        self.record(1, CORRECT, FOUND)
        self.assertEqual(measure(*self.selection[1], self.seeds, 60)[1], 0)

    def test_the_rate_of_hits_counts_each_hunt_until_its_hit(self) -> None:
        self.record(0, "b", FOUND)
        self.record(1, "b", replace(CLEAN, seconds=90))
        with redirect_stdout(io.StringIO()) as report:
            print_set("tuning", self.selection[1:], self.seeds, 23)
        # One hit in 7 + 23 seconds. The exact Poisson interval of one event is 0.0253 to 5.572.
        self.assertIn("| 1 of 2 | 2.00 (0.05 to 11.14) |", report.getvalue())

    def test_a_report_does_not_describe_held_out_defects(self) -> None:
        for name in ("tuning", "held-out"):
            with redirect_stdout(io.StringIO()) as report:
                print_set(name, self.selection, self.seeds, 60)
            self.assertEqual("no sync" in report.getvalue(), name == "tuning")


class Sets(unittest.TestCase):
    def test_selecting_a_defect_does_not_change_its_set(self) -> None:
        (system, first), other = catalog()[:2]
        entry = (system, replace(first, held_out=True))
        self.assertEqual(split([entry, other]), {"tuning": [other], "held-out": [entry]})
        self.assertEqual(select([entry, other], full_name(*entry), None), {"held-out": [entry]})
        self.assertRaises(Error, select, [entry, other], full_name(*entry), "tuning")

    def test_every_witness_has_its_plan(self) -> None:
        for system, defect in catalog():
            if defect.witness:
                self.assertTrue((system.directory / "plans" / f"{defect.witness.plan}.faults").is_file())
