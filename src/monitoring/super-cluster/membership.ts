// The regions and servers that this tunnel expects, because it has seen them. Gossip describes only the
// present, so without this record nobody would notice that a server has died or has lost its tunnel. An entry
// survives restarts and never expires; an operator must dismiss it.
//
// The record is only compared with what the roster finds. Its addresses are never dialed, because they may
// belong to someone else by now.

import { IMPLICIT_REMOTE_MAX } from "../../lib/limits.ts";
import { listOf } from "../../protocol/report-fields.ts";
import { nameOf } from "./ledgers.ts";
import { type RememberedServer, type ResponseHeader, readRememberedServer } from "./responses.ts";
import type { Member } from "./roster.ts";

/** Servers beyond these numbers are not remembered. No entry is evicted, so a peer that invents servers
 *  cannot make us forget a real one. The total keeps the record below 1 MiB in the state file. */
const REGION_SERVERS_MAX = 64;
const SERVERS_MAX = 512;

const UNLISTED = "it was seen earlier, but no server of its region lists it now";

type AnyMember = Member<ResponseHeader>;

interface Entry extends RememberedServer {
  /** What the latest query of the server's region found. */
  readonly found: "tunnel" | "plain" | "nothing";
}

export class Membership {
  /** The regions known only from gossip. Configured regions need no record. */
  readonly regions = new Set<string>();
  /** Increases whenever `saved` changes. */
  version = 0;
  #servers: Entry[] = [];

  /** The servers that used to have a tunnel, and were last seen running without one. */
  get bypassed(): RememberedServer[] {
    return this.#servers.filter(isBypassed);
  }

  /** The servers that the latest query found missing, or running without their former tunnel. */
  get unresolved(): RememberedServer[] {
    return this.#servers.filter((entry) => entry.found === "nothing" || isBypassed(entry));
  }

  hasTunnelsIn(region: string): boolean {
    return this.#servers.some((entry) => entry.region === region && entry.hadTunnel);
  }

  get saved(): object {
    return { regions: [...this.regions], servers: this.#servers.map(({ found, ...server }) => server) };
  }

  /** Restores a value of `saved`, and never throws. Each server counts as healthy until its region is
   *  queried. */
  restore(saved: unknown): void {
    const { regions, servers } = Object(saved);
    for (const region of listOf(regions).slice(0, IMPLICIT_REMOTE_MAX)) this.regions.add(nameOf(region));
    const known = listOf(servers).slice(0, SERVERS_MAX).map(readRememberedServer);
    this.#servers = known.map((server) => ({ ...server, found: server.hadTunnel ? "tunnel" : "plain" }));
  }

  /** Records the regions to which the tunnel currently leads. `own` is its own region. A region that was
   *  removed from the configuration is forgotten together with its servers. */
  updateRegions(own: string, current: ReadonlyMap<string, { readonly isConfigured: boolean }>): void {
    for (const [name, { isConfigured }] of current) {
      if (isConfigured) this.regions.delete(name);
      else if (!this.regions.has(name) && this.regions.size < IMPLICIT_REMOTE_MAX) {
        this.regions.add(name);
        this.version++;
      }
    }
    this.#servers = this.#servers.filter(
      ({ region }) => region === own || current.has(region) || this.regions.has(region),
    );
  }

  /** Records the result of querying all of a region's servers. */
  updateServers(region: string, members: readonly AnyMember[]): void {
    const before = this.#servers.filter((entry) => entry.region === region);
    const others = this.#servers.filter((entry) => entry.region !== region);
    const absent = new Set(before);
    const present: Entry[] = [];
    const added: Entry[] = [];
    const answered = members.filter((member) => !("failure" in member));
    for (const member of answered) {
      const { name } = member;
      // A server without `server_name` has a new name after each start, so it is recognized by its address.
      const isRenamed = (entry: Entry) => isAt(member, entry) && !isListed(entry, answered);
      const known = before.find((entry) => entry.name === name) ?? absent.values().find(isRenamed);
      if (known !== undefined) absent.delete(known);
      if ("response" in member && member.response.isRetiring) continue;
      // Its name and address are both about to change, so it would be missing for ever.
      if ("response" in member && member.response.isUnnamed && known === undefined) continue;
      const found = "response" in member ? "tunnel" : "plain";
      const hadTunnel = found === "tunnel" || known?.hadTunnel === true;
      const server = readRememberedServer({ region, name, addresses: addressesOf(member), hadTunnel });
      (known === undefined ? added : present).push({ ...server, found });
    }
    const kept = [...present, ...Array.from(absent, (entry): Entry => ({ ...entry, found: "nothing" }))];
    const room = Math.min(REGION_SERVERS_MAX, SERVERS_MAX - others.length);
    const after = [...kept, ...added].slice(0, Math.max(room, kept.length));
    this.#servers = [...others, ...after];
    if (summaryOf(after) !== summaryOf(before)) this.version++;
  }

  /** Forgets a server, or the whole region if `name` is "", and returns whether it was known. A server that
   *  still runs is recorded again when it is next seen, but we no longer remember that it once had a
   *  tunnel. */
  dismiss(region: string, name: string): boolean {
    const { length } = this.#servers;
    const isKept = (entry: Entry) => entry.region !== region || (name !== "" && entry.name !== name);
    this.#servers = this.#servers.filter(isKept);
    const wasKnown = (name === "" && this.regions.delete(region)) || this.#servers.length < length;
    if (wasKnown) this.version++;
    return wasKnown;
  }

  /** Compares the result of querying a region with the servers that we remember. It marks each server that
   *  has lost its tunnel, and adds a failure for each server that is absent. `reported` lists the servers
   *  that other tunnels found in either state. They are used so that all tunnels give the same result, but
   *  are never stored. */
  compare<T extends ResponseHeader>(
    region: string,
    members: readonly Member<T>[],
    reported: readonly RememberedServer[],
  ): Member<T>[] {
    const answered = members.filter((member) => !("failure" in member));
    const isCurrent = (server: RememberedServer): boolean =>
      isListed(server, members) || !answered.some((member) => isAt(member, server));
    const expected = [
      ...this.#servers.filter((entry) => entry.region === region),
      ...byName(reported).slice(0, REGION_SERVERS_MAX).filter(isCurrent),
    ];
    const absent = byName(expected).filter((server) => !isListed(server, members));
    const unnamed = members.filter((member) => "failure" in member && member.name === member.address);
    const missing = absent.map((server): Member<T> => {
      const { name, addresses } = server;
      const unlisted = { region, address: addresses[0] ?? "", failure: UNLISTED, isSilent: false };
      return { ...(unnamed.find((member) => isAt(member, server)) ?? unlisted), name };
    });
    // An address that has failed without giving a name is listed under the name that we remember for it.
    const named = members.filter(
      (member) => !unnamed.includes(member) || !missing.some(({ address }) => address === member.address),
    );
    const hadTunnel = new Set(expected.filter((server) => server.hadTunnel).map(({ name }) => name));
    return [...named, ...missing].map((member) =>
      "plain" in member && hadTunnel.has(member.name) ? { ...member, isBypassed: true } : member,
    );
  }
}

function isBypassed({ found, hadTunnel }: Entry): boolean {
  return found === "plain" && hadTunnel;
}

/** Removes duplicates by name. */
function byName(servers: readonly RememberedServer[]): RememberedServer[] {
  return [...new Map(servers.map((server) => [server.name, server])).values()];
}

function isListed({ name }: RememberedServer, members: readonly AnyMember[]): boolean {
  return members.some((member) => member.name === name);
}

function isAt(member: AnyMember, { addresses }: RememberedServer): boolean {
  return addressesOf(member).some((address) => addresses.includes(address));
}

/** Returns the address that we dialed, and the address that the server advertises. */
function addressesOf(member: AnyMember): string[] {
  const advertised =
    "response" in member ? member.response.address : "plain" in member && member.plain.address;
  return [...new Set([member.address, advertised || ""])].filter((address) => address !== "");
}

function summaryOf(servers: readonly RememberedServer[]): string {
  return JSON.stringify(servers.map(({ name, hadTunnel }) => [name, hadTunnel]).sort());
}
