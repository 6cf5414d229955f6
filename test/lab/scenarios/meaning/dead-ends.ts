// JetStream steps to which nats-server itself gets no response. They would cost a timeout and prove little,
// so the plans leave them out.

import { type Site, siteOf } from "./deployments.ts";
import type { JetStreamStep, Step } from "./plan.ts";

/** These read messages directly, and their requests reach a queue subscription of the stream. */
const DIRECT_GETS = ["direct get", "key-value store"];
/** These send requests in the client's account instead of the system account. */
const ACCOUNT_REQUESTS = [...DIRECT_GETS, "pull consumer", "ordered consumer", "worker leaves"];

export function isDeadEnd(sites: readonly Site[], step: JetStreamStep): boolean {
  const { operation, path } = step;
  const named = (name?: string) => sites.find((site) => site.name === name);
  const [client, home, importer] = [
    siteOf(sites, step.client.server),
    named(step.home)!,
    named(step.importedAt),
  ];
  const isAtOrBehind = (site: Site, hub: Site): boolean => site === hub || site.hub === hub.name;

  // A spoke never sends a message from its hub back to that hub, not even in another account.
  if (importer?.hub && !isAtOrBehind(client, importer) && !isAtOrBehind(home, importer)) return true;
  // A client's response to flow control that came through a gateway does not pass through the import.
  if (operation === "flow control" && path === "import" && client.gateway && client !== home) return true;
  // An edge server addresses no queue group when it sends to the domain of a box, which then reaches none.
  if (DIRECT_GETS.includes(operation) && path === "domain" && home.gateway && client.hub) return true;
  // A spoke that extends its hub's JetStream forwards only what passes through the system account.
  const isExtended = sites.some((site) => site.hub === home.name && site.domain === home.domain);
  return isExtended && ACCOUNT_REQUESTS.includes(operation) && (importer ?? client) !== home;
}

/** Returns the site without `js_ack_fc_v2` if nats-server would fail at one of the steps with that flag. */
export function withUsableFlags(site: Site, sites: readonly Site[], steps: readonly Step[]): Site {
  const own = steps.filter((step) => step.kind === "jetstream").filter(({ home }) => home === site.name);
  const remote = own.filter(({ client }) => siteOf(sites, client.server) !== site);
  const hasSidecars = sites.some(({ name }) => name.startsWith(`${site.name}/`));
  const crossesGateway = ({ client }: JetStreamStep): boolean =>
    hasSidecars || [site, siteOf(sites, client.server)].some(({ gateway }) => gateway !== undefined);
  // The reply of a new consumer's delivery matches that consumer's own subscription, so it gets a routing
  // prefix at a gateway. A nats-server's import then does not recognize the reply. Source:
  // shouldMapReplyForGatewaySend in gateway.go of nats-server 2.15.4.
  const isLost = (step: JetStreamStep): boolean =>
    crossesGateway(step) && step.path === "import" && /consumer|worker/.test(step.operation);
  // With nats-servers as its sidecars, a push consumer can deliver a message three times after one NAK, where
  // it delivers it once with Isthmus. This happens in an account whose acknowledgements its cluster imports.
  const isRepeated = ({ path, operation, owner }: JetStreamStep): boolean =>
    hasSidecars &&
    path === "domain" &&
    operation === "push consumer" &&
    own.some((step) => step.owner === owner && step.importedAt === site.name);
  if (!remote.some((step) => isLost(step) || isRepeated(step))) return site;
  return { ...site, featureFlags: site.featureFlags!.filter((flag) => flag !== "js_ack_fc_v2") };
}
