// The top-level `jetstream` block. Isthmus stores no streams, so the block must have `enabled: false`. As in
// nats-server, it can then still name the JetStream domain to which the server belongs. `default_js_domain`
// names the domain for an account's requests that name none.
// Source: rewrites.md §7.

import { SubjectTransform } from "../../protocol/subject/mapping.ts";
import type { Parsed } from "../schema/address.ts";
import type { Locations } from "../schema/diagnostic.ts";
import { flag, NO_STREAMS } from "../schema/kinds.ts";
import { block, key, scalar, table, type ValuesOf } from "../schema/schema.ts";
import type { Optional, SettingsWith } from "./other-blocks.ts";
import { isSidecar } from "./sidecar.ts";

/** These words follow `$JS.` in subjects that are not API requests. */
const RESERVED_DOMAINS = ["ACK", "FC", "SNAPSHOT", "EVENT"];
const RESERVED = { problem: "this name is reserved; choose another domain" };

const DOMAIN_NOTE = { wants: "the name of a JetStream domain", example: "hub" };

function domain() {
  return scalar(["string"], DOMAIN_NOTE, (value): Parsed<string> => {
    if (/[\s.*>]/.test(value)) return { problem: "a domain cannot contain blanks, dots or wildcards" };
    return RESERVED_DOMAINS.includes(value) ? RESERVED : { value };
  });
}

/** nats-server accepts whatever makes a valid subject here, even with dots. */
function defaultDomain() {
  return scalar(["string"], DOMAIN_NOTE, (value): Parsed<string> => {
    if (RESERVED_DOMAINS.includes(value)) return RESERVED;
    const transform = SubjectTransform.compile("$JS.API.INFO", `$JS.${value}.API.INFO`);
    const isValid = value === "" || (transform instanceof SubjectTransform && !/\s/.test(value));
    return isValid
      ? { value }
      : { problem: "a domain must be part of a subject, without blanks or wildcards" };
  });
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
  default_js_domain: key(
    table(defaultDomain(), { wants: "a block with a domain for each account", example: "{ORDERS: hub}" }),
    'JetStream domain for an account\'s requests that name none. With "", they cross leaf node connections as is.',
    { restart: true },
  ),
};

type Settings = SettingsWith<
  ValuesOf<typeof JETSTREAM_KEYS> & { accounts: string[] | Record<string, Optional<{ jetstream: boolean }>> }
>;

/** A sidecar with its cluster's domain would pass that cluster's Raft messages on to the other regions. */
export function checkJetStream(settings: Settings, locations: Locations): void {
  if (!settings.jetstream?.domain || !isSidecar(settings)) return;
  locations.onKey(
    ["jetstream", "domain"],
    "a sidecar cannot have a JetStream domain; remove it, because a sidecar forwards the requests for every domain",
  );
}

/** named-accounts.ts checks that the accounts exist. Source: validateJetStreamOptions of nats-server. */
export function checkDefaultDomains(settings: Settings, systemAccount: string, locations: Locations): void {
  const { accounts = [], default_js_domain: domains = {} } = settings;
  for (const [account, domain] of Object.entries(domains)) {
    const refuse = (message: string) => locations.onKey(["default_js_domain", account], message);
    if (account === systemAccount) refuse("the system account cannot have a default domain; remove it");
    else if (domain === "" && isSidecar(settings))
      refuse("a sidecar cannot have an empty domain, because every region would answer the same request");
    else if (domain !== "" && !Array.isArray(accounts) && accounts[account]?.jetstream)
      refuse("an account with jetstream: true cannot have a default domain; remove one of the two");
  }
}
