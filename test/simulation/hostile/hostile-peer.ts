// What the hostile roles share: their connections, the subjects that they have read, and the record of what
// they send.

import { Draw } from "../../lab/draw.ts";
import type { Line } from "../frames.ts";
import type { End } from "../network.ts";
import type { ServerPlan } from "../server-plan.ts";
import { HOSTILE, type Sent } from "./checker.ts";
import { ResumableCodec } from "./codecs.ts";
import type { HostileDeployment } from "./deployment.ts";
import type { Dialect } from "./dialects.ts";
import { Peer } from "./peer.ts";
import type { Role } from "./trial.ts";

/** A gateway sends messages and interest on different connections. */
export type Purpose = "messages" | "interest" | "any";

export const RESUMABLE = { isthmus_link: 1 } as const;
export const S2 = { compression: "s2_fast" } as const;
/** A flood can bring millions of lines back, and reading them would take most of the search's time. */
const READ_LINES_MAX = 20_000;
const SEEN_BYTES_MAX = 256;
const SHOWN_BYTES = 120;

/** A connection, the honest server at its other end, and the name that the hostile peer uses on it. */
export interface HostileLink {
  readonly peer: Peer;
  readonly server: ServerPlan;
  readonly name: string;
  readonly purpose: Purpose;
  /** The subjects for which the server has sent interest. */
  readonly interest: Set<string>;
}

/** How a login differs from a correct one. */
export interface Login {
  /** They are added to the handshake's CONNECT or INFO. */
  readonly fields?: object;
  /** It is sent in the same write as the handshake. */
  behind?: string | undefined;
}

export abstract class HostilePeer {
  abstract readonly role: Role;
  abstract readonly dialect: Dialect;
  /** The account that it may use. */
  abstract readonly account: string;
  /** The fields of its CONNECT and INFO. */
  abstract readonly identity: object;
  /** The subjects and replies that it has read. */
  readonly seen: string[] = [];
  protected readonly draw: Draw;
  #links: HostileLink[] = [];

  constructor(protected readonly world: HostileDeployment) {
    this.draw = new Draw(world.random.uint32());
  }

  abstract start(): void;

  /** Opens one more connection, or makes the server open one. */
  abstract login(draw: Draw, login: Login): void;

  /** The open connections whose handshake it has sent. */
  links(purpose: Purpose = "any"): HostileLink[] {
    this.#links = this.#links.filter(({ peer }) => peer.isOpen);
    return this.#links.filter(
      (link) => purpose === "any" || link.purpose === "any" || link.purpose === purpose,
    );
  }

  /** Returns the line of a message, which the checker knows from now on. */
  message(sent: Omit<Sent, "from">, queues = "", header = ""): string {
    const body = this.world.checker.sent({ ...sent, from: HOSTILE });
    return this.dialect.message({
      ...sent,
      account: this.world.wireName(sent.account),
      queues,
      header,
      body,
    });
  }

  /** Sends the text, and records it for the replay. */
  attack(link: HostileLink, text: string): void {
    this.note(link, show(text));
    link.peer.send(text);
  }

  note({ server, name, peer }: HostileLink, what: string): void {
    const layer = peer.codec === null ? "" : ` over ${peer.codec.name}`;
    this.world.trace.add(`attack ${server.host} as ${this.role} ${name}${layer}: ${what}`);
  }

  /** Calls `greeted` with each INFO or CONNECT of the server, until it returns that it has sent the whole
   *  handshake. */
  protected open(
    end: End,
    place: Omit<HostileLink, "peer" | "interest">,
    greeted: (link: HostileLink, verb: string, fields: Record<string, unknown>) => boolean,
    gone?: () => void,
  ): HostileLink {
    let isGreeted = false;
    const onLine = (line: Line): void => {
      this.read(link, line);
      if (isGreeted || (line.verb !== "INFO" && line.verb !== "CONNECT")) return;
      isGreeted = greeted(link, line.verb, JSON.parse(line.rest));
      if (isGreeted) this.#links.push(link);
    };
    const link = {
      ...place,
      peer: new Peer(this.world.clock, end, onLine, gone),
      interest: new Set<string>(),
    };
    link.peer.linesLeft = READ_LINES_MAX;
    return link;
  }

  protected abstract read(link: HostileLink, line: Line): void;

  protected see(...subjects: string[]): void {
    this.seen.push(...subjects.filter((text) => text !== "" && text.length <= SEEN_BYTES_MAX));
    if (this.seen.length > 64) this.seen.splice(0, 32);
  }

  protected beginResumable({ peer }: HostileLink): void {
    const id =
      peer.end.side === "dialer"
        ? this.draw
            .below(2 ** 32)
            .toString(16)
            .padStart(32, "0")
        : null;
    peer.codec = new ResumableCodec(peer, id, this.draw.chance(66));
  }

  /** Sends the rest of a login. */
  protected finish(link: HostileLink, login: Login): void {
    const { fields, behind } = login;
    // The link keeps its login, and a flood in it would count towards the servers' heap.
    login.behind = undefined;
    if (fields !== undefined) this.note(link, `logs in with ${show(JSON.stringify(fields))}`);
    if (behind === undefined) return;
    this.note(link, `behind its handshake ${show(behind)}`);
    link.peer.send(behind);
  }
}

/** Quotes a text, and leaves out the middle of a long one. */
export function show(text: string): string {
  const quoted = (part: string): string =>
    JSON.stringify(part).replace(/[\x7f-\xff]/g, (char) => `\\x${char.charCodeAt(0).toString(16)}`);
  if (text.length <= 2 * SHOWN_BYTES) return quoted(text);
  return `${quoted(text.slice(0, SHOWN_BYTES))} … ${quoted(text.slice(-SHOWN_BYTES / 2))} (${text.length} bytes)`;
}
