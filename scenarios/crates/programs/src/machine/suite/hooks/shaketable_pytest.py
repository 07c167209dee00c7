"""A plugin for pytest that overrides the options of the project's settings and scripts."""

from typing import Any

RETRYING_PACKAGES = {"flaky", "pytest_rerunfailures", "pytest_retry"}


def pytest_load_initial_conftests(early_config: Any, args: "list[str]") -> None:
    options = ["--maxfail=0"]
    if early_config.known_args_namespace.verbose < 1:
        options.append("--verbosity=1")
    if early_config.pluginmanager.hasplugin("xdist"):
        options.append("--numprocesses=0")
    end = args.index("--") if "--" in args else len(args)
    args[end:end] = options


def pytest_collection_finish(session: Any) -> None:
    """Removes the plugins that retry tests. Their options and markers have been accepted by now."""
    plugins = session.config.pluginmanager
    for plugin in plugins.get_plugins():
        if getattr(plugin, "__name__", "").partition(".")[0] in RETRYING_PACKAGES:
            plugins.unregister(plugin)
    for item in session.items:
        item.execution_count = 1  # Fixtures may read this attribute of pytest-rerunfailures.
