// With trace on, every received line is logged, without secrets.

import { expect, test } from "bun:test";
import { TestServer } from "../../support/test-server.ts";

test("a trace contains connection, operation and arguments, but neither payloads nor credentials", () => {
  const server = new TestServer();
  server.core.environment.log.traces = true;
  const client = server.client({ name: "s3cret" });
  client.send("SUB foo 1", "PUB foo 6\r\nhidden", "PING");
  const lines = server.logged("<<- [");
  for (const line of ["[CONNECT …]", "[SUB foo 1]", "[PUB foo 6]", "[PING]"]) {
    expect(lines.some((logged) => logged.includes(`${client.session.name} - <<- ${line}`))).toBe(true);
  }
  expect(server.logged("s3cret")).toEqual([]);
  expect(server.logged("hidden")).toEqual([]);
});
