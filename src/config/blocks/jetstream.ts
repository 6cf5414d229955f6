// The top-level `jetstream` block. Isthmus stores no streams, so the block must have `enabled: false`. As in
// nats-server, it can then still name the JetStream domain to which the server belongs.
// Source: rewrites.md §7.

import type { Parsed } from "../schema/address.ts";
import type { Locations } from "../schema/diagnostic.ts";
import { flag, NO_STREAMS } from "../schema/kinds.ts";
import { block, key, scalar, type ValuesOf } from "../schema/schema.ts";
import type { SettingsWith } from "./other-blocks.ts";
import { isSidecar } from "./sidecar.ts";

/** These words follow `$JS.` in subjects that are not API requests. */
const RESERVED_DOMAINS = ["ACK", "FC", "SNAPSHOT", "EVENT"];

function domain() {
  return scalar(
    ["string"],
    { wants: "the name of a JetStream domain", example: "hub" },
    (value): Parsed<string> => {
      if (/[\s.*>]/.test(value)) return { problem: "a domain cannot contain blanks, dots or wildcards" };
      return RESERVED_DOMAINS.includes(value)
        ? { problem: "this name is reserved; choose another domain" }
        : { value };
    },
  );
}

const JETSTREAM = block(
  {
    enabled: key(flag(), "Must be false, because Isthmus stores no streams.", {
      aliases: ["enable"],
      restart: true,
    }),
    domain: key(
      domain(),
      "JetStream domain of the nats-servers in this super-cluster, which clients and leaf nodes can then name.",
      { restart: true },
    ),
  },
  {
    store_dir: NO_STREAMS,
    extension_hint: {
      what: "extending a JetStream that has no domain",
      advice: "give it a domain, and set the same domain here",
      off: ["no_extend"],
    },
  },
);

export const JETSTREAM_KEYS = {
  jetstream: key(JETSTREAM, "The JetStream domain to which this server belongs (default: none).", {
    restart: true,
    onlyIfDisabled: true,
  }),
};

type Settings = SettingsWith<ValuesOf<typeof JETSTREAM_KEYS>>;

/** A sidecar with its cluster's domain would pass that cluster's Raft messages on to the other regions. */
export function checkJetStream(settings: Settings, locations: Locations): void {
  if (!settings.jetstream?.domain || !isSidecar(settings)) return;
  locations.onKey(
    ["jetstream", "domain"],
    "a sidecar cannot have a JetStream domain; remove it, because a sidecar forwards the requests for every domain",
  );
}
