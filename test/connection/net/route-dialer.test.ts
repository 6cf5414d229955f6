// A route to a host name with several addresses, one of which is that of this server.

import { expect, test } from "bun:test";
import { SYSTEM_SOCKETS } from "../../../src/connection/link/sockets.ts";
import { routeInfoOf, TestServer } from "../../support/test-server.ts";
import { Rig } from "./fake-core.ts";

test("a name is not dialed where it has led to the server itself, and its pool at only one address", async () => {
  const lookup = async (): Promise<string[]> => ["127.0.0.1", "127.0.0.2"];
  const rig = new Rig({}, null, undefined, { ...SYSTEM_SOCKETS, lookup });
  const listener = Bun.listen({ hostname: "0.0.0.0", port: 0, socket: { data() {} } });
  try {
    const urls = [{ host: "localhost", port: listener.port, user: null, password: null }];
    const server = new TestServer({ route: { urls, poolSize: 3 } });
    server.core.start(server.now);
    const remote = server.routeDials[0]!;
    rig.driver.dialRoute(remote);
    expect((await rig.core.session()).remote.ip).toBe("127.0.0.1");
    remote.ownAddresses.add("127.0.0.1");
    rig.driver.dialRoute(remote);
    expect((await rig.core.session(2)).remote.ip).toBe("127.0.0.2");
    server.ip = "127.0.0.3";
    server.rawRoute(remote).send(routeInfoOf("B", { route_pool_size: 3 }));
    server.wait(0);
    rig.driver.dialRoute(server.routeDials.at(-1)!);
    expect((await rig.core.session(3)).remote.ip).toBe("127.0.0.3");
  } finally {
    listener.stop(true);
    await rig.stop();
  }
});
