"""The SSH server of a BMC with HPE's prompt. Its machine echoes in capitals.

Usage: ssh_bmc.py ADDRESS PORT PASSWORD. Each run has a new host key. It prints `ready`, and `login` for each password.
"""

import asyncio
import sys

import asyncssh

ADDRESS, PORT, PASSWORD = sys.argv[1:]
PROMPT = "\r\n</>hpiLO-> "


class Server(asyncssh.SSHServer):
    def password_auth_supported(self) -> bool:
        return True

    def validate_password(self, username: str, password: str) -> bool:
        print("login", flush=True)
        return password == PASSWORD


async def shell(process: asyncssh.SSHServerProcess[str]) -> None:
    process.stdout.write("banner of the BMC" + PROMPT)
    if await process.stdin.readuntil("\r") == "vsp\r":
        typed = ""
        # Ctrl-D stands for a power action that ends the console.
        while not typed.endswith(("\x1b(", "\x04")) and (key := await process.stdin.read(1)):
            typed += key
            process.stdout.write(key.upper() if key.isprintable() else "")
    process.stdout.write(PROMPT)
    await process.stdin.read()


async def main() -> None:
    server = await asyncssh.listen(
        ADDRESS,
        int(PORT),
        server_factory=Server,
        server_host_keys=[asyncssh.generate_private_key("ssh-ed25519")],
        process_factory=shell,
        line_editor=False,
    )
    print("ready", flush=True)
    await server.wait_closed()


asyncio.run(main())
