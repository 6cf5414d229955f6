// Handles two requests in the system account: for a user's own identity, and for the number of a subject's
// subscribers. Source: nats-server 2.15, events.go.

import { expiryOf } from "../../access/accounts/login.ts";
import type { Permission } from "../../access/permissions/permission.ts";
import { InterestKind } from "../../connection/session/kind.ts";
import { bytesOf, textOf } from "../../lib/bytes.ts";
import { dateOf } from "../../lib/clock.ts";
import { nanosOf } from "../../lib/go-time.ts";
import { covers, matches } from "../../protocol/subject/match.ts";
import { isLiteral, isValidSubject } from "../../protocol/subject/subject.ts";
import { ClientSession } from "../../router/client/session.ts";
import { requestInfo } from "../../router/routing/imports/request-info.ts";
import type { InternalMessage } from "../../router/routing/receivers/system-subscriptions.ts";
import type { Core } from "../../server/router-core.ts";
import { nameTag } from "../endpoints/account-jwt.ts";
import { parsedObject, RequestError } from "../query/request-body.ts";
import { type JsonObject, omitEmpty } from "../query/response.ts";
import { Pace, type Sliced } from "../query/slices.ts";

/** The account in `$SYS.REQ.ACCOUNT.<account>.<name>`. */
export function requestedAccount(subject: string): string {
  return subject.split(".")[3] ?? "";
}

/** Returns the requesting client's identity and permissions. Throws RequestError if the request does not
 *  identify a client. */
export function userInfo(core: Core, { headers }: InternalMessage): JsonObject {
  const { id } = parsedObject(bytesOf(requestInfo(headers) ?? ""));
  const session = typeof id === "number" ? core.sessions.get(id) : undefined;
  if (!(session instanceof ClientSession) || session.account === 0) throw new RequestError(400, "");
  const account = core.accounts.text(session.account);
  const until = expiryOf(session.identity);
  return {
    user: session.user,
    account,
    account_name: nameTag(core, account),
    ...omitEmpty({
      user_name: session.identity?.user.name,
      permissions: permissionsOf(session),
      expires: Number.isFinite(until) ? nanosOf(Math.max(0, until - dateOf(core.environment.clock))) : 0,
    }),
  };
}

function permissionsOf(session: ClientSession): JsonObject | null {
  if (session.in.isOpen && session.out.isOpen && session.answers === null) return null;
  const allowed = session.answers?.allowed;
  return {
    publish: listsOf(session.in),
    subscribe: listsOf(session.out),
    ...(allowed === undefined
      ? {}
      : { responses: { max: allowed.max, ttl: nanosOf(allowed.expiresMillis) } }),
  };
}

function listsOf(filter: { toPermission(): Permission }): JsonObject {
  const { allow, deny } = filter.toPermission();
  return omitEmpty({ allow, deny });
}

/** Counts the client and leaf node subscriptions in an account that match a literal subject, or that a
 *  wildcard subject covers. Returns null if no response should be sent. */
export function* countSubscribers(core: Core, payload: Uint8Array): Sliced<number | null> {
  const { acc, subject, queue } = parsedObject(payload);
  if (typeof acc !== "string" || typeof subject !== "string") return null;
  const account = core.accounts.idOf(acc);
  const bytes = bytesOf(subject);
  if (!core.hasAccount(account) || !isValidSubject(bytes, 0, bytes.length)) return null;
  const hasClients = core.clients.all.values().some((client) => client.account === account);
  if (!hasClients && core.leafsOf(account).size === 0) return null;
  const group = typeof queue === "string" ? textOf(Buffer.from(queue, "base64")) : null;
  const fits = isLiteral(bytes, 0, bytes.length)
    ? (pattern: Uint8Array) => matches(pattern, 0, pattern.length, bytes, 0, bytes.length)
    : (pattern: Uint8Array) => covers(bytes, 0, bytes.length, pattern, 0, pattern.length);
  return yield* countRows(core, account, group, fits);
}

function* countRows(
  core: Core,
  account: number,
  group: string | null,
  fits: (pattern: Uint8Array) => boolean,
): Sliced<number> {
  const { store, queues } = core;
  using cursor = store.cursor(account);
  const pace = new Pace();
  let count = 0;
  while (!cursor.isDone) {
    if (pace.isOver()) yield;
    const node = cursor.next(); // Valid until the next yield.
    const pattern = new Uint8Array(store.subjectLength(node));
    store.copySubject(node, pattern, 0);
    if (!fits(pattern)) continue;
    for (let at = store.nodeFirstGroup(node); at !== 0; at = store.nextGroup(at)) {
      const holder = store.groupClass(at);
      if (holder !== InterestKind.Client && holder !== InterestKind.Spoke) continue;
      if (group !== null && queues.text(store.groupQueue(at)) !== group) continue;
      count += store.groupCount(at);
    }
  }
  return count;
}
