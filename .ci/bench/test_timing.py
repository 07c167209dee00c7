"""Tests the measurement of processes. Children stop by their own CPU clocks, so the host's speed does not matter."""

import os
import signal
import sys
import unittest
from typing import IO

from timing import TURN_SECONDS, Process, measure, measure_in_turns

BURNED = 0.2
# /proc rounds the user and the system time of reaped children down to clock ticks.
ROUNDING = 2 / os.sysconf("SC_CLK_TCK")

BURN = f"import time\nwhile time.process_time() < {BURNED}: pass\n"
# The first line of output tells the test that the work is done.
PAUSE = "import signal; print(flush=True); signal.pause()\n"


def python(code: str) -> list[str]:
    return [sys.executable, "-I", "-S", "-c", code]


def in_child(code: str) -> str:
    return f"import subprocess; subprocess.run({python(code)!r})\n"


class Timing(unittest.TestCase):
    def paused(self, code: str) -> tuple[Process, IO[bytes]]:
        """Returns a process that has reached `PAUSE`, and its remaining output."""
        reader, writer = os.pipe()
        output = self.enterContext(os.fdopen(reader, "rb"))
        process = self.enterContext(Process(python(code), stdout=writer, own_group=True))
        os.close(writer)
        self.assertEqual(output.readline(), b"\n")
        return process, output

    def test_a_measurement_has_the_output_and_the_exit_code(self) -> None:
        result = measure(python("import sys; print('x' * 200_000); sys.exit('failed')"))
        self.assertEqual((result.code, len(result.stdout), result.stderr), (1, 200_001, "failed\n"))

    def test_commands_take_turns_and_keep_their_own_results(self) -> None:
        # Each prints when its work began and ended, which takes several turns.
        work = f"while time.process_time() < {4 * TURN_SECONDS}: pass"
        code = f"import sys, time\nbegan = time.monotonic()\n{work}\nprint(began, time.monotonic())\nsys.exit(CODE)"
        results = measure_in_turns([python(code.replace("CODE", status)) for status in ("0", "3")])
        self.assertEqual([result.code for result in results], [0, 3])
        starts, ends = zip(*(map(float, result.stdout.split()) for result in results), strict=True)
        self.assertLess(max(starts), min(ends))
        for result in results:
            self.assertGreaterEqual(result.cpu_seconds, 4 * TURN_SECONDS - ROUNDING)

    def test_a_measurement_includes_descendants(self) -> None:
        result = measure(python(in_child(BURN + "memory = b'x' * 100_000_000")))
        self.assertGreaterEqual(result.cpu_seconds, BURNED - ROUNDING)
        self.assertTrue(100 <= result.peak_megabytes < 1000, result.peak_megabytes)

    def test_a_measurement_excludes_other_commands(self) -> None:
        before = os.times()
        seconds = [measure(python(BURN)).cpu_seconds for _ in range(2)]
        after = os.times()
        total = after.children_user + after.children_system - before.children_user - before.children_system
        self.assertAlmostEqual(sum(seconds), total, delta=2 * ROUNDING)

    def test_a_running_process_includes_running_and_reaped_descendants(self) -> None:
        process, _ = self.paused(in_child(BURN) + in_child(BURN + PAUSE))
        seconds = process.cpu_seconds()
        self.assertTrue(process.is_running())
        self.assertGreaterEqual(seconds, 2 * BURNED - ROUNDING)
        # The kernel's total at the end lacks the child that is still running.
        process.__exit__()
        self.assertGreaterEqual(process.cpu_seconds(), seconds)

    def test_leaving_the_block_kills_the_whole_group(self) -> None:
        process, output = self.paused(in_child(PAUSE))
        process.__exit__()
        self.assertEqual(process.code, -signal.SIGKILL)
        self.assertEqual(output.read(), b"")  # The pipe stays open while a descendant lives.

    def test_an_interrupt_ends_a_process_and_is_harmless_afterwards(self) -> None:
        process, _ = self.paused("import signal; signal.signal(signal.SIGINT, signal.SIG_DFL)\n" + PAUSE)
        self.assertFalse(process.ends_within(0))
        process.interrupt()
        self.assertTrue(process.ends_within(float("inf")))
        process.interrupt()
        self.assertEqual(process.wait(), -signal.SIGINT)
