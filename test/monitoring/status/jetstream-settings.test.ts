// When a box reports that its system account or JetStream domain differs from another region's.

import { expect, test } from "bun:test";
import type { RemoteRuleOptions } from "../../../src/access/border/rules.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { problemsOf } from "../../../src/monitoring/status/problems/problems.ts";
import { OtherServers } from "../../../src/monitoring/system-account/other-servers.ts";
import { complete, start, TestServer, type TestServerOptions } from "../../support/test-server.ts";

const HUB = { client: { domain: "hub" } };
const ONLY_ACC = { accounts: new Map() } as unknown as RemoteRuleOptions;

/** Returns the reasons of a box whose region B has JetStream in this system account; "" if it shows none.
 *  `domain` is in the statistics that B publishes. */
function reasons(options: TestServerOptions, system: string, info: object = {}, domain?: string): string[] {
  const server = new TestServer(options);
  const outbound = server.outbound("B", info);
  server.inbound("B");
  const interest = [`RS+ ${system} $SYS.REQ.ACCOUNT.NSUBS`, `RS+ ${system} $JS.API.>`];
  if (system !== "") outbound.send(start("B", system), ...interest, complete("B", system));
  const others = new OtherServers("own");
  server.core.system.otherServers = others;
  const statistics = { server: { id: "NB", cluster: "B", jetstream: true, domain } };
  if (domain !== undefined) others.record(bytesOf(JSON.stringify(statistics)), server.now);
  expect(problemsOf(server.core)).toEqual([]);
  server.wait(20_000);
  return problemsOf(server.core).map(({ kind, reason }) => `${kind}: ${reason.split(", so")[0]}`);
}

test("another system account is reported, by its name if the region shows it", () => {
  const differs = 'system account differs: the system account is "$SYS" here, but';
  expect(reasons(HUB, "SYS")).toEqual([`${differs} "SYS" in B`]);
  expect(reasons(HUB, "")).toEqual([`${differs} another one in B`]);
});

test("another domain is reported", () => {
  const differs = 'JetStream domain differs: the JetStream domain is "hub" here, but';
  expect(reasons(HUB, "$SYS", {}, "west")).toEqual([`${differs} "west" in B`]);
  expect(reasons(HUB, "$SYS", {}, "")).toEqual([`${differs} not set in B`]);
});

test.each<[string, TestServerOptions, string, object, string | undefined]>([
  ["both settings match", HUB, "$SYS", {}, "hub"],
  ["the box uses no JetStream", {}, "SYS", {}, undefined],
  [
    "our rules keep the system account local",
    { ...HUB, gateway: { rules: { others: ONLY_ACC, remotes: new Map() } } },
    "SYS",
    {},
    undefined,
  ],
  ["a remote box keeps it local", HUB, "", { isthmus_reports: true }, undefined],
  ["the region does not advertise its interest", HUB, "", { gateway_iom: false }, undefined],
])("nothing is reported if %s", (_, options, system, info, domain) => {
  expect(reasons(options, system, info, domain)).toEqual([]);
});
