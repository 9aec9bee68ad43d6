"""The edge's resident memory per change stream. Kernel socket buffers are not included."""

import asyncio
import json
import resource
import time
from pathlib import Path
from typing import Any

from aiohttp import ClientResponse

from deployment import ZONE, BenchmarkError, Deployment, check, verdict

CONCURRENT_CONNECTS = 200
TARGET_KB = 50


def resident_bytes(pid: int) -> int:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * resource.getpagesize()


async def next_event(stream: ClientResponse) -> dict[str, Any]:
    async for line in stream.content:
        if line.startswith(b"data:"):
            return dict(json.loads(line.removeprefix(b"data:")))
    raise BenchmarkError(f"a change stream ended; its status was {stream.status}")


async def run(edge: Deployment, count: int) -> None:
    limit, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    check(limit > count + 100, f"the open file limit of {limit} is too low")
    show = await edge.open_show("watched", 100)
    connecting = asyncio.Semaphore(CONCURRENT_CONNECTS)

    async def watch() -> ClientResponse:
        async with connecting:
            stream = await edge.http.get(f"{edge.url}/api/v1/shows/{show.id}/changes")
            await next_event(stream)
            return stream

    before = resident_bytes(edge.pid)
    streams = await asyncio.gather(*(watch() for _ in range(count)))
    start = time.monotonic()
    await edge.inventory(show, "holds", zone=ZONE, quantity=1)
    events = await asyncio.gather(*map(next_event, streams))
    elapsed = time.monotonic() - start
    after = resident_bytes(edge.pid)
    for stream in streams:
        stream.close()

    check(all(event.get("kind") == "held" for event in events), "a watcher missed the change")
    each_kb = (after - before) / count / 1e3
    print(f"all {count:,} watchers received a change within {elapsed * 1e3:,.0f} ms")
    print(f"edge RSS: {before / 1e6:.0f} MB before, {after / 1e6:.0f} MB after")
    print(f"{each_kb:.1f} KB per watcher (at most {TARGET_KB}: {verdict(each_kb <= TARGET_KB)})")
