// The import and the mappings by which an account reaches the JetStream of other servers. nats-server adds
// them by itself, even if it has no JetStream of its own. Source: rewrites.md §7.

import { type ImportOptions, type MappingOptions, THRESHOLD_MILLIS } from "./options.ts";

export const JETSTREAM_REQUESTS = "$JS.API.>";

/** The subjects below `$JS.<domain>.API.` that stand for the same subjects below `$JS.API.`. */
const API_SUBJECTS = ["INFO", "STREAM.>", "CONSUMER.>", "DIRECT.>", "META.>", "SERVER.>", "ACCOUNT.>"];
/** The subjects below `$JS.<domain>.API.` that only lose this prefix. */
const STORE_SUBJECTS = ["$KV.>", "$OBJ.>"];
/** Each subject below `$JS.<domain>.API.`, and the same subject without a domain. */
const DOMAIN_SUBJECTS = [
  ...API_SUBJECTS.map((subject) => [subject, `$JS.API.${subject}`] as const),
  ...STORE_SUBJECTS.map((subject) => [subject, subject] as const),
];

export interface JetStreamAccess {
  /** Whether the account may use JetStream. */
  readonly isEnabled: boolean;
  /** The account in which all servers with JetStream subscribe to its API. */
  readonly systemAccount: string;
  /** This server's JetStream domain, or "" if it has none. */
  readonly domain: string;
}

/** Adds the import of the JetStream API to an account's options, and the mappings that remove this server's
 *  domain from a subject. The account's own import or mapping of the same subject takes precedence. */
export function withJetStream(
  options: ImportOptions,
  { isEnabled, systemAccount, domain }: JetStreamAccess,
): ImportOptions {
  if (options.account === systemAccount) return withDomain(options, domain, [[">", JETSTREAM_REQUESTS]]);
  if (!isEnabled) return options;
  const { services } = options;
  const isImported = services.some(
    ({ account, to }) => account === systemAccount && to === JETSTREAM_REQUESTS,
  );
  const api = {
    account: systemAccount,
    subject: JETSTREAM_REQUESTS,
    to: JETSTREAM_REQUESTS,
    response: "single",
    thresholdMillis: THRESHOLD_MILLIS,
    share: true,
  } as const;
  const importing = isImported ? options : { ...options, services: [...services, api] };
  return withDomain(importing, domain, DOMAIN_SUBJECTS);
}

/** Adds the mappings of `default_js_domain`, which insert a domain into the subjects that have none. As in
 *  nats-server, they replace the account's own mappings of the same subjects. */
export function withDefaultDomain(options: ImportOptions, domain = ""): ImportOptions {
  if (domain === "") return options;
  const added = DOMAIN_SUBJECTS.map(([subject, source]) => mapping(source, `$JS.${domain}.API.${subject}`));
  const bySource = new Map([...options.mappings, ...added].map((each) => [each.source, each]));
  return { ...options, mappings: [...bySource.values()] };
}

/** Adds a mapping for each pair of a subject below `$JS.<domain>.API.` and its destination. */
function withDomain(
  options: ImportOptions,
  domain: string,
  pairs: readonly (readonly [subject: string, destination: string])[],
): ImportOptions {
  if (domain === "") return options;
  const added = pairs
    .map(([subject, destination]) => mapping(`$JS.${domain}.API.${subject}`, destination))
    .filter(({ source }) => !options.mappings.some((own) => own.source === source));
  return { ...options, mappings: [...options.mappings, ...added] };
}

function mapping(source: string, destination: string): MappingOptions {
  return { source, destinations: [{ destination, weight: 100, cluster: null }] };
}
