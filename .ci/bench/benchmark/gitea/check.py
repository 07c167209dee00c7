"""Creates repositories. Each one that Gitea has acknowledged must then accept a fetch."""

import http.client
import json
import time
import urllib.error
import urllib.request

HEADERS = {"X-WEBAUTH-USER": "tester", "Content-Type": "application/json", "Git-Protocol": "version=2"}


def call(path: str, data: bytes | None = None, expected: bytes = b"") -> str:
    """Returns the status of a request, and notes a body that lacks the expected text."""
    request = urllib.request.Request(f"http://gitea:3000{path}", data, HEADERS)
    try:
        with urllib.request.urlopen(request, timeout=3) as response:
            if expected and expected not in response.read():
                return f"{response.status}, but empty"
            return str(response.status)
    except urllib.error.HTTPError as error:
        return str(error.code)
    except (OSError, http.client.HTTPException):
        return "unknown"


def fetch(name: str) -> str:
    for _ in range(4):
        # Gitea responds with 200 even if Git fails.
        status = call(f"/tester/{name}.git/info/refs?service=git-upload-pack", expected=b"version 2")
        if status == "200":
            break
        time.sleep(2)
    return status


created = []
for index in range(6):
    name = f"r{index}"
    if call("/api/v1/user/repos", json.dumps({"name": name}).encode()) == "201":
        created.append(name)
    time.sleep(1)
while call("/api/healthz") != "200":
    time.sleep(1)
time.sleep(5)
for name in created:
    status = fetch(name)
    assert status == "200", f"an acknowledged repository cannot be fetched: status {status}"
print("checked", created)
