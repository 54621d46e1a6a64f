"""Tells helix-infra how a run of ansible-playbook goes, and lets it run the plays that it is to run.

helix-infra says in the environment what it wants:

HELIX_PLAYS    what to run, as PLAYBOOK:PLAY, both counted from 0 in the order in which Ansible reads them;
               with a + behind it, all later plays of the playbook, too
HELIX_SERVERS  the servers of the cluster: a play that could stop several takes one after the other
HELIX_GATES    a folder; before a batch with a server, the run waits until a file with the gate's name is there
HELIX_PID      the process without which nobody would open a gate
HELIX_ANSWERS  a file with what was answered to the vars_prompt of plays, as JSON
HELIX_CREDENTIALS  a file with the credentials that were passed with -e, as JSON
HELIX_WITHOUT_SUDO  the hosts whose sudo password was refused, and must not be tried again

Checks and runs print one event in each line, as every script of helix-infra prints its notes, so that sh can read it:
"helix-KIND FIELDS". ASCII's unit separator stands between fields, its record separator for a line break in one.

helix-note    text                                      what a run does
helix-task    host, name, place, outcome, reason, diff  what a check has found
helix-ask     question                                  what the run will ask
helix-gate    name; in a check also play, host          where the run waits
helix-failed  message, remedy, place
helix-end                                               of a playbook's check
"""

from __future__ import annotations

import functools
import json
import os
import pathlib
import re
import signal
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import Any, NoReturn

from ansible import context
from ansible.module_utils.parsing.convert_bool import boolean
from ansible.plugins.callback import CallbackBase
from ansible.template import Templar
from ansible.utils.helpers import pct_to_int
from ansible_collections.helix.infra.plugins.plugin_utils.disclosure import (
    Disclosure,
    is_private,
    without_old_lines,
)
from ansible_collections.helix.infra.plugins.plugin_utils.secrets import Secrets, as_list, unmasked
from ansible_collections.helix.infra.plugins.plugin_utils.templates import module_of, registered_by

DOCUMENTATION = """
name: report
type: stdout
short_description: tells helix-infra how the run goes
description: Prints one event in each line.
"""

# Modules that may restart or stop k3s, or the machine below it; what is included is not known before.
STOPS = {
    "command",
    "expect",
    "raw",
    "reboot",
    "script",
    "shell",
    "include",
    "include_role",
    "include_tasks",
}
STOPPING_COMMAND = re.compile(
    r"""
    # Where a command stands, so not: echo reboot needed
    (?: ^ | [;&|(] | -c\s+["'] | \b(?:then|else|do|sudo|nohup|exec|systemctl|systemd-run)\b[^;&|\n]*?\s )
    \s* (?:/\S*/)? (?:reboot|shutdown|poweroff|halt) (?=$|[\s;&|)"'])
    # A unit may come from a variable.
    | \b(?:systemctl|service)\b (?=[^;&|\n]*[\s-](?:restart|stop|kill|disable)\b) [^;&|\n]* (?:k3s|{{)
    | \b(?:pkill|killall)\b [^;&|\n]* k3s
    | k3s-(?:killall|uninstall|agent-uninstall)
    """,
    re.MULTILINE | re.VERBOSE,
)
PACKAGES = {"apt", "dnf", "dnf5", "package", "yum", "zypper"}
SERVICES = {"service", "systemd", "systemd_service", "sysvinit"}
# What needs no Python on the host, and may install it.
WITHOUT_PYTHON = {"raw", "script"}
# Whose hosts are known only when they have run.
GROUPS = {"add_host", "group_by"}
LONGEST_DIFF = 20_000
ERROR_LINES = 5
# include_vars reports its error as "message".
ERROR_KEYS = ("message", "msg", "reason", "module_stderr", "stderr", "module_stdout", "censored")
SUDO_BLOCKED = "sudo was not run, because its password was refused"
# Ansible does not recognize the prompt of sudo-rs (ansible/ansible issues 86441 and 86849).
PROMPT_TIMEOUT = re.compile(
    "waiting for (privilege escalation|become success or become password) prompt"
)
PROMPT_REMEDY = "if the host has sudo-rs, set ansible_become_exe: sudo.ws"
# The errors of parsing/vault/__init__.py and parsing/dataloader.py.
VAULT_FAILURE = re.compile("no vault secrets|A vault password .*must be specified|undecryptable")
VAULT_REMEDY = "pass --vault-password-file FILE, or set vault_password_file in ansible.cfg"


def block_sudo(manager: Any) -> None:
    """Replace sudo with a command that fails, on the hosts whose password was refused.

    Tasks without become still run. Removing the password is not enough: pam_faillock counts "sudo -n" of sudo-rs 0.2.5.
    """
    command = f"echo '{SUDO_BLOCKED}' >&2; false"
    for host in os.environ.get("HELIX_WITHOUT_SUDO", "").split():
        # The sudo plugin prefers this name to ansible_become_exe, which extra variables may set.
        manager.set_nonpersistent_facts(host, {"ansible_sudo_exe": command})


def sudo_outcome(text: str) -> str | None:
    """Return the outcome of a task that failed with this text, if the cause is sudo."""
    if SUDO_BLOCKED in text:
        return "password"
    return "prompt" if PROMPT_TIMEOUT.search(text) else None


def error_of(result: Any) -> str:
    """Return the cause of a failure; the message of a command only repeats that it failed."""
    output = result.get("stderr") or result.get("stdout")
    if output and "non-zero return code" in str(result.get("msg")):
        return str(output)
    if result.get("failed_when_result") is True and result.get("stderr"):
        return str(result["stderr"])
    return next((str(result[key]) for key in ERROR_KEYS if result.get(key)), "")


def tasks(play: Any) -> Iterator[Any]:
    """Return the tasks of a play, as far as they are known before it runs."""

    def inside(elements: list[Any]) -> Iterator[Any]:
        for element in elements:
            if hasattr(element, "block"):
                yield from inside([*element.block, *element.rescue, *element.always])
            else:
                yield element

    yield from inside([*play.compile(), *play.handlers, *play.compile_roles_handlers()])


def command_of(task: Any) -> str:
    """Return the command of a task as it is written."""
    parts = (task.args.get(key, "") for key in ("_raw_params", "cmd", "command", "argv"))
    return "\n".join(
        " ".join(map(str, part)) if isinstance(part, list) else str(part) for part in parts
    )


def plainly_stops(task: Any) -> bool:
    """Return whether a task reboots, or has a command that stops its host or k3s."""
    return module_of(task) == "reboot" or bool(STOPPING_COMMAND.search(command_of(task)))


def only_reads(task: Any) -> bool:
    """Return whether a task says that it changes nothing; people write so to quiet ansible-lint, too."""
    return as_list(task.changed_when) == [False] and not plainly_stops(task)


def could_stop(task: Any) -> bool:
    """Return whether a task may stop k3s on its host."""
    module = module_of(task)
    if module in STOPS:
        return not only_reads(task)
    if module in PACKAGES:
        return str(task.args.get("state")) == "latest" or "upgrade" in task.args
    # A unit may come from a variable.
    names = str([task.args.get(name) for name in ("name", "service", "unit")])
    return module in SERVICES and bool(re.search("k3s|{{", names))


def stops_elsewhere(task: Any, servers: set[str], template: Callable[[Any], Any]) -> bool:
    """Return whether a task is made to stop a server that is not its own host."""
    if not task.delegate_to or not could_stop(task):
        return False
    try:
        host = str(template(task.delegate_to))
    except Exception:  # A loop or an earlier task decides, and it may be any server.
        host = ""
    if host and host not in servers:
        return False
    # Commands are delegated to servers all the time, above all kubectl.
    if module_of(task) not in STOPS or plainly_stops(task):
        return True
    words = r"\b(reboot|shutdown|poweroff|halt|systemctl|service k3s)\b"
    return bool(re.search(words, command_of(task)))


def print_event(kind: str, *fields: str) -> None:
    """Print one event."""
    marks = str.maketrans("\n\x1e\x1f", "\x1e\ufffd\ufffd")
    line = "\x1f".join(field.translate(marks) for field in fields)
    # What was no UTF-8 in a file cannot be printed.
    sys.stdout.write(f"helix-{kind} {line.encode(errors='replace').decode()}\n")
    sys.stdout.flush()


def refuse(message: str, remedy: str = "", place: str = "") -> NoReturn:
    """End the run."""
    print_event("failed", message, remedy, place)
    raise SystemExit(1)


def vital(hook: Callable[..., None]) -> Callable[..., None]:
    """Make a hook's failure end the run: Ansible would go on, without gates and with secrets shown."""

    @functools.wraps(hook)
    def guarded(self: CallbackModule, *arguments: Any) -> None:
        try:
            hook(self, *arguments)
        except Exception as error:
            # Its text may hold a value, which nobody masks before the secrets are known.
            text = f": {self.secrets.masked(str(error))}" if self.knows_secrets else ""
            refuse(f"the helix-infra callback plugin failed: {type(error).__name__}{text}")

    return guarded


class CallbackModule(CallbackBase):
    """Takes part in a run as its standard output."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "helix.infra.report"

    def __init__(self) -> None:
        super().__init__()
        self.is_check = bool(context.CLIARGS.get("check"))
        if self.is_check:
            # diff() reads "invocation", which ansible-core 2.21 omits by default (config/base.yml).
            os.environ["ANSIBLE_INJECT_INVOCATION"] = "true"
        self.playbook = -1
        self.wanted = set(os.environ["HELIX_PLAYS"].split())
        self.servers = set(os.environ.get("HELIX_SERVERS", "").split())
        self.gates = pathlib.Path(os.environ.get("HELIX_GATES", "/"))
        # The places of plays that take one server after the other, by their ids.
        self.gated: dict[str, str] = {}
        self.told: set[str] = set()
        # Whether an earlier play decides which hosts a later one has.
        self.groups_grow = False
        self.secrets = Secrets()
        self.knows_secrets = False
        self.disclosure = Disclosure(self.secrets)
        # What registered variables a host lacks, because the check could not run their tasks.
        self.unknown: dict[str, set[str]] = defaultdict(set)
        # What tasks say themselves of what a check changes in them: check_mode, ignore_errors, until, retries.
        self.own: dict[str, tuple[Any, Any, Any, Any]] = {}
        # Tasks that the check really runs, with their hosts.
        self.ran: set[tuple[str, str]] = set()
        # Hosts that may have Python by the time the run needs it.
        self.prepared: set[str] = set()
        answers = os.environ.get("HELIX_ANSWERS")
        self.answers = json.loads(pathlib.Path(answers).read_text()) if answers else {}
        self.failures: dict[str, str] = {}
        if "HELIX_PID" in os.environ:
            threading.Thread(
                target=self.end_with, args=[int(os.environ["HELIX_PID"])], daemon=True
            ).start()

    def end_with(self, process: int) -> None:
        """End the run when helix-infra has ended."""
        while os.path.exists(f"/proc/{process}"):
            time.sleep(1)
        os.kill(os.getpid(), signal.SIGTERM)

    def say(self, kind: str, *fields: str) -> None:
        """Print one event without secrets; those of a run are shown as they come, in one line."""
        texts = [self.secrets.masked(field) for field in fields]
        print_event(kind, *(text if self.is_check else " ".join(text.split()) for text in texts))

    # What to run

    @vital
    def v2_playbook_on_start(self, playbook: Any) -> None:
        """Leave out all plays but those that are wanted."""
        self.playbook += 1
        places, wants_rest = {}, False
        for number, play in enumerate(playbook._entries):
            place = f"{self.playbook}:{number}"
            wants_rest = wants_rest or f"{place}+" in self.wanted
            if wants_rest or place in self.wanted:
                places[place] = play
        playbook._entries[:] = places.values()
        if not places:
            return
        try:
            self.secrets.scan(playbook, tasks)
        except Exception as error:
            if VAULT_FAILURE.search(str(error)):
                refuse("no vault password decrypts the variables of the play", VAULT_REMEDY)
            raise
        self.knows_secrets = True
        block_sudo(playbook._entries[0].get_variable_manager())
        for play in places.values():
            self.answer(play)
        for place, play in places.items():
            self.take_turns(place, play, playbook._loader)
            self.groups_grow = self.groups_grow or any(
                module_of(task) in GROUPS for task in tasks(play)
            )
            if self.is_check:  # A task that fails here is no reason to leave out its hosts.
                play.any_errors_fatal = False

    def answer(self, play: Any) -> None:
        """Make defaults of what was answered before: Ansible asks nobody without a terminal."""
        given = play.get_variable_manager().extra_vars
        for prompt in play.vars_prompt:
            name = prompt["name"]
            if name in self.answers:
                prompt["default"] = self.answers[name]
            if boolean(prompt.get("private", True)):
                self.secrets.learn(name, given.get(name, self.answers.get(name)))
            if "default" not in prompt and name not in given:
                refuse(
                    f'the play prompts for "{name}"', f"pass it on the command line: -e {name}=…"
                )

    def take_turns(self, place: str, play: Any, loader: Any) -> None:
        """Split the hosts of a play that could stop k3s, so that no batch has two servers."""
        if not self.servers:
            return
        manager = play.get_variable_manager()
        variables = manager.get_vars(play=play)
        template = Templar(loader=loader, variables=variables).template
        if play.order == "shuffle":  # Each look at the hosts would split them in another way.
            play.order = "inventory"
        could_grow = self.groups_grow
        try:
            found = manager._inventory.get_hosts(template(play.hosts), order=play.order)
        except Exception:  # An earlier play sets what the pattern takes.
            found, could_grow = [], True
        hosts = [host.name for host in found]
        servers = [host for host in hosts if host in self.servers]
        wish = template(variables.get("helix_stops_servers"))
        if wish is not None and not boolean(wish):
            return
        for task in tasks(play):
            if stops_elsewhere(task, self.servers, template):
                refuse(
                    f'"{task.get_name()}" is delegated to servers and could stop several at once',
                    "move it to a play that targets the servers, or set helix_stops_servers: false",
                    str(task.get_path()),
                )
        if not (servers or could_grow) or not (wish or any(map(could_stop, tasks(play)))):
            return
        self.gated[play._uuid] = place
        if self.is_check:
            for server in servers:
                self.tell_gate(place, play, server)
            return
        if could_grow:
            play.serial = [1]
            return
        serial = as_list(template(play.serial))
        wanted = [pct_to_int(size, len(hosts)) for size in serial] or [0]
        sizes: list[int] = []
        while hosts:
            size = wanted.pop(0) if len(wanted) > 1 else wanted[0]
            batch, hosts = hosts[: size or None], hosts[size:] if size > 0 else []
            has_server = True
            for host in batch:
                if host in self.servers and has_server or host == batch[0]:
                    sizes.append(0)
                    has_server = False
                has_server = has_server or host in self.servers
                sizes[-1] += 1
        play.serial = sizes

    def tell_gate(self, place: str, play: Any, server: str) -> None:
        """Report in a check where the run will wait."""
        name = f"{place}:{server}"
        if name not in self.told:
            self.told.add(name)
            # The rendered name may contain a derived secret.
            self.say("gate", name, str(play.get_ds().get("name") or play.get_name()), server)

    @vital
    def v2_playbook_on_play_start(self, play: Any) -> None:
        """Wait until a server may be stopped."""
        self.disclosure.play = play
        place = self.gated.get(play._uuid)
        if place is None:
            return
        for host in play.get_variable_manager()._inventory.get_hosts(play.hosts):
            if host.name in self.servers and self.is_check:
                self.tell_gate(place, play, host.name)
            elif host.name in self.servers:
                name = f"{place}:{host.name}"
                self.say("gate", name)
                while not (self.gates / name).exists():
                    time.sleep(0.1)

    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:
        """Tell what begins; in a check, see that no host leaves it."""
        is_meta = module_of(task) == "meta"
        if self.is_check and is_meta:
            self.stay(task)
        elif not self.is_check and not is_meta:
            self.say("note", self.disclosure.name(task))

    @vital
    def v2_runner_on_start(self, host: Any, task: Any) -> None:
        """Let nothing run in a check but what only reads, and let it go on behind what it cannot do.

        Not at the start of a task: before 2.19 each host has its own copy of one behind included tasks.
        """
        self.disclosure.start(host, task)
        waits = {"minutes", "seconds"} & set(task.args)
        if module_of(task) == "pause" and (self.is_check or not waits):
            task.name, task.action = task.name or "pause", "helix.infra.pause"
        if not self.is_check:
            return
        mode, _, until, retries = self.own.setdefault(
            task._uuid, (task.check_mode, task.ignore_errors, task.until, task.retries)
        )
        task.check_mode, task.ignore_errors = True, True
        task.async_val, task.until, task.retries = 0, [], 0
        is_run = mode is False and only_reads(task) and module_of(task) != "pause"
        if is_run and not self.missing(task, host.name):
            self.ran.add((task._uuid, host.name))
            task.check_mode, task.until, task.retries = False, until, retries

    def v2_playbook_on_handler_task_start(self, task: Any) -> None:
        """Do the same for a handler."""
        self.v2_playbook_on_task_start(task, False)

    def stay(self, task: Any) -> None:
        """Go on where a check cannot know whether a host or play would end."""
        if not str(task.args.get("_raw_params")).startswith("end_"):
            return
        conditions = str(task.when)
        for host, names in self.unknown.items():
            if names.intersection(re.findall(r"\w+", conditions)):
                task.when = [False]
                if f"{task._uuid}:{host}" in self.told:
                    continue
                self.told.add(f"{task._uuid}:{host}")
                place = str(task.get_path())
                self.say(
                    "task",
                    host,
                    self.disclosure.name(task),
                    place,
                    "unknown",
                    f"when: {conditions}",
                )

    # What came of it

    def tell(self, result: Any, outcome: str, reason: str = "", diff: str = "") -> None:
        """Report a task on a host."""
        task, host = result._task, result._host.name
        if not self.is_check:
            self.say(
                "note",
                f"{host}: {self.disclosure.name(task)}: {outcome}"
                + (f": {reason}" if reason else ""),
            )
            return
        if diff:
            diff = self.disclosure.diff(result, diff)
        if outcome == "same" and (task._uuid, host) in self.ran:
            outcome = "ran"
        if outcome in ("changed", "same") and (names := self.missing(task, host)):
            outcome, reason, diff = "unknown", f"it depends on {', '.join(names)}", ""
        if outcome in ("runs", "reads", "unknown"):
            names = list(task.args) if str(task.action).endswith("set_fact") else []
            self.unknown[host].update([*names, *registered_by(task)])
            if module_of(task) in WITHOUT_PYTHON:
                self.prepared.add(host)
            if task.notify and outcome != "reads":
                reason = "; ".join(
                    [
                        *([reason] if reason else []),
                        f"may notify {', '.join(map(str, as_list(task.notify)))}",
                    ]
                )
        if outcome not in ("reads", "same"):
            place = str(task.get_path())
            self.say(
                "task",
                host,
                self.disclosure.name(task),
                place,
                outcome,
                reason,
                diff[:LONGEST_DIFF],
            )

    def missing(self, task: Any, host: str) -> list[str]:
        """Return what a task needs that a check has not found out."""
        # Its arguments are templated by now, so what the playbook says is read.
        templates = re.findall(r"{[{%].*?[%}]}", str([task.get_ds(), task.vars]))
        written = str([templates, task.when])
        return sorted(self.unknown[host].intersection(re.findall(r"\w+", written)))

    def v2_runner_on_ok(self, result: Any) -> None:
        """Report what has changed, or would."""
        values = unmasked(result)
        for path in values.get("ansible_included_var_files") or []:
            self.secrets.read(path)
        self.disclosure.track(result)
        if self.is_check and (questions := self.questions(result._result)):
            self.say("ask", "a pause" if self.disclosure.derives(result) else questions[0])
            self.tell(result, "reads")
        elif not values.get("changed"):
            if self.is_check:
                # Only changed_when can say that a reboot changes nothing.
                self.tell(result, "runs" if module_of(result._task) == "reboot" else "same")
        else:
            items = values.get("results") or [values]
            diffs = [
                self.diff(item, result._task)
                for item in items
                if isinstance(item, dict) and item.get("diff")
            ]
            self.tell(result, "changed", diff="".join(diffs))

    def questions(self, values: Any) -> list[str]:
        """Return what a task would ask, in a loop or without one."""
        items = [values, *(values.get("results") or [])]
        return [item["question"] for item in items if isinstance(item, dict) and "question" in item]

    def diff(self, item: Any, task: Any) -> str:
        """Return a difference, with the file's own name instead of that of a temporary one."""
        arguments = (item.get("invocation") or {}).get("module_args") or {}
        name = f"+++ after: {arguments.get('dest')}"
        hides_content = is_private(arguments.get("mode") or task.args.get("mode"))
        text = ""
        for part in as_list(item["diff"]):
            # The diff of a file's attributes has mappings instead of text.
            is_hidden = hides_content and isinstance(part.get("before"), (bytes, str))
            text += without_old_lines(self._get_diff(part)) if is_hidden else self._get_diff(part)
        return re.sub(r"(?m)^\+\+\+ after: .*/ansible-local-.*", lambda _: name, text)

    def v2_runner_on_skipped(self, result: Any) -> None:
        """Tell what a check passes over from what need not run."""
        self.disclosure.track(result)
        if not self.is_check:
            return
        values = result._result
        if "skipped_reason" in values:  # There is nothing in its loop.
            self.tell(result, "same")
            return
        items = [item for item in values.get("results") or [values] if isinstance(item, dict)]
        conditions = " ".join(
            # 2.14 does not say which it was.
            str(item.get("false_condition", result._task.when))
            for item in items
            if "skip_reason" in item
        )
        if any("skip_reason" not in item for item in items):
            self.tell(result, "reads" if only_reads(result._task) else "runs")
        elif "ansible_check_mode" in conditions:
            self.tell(result, "runs")
        elif self.unknown[result._host.name].intersection(re.findall(r"\w+", conditions)):
            if module_of(result._task) == "pause":
                self.say("ask", str(result._task.args.get("prompt") or "a pause"))
            self.tell(result, "unknown", f"when: {conditions}")

    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        """Report a failure; that of a check only means that it cannot tell."""
        values = unmasked(result)
        items = [
            *(values.get("failed_modules") or {}).values(),
            values,
            *(item for item in values.get("results") or [] if isinstance(item, dict)),
        ]
        texts = [str(item.get(key) or "") for item in items for key in ERROR_KEYS]
        reason = self.reason(result, items)
        self.disclosure.track(result)
        own = self.own.get(result._task._uuid)
        if outcome := sudo_outcome(" ".join(texts)):
            reason = SUDO_BLOCKED if outcome == "password" else reason
            self.tell(result, outcome if self.is_check else "failed", reason)
        elif VAULT_FAILURE.search(" ".join(texts)):
            reason = "no vault password decrypts a value of the task"
            if own and not own[1]:
                refuse(reason, VAULT_REMEDY, str(result._task.get_path()))
            reason += f"; {VAULT_REMEDY}"
            self.tell(result, "unknown" if self.is_check else "failed", reason)
        elif own and own[1] and (result._task._uuid, result._host.name) in self.ran:
            self.tell(result, "same")  # The run ignores it, too.
        elif re.search(r"python\S* *(:|was)? *(No such file|not found)", " ".join(texts)):
            is_prepared = result._host.name in self.prepared
            self.tell(result, "unknown" if is_prepared else "python", reason)
        else:
            self.tell(result, "unknown" if self.is_check else "failed", reason)
        if not ignore_errors:
            self.disclosure.track_failure(result)
            self.failures[result._host.name] = (
                f"{self.disclosure.name(result._task)}: {reason} ({result._task.get_path()})"
            )

    def reason(self, result: Any, items: list[Any]) -> str:
        """Return the exit code and the error of a failed task, or of its first failed item."""
        # ansible-core 2.22 removes "failed" from the items, and keeps "exception".
        failures = [item for item in items if item.get("failed") or item.get("exception")]
        failed = next((item for item in failures if "results" not in item), items[0])
        text = self.disclosure.error(result, error_of(failed))
        if not failed.get("rc"):
            return text
        text = "\n".join(text.strip().split("\n")[-ERROR_LINES:])
        return f"exit code {failed['rc']}: {text}".removesuffix(": ")

    def v2_runner_on_unreachable(self, result: Any) -> None:
        """Report a host that does not answer."""
        reason = str(result._result.get("msg"))
        outcome = sudo_outcome(reason)
        if outcome and not self.is_check:
            outcome = "failed"
        self.tell(result, outcome or "unreachable", reason)
        self.failures[result._host.name] = reason

    def v2_playbook_on_stats(self, stats: Any) -> None:
        """Report the failures that nothing has made up for."""
        if self.is_check:
            self.say("end")
            return
        for host in sorted({*stats.failures, *stats.dark}):
            reason = self.failures.get(host, "")
            remedy = [PROMPT_REMEDY] if PROMPT_TIMEOUT.search(reason) else []
            self.say("failed", f"{host}: {reason}", *remedy)
