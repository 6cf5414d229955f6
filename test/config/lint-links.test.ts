// Warnings about remotes: unknown or forgotten ones, the server itself, single servers, and unverified ones.

import { table } from "./lint-table.ts";

const REMOTE_URLS = "urls: [nats://b1, nats://b2]";
const LEAF_URLS = "urls: [nats://hub1, nats://hub2]";
const BESIDE = `\nleafnodes: {remotes: [{${LEAF_URLS}}]}`;

table("unverified", [
  [
    `gateway: {name: a, gateways: [{name: b, ${REMOTE_URLS}, tls: {insecure: true}}]}`,
    "1:87 gateway.gateways[0].tls.insecure: warning: the remote gateway's certificate is not verified; write ca_file",
    `gateway: {name: a, gateways: [{name: b, ${REMOTE_URLS}, tls: {insecure: false}}]}`,
  ],
  [
    `leafnodes: {remotes: [{${LEAF_URLS}, proxy: {url: https://p, tls: {insecure: true}}}]}`,
    "1:98 leafnodes.remotes[0].proxy.tls.insecure: warning: the proxy's certificate is not verified",
    `leafnodes: {remotes: [{${LEAF_URLS}, proxy: {url: https://p, tls: {ca_file: c}}}]}`,
  ],
]);

table("unknown-gateways", [
  [
    `gateway: {name: a, host: h, gateways: [{name: b, ${REMOTE_URLS}}]}`,
    "1:1 gateway.reject_unknown: warning: clusters that are not listed in gateways are accepted; write reject_unknown: true",
    `gateway: {name: a, host: h, reject_unknown: true, gateways: [{name: b, ${REMOTE_URLS}}]}`,
  ],
  [
    `gateway: {name: a, host: h, reject_unknown: false, gateways: [{name: b, ${REMOTE_URLS}}]}`,
    "1:45 gateway.reject_unknown: warning: clusters",
    `gateway: {name: a, host: localhost, gateways: [{name: b, ${REMOTE_URLS}}]}`,
  ],
  [
    `gateway: {name: a, host: h, gateways: [{name: b, ${REMOTE_URLS}}]}`,
    "1:1",
    "gateway: {name: a, host: h}",
  ],
]);

const SHARED = "host: h, authorization: {user: all, password: all}";
const OWN_LOGIN = "authorization: {user: b, password: b}";

table("unproven-name", [
  [
    `gateway: {name: a/1, ${SHARED}, gateways: [{name: a, url: nats://a}, {name: b, url: nats://b, ${OWN_LOGIN}}]}${BESIDE}`,
    "1:85 gateway.gateways[0]: warning: other regions can log in as a server of a",
    `gateway: {name: a/1, ${SHARED}, gateways: [{name: a, url: nats://a}, {name: b, url: "nats://u:p@b", ${OWN_LOGIN}}]}${BESIDE}`,
  ],
  [
    `gateway: {name: a, ${SHARED}, gateways: [{name: b, deny: x, url: nats://b, ${OWN_LOGIN}}, {name: c, url: nats://c}]}`,
    "1:83 gateway.gateways[0]: warning: b can bypass its rules with the name of another cluster; write a login into each",
    `gateway: {name: a, ${SHARED}, gateways: [{name: b, deny: x, url: "nats://u:p@b", ${OWN_LOGIN}}, {name: c, url: nats://c}]}`,
  ],
  [
    `gateway: {name: a/1, host: h, gateways: [{name: a, url: nats://a}, {name: c, url: nats://c}]}${BESIDE}`,
    "1:42 gateway.gateways[0]: warning: other regions can log in as a server of a; write authorization:",
    `gateway: {name: a/1, host: h, gateways: [{name: a, url: nats://a, authorization: {user: a, password: a}}, {name: c, url: nats://c}]}${BESIDE}`,
  ],
  [
    `gateway: {name: a, host: h, gateways: [{name: b, deny: x, url: nats://b}, {name: c, url: nats://c}]}`,
    "1:40 gateway.gateways[0]: warning: b can bypass its rules with the name of another cluster; write authorization: {user:",
    `gateway: {name: a, ${SHARED}, gateways: [{name: b, deny: x, url: "nats://u:p@b", ${OWN_LOGIN}}, {name: c, url: nats://c}]}`,
  ],
  [
    `gateway: {name: a, host: h, gateways: [{name: b, deny: x, url: nats://b}, {name: c, url: nats://c}]}`,
    "1:40",
    `gateway: {name: a, host: h, gateways: [{name: b, url: nats://b}, {name: c, url: nats://c}]}`,
  ],
]);

table("own-cluster-unlisted", [
  [
    `gateway: {name: a/1, gateways: [{name: b, ${REMOTE_URLS}}]}${BESIDE}`,
    "1:32 gateway.gateways: warning: does not contain a, so this server cannot connect to the others",
    `gateway: {name: a/1, gateways: [{name: a, url: nats://a}, {name: b, ${REMOTE_URLS}}]}${BESIDE}`,
  ],
  [
    `gateway: {name: a, gateways: [{name: b, ${REMOTE_URLS}}, {name: c, urls: [nats://c1, nats://c2]}]}`,
    "1:30 gateway.gateways: warning: does not contain a itself",
    `gateway: {name: a, gateways: [{name: a, url: nats://a}, {name: b, ${REMOTE_URLS}}, {name: c, url: nats://c1}]}`,
  ],
  [
    "gateway: {name: a, gateways: [{name: b, url: nats://h:1}, {name: c, url: nats://h:2}]}",
    "1:30 gateway.gateways: warning: does not contain a itself",
    "gateway: {name: a, gateways: [{name: b, url: nats://h:1}, {name: '*', deny: [x]}]}",
  ],
  [
    "gateway: {name: a, gateways: [{name: b, url: nats://h:1}, {name: c, url: nats://h:2}]}",
    "1:30",
    "gateway: {name: a, gateways: [{name: b, url: nats://localhost:1}, {name: c, url: nats://127.0.0.1:2}]}",
  ],
]);

table("oneself", [
  [
    "gateway: {name: a, gateways: [{name: a, url: nats://h, deny: [x]}, {name: b, url: nats://i}]}",
    "1:31 gateway.gateways[0]: warning: a is this server's own region, so its rules stop nothing here",
    "gateway: {name: a, gateways: [{name: a, url: nats://h}, {name: b, url: nats://i, deny: [x]}]}",
  ],
  [
    "gateway: {name: a, gateways: [{name: a, url: nats://h}]}",
    "1:30 gateway.gateways: warning: the only entry is a itself",
    "gateway: {name: a, gateways: [{name: a, url: nats://h}, {name: b, url: nats://i}]}",
  ],
  [
    "gateway: {name: region-a, gateways: [{name: Region-A, url: nats://h}]}",
    "1:45 gateway.gateways[0].name: warning: differs from gateway.name, region-a, only in case, so",
    "gateway: {name: region-a, gateways: [{name: region-b, url: nats://h}]}",
  ],
  [
    "gateway: {name: a, listen: '127.0.0.1:7222', gateways: [{name: b, url: nats://localhost:7222}]}",
    "1:72 gateway.gateways[0].url: warning: localhost:7222 is an address of this cluster, a; use an address of b",
    "gateway: {name: a, listen: '127.0.0.1:7222', gateways: [{name: b, url: nats://localhost:7223}]}",
  ],
  [
    "gateway: {name: a, listen: '127.0.0.2:7222', gateways: [{name: b, url: nats://127.0.0.2:7222}]}",
    "1:72 gateway.gateways[0].url: warning: 127.0.0.2:7222 is an address of this cluster, a; use an address of b",
    "gateway: {name: a, listen: '127.0.0.2:7222', gateways: [{name: b, url: nats://127.0.0.3:7222}]}",
  ],
  [
    "gateway: {name: a, listen: '0.0.0.0:7222', advertise: GW.example.org, gateways: [{name: b, urls: [nats://x, nats://gw.example.org]}]}",
    "1:98 gateway.gateways[0].urls: warning: gw.example.org:7222 is an address of this cluster",
    "gateway: {name: a, listen: '0.0.0.0:7222', advertise: gw.example.org, gateways: [{name: a, url: nats://gw.example.org}, {name: b, url: nats://x}]}",
  ],
  [
    "gateway: {name: a, gateways: [{name: a, url: nats://one}, {name: b, url: nats://one}]}",
    "1:74 gateway.gateways[1].url: warning: one:7222 is an address of this cluster",
    "gateway: {name: a, gateways: [{name: a, url: nats://one}, {name: b, url: nats://two}]}",
  ],
  [
    "leafnodes: {listen: '0.0.0.0:7422', remotes: [{url: nats://localhost:7422}]}",
    "1:53 leafnodes.remotes[0].url: warning: localhost:7422 is this server itself; write the address of the hub",
    "leafnodes: {listen: '0.0.0.0:7422', remotes: [{url: nats://localhost:7423}]}",
  ],
  [
    "leafnodes: {listen: '0.0.0.0:7422', remotes: [{url: nats://localhost:7422}]}",
    "1:53",
    "leafnodes: {listen: '0.0.0.0:7422', remotes: [{url: nats://localhost:7422, disabled: true}]}",
  ],
]);

table("single-url", [
  [
    "gateway: {name: a, gateways: [{name: b, url: nats://h}]}",
    "1:46 gateway.gateways[0].url: warning: only one URL: if that server is down, the region is",
    `gateway: {name: a, gateways: [{name: b, ${REMOTE_URLS}}]}`,
  ],
  [
    "leafnodes: {remotes: [{urls: [nats://hub]}]}",
    "1:30 leafnodes.remotes[0].urls: warning: only one URL: if that server is down, the hub is",
    `leafnodes: {remotes: [{${LEAF_URLS}}]}`,
  ],
  ["leafnodes: {remotes: [{url: nats://hub}]}", "1:29", "leafnodes: {remotes: [{url: nats://127.0.0.1}]}"],
  [
    "leafnodes: {remotes: [{url: nats://hub}]}",
    "1:29",
    "leafnodes: {remotes: [{url: nats://hub, urls: [nats://hub2]}]}",
  ],
  ["leafnodes: {remotes: [{url: nats://hub}]}", "1:29", "leafnodes: {remotes: [{url: nats://h, hub: true}]}"],
  // Two regions, and two servers beside the cluster of one region.
  [
    "gateway: {name: a, gateways: [{name: us-1, url: nats://gw.us-1.h}, {name: us-2, url: nats://gw.us-2.h}]}",
    "1:49 gateway.gateways[0].url: warning: only one URL",
    "gateway: {name: a, gateways: [{name: us/1, url: nats://gw-1.us.h}, {name: us/2, url: nats://gw-2.us.h}]}",
  ],
  [
    "gateway: {name: a, gateways: [{name: us/1, url: nats://10.0.0.1}, {name: eu/1, url: nats://10.0.1.1}]}",
    "1:49 gateway.gateways[0].url: warning: only one URL",
    "gateway: {name: a, gateways: [{name: us/1, url: nats://10.0.0.1}, {name: us/2, url: nats://10.0.0.9}]}",
  ],
]);

const ruled = (rules: string): string => `gateway: {name: a, gateways: [{name: "*", ${rules}}]}`;

table("wide-allow-list", [
  [
    ruled('allow: [a, "_INBOX.>"]'),
    "1:50 gateway.gateways[0].allow: warning: _INBOX.> lets the region read the responses",
    ruled("allow: [a]"),
  ],
  [
    ruled('accounts: {$G: {import: {allow: ["_R_.>"]}}}'),
    "1:75 gateway.gateways[0].accounts.$G.import.allow: warning: _R_.> lets the region send forged",
    ruled('deny: ["_R_.>"]'),
  ],
  [ruled('export: {allow: ["*.>"]}'), "1:59", ruled('export: {allow: [">"]}')],
  [
    ruled('allow: ["$JS.*.API.>"]'),
    "1:50 gateway.gateways[0].allow: warning: $JS.*.API.> lets the region create streams",
    ruled('allow: ["$JS.*.API.STREAM.INFO.>", "$JS.*.API.DIRECT.GET.S.>", "$JS.EVENT.METRIC.>"]'),
  ],
  [ruled('import: {allow: ["$JS.a.API.STREAM.*.X"]}'), "1:59", ruled('export: {allow: ["$JS.b.>"]}')],
  ...(
    [
      ["import", "$JS.a.API.CONSUMER.*.S.C", "choose a deliver subject", "$JS.a.API.CONSUMER.INFO.S.C"],
      ["import", "$JS.a.API.STREAM.SNAPSHOT.S", "choose a deliver subject", "$JS.a.API.STREAM.INFO.S"],
      ["import", "$JS.a.API.CONSUMER.MSG.>", "take or skip", "$JS.a.API.CONSUMER.MSG.NEXT.S.C"],
      ["import", "$JS.a.API.CONSUMER.RESET.S.*", "take or skip", "$JS.a.API.CONSUMER.RESET.S.C"],
      ["import", "$JS.a.API.STREAM.MSG.GET.*", "read the stored", "$JS.a.API.STREAM.MSG.GET.S"],
      ["import", "$JS.a.API.DIRECT.GET.>", "read the stored", "$JS.a.API.DIRECT.GET.S.>"],
      ["import", "$JS.ACK.>", "acknowledge", "$JS.ACK.S.C.>"],
      ["import", "$JS.ACK.a.*.S.>", "acknowledge", "$JS.ACK.a.*.S.C.>"],
      ["export", "$JS.ACK.S.>", "make clients here acknowledge", "$JS.ACK.S.C.>"],
      ["import", "$JS.FC.S.>", "acknowledge", "$JS.FC.S.C.>"],
      ["export", "$JSC.*.*", "read the responses to your own mirrors", "$JSC.R.b.*.S.C.*"],
      ["import", "$JSC.R.a.>", "send forged responses to your own mirrors", "$JSC.R.a.*.S.C.*"],
      ["import", "$JS.M.*", "stop your own mirrors", "copy.M.*"],
      ["export", "$JS.S.>", "learn the deliver subjects", "copy.S.>"],
      ["export", "$JS.EVENT.>", "read the JetStream API requests", "$JS.EVENT.ADVISORY.STREAM.>"],
      ["import", "$SYS.REQ.>", "list the connections", "$SYS.REQ.USER.INFO"],
      ["export", "$LDS.*", "report a loop", "a.*"],
    ] as const
  ).map(([way, entry, effect, harmless]): [string, string, string] => [
    ruled(`${way}: {allow: ["${entry}"]}`),
    `1:59 gateway.gateways[0].${way}.allow: warning: ${entry} lets the region ${effect}`,
    ruled(`${way}: {allow: ["${harmless}"]}`),
  ]),
  // Other lists on the way can close what an entry opens.
  [
    ruled('allow: ["$JS.M.>"], export: {deny: ["$JS.>"]}'),
    "1:50",
    ruled('allow: ["$JS.M.>"], deny: ["$JS.>"]'),
  ],
  [
    ruled('allow: ["$JS.>"], accounts: {$G: {}}'),
    "1:50",
    ruled('allow: ["$JS.>"], accounts: {$G: {allow: ["$JS.ACK.S.C.>"]}}'),
  ],
]);

table("stored-messages", [
  [
    ruled("deny: [a]"),
    "1:49 gateway.gateways[0].deny: warning: the region can still read stored messages through the JetStream API",
    ruled("deny: [a], allow: [b]"),
  ],
  [ruled("export: {deny: [a]}"), "1:58 gateway.gateways[0].export.deny", ruled("import: {deny: [a]}")],
  [ruled("export: {allow: [a]}"), "1:59 gateway.gateways[0].export.allow", ruled("allow: [a]")],
  [ruled("export: {allow: []}"), "1:59", ruled('export: {deny: [">"]}')],
  [ruled('deny: ["$KV.B.>"]'), "1:49", ruled('deny: ["$JS.EVENT.>"]')],
  [ruled('deny: [a, "$JS.*.API.STREAM.>"]'), "1:49", ruled('deny: [a, "$JS.>"]')],
  [ruled("deny: [a], accounts: {$G: {}}"), "1:49", ruled("deny: [a], accounts: {$G: {allow: [b]}}")],
  [
    ruled('deny: [a.b], allow: ["a.>", "$JS.a.API.DIRECT.GET.S"]'),
    "1:49",
    ruled('deny: ["a.>"], allow: ["a.>", "$JS.a.API.DIRECT.GET.S"]'),
  ],
]);

const sidecar = (...remotes: string[]): string =>
  `leafnodes: {remotes: [${remotes.map((each) => `{${LEAF_URLS}, ${each}}`).join(", ")}]}\n` +
  "accounts: [A, B]\ngateway: {name: a}";

table("imports-unread", [
  [
    sidecar("account: A"),
    "1:22 leafnodes.remotes: warning: if the cluster's accounts have imports, events arrive twice",
    sidecar("account: A", "inspect: true"),
  ],
  [
    sidecar("account: A", "inspect: true, disabled: true"),
    "1:22",
    sidecar("account: A").replace("]}\n", "], cluster_has_no_imports: true}\n"),
  ],
  [sidecar("account: A"), "1:22", sidecar("account: A, hub: true")],
]);
