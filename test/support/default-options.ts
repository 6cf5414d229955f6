// The options that a router gets from the shortest configurations. Fixtures start from these and name only
// what they change, so that a new option needs no change in them.

import { coreOptions } from "../../src/appliance/core-options.ts";
import { configuration } from "../config/support.ts";

const optionsOf = (text: string) => coreOptions(configuration(text), "NDEFAULT");

/** A server with listeners for clients, gateways and leaf nodes. */
export const DEFAULT_CORE = optionsOf(`
listen: 127.0.0.1:4222
gateway: {name: A, listen: "127.0.0.1:7222"}
leafnodes: {listen: "127.0.0.1:7422"}`);

export const DEFAULT_GATEWAY = DEFAULT_CORE.gateway!;
export const DEFAULT_LEAF = DEFAULT_CORE.leaf!;
export const DEFAULT_LEAF_LISTEN = DEFAULT_LEAF.listen!;

// A server cannot have both a remote and routes, so each has a configuration of its own.
export const DEFAULT_LEAF_REMOTE = optionsOf('leafnodes: {remotes: [{url: "nats://hub"}]}').leaf!.remotes[0]!;
export const DEFAULT_ROUTE = optionsOf('cluster: {name: A, listen: "127.0.0.1:6222"}').route!;
