// Publishes the same message many times with one feature configured, and records what every peer receives. A
// message must be treated alike the first and the two hundredth time.

import type { Session } from "../../src/connection/session/session.ts";
import type { Peer } from "./peer.ts";
import { complete, start, TestServer, type TestServerOptions } from "./test-server.ts";

/** The peer that publishes. */
export type From = "client" | "leaf" | "gateway" | "route";
/** The possible receivers: two clients of the account, a client of another account, a leaf node, a hub, a
 *  region and another server of the cluster. */
export type To = "here" | "beside" | "other" | "spoke" | "hub" | "region" | "member";
type Name = To | From;

export interface Feature {
  /** A row of the tables: one feature that affects the delivery of a message. */
  readonly name: string;
  readonly server?: TestServerOptions;
  /** What each peer sends before the first message, such as `SUB foo.* 1`. Interest of the region is written
   *  without its account: `RS+ foo.*`. */
  readonly sends: Partial<Record<Name, readonly string[]>>;
  /** Fields added to the CONNECT of clients and leaf nodes, and to the INFO of a hub and a region. */
  readonly is?: Partial<Record<Name, object>>;
  /** `#` is replaced by the number of the subject. Default: `foo.#`. */
  readonly subject?: string;
  readonly reply?: string;
  /** The peer that answers each message with a reply subject. */
  readonly answers?: To;
  /** Lines of the header block. */
  readonly header?: readonly string[];
  /** The queue groups in the message lines of a leaf node and a region. */
  readonly groups?: string;
  /** The peers that receive something, by publisher. Default: `here`, from all; from a route the same as from
   *  a gateway. */
  readonly reaches?: Partial<Record<From, readonly Name[]>>;
  /** Minimum number of the 650 messages that take the fast path. It only proves that the fast path is used at
   *  all. */
  readonly fastPathMin?: number;
  /** Messages may differ from the first one, because the feature makes a random choice or ends after a
   *  count. */
  readonly varies?: boolean;
  /** Called halfway, between messages to many subjects. */
  readonly change?: (world: RepeatedWorld) => void;
}

/** The received text, by the name of the peer. */
export type Received = Record<string, string>;

const ACCOUNT = "ACC";

export class RepeatedWorld {
  readonly server: TestServer;
  readonly peers: Readonly<Record<Name, Peer<Session>>>;

  constructor(
    private readonly feature: Feature,
    private readonly from: From,
    fastPath: boolean,
  ) {
    const links: TestServerOptions = { leaf: { remotes: [{ account: ACCOUNT }] }, route: {} };
    this.server = new TestServer({ ...links, ...feature.server, fastPath });
    const { server } = this;
    const { is = {} } = feature;
    const login = { user: "a", pass: "a" };
    const region = server.outbound("B", is.region);
    region.send(start("B", ACCOUNT), complete("B", ACCOUNT));
    this.peers = {
      here: server.client({ ...login, ...is.here }),
      beside: server.client({ ...login, ...is.beside }),
      other: server.client({ user: "b", pass: "b", ...is.other }),
      spoke: server.spoke("s1", { ...login, ...is.spoke }),
      hub: server.hub("h1", is.hub),
      region,
      client: server.client({ ...login, ...is.client }),
      leaf: server.spoke("s2", { ...login, ...is.leaf }),
      gateway: server.inbound("B", is.gateway),
      route: server.route("m1", is.route),
      member: server.route("m2", is.member),
    };
    for (const [name, lines] of Object.entries(feature.sends)) {
      const text = lines.map((line) => line.replace(/^(RS[+-]) /, `$1 ${ACCOUNT} `));
      this.peers[name as To].send(...text);
    }
    // Replies to recent subscriptions are handled differently, so this waits until they are no longer recent.
    server.wait(5_000);
    this.received();
  }

  /** Publishes messages in one chunk, each to the subject of its number, and lets the `answers` peer
   *  respond. */
  publish(numbers: readonly number[]): Received {
    const { from, feature } = this;
    const { reply = "", groups = "", header = [] } = feature;
    const names = from === "client" || groups === "" ? "" : `${groups} `;
    const mark = names === "" ? "" : reply === "" ? "| " : "+ ";
    const block =
      header.length === 0 ? "" : `NATS/1.0\r\n${header.map((line) => `${line}\r\n`).join("")}\r\n`;
    const verb =
      block === "" ? { client: "PUB", leaf: "LMSG", gateway: "RMSG", route: "RMSG" }[from] : "HMSG";
    const lead = from === "gateway" || from === "route" ? `${ACCOUNT} ` : "";
    const sizes = block === "" ? "2" : `${block.length} ${block.length + 2}`;
    const line = `${from === "client" ? verb.replace("HMSG", "HPUB") : verb} ${lead}`;
    const text = numbers.map((number) => {
      const subject = (feature.subject ?? "foo.#").replace("#", String(number));
      return `${line}${subject} ${mark}${reply === "" ? "" : `${reply} `}${names}${sizes}\r\n${block}hi\r\n`;
    });
    this.peers[from].sendRaw(text.join(""));
    const received = this.received();
    const { answers } = feature;
    if (answers === undefined) return received;
    const replies = [...(received[answers] ?? "").matchAll(/^H?MSG \S+ \S+ (\D\S*) /gm)].map(([, to]) => to);
    this.peers[answers].sendRaw(replies.map((to) => `PUB ${to} 2\r\nok\r\n`).join(""));
    const more = this.received();
    const all = new Set([...Object.keys(received), ...Object.keys(more)]);
    return Object.fromEntries([...all].map((name) => [name, (received[name] ?? "") + (more[name] ?? "")]));
  }

  /** What each peer received since the last call. */
  received(): Received {
    const all = Object.entries(this.peers).map(([name, peer]) => [name, peer.receivedRaw()] as const);
    return Object.fromEntries(all.filter(([, received]) => received !== ""));
  }

  /** All counters. */
  counts(): object {
    const { core } = this.server;
    Array.from(core.forwarder.flushDeliveries());
    return {
      sessions: Object.entries(this.peers).map(([name, { session }]) => [name, [...session.counters]]),
      delivered: [...core.clients.all].map(({ subscriptions }) =>
        [...subscriptions.values()].map(({ name, delivered }) => [name, delivered]),
      ),
      states: [...core.outbounds, ...core.inbounds].map(({ accounts }) =>
        [...accounts].map(([account, state]) => {
          const { messages, bytes, wireBytes } = state;
          const { suppressed = 0, unwanted = 0 } = state as { suppressed?: number; unwanted?: number };
          return { account, messages, bytes, wireBytes, suppressed, unwanted };
        }),
      ),
    };
  }
}
