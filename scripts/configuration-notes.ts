// The explanations in docs/reference/configuration.md that are too long for a key's one-line description.

/** The text that follows a table, by the block's path or the chapter's title. */
export const NOTES: Readonly<Record<string, string>> = {
  gateway: `
- Both sidecars of a pair can share one file if \`name\` is \`east/*\`. Each sidecar then finds its own name
  by comparing its certificate with the URLs that \`gateways\` lists for \`east\`. The sidecar that matches
  the first URL becomes \`east/1\`, and the other one becomes \`east/2\`.
- A link's queue holds at most a quarter of \`budget.memory\`, even if you set \`max_pending\` higher.
- A tunnel does not use \`max_pending\` to decide when to pause its nats-server. It uses the top-level key
  [\`max_backlog\`](#the-process) instead.
- \`interest_only_threshold\` applies to nats-servers before 2.9, which start in optimistic mode. With 0,
  Isthmus switches them to interest-only mode as soon as they connect.
`,
  "gateway.link": `
- On a sidecar or box, \`max_rate\` limits each outbound gateway connection separately. With tunnels, it
  [limits the total](../explanation/congested-links.md#limit-the-rate) that all tunnels in this region send to
  one remote region.
- In a tunnel, \`fair_queue\` is false by default if the nats-server has
  [an untested version](../explanation/tunnel-differences.md#untested-versions-of-nats-server).
- \`compression: auto\` compresses a link if its round trip exceeds 5 ms, or if \`price_per_gb\` is set.
`,
  "gateway.budget": `
By default, \`memory\` is 1GB or 16 × \`gateway.max_pending\`, whichever is larger. The exception is a region
whose subjects you restrict with an \`allow\` list. Isthmus treats such a region as untrusted, and gives it
[smaller defaults](../how-to/sidecars.md#the-budget-of-a-region): 128MB for \`memory\` and 512MB for
\`interest\`.

Regions that have no entry in \`gateway.gateways\` do not get a budget each, but share one.
`,
  "leafnodes.remotes[]": `
- If a URL has a user but no password, as in \`nats://s3cret@host:7422\`, the user is sent as a token.
- If you set \`hub: true\`, add a separate remote for each server of the other cluster. Those servers then act
  as spokes, and a spoke advertises only its own subscriptions, not those of the rest of its cluster.
- **Do not set \`request_isolation\` in a pair of sidecars.** Isolation keeps the two sidecars from seeing
  each other through the cluster. If their direct link also fails, both can become active, and messages then
  loop between them.
`,
  "accounts.<name>": `
An account normally needs \`jetstream: true\` to use JetStream on other servers. The default account \`$G\`
does not, provided that the only other account is the system account, and that this server has a gateway or is
part of a cluster.
`,
  "The process": `
- \`admin: auto\` uses \`/run/isthmus/admin.sock\` if possible, and otherwise \`~/.isthmus.sock\`.
- When a single link has used 80% of \`max_backlog\`, Isthmus either pauses that link's senders or
  [drops messages](limits.md#senders-that-cannot-be-paused).
- An account's [match cost](../develop/decisions/0051-match-cost.md) estimates the work of matching one
  message against its subscriptions, and grows with its wildcard patterns and queue groups. Isthmus refuses a
  subscription that would raise the cost above \`max_match_cost\`. To leave room for other regions, one
  region's subscriptions may use at most half of this limit.
- Without \`state_dir\` or \`$STATE_DIRECTORY\`, \`isthmus tunnel run --write FILE\` keeps its totals in the
  directory \`FILE.state\`.
`,
};

/** Sentences for the unsupported keys whose text is worded for an error message, by that text. */
export const REASONS: Readonly<Record<string, string>> = {
  "other behaviour on slow writes": "What happens when a write exceeds `write_deadline` is not configurable.",
  "permissions in the login of routes": "Use `cluster.permissions` instead.",
  "this handshake (routes always start with TLS)": "Routes always start with TLS.",
  "this handshake (gateways always start with TLS)": "Gateways always start with TLS.",
  "this handshake (wss:// always starts with TLS)": "A wss:// connection always starts with TLS.",
  "https:// always starts with TLS": "An https:// connection always starts with TLS.",
  "verify of routes (servers always verify each other)": "The servers of a cluster always verify each other.",
  "verify_and_map of routes": "Routes cannot log in with a certificate.",
  "verify of a remote (gateways always verify)": "Gateways always verify each other.",
  "verify_and_map of a remote (set it in gateway.tls)": "Set it in `gateway.tls` instead.",
  "verify_cert_and_check_known_urls of a remote (set it in gateway.tls)": "Set it in `gateway.tls` instead.",
  "verify_cert_and_check_known_urls outside of gateways": "It works only in `gateway.tls`.",
  "verify for a remote (hubs are always verified, see insecure)":
    "The hub is verified unless `insecure` is set.",
  "verify_and_map for a remote (set it in leafnodes.tls)": "Set it in `leafnodes.tls` instead.",
  "insecure for a listener (only for outgoing connections)": "It applies only to outgoing connections.",
  "account names in a token of the subject": "An export cannot require the importer's name in the subject.",
  "an nkey of the account": "A configured account cannot have an nkey.",
  "a choice of TLS versions, cipher suites and curves for a resolver":
    "The TLS versions, cipher suites and curves of a resolver are fixed.",
  "only a listener has users": "It applies only to incoming connections.",
  "users for WebSocket only (log in as over TCP)": "WebSocket connections use the same logins as TCP ones.",
  "the ping_interval of all clients applies": "The top-level `ping_interval` applies.",
  "the connection_rate of a listener limits its new connections":
    "It works only in `tls` and `leafnodes.tls`. Elsewhere, use the listener's `connection_rate`.",
  "trace logs neither headers nor payloads": "Traces contain neither headers nor payloads.",
  "the cache of receivers is always on": "The subscription cache is always on.",
  "CONNECT may have 16KB, or from a client max_control_line if that is more":
    "A CONNECT line may have 16KB. For clients, a larger `max_control_line` raises this limit.",
};
