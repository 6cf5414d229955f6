// Describes what `isthmus import` produces for a region: one configuration shared by its Isthmus servers, and
// the changes to its nats-servers' files.

import { Document, isCollection, isSeq, visit } from "yaml";
import { type AdvertisedAddress, parseAdvertise } from "../schema/address.ts";
import type { Diagnostic } from "../schema/diagnostic.ts";
import type { ConfKey } from "./cluster-file.ts";

/** The default of max_control_line, here and in nats-server. */
const DEFAULT_LINE_BYTES = 4096;

export interface RegionRequest {
  /** The addresses of each region's Isthmus servers; each list has at least one. */
  readonly regions: ReadonlyMap<string, readonly AdvertisedAddress[]>;
  /** The hosts of the nats-servers. If empty, the hosts are taken from the configuration file. */
  readonly servers: readonly string[];
}

export interface RegionPlan {
  /** The files for the Isthmus servers, by name. */
  readonly files: ReadonlyMap<string, string>;
  /** The new text of each changed nats-server file, by path. */
  readonly changed: ReadonlyMap<string, string>;
  readonly warnings: readonly Diagnostic[];
  /** The steps for the user to carry out, in order. */
  readonly steps: readonly string[];
}

/**
 * Returns the hosts of the nats-servers: from the request if it has any, otherwise from the cluster's routes.
 */
export function serversOf(root: ConfKey, { servers }: RegionRequest): readonly string[] {
  if (servers.length > 0) return servers;
  const routes = root.get("cluster").get("routes");
  const hosts = routes.items.flatMap(({ text }) => URL.parse(text)?.hostname || []);
  if (hosts.length === 0)
    routes.refuse("the nats-servers' hosts cannot be found in the routes; write --servers HOST,HOST");
  for (const host of hosts.filter((each) => "problem" in parseAdvertise(each)))
    routes.refuse(`${JSON.stringify(host)} is not a host name; write --servers HOST,HOST`);
  return [...new Set(hosts)];
}

/** Returns the text of appliance.yaml, which has `settings` and the keys that every region gets. `servers` is
 *  a phrase for the file's first comment, such as "all sidecars of the region east". */
export function applianceYaml(root: ConfKey, servers: string, settings: object): string {
  const lineMax = Number(root.get("max_control_line").text);
  const common = {
    http: "127.0.0.1:8221",
    admin: "/run/isthmus/admin.sock",
    max_control_line: lineMax > DEFAULT_LINE_BYTES ? lineMax : undefined,
  };
  const document = new Document({ ...common, ...settings }, { aliasDuplicateObjects: false });
  document.commentBefore = ` For ${servers}. May contain passwords.`;
  visit(document, {
    Scalar(_, node) {
      if (String(node.value).startsWith("$")) node.type ??= "QUOTE_DOUBLE";
    },
    Pair(_, { value }) {
      if (isSeq(value)) value.flow = !value.items.some(isCollection);
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
