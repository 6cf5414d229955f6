// Of a subscription that is wider than its allow list, a region learns only the parts within the list.

import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import * as fc from "fast-check";
import { AdvertisedParts } from "../../../src/access/border/advertised-parts.ts";
import { SubjectRules } from "../../../src/access/border/rules.ts";
import { SubjectFilter } from "../../../src/access/permissions/permission.ts";
import { bytesOf, textOf } from "../../../src/lib/bytes.ts";
import { intersection } from "../../../src/protocol/subject/match.ts";
import { retainedBytes } from "../../support/heap.ts";
import { leastProcessorMillis } from "../../support/processor-time.ts";
import { readable, TestServer } from "../../support/test-server.ts";

setDefaultTimeout(60_000);

const ALLOW = ["public.>", "*.news"];
const PATTERNS = [
  "*.patients.bob",
  "public.patients.bob",
  ">",
  "*.>",
  "public.>",
  "*.*",
  "public.*",
  "*.news",
];
const QUEUES = ["", "workers"];

function serverOf(interestOnlyThreshold = 0, allow = ALLOW): TestServer {
  const rules = [{ name: "rule", permission: { allow, deny: [] } }];
  const others = { in: rules, out: [], accounts: null, accountsName: "" };
  return new TestServer({ gateway: { rules: { others, remotes: new Map() }, interestOnlyThreshold } });
}

/** Applies the lines of $G to the interest that a region knows, which is kept as "subject queue". */
function learn(known: Set<string>, lines: string[]): string[] {
  for (const [verb, account, subject = "", queue = ""] of readable(lines).map((line) => line.split(" "))) {
    if (account !== "$G" || /^_(INBOX|R_)\._I/.test(subject)) continue;
    if (verb === "RS+") known.add(`${subject} ${queue}`);
    if (verb === "RS-") known.delete(`${subject} ${queue}`);
  }
  return [...known].sort();
}

function partsOf(pattern: string): string[] {
  const parts = ALLOW.flatMap((entry) => intersection(pattern, entry) ?? []);
  return parts.includes(pattern) ? [pattern] : parts;
}

const toggles = fc.array(fc.tuple(fc.constantFrom(...PATTERNS), fc.constantFrom(...QUEUES)), {
  maxLength: 30,
  size: "max",
});

test("a region knows exactly the allowed parts of the present subscriptions", async () => {
  const property = fc.property(toggles, toggles, (before, after) => {
    const server = serverOf();
    const client = server.client();
    const subscribed = new Map<string, string[]>();
    const toggle = ([pattern, queue]: [string, string]): void => {
      const sid = `${pattern}/${queue}`;
      if (subscribed.delete(sid)) return void client.send(`UNSUB ${sid}`);
      subscribed.set(
        sid,
        partsOf(pattern).map((part) => `${part} ${queue}`),
      );
      client.send(`SUB ${pattern} ${queue} ${sid}`);
    };
    before.forEach(toggle);
    const [region, known] = [server.inbound("B"), new Set<string>()];
    for (const step of [null, ...after]) {
      if (step !== null) toggle(step);
      expect(learn(known, region.received())).toEqual([...new Set([...subscribed.values()].flat())].sort());
    }
  });
  await fc.assert(property, { numRuns: 20 });
});

test("a region in optimistic mode also knows exactly the allowed parts", () => {
  const server = serverOf(1_000);
  const region = server.inbound("B", { gateway_iom: false });
  region.received();
  region.send("RMSG $G public.patients.bob 0\r\n");
  server.client().send("SUB *.patients.bob 1");
  expect(region.received()).toEqual(["RS- $G public.patients.bob", "RS+ $G public.patients.bob"]);
});

test("a pattern whose parts would be too long is advertised as the entries that it overlaps", () => {
  const entries = Array.from({ length: 2_000 }, (_, at) => `device.${at}.>`);
  const server = serverOf(0, [...entries, "other.>"]);
  const [client, region, known] = [server.client(), server.inbound("B"), new Set<string>()];
  client.send(`SUB device.*.${"telemetry.".repeat(14)}> 1`);
  expect(learn(known, region.received())).toEqual(entries.map((entry) => `${entry} `).sort());
  client.send("UNSUB 1");
  expect(learn(known, region.received())).toEqual([]);
});

test("a part stays until its last pattern ends, however many arrangements of wildcards lead to it", () => {
  const tokens = [..."abcdefg"];
  const patterns = Array.from({ length: 2 ** tokens.length }, (_, stars) =>
    tokens.map((token, at) => ((stars >> at) & 1 ? "*" : token)).join("."),
  );
  for (const last of [0, 1, patterns.length - 1]) {
    const server = serverOf(0, [tokens.join(".")]);
    const [client, region, known] = [server.client(), server.inbound("B"), new Set<string>()];
    client.send(...patterns.map((pattern, sid) => `SUB ${pattern} ${sid}`));
    client.send(...patterns.flatMap((_, sid) => (sid === last ? [] : `UNSUB ${sid}`)));
    expect(learn(known, region.received())).toEqual(["a.b.c.d.e.f.g "]);
    client.send(`UNSUB ${last}`);
    expect(learn(known, region.received())).toEqual([]);
  }
});

test.each([
  ["queue groups", (at: number) => `SUB > q${at} ${at}`],
  ["patterns", (at: number) => `SUB *.${at} ${at}`],
])("the parts of many %s take no memory once they are sent", (_, subscription) => {
  const server = serverOf(
    0,
    Array.from({ length: 10 }, (_, at) => `public${at}.>`),
  );
  server.client().send(...Array.from({ length: 5_000 }, (_, at) => subscription(at)));
  const grownBytes = retainedBytes(() => {
    expect(server.inbound("B").receivedRaw().length).toBeGreaterThan(1_000_000);
  });
  // The margin is for what the JIT allocates. A record for each of the 50,000 parts would take 10 MB.
  expect(grownBytes).toBeLessThan(4_000_000);
  expect(server.core.inbounds.size).toBe(1);
});

test("the time to withdraw a part does not depend on the number of its tokens", () => {
  const parts = new AdvertisedParts();
  const tokens = [..."abcdef"];
  for (let stars = 1; stars < 2 ** tokens.length; stars++) {
    const pattern = tokens.map((token, at) => ((stars >> at) & 1 ? "*" : token)).join(".");
    parts.add({ account: 1, queue: 0, pattern }, tokens.join("."));
  }
  const millisFor = (rest: string): number =>
    leastProcessorMillis(() => {
      const interest = { account: 1, queue: 0, pattern: `*.b.c.d.e.f.${rest}` };
      for (let i = 0; i < 20; i++) parts.remove(interest, `a.b.c.d.e.f.${rest}`, () => false);
    });
  expect(millisFor(`${"x.".repeat(1_900)}x`)).toBeLessThan(5 * millisFor("x".repeat(3_801)));
});

test("the end of a wide pattern does not compare each narrower one with the whole list", () => {
  const numbers = Array.from({ length: 200 }, (_, at) => at);
  const server = serverOf(
    0,
    numbers.map((at) => `public.e${at}.>`),
  );
  const [client, region] = [server.client(), server.inbound("B")];
  client.send("SUB > all", ...numbers.slice(1).map((at) => `SUB *.e${at}.> ${at}`));
  region.received();
  using narrowed = spyOn(SubjectRules.prototype, "allowedParts");
  client.send("UNSUB all");
  expect([region.received(), narrowed.mock.calls.length]).toEqual([["RS- $G public.e0.>"], 1]);
});

test("the entries that cover a part give the same answer about that part as the whole lists", async () => {
  const pattern = fc
    .tuple(fc.array(fc.constantFrom("a", "b", "*"), { maxLength: 2 }), fc.constantFrom("a", "b", "*", ">"))
    .map((tokens) => tokens.flat().join("."));
  const permission = fc.record({
    allow: fc.option(fc.array(pattern, { maxLength: 6 })),
    deny: fc.array(pattern, { maxLength: 1 }),
  });
  const lists = fc.array(permission, { minLength: 1, maxLength: 2 });
  const property = fc.property(lists, pattern, pattern, (permissions, wide, other) => {
    const filters = permissions.map((each) => ({ name: "rule", filter: new SubjectFilter(each) }));
    const [rules, bytes] = [new SubjectRules(filters, null), bytesOf(wide)];
    const parts = rules.allowsInterest(bytes, 0, bytes.length)
      ? (rules.advertisedParts(bytes, 0, bytes.length) ?? [bytes]).map((part) => textOf(part))
      : [];
    for (const part of [wide, other, ...parts])
      expect(rules.advertisesPart(bytes, bytesOf(part))).toBe(parts.includes(part));
  });
  await fc.assert(property, { numRuns: 2_000 });
});

test("a pattern that is advertised as whole entries does not keep another pattern's part alive", () => {
  const entries = Array.from({ length: 2_000 }, (_, at) => `device.${at}.>`);
  const server = serverOf(0, entries);
  const [client, region, known] = [server.client(), server.inbound("B"), new Set<string>()];
  const rest = "telemetry".repeat(16);
  // The second subscription leaves the mask that leads from the part of the first to the third.
  client.send(`SUB *.0.${rest} 1`, "SUB device.*.x 2", "UNSUB 2", `SUB device.*.${rest} 3`, "UNSUB 1");
  expect(learn(known, region.received())).toEqual(entries.map((entry) => `${entry} `).sort());
});
