"""A new task must be executed within a minute, which exceeds the worker's longest pause between reconnections."""

import time

from tasks import add

time.sleep(10)
result = add.delay(2, 3)
assert result.get(timeout=60) == 5
