"""Changes and compares the members of an etcd cluster.

Usage: members.py add|remove HOST MEMBER
       members.py compare HOST...
"""

import json
import socket
import sys
import time
from typing import Any

ALL_KEYS = {"key": "AA==", "range_end": "AA=="}


def call(host: str, path: str, request: dict[str, Any]) -> dict[str, Any]:
    body = json.dumps(request)
    with socket.create_connection((host, 2379), timeout=3) as server:
        server.sendall(f"POST /v3/{path} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        head, _, text = server.makefile("rb").read().decode().partition("\r\n\r\n")
    if " 200 " not in head.partition("\r\n")[0]:
        raise OSError(f"{host}: {text}")
    response: dict[str, Any] = json.loads(text)
    return response


def members(host: str) -> dict[str, str]:
    """Returns the ids by peer URL. The list is local, so a linearizable read brings it up to date first."""
    call(host, "kv/range", {"key": "AA=="})
    return {member["peerURLs"][0]: member["ID"] for member in call(host, "cluster/member/list", {})["members"]}


def change(verb: str, host: str, member: str) -> None:
    """Succeeds also if an earlier attempt has taken effect."""
    url, known = f"http://{member}:2380", members(host)
    if verb == "add" and url not in known:
        call(host, "cluster/member/add", {"peerURLs": [url]})
    elif verb == "remove" and url in known:
        call(host, "cluster/member/remove", {"ID": known[url]})


def compare(hosts: list[str]) -> None:
    """Waits for the last writes to arrive, and fails if the members then differ."""
    problem = ""
    for _ in range(30):
        try:
            states = [(members(host), call(host, "kv/range", ALL_KEYS).get("kvs")) for host in hosts]
            if all(state == states[0] for state in states) and len(states[0][0]) >= len(hosts):
                return
            problem = f"the members differ: {str(states)[:2000]}"
        except OSError as error:
            problem = str(error)
        time.sleep(1)
    sys.exit(problem)


if sys.argv[1] == "compare":
    compare(sys.argv[2:])
else:
    try:
        change(*sys.argv[1:])
    except OSError as error:
        sys.exit(str(error))
