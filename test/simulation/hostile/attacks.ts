// The attacks that every hostile role can make. None of them is written for a known bug.

import type { Draw } from "../../lab/draw.ts";
import { ACCOUNTS, CLOSED_ACCOUNT, OPEN_ACCOUNT, SYSTEM_ACCOUNT, TENANT_ACCOUNT } from "./accounts.ts";
import type { HostileDeployment } from "./deployment.ts";
import { Extremes, SHORT_BYTES } from "./extremes.ts";
import { Headers } from "./headers.ts";
import { type HostileLink, type HostilePeer, type Login, type Purpose, show } from "./hostile-peer.ts";
import { Lines, type Template } from "./lines.ts";
import { scopedUser } from "./operator.ts";
import { RESPONSES, Requests } from "./requests.ts";
import { isSidecar } from "./settings.ts";
import { Subjects, WILDCARDS } from "./subjects.ts";
import { STEP_BYTES } from "./trial.ts";

const OTHER_ACCOUNTS = [
  CLOSED_ACCOUNT,
  CLOSED_ACCOUNT,
  OPEN_ACCOUNT,
  TENANT_ACCOUNT,
  "$SYS",
  "$G",
  "one",
  "NONE",
];
/** Servers that read headers differently disagree about the trace destination behind these lines. */
const HEADER_STARTS = ["", "", "a: b\n", "x\r\n", "a: b\r\n", ":\r\n", " ", "Nats-Trace-Only: true\r\n"];
const GARBAGE = [
  ...["", "PING", "PONG", "+OK", "-ERR 'Stale Connection'", "INFO {", "INFO []", "CONNECT {}", "\0\xff"],
  ...[
    "RS+",
    "RS+ ONE a b",
    "RS+ ONE a..b",
    "RMSG ONE",
    "RMSG ONE public.news -1",
    "HMSG ONE public.news 9 2",
  ],
  ...["SUB > 1", "LS+ >", "PUB secret.news 0\r\n", "LMSG secret.news 0\r\n", "rmsg\tONE\tsecret.news\t0\r\n"],
  ...["RS+ ONE >", "A+ TWO", "RMSG TWO secret.news 0\r\n"],
];
/** The most lines of a flood, unless they are as cheap as a PING. It is above the limits of 65,536
 *  entries. */
const COSTLY_LINES_MAX = 70_000;
/** A small flood has few lines, so that a seed has time for many. */
const BYTES_PER_LINE = 256;
/** A slow flood outlasts a server's timers, such as the one that notices a congested link. */
const PIECE_COUNT = 64;
const PIECE_MILLIS = 40;
/** Beyond this number of connections, the peer closes one for each login. */
const LINKS_MAX = 12;
/** Time for a new JWT to reach the servers. */
const JWT_MILLIS = 50;

export class Attack<Hostile extends HostilePeer = HostilePeer> {
  protected readonly subjects: Subjects;
  protected readonly extremes: Extremes;
  protected readonly lines: Lines;
  readonly #headers: Headers;
  readonly #requests: Requests;

  /** `bytes` is about the most that a flood may send. */
  constructor(
    protected readonly world: HostileDeployment,
    protected readonly hostile: Hostile,
    protected readonly draw: Draw,
    private readonly bytes: number,
  ) {
    this.subjects = new Subjects(world, hostile, draw);
    const lengthMax = draw.chance(bytes > STEP_BYTES ? 85 : 40) ? SHORT_BYTES : hostile.dialect.lineBytes + 1;
    this.extremes = new Extremes(draw, lengthMax);
    this.#headers = new Headers(this.extremes, this.subjects, (account) => world.wireName(account));
    this.lines = new Lines(world, hostile, this.subjects, this.extremes, this.#headers);
    this.#requests = new Requests(world, hostile, this.subjects, this.extremes, this.#headers);
  }

  interest(): void {
    const { draw } = this;
    const subject = draw.chance(50) ? draw.of(WILDCARDS) : this.subjects.any();
    const account = this.world.wireName(this.account());
    const fields = {
      account,
      subject,
      queue: draw.chance(25) ? "workers" : "",
      number: 2 + draw.below(1_000),
    };
    // An invalid subject would close the connection.
    if (!/\.\.|\.$|>\./.test(subject)) this.send("interest", this.hostile.dialect.subscribe(fields));
  }

  message(): void {
    this.#publish(this.subjects.any(), this.draw.chance(25) ? this.subjects.any() : "");
  }

  reply(): void {
    this.#publish(this.subjects.allowed(), this.subjects.any());
  }

  ack(): void {
    const { draw, subjects } = this;
    const tokens = draw.of(["s.c.1.1.1.1.1", "s.c.1.1.1.1.1", "d.h.s.c.1.1.1.1.1.r", "s@public.c.1.1.1.1.1"]);
    const behind = draw.of(["", "", "public.a@"]) + subjects.any();
    const subject = draw.chance(25) ? subjects.seen() : subjects.allowed();
    this.#publish(subject, `${subjects.prefixes()}$JS.ACK.${tokens}@${behind}`);
  }

  trace(): void {
    const { draw, subjects } = this;
    const value = (): string =>
      draw.of(["public.trace", "public.trace", subjects.any(), subjects.any(), "trace disabled", "\v", ""]);
    const fields = draw.some(3, () => `${draw.of(HEADER_STARTS)}Nats-Trace-Dest: ${value()}\r\n`).join("");
    const subject = draw.chance(25) ? subjects.seen() : subjects.prefixes() + subjects.allowed();
    this.#publish(subject, "", `NATS/1.0${draw.chance(12) ? " 100" : ""}\r\n${fields}\r\n`);
  }

  header(): void {
    const { draw, subjects } = this;
    const subject = draw.chance(75) ? subjects.allowed() : subjects.any();
    this.#publish(
      subject,
      draw.chance(75) ? RESPONSES : draw.of(["", subjects.any()]),
      this.#headers.block(),
    );
  }

  /** Sends a request of the system account, and listens for the responses. */
  request(): void {
    const { world, hostile } = this;
    const account = world.wireName(world.checker.grant.isTrusted ? SYSTEM_ACCOUNT : hostile.account);
    const interest = { account, subject: RESPONSES, queue: "", number: 1_002 };
    const subscription = hostile.role === "region" ? "" : hostile.dialect.subscribe(interest);
    this.send(
      "messages",
      subscription +
        this.#repeated(
          this.#template(() => this.#requests.any()),
          0,
          1,
        ),
    );
  }

  /** Has a new account JWT signed, and then logs in to use its subjects, with and without its signing key. */
  jwt(): void {
    const { draw, world, extremes } = this;
    world.tenantJwt.update(draw, this.bytes);
    const login = (): void => {
      const account = draw.chance(80) ? TENANT_ACCOUNT : draw.of(ACCOUNTS);
      const tags = extremes.many((i) => `a:${i}`, 4 * SHORT_BYTES);
      const scoped = { jwt: scopedUser(account, extremes.text(SHORT_BYTES), tags) };
      this.#login({ ...(draw.chance(33) && { fields: scoped }), behind: this.#useOfJwt() });
    };
    for (let i = draw.below(3); i >= 0; i--) world.clock.after(JWT_MILLIS, login);
  }

  extreme(): void {
    for (const template of this.draw.some(4, () => this.#template()))
      this.send(template.purpose, this.#repeated(template, 0, 1));
  }

  /** Repeats a line, at once or over some time. The peer may stop reading first, so that the answers pile
   *  up. */
  flood(): void {
    const { draw, hostile } = this;
    const template = this.#template();
    const link = this.link(template.purpose);
    if (link === undefined) return this.login();
    const count = this.#count(template);
    const isLarge = this.bytes > STEP_BYTES;
    const pieceCount = isLarge && draw.chance(template.purpose === "any" ? 75 : 25) ? PIECE_COUNT : 1;
    if (isLarge && draw.chance(template.purpose === "any" ? 75 : 20)) this.#stopReading(link);
    const second = count > 1 && template.line(1) !== template.line(0) ? `, ${show(template.line(1))}, …` : "";
    hostile.note(link, `${count} lines in ${pieceCount} writes: ${show(template.line(0))}${second}`);
    for (let i = 0; i < pieceCount; i++) {
      const [from, to] = [i, i + 1].map((piece) => Math.floor((piece * count) / pieceCount));
      const send = (): void => link.peer.send(this.#repeated(template, from!, to!));
      this.world.clock.after(i * PIECE_MILLIS, () => link.peer.isOpen && send());
    }
  }

  /** Logs in with extreme fields, or with input behind the handshake. */
  login(): void {
    const { draw } = this;
    const part = (): string => {
      const template = draw.chance(15) ? this.lines.foreign() : this.#template();
      return this.#repeated(template, 0, this.#count(template));
    };
    this.#login({
      ...(draw.chance(50) && { fields: this.lines.fields() }),
      ...(draw.chance(75) && { behind: draw.some(3, part).join("") }),
    });
  }

  /** Sends frames of the layer below the protocol. */
  frames(): void {
    const link = this.draw.of(this.hostile.links().filter(({ peer }) => peer.codec !== null));
    if (link === undefined) return this.extreme();
    const frame = Buffer.from(link.peer.codec!.extremeFrame(this.extremes));
    const count = this.draw.chance(75) ? 1 : this.extremes.length(Math.ceil(this.bytes / frame.length));
    this.hostile.note(link, `${count} times the frame ${show(frame.toString("latin1"))}`);
    link.peer.write(Buffer.alloc(count * frame.length, frame));
  }

  garbage(): void {
    this.send("any", `${this.draw.of(GARBAGE)}\r\n`);
  }

  /** Ends a connection, often in the middle of a line. */
  outage(): void {
    const { draw, hostile } = this;
    const { purpose, line } = this.#template();
    const link = this.link(purpose);
    if (link === undefined) return;
    const text = line(0);
    if (draw.chance(66)) hostile.attack(link, text.slice(0, draw.below(text.length + 1)));
    const how = draw.of(["terminate", "terminate", "end", "shutdown"] as const);
    hostile.note(link, `calls ${how}() on its socket`);
    this.world.clock.after(draw.of([0, 1, 20]), () => link.peer.end[how]());
  }

  deafness(): void {
    const link = this.link("any");
    if (link === undefined) return;
    this.#stopReading(link);
    if (this.draw.chance(75)) this.world.clock.after(this.draw.below(1_000), () => link.peer.end.resume());
  }

  protected account(): string {
    const isOther = this.hostile.role === "region" && this.draw.chance(12);
    return isOther ? this.draw.of(OTHER_ACCOUNTS) : this.hostile.account;
  }

  /** A line that only this role, or only the system account, understands. */
  protected special(): Template {
    return this.#requests.any();
  }

  protected link(purpose: Purpose): HostileLink | undefined {
    return this.draw.of(this.hostile.links(purpose));
  }

  /** Without a connection, the peer logs in again. */
  protected send(purpose: Purpose, text: string): void {
    const link = this.link(purpose);
    if (link !== undefined) this.hostile.attack(link, text);
    else if (this.hostile.role !== "region") this.hostile.login(this.draw, { behind: text });
  }

  #login(login: Login): void {
    const links = this.hostile.links();
    if (links.length >= LINKS_MAX) this.draw.of(links).peer.end.terminate();
    this.world.logins.push(login);
    this.hostile.login(this.draw, login);
  }

  /** Subscribes to everything, and sends a request to each subject of the tenant's latest JWT. */
  #useOfJwt(): string {
    const { draw, world, hostile } = this;
    const request = (pattern: string): string => {
      const word = draw.of(["news", "east", "CONNZ", world.wireName(draw.of(ACCOUNTS))]);
      const fields = { account: hostile.account, subject: pattern.replace(/[*>]/g, word), reply: RESPONSES };
      if (draw.chance(50)) return hostile.message({ ...fields, owed: [] });
      return hostile.dialect.message({ ...fields, queues: "", header: "", body: '{"auth":true}' });
    };
    const requests = world.tenantJwt.subjects.filter(({ length }) => length < SHORT_BYTES).map(request);
    return (
      hostile.dialect.subscribe({ account: "", subject: ">", queue: "", number: 1_003 }) + requests.join("")
    );
  }

  #stopReading(link: HostileLink): void {
    this.hostile.note(link, "stops reading");
    link.peer.end.pause();
    if (this.hostile.role === "hub" && isSidecar(link.server)) this.world.hasDeafCluster = true;
  }

  /** The third message to a subject is the first that can take the fast path. */
  #publish(subject: string, reply: string, header = ""): void {
    const { hostile, draw } = this;
    const sent = { account: this.account(), subject, reply, owed: [] };
    const queues = draw.chance(25) ? "" : "workers";
    const before = Array.from({ length: draw.chance(25) ? 3 : 0 }, () =>
      hostile.message({ ...sent, reply: "" }, queues),
    );
    this.send("messages", before.join("") + hostile.message(sent, queues, header));
  }

  /** Unless the seed exceeds the limits, the line is short enough to be accepted. */
  #template(any = (): Template => this.#anyLine()): Template {
    for (;;) {
      const template = any();
      const fits = template.line(COSTLY_LINES_MAX).indexOf("\r\n") <= this.hostile.dialect.lineBytes;
      if (fits || this.world.layout.exceedsLimits) return template;
    }
  }

  #anyLine(): Template {
    const isSpecial = this.draw.chance(this.world.checker.grant.isTrusted ? 40 : 5);
    return isSpecial ? this.special() : this.lines.any(this.bytes > STEP_BYTES);
  }

  #count({ line }: Template): number {
    const { length } = line(0);
    if (this.bytes <= STEP_BYTES)
      return this.extremes.length(Math.ceil(this.bytes / Math.max(length, BYTES_PER_LINE)));
    const most = Math.min(
      Math.ceil(this.bytes / length),
      length > "PING\r\n".length ? COSTLY_LINES_MAX : Number.POSITIVE_INFINITY,
    );
    return this.draw.chance(80) ? most : this.extremes.length(most);
  }

  /** Returns the lines with the indexes [from, to). */
  #repeated({ line, purpose }: Template, from: number, to: number): string {
    const first = line(from);
    const isSame = first === line(from + 1);
    this.world.lineCount += to - from;
    if (purpose === "interest")
      this.world.subscriptionBytes += (isSame ? 1 : to - from) * subscriptionBytesOf(first);
    return isSame
      ? first.repeat(to - from)
      : Array.from({ length: to - from }, (_, i) => line(from + i)).join("");
  }
}

/** An upper bound of the memory for the subscription in this line, which grows with its bytes and tokens. */
function subscriptionBytesOf(line: string): number {
  return 512 + 4 * line.length + 128 * line.split(".").length;
}
