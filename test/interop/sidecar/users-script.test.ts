// The users.sh of `isthmus import --sidecar`, with nsc and a real nats-server.

import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, credsAuthenticator } from "@nats-io/transport-node";
import { $ } from "bun";
import { ClusterFile } from "../../../src/config/nats-conf/cluster-file.ts";
import { usersScript } from "../../../src/config/nats-conf/sidecar-logins.ts";
import { whyAbsent } from "../../lab/member.ts";
import { freePort, loopback } from "../../lab/ports.ts";
import { guardProcesses } from "../../lab/process.ts";
import { describeUnless, whyNo } from "../../lab/skip.ts";
import { findTool } from "../../lab/tools/find.ts";
import { World } from "../../lab/topology/world.ts";
import { eventually } from "../../lab/wait.ts";

guardProcesses();

const why = whyNo("nsc", findTool("nsc")) ?? whyAbsent("2.15");
const STRICT = "nsc edit operator --require-signing-keys";
const UNSCOPED = "nsc edit account SHOP --sk generate";
/** Removes the seed of the account's own key from nsc's store, as if it were kept offline. */
const OFFLINE = `find . -name "$(nsc describe account SHOP --field sub | tr -d '"').nk" -delete`;

describeUnless(why, "a sidecar logs in to an account with a scoped signing key", () => {
  test.each([
    ["its own key", "", "", false],
    ["a key without a scope, if the operator requires signing keys", STRICT, UNSCOPED, false],
    ["a new key, if the operator requires signing keys", STRICT, "", true],
    ["a new key, if its own key is offline", "", OFFLINE, true],
  ])(
    "by %s",
    async (_, ofOperator, ofAccount, getsKey) => {
      await using world = new World();
      const { dir } = world;
      const { root } = new ClusterFile("", {
        file: "nats.conf",
        environment: {},
        readFile: () => ({ text: "" }),
      });
      writeFileSync(join(dir, "users.sh"), usersScript(root, "east"));
      writeFileSync(join(dir, "nsc"), `#!/bin/sh\nexec ${findTool("nsc")} --all-dirs ${dir}/store "$@"\n`, {
        mode: 0o755,
      });
      const commands = `set -e; PATH=${dir}:$PATH
    nsc add operator --name acme --sys --generate-signing-key
    ${ofOperator}
    nsc add account SHOP
    nsc edit signing-key --account SHOP --sk generate --role app --allow-pub app
    ${ofAccount}
    nsc describe account SHOP --raw >before.jwt
    sh users.sh SHOP
    nsc describe account SHOP --raw >after.jwt
    nsc generate config --mem-resolver --config-file ${dir}/operator.conf`;
      const said = `${(await $`sh -c ${commands}`.cwd(dir).quiet()).stderr}`;
      const [before, after] = ["before.jwt", "after.jwt"].map((name) =>
        readFileSync(join(dir, name), "utf8"),
      );
      expect([before !== after, said.includes("account SHOP has a new signing key")]).toEqual([
        getsKey,
        getsKey,
      ]);
      const [leaf, listen] = [loopback(freePort()), loopback(freePort())];
      await world.run(
        "hub",
        "2.15",
        `listen: "${listen}"\nleafnodes { listen: "${leaf}" }\ninclude operator.conf\n`,
      );
      const remotes = [{ url: `nats-leaf://${leaf}`, credentials: `${dir}/creds/` }];
      const sidecar = await world.run("sidecar", "isthmus", { leafnodes: { remotes } });
      await eventually(
        () => expect(sidecar.log).toMatch(/Leafnode connection created for account "SHOP"/),
        20_000,
      );
      const authenticator = credsAuthenticator(readFileSync(join(dir, "creds/SHOP.creds")));
      const client = connect({ servers: listen, authenticator });
      expect(await client.catch(String)).toMatch(/authorization/i);
    },
    60_000,
  );
});
