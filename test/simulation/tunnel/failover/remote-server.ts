// A remote region, reduced to its interest, and to nats-servers that accept gateway connections, stop and
// freeze. Source: server/gateway.go of nats-server.

import type { Millis } from "../../../../src/lib/clock.ts";
import { below, type Random } from "../../../../src/lib/random.ts";
import { connectLine, infoLine, type RawIdentity } from "../../../lab/raw/raw-gateway.ts";
import { message, Peer } from "../../../tunnel/tunneled.ts";
import type { Line } from "../../frames.ts";
import type { End } from "../../network.ts";
import type { World } from "../../world.ts";
import type { PlayedGateway } from "../played-gateway.ts";

/** What a socket holds on its way, and again in the receiver's system. */
export const WINDOW_BYTES = 32_768;
const PING_MILLIS: Millis = 5_000;
const STATSZ_MILLIS: Millis = 10_000;
const SNAPSHOT_MILLIS_MAX: Millis = 300;

export class RemoteRegion {
  /** Each as `account subject`, or `account subject group`. */
  readonly interest = new Set(["SYS >"]);
  readonly servers: RemoteServer[] = [];
  /** `isLate`: the server had been given the message before it thawed. */
  onMessage: (line: Line, isLate: boolean) => void = () => {};

  constructor(readonly name: string) {}

  /** Adds each interest, or removes it if the region has it. */
  toggle(...all: string[]): void {
    for (const words of all) {
      if (!this.interest.delete(words)) this.interest.add(words);
      for (const server of this.servers) server.changed(words, this.interest.has(words));
    }
  }
}

interface Inbound {
  readonly peer: Peer;
  /** By account; null until the dialer's INFO. */
  modes: Map<string, "absent" | "snapshot" | "interest-only"> | null;
  readBytes: number;
  receivedBytes: number;
  /** The bytes that its socket had been given when the server last thawed, or read again. */
  lateBytes: number;
}

export class RemoteServer {
  isUp = false;
  /** What differs from an ordinary server of the region, from its next connection on. */
  quirks: Partial<RawIdentity> = {};
  readonly inbound = new Set<Inbound>();
  #starts = 0;
  /** The accounts that have had interest since the start. */
  #loaded = new Set<string>();
  #outbound: Peer | null = null;
  /** What waits for the frozen server; null while it runs. */
  #backlog: (() => void)[] | null = null;
  readonly #random: Random;

  constructor(
    private readonly world: World,
    private readonly region: RemoteRegion,
    private readonly gateway: PlayedGateway,
  ) {
    this.#random = world.fork();
    region.servers.push(this);
  }

  get name(): string {
    return this.gateway.name;
  }

  /** Whether east has greeted its outbound connection, on which it sends its events. */
  get isConnected(): boolean {
    return (this.#outbound?.lines.length ?? 0) > 0;
  }

  get #identity(): RawIdentity {
    const urls = this.region.servers.flatMap(({ isUp, gateway }) => (isUp ? gateway.identity.urls! : []));
    return { ...this.gateway.identity, serverId: `ID${this.name}x${this.#starts}`, urls, ...this.quirks };
  }

  start(): void {
    if (this.isUp) return;
    this.isUp = true;
    this.#starts++;
    this.#loaded = new Set([...this.region.interest].map(accountOf));
    this.gateway.start((end) => this.#accepted(end));
    this.#dial();
    this.#publishStatistics();
  }

  /** Publishes an event about itself. */
  announce(event: "LAMEDUCK" | "SHUTDOWN" | "STATSZ"): void {
    const line = message(`SYS $SYS.SERVER.${this.#identity.serverId}.${event}`, 2);
    this.#run(() => this.isConnected && this.#outbound!.send(line));
  }

  /** A tunnel that sees no statistics visits its server much more often. */
  #publishStatistics(): void {
    this.announce("STATSZ");
    this.#after(STATSZ_MILLIS, () => this.#publishStatistics());
  }

  kill(): void {
    this.isUp = false;
    this.#backlog = null;
    this.gateway.stop();
    for (const { peer } of this.inbound) peer.end.terminate();
    this.inbound.clear();
    this.#outbound?.end.terminate();
    this.#outbound = null;
  }

  /** It runs no code. Its system still accepts connections, and bytes up to a window. */
  freeze(millis: Millis): void {
    if (this.#backlog !== null || !this.isUp) return;
    this.#backlog = [];
    this.#after(millis, () => this.#thaw());
  }

  #thaw(): void {
    const backlog = this.#backlog!;
    this.#backlog = null;
    for (const each of this.inbound) each.lateBytes = each.receivedBytes + WINDOW_BYTES;
    for (const act of backlog) act();
    for (const { peer } of this.inbound) peer.end.resume();
  }

  /** It reads no gateway connection that it has, but greets new ones. */
  beBusy(millis: Millis): void {
    for (const inbound of this.inbound) {
      const goOn = (): void => {
        inbound.lateBytes = inbound.receivedBytes + WINDOW_BYTES;
        inbound.peer.end.resume();
      };
      inbound.peer.end.pause();
      this.#after(millis, () => this.#run(goOn));
    }
  }

  #run(act: () => void): void {
    if (this.#backlog !== null) this.#backlog.push(act);
    else if (this.isUp) act();
  }

  /** Nothing happens if the process has ended by then. */
  #after(millis: Millis, act: () => void): void {
    const starts = this.#starts;
    this.world.clock.after(millis, () => this.isUp && this.#starts === starts && act());
  }

  #dial(): void {
    this.gateway.solicit("east", (end) => {
      const peer = new Peer(this.world, end);
      this.#outbound = peer;
      peer.onLine = ({ verb }) => {
        if (verb === "PING") this.#run(() => peer.send("PONG\r\n"));
        if (peer.lines.length === 1) peer.send(connectLine(this.#identity) + infoLine(this.#identity));
      };
      end.events!.gone = () => {
        if (this.#outbound !== peer) return;
        this.#outbound = null;
        this.#dial();
      };
    });
  }

  #accepted(end: End): void {
    const peer = new Peer(this.world, end);
    const inbound: Inbound = { peer, modes: null, readBytes: 0, receivedBytes: 0, lateBytes: 0 };
    const { data, drain } = end.events!;
    let waitingBytes = 0;
    const receive = (chunk: Uint8Array): void => {
      inbound.receivedBytes += chunk.length;
      waitingBytes = this.#backlog === null ? 0 : waitingBytes + chunk.length;
      if (waitingBytes > WINDOW_BYTES) end.pause();
      this.#run(() => data(chunk));
    };
    end.events = { data: receive, drain, gone: () => this.#run(() => this.inbound.delete(inbound)) };
    this.inbound.add(inbound);
    peer.onLine = (line) => this.#read(inbound, line);
    this.#run(() => peer.send(infoLine(this.#identity)));
  }

  #read(inbound: Inbound, line: Line): void {
    const { peer, modes, readBytes, lateBytes } = inbound;
    const { verb, rest, args } = line;
    peer.lines.length = 0;
    inbound.readBytes += line.wireBytes;
    if (peer.isClosed) return;
    if (verb === "PING") peer.send("PONG\r\n");
    else if (verb === "CONNECT") this.#checkLogin(inbound, JSON.parse(rest).pass);
    else if (verb === "INFO" && modes === null) this.#register(inbound, rest);
    if (line.size < 0) return;
    if (modes === null) return this.world.fail(`early: ${this.name} gets a message before the INFO`);
    this.region.onMessage(line, readBytes < lateBytes);
    if (modes.has(args[0]!)) return;
    modes.set(args[0]!, "absent");
    peer.send(`A- ${args[0]}\r\n`);
  }

  #checkLogin(inbound: Inbound, pass: string): void {
    const wanted = this.#identity.pass;
    if (wanted === undefined || pass === wanted) return this.#ping(inbound);
    inbound.peer.send("-ERR 'Authorization Violation'\r\n");
    inbound.peer.isClosed = true;
    this.#after(1, () => inbound.peer.end.end());
  }

  #ping(inbound: Inbound): void {
    if (!this.inbound.has(inbound)) return;
    inbound.peer.send("PING\r\n");
    this.#after(PING_MILLIS, () => this.#run(() => this.#ping(inbound)));
  }

  #register(inbound: Inbound, info: string): void {
    this.gateway.learn(info);
    inbound.modes = new Map();
    for (const words of this.region.interest) if (isGroup(words)) inbound.peer.send(lineOf(words, true));
    for (const account of this.#loaded) this.#snapshot(inbound, account);
  }

  /** Another goroutine sends the subjects, so a PONG may pass them. */
  #snapshot({ peer, modes }: Inbound, account: string): void {
    const { name, interest } = this.region;
    const command = (cmd: number): string =>
      `INFO ${JSON.stringify({ gateway: name, gateway_cmd: cmd, gateway_cmd_payload: btoa(account) })}\r\n`;
    const complete = (): void => {
      modes!.set(account, "interest-only");
      for (const words of interest) if (accountOf(words) === account) peer.send(lineOf(words, true));
      peer.send(command(3));
    };
    modes!.set(account, "snapshot");
    peer.send(command(2));
    this.#after(below(this.#random, SNAPSHOT_MILLIS_MAX), () => this.#run(complete));
  }

  changed(words: string, isAdded: boolean): void {
    const account = accountOf(words);
    this.#run(() => {
      const isNew = !this.#loaded.has(account);
      this.#loaded.add(account);
      for (const inbound of this.inbound) {
        if (inbound.modes === null) continue;
        if (isNew) this.#snapshot(inbound, account);
        if (isGroup(words) || inbound.modes.get(account) === "interest-only")
          inbound.peer.send(lineOf(words, isAdded));
      }
    });
  }
}

function accountOf(words: string): string {
  return words.slice(0, words.indexOf(" "));
}

function isGroup(words: string): boolean {
  return words.split(" ").length === 3;
}

function lineOf(words: string, isAdded: boolean): string {
  return isAdded ? `RS+ ${words}${isGroup(words) ? " 1" : ""}\r\n` : `RS- ${words}\r\n`;
}
