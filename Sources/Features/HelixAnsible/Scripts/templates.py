"""Tells whether a task makes a value from a secret that masking cannot find, such as a hash.

Templates are only read: to render one again could be slow, or give another value.
"""

from __future__ import annotations

import os
import pathlib
import re
from collections.abc import Iterable, Mapping
from enum import IntEnum
from typing import Any

from ansible.errors import AnsibleFileNotFound
from ansible.parsing.splitter import parse_kv
from ansible.template import Templar
from ansible_collections.helix.infra.plugins.plugin_utils.secrets import (
    Secrets,
    as_list,
    is_encrypted,
    is_short,
)
from jinja2 import Environment, TemplateSyntaxError, nodes

# Modules whose src is a template.
TEMPLATES = {"template", "win_template"}
# Filters after which a secret still stands there.
KEEPING = {
    "combine", "d", "default", "dict2items", "first", "indent", "join", "last", "list", "mandatory", "map",
    "safe", "string", "trim",
}  # fmt: skip
# Filters after which it stands there in a form that masking knows.
ENCODING = {"b64encode", "quote", "to_json", "to_nice_json", "urlencode"}
# Expressions in which all parts still stand as they are.
JOINING = (
    nodes.Add, nodes.And, nodes.Concat, nodes.CondExpr, nodes.Dict, nodes.Keyword, nodes.List, nodes.Or,
    nodes.Pair, nodes.TemplateData, nodes.Tuple,
)  # fmt: skip
METHODS = {"get", "items", "strip", "values"}
# The keywords and arguments whose values are expressions without braces.
CONDITIONS = ("when", "changed_when", "failed_when", "until", "that", "var")
# An error of Ansible's template engine, which may quote any operand.
EVALUATION_ERROR = re.compile("conditional|expression|(filter|lookup|test) plugin", re.IGNORECASE)


def module_of(task: Any) -> str:
    """Return the short name of a task's module."""
    return str(task.action).rpartition(".")[2]


def registered_by(task: Any) -> list[str]:
    """Return the variables that a task registers; ansible-core 2.22 stores them as the keys of a mapping."""
    names = task.register or []
    return [names] if isinstance(names, str) else list(names)


def loops_of(source: Mapping[str, Any]) -> list[Any]:
    """Return the loop expressions in the source of a task."""
    return [value for key, value in source.items() if key == "loop" or key.startswith("with_")]


class Kind(IntEnum):
    """What a value has of a secret."""

    NOTHING = 0
    SECRET = 1
    ENCODED = 2
    # Something that masking cannot find.
    MADE = 3


class Templates:
    """The templates of one task on one host."""

    def __init__(
        self, secrets: Secrets, play: Any, host: Any, task: Any, values: Any, made: set[str]
    ) -> None:
        self.secrets = secrets
        self.task = task
        self.items = [one for one in values.get("results") or [] if isinstance(one, dict)]
        self.variables = secrets.manager.get_vars(
            play=play, host=host, task=task, include_hostvars=False
        )
        self.known = dict.fromkeys(made, Kind.MADE)
        self.files: set[str] = set()
        # The error that is being judged, if any.
        self.error = ""
        # What the result of a lookup may contain.
        self.decrypted = max(
            map(self.of_plaintext, secrets.decrypted.get(task._uuid, [])), default=Kind.NOTHING
        )
        self.source = task.get_ds() or {}
        # The sources of the task and of the blocks, includes and play around it.
        sources = []
        while task:
            sources.append(task.get_ds())
            task = task._parent
        self.sources = [one for one in [*sources, play.get_ds()] if isinstance(one, Mapping)]
        for source in reversed(self.sources):
            if loops := loops_of(source):
                is_lookup = not {"loop", "with_dict", "with_items"} & set(source)
                name = (source.get("loop_control") or {}).get("loop_var", "item")
                self.known[name] = self.of([loops, self.decrypted if is_lookup else None])

    def arguments(self) -> list[Any]:
        """Return the task's arguments as they are written."""
        return [
            value
            for key, value in self.source.items()
            if key in ("args", "action")
            or key not in self.task.fattributes
            and not key.startswith("with_")
        ]

    def argument_values(self, *names: str) -> list[Any]:
        """Return the written values of some arguments."""
        mappings = [
            parse_kv(one) if isinstance(one, str) else one or {} for one in self.arguments()
        ]
        return [one[name] for one in mappings for name in names if name in one]

    def kind(self) -> Kind:
        """Return the worst that the task's arguments and its template have."""
        files = map(self.of_file, self.paths()) if module_of(self.task) in TEMPLATES else []
        # A task such as copy decrypts its src without any template.
        copied = self.decrypted if "src" in self.task.args else Kind.NOTHING
        return self.of([*self.arguments(), *files, copied])

    def of_path(self) -> Kind:
        """Return what the path that the task writes has."""
        return self.of(self.argument_values("dest", "path") or self.arguments())

    def of_name(self) -> Kind:
        """Return what the task's name has; Ansible renders it outside the worker."""
        self.decrypted = Kind.MADE
        return self.of(self.source.get("name"))

    def of_inputs(self) -> Kind:
        """Return the worst that the task's module receives or its result repeats."""
        keywords = ("environment", "module_defaults", "delegate_to", "become_user", "remote_user")
        inherited = [source.get(key) for source in self.sources for key in keywords]
        return self.of([self.kind(), inherited, loops_of(self.source), self.source.get("notify")])

    def of_error(self, text: str) -> Kind:
        """Return the worst that an error of the task may quote."""
        self.error = text
        conditions = []
        if EVALUATION_ERROR.search(text):
            written = [source.get(key) for source in self.sources for key in CONDITIONS]
            for value in written + self.argument_values(*CONDITIONS):
                conditions += [one for one in as_list(value) if isinstance(one, str)]
        templates = [one if "{{" in one else "{{ " + one + " }}" for one in conditions]
        return max(self.of_inputs(), self.of(templates))

    def of_plaintext(self, text: str) -> Kind:
        """Return whether masking finds a decrypted text; it is empty if it was too large to record."""
        return Kind.MADE if not text or is_short(text) or "\ufffd" in text else Kind.SECRET

    def paths(self) -> set[str]:
        """Return the templates that the task has rendered."""
        source = self.task.get_ds() or {}
        forms = [one["src"] for one in source.values() if isinstance(one, dict) and "src" in one]
        written = (forms or [str(source)])[0]
        if not self.items or "{{" not in written:
            return {self.task.args["src"]}
        names = [one.get("ansible_loop_var", "item") for one in self.items]
        rounds = [{**self.variables, name: one.get(name)} for name, one in zip(names, self.items)]
        return {Templar(self.secrets.loader, variables=one).template(written) for one in rounds}

    def of(self, value: Any) -> Kind:
        """Return the worst that is in a value with its templates."""
        if isinstance(value, Kind):
            return value
        if isinstance(value, Mapping):
            return max(
                (max(self.of(one), self.of_entry(key, one)) for key, one in value.items()),
                default=Kind.NOTHING,
            )
        if isinstance(value, (list, tuple, set)):
            return max(map(self.of, value), default=Kind.NOTHING)
        if is_encrypted(value):
            return Kind.MADE if is_short(value) else Kind.SECRET
        if isinstance(value, (int, float)) and not isinstance(value, bool):
            value = str(value)
        if not isinstance(value, str):
            return Kind.NOTHING
        if "{{" in value or "{%" in value:
            return self.of_template(value)
        return Kind.SECRET if self.secrets.masked(value) != value else Kind.NOTHING

    def of_entry(self, name: Any, value: Any) -> Kind:
        """Return whether an entry of a mapping is a short secret, and does not only share its name."""
        short = self.secrets.short.get(str(name))
        return Kind.MADE if short and short & set(map(str, as_list(value))) else Kind.NOTHING

    def of_key(self, name: Any) -> Kind:
        """Return what a name says of its value."""
        return Kind.MADE if name in self.secrets.short else Kind.NOTHING

    def of_variable(self, name: str) -> Kind:
        """Return what a variable has."""
        if name not in self.known:
            self.known[name] = Kind.NOTHING  # For one that names itself.
            self.known[name] = max(self.of(self.variables.get(name)), self.of_key(name))
        return self.known[name]

    def of_file(self, name: Any) -> Kind:
        """Return what a template in a file has."""
        places = [*self.task.get_search_path(), *map(os.path.dirname, self.files)]
        try:
            path = self.secrets.loader.path_dwim_relative_stack(places, "templates", name)
        except AnsibleFileNotFound:
            return Kind.NOTHING if "Could not find" in self.error else Kind.MADE
        if path in self.files:  # It includes itself.
            return Kind.NOTHING
        self.files.add(path)
        text = pathlib.Path(path).read_text(errors="replace")
        return Kind.MADE if text.startswith("$ANSIBLE_VAULT") else self.of_template(text)

    def of_template(self, text: str) -> Kind:
        """Return what a template has."""
        try:
            tree = Environment(extensions=["jinja2.ext.do", "jinja2.ext.loopcontrols"]).parse(text)
        except TemplateSyntaxError:
            return Kind.NOTHING if "Syntax error in" in self.error else Kind.MADE
        names: dict[str, Kind] = {}

        def give(target: nodes.Node, kind: Kind) -> None:
            for one in [target, *target.find_all(nodes.Name)]:
                if name := getattr(one, "name", None):
                    names[name] = max(kind, names.get(name, kind))

        def worst(parts: Iterable[nodes.Node | None]) -> Kind:
            return max((of(part) for part in parts if part), default=Kind.NOTHING)

        def printed(node: nodes.Node) -> Kind:
            return worst(one for output in node.find_all(nodes.Output) for one in output.nodes)

        def of(node: nodes.Node) -> Kind:
            """Return what an expression has."""
            if isinstance(node, nodes.Name):
                return names[node.name] if node.name in names else self.of_variable(node.name)
            if isinstance(node, (nodes.Compare, nodes.Not, nodes.Test)):
                return worst(node.iter_child_nodes() if EVALUATION_ERROR.search(self.error) else [])
            if isinstance(node, nodes.Getattr):
                return element(node, node.attr)
            if isinstance(node, nodes.Getitem) and not isinstance(node.arg, nodes.Slice):
                return element(node, getattr(node.arg, "value", None))
            parts = worst(node.iter_child_nodes())
            if isinstance(node, nodes.Filter):
                name = node.name.rpartition(".")[2]
                if name in ("decrypt", "unvault"):
                    return max(self.decrypted, Kind.SECRET)
                if name in KEEPING and not (name == "map" and node.args):
                    return parts
                is_alone = parts == Kind.SECRET and not worst([*node.args, *node.kwargs])
                return Kind.ENCODED if name in ENCODING and is_alone else made(parts)
            if isinstance(node, nodes.Call) and isinstance(node.node, nodes.Name):
                # A lookup may render another template, or name a variable.
                words = {str(getattr(one, "value", "")).rpartition(".")[2] for one in node.args}
                if words & {"template", "vars", *self.secrets.names - {"sops"}}:
                    return Kind.MADE
                is_lookup = node.node.name in ("lookup", "q", "query")
                return max(made(parts), self.decrypted if is_lookup else Kind.NOTHING)
            if isinstance(node, nodes.Call):
                return parts if getattr(node.node, "attr", "") in METHODS else made(parts)
            return parts if isinstance(node, JOINING) else made(parts)

        def element(node: nodes.Getattr | nodes.Getitem, key: Any) -> Kind:
            """Return what an element of a variable has."""
            top = next(node.find_all(nodes.Name), None)
            if top is None or top.name not in ("hostvars", "vars"):
                return max(of(node.node), self.of_key(key))
            # Another host may have a secret where this one has something else.
            named = Kind.SECRET if key in self.secrets.names else Kind.NOTHING
            return max(named, self.of_variable(str(key)))

        def made(kind: Kind) -> Kind:
            return Kind.MADE if kind else kind

        found = [Kind.NOTHING]
        # What one round sets, an earlier line of the next one may show.
        for _ in range(2):
            for node in tree.find_all((nodes.Assign, nodes.For)):
                give(node.target, of(node.iter if isinstance(node, nodes.For) else node.node))
        for node in tree.find_all((nodes.AssignBlock, nodes.CallBlock, nodes.FilterBlock)):
            found.append(made(printed(node)))
        for node in tree.find_all((nodes.Extends, nodes.FromImport, nodes.Import, nodes.Include)):
            name = getattr(node.template, "value", None)
            found.append(self.of_file(name) if isinstance(name, str) else Kind.MADE)
        return max(*found, printed(tree))
