"""Runs a command in a terminal and answers its prompts: answer_prompt.py ANSWER COMMAND...

TYPED_AHEAD is a line that is typed before the command has started.
"""

import os
import pty
import sys


def main(answer: str, command: list[str]) -> int:
    pid, terminal = pty.fork()
    if pid == 0:
        os.execv(command[0], command)
    if "TYPED_AHEAD" in os.environ:
        os.write(terminal, f"{os.environ['TYPED_AHEAD']}\n".encode())
    output = b""
    try:
        while chunk := os.read(terminal, 4096):
            output += chunk
            if output.endswith(b"is accepted: "):
                os.write(terminal, f"{answer}\n".encode())
    except OSError:
        pass  # Linux reports the end of a terminal's output as EIO.
    sys.stdout.buffer.write(output.replace(b"\r", b""))
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


sys.exit(main(sys.argv[1], sys.argv[2:]))
