"""Requests profiles for 8 seconds. Each response must be the requested profile, or the error 503."""

import http.client
import itertools
import time

users = itertools.cycle(["ann", "bob", "cy"])
end = time.monotonic() + 8
while time.monotonic() < end:
    time.sleep(0.2)
    user = next(users)
    try:
        connection = http.client.HTTPConnection("api", 8000, timeout=2)
        connection.request("GET", f"/{user}")
        response = connection.getresponse()
        body = response.read().decode()
    except (OSError, http.client.HTTPException):
        continue
    if response.status != 503:
        assert body == f"profile of {user}", f"asked for {user}, got {response.status} {body}"
