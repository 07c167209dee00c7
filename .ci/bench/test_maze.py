"""Tests how the deepest stage of the maze is determined."""

import json
import unittest

from common import Error
from maze import SIGNATURE, Depth, deepest, read_summary, scenario


def climb(reachable: int, lowest: int = 1) -> tuple[Depth | None, list[int]]:
    tried = []

    def runs_until(stage: int) -> int | None:
        tried.append(stage)
        return 10 * stage if stage <= reachable else None

    return deepest(runs_until, 6, lowest), tried


def summary(*signatures: str) -> str:
    return json.dumps({"runs": 7, "found": [{"signature": signature} for signature in signatures]})


class Maze(unittest.TestCase):
    def test_reaching_the_target_takes_one_hunt(self) -> None:
        self.assertEqual(climb(8), (Depth(6, 60), [6]))

    def test_the_climb_ends_at_the_first_miss(self) -> None:
        self.assertEqual(climb(2), (Depth(2, 20), [6, 1, 2, 3]))
        self.assertEqual(climb(0), (None, [6, 1]))
        self.assertEqual(climb(2, lowest=6), (None, [6]))

    def test_only_the_failing_stage_counts(self) -> None:
        self.assertEqual(read_summary(summary(SIGNATURE)), 7)
        self.assertIsNone(read_summary(summary()))
        self.assertRaisesRegex(Error, "linearizability", read_summary, summary("linearizability"))

    def test_the_scenario_gets_the_parameters(self) -> None:
        self.assertIn('"./server entropy code 3"', scenario("entropy", "code", 3))
