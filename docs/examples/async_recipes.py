"""A mapping, a transaction and a lock from asyncio. It creates the directory `data`."""
import asyncio

import strata.aio


async def main() -> None:
    async with strata.aio.open("data") as db:
        accounts = db.mapping("accounts/")
        await accounts.update(ann=100, bob=100)

        async with db.lock("locks/payroll") as lock:
            async def transfer(txn: strata.aio.Transaction) -> None:
                txn.require(lock)
                await accounts.within(txn).increment("ann", -30)
                await accounts.within(txn).increment("bob", 30)

            await db.transact(transfer)
        print({name: balance async for name, balance in accounts.items()})  # {'ann': 70, 'bob': 130}


asyncio.run(main())
