// When the watch notices new and renewed credentials files.

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createUser } from "@nats-io/nkeys";
import type { CredentialsSet } from "../../../src/appliance/secrets/credentials.ts";
import { CredentialsWatch } from "../../../src/appliance/secrets/credentials-watch.ts";
import { Log } from "../../../src/lib/log.ts";
import type { Core } from "../../../src/server/router-core.ts";
import { configuration } from "../../config/support.ts";
import { Operator } from "../../lab/operator.ts";
import { until } from "../../lab/wait.ts";

test("a new file among 3,000 is found long before all of them are due", async () => {
  const dir = join(mkdtempSync(join(tmpdir(), "isthmus-watch-")), "/");
  const seed = new TextDecoder().decode(createUser().getSeed());
  const add = (name: string) =>
    writeFileSync(`${dir}${name}.creds`, `------\ne30.e30.c2ln\n------\n${seed}\n`);
  for (let at = 0; at < 3_000; at++) add(`A${at}`);
  const counts: number[] = [];
  const server = {
    log: new Log({ write: () => {} }, { now: () => 0 }),
    router: { pair: null, leafs: null } as Core,
    useCredentials: ({ remotes }: CredentialsSet) => void counts.push(remotes.length),
  };
  const watch = new CredentialsWatch(server, async () => {});
  try {
    watch.watch(watch.read(configuration(`leafnodes: {remotes: [{url: "nats://h", credentials: ${dir}}]}`)));
    for (const [at, name] of ["FIRST", "SECOND"].entries()) {
      add(name);
      await until(`${name} is found`, () => counts.length > at, 20_000);
    }
    expect(counts).toEqual([3_001, 3_002]);
  } finally {
    watch.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}, 60_000);

test("the standby finds its renewed credentials before the active server yields for its own", async () => {
  const dir = join(mkdtempSync(join(tmpdir(), "isthmus-watch-")), "/");
  const operator = await Operator.create(dir);
  const account = await operator.account("A");
  const write = async (validSeconds: number): Promise<void> => {
    const expires = Math.floor(Date.now() / 1_000) + validSeconds;
    writeFileSync(`${dir}A.creds`, await operator.credentials(account, "sidecar", { expires }));
  };
  const events: string[] = [];
  const start = (role: "active" | "standby"): CredentialsWatch => {
    const remotes = { all: [] as object[] };
    const server = {
      log: new Log({ write: () => {} }, { now: () => 0 }),
      router: { pair: { status: { standbys: 1 } }, leafs: { remotes } } as unknown as Core,
      useCredentials: () => {
        events.push(`${role} renews`);
        remotes.all = [];
      },
    };
    const watch = new CredentialsWatch(server, async () => void events.push(`${role} yields`));
    const old = watch.read(configuration(`leafnodes: {remotes: [{url: "nats://h", credentials: ${dir}}]}`));
    remotes.all = old.remotes.map((options) => ({ options, session: { ready: role === "active" } }));
    watch.watch(old);
    return watch;
  };
  await write(55);
  // The active server starts first, so it also scans first.
  const watches = [start("active"), start("standby")];
  try {
    await write(3_600);
    await until("both servers have renewed", () => events.length >= 3, 20_000);
    expect(events).toEqual(["standby renews", "active yields", "active renews"]);
  } finally {
    for (const watch of watches) watch.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}, 60_000);
