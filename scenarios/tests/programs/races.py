"""A threaded web application on PostgreSQL, with the standard library only.

`POST /NAME` calls the route with that name, and `POST /graphql` that of its mutation. Files beside it select
variants: `fixed` corrects the routes that race, `single` leaves one worker, and `restricted` uses a plain user.
"""

import http.server
import json
import os
import queue
import random
import socket
import struct
import threading
import time
from collections.abc import Callable

IS_FIXED = os.path.exists("fixed")
SCHEMA = """
    CREATE TABLE wallets (id int, balance int, version int, at timestamptz);
    INSERT INTO wallets VALUES (1, 10, 0), (2, 10, 0);
    CREATE TABLE payments (id serial, token text, seeded bigint, millis int, at timestamptz DEFAULT now());
    CREATE TABLE users (name text);
    CREATE TABLE posts (id int);
    INSERT INTO posts VALUES (1);
    CREATE TABLE comments (post int);
    CREATE TABLE doctors (id int, on_call bool);
    INSERT INTO doctors VALUES (1, true), (2, true);
    CREATE TABLE jobs (done bool);
    CREATE TABLE beats (id serial);
    CREATE TABLE stock (items int);
    INSERT INTO stock VALUES (1);
    CREATE TABLE orders (buyer int PRIMARY KEY);
    CREATE TABLE files (id int PRIMARY KEY, size int) PARTITION BY HASH (id);
    CREATE TABLE all_files PARTITION OF files FOR VALUES WITH (MODULUS 1, REMAINDER 0);
    CREATE TABLE admins (id int);
    INSERT INTO admins VALUES (1), (2);
    CREATE TABLE seats (owner int);
    INSERT INTO seats VALUES (0);
    CREATE TABLE logins (failures int);
    INSERT INTO logins VALUES (0);
    CREATE USER clerk;
    ALTER TABLE wallets ENABLE ROW LEVEL SECURITY;
    CREATE POLICY everyone ON wallets USING (true);
    GRANT ALL ON wallets TO clerk"""
MUTEX = threading.Lock()
POOL: "queue.Queue[Database]" = queue.Queue()


class DatabaseError(Exception):
    pass


class Database:
    def __init__(self, user: str = "app") -> None:
        self.socket = socket.create_connection(("db", 5432))
        self.file = self.socket.makefile("rb")
        self.send(b"", f"\0\3\0\0user\0{user}\0database\0postgres\0")

    def send(self, tag: bytes, text: str) -> list[int]:
        self.socket.sendall(tag + struct.pack("!I", len(text) + 5) + text.encode() + b"\0")
        messages = []
        while tag != b"Z":
            tag, length = struct.unpack("!cI", self.file.read(5))
            messages.append((tag, self.file.read(length - 4)))
        if errors := [body for tag, body in messages if tag == b"E"]:
            raise DatabaseError(errors[0])
        return [int(body[6:]) for tag, body in messages if tag == b"D"]

    def __call__(self, sql: str) -> list[int]:
        return self.send(b"Q", sql)


def lock() -> str:
    return " FOR UPDATE" if IS_FIXED else ""


def pay(db: Database, suffix: str) -> int:
    [balance] = db("SELECT balance FROM wallets WHERE id = 1" + suffix)
    db(f"UPDATE wallets SET balance = {balance - 3}, at = now() WHERE id = 1")
    return 200


def register(db: Database) -> int:
    if IS_FIXED:
        db("LOCK users")
    if db("SELECT 1 FROM users WHERE name = 'a'"):
        return 409
    db("INSERT INTO users VALUES ('a')")
    return 201


def comment(db: Database) -> int:
    if not db("SELECT id FROM posts" + lock()):
        return 404
    db("INSERT INTO comments VALUES (1)")
    return 201


def delete(db: Database) -> int:
    db("DELETE FROM posts")
    db("DELETE FROM comments")
    return 204


def leave(db: Database, doctor: int) -> int:
    """One doctor must stay on call."""
    count = len(db("SELECT id FROM doctors WHERE on_call ORDER BY id" + lock()))
    db(f"UPDATE doctors SET on_call = false WHERE id = {doctor} AND {count} > 1")
    return 200


def buy(db: Database, buyer: int) -> int:
    """A repeated request is harmless, as for the quota and the administrators. Only different ones race."""
    if db("SELECT items FROM stock" + lock()) == [0]:
        return 409
    if not db(f"INSERT INTO orders VALUES ({buyer}) ON CONFLICT DO NOTHING RETURNING 1"):
        return 409
    db("UPDATE stock SET items = items - 1")
    return 201


def upload(db: Database, file: int) -> int:
    if IS_FIXED:
        db("LOCK files")
    if sum(db(f"SELECT size FROM files WHERE id <> {file}")) + 6 > 10:
        return 413
    db(f"INSERT INTO files VALUES ({file}, 6) ON CONFLICT DO NOTHING")
    return 201


def demote(db: Database, admin: int) -> int:
    if db("SELECT id FROM admins ORDER BY id" + lock()) == [admin]:
        return 403
    db(f"DELETE FROM admins WHERE id = {admin}")
    return 204


def reserve(db: Database, user: int) -> int:
    """The seat has one owner in any case, but only one user may be told that it is theirs."""
    if db("SELECT owner FROM seats" + lock()) not in ([0], [user]):
        return 409
    db(f"UPDATE seats SET owner = {user}")
    return 200


def wrong_password(db: Database) -> int:
    [failures] = db("SELECT failures FROM logins" + lock())
    db(f"UPDATE logins SET failures = {failures + 1}")
    return 401


def enrol(db: Database) -> int:
    """Its first race gives a clean error, and its second loses an update."""
    if not db("SELECT buyer FROM orders"):
        db("INSERT INTO orders VALUES (1); COMMIT; BEGIN")
    return pay(db, "")


def transfer(db: Database, source: int, target: int) -> int:
    changes = [(source, -1), (target, 1)]
    for wallet, change in sorted(changes) if IS_FIXED else changes:
        db(f"UPDATE wallets SET balance = balance + {change} WHERE id = {wallet}")
    return 200


def optimistic(db: Database) -> int:
    [version] = db("SELECT version FROM wallets WHERE id = 2")
    return 200 if db(f"UPDATE wallets SET version = {version + 1} WHERE (id, version) = (2, {version}) RETURNING 1") else 409


def counted(db: Database) -> int:
    """A refused attempt is counted too."""
    db("UPDATE wallets SET version = version + 1 WHERE id = 1; COMMIT; BEGIN")
    return optimistic(db)


def slow(db: Database) -> int:
    """It waits for another service before its statement."""
    time.sleep(0.6)
    db("UPDATE wallets SET balance = balance + 100 WHERE id = 1")
    return 200


def with_mutex(db: Database) -> int:
    with MUTEX:
        pay(db, "")
        db("COMMIT")
    return 200


def with_timeout(db: Database) -> int:
    if not MUTEX.acquire(timeout=1):
        return 500
    pay(db, "")
    db("COMMIT")
    MUTEX.release()
    return 200


def with_deadline(db: Database) -> int:
    """Its mutex is correct, but it fails if a few short threads are slow."""
    with MUTEX:
        pay(db, "")
        db("COMMIT")
        began = time.monotonic()
        for _ in range(5):
            thread = threading.Thread(target=time.sleep, args=[0.001])
            thread.start()
            thread.join()
        return 200 if time.monotonic() - began < 0.05 else 500


def with_shared_connection(_: Database) -> int:
    """The requests take turns on one connection, for one statement at a time."""
    with MUTEX:
        [balance] = SHARED("SELECT balance FROM wallets WHERE id = 1")
    time.sleep(0.1)
    with MUTEX:
        SHARED(f"UPDATE wallets SET balance = {balance - 3} WHERE id = 1")
    return 200


def with_short_locks(db: Database) -> int:
    """The mutex is unfair, so a request that releases it usually takes it again at once."""
    with MUTEX:
        [balance] = db("SELECT balance FROM wallets WHERE id = 1")
    with MUTEX:
        db(f"UPDATE wallets SET balance = {balance - 3} WHERE id = 1; COMMIT")
    return 200


def with_pool(_: Database) -> int:
    """Each statement borrows the only connection of a pool. Other work precedes the race."""

    def query(sql: str) -> list[int]:
        db = POOL.get()
        rows = db(sql)
        POOL.put(db)
        return rows

    for table in ("users", "posts", "admins"):
        query(f"SELECT 1 FROM {table}")
    time.sleep(0.03)
    [balance] = query("SELECT balance FROM wallets WHERE id = 1")
    query(f"UPDATE wallets SET balance = {balance - 3} WHERE id = 1")
    return 200


def retried(db: Database) -> int:
    while True:
        try:
            db("ROLLBACK; BEGIN ISOLATION LEVEL SERIALIZABLE")
            pay(db, "")
            db("COMMIT")
            return 200
        except DatabaseError:
            pass


def with_tokens(db: Database) -> int:
    """The value from the seeded generator depends on the interleaving."""
    began = time.monotonic()
    random.random()
    db("INSERT INTO payments DEFAULT VALUES")
    values = f"'{os.urandom(8).hex()}', {random.getrandbits(60)}, {int((time.monotonic() - began) * 1000)}"
    db(f"INSERT INTO payments (token, seeded, millis) VALUES ({values})")
    return 201


def enqueue(db: Database) -> int:
    db("INSERT INTO jobs VALUES (false)")
    return 202


def work() -> None:
    db = Database()
    while True:
        time.sleep(6)
        db("UPDATE jobs SET done = true WHERE NOT done; INSERT INTO beats DEFAULT VALUES")


ROUTES: dict[str, Callable[[Database], int]] = {
    "pay": lambda db: pay(db, lock()),
    "register": register,
    "comment": comment,
    "delete": delete,
    "leave-day": lambda db: leave(db, 1),
    "leave-night": lambda db: leave(db, 2),
    "buy-ann": lambda db: buy(db, 1),
    "buy-bob": lambda db: buy(db, 2),
    "upload-song": lambda db: upload(db, 1),
    "upload-film": lambda db: upload(db, 2),
    "demote-ann": lambda db: demote(db, 1),
    "demote-bob": lambda db: demote(db, 2),
    "reserve-ann": lambda db: reserve(db, 1),
    "reserve-bob": lambda db: reserve(db, 2),
    "login": wrong_password,
    "enrol": enrol,
    "forbidden": lambda _: 403,
    "shared": with_shared_connection,
    "pooled": with_pool,
    "lend": lambda db: transfer(db, 1, 2),
    "repay": lambda db: transfer(db, 2, 1),
    "optimistic": optimistic,
    "counted": counted,
    "slow": slow,
    "mutex": with_mutex,
    "impatient": with_timeout,
    "deadline": with_deadline,
    "retried": retried,
    "tokens": with_tokens,
    "enqueue": enqueue,
}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        db = Database("clerk" if os.path.exists("restricted") else "app")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        try:
            db("BEGIN")
            status = ROUTES[json.loads(body)["query"].split()[2] if body else self.path[1:]](db)
            db("COMMIT")
        except DatabaseError:
            status = 500
        self.send_response(200 if body else status)
        self.end_headers()
        if body:
            self.wfile.write(json.dumps({"errors": [status] if status >= 400 else None}).encode())


SHARED = Database()
POOL.put(SHARED)
if not SHARED("SELECT 1 FROM pg_tables WHERE tablename = 'wallets'"):
    SHARED(SCHEMA)
if os.path.exists("worker"):
    threading.Thread(target=work, daemon=True).start()
server = (http.server.HTTPServer if os.path.exists("single") else http.server.ThreadingHTTPServer)(("", 8000), Handler)
print("ready", flush=True)
server.serve_forever()
