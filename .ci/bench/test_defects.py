"""Tests attribution, controls and manifests. Run with `python3 -m unittest` in this directory."""

import os
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

from common import Error
from defects import attribute, control_cell, time_to_find
from hunts import Finding, Hunt, Options, Result
from install import PYTHON, interpreter, matches_pin, sources
from manifest import SYSTEMS, Defect, System, Version, load

LOST = Defect("lost", "", "", "1", ["assertion/durable"], control="2")
CLEAN = Result(seconds=10, runs=5, passed=5)
FOUND = replace(CLEAN, findings=[Finding("assertion/durable", 7, "")])


class Benchmark(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(patch.dict(os.environ, SHAKETABLE_TESTED=os.path.abspath(__file__)))
        self.store = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.system = System(self.store / "system", {"1": Version("bookworm", [])}, [LOST], "")
        self.system.directory.mkdir()

    def test_a_finding_counts_once_and_only_within_the_budget(self) -> None:
        twin = replace(LOST, name="twin")
        self.system.defects.append(twin)
        self.assertEqual(time_to_find(self.system, LOST, FOUND, 10), 7)
        self.assertIsNone(time_to_find(self.system, LOST, FOUND, 6))
        self.assertIsNone(time_to_find(self.system, twin, FOUND, 10))

    def test_other_signatures_and_fixed_versions_are_unattributed(self) -> None:
        self.assertIsNone(attribute(self.system, "1", LOST.scenario, Finding("assertion/durable too", 1, "")))
        self.assertIsNone(attribute(self.system, "2", LOST.scenario, FOUND.findings[0]))

    def test_a_control_passes_only_if_it_was_checked(self) -> None:
        for result, cell in [
            (CLEAN, "passes for 10 s"),
            (FOUND, "**fails**"),
            (Result(), "not run"),
            (replace(CLEAN, error="killed"), "incomplete"),
            (replace(CLEAN, nondeterministic=1), "nondeterministic"),
            (replace(CLEAN, passed=0), "not checked"),
            (replace(CLEAN, unchecked=["assertion/durable"]), "not checked"),
        ]:
            self.assertEqual(control_cell(LOST, result, 60), cell)

    def test_evidence_decides(self) -> None:
        defect = replace(LOST, evidence="panic")
        result = replace(CLEAN, findings=[Finding("assertion/durable", 1, str(self.store / "case.toml"))])
        self.assertEqual(control_cell(defect, result, 60), "not checked")
        for text, cell in [("a panic", "**fails**"), ("an exit", "passes for 10 s")]:
            (self.store / "case.txt").write_text(text)
            self.assertEqual(control_cell(defect, result, 60), cell)

    def test_results_are_resumed_only_with_the_same_inputs(self) -> None:
        options = Options(self.store, None, 0)
        hunt = Hunt(self.system, "1", LOST.scenario, options)
        hunt.out.mkdir(parents=True)
        hunt.result = FOUND
        hunt.save()
        self.assertEqual(Hunt(self.system, "1", LOST.scenario, options).result, FOUND)
        self.assertEqual(Hunt(self.system, "1", LOST.scenario, replace(options, strategy="swarm")).result, Result())
        with patch.dict(os.environ, SHAKETABLE_TESTED=str(hunt.out / "result.json")):
            self.assertEqual(Hunt(self.system, "1", LOST.scenario, options).result, Result())
        (self.system.directory / "workload.py").touch()
        self.assertEqual(Hunt(self.system, "1", LOST.scenario, options).result, Result())

    def test_a_pin_matches_only_its_upstream_version(self) -> None:
        self.assertTrue(matches_pin("1:3.5.16-4+b1", "3.5.16"))
        self.assertFalse(matches_pin("3.5.16-4", "3.5.1"))

    def test_a_packaged_python_replaces_that_of_the_host(self) -> None:
        self.assertEqual(interpreter(self.store), Path(PYTHON))
        (self.store / "bin").mkdir()
        (self.store / "bin/python3").touch()
        self.assertEqual(interpreter(self.store), self.store / "bin/python3")

    def test_invalid_manifests_are_refused(self) -> None:
        defect = 'defect = [{ name = "a", url = "", symptom = "", affected = "9", signatures = [] }]'
        for text, cause in [(defect, "version 9"), ("bild = ''", "bild"), ("=", "line 1")]:
            (self.system.directory / "defects.toml").write_text(text)
            self.assertRaisesRegex(Error, cause, load, self.system.directory)

    def test_the_manifests_of_all_systems_are_valid(self) -> None:
        systems = [load(path.parent) for path in SYSTEMS.glob("*/defects.toml")]
        self.assertTrue(systems)
        for system in systems:
            for version in system.versions:
                self.assertTrue(sources(system, version))

    def test_a_manifest_may_have_a_byte_order_mark(self) -> None:
        (self.system.directory / "defects.toml").write_text("build = 'é'", encoding="utf-8-sig")
        self.assertEqual(load(self.system.directory).build, "é")
