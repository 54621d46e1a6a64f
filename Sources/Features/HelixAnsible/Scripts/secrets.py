"""Knows the values that vault and SOPS protect, and takes them out of everything that is shown."""

from __future__ import annotations

import base64
import contextlib
import json
import os
import pathlib
import re
from collections.abc import Callable, Iterator
from typing import Any
from urllib.parse import quote

import yaml
from ansible import context
from ansible.errors import AnsibleError
from ansible.template import Templar
from ansible_collections.helix.infra.plugins.plugin_utils.decryptions import (
    LARGEST_SECRET,
    Decryptions,
)

try:
    from ansible.module_utils.secrets import mask_secrets
except ImportError:  # Before ansible-core 2.22.
    mask_secrets = str

# The name of a secret that is not the value of a variable.
UNNAMED = "decrypted value"
# Shorter ones would take ordinary words out.
SHORTEST_SECRET = 4


def is_encrypted(value: Any) -> bool:
    """Return whether vault protects just this value in a file."""
    return type(value).__name__ in ("AnsibleVaultEncryptedUnicode", "EncryptedString")


def as_list(value: Any) -> list[Any]:
    """Return a keyword's value as a list; ansible-core 2.22 does not wrap single values when it loads a play."""
    return value if isinstance(value, list) else [value]


def unmasked(result: Any) -> Any:
    """Return a task's result before Ansible masks it; pass text from it through Secrets.masked_result.

    ansible-core 2.22 masks secrets of any length (executor/task_result.py), even inside the base64 of another secret,
    whose remainder could then not be detected.
    """
    original = getattr(result, "_CallbackTaskResult__utr", None)
    if original is None:
        return result._result
    is_censored = result._task.no_log or original.no_log
    return original.as_result_dict(for_callback=True, censor_callback_result=is_censored)


def forms(text: str) -> Iterator[str]:
    """Return a value as it is, and as URLs, JSON, shells and Python write it."""
    data = text.encode(errors="surrogatepass")
    # With and without what may stand in a path.
    for escaped in (quote(data, safe=""), quote(data), quote(data, safe="").replace("%20", "+")):
        yield from (escaped, re.sub("%..", lambda code: code[0].lower(), escaped))
    yield from (
        json.dumps(text)[1:-1],
        json.dumps(text, ensure_ascii=False)[1:-1],
        repr(text)[1:-1],
    )
    yield from (text, text.replace("'", "'\"'\"'"), text.replace("'", "'\\''"))


def base64_forms(text: str) -> Iterator[str]:
    """Return the letters of base64 that a value settles, wherever it begins in a longer one."""
    data = text.encode(errors="surrogatepass")
    for before in range(3):
        letters = base64.b64encode(bytes(before) + data).decode()
        part = letters[(before * 8 + 5) // 6 : (before + len(data)) * 8 // 6]
        yield from (part, part.replace("+", "-").replace("/", "_"))


def is_short(value: Any) -> bool:
    """Return whether a value is too short to be masked."""
    return 0 < len(str(value).strip()) < SHORTEST_SECRET


def parsed(text: str) -> Any:
    """Return the mapping or list in a YAML or JSON text, or None."""
    for load in (json.loads, lambda text: yaml.load(text, TaggedLoader)):
        try:
            values = load(text)
        except Exception:
            continue
        return values if isinstance(values, (dict, list)) else None
    return None


class TaggedLoader(yaml.SafeLoader):
    """Reads a scalar with one of Ansible's tags, such as !unsafe, as a string."""


TaggedLoader.add_constructor(None, TaggedLoader.construct_scalar)


class Secrets:
    """The values that vault and SOPS protect."""

    def __init__(self) -> None:
        # The names of values by all that is looked for, and whether that is base64.
        self.forms: dict[tuple[str, bool], str] = {}
        self.names: set[str] = set()
        # The values that are too short to be masked, by name.
        self.short: dict[str, set[str]] = {}
        # The longest first, so that no part is left of a value that begins with another one.
        self.order: list[tuple[str, bool]] = []
        self.decryptions = Decryptions()
        # The plaintexts that each task has decrypted, by task ID.
        self.decrypted: dict[str, set[str]] = {}

    def scan(self, playbook: Any, tasks: Callable[[Any], Iterator[Any]]) -> None:
        """Find the secrets of a playbook before it runs, with the names of their variables."""
        self.loader = playbook._loader
        self.manager = playbook._entries[0].get_variable_manager()
        self.inventory = self.manager._inventory
        places = {playbook._basedir, *(play._included_path for play in playbook._entries)}
        places |= {role._role_path for play in playbook._entries for role in play.roles}
        for source in self.inventory._sources:
            places.add(source if os.path.isdir(source) else os.path.dirname(source) or ".")
        # Ansible has already decrypted these files, such as the variables of a role's dependencies.
        paths = set(self.loader._FILE_CACHE)
        for place in {os.path.realpath(place) for place in places if place}:
            for folder, folders, files in os.walk(place):
                folders[:] = [name for name in folders if not name.startswith(".")]
                paths.update(os.path.join(folder, name) for name in files)
        for path in sorted(paths):
            self.read(path)
        self.learn_encrypted("", self.manager.extra_vars)
        if credentials := os.environ.get("HELIX_CREDENTIALS"):
            self.learn("", json.loads(pathlib.Path(credentials).read_text()))
        for text in context.CLIARGS.get("extra_vars") or []:
            if text.startswith("@"):
                self.read(text[1:])
        for play in playbook._entries:
            self.read_named_files(play, play._included_path or playbook._basedir)
            self.learn_encrypted("", [play.vars, *([task.vars, task.args] for task in tasks(play))])

    def read_named_files(self, play: Any, folder: str) -> None:
        """Find the secrets in the vars_files of a play."""
        template = Templar(loader=self.loader, variables=self.manager.get_vars(play=play)).template
        for name in as_list(play.vars_files or []):
            # Of a list in the list Ansible takes the first file that is there.
            for one in as_list(name):
                try:
                    path = template(one)
                except Exception:  # It takes facts; what lies beside the playbook is read anyway.
                    continue
                self.read(os.path.join(folder, path))
                self.read(os.path.join(folder, "vars", path))

    def read(self, path: str) -> None:
        """Find the secrets in a file."""
        try:
            # Reading a named pipe would block, or consume the data of another program.
            if not os.path.isfile(path) or os.path.getsize(path) > LARGEST_SECRET:
                return
            text = pathlib.Path(path).read_bytes()
        except OSError:  # An editor's lock, for example.
            return
        is_vault = text.startswith(b"$ANSIBLE_VAULT")
        if not is_vault and b"!vault" not in text and b"ENC[" not in text:
            return
        try:
            # From what stands in its cache, ansible-core 2.19 would template nothing.
            values = self.loader.load_from_file(path, cache="none")
        except Exception:  # Who needs the file will say what is wrong with it.
            values = None
        if is_vault:
            if not isinstance(values, (dict, list)):
                try:
                    values = self.loader._get_file_contents(path)[0].decode(errors="replace")
                except Exception:
                    return
            self.learn(os.path.basename(path), values)
        elif isinstance(values, dict) and "sops" in values:
            # Its plugin has put them among the variables of hosts.
            for host in self.inventory.get_hosts():
                known = self.manager.get_vars(host=host, include_hostvars=False)
                for name in values:
                    self.learn(name, known.get(name))
        else:
            self.learn_encrypted("", values)

    def learn_encrypted(self, name: str, value: Any) -> None:
        """Remember what vault protects somewhere in a value."""
        if isinstance(value, dict):
            for key, element in value.items():
                self.learn_encrypted(str(key), element)
        elif isinstance(value, (list, tuple)):
            for element in value:
                self.learn_encrypted(name, element)
        elif is_encrypted(value):
            # Ansible reports a missing password if a task uses the value.
            with contextlib.suppress(AnsibleError):
                self.learn(name, str(value))

    def learn_decrypted(self) -> None:
        """Remember what Ansible has decrypted since the last call."""
        for task, text in self.decryptions.take():
            if text in self.decrypted.setdefault(task, set()):
                continue
            self.decrypted[task].add(text)
            values = parsed(text)
            self.learn(UNNAMED, values)
            # A task may copy the file with its comments; outside tasks, Ansible only loads variables.
            if task or values is None:
                self.learn(UNNAMED, text)

    def learn(self, name: str, value: Any) -> None:
        """Remember a value with all that is in it."""
        self.names.add(name)
        if isinstance(value, dict):
            for key, element in value.items():
                self.learn(str(key), element)
        elif isinstance(value, (list, tuple)):
            for element in value:
                self.learn(name, element)
        elif value is not None and not isinstance(value, bool):
            text = str(value)
            if is_short(text):
                self.short.setdefault(name, set()).add(text)
            for part in {text, *text.splitlines()}:
                if len(part.strip()) < SHORTEST_SECRET:
                    continue
                for one in (part, part.strip()):
                    keys = [(form, False) for form in forms(one)]
                    for key in keys + [(form, True) for form in base64_forms(one)]:
                        if name != UNNAMED or key not in self.forms:
                            self.forms[key] = name
                    self.order = []

    def masked_result(self, text: str) -> str:
        """Return text from a result without secrets, including those that only Ansible knows."""
        return mask_secrets(self.masked(text))

    def masked(self, text: str) -> str:
        """Return a text without secrets."""
        self.learn_decrypted()
        names: list[str] = []
        self.order = self.order or sorted(self.forms, key=lambda form: (-len(form[0]), form))
        for form, is_base64 in self.order:
            if form not in text:
                continue
            # A mark is no letter of another secret, as those of a name may be.
            mark = chr(0xF0000 + len(names))
            names.append(self.forms[form, is_base64])
            if is_base64:
                # The letters beside its own tell parts of it, too; a difference has + and - before its lines.
                text = re.sub(rf"(?:[\w/][\w+/-]*)?{re.escape(form)}[\w+/-]*=*", mark, text)
            else:
                text = text.replace(form, mark)
        return text.translate(
            {0xF0000 + number: f"‹secret {name}›" for number, name in enumerate(names)}
        )
