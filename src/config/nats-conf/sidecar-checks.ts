// Checks a cluster's nats.conf for settings that would make a sidecar harmful, or make it behave differently
// from gateways. Source: nats-server 2.15 opts.go.

import { NATS_VERSION } from "../../lib/version.ts";
import { mappedPatterns, patternOf } from "../../protocol/subject/destination.ts";
import { trafficBlockedBy } from "../../router/sidecar/inspector/wide-imports.ts";
import { subjectsCollide } from "../blocks/traffic.ts";
import type { ConfKey } from "./cluster-file.ts";
import { systemAccountOf } from "./sidecar-logins.ts";

const IMPORTS = "docs/explanation/concepts.md#imports";

const SUBSCRIPTIONS =
  "also limits the subjects that all other regions together can subscribe to in an account";

/** Records a warning or an error at each key that is a problem for sidecars. */
export function checkCluster(root: ConfKey): void {
  checkJetStream(root);
  checkListener(root.get("leafnodes", "leaf"));
  checkMappings(root.get("mappings", "maps"));
  for (const account of root.get("accounts").keys) checkAccount(account, systemAccountOf(root));
  warnOfLimit(root.get("max_subscriptions", "max_subs"), SUBSCRIPTIONS);
  warnIfOn(
    root.get("no_system_account", "no_system", "no_sys_acc"),
    "the sidecars cannot read the imports, so what one account imports from another arrives twice; remove it",
  );
  warnIfOn(root.get("no_header_support"), "messages from other regions lose their headers here");
  for (const login of [root.get("authorization"), root.get("leafnodes", "leaf").get("authorization")]) {
    const proxy = login.get("proxy_required");
    if (proxy.isOn) proxy.refuse("the sidecars connect without a proxy; set it on the other users instead");
  }
}

function checkJetStream(root: ConfKey): void {
  const jetStream = root.get("jetstream");
  if (!jetStream.isOn || /^false$/.test(jetStream.get("enabled", "enable").text)) return;
  if (root.get("gateway").exists) {
    root
      .get("gateway")
      .refuse(
        "these gateways join several clusters into one JetStream system. Removing them splits it, and " +
          "alongside them a sidecar duplicates every message; keep them and add tunnels with " +
          "`isthmus tunnel enable`, see docs/tutorials/tunnel.md#a-tunnel-for-a-super-cluster",
      );
  } else if (!jetStream.get("domain").exists) {
    jetStream.warn("has no domain, so other regions cannot reach its streams; see docs/how-to/jetstream.md");
  }
}

function checkListener(leaf: ConfKey): void {
  const tls = leaf.get("tls");
  const version = leaf.get("min_version", "minimum_version");
  if (version.text.replace(/^v/, "").localeCompare(NATS_VERSION, "en", { numeric: true }) > 0)
    version.refuse(`Isthmus connects as version ${NATS_VERSION}; use that version or a lower one`);
  const map = tls.get("verify_and_map");
  if (map.isOn)
    map.refuse("a certificate names one user, but a sidecar needs one for each account; use verify");
  const isolate = leaf.get("isolate_leafnode_interest", "isolate");
  warnIfOn(
    isolate,
    "leaf nodes of this cluster cannot reach other regions, and two sidecars cannot see each other here: if " +
      "the link between them fails, both may forward. Set request_isolation on the other leaf nodes instead",
  );
  warnIfOn(
    tls.get("verify"),
    "the sidecars present their certificates; add their region.crt to ca_file, and not ca.crt, which admits all regions",
  );
  warnIfOn(tls.get("pinned_certs"), "add the certificates of the sidecars");
  warnIfOn(
    leaf.get("remotes"),
    "if the cluster of another region is a leaf node of the same hub, messages loop forever; an " +
      "account may use the hub or the sidecars to reach a region, not both",
  );
}

function checkAccount(account: ConfKey, system: string): void {
  const limits = account.get("limits");
  warnOfLimit(limits.get("max_subscriptions", "max_subs"), SUBSCRIPTIONS);
  warnOfLimit(limits.get("max_leafnodes", "max_leafs"), "each sidecar counts as one; leave room for them");
  warnOfLimit(limits.get("max_payload", "max_pay"), "larger messages from other regions are not delivered");
  checkMappings(account.get("mappings", "maps"));
  for (const entry of account.get("exports").items)
    warnIfOn(entry.get("latency"), "requests that another region answers produce no latency samples");
  const hasJetStream = account.get("jetstream").isOn;
  for (const entry of account.get("imports").items) checkImport(entry, system, hasJetStream);
}

function checkImport(entry: ConfKey, system: string, hasJetStream: boolean): void {
  const type = entry.get("stream").exists ? "stream" : "service";
  const [from, prefix] = [entry.get(type), entry.get("prefix").text.replace(/\.$/, "")];
  const exported = from.get("subject").text;
  const subject = patternOf(entry.get("to").text || (prefix === "" ? exported : `${prefix}.${exported}`));
  if (from.get("account").text === system) {
    if (subjectsCollide(subject, "$SYS.>"))
      entry.warn(
        "covers only this region, because subjects below $SYS. do not cross; rename it with prefix or to",
      );
    return;
  }
  const traffic = trafficBlockedBy({ type, subject }, hasJetStream);
  if (traffic !== null)
    entry.warn(`keeps this account's own ${traffic} from crossing; import fewer subjects, see ${IMPORTS}`);
}

/**
 * Warns about mappings whose result can be mapped again. A message that crosses regions is mapped twice: by
 * the sending cluster, and by the receiving cluster.
 */
function checkMappings(mappings: ConfKey): void {
  const sources = mappings.keys.map(({ name }) => name);
  for (const mapping of mappings.keys) {
    const written = mapping.items.map((to) => (to.isMap ? to.get("destination", "dest") : to).text);
    const patterns = written.flatMap((to) => mappedPatterns(mapping.name, to, written.length > 1));
    const weights = mapping.items.filter((to) => to.isMap).map((to) => parseFloat(to.get("weight").text));
    // If the weights add up to less than 100 %, the remaining messages keep their subject, so the same
    // mapping matches them again.
    const leaves = weights.length > 0 && weights.reduce((sum, weight) => sum + weight) < 100;
    if (!leaves && !patterns.some((to) => sources.some((source) => subjectsCollide(to, source)))) continue;
    mapping.warn(
      "a region with the same mapping maps its messages a second time; map to subjects that no mapping " +
        "has as its source, or use gateways with tunnels",
    );
  }
}

function warnIfOn(key: ConfKey, message: string): void {
  if (key.isOn) key.warn(message);
}

/** Warns if the key sets a limit; 0 and -1 mean no limit. */
function warnOfLimit(key: ConfKey, message: string): void {
  if (Number(key.text) > 0) key.warn(message);
}
