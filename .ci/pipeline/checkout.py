"""Keeps a copy of the working tree at a fixed path.

Cargo identifies builds by path and modification time, so a new clone would rebuild everything. Git rewrites only
the files of the copy whose content differs. Edits during a run cannot change the content that is recorded as passed.
"""

import os
import shutil
import subprocess
from pathlib import Path

# Build directories, which survive from run to run. All other untracked files are deleted.
KEPT = ("/target", "/docs/examples/programs/tokio/target", "/docs/examples/programs/sdk/target/debug")

# The parts of the build directory that hold the state of tests.
SCRATCH = ("target/ci", "target/tmp")


def git(directory: Path, *args: str) -> bytes:
    return subprocess.check_output(["git", *args], cwd=directory)


def update(source: Path, copy: Path) -> None:
    """Gives the copy the tracked and untracked files of the source, except for ignored ones."""
    copy.mkdir(parents=True, exist_ok=True)
    git(copy, "init", "--quiet")
    names = git(source, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split(b"\0")
    present = [name for name in names if name and os.path.lexists(source / os.fsdecode(name))]

    # A new index has no cached times, so every file is read. The source's repository is not written to.
    index = copy / ".git/source-index"
    index.unlink(missing_ok=True)
    env = os.environ | {"GIT_DIR": str(copy / ".git"), "GIT_WORK_TREE": str(source), "GIT_INDEX_FILE": str(index)}
    add = ["git", "update-index", "--add", "-z", "--stdin"]
    subprocess.run(add, cwd=source, env=env, input=b"\0".join(present), check=True)
    tree = subprocess.check_output(["git", "write-tree"], cwd=source, env=env, text=True).strip()

    author = ("-c", "user.name=ci", "-c", "user.email=ci@localhost")
    commit = git(copy, *author, "commit-tree", "--no-gpg-sign", "-m", "Tested files", tree).decode().strip()
    git(copy, "reset", "--quiet", "--hard", commit)
    git(copy, "clean", "-ffdxq", *(f"--exclude={path}" for path in KEPT))
    for path in SCRATCH:
        shutil.rmtree(copy / path, ignore_errors=True)
