"""Stores documents of 1 kB in LevelDB, with synchronous writes. The requests are `add KEY` and `read`."""

import socket

import plyvel  # type: ignore[import-not-found]

db = plyvel.DB("/data/db", create_if_missing=True)


def respond(request: list[bytes]) -> bytes:
    if request[0] == b"add":
        db.put(request[1], b"x" * 1000, sync=True)
        return b"ok\n"
    return b" ".join([b"ok", *db.iterator(include_value=False)]) + b"\n"


listener = socket.create_server(("", 7000))
print("listening", flush=True)
while True:
    with listener.accept()[0] as peer:
        peer.settimeout(0.3)
        try:
            peer.sendall(respond(peer.recv(99).split()))
        except (OSError, IndexError, plyvel.Error) as error:
            print("request failed:", error, flush=True)
