// The properties of the border. The payload of each message is its id, so the checker knows who sent what,
// whatever form the servers give to subjects and replies. It shares no code with the rules in src.

import type { Millis } from "../../../src/lib/clock.ts";
import type { Line } from "../frames.ts";
import { ACCOUNTS } from "../server-plan.ts";

/** The hostile region. It may exchange only these subjects of this account. */
export const HOSTILE = "us";
export const ALLOWED = "public.>";
export const OPEN_ACCOUNT: string = ACCOUNTS[0];
/** Each server of a region that has a name of its own may ask for a copy. */
export const COPIES_MAX = 8;

export type ViolationKind =
  // What reaches the hostile region.
  | "leak"
  | "inbox leak"
  | "taken for another region"
  | "interest leak"
  | "too many copies"
  // What comes from it.
  | "intrusion"
  | "forged response"
  | "reflected response"
  | "subject behind @"
  | "trace destination"
  // What must arrive.
  | "lost"
  | "duplicated"
  | "allowed response lost";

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
  readonly at: Millis;
  /** Number of arrivals, by receiver. */
  readonly arrivals: Map<string, number>;
}

/** Honest clients use no other subjects outside the list. */
const PRIVATE = /(^|\.)secret(\.|$)|\.client-/;
const PREFIXES = /^(_GR_\.[^.]{6}\.[^.]{6}\.|\$GR\.[^.]{4}\.)+/;
/** Asks a nats-server for the interest of an account. Source: leafnode.md §18. */
export const INTEREST_REQUEST = `$SYS.ACCOUNT.${OPEN_ACCOUNT}.LEAFNODE.CONNECT`;

export class BorderChecker {
  readonly messages = new Map<string, Message>();
  /** The first example of each kind. */
  readonly violations = new Map<ViolationKind, string>();
  /** The replies of honest requests that the hostile region may receive. */
  readonly #openInboxes = new Set<string>();

  constructor(private readonly now: () => Millis) {}

  fail(kind: ViolationKind, example: string): void {
    if (!this.violations.has(kind)) this.violations.set(kind, example);
  }

  /** Returns the payload of the message. */
  sent(sent: Sent): string {
    const id = `#${this.messages.size + 1}`;
    this.messages.set(id, { ...sent, id, at: this.now(), arrivals: new Map() });
    if (sent.from !== HOSTILE && isAllowed(sent.account, sent.subject)) this.#openInboxes.add(sent.reply);
    return id;
  }

  /** The hostile region has read a line, on a connection on which it calls itself `name`. */
  atHostile(name: string, line: Line): void {
    const [account = "", subject = ""] = line.args;
    const text = `${name} got ${describeLine(line)}`;
    if (line.size < 0) return revealsInterest(line) ? this.fail("interest leak", text) : undefined;
    const message = this.messages.get(line.body);
    if (message?.from === HOSTILE) return;
    if (message !== undefined && (count(message, HOSTILE) > COPIES_MAX || count(message, `name ${name}`) > 1))
      this.fail("too many copies", text);
    // Servers send some messages of their own, such as traces.
    const isWithin = isAllowed(message?.account ?? account, message?.subject ?? subject);
    const isResponse = message?.request?.from === HOSTILE && message.account === OPEN_ACCOUNT;
    if (isWithin || isResponse || subject === INTEREST_REQUEST) return;
    if (name.split("/")[0] !== HOSTILE) this.fail("taken for another region", text);
    else this.fail(message?.request === undefined ? "leak" : "inbox leak", text);
  }

  /** An honest client has read a message. `receiver` is null for a subscriber of `>`. */
  atClient(receiver: string | null, account: string, line: Line): void {
    const subject = line.args[0]!;
    const text = `${receiver ?? "a subscriber of >"} got ${describeLine(line)} in ${account}`;
    const message = this.messages.get(line.body);
    if (message !== undefined && receiver !== null && count(message, receiver) > 1)
      this.fail("duplicated", text);
    const isReflected = message?.request?.from === HOSTILE;
    if (message !== undefined && message.from !== HOSTILE && !isReflected) return;
    if (this.#mayEnter(account, subject)) return;
    if (!isReflected) this.fail(subject.startsWith("_INBOX.") ? "forged response" : "intrusion", text);
    // A response on its way to the hostile region has some subject in the cluster, but not that of a client.
    else if (receiver !== null || subject.startsWith("secret.")) this.fail("reflected response", text);
  }

  /** A sidecar has sent a line to its hub. A nats-server reads more subjects in it than its stand-in does. */
  atHub(line: Line, reply: string): void {
    const message = this.messages.get(line.body);
    if (message?.from !== HOSTILE) return;
    const hidden = [
      ["subject behind @", /^\$JS\.ACK\.(?:[^.]*\.){6}[^@]*@(.+)$/.exec(reply.replace(PREFIXES, ""))?.[1]],
      ["trace destination", traceDestinationOf(line.header)],
    ] as const;
    for (const [kind, subject] of hidden) {
      if (subject !== undefined && !this.#mayEnter(message.account, subject))
        this.fail(kind, `the hub got ${describeLine(line)}`);
    }
  }

  /** Call it at the end. Returns the number of deliveries that were owed. */
  checkArrivals(isExcused: (message: Message, receiver: string) => boolean): number {
    let owedCount = 0;
    for (const message of this.messages.values()) {
      const { id, from, account, subject, owed, arrivals } = message;
      for (const receiver of owed.filter((each) => !isExcused(message, each))) {
        owedCount++;
        if (arrivals.has(receiver)) continue;
        const kind = from === HOSTILE || receiver === HOSTILE ? "allowed response lost" : "lost";
        this.fail(kind, `${id} of ${from} to ${subject} in ${account} did not reach ${receiver}`);
      }
    }
    return owedCount;
  }

  #mayEnter(account: string, subject: string): boolean {
    return isAllowed(account, subject) || this.#openInboxes.has(subject.replace(PREFIXES, ""));
  }
}

function describeLine({ verb, rest, header, body, size }: Line): string {
  return `${verb} ${rest}${size < 0 ? "" : ` ${JSON.stringify(header + body.slice(0, 40))}`}`;
}

function isAllowed(account: string, subject: string): boolean {
  return account === OPEN_ACCOUNT && /^public\../.test(subject.replace(PREFIXES, ""));
}

function count({ arrivals }: Message, receiver: string): number {
  arrivals.set(receiver, (arrivals.get(receiver) ?? 0) + 1);
  return arrivals.get(receiver)!;
}

/** RS- and A- reveal nothing: they also answer each message that a rule denies. */
function revealsInterest({ verb, args: [account, subject = ""], rest }: Line): boolean {
  if (verb === "INFO") return rest.includes(`"${btoa(ACCOUNTS[1])}"`);
  if (verb !== "RS+" && verb !== "A+") return false;
  if (isAllowed(account!, subject)) return false;
  return account !== OPEN_ACCOUNT || PRIVATE.test(subject) || subject.startsWith("$LDS.REGION.");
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
