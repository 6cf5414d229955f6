// /explainz for a tunnel. A tunnel stores no interest, because the nats-servers decide whether a message is
// sent. So the response says only what happens to a message that is sent: the rules at both ends, the traffic
// class and the cost.

import { rulesOf } from "../../access/border/rules.ts";
import { bytesOf } from "../../lib/bytes.ts";
import { isAccountKey } from "../../protocol/account-identity.ts";
import { afterPrefixes, isRaftSubject } from "../../protocol/subject/reserved.ts";
import { shownMode } from "../../router/gateway/outbound-account.ts";
import type { TunnelCore } from "../../server/tunnel-core.ts";
import type { Destination } from "../../tunnel/dialing/destination.ts";
import { outageAt, socketsTo } from "../../tunnel/dialing/outages.ts";
import { TrafficClass } from "../../wan/queueing/backlog.ts";
import { DEFAULT_TRAFFIC_CLASS } from "../../wan/queueing/options.ts";
import type { ExplainedRegion, ExplainedSubject, Explainz } from "../api/shapes/explainz.ts";
import { QueryError } from "../query/query.ts";
import { omitEmpty } from "../query/response.ts";
import { Cost, explainedRegion, isDenied } from "./explainz-remotes.ts";
import { costFields } from "./usage.ts";

interface TunnelMessage extends Pick<Explainz, "account" | "subject" | "from" | "size"> {
  /** "" if the message has no reply subject. */
  readonly reply: string;
}

/** Throws QueryError for an unknown account, and for a kind of sender that a tunnel does not have. */
export function explainTunnel(
  core: TunnelCore,
  message: TunnelMessage,
): ExplainedSubject & Pick<Explainz, "receivers" | "bytes"> {
  if (message.from === "leaf" || message.from === "route")
    throw new QueryError(
      "a tunnel gets messages from its cluster (client), or from another region (gateway)",
    );
  const unknown = whyUnknown(core, message.account);
  if (unknown !== null) throw new QueryError(`Account ${message.account} ${unknown}`);
  const regions = [...core.tunnel.regions.values()];
  if (message.from === "gateway") {
    const denied = regions.flatMap(({ name }) => {
      const rule = denyingRule(core, name, "in", message);
      return rule === "" ? [] : [{ name, rule }];
    });
    const passed = regions
      .map(({ name }) => name)
      .filter((name) => !denied.some((each) => each.name === name));
    return { ...omitEmpty({ denied, passed_from: passed }), receivers: 0, bytes: 0 };
  }
  const cost = new Cost();
  const gateways = regions.map((region) => explainRegion(core, region, message, cost));
  return { gateways, receivers: cost.receivers, bytes: cost.bytes };
}

/** Returns why the account is unknown, or null if it exists or the tunnel cannot tell. */
function whyUnknown({ tunnel, accounts }: TunnelCore, account: string): string | null {
  const { accountNames, systemAccount } = tunnel.options;
  if (accountNames !== null) return accountNames.includes(account) ? null : "does not exist";
  // With an operator, a nats-server loads an account only when it is used.
  if (isAccountKey(systemAccount))
    return isAccountKey(account) ? null : "is not a public key; in operator mode, see nsc list accounts";
  // Since 2.9, a nats-server names each of its accounts when a gateway connects.
  const ready = [...tunnel.connections].filter((connection) => connection.ready);
  const id = accounts.idOf(account);
  if (ready.length === 0 || (id !== 0 && ready.some(({ relay }) => relay.accounts.all.has(id)))) return null;
  return "is unknown: no nats-server has announced it to this tunnel";
}

function explainRegion(
  core: TunnelCore,
  region: Destination,
  message: TunnelMessage,
  cost: Cost,
): ExplainedRegion {
  const { name } = region;
  const { account, subject, reply, size } = message;
  const sockets = socketsTo(region);
  const id = core.accounts.idOf(account);
  const connections = [...core.tunnel.connections].filter(({ dialed }) => sockets.includes(dialed));
  const states = id === 0 ? [] : connections.flatMap(({ relay }) => relay.accounts.all.get(id) ?? []);
  const mode = [...new Set(states.map((state) => shownMode(state.mode)))].join(", ");
  const rule = denyingRule(core, name, "out", message);
  const outage = outageAt(region);
  if (rule !== "") return explainedRegion(name, "refused", { mode, rule });
  if (outage !== null && sockets.length === 0) return explainedRegion(name, "down", { code: outage.reason });
  const isRefusedThere =
    account !== core.tunnel.options.systemAccount &&
    sockets.some(({ report }) => report !== null && isDenied(report, account, bytesOf(subject)));
  if (isRefusedThere) return explainedRegion(name, "refused-there", { mode });
  if (states.length > 0 && states.every((state) => state.mode === "NoInterest"))
    return explainedRegion(name, "no-account", { mode });
  const bytes = cost.gateway(account, subject, "", { reply: bytesOf(reply), size, isMapped: false });
  const fields = { sends: true, mode, traffic_class: trafficClassOf(core, name, message), bytes };
  return explainedRegion(name, outage === null ? "passes" : "waits", {
    ...fields,
    ...costFields(core, name, account, bytes),
  });
}

/**
 * Returns the name of the rule that denies the message; "" if the message passes. The lookup by account id
 * misses no rule, because every account that a rule names has an id.
 */
function denyingRule(
  core: TunnelCore,
  region: string,
  way: "in" | "out",
  { account, subject }: TunnelMessage,
): string {
  const { options } = core.tunnel;
  if (account === options.systemAccount) return "";
  const rules = rulesOf(options, region, core)[way](core.accounts.idOf(account));
  const bytes = bytesOf(subject);
  return rules.names[rules.denyingRule(bytes, 0, bytes.length)] ?? "";
}

function trafficClassOf(core: TunnelCore, region: string, { account, subject }: TunnelMessage): string {
  const bytes = bytesOf(subject);
  const from = afterPrefixes(bytes, 0, bytes.length);
  if (account === core.tunnel.options.systemAccount || isRaftSubject(bytes, from, bytes.length))
    return DEFAULT_TRAFFIC_CLASS.name;
  const trafficClasses = core.regions
    .linkOptions(region)
    .trafficClasses.map((options) => new TrafficClass(options));
  return trafficClasses.find(
    (trafficClass) =>
      trafficClass.takesAccount(account) && trafficClass.takesSubject(bytes, from, bytes.length),
  )!.options.name;
}
