"""The systems that `speed.py` measures. Each has one description for its simulated and its native run."""

import json
from dataclasses import dataclass, field
from pathlib import Path

from common import ROOT

EXAMPLES = ROOT / "docs/examples/programs"
# Debian's, which sees the packages that the shop needs.
PYTHON = "/usr/bin/python3"


@dataclass(frozen=True)
class Service:
    name: str
    # It may contain {ip} and {data}, and so may `setup`.
    command: str
    # A part of the log line after which it serves requests.
    ready: str | None = None
    setup: str | None = None


@dataclass(frozen=True)
class System:
    name: str
    # The commands run in a copy of this directory.
    directory: Path
    services: list[Service]
    test: str
    env: dict[str, str] = field(default_factory=dict)
    # A shell command that completes the copy.
    build: str = "true"
    # The example whose restored runs are measured. Without one, that is the scenario of the services.
    example: str | None = None
    # They are stated, because two builds may generate different ones.
    faults: str = ""
    # The example whose default hunt is measured too.
    hunted: str | None = None

    def scenario(self, duration: str) -> str:
        """Returns a scenario without faults. A JSON string is also a TOML string."""
        lines = ['protocol = "program"', f'duration = "{duration}"', "[program]", "libvoidstar = false"]
        lines += [f"env.{name} = {json.dumps(value)}" for name, value in self.env.items()]
        lines += [f"test.during = {json.dumps(self.test)}", 'test.within = "2min"']
        for service in self.services:
            keys = {"role": "service", "command": service.command, "setup": service.setup, "log.ready": service.ready}
            lines.append(f"[program.groups.{service.name}]")
            lines += [f"{key} = {json.dumps(value)}" for key, value in keys.items() if value]
        # Builds differ in the default, which determines how long a run lasts.
        lines += ["[network]", 'delay = { uniform = ["100us", "500us"] }']
        return "\n".join(lines) + "\n"


def restart(fault: str, node: str, at: str) -> str:
    return f'\n[[fault]]\n{fault} = {{ node = "{node}", at = "{at}", for = "500ms" }}\n'


def etcd_member(name: str) -> Service:
    cluster = ",".join(f"{member}=http://{member}:2380" for member in ("e1", "e2", "e3"))
    peers = f"--listen-peer-urls http://{{ip}}:2380 --initial-advertise-peer-urls http://{name}:2380"
    clients = f"--listen-client-urls http://{{ip}}:2379 --advertise-client-urls http://{name}:2379"
    command = f"etcd --name {name} --data-dir {{data}}/etcd --initial-cluster {cluster} {peers} {clients}"
    return Service(name, command, ready="ready to serve client requests")


DATABASE = Service(
    "db",
    "postgres -D {data}/db -h {ip} -k {data} -c hba_file={data}/hba.conf",
    ready="ready to accept connections",
    setup="sh -c 'initdb -D {data}/db --no-sync -U postgres && echo host all all all trust >{data}/hba.conf'",
)

SYSTEMS = [
    System(
        "shop",
        EXAMPLES / "shop",
        [
            DATABASE,
            Service("cache", "redis-server --dir {data} --protected-mode no", ready="Ready to accept connections"),
            Service("payments", f"{PYTHON} payments.py"),
            Service("api", f"{PYTHON} shop.py api", ready="Running on"),
            Service("worker", f"{PYTHON} shop.py worker"),
        ],
        f"sh -c '{PYTHON} shop.py migrate && {PYTHON} -m pytest -q -p no:cacheprovider test_orders.py'",
        env={
            "DATABASE_URL": "postgresql://postgres@db/postgres",
            "REDIS_URL": "redis://cache",
            "PAYMENTS_URL": "http://payments:9000",
        },
        build=f"{EXAMPLES}/debian-images/build shop && ln -sfT {EXAMPLES}/shop/images images",
        example="shop.toml",
        faults=restart("kill", "worker", "1s") + restart("crash", "db", "2s"),
        hunted="shop.toml",
    ),
    System(
        "etcd",
        EXAMPLES / "etcd-templates",
        [etcd_member(name) for name in ("e1", "e2", "e3")],
        f"sh -ec 'cd templates/bank; {PYTHON} first_open_accounts.py;"
        f" for i in 1 2 3 4; do PYTHONPATH=../../target/python {PYTHON} parallel_driver_transfer.py; done'",
        env={"MEMBERS": "e1 e2 e3"},
        build="python3 -m pip install --quiet --upgrade --target target/python antithesis==0.4.0",
        example="bank.toml",
    ),
    System(
        "PostgreSQL",
        EXAMPLES / "postgresql",
        [DATABASE],
        "sh -c 'pgbench --initialize && pgbench --client 2 --transactions 500'",
        env={"PGHOST": "db", "PGUSER": "postgres"},
        example="psql.toml",
        faults=restart("kill", "n1", "500ms"),
    ),
    System(
        "Node.js",
        ROOT / ".ci/bench",
        [Service("invoices", "node invoices.js serve {data}", ready="listening")],
        "node invoices.js test http://invoices:8080",
        faults=restart("crash", "invoices", "2s"),
    ),
    System(
        "Java",
        EXAMPLES / "java-service",
        [Service("invoices", "java -jar invoices.jar {data}", ready="listening")],
        "java -cp invoices.jar InvoicesTest http://invoices:8080",
        env={"JAVA_TOOL_OPTIONS": "-XX:-UsePerfData -XX:TieredStopAtLevel=1"},
        build="javac -d classes *.java && jar cfe invoices.jar Invoices -C classes .",
        faults=restart("crash", "invoices", "2s"),
    ),
]
