"""Tells whether a task makes a value from a secret that masking cannot find, such as a hash.

Templates are only read: to render one again could be slow, or give another value.
"""

from __future__ import annotations

import os
import pathlib
from collections.abc import Iterable, Mapping
from enum import IntEnum
from typing import Any

from ansible.template import Templar
from ansible_collections.helix.infra.plugins.plugin_utils.secrets import Secrets, is_encrypted
from jinja2 import Environment, nodes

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


class Kind(IntEnum):
    """What a value has of a secret."""

    NOTHING = 0
    SECRET = 1
    ENCODED = 2
    # Something that masking cannot find.
    MADE = 3


class Templates:
    """The templates of one task on one host."""

    def __init__(self, secrets: Secrets, play: Any, result: Any, made: set[str]) -> None:
        self.secrets = secrets
        self.task = result._task
        self.items = [one for one in result._result.get("results") or [] if isinstance(one, dict)]
        self.variables = secrets.manager.get_vars(
            play=play, host=result._host, task=self.task, include_hostvars=False
        )
        self.known = dict.fromkeys(made, Kind.MADE)
        self.files: set[str] = set()

    def kind(self) -> Kind:
        """Return the worst that the task's arguments and its template have."""
        source = self.task.get_ds() or {}
        loops = [value for key, value in source.items() if key == "loop" or key.startswith("with_")]
        for one in self.items[:1]:
            self.known[one.get("ansible_loop_var", "item")] = self.of(loops)
        arguments = [value for key, value in source.items() if key not in self.task.fattributes]
        arguments += [source.get(key) for key in ("args", "action", "local_action")]
        if str(self.task.action).rpartition(".")[2] in TEMPLATES:
            arguments += map(self.of_file, self.paths())
        return self.of([one for one in arguments if one not in loops])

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
                (max(self.of(one), self.of_key(key)) for key, one in value.items()),
                default=Kind.NOTHING,
            )
        if isinstance(value, (list, tuple, set)):
            return max(map(self.of, value), default=Kind.NOTHING)
        if is_encrypted(value):
            return Kind.SECRET
        if not isinstance(value, str):
            return Kind.NOTHING
        if "{{" in value or "{%" in value:
            return self.of_template(value)
        return Kind.SECRET if self.secrets.masked(value) != value else Kind.NOTHING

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
        path = self.secrets.loader.path_dwim_relative_stack(places, "templates", name)
        if path in self.files:  # It includes itself.
            return Kind.NOTHING
        self.files.add(path)
        text = pathlib.Path(path).read_text(errors="replace")
        return Kind.MADE if text.startswith("$ANSIBLE_VAULT") else self.of_template(text)

    def of_template(self, text: str) -> Kind:
        """Return what a template has."""
        tree = Environment(extensions=["jinja2.ext.do", "jinja2.ext.loopcontrols"]).parse(text)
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
                return Kind.NOTHING
            if isinstance(node, nodes.Getattr):
                return element(node, node.attr)
            if isinstance(node, nodes.Getitem) and not isinstance(node.arg, nodes.Slice):
                return element(node, getattr(node.arg, "value", None))
            parts = worst(node.iter_child_nodes())
            if isinstance(node, nodes.Filter):
                name = node.name.rpartition(".")[2]
                if name in KEEPING and not (name == "map" and node.args):
                    return parts
                is_alone = parts == Kind.SECRET and not worst([*node.args, *node.kwargs])
                return Kind.ENCODED if name in ENCODING and is_alone else made(parts)
            if isinstance(node, nodes.Call) and isinstance(node.node, nodes.Name):
                # A lookup may render another template, or name a variable.
                words = {str(getattr(one, "value", "")).rpartition(".")[2] for one in node.args}
                return (
                    Kind.MADE if words & {"template", "vars", *self.secrets.names} else made(parts)
                )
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
