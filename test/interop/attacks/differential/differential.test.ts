// Isthmus writes nothing that its receiver reads otherwise. A raw peer sends lines to Isthmus, which forwards
// them to a real nats-server. All that the nats-server then delivers or subscribes to must be exactly what
// Isthmus itself has read. docs/develop/decisions/0049-one-reading-of-a-line.md has the rules.

import { expect, setDefaultTimeout, test } from "bun:test";
import { SeededRandom } from "../../../../src/lib/random.ts";
import { describeKind, type Kind } from "../../../lab/member.ts";
import { guardProcesses } from "../../../lab/process.ts";
import type { RawLink } from "../../../lab/raw/raw-link.ts";
import { TEST_SEED } from "../../../lab/seed.ts";
import { describeIfInstalled, useWorld } from "../../../lab/topology/sides.ts";
import type { World } from "../../../lab/topology/world.ts";
import { until } from "../../../lab/wait.ts";
import { Hop, type Path } from "./hop.ts";
import { type Line, Lines, PREFIX, type Topic } from "./lines.ts";

setDefaultTimeout(180_000);
guardProcesses();

const WAIT_MILLIS = 30_000;
const RANDOM_LINES = 1_000;
/** The third message to a subject takes the fast path. */
const COPIES = 3;

const PATHS: readonly Path[] = [
  { from: "gateway", to: "hub", allow: ["public.>"] },
  { from: "gateway", to: "hub" },
  { from: "route", to: "spoke" },
  ...(["client", "leaf"] as const).flatMap((from) =>
    (["hub", "gateway", "route"] as const).map((to) => ({ from, to })),
  ),
];

/** How a nats-server reads depends on its own kind of connection alone. Version 2.15 checks each sender. */
const ONE_PER_RECEIVER = PATHS.filter(({ from }) => from === "leaf" || from === "route");

for (const kind of ["2.15", "2.10"] as const) {
  describeIfInstalled(`${describeKind(kind)} reads what Isthmus has read`, [kind], () => {
    const world = useWorld("each");
    for (const path of kind === "2.15" ? PATHS : ONE_PER_RECEIVER) {
      const title = `from a ${path.from}${path.allow ? " with an allow list" : ""} to a ${path.to}`;
      // How Isthmus reads verbs and sizes depends on the sender alone.
      const hasFraming = kind === "2.15" && path === PATHS.find(({ from }) => from === path.from);
      test(title, () => compare(world, kind, path, hasFraming));
    }
  });
}

async function compare(world: World, kind: Kind, path: Path, hasFraming: boolean): Promise<void> {
  using hop = new Hop(world, path);
  const { nats, atIsthmus, atNats, links } = await hop.start(kind);
  const lines = new Lines(path.from);
  /** Whether the connection works. All that it has carried before has then arrived. */
  const arrives = (what: Topic): Promise<boolean> => {
    const { text, expected } = lines.marker(what);
    const isThere = (): boolean => {
      send(links[what], [text]);
      return links[what].closed || [atNats, atIsthmus].every(({ seen }) => seen.has(expected!));
    };
    return happens(isThere).then((hasArrived) => hasArrived && !links[what].closed);
  };
  expect([await arrives("message"), await arrives("interest")]).toEqual([true, true]);
  const [usual, logOfNats] = [atNats.seen, nats.logFromNow()];
  const all = [...lines.inNames(), ...lines.random(new SeededRandom(TEST_SEED), RANDOM_LINES)];
  if (hasFraming) all.push(...lines.inFraming());

  for (const [what, ofTopic] of Map.groupBy(all, topicOf)) {
    const framed = ofTopic.filter(({ isFramed }) => isFramed);
    const texts = framed.map(({ text }) => text.repeat(what === "message" ? COPIES : 1));
    send(links[what], texts);
    await hop.sendEachAlone(ofTopic.flatMap(({ isFramed, text }) => (isFramed ? [] : text)));
    const isWorking = await arrives(what);
    const read = atNats.seen.difference(usual);
    expect({
      misread: some([...read.difference(atIsthmus.seen)].filter((text) => !isRouting(text, all))),
      forbidden: some([...read].filter((text) => path.allow !== undefined && !ALLOWED.test(text))),
      missing: some(new Set(framed.flatMap(({ expected }) => expected ?? [])).difference(atNats.seen)),
      errorsOfNats: some(logOfNats().match(/\[ERR\].*|.*closed.*/g) ?? []),
      isWorking,
    }).toEqual({ misread: [], forbidden: [], missing: [], errorsOfNats: [], isWorking: true });
  }

  const removals = all.flatMap(({ isFramed, removal }) => (isFramed ? removal : []));
  send(links.interest, removals);
  const left = () => [...atNats.interest.difference(usual)].filter((text) => !text.includes("marker"));
  await happens(() => left().length === 0);
  expect(some(left())).toEqual([]);
}

/** What Isthmus shows to neither observer: a response that follows its routing prefix, also one that the
 *  receiver shows under the subject behind its acknowledgement, and the interest in a reply that has lost
 *  that prefix. */
function isRouting(seen: string, lines: readonly Line[]): boolean {
  const isReply = seen.endsWith(" ") && lines.some(({ text }) => text.includes(PREFIX + seen.slice(0, -1)));
  const [subject, reply] = seen.split(" ");
  const isStored = lines.some(({ isRouted, text }) => isRouted && text.includes(`${reply}@${subject}`));
  return seen.startsWith(PREFIX) || isReply || isStored;
}

function topicOf({ removal }: Line): Topic {
  return removal === "" ? "message" : "interest";
}

function happens(condition: () => boolean): Promise<boolean> {
  return until("it happens", condition, WAIT_MILLIS).catch(() => false);
}

/** A listed subject or a tagged inbox; then no reply, such a reply, or the name of a queue group. */
const ALLOWED = /^(public|_INBOX\._)[^ ]* ($|[^ ]*$|(public[^ ]*|_INBOX\._[^ ]*)? )/;

function send(link: RawLink, texts: readonly string[]): void {
  link.send(Buffer.from(texts.join(""), "latin1"));
}

/** Enough for the report of a failure. */
function some(texts: Iterable<string>): string[] {
  return [...texts].slice(0, 10).map((text) => JSON.stringify(text));
}
