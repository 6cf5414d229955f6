// Turns the sites and rules of a plan into the configurations of servers and the logins of clients. Isthmus
// and its control get the same keys, JWTs and credentials.

import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credsAuthenticator, type NodeConnectionOptions } from "@nats-io/transport-node";
import type { JsonObject, Kind } from "../../member.ts";
import { type AccountKeys, Operator } from "../../operator.ts";
import type { ClusterSpec, Description, LeafLink } from "../../topology/description.ts";
import { ACCOUNTS, ALL_ACCOUNTS, type Site, SYSTEM_ACCOUNT, serversOf, siteOf } from "./deployments.ts";
import type { Client, Plan } from "./plan.ts";
import type { ImportRule, PermissionRule, Rule } from "./rules.ts";

/** The tag of the server that holds a site's streams. */
export const PLACEMENT = { cluster: "", tags: ["store"] };

const USERS = ["app", "limited", "admin", "leaf"];
const PASSWORD = "secret";
const JETSTREAM_LIMITS = { mem_storage: -1, disk_storage: -1, streams: -1, consumer: -1 };

export class Configuration {
  /** The names of the keys and JWTs, which differ from run to run. */
  readonly names = new Map<string, string>();
  readonly #dir = mkdtempSync(join(tmpdir(), "isthmus-keys-"));
  readonly #keys = new Map<string, AccountKeys>();
  /** Account JWTs by their revision and claims, because signing is slow. */
  readonly #jwts = new Map<string, Promise<AccountKeys>>();
  /** The successive claims of each account at each site. */
  readonly #revisions = new Map<string, string[]>();
  #operator: Operator | undefined;

  private constructor(readonly plan: Plan) {}

  static async create(plan: Plan): Promise<Configuration> {
    const configuration = new Configuration(plan);
    if (plan.sites.some(({ hasOperator }) => hasOperator)) await configuration.#createKeys();
    return configuration;
  }

  [Symbol.dispose](): void {
    rmSync(this.#dir, { recursive: true });
  }

  /** The topology in which `tested` runs at the tested sites. */
  async describe(tested: Kind): Promise<Description> {
    const clusters: ClusterSpec[] = [];
    for (const site of this.plan.sites) {
      const accounts = await this.accountsAt(site, this.plan.rules);
      const disabled = site.domain && !site.store && { jetstream: { enabled: false, domain: site.domain } };
      // A server that dials a hub names its cluster by itself, and only the control makes a region dial.
      const named = this.plan.deployment === "sidecars" && site.store && { cluster: { name: site.name } };
      const flags = site.featureFlags && {
        feature_flags: Object.fromEntries(site.featureFlags.map((flag) => [flag, true])),
      };
      const tags = (index: number) =>
        serversOf(site)[index] === site.store && { server_tags: PLACEMENT.tags };
      clusters.push({
        name: site.name,
        kind: site.isTested ? tested : "2.15",
        servers: site.isCluster ? 2 : 1,
        // JetStream would count the URLs of a configured gateway as voters, so west discovers the box.
        ...(site.gateway && { gateways: site.isTested ? [site.gateway] : [] }),
        ...(site.store && { jetstream: true, ...(site.domain && { domain: site.domain }) }),
        top: (index) => ({ ...accounts, ...disabled, ...named, ...flags, ...(site.store && tags(index)) }),
      });
    }
    return { clusters, links: this.plan.sites.flatMap((site) => this.#linksOf(site, tested)) };
  }

  /** The top-level keys that define the accounts of a site. */
  async accountsAt(site: Site, allRules: readonly Rule[]): Promise<JsonObject> {
    const rules = allRules.filter(({ at }) => at.includes(site.name) && !site.isSidecar);
    if (!site.hasOperator) {
      const accounts = ALL_ACCOUNTS.map((name) => [name, accountBlock(name, site, rules)]);
      return { accounts: Object.fromEntries(accounts), system_account: SYSTEM_ACCOUNT };
    }
    const signed = await Promise.all(ACCOUNTS.map((name) => this.#sign(site, name, rules)));
    const jwts = [this.#operator!.system, ...signed].map(({ id, jwt }) => [id, jwt]);
    return { ...this.#operator!.config(), resolver_preload: Object.fromEntries(jwts) };
  }

  loginOf({ server, account, user }: Client): NodeConnectionOptions {
    if (!siteOf(this.plan.sites, server).hasOperator) return { user: `${account}-${user}`, pass: PASSWORD };
    const authenticator = credsAuthenticator(readFileSync(this.#credentialsFile(account, user)));
    // Without a nonce, the client does not spend time on a signature, which a bearer token does not need.
    return { authenticator: user === "admin" ? () => authenticator() : authenticator };
  }

  /** What the servers of a site call an account. */
  accountId(site: Site, account: string): string {
    return site.hasOperator ? this.#keys.get(account)!.id : account;
  }

  #linksOf(site: Site, tested: Kind): LeafLink[] {
    const hub = this.plan.sites.find(({ name }) => name === site.hub);
    if (hub === undefined) return [];
    // A nats-server with gateways carries nothing between regions if it dials the cluster, as a sidecar does.
    if (site.isSidecar && tested !== "isthmus") return ACCOUNTS.map((name) => this.#link(hub, site, name));
    const links = (site.sharesSystemAccount ? ALL_ACCOUNTS : ACCOUNTS).map((name) =>
      this.#link(site, hub, name),
    );
    if (!site.isSidecar) return links;
    const { account: _, remote, ...inspecting } = this.#link(site, hub, SYSTEM_ACCOUNT);
    return [...links, { ...inspecting, remote: { ...remote, inspect: true } }];
  }

  #link(from: Site, to: Site, account: string): LeafLink {
    const denied = this.plan.rules.flatMap((rule) => {
      const isOwn = rule.account === account && rule.at.includes(from.name);
      const isDenial = rule.kind === "deny_imports" || rule.kind === "deny_exports";
      return isOwn && isDenial ? [[rule.kind, [rule.subject]]] : [];
    });
    const credentials = to.hasOperator && { credentials: this.#credentialsFile(account, "leaf") };
    return {
      from: from.name,
      to: to.name,
      only: () => (to.isCluster && from.store ? 1 : 0),
      account: this.accountId(from, account),
      login: to.hasOperator ? "" : `${account}-leaf:${PASSWORD}`,
      remote: { ...Object.fromEntries(denied), ...credentials },
    };
  }

  async #createKeys(): Promise<void> {
    const operator = await Operator.create(this.#dir);
    this.#operator = operator;
    for (const name of ALL_ACCOUNTS) {
      const keys = name === SYSTEM_ACCOUNT ? operator.system : await operator.account(name);
      this.#keys.set(name, keys);
      this.names.set(keys.id, `key-of-${name}`).set(hashOf(keys.id), `hash-of-${name}`);
      for (const user of USERS) {
        const { publish: pub, subscribe: sub, responses } = permissionsOf(this.plan.rules, name, user) ?? {};
        const resp = responses && { max: responses, ttl: 60e9 };
        const nats = { pub, sub, resp, tags: [`role:${user}`], bearer_token: user === "admin" };
        const file = await operator.credentialsFile(keys, user, { nats });
        const jwt = /^ey.*/m.exec(readFileSync(file, "utf8"))![0];
        const claims = JSON.parse(Buffer.from(jwt.split(".")[1]!, "base64url").toString());
        this.names.set(jwt, `jwt-of-${name}-${user}`).set(claims.sub, `key-of-${name}-${user}`);
      }
    }
  }

  #credentialsFile(account: string, user: string): string {
    return join(this.#dir, `${account}-${user}.creds`);
  }

  #sign(site: Site, name: string, rules: readonly Rule[]): Promise<AccountKeys> {
    const { exports, imports, mappings } = trafficOf(name, rules);
    const claims = JSON.stringify({
      exports: exports.map(({ kind, subject, response }) => ({
        type: kind,
        subject,
        response_type: response,
      })),
      imports: imports.map(({ kind, from, subject, to, prefix, share }) => ({
        type: kind,
        account: this.#keys.get(from)!.id,
        subject,
        local_subject: prefix === undefined ? to : `${prefix}.${subject}`,
        share: kind === "service" && share,
      })),
      mappings: Object.fromEntries(mappings.map(({ subject, to }) => [subject, [{ subject: to }]])),
      limits: JETSTREAM_LIMITS,
    });
    // Restored claims need a new JWT, because a server ignores one that is older than the one in use.
    const revisions = this.#revisions.getOrInsert(`${site.name} ${name}`, []);
    if (revisions.at(-1) !== claims) revisions.push(claims);
    const key = `${name} ${revisions.length} ${claims}`;
    if (!this.#jwts.has(key))
      this.#jwts.set(key, this.#operator!.renew(this.#keys.get(name)!, JSON.parse(claims)));
    return this.#jwts.get(key)!;
  }
}

/** The token that stands for an account in v2 subjects. Source: getHash in events.go of nats-server. */
function hashOf(account: string): string {
  const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  const bytes = createHash("sha256").update(account).digest().subarray(0, 8);
  return Array.from(bytes, (byte) => digits[byte % digits.length]).join("");
}

function accountBlock(name: string, site: Site, rules: readonly Rule[]) {
  const { exports, imports, mappings } = trafficOf(name, rules);
  const userOf = (user: string) => {
    const rule = permissionsOf(rules, name, user);
    const allow_responses = rule?.responses && { max: rule.responses, expires: "1m" };
    const permissions = rule && { publish: rule.publish, subscribe: rule.subscribe, allow_responses };
    return { user: `${name}-${user}`, password: PASSWORD, permissions };
  };
  if (name === SYSTEM_ACCOUNT || site.isSidecar) return { users: USERS.map(userOf) };
  return {
    users: USERS.map(userOf),
    jetstream: site.store || site.allowsJetStream ? "enabled" : undefined,
    exports: exports.map(({ kind, subject, response }) => ({ [kind]: subject, response_type: response })),
    imports: imports.map(({ kind, from, subject, to, prefix, share }) => {
      return {
        [kind]: { account: from, subject },
        to,
        prefix,
        share: (kind === "service" && share) || undefined,
      };
    }),
    mappings: Object.fromEntries(mappings.map(({ subject, to }) => [subject, to])),
  };
}

function trafficOf(account: string, rules: readonly Rule[]) {
  const imports = rules.filter((rule): rule is ImportRule => "from" in rule);
  const exported = imports.filter(({ from }) => from === account);
  return {
    exports: [...new Map(exported.map((rule) => [`${rule.kind} ${rule.subject}`, rule])).values()],
    imports: imports.filter((rule) => rule.account === account),
    mappings: rules.filter((rule) => rule.kind === "mapping").filter((rule) => rule.account === account),
  };
}

function permissionsOf(rules: readonly Rule[], account: string, user: string): PermissionRule | undefined {
  const all = rules.filter((rule) => rule.kind === "permissions");
  return all.find((rule) => rule.account === account && rule.user === user);
}
