// Accounts that import from each other in two regions, and what arrives with gateways and with sidecars.
// Each shape has accounts A, B and C of its own.

import type { JsonObject } from "../../../lab/member.ts";

/** Messages of each sender. */
export const COUNT = 20;

export interface ShapeImport {
  readonly type: "stream" | "service";
  readonly from: string;
  readonly by: string;
  readonly subject: string;
  readonly to?: string;
  readonly prefix?: string;
  readonly isStreamed?: boolean;
  /** Only this region has the import. */
  readonly in?: string;
}

export interface Shape {
  readonly name: string;
  readonly imports: readonly ShapeImport[];
  /** "region account subject [queue]". Each responds to requests. */
  readonly subscribers: readonly string[];
  /** "pub|req region account subject". */
  readonly senders: readonly string[];
  /** With gateways: the messages of a mirror, of each subscriber, and the responses to each "req". */
  readonly gateways: readonly number[];
  /** The same with sidecars, if it differs. A pair is a range. */
  readonly sidecars?: readonly (number | readonly [number, number])[];
  /** The account that has no sidecar connection. */
  readonly stays?: string;
  readonly responses?: number;
  readonly mappings?: (region: string) => JsonObject;
  /** With an operator: further limits of the accounts in a region. */
  readonly limits?: (region: string) => JsonObject;
  /** B in east mirrors a stream in this region: one of A, or with `isOwn` one of B. */
  readonly mirror?: { readonly origin: string; readonly isOwn?: boolean };
}

function stream(from: string, by: string, subject: string, more: Partial<ShapeImport> = {}): ShapeImport {
  return { type: "stream", from, by, subject, ...more };
}

function service(from: string, by: string, subject: string, more: Partial<ShapeImport> = {}): ShapeImport {
  return { type: "service", from, by, subject, ...more };
}

function shape(
  name: string,
  imports: readonly ShapeImport[],
  subscribers: readonly string[],
  senders: string | readonly string[],
  gateways: readonly number[],
  more: Partial<Shape> = {},
): Shape {
  return { name, imports, subscribers, senders: [senders].flat(), gateways, ...more };
}

const both = (rest: string): string[] => [`east ${rest}`, `west ${rest}`];
const EV = stream("A", "B", "ev.>");
const SVC = service("A", "B", "svc.>");
const EVENT = "pub east A ev.x";
const REQUEST = "req east B svc.x";

function mirrorOfA(name: string, origin: string, api: string): Shape {
  const imports = [
    service("A", "B", `${api}.>`, { to: "JS.a.>", isStreamed: true }),
    service("A", "B", "$JS.FC.>"),
    stream("A", "B", "copy.>"),
  ];
  return shape(name, imports, [], "req east B JS.a.STREAM.INFO.EV", [20, 20], { mirror: { origin } });
}

const STREAMS = [
  shape("stream", [EV], [...both("B ev.x"), "west A ev.x"], EVENT, [20, 20, 20]),
  shape("stream, prefix", [{ ...EV, prefix: "a" }], both("B a.ev.x"), EVENT, [20, 20]),
  shape(
    "stream, to",
    [stream("A", "B", "ev.*.*", { to: "in.$2.$1" })],
    both("B in.y.x"),
    "pub east A ev.x.y",
    [20, 20],
  ),
  shape("stream, subscribers on >", [EV], both("B >"), EVENT, [20, 20]),
  shape("stream, group there", [EV], ["west B ev.x q"], EVENT, [20]),
  shape("stream, group in both", [EV], both("B ev.x q"), EVENT, [20, 0]),
  shape("stream, group wider than the import", [stream("A", "B", "ev.x")], ["west B ev.* q"], EVENT, [20]),
  shape(
    "stream, wider group and subscriber",
    [stream("A", "B", "ev.x")],
    ["west B ev.* q", "west B ev.x"],
    EVENT,
    [20, 20],
    { sidecars: [20, [20, 40]] },
  ),
  shape("stream, import here only", [{ ...EV, in: "east" }], both("B ev.x"), EVENT, [20, 0]),
  shape("stream, import there only", [{ ...EV, in: "west" }], both("B ev.x"), EVENT, [0, 20]),
  shape("stream, exporter stays", [EV], both("B ev.x"), EVENT, [20, 20], { stays: "A" }),
  shape("stream, importer stays", [EV], both("B ev.x"), EVENT, [20, 20], { stays: "B" }),
  shape("stream, importer publishes", [EV], both("B ev.x"), "pub east B ev.x", [20, 20], {
    sidecars: [20, 0],
  }),
  shape(
    "stream, importer publishes, import there only",
    [{ ...EV, in: "west" }],
    both("B ev.x"),
    "pub east B ev.x",
    [20, 20],
  ),
  shape(
    "stream of >, request inside the importer",
    [stream("A", "B", ">")],
    ["west B own"],
    "req east B own",
    [20, 20],
    { sidecars: [0, 0] },
  ),
  shape(
    "stream, chain",
    [EV, stream("B", "C", "ev.>")],
    [...both("B ev.x"), ...both("C ev.x")],
    EVENT,
    [20, 20, 0, 0],
  ),
  shape(
    "stream, mutual",
    [EV, stream("B", "A", "b.>")],
    [...both("B ev.x"), ...both("A b.x")],
    [EVENT, "pub west B b.x"],
    [20, 20, 20, 20],
  ),
];

const SERVICES = [
  shape("service here", [SVC], ["east A svc.x"], REQUEST, [20, 20]),
  shape("service there", [SVC], ["west A svc.x"], REQUEST, [20, 20]),
  shape(
    "service, to",
    [service("A", "B", "svc.*", { to: "ask.*" })],
    ["west A svc.x"],
    "req east B ask.x",
    [20, 20],
  ),
  shape("service, group here", [SVC], ["east A svc.x q"], REQUEST, [20, 20]),
  shape("service, group there", [SVC], ["west A svc.x q"], REQUEST, [20, 20]),
  shape("service, group in both", [SVC], both("A svc.x q"), REQUEST, [20, 0, 20]),
  shape("service, three responses", [{ ...SVC, isStreamed: true }], ["west A svc.x"], REQUEST, [20, 60], {
    responses: 3,
  }),
  shape("service, chain", [SVC, service("B", "C", "svc.>")], ["west A svc.x"], "req east C svc.x", [20, 20]),
  shape(
    "service, mutual",
    [SVC, service("B", "A", "b.>")],
    ["west A svc.x", "east B b.x"],
    [REQUEST, "req west A b.x"],
    [20, 20, 20, 20],
  ),
  shape("service, import here only", [{ ...SVC, in: "east" }], ["west A svc.x"], REQUEST, [20, 20]),
  shape("service, import there only", [{ ...SVC, in: "west" }], ["west A svc.x"], REQUEST, [0, 0]),
  shape("service there, exporter stays", [SVC], ["west A svc.x q"], REQUEST, [20, 20], {
    stays: "A",
    sidecars: [0, 0],
  }),
  shape("service in both, exporter stays", [SVC], both("A svc.x q"), REQUEST, [20, 0, 20], { stays: "A" }),
  shape("service there, importer stays", [SVC], ["west A svc.x q"], REQUEST, [20, 20], { stays: "B" }),
  shape(
    "service, listener in the importer",
    [SVC],
    ["east A svc.x", "west B svc.x"],
    "pub east B svc.x",
    [20, 20],
    { sidecars: [20, 0] },
  ),
];

const MAPPINGS = [
  shape("mapping to another subject", [], both("A new.x"), "pub east A old.x", [20, 20], {
    mappings: () => ({ "old.*": "new.$1" }),
  }),
  shape(
    "mapping into its own source",
    [],
    ["west A log.east.x", "west A log.west.east.x"],
    "pub east A log.x",
    [20, 0],
    {
      mappings: (region) => ({ "log.>": `log.${region}.>` }),
      sidecars: [0, 20],
    },
  ),
  shape("mapping there only", [], ["west A old.x", "west A new.x"], "pub east A old.x", [20, 0], {
    mappings: (region) => (region === "west" ? { "old.*": "new.$1" } : {}),
    sidecars: [0, 20],
  }),
];

const MIRRORS = [
  mirrorOfA("mirror of a stream here", "east", "$JS.API"),
  mirrorOfA("mirror of a stream there", "west", "$JS.west.API"),
  shape("mirror inside an importer of $JS.FC.>", [service("A", "B", "$JS.FC.>")], [], [], [20], {
    mirror: { origin: "west", isOwn: true },
  }),
];

export const SHAPES: readonly Shape[] = [...STREAMS, ...SERVICES, ...MAPPINGS, ...MIRRORS];
