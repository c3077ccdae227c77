"""Reads, writes and watches a store from asyncio."""
import asyncio

import strata.aio


async def watch_workers(db: strata.aio.Db) -> None:
    async with db.watch(prefix=b"workers/") as watch:
        async with db.lease(ttl=10) as lease:  # renewed in the background, revoked at the end
            await db.put(b"workers/1", b"ready", lease=lease)
        async for change in watch:
            print("left" if change.deleted else "joined")
            if change.deleted:
                break


async def main() -> None:
    async with strata.aio.open("data") as db:
        await db.put(b"color", b"blue")
        async for record in db.iterator(prefix=b"col"):
            print(record.key, record.value)
        await watch_workers(db)


asyncio.run(main())
