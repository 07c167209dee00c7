#!/usr/bin/env -S python3 -B
"""Compares the explanation of a shrunk case of each planted bug of Paxos, Raft and the ring with its ground truth.

That is the first event that differs from the run of the correct protocol.
"""

import argparse
import json
from collections import Counter

from common import binary, run_script
from protocol_fixes import parse_selection, shrunk_case
from timing import measure


def main() -> int:
    scenarios, runs = parse_selection(argparse.ArgumentParser(description=__doc__))
    results = Counter[str]()
    for scenario in scenarios:
        case = shrunk_case(scenario, runs)
        first = json.loads(measure([binary(), "diff", case, "--reference", "--format=json"]).stdout)["runs"][0]["event"]
        rows = json.loads(measure([binary(), "replay", case, "--format=json"]).stdout)["explanation"] or []
        result = next(("step" if row["step"] else "context" for row in rows if row["event"] == first), "absent")
        print(f"{scenario.stem:44} {result:8}", *(row["text"] for row in rows if row["is-cause"]), flush=True)
        results[result] += 1
    print(dict(results))
    return 0


if __name__ == "__main__":
    run_script(main)
