"""asyncpg, which has a protocol of its own, over TLS."""

import asyncio
import os
import ssl

import asyncpg


async def main():
    context = ssl.create_default_context(cafile=os.environ["PGSSLROOTCERT"])
    db = await asyncpg.connect(ssl=context)
    assert await db.fetchval("SELECT current_user::text") == "guest"
    await db.close()
    try:
        await asyncpg.connect(ssl=context, password="wrong")
    except asyncpg.InvalidPasswordError:
        return
    raise AssertionError("a wrong password was let in")


asyncio.run(main())
