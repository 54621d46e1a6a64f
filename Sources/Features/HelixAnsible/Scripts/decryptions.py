"""Records what vault and community.sops decrypt while Ansible runs.

Lookups, includes and copied files can name any path, so a search of the project cannot find every secret. Callbacks
receive no event for a decryption, and most decryptions happen in a worker that Ansible forks for one task.
"""

from __future__ import annotations

import fcntl
import functools
import json
import os
import sys
import tempfile
from typing import Any

from ansible.parsing.vault import VaultLib

try:
    from ansible_collections.community.sops.plugins.module_utils import sops
except ImportError:
    sops = None

# A larger plaintext is an archive or a program, for which Ansible prints no diff (MAX_FILE_SIZE_FOR_DIFF).
LARGEST_SECRET = 1 << 20


class Decryptions:
    """The plaintexts of this process and its workers."""

    def __init__(self) -> None:
        # The ID of the task that started last, which its worker inherits.
        self.task = ""
        self.process = os.getpid()
        self.offset = 0
        # The file is in memory and has no name. Ansible itself requires /dev/shm for its queues.
        self.file = tempfile.TemporaryFile(dir="/dev/shm")
        fcntl.fcntl(self.file, fcntl.F_SETFL, os.O_APPEND)
        self.observe(VaultLib)
        if sops:
            self.observe(getattr(sops, "SopsRunner", sops.Sops))
        # With vars_stage = inventory, the plugin has run before any callback is loaded.
        plugin = sys.modules.get("ansible_collections.community.sops.plugins.vars.sops")
        for plaintext in getattr(plugin, "DECRYPTED", {}).values():
            self.record(plaintext)

    def observe(self, owner: Any) -> None:
        """Record every result of a class's decrypt method."""
        decrypt = owner.decrypt

        @functools.wraps(decrypt)
        def recording(*arguments: Any, **options: Any) -> Any:
            plaintext = decrypt(*arguments, **options)
            self.record(plaintext)
            return plaintext

        owner.decrypt = recording

    def record(self, plaintext: bytes | str) -> None:
        """Append one line with a single write, so that the lines of workers do not interleave."""
        text = plaintext.decode(errors="replace") if isinstance(plaintext, bytes) else plaintext
        task = "" if os.getpid() == self.process else self.task
        line = (json.dumps([task, text if len(text) <= LARGEST_SECRET else ""]) + "\n").encode()
        if os.write(self.file.fileno(), line) < len(line):
            raise OSError("/dev/shm is full")

    def is_empty(self) -> bool:
        """Return whether nothing has been decrypted."""
        return os.fstat(self.file.fileno()).st_size == 0

    def take(self) -> list[list[str]]:
        """Return each new plaintext after the ID of its task, which is empty outside workers."""
        descriptor = self.file.fileno()
        data = os.pread(descriptor, os.fstat(descriptor).st_size - self.offset, self.offset)
        self.offset += data.rfind(b"\n") + 1
        return [json.loads(line) for line in data.split(b"\n")[:-1]]
