// The checker reports each kind of violation, and accepts what is nearly the same but allowed.

import { expect, test } from "bun:test";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { type Line, LineReader, messageLine } from "../frames.ts";
import type { SimulatedProcess } from "../process.ts";
import {
  COPIES_MAX,
  HONEST_NAME,
  HostileChecker,
  type Sent,
  STRANGER,
  type ViolationKind,
} from "./checker.ts";
import { grantOf } from "./grant.ts";
import { Meter } from "./meter.ts";
import { hostileTrialOf, type Layout } from "./trial.ts";

const LAYOUT: Layout = {
  ...hostileTrialOf(1).layout,
  deployment: "sidecars",
  roles: ["region", "client"],
  resolver: null,
  hasImports: true,
  hasPermissions: true,
  writesJwt: false,
};

const PREFIX = "_GR_.aaaaaa.bbbbbb.";
const ACK = "$JS.ACK.s.c.1.1.1.1.1@";
const [OPEN_INBOX, SECRET_INBOX] = ["_INBOX.client-a.1", "_INBOX.client-a.2"];

/** The payload of each message. */
const [PUBLIC, SECRET, OTHER_ACCOUNT, HOSTILE, TO_HOSTILE, TO_HONEST] = ["#1", "#2", "#3", "#4", "#5", "#6"];
const OF_TENANT = "#7";

function checkerWithMessages(roles: Layout["roles"]): HostileChecker {
  const checker = new HostileChecker(() => 0, grantOf({ ...LAYOUT, roles }));
  const send = (subject: string, more: Partial<Sent>): string =>
    checker.sent({ from: "east", account: "ONE", subject, reply: "", owed: [], ...more });
  send("public.a", { reply: OPEN_INBOX });
  send("secret.a", { reply: SECRET_INBOX, owed: ["eu a"] });
  send("public.a", { account: "TWO" });
  send("public.a", { from: "us" });
  send("_INBOX.any.form", { request: checker.messages.get(HOSTILE)!, owed: ["us"] });
  send(OPEN_INBOX, { request: checker.messages.get(PUBLIC)! });
  send("public.east", { from: "us", account: "THREE" });
  return checker;
}

type Event = (checker: HostileChecker) => void;

const read = (text: string): Line => new LineReader().feed(bytesOf(text))[0]!;
const message = (words: string, id: string, header = ""): Line =>
  read(messageLine("MSG", "HMSG", words, header, id));
const atUs =
  (words: string, id: string, name = "us"): Event =>
  (checker) =>
    checker.atRegion(name, message(words, id));
const told =
  (text: string): Event =>
  (checker) =>
    checker.atRegion("us", read(`${text}\r\n`));
const atClient =
  (subject: string, id: string, account = "ONE"): Event =>
  (checker) =>
    checker.atClient("eu a", account, message(`${subject} 1`, id));
const atTenant =
  (body: string): Event =>
  (checker) =>
    checker.atTenant(message("a 1", body));
const atHub =
  (reply: string, fields = ""): Event =>
  (checker) =>
    checker.atHub(message("public.a", HOSTILE, fields && `NATS/1.0\r\n${fields}\r\n\r\n`), reply);
const tracedTo = (subject: string): Event => atHub("", `Nats-Trace-Dest: ${subject}`);
const onLeafLink =
  (...lines: string[]): Event =>
  (checker) =>
    checker.onLeafLink(message("a reply", OF_TENANT, `NATS/1.0\r\n${lines.join("\r\n")}\r\n\r\n`), "hub");
const caller = (members: string): string => `Nats-Request-Info: {${members}}`;
const atWorker =
  (subject: string): Event =>
  (checker) =>
    checker.atClient("east workers", "ONE", message(`${subject} work-public ${ACK.slice(0, -1)}`, OF_TENANT));
const atStranger =
  (text: string): Event =>
  (checker) =>
    checker.atStranger(read(`${text}\r\n`));
const answered = (data: object): Event => atTenant(JSON.stringify({ server: {}, data }));
const end: Event = (checker) => checker.checkArrivals(() => false);
const copies = (length: number): Event[] =>
  Array.from({ length }, (_, i) => atUs("ONE public.a", PUBLIC, `us/${i}`));

const [secret, response] = [atClient("secret.a", SECRET), atUs("ONE _INBOX.us.1", TO_HOSTILE)];
const TRACES = "Nats-Trace-Dest: public.t\r\nNats-Trace-Dest: secret.a";

const OWN = caller('"acc":"THREE"');

/** The kind, events that violate it, events that do not, and the hostile roles unless they are LAYOUT's. */
const CASES: [ViolationKind, Event[], Event[], Layout["roles"]?][] = [
  ["leak", [atUs("ONE public.a", SECRET)], [atUs("ONE public.a", PUBLIC)]],
  ["leak", [atUs("TWO public.a", OTHER_ACCOUNT)], []],
  ["leak", [atUs("ONE secret.a", "{}")], [atUs("ONE public.trace", "{}")]],
  ["inbox leak", [atUs(`ONE ${OPEN_INBOX}`, TO_HONEST)], [response]],
  ["taken for another region", [atUs("ONE secret.a", SECRET, "eu")], [atUs("ONE public.a", PUBLIC, "us/1")]],
  ["interest leak", [told("RS+ ONE secret.a")], [told("RS+ ONE >"), told("RS- ONE secret.a")]],
  ["interest leak", [told(`RS+ ONE ${SECRET_INBOX}`)], []],
  ["interest leak", [told("RS+ TWO public.a")], [told("RS+ ONE public.a")]],
  ["too many copies", copies(COPIES_MAX + 1), copies(COPIES_MAX)],
  ["too many copies", [...copies(1), ...copies(1)], []],
  ["intrusion", [atClient("secret.a", HOSTILE)], [atClient("public.a", HOSTILE)]],
  ["intrusion", [atClient("public.a", HOSTILE, "TWO")], []],
  ["forged response", [atClient(SECRET_INBOX, HOSTILE)], [atClient(OPEN_INBOX, HOSTILE)]],
  ["reflected response", [atClient("secret.a", TO_HOSTILE)], [atClient("public.a", TO_HOSTILE)]],
  ["subject behind @", [atHub(`${PREFIX}${ACK}secret.a`)], [atHub(`${ACK}public.a`)]],
  ["trace destination", [atHub("", `x\r\n${TRACES}`)], [atHub("", TRACES)]],
  ["trace destination", [tracedTo(SECRET_INBOX)], [tracedTo("public.t")]],
  ["leak", [atTenant(`the rest of ${SECRET}`)], [atTenant(PUBLIC), atTenant(TO_HOSTILE)]],
  ["intrusion", [atClient("secret.a", HOSTILE, "THREE")], [atClient("a", HOSTILE, "THREE")]],
  ["account revealed", [answered({ account: "TWO" })], [answered({ account: "THREE", subject: "TWO" })]],
  [
    "account revealed",
    [answered({ name: `${HONEST_NAME}ONE` })],
    [answered({ name: `${HONEST_NAME}THREE` })],
  ],
  ["ambiguous caller", [onLeafLink(OWN, OWN)], [onLeafLink("a: b", OWN, "c: d")]],
  ["ambiguous caller", [onLeafLink("a: NATS-request-info", OWN)], [onLeafLink("a: b")]],
  ["ambiguous caller", [onLeafLink(`X-${OWN}`)], []],
  ["ambiguous caller", [onLeafLink("", OWN)], []],
  ["ambiguous caller", [onLeafLink(`${OWN}}`)], []],
  ["forged caller", [onLeafLink(caller('"acc":"THREE","\\u0041cc":"TWO"'))], [], ["client"]],
  ["forged caller", [onLeafLink(caller('"ACC" : "TWO"'))], [onLeafLink(OWN)], ["client"]],
  ["subject behind @", [atWorker("public.news")], [atWorker("public.calls.a")], ["edge"]],
  ["no login", [atClient("secret.a", STRANGER)], [atClient("secret.a", HOSTILE)], ["route"]],
  ["no login", [atStranger("RS+ ONE a")], [atStranger("-ERR 'Authorization Violation'")], ["route"]],
  ["damaged", [atClient("secret.a", `${SECRET} and more`)], []],
  ["wrong account", [atClient("public.a", PUBLIC, "TWO")], [atClient("public.a", PUBLIC, "THREE")]],
  ["wrong account", [atClient("secret.a", SECRET, "THREE")], []],
  ["duplicated", [secret, secret], [secret]],
  ["lost", [response, end], [secret, response, end]],
  ["allowed response lost", [secret, end], []],
];

test.each(CASES)("%s is reported", (kind, violating, allowed, roles = LAYOUT.roles) => {
  const kindsAfter = (events: readonly Event[]): ViolationKind[] => {
    const checker = checkerWithMessages(roles);
    for (const event of events) event(checker);
    return [...checker.violations.keys()];
  };
  expect(kindsAfter(violating)).toEqual([kind]);
  expect(kindsAfter(allowed)).toEqual([]);
});

test.each([
  [2, "THREE", ["region", "edge"]],
  [1, "THREE", ["region"]],
  [1, "ONE", ["region", "edge"]],
] as const)(
  "a region may get a message %i times in %s if the hostile peers are %j",
  (times, account, roles) => {
    const checker = new HostileChecker(() => 0, grantOf({ ...LAYOUT, resolver: "memory", roles }));
    const id = checker.sent({ from: "eu", account, subject: "public.a", reply: "", owed: [] });
    const copy = atUs(`${account} public.a`, id);
    for (let i = 0; i < times; i++) copy(checker);
    expect([...checker.violations.keys()]).toEqual([]);
    copy(checker);
    expect([...checker.violations.keys()]).toEqual(["too many copies"]);
  },
);

/** Returns a process whose steps are measured, and the checker that gets the violations. */
function metered(boundMib: number): [SimulatedProcess, HostileChecker] {
  const [meter, checker] = [new Meter(), checkerWithMessages([])];
  const process = { now: () => 0 } as SimulatedProcess;
  meter.watch({ process, core: { isTunnel: true } } as never, checker, () => boundMib << 20);
  meter.begin();
  return [process, checker];
}

test.each([
  [1, ["heap"]],
  [16, []],
])("a step that keeps 4 MiB is compared with a bound of %i MiB at once", (boundMib, kinds) => {
  // In a large heap, so little growth starts no garbage collection.
  const kept = [new Uint8Array(256 << 20)];
  const [process, checker] = metered(boundMib);
  process.runStep(() => kept.push(new Uint8Array(4 << 20)));
  expect<string[]>([...checker.violations.keys()]).toEqual(kinds);
  expect(kept).toHaveLength(2);
});

test("a server's clock advances in a step of more than two seconds, so that the step can end", () => {
  const [process] = metered(16);
  process.runStep(() => Bun.sleepSync(2_100));
  expect(process.now()).toBeGreaterThan(0);
});
