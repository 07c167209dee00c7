"""Runs a system of `systems.py` without the simulator, in namespaces that have only a loopback interface."""

import os
import shlex
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from common import Error, run, run_script
from systems import SYSTEMS, Service, System
from timing import POLL_SECONDS, Process, measure

START_SECONDS = 60

# The inner namespace gives up root, which PostgreSQL refuses.
ENTER = 'ip link set lo up && mount --bind "$0" /etc/hosts && exec unshare --map-user=65534 --map-group=65534 "$@"'


def addresses(system: System) -> dict[str, str]:
    return {service.name: f"127.0.0.{index + 2}" for index, service in enumerate(system.services)}


def cpu_seconds(system: System, directory: Path, processor: int) -> float:
    """Returns the CPU time of the services and the test, from the first start to the end of the test."""
    hosts = directory / "hosts"
    lines = [f"{address} {name}\n" for name, address in ({"localhost": "127.0.0.1"} | addresses(system)).items()]
    hosts.write_text("".join(lines))
    # The end of the PID namespace ends all servers.
    outer = ["taskset", "-c", str(processor), "unshare", "--map-root-user", "--net"]
    outer += ["--pid", "--mount-proc", "--kill-child"]
    return float(run(*outer, "sh", "-c", ENTER, hosts, sys.executable, "-B", __file__, system.name, cwd=directory))


def run_to_end(command: list[str], env: dict[str, str]) -> float:
    result = measure(command, env=env)
    if result.code != 0:
        raise Error(f"`{shlex.join(command)}` exited with code {result.code}:\n{result.stdout}{result.stderr}")
    return result.cpu_seconds


def await_ready(service: Service, process: Process, log: Path) -> None:
    deadline = time.monotonic() + START_SECONDS
    while service.ready and service.ready not in log.read_text(errors="replace"):
        if not process.is_running() or time.monotonic() > deadline:
            raise Error(f"{service.name} did not start:\n{log.read_text(errors='replace')}")
        time.sleep(POLL_SECONDS)


def run_system(system: System, work: Path) -> float:
    # Simulated programs inherit no other variable either.
    env = {"PATH": os.environ["PATH"], "HOME": str(work)} | system.env
    seconds = 0.0
    with ExitStack() as stack:
        started = []
        for service in system.services:
            data, log = work / service.name, work / f"{service.name}.log"
            data.mkdir()
            values = {"ip": addresses(system)[service.name], "data": data}
            if service.setup:
                seconds += run_to_end(shlex.split(service.setup.format_map(values)), env)
            output = stack.enter_context(log.open("w"))
            process = Process(shlex.split(service.command.format_map(values)), env=env, stdout=output, stderr=output)
            started.append((service, stack.enter_context(process), log))
        for service, process, log in started:
            await_ready(service, process, log)
        seconds += run_to_end(shlex.split(system.test), env)
        return seconds + sum(process.cpu_seconds() for _, process, _ in started)


def main() -> None:
    system = next(system for system in SYSTEMS if system.name == sys.argv[1])
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as work:
        print(run_system(system, Path(work)))


if __name__ == "__main__":
    run_script(main)
