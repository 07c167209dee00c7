#!/usr/bin/env -S python3 -B
"""Installs one version of a system into the store, and prints the directory of its harness.

This needs no root, and changes neither the host's packages nor its apt sources.
"""

import argparse
import hashlib
import os
import re
import shutil
import tempfile
from functools import cache
from pathlib import Path

from common import Error, run, run_script
from manifest import STORE, SYSTEMS, System, Version, load

KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
PYTHON = "/usr/bin/python3"
"""The interpreter that the scenarios use, unless a version's packages include another."""


def mirror(label: str) -> str:
    uris = run("apt-get", "indextargets", "--format", "$(REPO_URI)", f"Label: {label}").split()
    if not uris:
        raise Error(f"apt has no source with the label {label}; on Debian, run `apt-get update`")
    return uris[0]


@cache
def apt_environment(suite: str, store: Path) -> dict[str, str]:
    """Fetches the signed index of a suite, and returns an environment in which apt uses only that."""
    state = store / "apt" / suite
    for name in ("lists/partial", "archives/partial", "empty"):
        (state / name).mkdir(parents=True, exist_ok=True)
    (state / "status").touch()
    uri = mirror("Debian-Security" if suite.endswith("-security") else "Debian")
    (state / "sources.list").write_text(f"deb [signed-by={KEYRING} target=Packages] {uri} {suite} main\n")
    settings = {
        "Dir::State": state,
        "Dir::State::status": state / "status",
        "Dir::Cache": state,
        "Dir::Etc::SourceList": state / "sources.list",
        "Dir::Etc::SourceParts": state / "empty",
        "Dir::Etc::Parts": state / "empty",
        "Dir::Etc::Main": state / "absent",
    }
    # The host's proxies apply, but not its hooks, which would update the host's own caches.
    transport = run("apt-config", "dump", "Acquire::http", "Acquire::https")
    (state / "apt.conf").touch(mode=0o600)
    (state / "apt.conf").write_text(transport + "".join(f'{key} "{value}";\n' for key, value in settings.items()))
    environment = {**os.environ, "APT_CONFIG": str(state / "apt.conf")}
    run("apt-get", "update", "--error-on=any", env=environment)
    return environment


def matches_pin(version: str, pin: str) -> bool:
    """A pin may omit the epoch and Debian's suffixes, because mirrors drop superseded revisions."""
    return not pin or re.fullmatch(rf"(\d+:)?{re.escape(pin)}([-+].*)?", version) is not None


def extract_debian(version: Version, root: Path, store: Path) -> None:
    environment = apt_environment(version.source, store)
    for package in version.packages:
        name, _, pin = package.partition("=")
        offered = [
            line.split("|")[1].strip() for line in run("apt-cache", "madison", name, env=environment).splitlines()
        ]
        exact = next((candidate for candidate in offered if matches_pin(candidate, pin)), None)
        if exact is None:
            raise Error(f"Debian {version.source} does not have {package}; it has {', '.join(offered) or 'no version'}")
        with tempfile.TemporaryDirectory(dir=store) as downloads:
            run("apt-get", "download", f"{name}={exact}", cwd=Path(downloads), env=environment)
            run("dpkg", "-x", *Path(downloads).glob("*.deb"), root)


def interpreter(root: Path) -> Path:
    """Returns the Python for which packages from PyPI are installed."""
    packaged = root / "bin/python3"
    return packaged if packaged.exists() else Path(PYTHON)


def install(version: Version, store: Path) -> Path:
    """Returns the directory that contains the files of a version's packages."""
    pins = (version.source, version.packages, *version.pypi, *version.npm)
    root = store / "packages" / hashlib.sha256(repr(pins).encode()).hexdigest()[:12]
    complete = root.with_suffix(".installed")
    if not complete.exists():
        shutil.rmtree(root, ignore_errors=True)
        root.parent.mkdir(parents=True, exist_ok=True)
        if version.source == "conda-forge":
            run(
                "micromamba", "create", "-qy", "-p", root, "--override-channels", "-c", "conda-forge", *version.packages
            )
        elif version.source:
            extract_debian(version, root, store)
        root.mkdir(exist_ok=True)
        if version.pypi:
            target = root / "site-packages"
            run(interpreter(root), "-m", "pip", "install", "--only-binary", ":all:", "--target", target, *version.pypi)
        if version.npm:
            run("npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", root, *version.npm)
        complete.touch()
    return root


def sources(system: System, version: str) -> dict[Path, bytes]:
    """Returns the files of a system's harness, adapted to a version."""
    files = {
        path.relative_to(system.directory): path.read_bytes()
        for path in sorted(system.directory.rglob("*"))
        if path.is_file() and path.name != "defects.toml" and path.suffix != ".md" and not path.match("test_*.py")
        if not {"__pycache__", "plans", "shaketable-out"} & set(path.relative_to(system.directory).parts)
    }
    for old, new in system.versions[version].replace.items():
        scenarios = [path for path in files if path.suffix == ".toml" and old.encode() in files[path]]
        if not scenarios:
            raise Error(f"{system.name} {version}: no scenario contains `{old}`")
        for path in scenarios:
            files[path] = files[path].replace(old.encode(), new.encode())
    for name, old, new in system.versions[version].edits:
        content = files.get(Path(name), b"")
        if content.count(old.encode()) != 1:
            raise Error(f"{system.name} {version}: {name} must contain `{old}` exactly once")
        files[Path(name)] = content.replace(old.encode(), new.encode())
    return files


def build(system: System, version: str, store: Path, root: Path) -> Path:
    """Returns a directory with the built harness. The hunts of all binaries and seeds copy it."""
    files = sources(system, version)
    digest = hashlib.sha256(repr((files, system.build, root.name)).encode()).hexdigest()[:12]
    built = store / "builds" / digest
    if built.exists():
        return built
    built.parent.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=built.parent) as temporary:
        partial = Path(temporary) / "harness"
        for path, content in files.items():
            (partial / path).parent.mkdir(parents=True, exist_ok=True)
            (partial / path).write_bytes(content)
            shutil.copymode(system.directory / path, partial / path)
        (partial / "root").symlink_to(root)
        run("sh", "-ec", system.build, cwd=partial)
        (partial / "root").unlink()
        if not built.exists():  # Another process may have built it meanwhile.
            partial.rename(built)
    return built


def prepare(system: System, version: str, store: Path, directory: Path) -> None:
    """Creates `directory`, with a copy of the harness and the packages in its subdirectory `root`."""
    root = install(system.versions[version], store)
    partial = directory.with_name(f"{directory.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    shutil.copytree(build(system, version, store, root), partial, symlinks=True)
    shutil.copytree(root, partial / "root", symlinks=True, copy_function=os.link)
    shutil.rmtree(directory, ignore_errors=True)
    partial.rename(directory)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("system")
    parser.add_argument("version")
    parser.add_argument("--store", type=Path, default=STORE)
    args = parser.parse_args()
    system = load(SYSTEMS / args.system)
    if args.version not in system.versions:
        raise Error(f"the versions of {system.name} are {', '.join(system.versions)}")
    directory = args.store.resolve() / f"{system.name}-{args.version}"
    prepare(system, args.version, args.store.resolve(), directory)
    print(directory)


if __name__ == "__main__":
    run_script(main)
