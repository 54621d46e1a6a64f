"""The lines that k3s's launcher logs with `debug`, before it runs a subcommand (k3s cmd/k3s/main.go, stageAndRun)."""

import itertools
import os

from standin import log
from standin import settings as config

SINCE = ((29, 10), (30, 6), (31, 2))  # k3s 8ce04d3af
EXTERNAL = ("crictl", "ctr", "kubectl")
TRUE = ("1", "t", "T", "true", "True", "TRUE")


def announce(program: str, command: str, arguments: list[str], environ: dict[str, str] = os.environ) -> None:
    """Log the directory of the programs and the whole command line. The launcher prints k3s's own help itself."""
    if not config.has_backport(*SINCE) or "--help" in arguments and command not in EXTERNAL:
        return
    values = file_values(arguments, environ)
    if environ.get("K3S_DEBUG") in TRUE or "--debug" in arguments or values.get("debug") in TRUE:
        assets = f"{environ.get('K3S_DATA_DIR') or values.get('data-dir') or config.DEFAULTS['data-dir']}/data/current"
        name, words = (command, [command]) if command in EXTERNAL else (f"k3s-{command}", [program, command])
        log.debug(f"Asset dir {assets}")
        log.debug(f"Running {assets}/bin/{name} [{' '.join(words + arguments)}]")


def file_values(arguments: list[str], environ: dict[str, str]) -> dict[str, str]:
    """Return the last value of each key in the config files, which the launcher reads for every subcommand."""
    flags = [("config", value) for flag, value in itertools.pairwise(arguments) if flag == "--config"]
    try:
        return dict(config.read_config(config.config_path(flags, environ)))
    except (config.SettingsError, OSError):
        return {}
