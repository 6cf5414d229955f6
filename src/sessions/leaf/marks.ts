// Decides which of several servers beside one cluster is active, and which are its standbys.
//
// Together they would carry every message twice, or in a circle. So each active one marks in the cluster
// which regions it reaches, and another one that finds the marks becomes a standby.
//
// A mark is interest in a subject below `$LDS.`: servers pass it on to all leaf nodes of an account, whatever
// the permissions, and remove it when the server disconnects. Clients of the cluster can subscribe there
// too, so a mark contains a proof that its author knows the login of the leaf node. They can also repeat
// marks that they have seen. So a mark that makes another server do something answers that one: it
// contains the random text that the other one has sent.

import { bytesOf, textOf } from "../../lib/bytes.ts";
import type { Millis } from "../../lib/clock.ts";
import { digest } from "../../lib/digest.ts";
import { MARKS_MAX, SURVEY_BYTES_MAX } from "../../lib/limits.ts";
import { base62, type Random } from "../../lib/random.ts";
import { gatewayOf } from "./options.ts";

const PREFIX = "$LDS.ISTHMUS.";
const MARK_LINE = /^LS([+-]) \$LDS\.ISTHMUS\.(\S+)\r$/gm;
/** Tokens of a mark after the prefix. */
const MARK_TOKENS = 8;
/** An empty text in a mark. It decodes to one. */
const EMPTY = "-";
const NONCE_CHARACTERS = 8;
const REGIONS_CHARACTERS = 8;

/** Cluster names by server id. */
export type RegionServers = ReadonlyMap<string, string>;

/** Where a server is connected to the cluster. */
export interface HubLogin {
  /** Server id of its hub. */
  readonly hub: string;
  /** The cluster name with which it logged in there. */
  readonly cluster: string;
}

/** What a server says in a mark beside the claim. */
export interface Said {
  /** As a standby, how many of its regions it lacks; as the active one, its pulse, see pulse.ts; "" for
   *  nothing. */
  readonly signal: string;
  /** Random text that the others answer. */
  readonly nonce?: string;
  /** The last nonce that it has read of the server to which it speaks; "" for none. */
  readonly answers?: string;
}

/** A server's claim that it has a gateway connection to one server. */
export interface Mark extends HubLogin, Required<Said> {
  /** Digest of the server's id. */
  readonly server: string;
  /** Digest of that id and everything below, so that a client that reads a mark cannot make another one. */
  readonly proof: string;
  /** The server name of its author, which stays the same after a restart. */
  readonly appliance: string;
  /** The name of its gateway. */
  readonly gateway: string;
  /** Written empty. Version 0.3 may have a text here, which the proof includes. */
  readonly reserved: string;
}

/** Interest to add (true) or to remove (false) at the hub. */
export type MarkChange = readonly [subject: Uint8Array, isThere: boolean];

const STANDBY = "standby";

/** The signal of a server that waits, and is not connected to this many of its regions. `regions`: their
 *  digest. Marks with any other signal are from active ones. */
export const standbySignal = (missing: number, regions: string): string =>
  `${STANDBY}${missing === 0 ? "" : missing}${regions}`;

export const isStandbySignal = (signal: string): boolean => signal.startsWith(STANDBY);

/** The number in a signal of a standby. */
export const missingOf = (signal: string): number => Number.parseInt(signal.slice(STANDBY.length), 10) || 0;

/** Short digest of the names of regions, for signals; "" for none. */
export const digestOfRegions = (names: readonly string[]): string =>
  names.length === 0 ? "" : `R${digest(...names.toSorted()).slice(0, REGIONS_CHARACTERS)}`;

/** The digest in a signal of a standby. */
export const regionsIn = (signal: string): string => /R.*/.exec(signal)?.[0] ?? "";

/** The signal of an active server at this time. `heir`: the standby that shall take over, see
 *  hand-over.ts; "" for none. */
export const pulseSignal = (now: Millis, heir: string): string =>
  `${Math.floor(now)}${heir === "" ? "" : `L${digest(heir)}`}`;

/** The time in a pulse; NaN for other signals. */
export const pulseOf = (signal: string): number => Number.parseInt(signal, 10);

/** Whether the active server says that this one shall take over. */
export const isAwaited = (signal: string, appliance: string): boolean =>
  /^\d+L/.test(signal) && signal.endsWith(`L${digest(appliance)}`);

/** The signal of a standby that is connected like an active server and waits until that one leaves. */
export const JOINED = "joined";

/** Another server that connects the same cluster to one of our regions. */
export interface Rival {
  readonly mark: Mark;
  readonly region: string;
}

/** The subject with which the Isthmus server of this name marks that it reaches `serverId`. Clients of the
 *  cluster can learn server ids, but not the `secret` that servers with the same login have in common; ""
 *  if the hub needs no login. */
export function markOf(
  serverId: string,
  appliance: string,
  { hub, cluster }: HubLogin,
  { signal, nonce = "", answers = "" }: Said = { signal: "" },
  secret = "",
): string {
  const server = serverDigest(serverId, secret);
  const said = [appliance, hub, cluster, "", nonce, answers];
  const texts = said.map((text) => Buffer.from(text).toString("base64url") || EMPTY);
  const proof = digest(secret || serverId, server, ...said, signal);
  return [`${PREFIX}${server}`, proof, ...texts, ...(signal === "" ? [] : [signal])].join(".");
}

function serverDigest(serverId: string, secret: string): string {
  return secret === "" ? digest(serverId) : digest(secret, serverId);
}

/** null: the subject buf[from, to) is not a mark. */
export function readMark(buf: Uint8Array, from: number, to: number): Mark | null {
  const text = textOf(buf, from, to);
  return text.startsWith(PREFIX) ? markIn(text.slice(PREFIX.length)) : null;
}

function markIn(text: string): Mark | null {
  const tokens = text.split(".");
  const [server = "", proof = "", ...rest] = tokens;
  const [appliance = "", hub = "", cluster = "", reserved = "", nonce = "", answers = ""] = rest.map((each) =>
    Buffer.from(each, "base64url").toString(),
  );
  if (tokens.length < MARK_TOKENS || tokens.length > MARK_TOKENS + 1) return null;
  const signal = tokens[MARK_TOKENS] ?? "";
  const gateway = gatewayOf(cluster);
  return { server, proof, appliance, gateway, hub, cluster, reserved, nonce, answers, signal };
}

export interface KnownServer {
  readonly id: string;
  readonly region: string;
}

/** The marks at one hub in one account, ours and those of others, and the decision which Isthmus
 *  disconnects. */
export class RegionMarks {
  /** Known servers by the digest of their ids. */
  #servers = new Map<string, KnownServer>();
  /** Marks of other servers by subject, while the hub has them. */
  readonly #others = new Map<string, Mark>();
  /** Which marks are proved. It takes a digest to know. */
  readonly #proofs = new WeakMap<Mark, boolean>();
  /** Our own marks by subject, with the region of each. */
  #own = new Map<string, string>();

  /** Another server with our login has been active beside the cluster. */
  hasMet = false;
  /** What the others answer now. */
  nonce = "";
  /** Known after the handshake with the hub. */
  place: HubLogin = { hub: "", cluster: "" };

  constructor(
    readonly appliance: string,
    private readonly random: Random,
    private readonly secret = "",
    /** Active servers that stopped responding. Marks of theirs that are still there do not count until one
     *  answers. */
    readonly silent = new Set<string>(),
  ) {
    this.renewNonce();
  }

  renewNonce(): void {
    this.nonce = base62(this.random, NONCE_CHARACTERS);
  }

  /** `servers`: this server first, then those of the reached regions; empty if there are none. */
  learn(servers: RegionServers): void {
    this.#servers = new Map(
      [...servers].map(([id, region]) => [serverDigest(id, this.secret), { id, region }]),
    );
  }

  /** Our mark for one server of each region that says this. */
  signals(said: Said): Uint8Array[] {
    const regions = new Map([...this.#servers.values()].map(({ id, region }) => [region, id]));
    return [...regions.values()].map((id) => bytesOf(this.#markOf(id, said)));
  }

  #markOf(serverId: string, said?: Said): string {
    return markOf(serverId, this.appliance, this.place, said, this.secret);
  }

  /** Whether the author has read what we sent last, so that the mark is not an old one that a client
   *  repeats. */
  isAnswer({ answers }: Mark): boolean {
    return answers === this.nonce;
  }

  /** Updates our marks to the known servers. */
  update(): MarkChange[] {
    const before = this.#own;
    const reached = [...this.#servers.values()].slice(1);
    this.#own = new Map(reached.map(({ id, region }) => [this.#markOf(id), region]));
    const added = [...this.#own.keys()].filter((subject) => !before.has(subject));
    const removed = [...before.keys()].filter((subject) => !this.#own.has(subject));
    return [
      ...added.map((subject): MarkChange => [bytesOf(subject), true]),
      ...removed.map((subject): MarkChange => [bytesOf(subject), false]),
    ];
  }

  /** The region that we and the author of the mark both reach; null if the mark proves nothing or is our
   *  own. */
  regionOf(mark: Mark): string | null {
    return this.serverOf(mark)?.region ?? null;
  }

  /** The server with which the author of the mark proves itself; null like regionOf. */
  serverOf(mark: Mark): KnownServer | null {
    const known = this.#servers.get(mark.server);
    // Two servers may have the same server name by mistake, but not the same cluster name.
    const isOwn = mark.appliance === this.appliance && mark.cluster === this.place.cluster;
    if (known === undefined || isOwn) return null;
    return this.#isProved(mark, this.secret || known.id) ? known : null;
  }

  #isProved(mark: Mark, key: string): boolean {
    let isProved = this.#proofs.get(mark);
    if (isProved === undefined) {
      const { server, proof, appliance, hub, cluster, reserved, nonce, answers, signal } = mark;
      isProved = proof === digest(key, server, appliance, hub, cluster, reserved, nonce, answers, signal);
      this.#proofs.set(mark, isProved);
    }
    return isProved;
  }

  /** Whether the mark was not made with our login at the hub. */
  isForeign(mark: Mark): boolean {
    return this.secret !== "" && !this.#isProved(mark, this.secret);
  }

  /** Keeps a mark of another server. It may be for a server that is not known yet. Without a secret, any
   *  client can create such marks, so only some are kept. */
  add(subject: string, mark: Mark): void {
    const isFull = this.#others.size >= MARKS_MAX;
    const isProved = this.secret === "" ? this.regionOf(mark) !== null : this.#isProved(mark, this.secret);
    if (!isProved && (isFull || this.secret !== "")) return;
    // Clients can repeat thousands of old pulses.
    if (isFull) this.#others.delete(this.#others.keys().next().value!);
    this.#others.set(subject, mark);
    this.hasMet = true;
  }

  remove(subject: string): void {
    this.#others.delete(subject);
  }

  /** Whether this other server is connected to the cluster. */
  hears(appliance: string): boolean {
    return [...this.#others.values()].some((mark) => mark.appliance === appliance);
  }

  /** The server to which we must yield, if any. Before we mark anything, any other active one is; of two
   *  that marked it at the same time, the one that goes first. `partner`: a server that may be active at
   *  the same time. */
  rival(marks: Iterable<Mark> = this.#others.values(), partner = ""): Rival | null {
    const marked = new Set(this.#own.values());
    // A server that reaches a region also connects its own one.
    const own = this.#servers.values().next().value;
    if (marked.size > 0 && own !== undefined) marked.add(own.region);
    for (const mark of marks) {
      const region = this.regionOf(mark);
      if (region === null || mark.appliance === partner || this.#isSilent(mark)) continue;
      if (marked.has(region) && this.#goesBefore(mark)) continue;
      return { mark, region };
    }
    return null;
  }

  #goesBefore({ appliance, cluster }: Mark): boolean {
    if (appliance === this.appliance) return this.place.cluster < cluster;
    return this.appliance < appliance;
  }

  #isSilent(mark: Mark): boolean {
    if (this.isAnswer(mark)) this.silent.delete(mark.appliance);
    return this.silent.has(mark.appliance);
  }
}

/** Finds marks in the interest list that a hub sends, up to the PONG after it, and ignores everything
 *  else. */
export class MarkSurvey {
  readonly #found = new Map<string, Mark>();
  /** An incomplete line. */
  #rest = "";
  #bytes = 0;

  constructor(
    private readonly lineMax: number,
    private readonly known: RegionMarks,
  ) {}

  /** Marks of active servers that prove a gateway connection, by subject. */
  get marks(): ReadonlyMap<string, Mark> {
    return this.#found;
  }

  /** Returns true at the end of the list. Also returns true for a line that is too long, which the protocol
   *  parser will refuse, and for a list that exceeds the limit of held bytes. */
  read(chunk: Uint8Array): boolean {
    this.#bytes += chunk.length;
    const text = this.#rest + Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length).toString("latin1");
    const end = text.lastIndexOf("\n") + 1;
    const lines = text.slice(0, end);
    this.#rest = text.slice(end);
    for (const [, sign, name] of lines.matchAll(MARK_LINE)) {
      const mark = sign === "+" ? markIn(name!) : null;
      const subject = PREFIX + name!;
      if (mark === null || isStandbySignal(mark.signal)) this.#found.delete(subject);
      else if (this.known.regionOf(mark) !== null) this.#found.set(subject, mark);
    }
    const isOver = this.#rest.length > this.lineMax || this.#bytes > SURVEY_BYTES_MAX;
    return isOver || /^PONG\r$/m.test(lines);
  }
}
