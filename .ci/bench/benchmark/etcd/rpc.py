"""A minimal gRPC client and task scheduler. A run pays for every import and thread, so it has few."""

import select
import socket
import struct
import time
from collections.abc import Generator

DATA, HEADERS, RESET, SETTINGS, PING, GO_AWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
HEADER_TABLE_SIZE, INITIAL_WINDOW_SIZE = 1, 4
WINDOW = 1 << 30
# The name `grpc-status` in HPACK. Without a header table, each response spells it out.
STATUS = bytes.fromhex("889acac8b21234da8f")
RECONNECT_SECONDS = 0.5


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, value: int | str | bytes) -> bytes:
    """Encodes a Protocol Buffers field."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(number << 3 | 2) + varint(len(data)) + data


def read_varint(data: bytes, offset: int) -> tuple[int, int]:
    number = shift = 0
    while data[offset] & 128:
        number |= (data[offset] & 127) << shift
        offset, shift = offset + 1, shift + 7
    return number | data[offset] << shift, offset + 1


class Message:
    """A decoded Protocol Buffers message. etcd uses only varints and length-delimited fields."""

    def __init__(self, data: bytes) -> None:
        self.numbers: dict[int, int] = {}
        self.strings: dict[int, list[bytes]] = {}
        offset = 0
        while offset < len(data):
            tag, offset = read_varint(data, offset)
            value, offset = read_varint(data, offset)
            if tag & 7:
                self.strings.setdefault(tag >> 3, []).append(data[offset : offset + value])
                offset += value
            else:
                self.numbers[tag >> 3] = value

    def number(self, number: int) -> int:
        return self.numbers.get(number, 0)

    def text(self, number: int) -> str:
        return self.strings.get(number, [b""])[0].decode(errors="replace")

    def child(self, number: int) -> "Message":
        return Message(self.strings.get(number, [b""])[0])

    def children(self, number: int) -> list["Message"]:
        return [Message(data) for data in self.strings.get(number, [])]


class Stream:
    def __init__(self, connection: "Connection", method: str) -> None:
        self.connection, self.id = connection, connection.next_id
        self.buffer = b""
        self.messages: list[Message] = []
        self.status = b""
        self.ended = False
        connection.next_id += 2
        connection.streams[self.id] = self
        headers = [":method", "POST"], [":scheme", "http"], [":path", method], [":authority", "etcd"]
        pairs = [*headers, ["content-type", "application/grpc"], ["te", "trailers"]]
        block = "".join(f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in pairs)
        connection.queue(HEADERS, END_HEADERS, self.id, block.encode())
        connection.silent_since = min(connection.silent_since, time.monotonic())

    def send(self, message: bytes, last: bool = False) -> None:
        self.connection.queue(DATA, END_STREAM if last else 0, self.id, struct.pack(">BI", 0, len(message)) + message)

    def receive(self, kind: int, flags: int, payload: bytes) -> None:
        if kind == DATA:
            self.buffer += payload
            while len(self.buffer) >= (end := 5 + int.from_bytes(self.buffer[1:5])):
                self.messages.append(Message(self.buffer[5:end]))
                self.buffer = self.buffer[end:]
        elif kind == RESET or (kind == HEADERS and flags & END_STREAM):
            if value := payload.partition(STATUS)[2]:
                self.status = value[1 : 1 + value[0]]
            self.ended = True
            del self.connection.streams[self.id]

    def cancel(self) -> None:
        if self.connection.streams.pop(self.id, None):
            self.connection.queue(RESET, 0, self.id, struct.pack(">I", 8))


class Connection:
    """An HTTP/2 connection. Requests are too few and too small to exhaust the server's window."""

    def __init__(self, address: tuple[str, int]) -> None:
        self.socket = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect_ex(address)
        self.streams: dict[int, Stream] = {}
        self.next_id = 1
        self.silent_since = time.monotonic()
        self.closed = False
        self.input, self.output = b"", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        self.queue(SETTINGS, 0, 0, struct.pack(">HIHI", HEADER_TABLE_SIZE, 0, INITIAL_WINDOW_SIZE, WINDOW))
        self.queue(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW))

    def fileno(self) -> int:
        return self.socket.fileno()

    def queue(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        self.output += len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload

    def flush(self) -> None:
        try:
            self.output = self.output[self.socket.send(self.output) :]
        except BlockingIOError:
            pass
        except OSError:
            self.close()

    def read(self) -> None:
        try:
            data = self.socket.recv(1 << 16)
        except OSError:
            data = b""
        if not data:
            self.close()
        self.input += data
        self.silent_since = float("inf")
        while len(self.input) >= (end := 9 + int.from_bytes(self.input[:3])):
            kind, flags, stream = struct.unpack(">BBI", self.input[3:9])
            payload, self.input = self.input[9:end], self.input[end:]
            if stream in self.streams:
                self.streams[stream].receive(kind, flags, payload)
            elif kind in (SETTINGS, PING) and not flags & ACK:
                self.queue(kind, ACK, 0, payload if kind == PING else b"")
            elif kind == GO_AWAY:
                self.close()

    def close(self) -> None:
        self.socket.close()
        self.closed = True
        for stream in self.streams.values():
            stream.ended = True


# A task yields a deadline, and optionally a stream whose next message or end resumes it earlier.
Wait = tuple[float, Stream | None]
Task = Generator[Wait, None, None]


def sleep(seconds: float) -> Wait:
    return time.monotonic() + seconds, None


class Scheduler:
    def __init__(self) -> None:
        self.tasks: dict[Task, Wait] = {}
        self.connections: list[Connection] = []
        self.current: dict[tuple[str, int], Connection] = {}

    def open(self, address: tuple[str, int], method: str) -> Stream:
        """Starts a call. A silent connection gets no new calls, but its open ones continue."""
        connection = self.current.get(address)
        if not connection or connection.closed or time.monotonic() > connection.silent_since + RECONNECT_SECONDS:
            connection = self.current[address] = Connection(address)
            self.connections.append(connection)
        return Stream(connection, method)

    def spawn(self, task: Task) -> None:
        self.tasks[task] = 0, None

    def run(self, main: Task) -> None:
        """Runs all tasks until `main` ends."""
        self.spawn(main)
        while main in self.tasks:
            now = time.monotonic()
            ready = [
                task
                for task, (deadline, stream) in self.tasks.items()
                if deadline <= now or (stream and (stream.messages or stream.ended))
            ]
            for task in ready:
                try:
                    self.tasks[task] = next(task)
                except StopIteration:
                    del self.tasks[task]
            if not ready:
                self.poll(min(deadline for deadline, _ in self.tasks.values()) - now)

    def poll(self, timeout: float) -> None:
        for connection in self.connections:
            if not connection.streams and connection not in self.current.values():
                connection.close()
            elif connection.output:
                connection.flush()
        if any(connection.closed for connection in self.connections):
            self.connections = [connection for connection in self.connections if not connection.closed]
            return
        blocked = [connection for connection in self.connections if connection.output]
        for connection in select.select(self.connections, blocked, [], timeout)[0]:
            connection.read()
