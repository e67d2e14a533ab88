"""The SSH server of a BMC. Its machine echoes in capitals.

Usage: ssh_bmc.py ADDRESS PASSWORD MODEL free|held. With `held`, another session has the console at first. A session that
breaks keeps the console. Each run has a new host key. It prints `ready`, `login` for each password, and `killed` for each
kill command.
"""

import asyncio
import contextlib
import sys

import asyncssh

ADDRESS, PASSWORD, MODEL, STATE = sys.argv[1:]
PORT, PROMPT, START, KILL = {
    "idrac": (22, "racadm>>", ["console com2"], None),
    "ilo": (22, "</>hpiLO-> ", ["vsp"], "stop /system1/oemhp_vsp1"),
    "xcc2": (22, "system> ", ["console 1"], "console kill 1"),
    "xcc3": (22, "system> ", ["console start"], "console kill"),
    "supermicro": (22, "-> ", ["cd system1/sol1", "start"], None),
    "openbmc": (2200, "", [], None),
    "unknown": (22, "system> ", ["attach"], "detach"),
}[MODEL]
held = asyncio.Event()
if STATE == "held":
    held.set()


class Server(asyncssh.SSHServer):
    def password_auth_supported(self) -> bool:
        return True

    def validate_password(self, username: str, password: str) -> bool:
        print("login", flush=True)
        return password == PASSWORD


async def console(process: asyncssh.SSHServerProcess[str]) -> None:
    held.set()
    typed = ""
    while key := await process.stdin.read(1):
        typed += key
        process.stdout.write(key.upper() if key.isprintable() else "")
        # Ctrl-D stands for a power action that ends the console.
        if typed.endswith(("\x1b(", "\x04")):
            held.clear()
            return


async def shell(process: asyncssh.SSHServerProcess[str]) -> None:
    process.stdout.write(f"banner of the BMC\r\n{PROMPT}")
    commands = []
    with contextlib.suppress(asyncio.IncompleteReadError, asyncssh.Error, BrokenPipeError):
        while line := await process.stdin.readuntil("\r"):
            commands.append(line.strip())
            if commands[-1] == KILL:
                print("killed", flush=True)
                held.clear()
            elif commands[-len(START) :] == START and not held.is_set():
                await console(process)
            else:
                process.stdout.write("\r\nanswer of the BMC")
            process.stdout.write(f"\r\n{PROMPT}")


async def main() -> None:
    server = await asyncssh.listen(
        ADDRESS,
        PORT,
        server_factory=Server,
        server_host_keys=[asyncssh.generate_private_key("ssh-ed25519")],
        process_factory=shell if PROMPT else console,
        line_editor=False,
    )
    print("ready", flush=True)
    await server.wait_closed()


asyncio.run(main())
