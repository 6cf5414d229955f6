// A super-cluster with tunnels is the same super-cluster. After each test, the nats-servers must still have
// the gateway connections with which they began, and all of these must pass the tunnels.

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { whyNoCertificates } from "../../../lab/certificates.ts";
import { describeKind, HAS_STAND_IN } from "../../../lab/member.ts";
import { describeUnless, whyNoLinux } from "../../../lab/skip.ts";
import { whyNoNatsCli } from "../../../lab/tools/nats-cli.ts";
import { describeWith } from "../../../lab/topology/sides.ts";
import { until } from "../../../lab/wait.ts";
import { expectCounts, type Measured, measure } from "../../sidecar/imports/measure.ts";
import { SHAPES } from "../../sidecar/imports/shapes.ts";
import { coreCases, toolCases } from "./core.ts";
import { Deployment, type Setup, WAIT_MILLIS } from "./deployment.ts";
import { jetStreamCases } from "./jetstream.ts";
import { closesIn, expectTunneled } from "./paths.ts";

export function describeSame(setup: Setup): void {
  const title = `${describeKind(setup.kind)} with ${setup.hasOperator ? "an operator" : "passwords"}`;
  setDefaultTimeout(4 * WAIT_MILLIS);
  describeWith(title, [setup.kind], () =>
    describeUnless(whyNoLinux() ?? whyNoCertificates() ?? whyNoNatsCli(), "behind tunnels", () =>
      cases(setup),
    ),
  );
}

function cases(setup: Setup): void {
  let deployment: Deployment;
  let known: string[];
  const connections = async () => (HAS_STAND_IN ? [] : expectTunneled(deployment.cluster));
  const expectSameConnections = async (): Promise<void> => {
    const before = known;
    known = await connections();
    expect(known, closesIn(deployment.cluster)).toEqual(before);
  };
  beforeAll(async () => {
    deployment = await Deployment.create(setup);
    await deployment.start();
    known = await until("all connections pass the tunnels", connections, WAIT_MILLIS);
  });
  afterAll(() => deployment?.close());

  describe("imports", () => {
    let measured: Measured[];
    beforeAll(async () => {
      measured = await measure(deployment);
    });
    test("all 38 shapes have passed the tunnels", async () => {
      expect(measured.length).toBe(38);
      await expectSameConnections();
    });
    for (const [id, { name }] of SHAPES.entries()) test(name, () => expectCounts(measured[id]!));
  });

  for (const [title, define] of Object.entries({
    core: coreCases,
    tools: toolCases,
    JetStream: jetStreamCases,
  }))
    describe(title, () => {
      afterEach(expectSameConnections);
      define(setup, () => deployment);
    });
}
