// The examples in docs/reference/configuration.md, for blocks whose structure is hard to see in a table of
// keys. Each example is a complete configuration, which test/packaging/docs.test.ts validates.

/** The YAML text of each example, by section name. */
export const EXAMPLES: Readonly<Record<string, string>> = {
  "gateway.link": `
gateway:
  name: east
  listen: 127.0.0.1:7222
  link:
    traffic_classes:
      - { name: alarms, subjects: ["alarms.>"], priority: 10, max_age: 60s }
      - { name: logs, subjects: ["logs.>"], priority: -10, max_pending: 8MB, drop: oldest }
    resume: { max_time: 30s, max_bytes: 64MB }
    price_per_gb: 0.02
`,
  "gateway.gateways[]": `
accounts: [EU, OPS]
gateway:
  name: east
  listen: 127.0.0.1:7222
  gateways:
    - name: west
      urls: ["nats://gw-1.west.example.com:7222", "nats://gw-2.west.example.com:7222"]
      allow: ["orders.>", "prices.>"]         # only these subjects and their responses cross
      export: { deny: ["orders.draft.>"] }    # and these are not sent
    - name: "*"                               # every region without rules of its own
      accounts: { EU: { allow: ["orders.>"] } }
`,
  "leafnodes.remotes[]": `
accounts: [ORDERS]                            # a sidecar can leave this out
leafnodes:
  remotes:
    - urls: ["tls://nats-1.east.example.com:7422", "tls://nats-2.east.example.com:7422"]
      account: ORDERS
      user: sidecar
      password: $APP_PASSWORD
      deny_exports: ["local.>"]
    - urls: ["tls://nats-1.east.example.com:7422", "tls://nats-2.east.example.com:7422"]
      inspect: true                           # a sidecar reads its cluster's imports
      credentials: inspect.creds
`,
  "authorization.users[]": `
authorization:
  users:
    - user: alice
      password: $APP_PASSWORD
      permissions:
        publish: { allow: ["orders.>"], deny: ["orders.audit"] }
        subscribe: ["orders.> workers", "_INBOX.>"]    # orders only in the queue group workers
        allow_responses: { max: 1, expires: 2m }
    - nkey: UBEKJNE75OW7NICZ6IHEBSLCX6IPLGCVWQGLOJX5IKWNN7QA2XXR6PRT
`,
  "accounts.<name>": `
accounts:
  ORDERS:
    users: [{ user: alice, password: $APP_PASSWORD }]
    exports:
      - { stream: "prices.>", accounts: [SALES] }
      - { service: "stock.*" }
  SALES:
    imports:
      - { stream: { account: ORDERS, subject: "prices.>" }, prefix: orders }
      - { service: { account: ORDERS, subject: "stock.*" }, to: "ask.stock.*" }
`,
  "mappings.<name>": `
mappings:
  # Other functions: partition, split, splitfromleft, splitfromright, slicefromleft, slicefromright, left,
  # right and random.
  "old.*": "orders.{{wildcard(1)}}"
  # The other 90% keep their subject.
  "orders.new": [{ destination: orders.v2, weight: 10% }]
`,
};
