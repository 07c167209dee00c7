"""A JetStream client that pipelines requests, and the assertions of the test commands."""

import json
import os
import socket
from typing import Any

NODES = ["n1", "n2", "n3"]
# One line for each acknowledgement: the sequence number and the message.
ACKNOWLEDGED = "/tmp/acknowledged"


class Client:
    """A connection to one server. It reconnects after an error."""

    def __init__(self, node: str) -> None:
        self.node = node
        self.stream: Any = None

    def exchange(self, subject: str, payloads: list[str]) -> list[str]:
        """Returns the body of each response. That of a status message, such as 404, is empty."""
        inbox, text = os.urandom(6).hex(), ""
        if self.stream is None:
            self.stream = socket.create_connection((self.node, 4222), 1).makefile("rwb")
            self.prefix = f"inbox.{inbox}"
            text = f'CONNECT {{"verbose":false,"headers":true,"no_responders":true}}\r\nSUB {self.prefix}.> 1\r\n'
        replies = [f"{self.prefix}.{inbox}.{index}" for index in range(len(payloads))]
        text += "".join(f"PUB {subject} {to} {len(body)}\r\n{body}\r\n" for to, body in zip(replies, payloads))
        bodies: dict[str, str] = {}
        try:
            self.send(text)
            while not all(reply in bodies for reply in replies):
                bodies.setdefault(*self.receive())
        except OSError:
            self.stream = None
            raise
        return [bodies[reply] for reply in replies]

    def send(self, text: str) -> None:
        self.stream.write(text.encode())
        self.stream.flush()

    def receive(self) -> tuple[str, str]:
        while (line := self.stream.readline()).endswith(b"\n"):
            verb, *words = line.decode().split()
            if verb == "PING":
                self.send("PONG\r\n")
            elif verb in ("MSG", "HMSG"):
                start, size = int(words[-2]) if verb == "HMSG" else 0, int(words[-1])
                if len(data := self.stream.read(size + 2)) == size + 2:
                    if data.startswith(b"NATS/1.0 503"):
                        raise OSError("no responders")
                    return words[0], data[start:size].decode(errors="replace")
        raise OSError("the connection was closed")

    def request(self, subject: str, payload: str = "") -> Any:
        """Returns a JSON response. An error response is raised, with JetStream's code as `errno`."""
        [body] = self.exchange(subject, [payload])
        response = json.loads(body)
        if error := response.get("error"):
            raise OSError(error.get("err_code"), error.get("description"))
        return response


def replica_state(node: str) -> tuple[int, ...]:
    """Returns the last sequence number and the size of a server's own replica; nothing if it has none."""
    with socket.create_connection((node, 8222), 1) as connection:
        connection.sendall(b"GET /jsz?streams=true HTTP/1.0\r\n\r\n")
        _, _, body = connection.makefile("rb").read().partition(b"\r\n\r\n")
    if not body.startswith(b"{") or (report := json.loads(body)).get("disabled"):
        raise OSError("JetStream is not running")
    for account in report.get("account_details", []):
        for stream in account.get("stream_detail", []):
            if stream["name"] == "s":
                return tuple(stream["state"][key] for key in ("last_seq", "messages", "bytes"))
    return ()


def always(condition: bool, name: str, **details: object) -> None:
    record = {"id": name, "assert_type": "always", "must_hit": True, "hit": True, "condition": condition}
    with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a") as output:
        output.write(json.dumps({"antithesis_assert": record | {"details": details}}) + "\n")
