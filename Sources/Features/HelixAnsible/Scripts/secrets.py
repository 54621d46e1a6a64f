"""Knows the values that vault and SOPS protect, and takes them out of everything that is shown."""

from __future__ import annotations

import base64
import json
import os
import pathlib
import re
from collections.abc import Callable, Iterator
from typing import Any
from urllib.parse import quote

from ansible import context
from ansible.template import Templar

try:
    from ansible.module_utils.secrets import mask_secrets
except ImportError:  # Before ansible-core 2.22.
    mask_secrets = str

# More than anybody encrypts.
LARGEST_SECRET = 1 << 20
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


class Secrets:
    """The values that vault and SOPS protect."""

    def __init__(self, playbook: Any, tasks: Callable[[Any], Iterator[Any]]) -> None:
        # The names of values by all that is looked for, and whether that is base64.
        self.forms: dict[tuple[str, bool], str] = {}
        self.names: set[str] = set()
        # Names with values that are too short to be looked for.
        self.short: set[str] = set()
        # The longest first, so that no part is left of a value that begins with another one.
        self.order: list[tuple[str, bool]] = []
        self.loader = playbook._loader
        self.manager = playbook._entries[0].get_variable_manager()
        self.inventory = self.manager._inventory
        places = {playbook._basedir, *(play._included_path for play in playbook._entries)}
        places |= {role._role_path for play in playbook._entries for role in play.roles}
        for source in self.inventory._sources:
            places.add(source if os.path.isdir(source) else os.path.dirname(source) or ".")
        for place in {os.path.realpath(place) for place in places if place}:
            for folder, folders, files in os.walk(place):
                folders[:] = [name for name in folders if not name.startswith(".")]
                for name in files:
                    self.read(os.path.join(folder, name))
        self.learn_encrypted("", self.manager.extra_vars)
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
            if os.path.getsize(path) > LARGEST_SECRET:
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
            self.learn(name, str(value))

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
            if 0 < len(text.strip()) < SHORTEST_SECRET:
                self.short.add(name)
            for part in {text, *text.splitlines()}:
                if len(part.strip()) < SHORTEST_SECRET:
                    continue
                for one in (part, part.strip()):
                    self.forms.update({(form, False): name for form in forms(one)})
                    self.forms.update({(form, True): name for form in base64_forms(one)})
                    self.order = []

    def masked_result(self, text: str) -> str:
        """Return text from a result without secrets, including those that only Ansible knows."""
        return mask_secrets(self.masked(text))

    def masked(self, text: str) -> str:
        """Return a text without secrets."""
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
