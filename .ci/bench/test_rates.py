"""Tests the statistics, the grouping and the attribution of `rates.py`, without any hunt."""

import io
import math
import tempfile
import unittest
from collections.abc import Callable
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from unittest.mock import patch

from install import sources
from manifest import SYSTEMS, Defect, load
from mixed_builds import Builds, saved_violation
from mixtures import LARGE, SMALL, Blame, Mixture, Plan, attribute, group, next_hunt
from poisson import Count, interval, p_value, rate_ratio, sign_test
from rates import Record, Trial, measure, report

NEW, HARD, EASY, RARE = Count(), Count(0, 20), Count(1, 2), Count(1, 50)


def defect(name: str) -> Defect:
    return Defect(name, "", f"the symptom of {name}", name, [])


class Statistics(unittest.TestCase):
    def assert_close(self, actual: tuple[float, ...] | None, expected: tuple[float, ...]) -> None:
        assert actual
        for value, known in zip(actual, expected, strict=True):
            self.assertAlmostEqual(value, known, places=3)

    def test_intervals_match_the_quantiles_of_chi_squared(self) -> None:
        for hits, known in {0: (0, 3.6889), 1: (0.0253, 5.5716), 3: (0.6187, 8.7673), 10: (4.7954, 18.3904)}.items():
            self.assert_close(interval(hits), known)

    def test_six_hits_against_none_are_significant(self) -> None:
        self.assertEqual([sign_test(6, 0), sign_test(0, 5), sign_test(3, 3), sign_test(0, 0)], [1 / 32, 1 / 16, 1, 1])

    def test_exposure_counts(self) -> None:
        self.assertAlmostEqual(p_value([(Count(3, 10), Count(0, 90))]), 2 * 0.1**3)
        self.assertEqual(p_value([(Count(3, 10), Count())]), 1)

    def test_a_ratio_has_the_interval_of_clopper_and_pearson(self) -> None:
        odds = [share / (1 - share) for share in (0.2, 0.025211, 0.556095)]
        self.assert_close(rate_ratio([(Count(2, 5), Count(8, 5))]), tuple(odds))
        self.assert_close(rate_ratio([(Count(0, 1), Count(1, 1))]), (0, 0, 39))
        self.assert_close(rate_ratio([(Count(1, 1), Count(0, 1))]), (math.inf, 1 / 39, math.inf))
        self.assertIsNone(rate_ratio([(HARD, HARD)]))

    def test_each_defect_is_compared_only_with_itself(self) -> None:
        equal = [(Count(10, 10), Count(1, 1)), (Count(1, 100), Count(10, 1000))]
        self.assertEqual(p_value(equal), 1)
        self.assertAlmostEqual(p_value([(Count(1, 1), Count(0, 1)), (Count(2, 1), Count(0, 9))]), 2 * 0.5 * 0.1**2)


class Grouping(unittest.TestCase):
    def test_sizes(self) -> None:
        for count, size in [(NEW, SMALL), (HARD, LARGE), (EASY, 1), (RARE, SMALL)]:
            mixtures = group({str(name): count for name in range(size + 1)}, [])
            self.assertEqual([len(mixture) for mixture in mixtures], [size, 1])

    def test_found_defects_do_not_interrupt_the_hunts_of_hard_ones(self) -> None:
        self.assertEqual(group({"a": HARD, "b": RARE, "c": HARD, "d": NEW}, []), [("d",), ("a", "c"), ("b",)])

    def test_no_mixture_has_a_whole_conflict(self) -> None:
        counts = dict.fromkeys("abcd", NEW)
        self.assertEqual(group(counts, ["ab"]), [("a", "c", "d"), ("b",)])
        self.assertEqual(group(counts, ["abc"]), [("a", "b", "d"), ("c",)])

    def test_hard_defects_get_long_hunts_after_the_screening(self) -> None:
        counts = {"a": HARD, "b": Count(0, 30), "c": EASY, "d": NEW}
        self.assertEqual(next_hunt([("a",), ("d",)], counts, {"new": 99}, 500), Plan(("d",), "new", 10))
        mixtures = [("c",), ("b",), ("a",)]
        for remaining, limit in [(500, 90), (200, 50), (15, 10), (4, 4)]:
            self.assertEqual(next_hunt(mixtures, counts, {"found": 1}, remaining), Plan(("a",), "hard", limit))
        self.assertEqual(next_hunt(mixtures, counts, {"found": 1, "hard": 2}, 500).mixture, ("c",))

    def test_the_sets_share_no_build(self) -> None:
        sets = {"tuning": [defect("a")], "held-out": [defect("b")]}
        self.assertEqual(Record("", []).plan(sets, [], 3, 100), Plan(("a",), "new", 10))


class Attribution(unittest.TestCase):
    def blame(self, fails: Callable[[set[str], int], bool]) -> Blame:
        return attribute(tuple("abcd"), lambda mixture, offset: fails(set(mixture), offset))

    def test_every_defect_that_fails_alone_has_a_hit(self) -> None:
        self.assertEqual(self.blame(lambda names, _: bool(names & {"b", "d"})), Blame(["b", "d"]))

    def test_a_failing_control_cancels_the_hit(self) -> None:
        self.assertEqual(self.blame(lambda *_: True), Blame(control_fails=True))
        self.assertEqual(self.blame(lambda names, offset: offset > 0 or len(names) > 2), Blame(control_fails=True))

    def test_a_defect_that_only_shifts_the_schedule_has_no_hit(self) -> None:
        self.assertEqual(self.blame(lambda names, offset: "c" in names and ("a" in names or offset == 2)), Blame(["c"]))

    def test_defects_that_fail_together_are_named(self) -> None:
        self.assertEqual(self.blame(lambda names, _: names >= {"a", "c"}), Blame(together=["a", "c"]))
        either = self.blame(lambda names, _: names >= {"a", "c"} or names >= {"b", "d"})
        self.assertEqual(either, Blame(together=["b", "d"]))

    def test_a_case_that_does_not_replay_is_unattributed(self) -> None:
        self.assertEqual(self.blame(lambda *_: False), Blame())


class Measurement(unittest.TestCase):
    def setUp(self) -> None:
        self.store = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.builds = Builds(load(SYSTEMS / "raft"), self.store)
        self.seeds: list[int] = []

    def measure(self, budget: float) -> Record:
        """p01 fails alone, and p13 and p45 fail only together."""

        def fails(_binary: Path, _builds: Builds, _case: str, mixture: Mixture, _offset: int) -> bool:
            return "p01" in mixture or {"p13", "p45"} <= set(mixture)

        def hunt(path: Path, builds: Builds, mixture: Mixture, seed: int, limit: float) -> tuple[float, float, str]:
            self.seeds.append(seed)
            return (2, 2, "case") if fails(path, builds, "", mixture, 0) else (limit, limit, "")

        sets = {"tuning": [defect(name) for name in ("p01", "p13", "p45")]}
        with patch("rates.hunt", hunt), patch("rates.fails", fails), redirect_stderr(io.StringIO()):
            return measure({"tested": Path(__file__)}, self.builds, sets, 3, budget)[0]

    def test_neither_an_easy_defect_nor_a_pair_blocks_the_others(self) -> None:
        record = self.measure(300)
        self.assertEqual(record.count("p01"), Count(3, 6))
        self.assertEqual(sum(bool(trial.blame and trial.blame.together) for trial in record.trials), 1)
        self.assertGreater(min(record.count(name).seconds for name in ("p13", "p45")), 100)
        self.assertAlmostEqual(sum(trial.cost for trial in record.trials), 300, delta=3)

    def test_results_are_reused_until_a_defect_changes(self) -> None:
        first = self.measure(50)
        self.assertEqual(self.measure(50), first)
        self.assertGreater(len(self.measure(100).trials), len(first.trials))
        self.assertEqual(len(set(self.seeds)), len(self.seeds))
        self.builds.edits["p01"] = []
        self.assertEqual(self.measure(0).count("p01"), Count())

    def test_a_mixture_has_the_edits_of_its_defects(self) -> None:
        for name in self.builds.edits:
            self.assertTrue(self.builds.sources((name,)) == sources(self.builds.system, name), name)
        log = self.builds.sources(("p01", "p13"))[Path("log.c")]
        self.assertEqual((b"fdatasync" in log, b"index - first + 1" in log), (False, True))
        self.assertIn(("p01", "p02"), self.builds.overlapping())
        self.assertNotIn(("p01", "p13"), self.builds.overlapping())

    def test_only_a_whole_case_of_a_violation_ends_a_hunt(self) -> None:
        case = '[expect]\nverdict = { violation = "liveness" }\n[recorded]\nseed = 7\n'
        for text in ("", case[:20], case[:-9], '[expect]\nverdict = "pass"\n[recorded]\nseed = 7\n', case):
            (self.store / "case.toml").write_text(text)
            self.assertEqual(saved_violation(self.store), case if text == case else None)


class Report(unittest.TestCase):
    def report(self, *records: Record) -> tuple[int, str]:
        with redirect_stdout(io.StringIO()) as output:
            code = report({"tuning": [defect("a")], "held-out": [defect("b")]}, records)
        return code, output.getvalue()

    def test_a_comparison(self) -> None:
        often = Record("tested", [Trial({"a": ""}, 2, 3, Blame(["a"]))] * 3 + [Trial({"b": ""}, 5, 9, Blame())])
        never = Record("baseline", [Trial({"a": ""}, 54, 54)])
        code, text = self.report(often, never)
        self.assertEqual(code, 0)
        self.assertIn("| the symptom of a | 3 | 6 | 30 (6.2 to 88) | 0 | 54 | 0 (0 to 4.1) | p = 0.002, **better", text)
        self.assertIn("| held-out | tested | 0 of 1 | 1 | 1 | 1 | 5 | 9 |", text)
        self.assertNotIn("the symptom of b", text)
        self.assertIn("**worse**", self.report(never, often)[1])

    def test_a_violation_of_the_correct_server_is_an_error(self) -> None:
        code, text = self.report(Record("tested", [Trial({"a": ""}, 2, 3, Blame(control_fails=True), "7.toml")]))
        self.assertEqual((code, "7.toml" in text), (1, True))
