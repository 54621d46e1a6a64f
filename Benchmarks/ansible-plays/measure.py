"""Measures plays that Ansible runs, with helix-infra and without; see ./run."""

import argparse
import os
import pathlib
import platform
import statistics
import sys
import tempfile

from measuring import BINARY, timed

HOSTS = f"""all:
  hosts:
    localhost: {{ ansible_connection: local, ansible_python_interpreter: {sys.executable} }}
"""


def play(folder: pathlib.Path, engine: str, tasks: int) -> str:
    """Return a play of files that are there already, after the first run."""
    lines = [
        f"    - copy: {{ dest: {folder}/{engine}-{number}, content: same }}\n"
        for number in range(tasks)
    ]
    return (
        f"- hosts: all\n  gather_facts: false\n  vars: {{ helix_engine: {engine} }}\n  tasks:\n"
        + "".join(lines)
    )


def commands_play(tasks: int) -> str:
    """Return a play that runs something each time."""
    return "- hosts: all\n  gather_facts: false\n  tasks:\n" + '    - command: "true"\n' * tasks


def main() -> None:
    """Measure in rounds, and print a table with the claims."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--tasks", type=int, default=20)
    parser.add_argument("--rounds", type=int, default=7)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "inventory").mkdir()
        (folder / "inventory/hosts.yaml").write_text(HOSTS)
        for engine in ("ansible", "native"):
            (folder / f"{engine}.yaml").write_text(play(folder, engine, options.tasks))
        (folder / "commands.yaml").write_text(commands_play(options.tasks))
        helix, ansible = str(BINARY), ["ansible-playbook", "-i", "inventory/hosts.yaml"]
        commands = {
            "ansible-playbook --check --diff": [*ansible, "--check", "--diff", "ansible.yaml"],
            "helix-infra plan, by Ansible": [helix, "plan", "ansible.yaml"],
            "ansible-playbook": [*ansible, "native.yaml"],
            "helix-infra apply, native": [helix, "apply", "--auto-approve", "native.yaml"],
            "ansible-playbook --check, commands": [*ansible, "--check", "commands.yaml"],
            "ansible-playbook, commands": [*ansible, "commands.yaml"],
            "helix-infra apply, commands by Ansible": [
                helix,
                "apply",
                "--auto-approve",
                "commands.yaml",
            ],
        }
        for engine in ("ansible", "native"):
            timed([*ansible, f"{engine}.yaml"], folder)
        rounds: dict[str, list[float]] = {title: [] for title in commands}
        for _ in range(options.rounds):
            for title, command in commands.items():
                rounds[title].append(timed(command, folder).wall)
    print(
        f"{options.tasks} files that are there already, medians of {options.rounds};"
        f" {platform.machine()}, {os.cpu_count()} cores\n\n| | wall |\n|---|---|"
    )
    for title, walls in rounds.items():
        print(f"| {title} | {statistics.median(walls):.0f} ms |")


if __name__ == "__main__":
    main()
