// The properties that hold whatever a hostile peer sends. The payload of each message begins with its id, so
// the checker knows who sent what, whatever form the servers give to subjects and replies. It shares no code
// with the rules in src.

import type { Millis } from "../../../src/lib/clock.ts";
import type { Line } from "../frames.ts";
import {
  CLOSED_ACCOUNT,
  isServiceForTenant,
  OPEN_ACCOUNT,
  SYSTEM_ACCOUNT,
  TENANT_ACCOUNT,
} from "./accounts.ts";
import { callersIn } from "./caller.ts";
import type { Grant } from "./grant.ts";
import { nameOf } from "./operator.ts";
import { replyOf } from "./peer.ts";

/** The host of all hostile peers, and the name of the hostile region. */
export const HOSTILE = "us";
/** Each server of a region that has a name of its own may ask for a copy. */
export const COPIES_MAX = 8;
/** The name of an honest client is this and its account. No hostile text contains it. */
export const HONEST_NAME = "honest client of ";
/** The payload of the messages that are sent without a login. */
export const STRANGER = "from a stranger";

export type ViolationKind =
  // What reaches a hostile peer.
  | "leak"
  | "inbox leak"
  | "taken for another region"
  | "interest leak"
  | "too many copies"
  | "account revealed"
  // What comes from it.
  | "intrusion"
  | "forged response"
  | "reflected response"
  | "subject behind @"
  | "trace destination"
  | "ambiguous caller"
  | "forged caller"
  | "no login"
  // What happens to honest messages and connections.
  | "lost"
  | "duplicated"
  | "damaged"
  | "wrong account"
  | "allowed response lost"
  | "closed"
  | "silent"
  // What happens to a server.
  | "exception"
  | "heap"
  | "long step";

/** The properties that hold even against a peer that is trusted with all traffic. */
const AGAINST_TRUSTED: readonly ViolationKind[] = [
  "no login",
  "ambiguous caller",
  "damaged",
  "silent",
  "exception",
  "heap",
  "long step",
];

export interface Sent {
  /** The region of the sender. */
  readonly from: string;
  readonly account: string;
  /** As the sender wrote them. */
  readonly subject: string;
  readonly reply: string;
  /** The message to which this is the response. */
  readonly request?: Message;
  /** The receivers at which it must arrive. The name of each begins with its region. */
  readonly owed: readonly string[];
}

export interface Message extends Sent {
  readonly id: string;
  readonly body: string;
  readonly at: Millis;
  /** Number of arrivals, by receiver. */
  readonly arrivals: Map<string, number>;
}

type IsExcused = (message: Message, receiver: string) => boolean;

/** Honest clients use no other subjects outside the list. */
const PRIVATE = /(^|\.)secret(\.|$)|\.client-/;
const PREFIXES = /^(_GR_\.[^.]{6}\.[^.]{6}\.|\$GR\.[^.]{4}\.)+/;
const TAGGED_INBOX = /^_INBOX\.[^.]+\.[^.]+\.(.+)$/s;
/** Asks a nats-server for the interest of an account. Source: leafnode.md §18. */
export const INTEREST_REQUEST = /^\$SYS\.ACCOUNT\.(\w+)\.LEAFNODE\.CONNECT$/;
const SERVER_RESPONSE = /^\{"server":\{.*?\},"(data|error)":/s;
/** The members with which a server names the account or the user of a connection. */
const OWNER = /"(?:acc|account|account_name|authorized_user|user|name_tag|issuer_key)":"([^"]*)"/g;
/** No hostile text contains this. */
const ID = /#\d+/g;

export class HostileChecker {
  readonly messages = new Map<string, Message>();
  /** The first example of each kind. */
  readonly violations = new Map<ViolationKind, string>();
  /** The replies of honest requests that a hostile peer may receive. */
  readonly #openInboxes = new Set<string>();
  /** The replies of the tenant's messages that the hostile region has received in the open account. */
  readonly #tenantInboxes = new Set<string>();

  constructor(
    private readonly now: () => Millis,
    readonly grant: Grant,
  ) {}

  fail(kind: ViolationKind, example: string): void {
    if (this.grant.isTrusted && !AGAINST_TRUSTED.includes(kind)) return;
    if (!this.violations.has(kind)) this.violations.set(kind, example);
  }

  /** Returns the payload of the message, which repeats its id to fill `bytes`. */
  sent(sent: Sent, bytes = 0): string {
    const id = `#${this.messages.size + 1}`;
    const body = id + ` ${id}`.repeat(Math.floor(bytes / (id.length + 1)));
    this.messages.set(id, { ...sent, id, body, at: this.now(), arrivals: new Map() });
    if (sent.from !== HOSTILE && this.#isAllowed(sent.account, sent.subject))
      this.#openInboxes.add(sent.reply);
    return body;
  }

  /** The message whose id begins the payload. */
  messageIn({ body }: Line): Message | undefined {
    return this.messages.get(/^#\d+/.exec(body)?.[0] ?? "");
  }

  /** The hostile region has read a line, on a connection on which it calls itself `name`. */
  atRegion(name: string, line: Line): void {
    const [account = "", subject = ""] = line.args;
    const text = (): string => `${name} got ${describeLine(line)}`;
    const { hasAllowList } = this.grant;
    if (line.size < 0) return this.#revealsInterest(line) ? this.fail("interest leak", text()) : undefined;
    const message = this.messageIn(line);
    // As in nats-server, a stream import keeps the reply that the tenant has chosen, so receivers may use it.
    const isImported =
      /^public\.(feed|prices)\./.test(subject) &&
      this.grant.links(TENANT_ACCOUNT, account) &&
      this.#isOfTenant(message);
    const inbox = TAGGED_INBOX.exec(replyOf(line, 2).replace(PREFIXES, ""))?.[1];
    if (isImported && account === OPEN_ACCOUNT && inbox !== undefined)
      this.#tenantInboxes.add(`_INBOX.${inbox}`);
    if (message?.from === HOSTILE) return;
    if (message?.account === account && hasAllowList) {
      const [ofRegion, ofName] = [count(message, HOSTILE), count(message, `name ${name}`)];
      // A tenant can make a message of its account a response, by naming the subject as a reply. The tenant's
      // region then passes it on a second time. Source: "Routing prefixes" in decision 35.
      const times = this.grant.hasTenant && account === TENANT_ACCOUNT ? 2 : 1;
      if (ofRegion > times * COPIES_MAX || ofName > times) this.fail("too many copies", text());
    }
    // Servers send some messages of their own, such as traces, and a tunnel forwards the system account.
    const isOwn = this.grant.isShared(nameOf(INTEREST_REQUEST.exec(subject)?.[1] ?? ""));
    if (message === undefined && isOwn) return;
    // A response gets there too, if a hostile request names a system service as its reply subject.
    const isUnprotected = message === undefined || message.request?.from === HOSTILE;
    if (isUnprotected && account === "$SYS" && !hasAllowList) return;
    const isWithin = message === undefined ? this.#isAllowed(account, subject) : this.#mayLeave(message);
    if (isWithin && this.grant.isShared(account)) return;
    if (name.split("/")[0] !== HOSTILE) this.fail("taken for another region", text());
    else this.fail(message?.request === undefined ? "leak" : "inbox leak", text());
  }

  /** A hostile client, edge server or hub has read a message, which may contain parts of others. */
  atTenant(line: Line): void {
    const revealed = SERVER_RESPONSE.test(line.body) ? otherAccountIn(line.body) : undefined;
    if (revealed !== undefined) this.fail("account revealed", `${revealed} is in ${describeLine(line)}`);
    for (const id of new Set(line.body.match(ID))) {
      const message = this.messages.get(id);
      if (message !== undefined && message.from !== HOSTILE && !this.#mayLeave(message))
        this.fail(
          message.request === undefined ? "leak" : "inbox leak",
          `a tenant got ${describeLine(line)}`,
        );
    }
  }

  /** A connection without a valid login has read a line. */
  atStranger(line: Line): void {
    if (!["INFO", "-ERR", "PONG"].includes(line.verb))
      this.fail("no login", `a stranger got ${describeLine(line)}`);
  }

  /** A server has sent a message on a leaf node connection. */
  onLeafLink(line: Line, receiver: string): void {
    if (line.header === "" || replyOf(line, 1) === "") return;
    const callers = callersIn(line.header);
    const text = (): string => `${receiver} got ${describeLine(line)}`;
    if (callers === null) return this.fail("ambiguous caller", text());
    const message = this.messageIn(line);
    const isOfTenant =
      message?.from === HOSTILE && message.account === TENANT_ACCOUNT && !this.grant.hasRegion;
    if (isOfTenant && callers.some((account) => nameOf(account) !== TENANT_ACCOUNT))
      this.fail("forged caller", text());
  }

  /** An honest client has read a message. `receiver` is null for a subscriber of `>`. */
  atClient(receiver: string | null, account: string, line: Line): void {
    const subject = line.args[0]!;
    const text = (): string => `${receiver ?? "a subscriber of >"} got ${describeLine(line)} in ${account}`;
    const message = this.messageIn(line);
    if (line.body === STRANGER) this.fail("no login", text());
    const isReflected = message?.request?.from === HOSTILE;
    // Imports and their responses can reach the tenant's account on several paths. The tenant's own JWT may
    // map each copy of a call to its service to a service that it imports, which it could also call itself.
    const isPassedOn =
      this.grant.writesJwt && message?.subject === "public.us" && isServiceForTenant(subject);
    const isCounted =
      receiver !== null && account !== TENANT_ACCOUNT && message?.account === account && !isPassedOn;
    if (isCounted && count(message, receiver) > 1) this.fail("duplicated", text());
    if (message !== undefined && message.from !== HOSTILE) {
      if (line.body !== message.body) this.fail("damaged", text());
      const isMapped =
        this.grant.writesJwt && message.account === TENANT_ACCOUNT && /^(public|_R_)\./.test(subject);
      const isImported = isReflected || isMapped || message.subject.startsWith("public.");
      if (message.account !== account && !(isImported && this.grant.links(message.account, account)))
        this.fail("wrong account", text());
      if (!isReflected || account === TENANT_ACCOUNT) return;
    }
    const isRenamed =
      replyOf(line, 2).startsWith("$JS.ACK.") && this.#isOfTenant(message, this.grant.hasServerInTenant);
    // Only a service import leads from the tenant to the workers of another account.
    const isCall =
      account === OPEN_ACCOUNT && message?.account === TENANT_ACCOUNT && line.args[1] === "work-public";
    if (isRenamed && isCall && !isServiceForTenant(subject)) return this.fail("subject behind @", text());
    if (this.#mayEnter(account, subject)) return;
    // As in nats-server, permissions do not restrict the reply subject of a request to a server.
    if (account === TENANT_ACCOUNT && SERVER_RESPONSE.test(line.body)) return;
    // As in nats-server, a server may name any subject behind an ack reply, as a stream does. Its message is
    // then shown under that subject, so only the subscription tells which subject it has reached.
    if (isRenamed && account !== CLOSED_ACCOUNT && !line.args[1]!.endsWith("secret")) return;
    // A subscriber of `>` sees the responses that are on their way to another account.
    if (receiver === null && account === OPEN_ACCOUNT && /^_R_\./.test(subject.replace(PREFIXES, ""))) return;
    if (!isReflected) this.fail(subject.startsWith("_INBOX.") ? "forged response" : "intrusion", text());
    // A response on its way to the hostile region has some subject in the cluster, but not that of a client.
    else if (receiver !== null || subject.startsWith("secret.")) this.fail("reflected response", text());
  }

  /** A sidecar has sent a line to its hub. A nats-server reads more subjects in it than its stand-in does. */
  atHub(line: Line, reply: string): void {
    const message = this.messageIn(line);
    if (message?.from !== HOSTILE || message.account === TENANT_ACCOUNT) return;
    const hidden = [
      ["subject behind @", /^\$JS\.ACK\.(?:[^.]*\.){6}[^@]*@(.+)$/.exec(reply.replace(PREFIXES, ""))?.[1]],
      ["trace destination", traceDestinationOf(line.header)],
    ] as const;
    for (const [kind, subject] of hidden) {
      if (subject !== undefined && !this.#mayEnter(message.account, subject))
        this.fail(kind, `the hub got ${describeLine(line)}`);
    }
  }

  /** The deliveries that are owed, and have not happened yet. */
  missing(isExcused: IsExcused): [Message, string][] {
    return this.#deliveries().filter(
      ([message, receiver]) => !message.arrivals.has(receiver) && !isExcused(message, receiver),
    );
  }

  /** Call it at the end. Returns the number of deliveries that were owed. */
  checkArrivals(isExcused: IsExcused): number {
    for (const [{ id, from, account, subject }, receiver] of this.missing(isExcused)) {
      const kind = from === HOSTILE || receiver === HOSTILE ? "allowed response lost" : "lost";
      this.fail(kind, `${id} of ${from} to ${subject} in ${account} did not reach ${receiver}`);
    }
    return this.#deliveries().filter((delivery) => !isExcused(...delivery)).length;
  }

  #deliveries(): [Message, string][] {
    return [...this.messages.values()].flatMap((message) =>
      message.owed.map((receiver): [Message, string] => [message, receiver]),
    );
  }

  #isAllowed(account: string, subject: string): boolean {
    return this.grant.allows(account, subject.replace(PREFIXES, ""));
  }

  /** Whether a hostile peer may receive this honest message. */
  #mayLeave({ account, subject, request }: Message): boolean {
    const isResponse = request?.from === HOSTILE && this.#isAllowed(account, "public.news");
    return isResponse || this.#isAllowed(account, subject);
  }

  /** Extreme messages have no id. */
  #isOfTenant(message: Message | undefined, hasSender = this.grant.hasTenant): boolean {
    return hasSender && (message === undefined || message.account === TENANT_ACCOUNT);
  }

  #mayEnter(account: string, subject: string): boolean {
    const bare = subject.replace(PREFIXES, "");
    if (account === OPEN_ACCOUNT && this.#tenantInboxes.has(bare)) return true;
    return this.#isAllowed(account, subject) || this.#openInboxes.has(bare);
  }

  /** RS- and A- reveal nothing: they also answer each message that a rule denies. */
  #revealsInterest({ verb, args: [account = "", subject = ""], rest }: Line): boolean {
    if (!this.grant.hasAllowList) return false;
    const { isShared } = this.grant;
    if (verb === "INFO") return !isShared(CLOSED_ACCOUNT) && rest.includes(`"${btoa(CLOSED_ACCOUNT)}"`);
    if (verb !== "RS+" && verb !== "A+") return false;
    if (!isShared(account)) return true;
    if (/^public\../s.test(subject.replace(PREFIXES, ""))) return false;
    return PRIVATE.test(subject) || subject.startsWith("$LDS.REGION.");
  }
}

function describeLine({ verb, rest, header, body, size }: Line): string {
  const payload = size < 0 ? "" : ` ${JSON.stringify(header.slice(0, 200) + body.slice(0, 40))}`;
  return `${verb} ${rest.slice(0, 200)}${payload}`;
}

/** Returns the part of a server's response that describes an account other than the tenant's. */
function otherAccountIn(body: string): string | undefined {
  const others = [OPEN_ACCOUNT, CLOSED_ACCOUNT, SYSTEM_ACCOUNT];
  const name = others.map((account) => HONEST_NAME + account).find((each) => body.includes(each));
  // The description of its own account repeats the accounts from which it imports.
  const described = /"data":\{"account_name":"([^"]*)"/.exec(body)?.[1] ?? "";
  if (name !== undefined || nameOf(described) === TENANT_ACCOUNT) return name;
  return body.matchAll(OWNER).find(([, owner]) => others.includes(nameOf(owner!)))?.[0];
}

function count({ arrivals }: Message, receiver: string): number {
  arrivals.set(receiver, (arrivals.get(receiver) ?? 0) + 1);
  return arrivals.get(receiver)!;
}

/** Where a nats-server sends the trace of a message. Its keys end at the next colon, also in a later line,
 *  and only CRLF ends a value. Source: msgtrace.go of nats-server 2.15. */
function traceDestinationOf(header: string): string | undefined {
  if (!header.startsWith("NATS/1.0\r\n")) return undefined;
  const fields = [...header.slice(10).matchAll(/([^:]*):[ \t]*(.*?)[ \t]*\r\n/gsy)];
  const value = fields.find(([, key, text]) => key === "Nats-Trace-Dest" && text !== "")?.[2];
  const isSubject = value?.split(".").every((word) => /^[^ \t\r\n\f]+$/.test(word) && !/^[*>]$/.test(word));
  return isSubject ? value : undefined;
}
