// Finds the nats-servers of our cluster that reach a region without the tunnels. Each server has exactly one
// connection to each region, through any tunnel. So this tunnel asks the others of its region for their
// dialers, and a running server that none of them has goes around.

import { loginFor } from "../accounts/passwords.ts";
import type { Millis } from "../lib/clock.ts";
import { KEPT_TEXT_MAX, REGION_URL_MAX } from "../lib/limits.ts";
import { printable } from "../lib/printable.ts";
import type { ServerUrl } from "../sessions/dialing/server-url.ts";
import { lineOf } from "./addresses.ts";
import { Dial, type DialFailure } from "./dial.ts";
import type { DialedSession } from "./dialed-session.ts";
import { TUNNEL_FIELD } from "./greeting.ts";
import type { TunnelSession } from "./session.ts";
import type { Tunnel } from "./tunnel.ts";

/** Interval between two counts. A server must be missing in two successive ones. */
const COUNT_MILLIS: Millis = 5_000;

/** A probe leaves two lines in the log of a nats-server. So our cluster is asked which servers it has only
 *  this often, and when one seems to be missing. */
const LIST_MILLIS: Millis = 600_000;
const RECHECK_MILLIS: Millis = 60_000;

/** How often one count dials a tunnel that does not answer with its dialers. */
const ATTEMPTS_MAX = 3;

export interface Bypass {
  /** The name of the nats-server. */
  readonly server: string;
  readonly region: string;
  readonly since: Millis;
}

interface Answers {
  /** Closed sockets, each with its peer's INFO. */
  readonly answers: readonly DialedSession[];
  readonly failures: readonly (DialFailure & { readonly url: ServerUrl })[];
}

export class Census {
  /** The nats-servers that go around the tunnels, as of the last count. */
  bypasses: readonly Bypass[] = [];
  /** The tunnels of this region at the last count, this one included; none if they were not asked. */
  tunnels: Answers = { answers: [], failures: [] };
  deadline: Millis;
  /** The names of our cluster's servers, by id. */
  #servers = new Map<string, string>();
  #listedAt: Millis = Number.NEGATIVE_INFINITY;
  /** Since when each server and region is missing, by their ids and names. */
  #missingSince = new Map<string, Millis>();
  /** The ids of the servers that used a tunnel at the last count. */
  #lastDialers = new Set<string>();

  constructor(
    private readonly tunnel: Tunnel,
    now: Millis,
  ) {
    this.deadline = now + COUNT_MILLIS;
  }

  /** The socket leads to a server of our cluster. */
  seen({ serverId, serverName }: TunnelSession, servers = this.#servers): void {
    if (servers.size >= REGION_URL_MAX || serverId.length > KEPT_TEXT_MAX) return;
    servers.set(serverId, printable(serverName.slice(0, KEPT_TEXT_MAX)) || serverId);
  }

  /** Returns the name of one of our nats-servers, or its id if the name is unknown. */
  nameOf(serverId: string): string {
    return this.#servers.get(serverId) ?? serverId;
  }

  /** By region: the ids of our servers that reach it through this tunnel. */
  ownDialers(): Map<string, string[]> {
    const dialers = new Map([...this.tunnel.regions.keys()].map((name) => [name, [] as string[]]));
    for (const { direction, ready, region, accepted } of this.tunnel.connections)
      if (direction === "outbound" && ready && accepted.closing === null)
        dialers.get(region)?.push(accepted.serverId);
    return dialers;
  }

  tick(now: Millis): void {
    if (now < this.deadline) return;
    this.deadline = Number.POSITIVE_INFINITY;
    if (now - this.#listedAt >= LIST_MILLIS) this.#listServers((at) => this.#askTunnels(at));
    else this.#askTunnels(now);
  }

  #listServers(then: (now: Millis) => void): void {
    this.#askAll(this.tunnel.options.clusterUrls, null, ({ answers }, now) => {
      const servers = new Map<string, string>();
      for (const answer of answers) this.seen(answer, servers);
      // The ids of servers that are not in `gateway.tunnel.urls` are known while they are connected.
      for (const { direction, accepted, ready } of this.tunnel.connections)
        if (direction === "outbound" && ready) this.seen(accepted, servers);
      this.#servers = servers;
      this.#listedAt = now;
      then(now);
    });
  }

  #askTunnels(now: Millis): void {
    const { options } = this.tunnel;
    const mine = this.#login();
    const logins = new Map(options.ownUrls.map((url) => [url, loginFor(url, mine)]));
    const lacksPassword = logins.values().some(([user, pass]) => user !== null && pass === null);
    const isAlone = options.ownUrls.length === 1;
    if (isAlone || (lacksPassword && !options.verifyAndMap)) {
      this.tunnels = { answers: [], failures: [] };
      return this.#counted(isAlone ? [this.ownDialers()] : null, now);
    }
    const lineFor = (url: ServerUrl): string => {
      const [user, pass] = logins.get(url)!;
      const login = user === null ? {} : { user, pass };
      const fields = { gateway: options.identity.gateway, ...login, [TUNNEL_FIELD]: "census" };
      return lineOf("CONNECT", new Map(), fields);
    };
    this.#askAll(options.ownUrls, lineFor, (tunnels, at) => {
      this.tunnels = tunnels;
      const lists = tunnels.answers.flatMap(({ peerTunnel }) => peerTunnel?.dialers ?? []);
      // A tunnel that does not answer may have the missing servers.
      this.#counted(lists.length === options.ownUrls.length ? [...lists, this.ownDialers()] : null, at);
    });
  }

  /** The tunnels of this region accept the login of its nats-servers. Our own password may be a hash. */
  #login(): Pick<ServerUrl, "user" | "password"> {
    const { connections, options } = this.tunnel;
    const own = connections.values().find(({ direction, ready }) => direction === "outbound" && ready);
    const asked = own?.accepted.login?.asked;
    return asked === undefined ? options : { user: asked.user, password: asked.pass };
  }

  /** Returns the servers that none of these tunnels has, with the region. Regions that are down are left
   *  out. */
  #missing(tunnels: readonly ReadonlyMap<string, readonly string[]>[]): [id: string, region: string][] {
    const up = [...this.tunnel.regions.values()].filter(
      ({ state, refusal }) => state === "connected" && !refusal,
    );
    return up.flatMap(({ name }) => {
      const dialers = new Set(tunnels.flatMap((each) => each.get(name) ?? []));
      return [...this.#servers.keys()]
        .filter((id) => !dialers.has(id))
        .map((id): [string, string] => [id, name]);
    });
  }

  /** `tunnels`: the dialers of each; null if they are not all known. */
  #counted(tunnels: readonly ReadonlyMap<string, readonly string[]>[] | null, now: Millis): void {
    const before = this.#missingSince;
    const missing = (tunnels === null ? [] : this.#missing(tunnels)).map(([id, region]) => {
      const key = `${id} ${region}`;
      return { key, server: this.#servers.get(id)!, region, since: before.get(key) ?? now };
    });
    this.#missingSince = new Map(missing.map(({ key, since }) => [key, since]));
    // A missing server counts once it has answered a later probe. Otherwise it may just have stopped.
    this.bypasses = missing.filter(({ since }) => since < this.#listedAt);
    const isUnproven = this.bypasses.length < missing.length;
    // A missing server may have come back with another id.
    const dialers = (tunnels ?? []).flatMap((each) => [...each.values()].flat());
    const hasNewDialer = dialers.some((id) => !this.#lastDialers.has(id));
    this.#lastDialers = new Set(dialers);
    if (isUnproven || (missing.length > 0 && (hasNewDialer || now - this.#listedAt >= RECHECK_MILLIS)))
      this.#listedAt = Number.NEGATIVE_INFINITY;
    this.deadline = now + COUNT_MILLIS;
  }

  /** Dials all URLs at once, and closes each socket after its INFO. */
  #askAll(
    urls: readonly ServerUrl[],
    lineFor: ((url: ServerUrl) => string) | null,
    then: (answers: Answers, now: Millis) => void,
  ): void {
    const answers: DialedSession[] = [];
    const failures: Answers["failures"][number][] = [];
    const ended = (now: Millis): void => {
      if (answers.length + failures.length === urls.length) then({ answers, failures }, now);
    };
    const ask = (url: ServerUrl, attempt: number): void => {
      const greeted = (session: DialedSession, now: Millis): void => {
        session.close("Client Closed");
        // A tunnel that gets our CONNECT late has greeted us like a nats-server.
        const isLate = lineFor !== null && session.peerTunnel?.dialers === null;
        if (isLate && attempt < ATTEMPTS_MAX) return ask(url, attempt + 1);
        answers.push(session);
        ended(now);
      };
      const failed = (failure: DialFailure, now: Millis): void => {
        failures.push({ ...failure, url });
        ended(now);
      };
      new Dial(this.tunnel.cluster, url, { greeted, failed }, lineFor?.(url) ?? null);
    };
    for (const url of urls) ask(url, 1);
  }
}
