"""Script that installs one conda package: conda_child.py CHANNEL SPEC DIRECTORY TIMEOUT HOST...

The channel's host must match a HOST pattern. The package is linked into DIRECTORY/prefix, after
py-rattler has verified its digest. An error is printed to standard output.
"""

import asyncio
import os
import sys
from fnmatch import fnmatchcase
from pathlib import Path
from urllib.parse import urlsplit


async def _install(name: str, spec: str, directory: str, timeout: str, *hosts: str) -> None:
    from rattler import Channel, Client, Gateway, VirtualPackage, install, solve

    channel, root, client = Channel(name), Path(directory), Client(timeout=int(timeout))
    host = urlsplit(channel.base_url).hostname or ""
    if not any(fnmatchcase(host, pattern.lower()) for pattern in hosts):
        raise PermissionError(f"{host} is not in fetch.onlyHosts")
    gateway = Gateway(root / "index", client=client)
    records = await solve([channel], [spec], gateway, virtual_packages=VirtualPackage.detect())
    await install(
        records,
        root / "prefix",
        root / "packages",
        execute_link_scripts=False,
        show_progress=False,
        client=client,
    )


if __name__ == "__main__":
    # py-rattler's threads can crash during interpreter shutdown, so skip that.
    try:
        asyncio.run(_install(*sys.argv[1:]))
    except Exception as error:  # py-rattler's exceptions have no common base class.
        print(error, flush=True)
        os._exit(1)
    os._exit(0)
