// /explainz shows who would receive a message, through which rule and connection, and how many bytes would be
// sent. It uses the same resolver as real messages, but changes no counters.

import { Kind, Source } from "../../connection/session/kind.ts";
import { bytesOf, textOf, truncatedText } from "../../lib/bytes.ts";
import { IMPORT_DEPTH_MAX } from "../../lib/limits.ts";
import { routingPrefixBytes } from "../../protocol/subject/reserved.ts";
import { isPublishable } from "../../protocol/subject/subject.ts";
import { GLOBAL_ACCOUNT } from "../../router/auth/configured-users.ts";
import type { Subscription } from "../../router/client/subscriptions.ts";
import type { LeafSession } from "../../router/leaf/session.ts";
import type { ServiceImport } from "../../router/routing/imports/imports.ts";
import { type Addresses, isJetStreamCallOnBehalf } from "../../router/routing/imports/on-behalf.ts";
import {
  isMemberSkipped,
  isSkipped,
  isWanted,
  type Origin,
  originBehindService,
} from "../../router/routing/receivers/origin.ts";
import { Resolver } from "../../router/routing/receivers/resolve.ts";
import type {
  ImportedLeaf,
  ImportedSubscription,
  ImportTargets,
  LeafTarget,
  QueueTarget,
  RouteTarget,
  TargetSet,
} from "../../router/routing/receivers/targets.ts";
import type { Core } from "../../server/router-core.ts";
import type {
  ExplainedQueue,
  ExplainedReceiver,
  ExplainedReply,
  ExplainedSubject,
  Explainz,
  MappedReceivers,
  ServiceReceivers,
} from "../api/shapes/explainz.ts";
import { declared, type OptionValue, parsed, text, uint } from "../query/options.ts";
import { QueryError } from "../query/query.ts";
import { head, omitEmpty } from "../query/response.ts";
import type { Sliced } from "../query/slices.ts";
import type { MonitorSource } from "../query/source.ts";
import { problemsOfAccount } from "../status/problems/problems.ts";
import { linkedLeafs } from "./connection.ts";
import {
  Cost,
  deniedRegions,
  type ExplainedMessage,
  explainedRegion,
  explainGateways,
  type Patterns,
  patternsOf,
  taggingRegions,
} from "./explainz-remotes.ts";
import { explainTunnel } from "./explainz-tunnel.ts";
import { standbyOf } from "./region.ts";

/** The maximum number of clients, members or links that are listed for each kind. The rest are only
 *  counted. */
const LIST_MAX = 256;

/** The maximum number of subjects explained in all accounts together, because mappings and imports can fan
 *  out. */
const EXPLAINED_MAX = 256;

/** Source of the message. A message from a gateway is not forwarded to other gateways. */
const FROM = {
  client: Source.Local,
  leaf: Source.Local,
  gateway: Source.Gateway,
  route: Source.Route,
} as const;

export const EXPLAINZ_OPTIONS = declared({
  from: parsed(text("from"), (from) => sourceNamed(from || "client")),
  /** The name of the sending leaf node or hub. It implies `from=leaf`. */
  leaf: text("leaf"),
  account: parsed(text("acc"), (name) => name || GLOBAL_ACCOUNT),
  subject: parsed(text("subject"), (subject) => literal("subject", subject)),
  /** "" if the message has no reply subject. */
  reply: parsed(text("reply"), (reply) => reply && literal("reply", reply)),
  /** Payload size in bytes. */
  size: uint("size"),
});

type ExplainzOptions = OptionValue<typeof EXPLAINZ_OPTIONS>;

function sourceNamed(from: string): Explainz["from"] {
  if (Object.hasOwn(FROM, from)) return from as keyof typeof FROM;
  throw new QueryError(`from must be client, leaf, gateway or route, not ${JSON.stringify(from)}`);
}

function literal(option: string, subject: string): string {
  const bytes = bytesOf(subject);
  if (isPublishable(bytes, 0, bytes.length)) return subject;
  throw new QueryError(`${option} must be valid and without wildcards: ${subject}`);
}

export function* explainz(source: MonitorSource, options: ExplainzOptions): Sliced<Explainz> {
  const { core } = source;
  const { account: name, subject, reply, leaf, size } = options;
  const from = leaf === "" ? options.from : "leaf";
  if (core.isTunnel) {
    const message = { account: name, subject, from, size };
    const problems = problemsOfAccount(core, name);
    return {
      ...head(source),
      ...message,
      ...omitEmpty({ problems }),
      ...explainTunnel(core, { ...message, reply }),
    };
  }
  const account = core.accounts.idOf(name);
  if (!core.hasAccount(account)) throw new QueryError(`Account ${name} does not exist`);
  const message = { reply: bytesOf(reply), size, isMapped: isMapped(core, account, reply) };
  const tagged = taggingRegions(core, account, message.reply, FROM[from]);
  const sender = from === "leaf" ? senderOf(core, account, leaf) : null;
  const explainer = new Explainer(core, subject, message, sender);
  const explained = yield* explainer.explain(account, bytesOf(subject), FROM[from], 0);
  // In a sidecar, `from=client` means a client of the cluster. The cluster's stream imports do not affect
  // messages from our own leaf nodes.
  const isFromCluster = from === "client" || (sender !== null && leadsToHub(sender));
  const imports = core.inspector.blockingImports(name, bytesOf(subject));
  const blockedBy = imports.filter(({ type }) => type !== "stream" || isFromCluster || from === "gateway");
  const isBlocked = isFromCluster && blockedBy.some(({ type }) => type === "stream");
  // The sidecar drops a blocked message, so no region gets it.
  const unreached = explained.gateways?.map(({ name }) => explainedRegion(name, "imported", {}));
  const found = isBlocked ? omitEmpty({ gateways: unreached }) : explained;
  return {
    ...head(source),
    account: name,
    subject,
    from,
    size,
    ...omitEmpty({ leaf: sender?.peer.serverName, standby_of: standbyOf(core, name) }),
    ...omitEmpty({
      problems: problemsOfAccount(core, name),
      blocked_by: blockedBy,
    }),
    ...(reply === "" ? {} : { reply: replyFields(reply, message.isMapped, tagged) }),
    ...found,
    receivers: isBlocked ? 0 : explainer.cost.receivers,
    bytes: isBlocked ? 0 : explainer.cost.bytes,
  };
}

/**
 * Returns the leaf node connection with this name, or throws QueryError. If `name` is "", returns a
 * connection to a hub, or else the oldest connection, or null if the account has none.
 */
function senderOf(core: Core, account: number, name: string): LeafSession | null {
  const links = linkedLeafs(core).filter((link) => link.account === account);
  if (name === "") return links.find(leadsToHub) ?? links[0] ?? null;
  const named = links.find(({ peer }) => peer.serverName === name);
  if (named !== undefined) return named;
  const where = `account ${core.accounts.text(account)}`;
  throw new QueryError(
    `no leaf node ${JSON.stringify(name)} is connected in ${where}; /leafz lists the names`,
  );
}

function leadsToHub(link: LeafSession): boolean {
  return !link.peer.isSpoke;
}

class Explainer {
  readonly cost = new Cost();
  readonly #resolver: Resolver;
  readonly #published: Addresses;
  /** The `exportKey` of each service import that the message has passed so far. */
  readonly #exports = new Set<string>();
  #left = EXPLAINED_MAX;

  constructor(
    private readonly core: Core,
    subject: string,
    private readonly message: ExplainedMessage,
    private readonly sender: LeafSession | null,
  ) {
    this.#resolver = new Resolver(core);
    const buf = Buffer.concat([bytesOf(subject), message.reply]);
    const subjectTo = buf.length - message.reply.length;
    this.#published = { buf, subjectFrom: 0, subjectTo, replyFrom: subjectTo, replyTo: buf.length };
  }

  /** `depth` is the number of service imports that the message has passed so far. `isMapped` is true if the
   *  account's mappings have already been applied. */
  *explain(
    account: number,
    subject: Uint8Array,
    source: Source,
    depth: number,
    isMapped = false,
  ): Sliced<ExplainedSubject> {
    yield;
    const { core } = this;
    if (depth > IMPORT_DEPTH_MAX || --this.#left < 0) return { ends: "too many service imports in a row" };
    const maps = source === Source.Local && !isMapped;
    const mapping = maps ? core.traffic.mappingOf(account, subject, 0, subject.length) : undefined;
    if (mapping !== undefined) {
      const mapped: MappedReceivers[] = [];
      for (const { to, percent } of mapping.choices(subject, 0, subject.length, core.random)) {
        const found = yield* this.explain(account, to, source, depth, true);
        mapped.push({ subject: textOf(to), percent, ...found });
      }
      return { mapping: { by: textOf(mapping.source), to: mapped } };
    }
    const { sender } = this;
    if (
      depth > 0 &&
      sender !== null &&
      isJetStreamCallOnBehalf(subject, this.#published, this.#published, sender)
    )
      return { ends: "a leaf node can call JetStream through an import only with an ordinary reply subject" };
    const except = this.#exceptAt(depth);
    const all = this.#resolver.resolve(
      account,
      source,
      subject,
      0,
      subject.length,
      depth === 0 ? this.sender : null,
    );
    const set =
      depth === 0 ? all : this.#resolver.withoutStreamImports(all, account, subject, 0, subject.length);
    const patterns = yield* patternsOf(core, account, subject); // Reads the store before its first yield.
    const shown = textOf(subject);
    const queues: ExplainedQueue[] = [];
    for (const queue of set.queues) {
      const imported = set.imports?.groups.get(queue);
      queues.push(...this.#queue(queue, imported ?? [], except, shown));
      yield;
    }
    const routes = set.routes.filter((target) => isWanted(target, except?.originKey ?? ""));
    return omitEmpty({
      denied: source === Source.Gateway ? deniedRegions(core, account, subject, this.message.reply) : [],
      clients: this.#firstOf(set.plain.filter(isSubscribed), (subscription) =>
        this.#client(subscription, shown),
      ),
      clients_total: set.plain.length,
      queues,
      routes: this.#firstOf(routes, (target) => ({
        ...serverNames(target),
        bytes: this.cost.route(core.accounts.text(account), shown, this.message),
      })),
      leafs: this.#leafs(set, patterns, except, shown),
      gateways: explainGateways(core, account, subject, set, source, patterns, this.message, this.cost),
      ...(set.imports === null ? {} : yield* this.#imports(set.imports, depth)),
    });
  }

  /** Returns the connection that must not get the message back, or null if there is none. `depth` is the
   *  number of service imports that the message has passed. */
  #exceptAt(depth: number): Origin | null {
    const { sender } = this;
    return sender === null || depth === 0 ? sender : originBehindService(sender);
  }

  #client(subscription: Subscription, subject: string): ExplainedReceiver {
    const { session, name: sid } = subscription;
    return {
      cid: session.id,
      ...omitEmpty({ name: truncatedText(session.clientName), user: session.user }),
      sid,
      by: textOf(this.core.subscriptions.subject(subscription)),
      bytes: this.cost.client(subject, sid, this.message),
      ...(session.egress.full ? { slow: true } : {}),
    };
  }

  /** Explains a queue group; empty if it has no usable member. Clients are preferred to leaf nodes. */
  #queue(
    queue: QueueTarget,
    imported: readonly ImportedSubscription[],
    except: Origin | null,
    subject: string,
  ): ExplainedQueue[] {
    const { name, members, routes } = queue;
    const leafs = queue.leafs.filter((member) => !isMemberSkipped(member, except));
    const all = [...members, ...imported.map(({ subscription }) => subscription)].filter(isSubscribed);
    if (all.length + routes.length + leafs.length === 0) return [];
    const [one] = all;
    const shown: ExplainedQueue = {
      queue: textOf(name),
      bytes:
        one === undefined
          ? this.cost.leaf(subject, this.message)
          : this.cost.client(subject, one.name, this.message),
      ...omitEmpty({
        members: all.slice(0, LIST_MAX).map((subscription) => this.#member(subscription)),
        members_total: all.length,
        routes: routes.slice(0, LIST_MAX).map(({ target, weight }) => ({ ...serverNames(target), weight })),
        leafs: leafs.slice(0, LIST_MAX).map(({ target, weight }) => ({ ...serverNames(target), weight })),
      }),
      chosen: chosenOf(all.length, routes.length),
    };
    return [shown];
  }

  #member(subscription: Subscription): ExplainedReceiver {
    const { session, name: sid } = subscription;
    const by = textOf(this.core.subscriptions.subject(subscription));
    return { cid: session.id, ...omitEmpty({ name: truncatedText(session.clientName) }), sid, by };
  }

  /** Explains the leaf nodes with plain interest. Queue members are listed with their queue groups
   *  instead. */
  #leafs(set: TargetSet, patterns: Patterns, except: Origin | null, subject: string): ExplainedReceiver[] {
    const reached = new Set(set.leafs.map(({ session }) => session.id));
    const plain = this.#firstOf(
      set.leafs.filter((target) => target.plain && !isSkipped(target, except)),
      (target) => ({
        ...serverNames(target),
        by: patterns.of(target.session.id),
        bytes: this.cost.leaf(subject, this.message),
        ...(target.session.egress.full ? { slow: true } : {}),
      }),
    );
    const refused = patterns.leafs().filter((id) => {
      const link = this.core.leaf(id);
      return !reached.has(id) && link?.closing === null && link.originKey !== except?.originKey;
    });
    return [
      ...plain,
      ...refused.slice(0, LIST_MAX).map((id) => ({
        lid: id,
        name: this.core.leaf(id)!.peer.serverName,
        by: patterns.of(id),
        refused: "denied by its permissions",
      })),
    ];
  }

  /** Explains the message as one of the exporting account, with that account's mappings. */
  *#service(
    { exporter, exportKey }: ServiceImport,
    subject: Uint8Array,
    depth: number,
  ): Sliced<ExplainedSubject> {
    if (this.#exports.has(exportKey)) return { ends: "the request has already reached this export" };
    this.#exports.add(exportKey);
    const explained = yield* this.explain(exporter, subject, Source.Local, depth + 1);
    this.#exports.delete(exportKey);
    return explained;
  }

  *#imports(imports: ImportTargets, depth: number): Sliced<ExplainedSubject> {
    const { core } = this;
    const { services, answers, clients, leafs } = imports;
    const getsCopy = ({ target }: ImportedLeaf): boolean =>
      target.plain && !isSkipped(target, this.#exceptAt(depth));
    const explained: ServiceReceivers[] = [];
    for (const { service, subject } of services) {
      if (subject === null) continue;
      explained.push({
        account: core.accounts.text(service.exporter),
        subject: textOf(subject),
        by: textOf(service.local),
        ...(yield* this.#service(service, subject, depth)),
      });
    }
    return omitEmpty({
      imported_clients: this.#firstOf(
        clients.filter(({ subscription }) => isSubscribed(subscription)),
        ({ subscription, subject }) => ({
          account: core.accounts.text(subscription.session.account),
          subject: textOf(subject),
          ...this.#client(subscription, textOf(subject)),
        }),
      ),
      imported_leafs: this.#firstOf(leafs.filter(getsCopy), (leaf) => this.#importedLeaf(leaf)),
      services: explained,
      answers: answers ? "this is the reply to an imported service request" : "",
    });
  }

  #importedLeaf({ target, subject }: ImportedLeaf): ExplainedReceiver {
    return {
      ...serverNames(target),
      account: this.core.accounts.text(target.session.account),
      subject: textOf(subject),
      bytes: this.cost.leaf(textOf(subject), this.message),
    };
  }

  /** Explains the first LIST_MAX receivers, and estimates the cost of the rest from their average. */
  #firstOf<T>(all: readonly T[], show: (one: T) => ExplainedReceiver): ExplainedReceiver[] {
    const shown = all.slice(0, LIST_MAX).map(show);
    const bytes = shown.reduce((sum, { bytes: each }) => sum + Number(each), 0);
    this.cost.more(all.length - shown.length, shown.length === 0 ? 0 : bytes / shown.length);
    return shown;
  }
}

/** False if the subscription was removed after the receivers were looked up. */
function isSubscribed({ row }: Subscription): boolean {
  return row !== 0;
}

function serverNames({ session }: LeafTarget | RouteTarget): ExplainedReceiver {
  if (session.kind === Kind.Route) return { rid: session.id, name: session.peer.serverName };
  return { lid: session.id, name: truncatedText(session.peer.serverName), is_spoke: !session.peer.isSpoke };
}

function chosenOf(clients: number, routes: number): string {
  if (routes > 0) return "a random member of this cluster";
  return clients > 0 ? "a random local member" : "a leaf node, chosen by weight";
}

/** Whether the reply gets a routed reply prefix when the message leaves by a gateway. Source: gateway.md
 *  §4.3. */
function isMapped(core: Core, account: number, reply: string): boolean {
  const bytes = bytesOf(reply);
  if (bytes.length === 0 || routingPrefixBytes(bytes, 0, bytes.length) > 0) return false;
  return core.replyWindow.covers(account, bytes, 0, bytes.length, core.now());
}

function replyFields(reply: string, mapped: boolean, tagged: readonly string[]): ExplainedReply {
  const why = mapped
    ? "it matches a recent subscription that remote clusters may not know yet"
    : "remote clusters know the subscription";
  return { subject: reply, mapped, why, ...omitEmpty({ tagged }) };
}
