"""Decides which diffs, errors and names can be shown, because masking cannot find a derived or short secret."""

from __future__ import annotations

import re
import sys
import threading
from collections.abc import Callable
from typing import Any

from ansible.module_utils.parsing.convert_bool import boolean
from ansible.utils.display import Display
from ansible_collections.helix.infra.plugins.plugin_utils.secrets import Secrets
from ansible_collections.helix.infra.plugins.plugin_utils.templates import (
    Kind,
    Templates,
    module_of,
    registered_by,
)

HIDDEN_DIFF = "diff hidden: it contains a value derived from a secret"
HIDDEN_ERROR = (
    "error hidden: it may contain a value derived from a secret; to see it, run ansible-playbook"
)
ERROR_PREFIXES = ("[ERROR]: ", "ERROR! ")


def without_old_lines(diff: str) -> str:
    """Return a diff without the text of its removed and unchanged lines."""
    return re.sub(r"(?m)^([- ])(?!-- before).*", r"\1‹not shown›", diff)


def is_private(mode: Any) -> bool:
    """Return whether a task's mode keeps other users from reading a file."""
    text = f"{mode:o}" if isinstance(mode, int) else str(mode)
    return bool(re.search(r"^[0-7]*[0-3]$|o(=(,|$)|-r)", text))


class Disclosure:
    """Tracks the values that the tasks of a run derive from secrets."""

    def __init__(self, secrets: Secrets) -> None:
        self.secrets = secrets
        self.play: Any = None
        # The host and task that started last.
        self.latest: tuple[Any, Any] | None = None
        # The variables that hold a derived value.
        self.derived: set[str] = set()
        # Whether a rendered name has a derived value, by task ID and name.
        self.names: dict[tuple[str, str], bool] = {}
        self.filter_display()

    def start(self, host: Any, task: Any) -> None:
        """Record the task whose worker Ansible forks next."""
        self.latest = host, task
        self.secrets.decryptions.task = task._uuid

    def has_secrets(self) -> bool:
        """Return whether the run has anything to hide so far."""
        self.secrets.learn_decrypted()
        return bool(self.secrets.names or self.derived)

    def kind(
        self, part: Callable[[Templates], Kind], host: Any, task: Any, values: Any = None
    ) -> Kind:
        """Return what a part of a task contains of a secret."""
        if not self.has_secrets():
            return Kind.NOTHING
        try:
            return part(Templates(self.secrets, self.play, host, task, values or {}, self.derived))
        except Exception:  # A template that cannot be analyzed may contain anything.
            return Kind.MADE

    def derives(self, result: Any, part: Callable[[Templates], Kind] = Templates.kind) -> bool:
        """Return whether a part of a finished task has a derived value."""
        return self.kind(part, result._host, result._task, result._result) == Kind.MADE

    def track(self, result: Any) -> None:
        """Record the variables in which a task stores a derived value."""
        task = result._task
        if module_of(task) in ("add_host", "set_fact") and self.derives(result):
            self.derived.update(task.args)
        if not (names := registered_by(task)):
            return
        is_password = module_of(task) == "pause" and not boolean(task.args.get("echo", True), False)
        # A program that receives a secret may print its hash.
        if is_password or self.kind(Templates.of_inputs, result._host, task, result._result):
            self.derived.update(names)

    def track_failure(self, result: Any) -> None:
        """Record whether the variables that describe a failure to a rescue block have a derived value."""
        task = result._task
        if task.no_log or self.hides_error(result, str(result._result.get("msg"))):
            self.derived |= {"ansible_failed_result", "ansible_failed_task"}
        elif self.name(task) != task.get_name():
            self.derived.add("ansible_failed_task")

    def name(self, task: Any) -> str:
        """Return a task's name, with its template in place of a derived value."""
        name, written = task.get_name(), str((task.get_ds() or {}).get("name"))
        if "{" not in written:
            return name
        if (task._uuid, name) not in self.names:
            # Ansible renders the name for the first host that reaches the task (strategy/linear.py).
            self.names[task._uuid, name] = any(
                self.kind(Templates.of_name, host, task) == Kind.MADE
                for host in self.secrets.inventory.get_hosts(self.play.hosts)
            )
        return written if self.names[task._uuid, name] else name

    def diff(self, result: Any, diff: str) -> str:
        """Return a diff without secrets."""
        if self.derives(result):
            path = result._task.args.get("dest") or result._task.args.get("path")
            if not path or self.derives(result, Templates.of_path):
                path = "difference"
            return f"--- before\n+++ after: {path}\n{HIDDEN_DIFF}\n"
        masked = self.secrets.masked_result(diff)
        if masked == diff and "$REDACTED$" not in diff:
            return diff
        # The old content may have other secrets, or an earlier value of this one.
        return without_old_lines(masked)

    def hides_error(self, result: Any, text: str) -> bool:
        """Return whether a task's error may quote a derived value."""
        return self.derives(result, lambda templates: templates.of_error(text))

    def error(self, result: Any, text: str) -> str:
        """Return a task's error without secrets."""
        if not text or not self.hides_error(result, text):
            return self.secrets.masked_result(text)
        undefined = re.search(r"'\w+' is undefined$", text)
        return undefined[0] if undefined else HIDDEN_ERROR

    def filter_display(self) -> None:
        """In a run with secrets, reduce the output that bypasses the callback to its errors.

        Warnings and source excerpts quote truncated values (_internal/_errors/_error_utils.py). Ansible's own log file
        still receives them.
        """
        display = Display()
        original = display.display

        def filtered(msg: str, *arguments: Any, **options: Any) -> None:
            if not self.secrets.names and self.secrets.decryptions.is_empty():
                return original(msg, *arguments, **options)
            original(msg, log_only=True)
            # Another thread relays the messages of workers, whose errors are also in their results.
            is_main = threading.current_thread() is threading.main_thread()
            if is_main and msg.lstrip().startswith(ERROR_PREFIXES):
                print(self.displayed_error(msg.strip()), file=sys.stderr, flush=True)

        display.display = filtered

    def displayed_error(self, text: str) -> str:
        """Return the summary and origin of an error that Ansible prints itself."""
        if self.latest and self.kind(lambda one: one.of_error(text), *self.latest) == Kind.MADE:
            return f"[ERROR]: {HIDDEN_ERROR}\nOrigin: {self.latest[1].get_path()}"
        summary, *rest = self.secrets.masked_result(text).split("\n")
        return "\n".join(
            [summary, *(one for one in rest if re.match("Origin: |The error app", one))]
        )
