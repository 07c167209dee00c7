"""A MariaDB client for the `lists` workload. Each connection uses one of the isolation levels in the arguments."""

import json
import random
import sys
from typing import Any

import pymysql  # type: ignore[import-not-found, import-untyped, unused-ignore]

READ = "SELECT v FROM lists WHERE k = %(key)s"
INSERT = "INSERT INTO lists VALUES (%(key)s, %(value)s)"
UPDATE = "UPDATE lists SET v = CONCAT(v, ' ', %(value)s) WHERE k = %(key)s"
UPSERT = f"{INSERT} ON DUPLICATE KEY UPDATE v = CONCAT(v, ' ', %(value)s)"
CONFLICTS = (1020, 1213)  # ER_CHECKREAD and ER_LOCK_DEADLOCK

# Runs that share a start-up would also share a seeded generator.
rng = random.SystemRandom()


def connect(node: str, timeout: float) -> Any:
    level = f"SET tx_isolation = '{rng.choice(sys.argv[1:])}'"
    timeouts = dict.fromkeys(["connect_timeout", "read_timeout"], timeout)
    return pymysql.connect(host=node, user="tester", database="test", init_command=level, **timeouts)


def insert(cursor: Any, row: dict[str, Any]) -> bool:
    cursor.execute("SAVEPOINT attempt")
    try:
        cursor.execute(INSERT, row)
    except pymysql.IntegrityError:
        cursor.execute("ROLLBACK TO attempt")
        return False
    return True


def step(cursor: Any, function: str, key: str, value: Any) -> list[Any]:
    row = {"key": key, "value": value}
    if function == "append":
        method = rng.choice(["update", "update", "insert", "upsert"])
        done = cursor.execute(UPDATE, row) if method == "update" else method == "insert" and insert(cursor, row)
        if not done:
            cursor.execute(UPSERT, row)
        return [function, key, value]
    cursor.execute(READ, row)
    found = cursor.fetchone()
    return [function, key, [int(element) for element in found[0].split()] if found else []]


def roll_back(connection: Any) -> bool:
    try:
        connection.rollback()
    except pymysql.Error:
        return False
    return True


connections: dict[str, Any] = {}
for line in sys.stdin:
    op, outcome = json.loads(line), "fail"
    connection = connections.pop(op["node"], None)
    try:
        connection = connection or connect(op["node"], op["timeout_ms"] / 1000)
        connection.begin()
        steps = [step(connection.cursor(), *arguments) for arguments in op["value"]]
        outcome = "info"
        connection.commit()
        connections[op["node"]] = connection
        result = {"type": "ok", "value": steps}
    except pymysql.Error as error:
        if connection and error.args[0] in CONFLICTS and roll_back(connection):
            connections[op["node"]] = connection
        elif connection and connection.open:
            connection.close()  # Rolls back.
        result = {"type": outcome, "error": repr(error)[:200]}
    print(json.dumps(result), flush=True)
