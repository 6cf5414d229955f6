// What the pods of NATS's Helm chart do with their server, without Kubernetes. Each test also runs against
// nats-server, so that the expected values are its behavior. metrics-tools.test.ts has the chart's exporter.

import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@nats-io/transport-node";
import { $ } from "bun";
import { commandFor } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses, ServerProcess } from "../../lab/process.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";

setDefaultTimeout(60_000);
guardProcesses();

for (const kind of ["2.15", "isthmus"] as const)
  describeWith(`${kind} with the tools of NATS's chart`, [kind, "2.15"], () => {
    const [port, monitorPort] = [freePort(), freePort()];
    let dir: string;
    let server: ServerProcess;

    /** Unlike fetch, curl can send an unclean path. */
    const get = (path: string, ...flags: string[]) =>
      $`curl -sS --noproxy "*" --path-as-is ${flags} 127.0.0.1:${monitorPort}${path}`;
    const statusOf = (path: string) =>
      get(path, "-o", "/dev/null", "-w", "%{http_code} %header{location}").text();
    const signal = (name: string) => $`${commandFor("2.15")} -sl=${name}=${dir}/nats.pid`.quiet();

    beforeAll(async () => {
      dir = mkdtempSync(join(tmpdir(), "isthmus-nats-tools-"));
      writeFileSync(join(dir, "limits.conf"), "max_connections: 10\n");
      const file = join(dir, "nats.conf");
      writeFileSync(
        file,
        `{
          include ./limits.conf;
          "http_port": ${monitorPort},
          "lame_duck_duration": "30s",
          "lame_duck_grace_period": "1s",
          "pid_file": "${dir}/nats.pid",
          "port": ${port},
          "server_name": $SERVER_NAME
        }\n`,
      );
      const command = ["env", "SERVER_NAME=east-0", ...commandFor(kind), "--config", file];
      server = await ServerProcess.start({ name: kind, command, cwd: dir, ready: /Server is ready/ });
    });

    afterAll(async () => {
      await server.kill();
      rmSync(dir, { recursive: true });
    });

    test("passes the probes", async () => {
      for (const query of ["", "?js-server-only=true", "?js-enabled-only=true"])
        expect([query, await statusOf(`/healthz${query}`)]).toEqual([query, "200 "]);
    });

    test("redirects a path with repeated slashes", async () => {
      for (const [path, target] of [
        ["//varz", "/varz"],
        ["///connz?subs=1&acc=a//b", "/connz?subs=1&acc=a//b"],
        ["/debug//vars", "/debug/vars"],
        ["//nope//", "/nope/"],
        ["//", "/"],
        // A target with two slashes would name another host.
        ["///example.com/varz", "/example.com/varz"],
        ["/.//example.com/varz", "/example.com/varz"],
      ] as const)
        expect([path, await statusOf(path)]).toEqual([path, `307 ${target}`]);
    });

    test("serves a path with dots", async () => {
      for (const path of ["/./varz", "/connz/../varz", "/../varz", "/.//varz"]) {
        const shown = await get(path, "--location").json();
        expect([path, shown.server_name]).toEqual([path, "east-0"]);
      }
    });

    test("reloads an included file when nats-server signals it through the pid file", async () => {
      expect(await get("/varz").json()).toMatchObject({ server_name: "east-0", max_connections: 10 });
      writeFileSync(join(dir, "limits.conf"), "max_connections: 20\n");
      await signal("reload");
      await eventually(async () => expect(await get("/varz").json()).toMatchObject({ max_connections: 20 }));
    });

    test("stays in lame duck mode when SIGTERM follows the preStop hook", async () => {
      const client = await connect({ port, reconnect: false });
      await signal("ldm");
      await eventually(() => expect(server.log).toMatch(/Entering lame duck mode/));
      if (server.running) server.signal("SIGTERM");
      await client.closed();
      await until("it ends", () => !server.running);
      await eventually(() => expect(server.log).toMatch(/Closing existing clients.*Server Exiting/s));
      expect(server.exitCode).toBe(0);
    });
  });
