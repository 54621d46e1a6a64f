"""Writes what k3s reveals of its settings when it starts, and prints all values of its files as a JSON list."""

import json
import shlex
import time
from pathlib import Path

import yaml

directory = Path("/etc/rancher/k3s")


def scalars(value):
    if isinstance(value, dict):
        value = list(value.values())
    return [text for item in value for text in scalars(item)] if isinstance(value, list) else [str(value)]


config = yaml.safe_load((directory / "config.yaml").read_text())
# k3s hides a few flags here (pkg/nodeconfig/nodeconfig.go); this hides none.
words = [word for key, value in config.items() for item in scalars(value) for word in (f"--{key}", item)]
Path("/run/node-args").write_text(json.dumps(["server", *words]))

with open("/run/journal", "a") as journal:
    for key in (key for key in config if key.startswith("kube")):
        line = f"Running {key.removesuffix('-arg')} " + " ".join(f"--{item}" for item in config[key])
        now = str(time.time_ns() // 1000)
        entry = {"__CURSOR": now, "__REALTIME_TIMESTAMP": now, "MESSAGE": f"level=info msg={json.dumps(line)}"}
        print(json.dumps(entry), file=journal)

variables = shlex.split((directory / "helix-infra.env").read_text(), comments=True)
registries = yaml.safe_load((directory / "registries.yaml").read_text())
own = (directory / "own").read_text()
print(json.dumps(scalars([config, registries, own]) + [variable.partition("=")[2] for variable in variables]))
