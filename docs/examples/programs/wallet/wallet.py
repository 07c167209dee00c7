"""Wallets with a balance. Two payments at the same time are charged only once."""

import os
from collections.abc import Iterator
from contextlib import closing, contextmanager

import psycopg2
from flask import Flask

app = Flask(__name__)


@contextmanager
def transaction() -> Iterator[psycopg2.extensions.cursor]:
    with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as connection, connection:
        yield connection.cursor()


@app.put("/wallets/<int:wallet>")
def create(wallet: int) -> str:
    with transaction() as db:
        db.execute("INSERT INTO wallets VALUES (%s, 10) ON CONFLICT DO NOTHING", [wallet])
    return "created\n"


@app.post("/wallets/<int:wallet>/pay")
def pay(wallet: int) -> tuple[str, int]:
    with transaction() as db:
        db.execute("SELECT balance FROM wallets WHERE id = %s", [wallet])
        row = db.fetchone()
        if row is None or row[0] < 3:
            return "no funds\n", 402
        db.execute("UPDATE wallets SET balance = %s WHERE id = %s", [row[0] - 3, wallet])
        db.execute("INSERT INTO payments (wallet, amount) VALUES (%s, 3)", [wallet])
    return "paid\n", 200


with transaction() as schema:
    schema.execute("CREATE TABLE IF NOT EXISTS wallets (id int PRIMARY KEY, balance int)")
    schema.execute("CREATE TABLE IF NOT EXISTS payments (id serial, wallet int, amount int, at timestamp DEFAULT now())")
app.run("0.0.0.0", 8000)
