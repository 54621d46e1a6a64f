"""Stands in for Ansible's own pause, which has no terminal here: a check does not wait, and helix-infra asks."""

from __future__ import annotations

import json
import os
import pathlib
import time
from typing import Any

from ansible.module_utils.parsing.convert_bool import boolean
from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    """Asks whoever applies the plan, once for all hosts."""

    BYPASS_HOST_LOOP = True

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return what was typed as `user_input`."""
        arguments = self._task.args
        result: dict[str, Any] = super().run(tmp, task_vars)
        result.update(changed=False, rc=0, stdout="", stderr="", user_input="")
        question = " ".join(str(arguments.get("prompt") or "Press Enter to continue").split())
        if self._task.check_mode:
            return (
                result
                if {"minutes", "seconds"} & set(arguments)
                else {**result, "question": question}
            )
        folder = pathlib.Path(os.environ["HELIX_GATES"])
        answer = folder / f"answer-{os.getpid()}"
        hidden = not boolean(arguments.get("echo", True))
        request = json.dumps({"file": str(answer), "message": question, "hidden": hidden})
        with (folder / "events").open("w") as events:
            events.write(f"helix-note \005{request}\n")
        while not answer.exists():
            time.sleep(0.1)
        text = answer.read_text()
        answer.unlink()
        if not text:
            return {**result, "failed": True, "msg": f'no answer to the prompt "{question}"'}
        result["user_input"] = text.removeprefix("=")
        return result
