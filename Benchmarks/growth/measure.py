"""Measures how time and memory grow with what is read; see ./run."""

import argparse
import base64
import os
import pathlib
import platform
import random
import subprocess
import tempfile
from collections.abc import Callable

from measuring import BINARY, Took, timed

# Ten times the input may cost 13 times as much.
MOST_GROWTH = 1.3

KEYS = {**os.environ, "SOPS_AGE_KEY_FILE": "age.key"}


def write(path: pathlib.Path, text: str) -> None:
    """Write a file, and make the folders it stands in."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def hosts(folder: pathlib.Path, count: int, variables: str = "") -> None:
    """Write an inventory of so many hosts."""
    lines = "".join(
        f"    web-{n}: {{ ansible_host: 10.{n >> 16}.{n >> 8 & 255}.{n & 255} }}\n"
        for n in range(count)
    )
    write(folder / "inventory/hosts.yaml", f"all:\n  hosts:\n{lines}{variables}")


def inventory(folder: pathlib.Path, times: int) -> list[str]:
    """30 hosts with variables of their own, and as many files that were left when hosts were renamed."""
    hosts(folder, 30 * times)
    for number in range(30 * times):
        for name in [f"web-{number}", f"wbe-{number}"]:
            write(folder / f"inventory/host_vars/{name}.yaml", f"rack: {number}\nrole: web\n")
    return ["inventory", "--list"]


def registries(folder: pathlib.Path, times: int) -> list[str]:
    """100 registries in cluster.yaml."""
    hosts(folder, 1)
    mirrors = "".join(
        f"      registry-{n}.example: {{ endpoint: [https://mirror.example] }}\n"
        for n in range(100 * times)
    )
    write(
        folder / "inventory/cluster.yaml",
        "cluster: home\nk3s:\n  version: v1.29.1+k3s2\n  servers: [web-0]\n"
        f"  token: {{ secret: t }}\n  registries:\n    mirrors:\n{mirrors}",
    )
    write(folder / "play.yaml", "- hosts: all\n  roles: [helix.infra.k3s]\n")
    return ["validate", "play.yaml"]


def playbook(folder: pathlib.Path, times: int) -> list[str]:
    """30 tasks on three hosts, each with filters and a variable that leads to another."""
    hosts(folder, 3, "  vars:\n    domain: home.example\n    url: 'https://{{ domain }}'\n")
    tasks = "".join(
        f"    - copy:\n        dest: /etc/app/{n}.conf\n"
        f"        content: \"{{{{ url | replace('https', 'http') }}}} {{{{ groups['all'] | join }}}}\"\n"
        for n in range(30 * times)
    )
    write(folder / "play.yaml", f"- hosts: all\n  tasks:\n{tasks}")
    return ["validate", "play.yaml"]


def templates(folder: pathlib.Path, times: int) -> list[str]:
    """A file on each of 30 hosts that names all of them, each once."""
    hosts(folder, 30 * times)
    content = "{{ (groups['all'] + groups['all']) | unique | join(' ') | replace('web', 'www') }}"
    write(
        folder / "play.yaml",
        f'- hosts: all\n  tasks:\n    - copy: {{ dest: /etc/peers, content: "{content}" }}\n',
    )
    return ["validate", "play.yaml"]


def manifests(folder: pathlib.Path, times: int) -> list[str]:
    """30 files of two objects."""
    hosts(folder, 1)
    write(
        folder / "inventory/cluster.yaml",
        "cluster: home\nk3s:\n  version: v1.29.1+k3s2\n  servers: [web-0]\n"
        "  token: { secret: t }\nmanifests:\n  files: [apps/]\n  prune: true\n",
    )
    for number in range(30 * times):
        documents = [
            f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{ name: app-{number}-{part} }}\n"
            "data:\n" + "".join(f"  key-{key}: value {key}\n" for key in range(20))
            for part in "ab"
        ]
        write(folder / f"apps/{number}.yaml", "---\n".join(documents))
    write(folder / "play.yaml", "- hosts: all\n  roles: [helix.infra.manifests]\n")
    return ["validate", "play.yaml"]


def helix(folder: pathlib.Path, *words: str) -> str:
    """Run a command that prepares a measurement, and return its output."""
    return subprocess.run(
        [BINARY, *words], cwd=folder, env=KEYS, check=True, capture_output=True, text=True
    ).stdout


def encrypt(folder: pathlib.Path, name: str, text: str) -> None:
    """Write a SOPS file with a new key."""
    recipient = helix(folder, "secrets", "keygen", "-o", "age.key").strip()
    write(folder / ".sops.yaml", f"creation_rules:\n  - age: {recipient}\n")
    write(folder / name, text)
    helix(folder, "secrets", "encrypt", "-i", name)


def secrets(folder: pathlib.Path, times: int) -> list[str]:
    """An encrypted file of 1,000 values."""
    encrypt(folder, "a.yaml", "".join(f"key-{n}: value {n}\n" for n in range(1000 * times)))
    return ["secrets", "decrypt", "a.yaml"]


def local_task(folder: pathlib.Path, task: str) -> None:
    """Write a project with one task for this machine."""
    write(
        folder / "inventory/hosts.yaml",
        "all: { hosts: { localhost: { ansible_connection: local } } }",
    )
    write(folder / "playbooks/site.yaml", f"- {{ hosts: all, tasks: [{task}] }}")


def replace_file(folder: pathlib.Path, old: list[str], new: list[str]) -> list[str]:
    """Write a project that replaces the lines of a file."""
    write(folder / "dest", "\n".join(old))
    write(folder / "playbooks/new", "\n".join(new))
    local_task(folder, f"{{ copy: {{ src: new, dest: {folder}/dest }} }}")
    return ["plan"]


def large_secret(folder: pathlib.Path, times: int) -> list[str]:
    """An unused secret of 3 KB, beside a diff that must be redacted."""
    value = base64.b64encode(random.Random(0).randbytes(2250 * times)).decode()
    encrypt(folder, "inventory/group_vars/all.sops.yaml", f"blob: x{value}\n")
    return replace_file(folder, ["old"], ["new"])


def rewritten(folder: pathlib.Path, times: int) -> list[str]:
    """A file of 100 lines that all change."""
    numbers = range(100 * times)
    return replace_file(folder, [f"a{n}" for n in numbers], [f"b{n}" for n in numbers])


def shuffled(folder: pathlib.Path, times: int) -> list[str]:
    """A file of 100 lines that get another order."""
    lines = [f"a{n}" for n in range(100 * times)]
    return replace_file(folder, lines, random.Random(0).sample(lines, len(lines)))


def simulation(folder: pathlib.Path, times: int) -> list[str]:
    """20 simulated runs of 30 steps."""
    copy = f"{{ content: x, dest: '{folder}/{{{{ item }}}}' }}"
    local_task(folder, f"{{ copy: {copy}, loop: {list(range(30 * times))} }}")
    helix(folder, "plan", "--out", "saved.plan")
    return ["simulate", "saved.plan", "--runs", "20"]


def undefined(folder: pathlib.Path, times: int) -> list[str]:
    """30 variables, and as many tasks that misspell one."""
    numbers = range(30 * times)
    hosts(folder, 1, "  vars:\n" + "".join(f"    setting_{n}: x\n" for n in numbers))
    tasks = "".join(
        f"    - copy: {{ dest: /etc/{n}, content: '{{{{ seting_{n} }}}}' }}\n" for n in numbers
    )
    write(folder / "play.yaml", f"- hosts: all\n  tasks:\n{tasks}")
    return ["validate", "play.yaml"]


def broken_template(folder: pathlib.Path, times: int) -> list[str]:
    """A template file of 30 lines, each with a statement that was never opened."""
    hosts(folder, 1)
    write(folder / "app.j2", "key = value {% endif %}\n" * 30 * times)
    write(
        folder / "play.yaml",
        "- hosts: all\n  tasks:\n    - template: { src: app.j2, dest: /etc/app }\n",
    )
    return ["validate", "play.yaml"]


SUBJECTS: dict[str, Callable[[pathlib.Path, int], list[str]]] = {
    "inventory: 30 hosts, half of the host_vars misnamed": inventory,
    "cluster.yaml: 100 registries": registries,
    "playbook: 30 tasks on 3 hosts": playbook,
    "template of all hosts, on 30 hosts": templates,
    "manifests: 30 files": manifests,
    "secrets: 1,000 values": secrets,
    "plan: an unused secret of 3 KB": large_secret,
    "plan: 100 rewritten lines": rewritten,
    "plan: 100 shuffled lines": shuffled,
    "simulate: 20 runs of 30 steps": simulation,
    "validate: 30 undefined variables": undefined,
    "validate: 30 errors in one template": broken_template,
}
INVALID_INPUT = 64


def least(looks: list[Took]) -> Took:
    """The least of each column: what else a machine does is only ever added."""
    return Took(*(min(column) for column in zip(*looks, strict=True)))


def main() -> None:
    """Print a table, and fail when something grows faster than it may."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--largest", type=int, default=100, metavar="TIMES")
    options = parser.parse_args()
    rounds: int = options.rounds
    sizes = [times for times in [1, 10, 100] if times <= options.largest]
    with tempfile.TemporaryDirectory() as name:
        start = least([timed([BINARY, "--help"], pathlib.Path(name)) for _ in range(2 * rounds)])
        print(
            f"The least of {rounds} rounds; {platform.machine()}, {os.cpu_count()} cores. Times are the"
            f" processor's, without the {start.cpu:.0f} ms of a start.\n"
        )
        print(f"| what 1 is | {' | '.join(map(str, sizes))} | growth | memory |")
        print("|---" * (len(sizes) + 3) + "|")
        slow: list[str] = []
        for title, make in SUBJECTS.items():
            took: list[Took] = []
            for times in sizes:
                folder = pathlib.Path(name) / f"{make.__name__}-{times}"
                folder.mkdir()
                command = [BINARY, *make(folder, times)]
                status = INVALID_INPUT if make in (undefined, broken_template) else 0
                took.append(least([timed(command, folder, KEYS, status) for _ in range(rounds)]))
            costs = [max(one.cpu - start.cpu, 0.1) for one in took]
            # From 10 to 100: what is usual takes so little that its time is mostly chance.
            growth = costs[-1] / costs[-2] / 10 if len(sizes) == 3 else 1
            if growth > MOST_GROWTH:
                slow.append(title)
            cells = " | ".join(f"{cost:.0f} ms" for cost in costs)
            memory = " / ".join(f"{one.memory:.0f}" for one in took)
            print(f"| {title} | {cells} | {growth:.2f} | {memory} MiB |", flush=True)
        if slow:
            raise SystemExit(f"grows faster than its input: {', '.join(slow)}")


if __name__ == "__main__":
    main()
