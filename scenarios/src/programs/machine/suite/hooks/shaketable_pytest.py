"""A plugin for pytest that overrides the options of the project's settings and scripts."""

from typing import Any


def pytest_load_initial_conftests(early_config: Any, args: "list[str]") -> None:
    options = ["--maxfail=0"]
    if early_config.known_args_namespace.verbose < 1:
        options.append("--verbosity=1")
    if early_config.pluginmanager.hasplugin("xdist"):
        options.append("--numprocesses=0")
    end = args.index("--") if "--" in args else len(args)
    args[end:end] = options
