"""Sends a task every second while faults are injected."""

import time

from celery.exceptions import OperationalError
from tasks import add

end = time.monotonic() + 18
while time.monotonic() < end:
    try:
        add.apply_async((1, 2), ignore_result=True)
    except OperationalError as error:
        print("not sent:", error)
    time.sleep(1)
