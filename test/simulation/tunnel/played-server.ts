// A nats-server beside tunnels, reduced to its gateway connections. It writes its publishers' messages to one
// outbound connection, and gives that up if a message waits for longer than the write deadline.

import { bytesOf } from "../../../src/lib/bytes.ts";
import type { Millis } from "../../../src/lib/clock.ts";
import { below, type Random } from "../../../src/lib/random.ts";
import { connectLine, infoLine } from "../../lab/raw/raw-gateway.ts";
import { Peer } from "../../tunnel/tunneled.ts";
import type { End } from "../network.ts";
import type { World } from "../world.ts";
import type { Ledger, Outbound } from "./ledger.ts";
import type { PlayedGateway } from "./played-gateway.ts";
import type { Region } from "./trial.ts";
import { ACCOUNTS, Workload } from "./workload.ts";

const INTEREST = ["SYS", ...ACCOUNTS].map((account) => `RS+ ${account} >\r\n`).join("");

interface Sending extends Outbound {
  readonly end: End;
  readonly unsent: { bytes: Uint8Array; readonly since: Millis }[];
}

export interface ServerPlace {
  readonly name: string;
  readonly region: Region;
  readonly writeDeadlineMillis: Millis;
}

export class PlayedServer {
  /** Each outbound connection that the other region has accepted. */
  readonly history: Outbound[] = [];
  /** null while it dials. It drops what its clients publish meanwhile. */
  outbound: Sending | null = null;
  readonly #random: Random;
  readonly #workload: Workload;
  readonly #inbound: End[] = [];
  #pausedUntil: Millis = 0;
  #dueBytes = 0;

  constructor(
    private readonly world: World,
    private readonly ledger: Ledger,
    private readonly gateway: PlayedGateway,
    readonly place: ServerPlace,
  ) {
    this.#random = world.fork();
    this.#workload = new Workload(world.fork(), place.name);
    gateway.start((end) => this.#accepted(end));
    this.#dial();
  }

  #dial(): void {
    const remote = this.place.region === "east" ? "west" : "east";
    this.gateway.solicit(remote, (end, tunnel) => this.#opened(end, tunnel));
  }

  /** Its publishers send about so many bytes. */
  publish(bytes: number): void {
    const { outbound, world } = this;
    if (outbound === null) return;
    for (this.#dueBytes += bytes; this.#dueBytes > 0;) {
      const message = bytesOf(this.ledger.published(this.#workload.next(), outbound));
      outbound.unsent.push({ bytes: message, since: world.clock.now() });
      this.#dueBytes -= message.length;
    }
    flush(outbound);
  }

  /** Gives up the connection if it has reached the write deadline. The close waits behind the bytes in the
   *  socket, so a tunnel that has paused the socket sees it late, or only after it has read them. */
  checkDeadline(): void {
    const { outbound, world, place } = this;
    const since = outbound?.unsent[0]?.since ?? world.clock.now();
    if (outbound === null || world.clock.now() - since < place.writeDeadlineMillis) return;
    world.trace.add(`${place.name} gives up its connection to ${outbound.tunnel}`);
    outbound.isGivenUp = true;
    outbound.end.events = null;
    outbound.end[below(this.#random, 2) === 0 ? "end" : "shutdown"]();
    this.outbound = null;
    this.#dial();
  }

  /** For this time it reads no inbound connection, and greets no new one. */
  pause(millis: Millis): void {
    const { clock } = this.world;
    this.#pausedUntil = Math.max(this.#pausedUntil, clock.now() + millis);
    for (const end of this.#inbound) end.pause();
    clock.after(millis, () => {
      if (clock.now() >= this.#pausedUntil) for (const end of this.#inbound) end.resume();
    });
  }

  #opened(end: End, tunnel: string): void {
    const { world, place } = this;
    const sending: Sending = {
      server: place.name,
      tunnel,
      isGivenUp: false,
      underWayBytes: 0,
      end,
      unsent: [],
    };
    const peer = new Peer(world, end);
    peer.onLine = ({ verb }) => {
      if (verb === "INFO" && peer.lines.length === 1)
        peer.send(connectLine(this.gateway.identity) + infoLine(this.gateway.identity));
      // A nats-server sends nothing until it has heard of interest.
      if (peer.got("RS+").length <= ACCOUNTS.length || verb !== "RS+") return;
      world.trace.add(`${place.name} is connected through ${tunnel}`);
      this.outbound = sending;
      this.history.push(sending);
    };
    const gone = (): void => {
      if (this.outbound === sending)
        world.fail(`closed: ${tunnel} has ended the connection of ${place.name}`);
      this.outbound = null;
      this.#dial();
    };
    end.events = { data: end.events!.data, drain: () => flush(sending), gone };
  }

  #accepted(end: End): void {
    const peer = new Peer(this.world, end);
    this.#inbound.push(end);
    this.world.clock.at(this.#pausedUntil, () => peer.send(infoLine(this.gateway.identity)));
    peer.onLine = (line) => {
      peer.lines.length = 0;
      if (line.verb === "CONNECT") peer.send(`PING\r\n${INTEREST}`);
      if (line.verb === "INFO") this.gateway.learn(line.rest);
      if (line.verb === "PING") peer.send("PONG\r\n");
      if (line.size >= 0) this.ledger.arrived(line);
    };
  }
}

function flush(sending: Sending): void {
  const { unsent, end } = sending;
  for (let next = unsent[0]; next !== undefined; next = unsent[0]) {
    const taken = Math.max(0, end.write(next.bytes, 0, next.bytes.length));
    sending.underWayBytes += taken;
    next.bytes = next.bytes.subarray(taken);
    if (next.bytes.length > 0) return;
    unsent.shift();
  }
}
