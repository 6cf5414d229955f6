// The format of a presence subscription, with which the active server announces itself in its cluster.
//
//   $LDS.REGION.<name>.<cluster>.<hub>.<term>.<regions>.<nonce>.<repliesTo>.<MAC>
//
// A nats-server passes interest below `$LDS.` to all leaf nodes of the account, whatever their permissions,
// and removes it when the connection ends. Source: leafnode.md §6.
//
// Clients can subscribe there too, so the subscription alone means little. Two mechanisms make it
// trustworthy. A *probe* is such a subscription without a term, and the active server *replies* by repeating
// the probe's nonce in its own subscription: only a leaf node that is alive can do that. The MAC shows which
// server it is.

import { digest } from "../../../lib/digest.ts";
import { gatewayOf } from "../../../lib/region-name.ts";
import { PRESENCE_PREFIX } from "../../../protocol/subject/reserved.ts";
import type { HubIdentity } from "../../leaf/fence.ts";

const TOKEN_COUNT = 8;
const EMPTY = "-";
/** Longer subjects are ignored, so that a reply always fits into a control line. */
const SUBJECT_CHARACTERS_MAX = 2_048;
const NONCE = /^\w{1,32}$/;

export interface Presence extends HubIdentity {
  /** The author's election term, or null in a probe. */
  readonly term: number | null;
  /** hash6() of the author's region, and of the regions with which it exchanges messages of the account. */
  readonly regions: readonly string[];
  /** A random value, which is new for each probe and for each connection that forwards. */
  readonly nonce: string;
  /** The nonce of the probe that this subscription replies to; "" for none. */
  readonly repliesTo: string;
}

/** Returns the subject of a presence subscription. `key` is the MAC key that the author sends in its
 *  heartbeats. */
export function presenceSubject(
  { name, cluster, hub, term, regions, nonce, repliesTo }: Presence,
  key: string,
): string {
  const texts = [name, cluster, hub, String(term ?? ""), regions.join("_"), nonce, repliesTo];
  const content = PRESENCE_PREFIX + texts.map(tokenOf).join(".");
  return `${content}.${digest(key, content)}`;
}

export function hasValidMac(subject: string, key: string): boolean {
  const dot = subject.lastIndexOf(".");
  return subject.slice(dot + 1) === digest(key, subject.slice(0, dot));
}

/** Parses a presence subject; returns null for any other subject. */
export function readPresence(subject: string): Presence | null {
  if (!subject.startsWith(PRESENCE_PREFIX) || subject.length > SUBJECT_CHARACTERS_MAX) return null;
  const texts = subject.slice(PRESENCE_PREFIX.length).split(".").map(textIn);
  const [name = "", cluster = "", hub = "", term = "", regions = "", nonce = "", repliesTo = ""] = texts;
  if (texts.length !== TOKEN_COUNT || hub === "" || !/^\d{0,15}$/.test(term) || !NONCE.test(nonce))
    return null;
  // Only sidecars have such a cluster name. A forged subscription must not make us fence other leaf nodes.
  if (gatewayOf(cluster) === cluster) return null;
  const number = term === "" ? null : Number(term);
  return { name, cluster, hub, term: number, regions: regions.match(/[^_]+/g) ?? [], nonce, repliesTo };
}

/** Escapes the characters that have a meaning in subjects. */
function tokenOf(text: string): string {
  return text.replace(/[%.*> ]|^-$/g, (found) => `%${found.charCodeAt(0).toString(16)}`) || EMPTY;
}

function textIn(token: string): string {
  if (token === EMPTY) return "";
  return token.replace(/%([23][\da-f])/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
}
