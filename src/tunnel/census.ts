// Finds the nats-servers of our cluster that reach a region without the tunnels. Each server has exactly one
// connection to each region, through any tunnel. So this tunnel asks the other tunnels of its region which
// servers are connected to them. One such round of requests is a *census*. A running server that no tunnel
// lists is bypassing the tunnels.

import { loginFor } from "../accounts/passwords.ts";
import type { Millis } from "../lib/clock.ts";
import { Lasting } from "../lib/lasting.ts";
import { KEPT_TEXT_MAX, REGION_URL_MAX } from "../lib/limits.ts";
import { printableName } from "../lib/printable.ts";
import type { Connect } from "../protocol/connect.ts";
import type { DialFailure } from "../sessions/common/close.ts";
import type { ServerUrl } from "../sessions/dialing/server-url.ts";
import { Dial } from "./dial.ts";
import type { DialedSession } from "./dialed-session.ts";
import { TUNNEL_FIELD } from "./greeting.ts";
import { lineOf } from "./known-fields.ts";
import type { TunnelSession } from "./session.ts";
import type { Tunnel } from "./tunnel.ts";

/** Interval between two censuses. A server is reported only if it is missing in two successive ones. */
const COUNT_MILLIS: Millis = 5_000;

/** Interval at which we probe our cluster to list its servers. It is long, because each probe leaves two
 *  lines in the log of a nats-server. The list is refreshed sooner if a server seems to be missing. */
const LIST_MILLIS: Millis = 600_000;
const RECHECK_MILLIS: Millis = 60_000;

/** Maximum number of times that one census dials a tunnel which answers without its list of servers. */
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
  /** The nats-servers that bypass the tunnels, as of the last census. */
  bypasses: readonly Bypass[] = [];
  /** The answers of this region's tunnels, including this one, in the last census; empty if none was
   *  asked. */
  tunnels: Answers = { answers: [], failures: [] };
  deadline: Millis;
  /** The names of our cluster's servers, by id. */
  #servers = new Map<string, string>();
  #listedAt: Millis = Number.NEGATIVE_INFINITY;
  /** The pairs of server and region for which no tunnel lists a connection. */
  readonly #absences = new Lasting<Omit<Bypass, "since">>();
  /** The ids of the servers that used a tunnel at the last census. */
  #lastDialers = new Set<string>();

  constructor(
    private readonly tunnel: Tunnel,
    now: Millis,
  ) {
    this.deadline = now + COUNT_MILLIS;
  }

  /** Records the id and name of the server of our cluster to which this socket leads. */
  seen({ serverId, serverName }: TunnelSession, servers = this.#servers): void {
    if (servers.size >= REGION_URL_MAX || serverId.length > KEPT_TEXT_MAX) return;
    servers.set(serverId, printableName(serverName) || serverId);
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
      // Add the connected servers too, because some may not be listed in `gateway.tunnel.urls`.
      for (const { direction, accepted, ready } of this.tunnel.connections)
        if (direction === "outbound" && ready) this.seen(accepted, servers);
      this.#servers = servers;
      this.#listedAt = now;
      then(now);
    });
  }

  /** Sends these fields to the region's tunnels, in the CONNECT of a census whose answers are not needed.
   *  `asked`: the login of the connection that they concern. It is used unless only its region has it. */
  notify(fields: object, { gateway, user, pass }: Connect): void {
    const { options } = this.tunnel;
    const lineFor = this.#linesWith(
      options.logins.has(gateway) ? this.#login() : { user, password: pass },
      fields,
    );
    if (lineFor !== null) this.#askAll(options.ownUrls, lineFor, () => {});
  }

  /** Returns the CONNECT for each tunnel of the region; null if there is no other one, or no password. */
  #linesWith(mine: Pick<ServerUrl, "user" | "password">, more = {}): ((url: ServerUrl) => string) | null {
    const { options } = this.tunnel;
    const logins = new Map(options.ownUrls.map((url) => [url, loginFor(url, mine)]));
    const lacksPassword = logins.values().some(([user, pass]) => user !== null && pass === null);
    if (options.ownUrls.length === 1 || (lacksPassword && !options.verifyAndMap)) return null;
    return (url) => {
      const [user, pass] = logins.get(url)!;
      const login = user === null ? {} : { user, pass };
      const fields = { gateway: options.identity.gateway, ...login, [TUNNEL_FIELD]: "census", ...more };
      return lineOf("CONNECT", new Map(), fields);
    };
  }

  #askTunnels(now: Millis): void {
    const { options } = this.tunnel;
    const lineFor = this.#linesWith(this.#login());
    if (lineFor === null) {
      this.tunnels = { answers: [], failures: [] };
      return this.#counted(options.ownUrls.length === 1 ? [this.ownDialers()] : null, now);
    }
    this.#askAll(options.ownUrls, lineFor, (tunnels, at) => {
      this.tunnels = tunnels;
      const lists = tunnels.answers.flatMap(({ peerTunnel }) => peerTunnel?.dialers ?? []);
      // Evaluate only if all tunnels have answered: a silent one may have the servers that seem to be
      // missing.
      this.#counted(lists.length === options.ownUrls.length ? [...lists, this.ownDialers()] : null, at);
    });
  }

  /** Returns the login for asking the other tunnels. Our configured password may be a hash, which cannot be
   *  used to log in. So we prefer the login of a connected nats-server, which all tunnels of the region
   *  accept. */
  #login(): Pick<ServerUrl, "user" | "password"> {
    const { connections, options } = this.tunnel;
    const own = connections.values().find(({ direction, ready }) => direction === "outbound" && ready);
    const asked = own?.accepted.login?.asked;
    return asked === undefined ? options : { user: asked.user, password: asked.pass };
  }

  /** Returns each pair of server and region for which none of these tunnels has a connection. Regions that
   *  are down are left out. */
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

  /** Evaluates a census. `tunnels`: each tunnel's server ids by region; null if some are unknown. */
  #counted(tunnels: readonly ReadonlyMap<string, readonly string[]>[] | null, now: Millis): void {
    const missing = tunnels === null ? [] : this.#missing(tunnels);
    this.#absences.check(
      missing.map(([id, region]) => [`${id} ${region}`, { server: this.#servers.get(id)!, region }]),
      now,
    );
    // Report a missing server only if it has answered a probe since it went missing. Otherwise it may just
    // have stopped.
    const proven = this.#absences.all.filter(({ since }) => since < this.#listedAt);
    this.bypasses = proven.map(({ value, since }) => ({ ...value, since }));
    const isUnproven = this.bypasses.length < missing.length;
    // A new server id may be a missing server that has restarted, so it triggers a new list of servers.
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
        // If our CONNECT arrived late, the tunnel took us for a nats-server and sent no list. Ask again.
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
