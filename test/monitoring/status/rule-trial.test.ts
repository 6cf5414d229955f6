// What `plan` says of counted rows when the rules of a region change.

import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { SharedFilters, SubjectFilter } from "../../../src/access/permissions/permission.ts";
import { trialLines } from "../../../src/cli/rule-trial.ts";
import { buildRules, type RemoteSettings } from "../../../src/config/blocks/gateway-remotes.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import type { TriedRow } from "../../../src/monitoring/api/shapes/rule-trial.ts";
import type { TrafficRow } from "../../../src/monitoring/api/shapes/trafficz.ts";
import { runAtOnce } from "../../../src/monitoring/query/slices.ts";
import { type RuleChange, tryRules } from "../../../src/monitoring/status/traffic/rule-trial.ts";
import { intersection } from "../../../src/protocol/subject/match.ts";
import { trafficRow } from "../../support/traffic-rows.ts";

const WEST = "gateway.gateways[west]";
const DENIED = { verdict: "denied" } as const;
const REMAINDER = { account: "", pattern: ">" };

/** `before` and `after` are the keys of an entry of `gateway.gateways`, by default that of west. */
function trial(before: object, after: object, rows: Partial<TrafficRow>[], more: Partial<RuleChange> = {}) {
  const rulesOf = (keys: object) => buildRules([{ name: "west", ...keys } as RemoteSettings]);
  const gateways = new Map([["west", ["west/1", "west/2"]]]);
  const change = { before: rulesOf(before), after: rulesOf(after), gateways, exemptAccount: null, ...more };
  return runAtOnce(tryRules(rows.map(trafficRow), { ...change, filters: new SharedFilters() }));
}

/** Such as "stopped", "allowed pattern a.b", or "" if the row is not listed. */
function outcomeOf(before: object, after: object, row: Partial<TrafficRow>): string {
  const found = trial(before, after, [row]);
  const texts = (["stopped", "allowed"] as const).flatMap((list) =>
    found[list].flatMap(({ unsure, example }) => [list, unsure, example].filter(Boolean)),
  );
  return texts.join(" ");
}

const allow = (...entries: string[]) => ({ allow: entries });
const deny = (...entries: string[]) => ({ deny: entries });

test.each<[string, object, object, Partial<TrafficRow>, string]>([
  ["a typo in allow", allow("orders.>"), allow("order.>"), { pattern: "orders.*.new" }, "stopped"],
  ["the same in a narrower list", allow("a.eu"), allow("a.ue"), { pattern: "a.*" }, "stopped"],
  ["a list that covers the row", {}, allow("a.>"), { pattern: "a.*" }, ""],
  ["a deny that was there before", deny("a.x"), deny("a.x", "b"), { pattern: "a.*" }, ""],
  ["a deny of a part", {}, deny("a.x"), { pattern: "a.*", example: "a.y" }, "stopped pattern"],
  ["a deny of the example", {}, deny("a.x"), { pattern: "a.*", example: "a.x" }, "stopped pattern a.x"],
  ["a rule of the other direction", {}, { import: deny("a") }, { pattern: "a" }, ""],
  ["a rule of its direction", {}, { import: deny("a") }, { pattern: "a", direction: "inbound" }, "stopped"],
  ["a rule of another account", {}, { accounts: { SHOP: {}, PAY: deny("a") } }, { pattern: "a" }, ""],
  ["an account that is left out", {}, { accounts: { SHPO: {} } }, { pattern: "_INBOX.>" }, "stopped"],
  ["a rule for all regions", {}, { name: "*", ...deny("a") }, { pattern: "a" }, "stopped"],
  ["a rule for one server", {}, { name: "west/2", ...deny("a") }, { pattern: "a" }, "stopped pattern"],
  ["what earlier rules have passed", deny("a"), deny("a", "b"), { pattern: "a" }, ""],
  ["a removed deny", deny("a.>"), {}, { ...DENIED, pattern: "a.*" }, "allowed"],
  ["a narrower deny", deny("a.>"), deny("a.x"), { ...DENIED, pattern: "a.*" }, "allowed pattern"],
  ["a deny that stays", deny("a", "b"), deny("a"), { ...DENIED, pattern: "a" }, ""],
  ["an allowed subject that was denied", deny("b"), {}, { ...DENIED, pattern: "a" }, "allowed named"],
  ["inboxes under a first allow list", {}, allow("a"), { pattern: "_INBOX.>" }, "stopped inbox"],
  ["inboxes under a changed allow list", allow("a"), allow("b"), { pattern: "_INBOX.>" }, ""],
  ["denied inboxes", allow("a"), { ...allow("a"), ...deny("_INBOX.>") }, { pattern: "_INBOX.>" }, "stopped"],
  [
    "inboxes that are no longer denied",
    deny("_INBOX.>"),
    allow("a"),
    { ...DENIED, pattern: "_INBOX.>" },
    "allowed inbox",
  ],
  [
    "the remainder",
    { accounts: { PAY: {} } },
    { accounts: { PAY: deny("a") } },
    REMAINDER,
    "stopped remainder",
  ],
  ["the remainder under looser rules", deny("a"), {}, REMAINDER, ""],
  ["the denied remainder", deny("a"), {}, { ...DENIED, ...REMAINDER }, "allowed remainder"],
])("%s", (_, before, after, row, outcome) => expect(outcomeOf(before, after, row)).toBe(outcome));

test("no rule applies to the system account of a tunnel", () => {
  const { stopped } = trial({}, deny(">"), [{ account: "SYS" }, { account: "SHOP" }], {
    exemptAccount: "SYS",
  });
  expect(stopped.map(({ account }) => account)).toEqual(["SHOP"]);
});

test("sent and dropped messages are one row that names the rule, and certain rows come first", () => {
  const found = trial({}, { accounts: { SHOP: { export: deny("a", "b.x") } } }, [
    { pattern: "b.*", messages: 100 },
    { pattern: "a", messages: 2, bytes: 20 },
    { pattern: "a", messages: 1, bytes: 10, verdict: "dropped" },
  ]);
  const rule = `${WEST}.accounts.SHOP.export`;
  expect(found).toMatchObject({ tightens: true, loosens: false });
  expect(found.stopped).toMatchObject([{ pattern: "a", messages: 3, bytes: 30, rule }, { pattern: "b.*" }]);
});

test("no change of a counted subject is missed, and what is called certain is true", async () => {
  const token = fc.constantFrom("a", "b", "*");
  const pattern = fc
    .tuple(token, fc.array(token, { maxLength: 1 }), fc.constantFrom([], [">"]))
    .map((tokens) => tokens.flat().join("."));
  const list = fc.array(pattern, { maxLength: 3 });
  const lists = fc.record({ allow: list, deny: list }, { requiredKeys: [] });
  const rules = fc.tuple(lists, lists).map(([both, out]) => ({ ...both, export: out }));
  const words = ["a", "b", "c"];
  const longer = (stems: string[]) => stems.flatMap((stem) => words.map((word) => `${stem}.${word}`));
  const subjects = [...words, ...longer(words), ...longer(longer(words))];
  const passes = (keys: object, subject: string): boolean =>
    buildRules([{ name: "west", ...keys } as RemoteSettings])
      .remotes.get("west")
      ?.out.every(({ permission }) =>
        new SubjectFilter(permission).allows(bytesOf(subject), 0, subject.length),
      ) ?? true;
  const check = (before: object, after: object, pattern: string, isSent: boolean): void => {
    const counted = subjects.filter((each) => intersection(pattern, each) && passes(before, each) === isSent);
    const changed = counted.filter((each) => passes(after, each) !== isSent);
    const found = trial(before, after, [{ pattern, verdict: isSent ? "sent" : "denied" }]);
    const [row] = isSent ? found.stopped : found.allowed;
    if (row === undefined) expect(changed).toEqual([]);
    else if (row.unsure === undefined) expect(changed).toEqual(counted);
  };
  await fc.assert(fc.property(rules, rules, pattern, fc.boolean(), check), { numRuns: 500 });
}, 60_000);

const COUNTED = { server_name: "east-1", enabled: true, seconds: 3_600, messages: 500_000 };

test("plan prints rates, rules and doubts, and what it cannot know", () => {
  const found = trial(allow("orders.>", "logs.>"), allow("order.>", "logs.eu", "pay"), [
    { pattern: "orders.*.new", messages: 432_000, bytes: 86_400_000 },
    { pattern: "logs.*", example: "logs.us", messages: 7_200, bytes: 720_000 },
    { ...DENIED, pattern: "pay", messages: 1, bytes: 3_600 },
  ]);
  expect(trialLines({ ...COUNTED, ...found }, 80).join("\n")).toBe(`
The new rules were tried on 500 k messages of the last 1 h at east-1.

They would stop 432 k messages (120/s):
  LINK     ACCOUNT  SUBJECTS      MESSAGES  RATE   BYTES    RULE
  to west  SHOP     orders.*.new  432 k     120/s  24 kB/s  ${WEST}

They may stop up to 7.2 k messages (2/s):
  LINK     ACCOUNT  SUBJECTS  MESSAGES  RATE  BYTES    RULE
  to west  SHOP     logs.*    7.2 k     2/s   200 B/s  ${WEST}
    unsure: the change affects only some of these subjects, such as logs.us

They would newly allow 1 message (1/h):
  LINK     ACCOUNT  SUBJECTS  MESSAGES  RATE  BYTES  RULE
  to west  SHOP     pay       1         1/h   1 B/s  ${WEST}

Not checked: reply subjects and subjects in headers, which can also cause a message to be denied.
Not known: traffic never sent because rules withheld interest, and whether anyone wants denied messages.`);
});

test("plan shows ten rows of a list, and says when nothing was counted", () => {
  const rows = Array.from({ length: 25 }, (_, i) => ({ pattern: `a.${i}` }));
  const found = { ...COUNTED, ...trial({}, deny("a.>"), rows) };
  const shown = ({ pattern }: TriedRow) =>
    trialLines(found, 80).some((line) => line.includes(` ${pattern} `));
  expect(found.stopped.filter(shown)).toHaveLength(10);
  expect(trialLines(found, 80)).toContain("  15 more rows, which --json shows");
  expect(trialLines(found, Number.POSITIVE_INFINITY).join("\n")).not.toContain("more rows");
  expect(trialLines({ ...found, enabled: false }, 80)[1]).toStartWith(
    "The new rules were not tried: count_traffic",
  );
});
