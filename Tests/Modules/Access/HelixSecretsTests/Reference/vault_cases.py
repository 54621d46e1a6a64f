"""Print texts of ansible-vault, many of them damaged, and what Ansible makes of each."""

from __future__ import annotations

import json
import pathlib
import random
import sys

from ansible import constants
from ansible.cli import CLI
from ansible.errors import AnsibleError
from ansible.parsing.dataloader import DataLoader
from ansible.parsing.vault import VaultLib, VaultSecret

LABELS = ["default", "dev", "prod", "a b"]
ENDS = ["", "", "\n", "\r\n", " \t\n"]
CONTENTS = ["", "a: 1\n", "ü: '\U0001f511'\r\n", "x" * 16, "long " * 300, "{{ x }}", "$ANSIBLE_VAULT;"]


def damaged(text: str, chance: random.Random) -> str:
    """Return a text as people, editors and accidents leave it; half of them as it was."""
    lines = text.splitlines()
    place = chance.randrange(1, len(lines))
    match chance.randrange(28):
        case 0:
            return text.replace("\n", "\r\n")
        case 1:
            return text.replace("\n", "\r")
        case 2:
            return text.rstrip("\n")
        case 3:
            return text + "\n\n"
        case 4:
            return text.replace(";", " ; ", 2)
        case 5:
            return lines[0] + "\n" + "\n".join(lines[1:]).upper()
        case 6:
            return "\n".join([lines[0], "".join(lines[1:])])
        case 7:
            return text.replace(lines[place], lines[place] + " ", 1)
        case 8:
            return "\n".join(lines[:place] + lines[place + 1 :])
        case 9:
            digit = chance.randrange(len(lines[place]))
            other = lines[place][:digit] + chance.choice("0123456789g") + lines[place][digit + 1 :]
            return text.replace(lines[place], other, 1)
        case 10:
            return text.replace("AES256", chance.choice(["AES", "aes256", ""]), 1)
        case 11:
            return lines[0]
        case 12:
            return text.replace(";1.1;", ";1.0;", 1)
        case 13:
            return "$ANSIBLE_VAULT;" + lines[-1]
        case _:
            return text


def main(folder: pathlib.Path, count: int, seed: int) -> None:
    """Print one case as a line of JSON each."""
    chance = random.Random(seed)
    for number in range(count):
        sources, known = [], []
        for position in range(chance.randrange(1, 4)):
            path = folder / f"{number}-{position}"
            password = f"{chance.randrange(3)} pass/word"
            path.write_bytes(f"{chance.choice(['', ' '])}{password}{chance.choice(ENDS)}".encode())
            label = chance.choice([*LABELS, None])
            sources.append(f"{path}" if label is None else f"{label}@{path}")
            known.append(password.encode())
        secret = chance.choice([*known, *known, b"another"])
        content = chance.choice(CONTENTS)
        if content.startswith("$"):
            content = " " + content
        label = chance.choice([*LABELS, None])
        text = VaultLib().encrypt(content, VaultSecret(secret), vault_id=label).decode()
        text = damaged(text, chance)
        constants.DEFAULT_VAULT_ID_MATCH = chance.random() < 0.3
        secrets = CLI.setup_vault_secrets(
            DataLoader(), vault_ids=list(sources), auto_prompt=False, initialize_context=False
        )
        try:
            plain = VaultLib(secrets).decrypt(text).decode()
        except AnsibleError:
            plain = None
        case = {"text": text, "identities": sources, "plain": plain}
        print(json.dumps(case | {"matches": constants.DEFAULT_VAULT_ID_MATCH}))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]))
