// The users.sh of `isthmus import --sidecar`, with nsc and a real nats-server.

import { expect } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { $ } from "bun";
import { ClusterFile } from "../../../src/config/nats-conf/cluster-file.ts";
import { usersScript } from "../../../src/config/nats-conf/sidecar-logins.ts";
import { whyAbsent } from "../../lab/member.ts";
import { freePort, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { testUnless, whyNo } from "../../lab/skip.ts";
import { findNsc } from "../../lab/tools/nsc.ts";
import { World } from "../../lab/topology/world.ts";

guardProcesses();

const why = whyNo("nsc", findNsc()) ?? whyAbsent("2.15");
testUnless(
  why,
  "a sidecar logs in to an account that has only a scoped signing key",
  async () => {
    await using world = new World();
    const { dir } = world;
    const { root } = new ClusterFile("", {
      file: "nats.conf",
      environment: {},
      readFile: () => ({ text: "" }),
    });
    writeFileSync(join(dir, "users.sh"), usersScript(root, "east"));
    writeFileSync(join(dir, "nsc"), `#!/bin/sh\nexec ${findNsc()} --all-dirs ${dir}/store "$@"\n`, {
      mode: 0o755,
    });
    const commands = `set -e; PATH=${dir}:$PATH
    nsc add operator --name acme --sys --generate-signing-key
    nsc edit operator --require-signing-keys
    nsc add account SHOP
    nsc edit signing-key --account SHOP --sk generate --role app --allow-pub app
    sh ${dir}/users.sh SHOP
    nsc generate config --mem-resolver --config-file ${dir}/operator.conf`;
    expect(`${(await $`sh -c ${commands}`.quiet()).stderr}`).toContain("account SHOP has a new signing key");
    const leaf = loopback(freePort());
    await world.run(
      "hub",
      "2.15",
      `listen: "127.0.0.1:-1"\nleafnodes { listen: "${leaf}" }\ninclude operator.conf\n`,
    );
    const remotes = [{ url: `nats-leaf://${leaf}`, credentials: `${dir}/creds/` }];
    const sidecar = await world.run("sidecar", "isthmus", { leafnodes: { remotes } });
    await sidecar.process.logged(/Leafnode connection created for account "SHOP"/, 20_000, 0);
  },
  60_000,
);
