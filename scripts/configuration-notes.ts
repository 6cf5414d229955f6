// The explanations in docs/reference/configuration.md that are too long for a key's one-line description.

/** The text that follows a table, by the block's path or the chapter's title. */
export const NOTES: Readonly<Record<string, string>> = {
  gateway: `
- The two sidecars of a pair need different gateway names, such as \`east/1\` and \`east/2\`, but they can
  still share one configuration file. Set \`name\` to \`east/*\`. Then give \`gateways\` an entry for \`east\`
  itself, with the URLs of both sidecars. The sidecar at the first URL becomes \`east/1\`, and the other
  becomes \`east/2\`. To find out which URL is its own, a sidecar compares the URLs with the host names in its
  gateway certificate. Each sidecar therefore needs a certificate that is valid for its own host, but not for
  the other sidecar's host.
- \`interest_only_threshold\` affects only connections from nats-servers older than 2.9, which can start in
  [optimistic mode](../explanation/concepts.md#interest-modes).
`,
  "gateway.link": `
- [Limit the rate](../explanation/congested-links.md#limit-the-rate) says what \`max_rate\` covers in each
  deployment.
- In a tunnel, \`fair_queue\` is false by default if the nats-server has
  [an untested version](../explanation/tunnel-differences.md#untested-versions-of-nats-server).
- \`compression: auto\` compresses a link if its round trip exceeds 5 ms, or if \`price_per_gb\` is set.
`,
  "gateway.budget": `
These keys limit how much memory each remote region can use.

If you restrict a region's subjects with an \`allow\` list, Isthmus treats that region as untrusted and gives
it [smaller defaults](../how-to/regions.md#the-budget-of-a-region): 128MB for \`memory\` and 512MB for
\`interest\`.

All regions that are not listed in \`gateway.gateways\` share a single budget.
`,
  "leafnodes.remotes[]": `
- To log in with a token, you can put it in the URL in place of the user and password, as in
  \`nats://s3cret@host:7422\`.
- Normally, the server that Isthmus connects to is the hub of the leaf node connection. \`hub: true\` reverses
  the roles, and makes Isthmus the hub. The other server then tells Isthmus only about its own subscriptions,
  and not about those on the rest of its cluster. To reach the whole cluster, add a separate entry to
  \`remotes\` for each of its servers.
- **Do not set \`request_isolation\` in a pair of sidecars.** Both sidecars can then
  [become active](../how-to/sidecars.md#limits), and messages loop between them.
`,
  "accounts.<name>": `
Isthmus stores no streams itself, but its clients can use JetStream on the nats-servers that it is connected
to. To allow this for an account, set \`jetstream: true\`. The default account \`$G\` may use JetStream
without that setting if both of the following are true:

- The only accounts are \`$G\` and the system account.
- This server has a gateway or is part of a cluster.
`,
  "The process": `
- \`admin: auto\` uses \`/run/isthmus/admin.sock\` if possible, and otherwise \`~/.isthmus.sock\`.
- \`max_backlog\` limits the messages that are queued for all congested links together. The queue of a single
  link can use up to 80% of this limit. [Backpressure](../explanation/congested-links.md#backpressure)
  explains what happens when a queue is full.
- The more wildcard patterns and queue groups an account has, the higher its
  [match cost](../develop/decisions/0051-match-cost.md). Isthmus refuses a subscription that would raise the
  cost above \`max_match_cost\`. The subscriptions from any one region may use at most half of this limit.
- [The state file](problems.md#the-state-file) lists the default of \`state_dir\` for each deployment.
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
  "the connection_rate of a listener limits its new connections":
    "It works only in `tls` and `leafnodes.tls`. Elsewhere, use the listener's `connection_rate`.",
  "trace logs neither headers nor payloads": "Traces contain neither headers nor payloads.",
  "the cache of receivers is always on": "The subscription cache is always on.",
};
