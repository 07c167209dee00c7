#!/usr/bin/env -S python3 -B
"""The compiler wrapper of build_times.py. It appends the CPU seconds of its command to the file in RUSTC_TIMES."""

import os
import sys

from timing import Process

if __name__ == "__main__":
    with Process(sys.argv[1:]) as rustc, open(os.environ["RUSTC_TIMES"], "a") as times:
        code = rustc.wait()
        print(rustc.cpu_seconds(), file=times)
    sys.exit(code)
