// Requests to a resolver and to a monitoring port ignore HTTP_PROXY, which Docker may set in every container.

import { expect, test } from "bun:test";

const NET = `${import.meta.dir}/../../../src/connection/net`;

test("HTTP_PROXY is ignored", async () => {
  await using proxy = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("proxy") });
  await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("server") });
  const script = `
    import { fetchAccount } from "${NET}/account-fetch.ts";
    import { readText, sendRequest } from "${NET}/http-client.ts";
    const { jwt } = await fetchAccount("${server.url}", "KEY", () => null);
    console.log(jwt, await readText(await sendRequest("${server.url}", { timeoutMillis: 30_000 })));`;
  const child = Bun.spawn([process.execPath, "-e", script], { env: { HTTP_PROXY: proxy.url.href } });
  expect(await child.stdout.text()).toBe("server server\n");
});
