# A service that uses nats.py. See ../libraries.ts for its arguments and its output.

import asyncio
import sys

import nats


async def main(url, jwt=None):
    closed = asyncio.Event()

    async def on_closed():
        closed.set()

    async def on_error(error):
        print("error:", repr(error), flush=True)

    async def respond(request):
        await request.respond(str(nc.stats["reconnects"]).encode())

    login = {"user_jwt_cb": lambda: jwt.encode(), "signature_cb": lambda nonce: b""} if jwt else {}
    nc = await nats.connect(
        url,
        max_reconnect_attempts=-1,
        reconnect_time_wait=0.05,
        connect_timeout=30,
        closed_cb=on_closed,
        error_cb=on_error,
        **login,
    )
    for subject in ["service", "spare"]:
        await nc.subscribe(subject, cb=respond)
    await nc.flush()
    print("ready", flush=True)
    await closed.wait()
    sys.exit(f"closed for good: {nc.last_error!r}")


asyncio.run(main(*sys.argv[1:]))
