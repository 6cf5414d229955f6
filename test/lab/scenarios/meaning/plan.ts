// What a seed means: the servers, their configuration, and the steps of their clients. A plan is plain data,
// so a shrunken plan can be printed and run again.

import { Draw } from "../../draw.ts";
import { isDeadEnd, withUsableFlags } from "./dead-ends.ts";
import {
  ACCOUNTS,
  DEPLOYMENTS,
  type Deployment,
  drawFeatureFlags,
  drawSites,
  type Site,
  SYSTEM_ACCOUNT,
  serversOf,
  sharesJetStream,
  siteOf,
  superClusterOf,
  systemNetworkOf,
} from "./deployments.ts";
import { EXCHANGES } from "./operations/exchanges.ts";
import { JETSTREAM_OPERATIONS } from "./operations/jetstream.ts";
import { SYSTEM_OPERATIONS } from "./operations/system.ts";
import {
  type Channel,
  drawChannel,
  drawJetStreamImports,
  drawRestrictions,
  type JetStreamImport,
  type Name,
  type Rule,
} from "./rules.ts";
import { withoutReturn } from "./unsupported.ts";

const ATTEMPTS_MAX = 10;
/** The permissions name the first group. The second is a prefix of it, and the third makes a long line. */
const QUEUE_GROUPS = ["workers", "work", "long".padEnd(300, "-")];
/** From the third message of a subject on, Isthmus uses its fast path. */
const BURST_MESSAGES = 4;
const QUEUE_MESSAGES = 6;

export interface Plan {
  readonly seed: number;
  readonly deployment: Deployment;
  readonly sites: readonly Site[];
  readonly rules: readonly Rule[];
  readonly steps: readonly Step[];
}

export interface Client {
  readonly server: string;
  readonly account: string;
  /** Only the user `limited` has permissions. The test itself uses `admin`. */
  readonly user: "app" | "limited" | "admin";
}

/** How a step reaches its receiver or its stream. */
export type Path = "direct" | "import" | "mapping" | "domain";

interface Action<Operation> {
  /** Makes the step's subjects, consumers and payloads unique. */
  readonly id: string;
  readonly operation: Operation;
  readonly path: Path;
  readonly client: Client;
}

export interface Listener {
  readonly client: Client;
  readonly subject: string;
  readonly queue?: string;
  /** The subscription stays until the end of the run, and so has to survive reloads. */
  readonly stays?: boolean;
}

export interface ExchangeStep extends Action<keyof typeof EXCHANGES> {
  readonly kind: "exchange";
  readonly subject: string;
  /** The accounts through which imports can carry the message, in this order. */
  readonly accounts: readonly string[];
  readonly headers: "none" | "plain" | "forged";
  /** How many messages the client publishes. */
  readonly count: number;
  /** The intended receivers: one responder, or the members of several queue groups. */
  readonly receivers: readonly Listener[];
  /** Further subscribers, which never respond. */
  readonly observers: readonly Listener[];
}

export interface JetStreamStep extends Action<keyof typeof JETSTREAM_OPERATIONS> {
  readonly kind: "jetstream";
  /** The account and the site of the stream on which the step is meant to act. */
  readonly owner: string;
  readonly home: string;
  readonly apiPrefix: string;
  /** The site whose imports the step uses. */
  readonly importedAt?: string;
}

export interface SystemStep extends Action<keyof typeof SYSTEM_OPERATIONS> {
  readonly kind: "system";
  /** The server and account that the step asks about. */
  readonly target: Client;
}

interface ReloadStep {
  readonly kind: "reload";
  /** Only Isthmus gets an idle reload, which changes nothing in its file and should have no effect. */
  readonly operation: "reload" | "idle reload";
  readonly path: "direct";
  /** The rules that the configuration lacks from now on. It has all others. */
  readonly without: readonly Rule[];
}

export type Step = ExchangeStep | JetStreamStep | SystemStep | ReloadStep;

type Combination = Pick<Step, "kind" | "operation" | "path">;

/** Every combination of an operation and a path that the plans of a deployment are meant to exercise. */
export function combinationsOf(deployment: Deployment): Combination[] {
  const all = (kind: Step["kind"], operations: string[], paths: readonly Path[]) =>
    (operations as Step["operation"][]).flatMap((operation) =>
      paths.map((path) => ({ kind, operation, path })),
    );
  return [
    ...all("exchange", Object.keys(EXCHANGES), ["direct", "import", "mapping"]),
    ...all("jetstream", Object.keys(JETSTREAM_OPERATIONS), ["direct", "import", "domain"]),
    // Sidecars do not connect the system accounts of their regions.
    ...all("system", deployment === "sidecars" ? [] : Object.keys(SYSTEM_OPERATIONS), ["direct"]),
    ...all("reload", ["reload", "idle reload"], ["direct"]),
  ];
}

export function planFor(seed: number): Plan {
  // The seed alone decides the deployment, so that a report needs to name nothing else.
  const deployment = DEPLOYMENTS[seed % DEPLOYMENTS.length]!;
  const draw = new Draw(seed);
  // Details have a generator of their own, so that a new one does not change the rest of a seed's plan.
  const details = new Draw(~seed >>> 0);
  const flagged = drawFeatureFlags(details, drawSites(draw, deployment));
  const sites = flagged.map((site) => ({ ...site, noEcho: !site.isSidecar && details.chance(30) }));
  const author = new StepAuthor(draw, details, sites);
  const steps = draw
    .shuffled(combinationsFor(seed, deployment))
    .flatMap((combination, index) => author.step(combination, `s${index + 1}`) ?? []);
  for (const step of steps.filter((each) => each.kind === "jetstream"))
    if (step.operation === "worker leaves") steps.push({ ...step, operation: "next worker" });
  const usable = sites.map((site) => withUsableFlags(site, sites, steps));
  return { seed, deployment, sites: usable, rules: author.rules, steps: inOrder(steps, sites) };
}

/** A plan has every exchange, some reloads, and half of the other combinations. Of two consecutive seeds of
 *  a deployment, the second gets the half that the first has left out. */
function combinationsFor(seed: number, deployment: Deployment): Combination[] {
  const turn = Math.floor(seed / DEPLOYMENTS.length);
  const all = combinationsOf(deployment).filter(({ operation }) => operation !== "next worker");
  const always = all.filter(({ kind }) => kind === "exchange" || kind === "reload");
  const others = new Draw(turn >> 1).shuffled(all.filter((each) => !always.includes(each)));
  const secondReload = all.filter(({ operation }) => operation === "reload");
  return [...always, ...secondReload, ...others.filter((_, index) => index % 2 === turn % 2)];
}

/** A reload breaks two things in nats-server that Isthmus should keep: the responses of other servers to an
 *  account's system requests, and the forwarding of JetStream requests by a server without JetStream. The
 *  steps that depend on them therefore come before the first reload. */
function inOrder(steps: readonly Step[], sites: readonly Site[]): readonly Step[] {
  const forwardsJetStream = sites.some(({ allowsJetStream, hasOperator }) => allowsJetStream && !hasOperator);
  const isFragile = ({ kind, operation }: Step): boolean =>
    operation === "account connections" || (kind === "jetstream" && forwardsJetStream);
  const firstReload = steps.findIndex(({ operation }) => operation === "reload");
  const early = steps.filter((step, index) => index < firstReload || isFragile(step));
  return [...early, ...steps.filter((step) => !early.includes(step))];
}

/** Draws the rules for some sites, and then steps that use them. */
class StepAuthor {
  readonly rules: readonly Rule[];
  readonly #channels: readonly Channel[];
  readonly #jetStreamImports: readonly JetStreamImport[];
  readonly #hasSidecars: boolean;
  /** The rules that the latest reload has removed. */
  #removed: readonly Rule[] = [];

  constructor(
    private readonly draw: Draw,
    private readonly details: Draw,
    readonly sites: readonly Site[],
  ) {
    const kinds = ["stream", "stream", "service", "service", "service"] as const;
    this.#hasSidecars = sites.some(({ isSidecar }) => isSidecar);
    this.#channels = kinds.map((kind, index) => drawChannel(draw, sites, kind, `${kind}${index}`));
    this.#jetStreamImports = drawJetStreamImports(draw, sites);
    this.rules = [
      ...[...this.#channels, ...this.#jetStreamImports].flatMap(({ rules }) => rules),
      ...drawRestrictions(draw, sites, this.#channels),
    ];
  }

  /** Returns undefined if the sites and rules leave only dead ends. */
  step({ kind, operation, path }: Combination, id: string): Step | undefined {
    const parts = {
      exchange: () => this.#exchange(operation, path),
      jetstream: () => this.#jetStream(operation, path),
      system: () => this.#system(),
      reload: () => (operation === "reload" ? this.#reload() : { without: [] }),
    };
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const step = { id, kind, operation, path, ...parts[kind]() } as Step;
      if (step.kind !== "jetstream" || !isDeadEnd(this.sites, step)) return step;
    }
    return undefined;
  }

  #exchange(operation: Step["operation"], path: Path) {
    const { draw, details } = this;
    // A stream import carries no responses. With sidecars, it is not compared how such a request fails.
    const expectsResponse = operation !== "publish" && operation !== "queue group";
    const needsReplies = expectsResponse && (draw.chance(90) || this.#hasSidecars);
    const channel = draw.of(this.#channels.filter(({ kind }) => kind === "service" || !needsReplies));
    const { names, alias, diverted, kind } = channel;
    const [exporter, importer] = [names[0]!, draw.of(names.slice(1))];
    const [near, far] = kind === "stream" ? [exporter, importer] : [importer, diverted[0] ?? exporter];
    const order = (kind === "stream" ? names : names.toReversed()).map(({ account }) => account);
    const own = draw.of(names);
    const mapped = draw.of([far, names.find(({ account }) => account === alias.account)!]);
    const [from, to] = path === "import" ? [near, far] : path === "mapping" ? [alias, mapped] : [own, own];
    // A sidecar keeps an importer's messages in the region that has the import, as concepts.md explains.
    const sitesOf = ({ account }: Name) =>
      this.#hasSidecars && account !== exporter.account ? channel.at : undefined;
    const requesterSites = expectsResponse ? this.#requesterSites(operation, channel) : undefined;
    const listener = (name: Name, source = draw): Listener => {
      const subject = source.of([name.subject, name.pattern, name.subject.replace(/\.\w$/, ".>")]);
      return { client: this.#client(name.account, sitesOf(name), source), subject };
    };
    const observer = (): Listener => {
      const candidate = listener(draw.of([...names, alias, ...diverted]));
      return { ...candidate, stays: draw.chance(25) && this.#survivesReloads(candidate.client, channel) };
    };
    const client = this.#client(from.account, requesterSites ?? sitesOf(from));
    const joined = (member: Listener, queue: string): Listener =>
      withoutReturn(this.sites, client, path, { ...member, queue });
    const groups = (): Listener[] => {
      const [first, ...others] = details.shuffled(QUEUE_GROUPS);
      const member = () => joined(listener(to), first!);
      const membersOf = (queue: string) => details.some(2, () => joined(listener(to, details), queue));
      return [member(), ...draw.some(3, member), ...others.slice(details.below(2)).flatMap(membersOf)];
    };
    const responder = (): Listener =>
      expectsResponse && details.chance(30) ? joined(listener(to), details.of(QUEUE_GROUPS)) : listener(to);
    const isBurst = operation !== "response with a reply" && details.chance(50);
    return {
      client,
      subject: from.subject,
      accounts: order.slice(order.indexOf(from.account)),
      headers: draw.of(["none", "plain", "forged"] as const),
      count: operation === "queue group" ? QUEUE_MESSAGES : isBurst ? BURST_MESSAGES : 1,
      receivers: operation === "queue group" ? groups() : [responder()],
      observers: draw.some(operation === "no responders" ? 2 : 4, observer).slice(1),
    };
  }

  /** The sites from which a request should come, if that matters for a "no responders" status. */
  #requesterSites(operation: Step["operation"], { rules, at }: Channel): readonly string[] | undefined {
    // When a reload removes an import or mapping, nats-server fails to withdraw its interest from leaf nodes.
    const tested = this.sites.find(({ name, isTested }) => isTested && at.includes(name));
    if (tested && rules.some((rule) => this.#removed.includes(rule))) return superClusterOf(tested);
    // Only the server that applies the rules can tell that nobody listens behind them.
    return operation === "no responders" && this.draw.chance(70) ? at : undefined;
  }

  /** When nats-server reloads its stream imports, it updates the subscriptions of its own clients, but not
   *  those of its leaf nodes. Isthmus updates both. */
  #survivesReloads({ server, account }: Client, { kind, names, at }: Channel): boolean {
    if (kind === "service" || account === names[0]!.account) return true;
    return at.every((name) => superClusterOf(siteOf(this.sites, server)).includes(name));
  }

  #jetStream(operation: Step["operation"], path: Path) {
    const { draw, sites } = this;
    const namesOf = (filter: (site: Site) => unknown): string[] =>
      sites.filter(filter).map(({ name }) => name);
    // The client creates a copy in the JetStream of its own site.
    const isCopy = operation === "mirror" || operation === "source";
    if (path === "import") {
      const { account, owner, home, at, apiPrefix } = draw.of(this.#jetStreamImports);
      const allowed = this.#hasSidecars ? at : namesOf(({ store }) => store || !isCopy);
      return { client: this.#client(account, allowed), owner, home: home.name, apiPrefix, importedAt: at[0] };
    }
    const owner = draw.of(ACCOUNTS);
    const home = draw.of(sites.filter(({ store, domain }) => store && (domain || path === "direct")));
    const allowed = namesOf((site) =>
      path === "direct" ? sharesJetStream(site, home) : site !== home && (site.store || !isCopy),
    );
    const apiPrefix = path === "direct" ? "$JS.API" : `$JS.${home.domain}.API`;
    return { client: this.#client(owner, allowed), owner, home: home.name, apiPrefix };
  }

  #system() {
    const client: Client = { ...this.#client(SYSTEM_ACCOUNT), user: "app" };
    const network = systemNetworkOf(this.sites, siteOf(this.sites, client.server));
    const connected = this.sites
      .filter((site) => systemNetworkOf(this.sites, site) === network)
      .map(({ name }) => name);
    return { client, target: this.#client(this.draw.of(ACCOUNTS), connected) };
  }

  /** nats-server cannot reload the restrictions of leaf node connections. */
  #reload() {
    const permissions = this.rules.filter((rule) => rule.kind === "permissions" && rule.user === "limited");
    const reloadable = [...this.#channels.flatMap(({ rules }) => rules), ...permissions];
    this.#removed = reloadable.filter(() => this.draw.chance(15));
    return { without: this.#removed };
  }

  /** A client at one of these sites, or at any. Clients of Isthmus itself are the most frequent. */
  #client(account: string, at?: readonly string[], draw = this.draw): Client {
    const sites = this.sites.filter(({ name, isSidecar }) => !isSidecar && (at?.includes(name) ?? true));
    const site = draw.of([...sites, ...sites.filter(({ isTested }) => isTested)]);
    return { server: draw.of(serversOf(site)), account, user: draw.chance(20) ? "limited" : "app" };
  }
}
