// The mark: interest by which a server shows in its cluster that it carries an account, or asks who does.
//
//   $LDS.REGION.<name>.<cluster>.<hub>.<term>.<regions>.<nonce>.<answers>.<proof>
//
// A nats-server passes interest below `$LDS.` to all leaf nodes of the account, whatever their permissions,
// and removes it when the connection ends. Source: leafnode.md §6. Clients can subscribe there too, so a mark
// alone means little. An answer to a question shows that its author is a leaf node, and alive. The proof
// shows which server it is.

import { digest } from "../lib/digest.ts";

export const PRESENCE_PREFIX = "$LDS.REGION.";

const TOKENS = 8;
const EMPTY = "-";
/** Longer subjects are no marks, so that an answer always fits into a protocol line. */
const MARK_CHARACTERS_MAX = 2_048;
const NONCE = /^\w{1,32}$/;

/** The names with which a server logs in at the cluster. The fence needs both. */
export interface HubLogin {
  readonly name: string;
  readonly cluster: string;
}

/** A login at one server of the cluster, by its id. */
export interface HubSeat extends HubLogin {
  readonly hub: string;
}

export interface Mark extends HubSeat {
  /** null: the mark is a question. */
  readonly term: number | null;
  /** hash6() of the author's region, and of those with which it exchanges messages of the account. */
  readonly regions: readonly string[];
  /** Random: new for each question, and for each connection that carries. */
  readonly nonce: string;
  /** The nonce of the last question; "" for none. */
  readonly answers: string;
}

/** The cluster name for logins at hubs. A hub hides leaf nodes of one cluster from each other, so `tag` must
 *  differ even for two servers that have the same names by mistake. */
export const loginCluster = (gateway: string, tag: string): string => `${gateway}(${tag})`;

/** Returns the gateway name in such a cluster name, and any other name as it is. */
export const gatewayOf = (cluster: string): string => cluster.replace(/\([^(]*\)$/, "");

/** `key`: that of the author's heartbeats. */
export function presenceSubject(
  { name, cluster, hub, term, regions, nonce, answers }: Mark,
  key: string,
): string {
  const texts = [name, cluster, hub, String(term ?? ""), regions.join("_"), nonce, answers];
  const said = PRESENCE_PREFIX + texts.map(tokenOf).join(".");
  return `${said}.${digest(key, said)}`;
}

export function isProved(subject: string, key: string): boolean {
  const dot = subject.lastIndexOf(".");
  return subject.slice(dot + 1) === digest(key, subject.slice(0, dot));
}

/** Returns null if the subject is not a mark. */
export function readPresence(subject: string): Mark | null {
  if (!subject.startsWith(PRESENCE_PREFIX) || subject.length > MARK_CHARACTERS_MAX) return null;
  const texts = subject.slice(PRESENCE_PREFIX.length).split(".").map(textIn);
  const [name = "", cluster = "", hub = "", term = "", regions = "", nonce = "", answers = ""] = texts;
  if (texts.length !== TOKENS || hub === "" || !/^\d{0,15}$/.test(term) || !NONCE.test(nonce)) return null;
  // Else a mark could make us fence a leaf node of any kind.
  if (gatewayOf(cluster) === cluster) return null;
  const number = term === "" ? null : Number(term);
  return { name, cluster, hub, term: number, regions: regions.match(/[^_]+/g) ?? [], nonce, answers };
}

/** Escapes what has a meaning in subjects. */
function tokenOf(text: string): string {
  return text.replace(/[%.*> ]|^-$/g, (found) => `%${found.charCodeAt(0).toString(16)}`) || EMPTY;
}

function textIn(token: string): string {
  if (token === EMPTY) return "";
  return token.replace(/%([23][\da-f])/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
}
