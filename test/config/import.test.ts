// A nats-server configuration becomes YAML with the same effect; settings that can't be imported are
// reported.

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { bareYaml, direct, imported } from "./import-support.ts";

const EVERYWHERE = "host: 0.0.0.0";

/** The keys of the YAML, without the address that is always added. */
function keysOf(text: string, environment: Record<string, string> = {}): string[] {
  return bareYaml(imported(text, { environment }).yaml).filter((line) => line !== EVERYWHERE);
}

describe("keys", () => {
  test("are written with their names in YAML, in the order of the schema", () => {
    const text =
      "PIDFILE: a.pid\nhttp_port: 8222\nnet: 127.0.0.1\nGateway { net: 127.0.0.1, name: A }\nmax_subs: 5";
    expect(bareYaml(imported(text).yaml)).toEqual([
      ...["host: 127.0.0.1", "max_subscriptions: 5", "gateway:", "  host: 127.0.0.1", "  name: A"],
      ...["http_port: 8222", "pid_file: a.pid"],
    ]);
  });

  test("that are account names are unchanged", () => {
    expect(keysOf('accounts { $SYS {}, "A b" {}, Off {}, ON {}, 12 {} }')).toEqual([
      ...["accounts:", "  $SYS: {}", "  A b: {}", '  "Off": {}', '  "ON": {}', '  "12": {}'],
    ]);
  });

  test("that are repeated keep the last value, as in nats-server, and the others are reported", () => {
    const { yaml, notes } = imported("max_payload: 1MB\nmax_pending: 2MB\nmax_payload: 2MB");
    expect(bareYaml(yaml)).toEqual([EVERYWHERE, "max_payload: 2MB", "max_pending: 2MB"]);
    expect(notes).toEqual([
      "nats.conf:1:1 max_payload: warning: given again at nats.conf:3:1, and that value is used",
    ]);
  });

  test("that are repeated in another spelling are an error, because nats-server picks one at random", () => {
    expect(imported("max_payload: 1MB\nMax_Payload: 2MB").notes).toEqual([
      expect.stringContaining("max_payload: given again at nats.conf:2:1 as Max_Payload, with another value"),
    ]);
  });

  test("that only define a variable are omitted", () => {
    const { yaml, notes } = imported('SECRET: "s3cret"\nauthorization { user: a, password: $SECRET }');
    expect(notes).toEqual([]);
    expect(bareYaml(yaml).slice(1)).toEqual(["authorization:", "  user: a", '  password: "s3cret"']);
  });
});

describe("values", () => {
  test("keep their format if YAML reads it the same", () => {
    const text =
      "max_payload: 512k\nmax_pending = 64MiB; max_connections: 10K\nping_interval: '1m30s'\nwrite_deadline: 5\nport: 5222";
    expect(keysOf(text)).toEqual([
      ...["port: 5222", "max_connections: 10K", "max_payload: 512k", "max_pending: 64MiB"],
      ...["write_deadline: 5", "ping_interval: 1m30s"],
    ]);
  });

  test("that are booleans may have any of their names", () => {
    expect(keysOf("debug: yes\ntrace: ON\nlogtime: off")).toEqual([
      "debug: true",
      "trace: true",
      "logtime: false",
    ]);
  });

  test("equal to the default are kept", () => {
    expect(keysOf("port: 4222\nmax_payload: 1MB\ndebug: false")).toEqual([
      ...["port: 4222", "max_payload: 1MB", "debug: false"],
    ]);
  });

  test("that are empty and mean the default are omitted", () => {
    const { yaml, notes } = imported("port: 0\nmax_payload: 0");
    expect(bareYaml(yaml)).toEqual([EVERYWHERE]);
    expect(notes).toEqual([]);
  });

  test("that YAML would read as another type are quoted", () => {
    const user = (text: string): string =>
      keysOf(`authorization { users: [ {user: ${text}, password: "p"} ] }`)[2]!;
    for (const text of [
      '"true"',
      '"12"',
      '"null"',
      '"$SYS"',
      '"no"',
      '"0x10"',
      '"*"',
      '"a: b"',
      '"~"',
      '""',
    ]) {
      expect(user(text)).toBe(`    - user: ${text}`);
    }
    expect(user("plain")).toBe("    - user: plain");
  });

  test("are read from the YAML unchanged, whatever the text", async () => {
    await fc.assert(
      fc.property(fc.string({ unit: "grapheme", minLength: 1, maxLength: 30 }), (password) => {
        const quoted = [...Buffer.from(password)]
          .map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`)
          .join("");
        const { configuration } = imported(`authorization { user: "${quoted}", password: "${quoted}" }`);
        const users = configuration().accounts.users;
        expect(users).toMatchObject([{ user: password, password }]);
      }),
      { numRuns: 300 },
    );
  });
});

describe("environment variables", () => {
  const environment = {
    PORT: "5222",
    PW: "hunter2",
    YES: "yes",
    LIST: "[a, b]",
    SIZE: "8MB",
    CHAIN: "$PW",
    QUOTED: '"p w"',
  };

  test("are kept, also if a key of the file refers to them", () => {
    const text = "port: $PORT\nmax_payload: $SIZE\nX: $PW\nauthorization { user: a, password: $X }";
    const { yaml, notes, configuration } = imported(text, { environment });
    expect(bareYaml(yaml)).toEqual([
      ...[EVERYWHERE, "port: $PORT", "max_payload: $SIZE", "authorization:", "  user: a", "  password: $PW"],
    ]);
    expect(notes).toEqual([]);
    expect(yaml).not.toContain("hunter2");
    expect(configuration().client).toMatchObject({
      listen: { port: 5222 },
      maxPayload: 8 * 1024 * 1024,
    });
  });

  test("are replaced by their value if YAML would read another one, with a warning", () => {
    const text = "debug: $YES\nauthorization { user: $QUOTED, password: $CHAIN }\naccounts: $LIST";
    const { yaml, notes } = imported(text, { environment });
    expect(bareYaml(yaml).slice(1)).toEqual([
      ...["authorization:", "  user: $QUOTED", '  password: "hunter2"', "accounts: [a, b]", "debug: true"],
    ]);
    const says = (name: string): string =>
      `warning: YAML would interpret $${name} differently, so its current value is written`;
    expect(notes).toEqual([
      `nats.conf:1:8 debug: ${says("YES")}`,
      `nats.conf:2:42 authorization.password: ${says("CHAIN")}`,
      `nats.conf:3:11 accounts: ${says("LIST")}`,
    ]);
  });
});

describe("addresses", () => {
  const listens = (text: string): string[] => bareYaml(imported(text).yaml);

  test("are added if nats-server listens on all addresses by default", () => {
    expect(listens("")).toEqual([EVERYWHERE]);
    expect(listens("port: 5222")).toEqual([EVERYWHERE, "port: 5222"]);
    expect(listens("listen: 5222")).toEqual(["listen: 0.0.0.0:5222"]);
    expect(listens('listen: ":5222"')).toEqual(["listen: 0.0.0.0:5222"]);
    expect(listens("gateway { name: A }")).toEqual([EVERYWHERE, "gateway:", `  ${EVERYWHERE}`, "  name: A"]);
    expect(listens("cluster { listen: 6222 }")).toEqual(["cluster:", "  listen: 0.0.0.0:6222", EVERYWHERE]);
    expect(listens("leaf { port: 7422 }")).toEqual([
      EVERYWHERE,
      "leafnodes:",
      `  ${EVERYWHERE}`,
      "  port: 7422",
    ]);
  });

  test("are kept if configured", () => {
    expect(listens("host: 10.0.0.1\nport: 5222")).toEqual(["host: 10.0.0.1", "port: 5222"]);
    expect(listens("listen: 127.0.0.1:5222")).toEqual(["listen: 127.0.0.1:5222"]);
    expect(listens("net: localhost")).toEqual(["host: localhost"]);
  });

  test("are omitted for listeners that are not configured", () => {
    const text = "host: h\nleafnodes { remotes: [ {url: nats://hub:7422} ] }";
    expect(listens(text)).toEqual(["host: h", "leafnodes:", "  remotes:", '    - url: "nats://hub:7422"']);
  });
});

describe("comments", () => {
  test("are kept at the head, above their keys and after their values", () => {
    const text = [
      ...[
        "# Our file.",
        "",
        "# Clients.",
        "// Many.",
        "port: 4222 # all of them",
        "",
        "# Not of any key.",
        "",
      ],
      ...[
        "gateway { # The world.",
        "  name: A",
        "  # Others.",
        "  gateways: [",
        "    # B is far.",
        "    {name: B, url: nats://b:7222} # slow",
      ],
      ...["  ]", "} # end"],
    ].join("\n");
    expect(imported(text).yaml.split("\n")).toEqual([
      ...["# Written by isthmus import from nats.conf.", "#", "# Our file.", ""],
      ...["# nats-server listens on all addresses by default; here this must be configured.", EVERYWHERE, ""],
      ...["# Clients.", "# Many.", "port: 4222 # all of them", "", "# end", "gateway:"],
      ...["  # nats-server listens on all addresses by default; here this must be configured."],
      ...["  host: 0.0.0.0", "  # The world.", "  name: A", "  # Others.", "  gateways:"],
      ...["    # B is far.", "    # slow", "    - name: B", '      url: "nats://b:7222"', ""],
    ]);
  });

  test("of an include and of the included file stand above its keys", () => {
    const files = { "auth.conf": "# who\naccounts { A {} }\nno_auth_user: a", "rest.conf": "name: A" };
    const text = "port: 4222\n# users\ninclude 'auth.conf'\ngateway { include rest.conf }\ndebug: true";
    expect(
      imported(text, { files })
        .yaml.split("\n")
        .filter((line) => /^ *#/.test(line))
        .slice(2),
    ).toEqual([
      ...["# users", "# who"],
      ...["  # nats-server listens on all addresses by default; here this must be configured."],
    ]);
  });
});

describe("settings that cannot be imported", () => {
  test("are reported with position, reason and advice, and as a comment in the YAML", () => {
    const text =
      "# streams\njetstream: enabled\nport: 4222\ncluster {\n  name: A\n  write_timeout: close\n}\nprot: 1\n";
    const { yaml, notes, isUsable } = imported(text);
    expect(notes).toEqual([
      "nats.conf:2:1 jetstream: not supported yet: JetStream; keep it on a nats-server, either behind a gateway box (docs/how-to/storage.md) or beside a sidecar (docs/tutorials/sidecar.md). To only name a domain, add enabled: false",
      "nats.conf:6:3 cluster.write_timeout: not supported yet: other behaviour on slow writes",
      "nats.conf:8:1 prot: unknown key; did you mean port?",
    ]);
    expect(isUsable).toBe(true);
    expect(bareYaml(yaml)).toEqual(["cluster:", "  name: A", EVERYWHERE, "port: 4222"]);
    expect(yaml).toEndWith(notes.map((note) => `# ${note}\n`).join(""));
  });

  test("are not reported if they are off in any case", () => {
    const { yaml, notes } = imported("jetstream: disabled");
    expect([bareYaml(yaml), notes]).toEqual([[EVERYWHERE], []]);
  });

  test("leave their block, so that a listener does not lose its TLS", () => {
    const text = "host: h\ntls { certs: [{cert_file: c, key_file: k}] }";
    const { yaml, isUsable } = imported(text);
    expect([bareYaml(yaml), isUsable]).toEqual([["host: h", "tls: {}"], false]);
    expect(direct(text)).toContain("nats.conf:2:7 tls.certs: not supported yet: several certificates");
  });

  test("are kept, so that the server does not start, if they may restrict access", () => {
    const text =
      "host: h\nleafnodes { host: h, port: 7422\n tls { cert_file: c, key_file: k, ocsp_peer: true } }";
    const { yaml, notes, diagnostics, isUsable } = imported(text);
    expect(bareYaml(yaml)).toContain("    ocsp_peer: true");
    expect(notes).toEqual([
      "nats.conf:3:35 leafnodes.tls.ocsp_peer: not supported yet: OCSP",
      "nats.conf:3:35 leafnodes.tls.ocsp_peer: warning: it may restrict access, so the line is kept and the server does not start with it; remove it if nothing needs it",
    ]);
    expect(diagnostics).toEqual([]);
    expect(isUsable).toBe(false);
  });

  test.each([
    ["account_token_position", 'accounts { A { exports [ {service: "a.*", account_token_position: 2} ] } }'],
    ["only_for", 'accounts { A { exports [ {service: "a.*", only_for: B} ] } }'],
    ["ocsp", "ocsp: true"],
  ])("include %s, without which more would be allowed", (key, text) => {
    const { yaml, isUsable } = imported(`host: h\n${text}`);
    expect(bareYaml(yaml).join("\n")).toContain(`${key}: `);
    expect(isUsable).toBe(false);
  });

  test("include unknown keys in blocks that restrict access", () => {
    const text = 'host: h\naccounts { A { users: [ {user: a, password: p, permissions: {pubish: "x"}} ] } }';
    const { notes, isUsable, yaml } = imported(text);
    expect(notes).toEqual([
      "nats.conf:2:62 accounts.A.users[0].permissions.pubish: unknown key; did you mean publish?",
      expect.stringContaining("pubish: warning: it may restrict access"),
    ]);
    expect(yaml).toContain("pubish: x");
    expect(isUsable).toBe(false);
  });

  test("leave an empty entry in tables and lists", () => {
    const text = "host: h\naccounts { A { nkey: x }, B {} }\nleafnodes { remotes [ {domain: x} ] }";
    expect(bareYaml(imported(text).yaml)).toEqual([
      ...["host: h", "accounts:", "  A: {}", "  B: {}", "leafnodes:", "  remotes:", "    - {}"],
    ]);
  });

  test("are reported at most 200 times", () => {
    const { notes } = imported(Array.from({ length: 300 }, (_, at) => `key${at}: 1`).join("\n"));
    expect(notes).toHaveLength(201);
    expect(notes).toContain("nats.conf: 100 more diagnostics are not shown");
  });
});

describe("diagnostics about the resulting YAML", () => {
  test.each(["deny_exports", "deny_imports"])(
    "refuse a function in %s, where it would deny nothing",
    (key) => {
      const remote = `{url: "nats://h:7422", ${key}: ["a.{{account-hash()}}.>"]}`;
      const { diagnostics, isUsable } = imported(`host: h\nleafnodes { remotes [ ${remote} ] }`);
      expect(diagnostics.join()).toContain("not supported yet: the account-hash function");
      expect(isUsable).toBe(false);
    },
  );

  test("have the position in the original, also in included files", () => {
    const files = {
      "users.conf":
        'authorization {\n users: [\n  {user: a}\n {user: b, password: p, permissions: {publish: "a b c"}} ]}',
    };
    const { diagnostics, isUsable } = imported(
      "host: h\nport: 70000\ninclude users.conf\ngateway { host: h }",
      {
        files,
      },
    );
    expect(diagnostics).toEqual([
      "nats.conf:2:7 port: a port must be between 1 and 65535, or -1 for a free port, not 70000",
      "nats.conf:4:1 gateway.name: the gateway has no name; write name: region-a",
      'users.conf:3:3 authorization.users[0].password: a user without a password; write password: "..."',
      expect.stringMatching(
        /^users\.conf:4:48 authorization\.users\[1\]\.permissions\.publish: not a subject/,
      ),
    ]);
    expect(isUsable).toBe(false);
  });

  test("may be warnings", () => {
    const { diagnostics, isUsable } = imported("host: h\nwebsocket { compression: true }");
    expect(diagnostics).toEqual([
      "nats.conf:2:1 websocket: warning: without effect: it has no port; write port: 8443",
    ]);
    expect(isUsable).toBe(true);
  });
});

describe("a nats-server configuration used directly", () => {
  test("gives the same configuration as its YAML", () => {
    const text =
      "server_name: a\nlisten: localhost:5222\nmax_payload: 2MB\ngateway { name: A, listen: localhost:7222 }";
    const loaded = direct(text);
    expect(loaded).toMatchObject({ configuration: imported(text).configuration(), warnings: [] });
  });

  test("is refused if it has settings that cannot be imported; all diagnostics are reported", () => {
    expect(direct("port: 70000\njetstream {}\nmax_payload: 1\nmax_payload: 2")).toEqual([
      expect.stringContaining("nats.conf:1:7 port: a port must be between 1"),
      expect.stringContaining("nats.conf:2:1 jetstream: not supported yet: JetStream"),
      expect.stringContaining("nats.conf:3:1 max_payload: warning: given again at nats.conf:4:1, and that"),
    ]);
  });

  test("may name the file of a password, like YAML", () => {
    const [text, world] = ["authorization { user: a, password_file: pw }", { files: { pw: "s3cret\n" } }];
    expect(direct(text, world)).toMatchObject({ secretFiles: ["pw"] });
    expect(bareYaml(imported(text, world).yaml)).toContain("  password_file: pw");
  });

  test("is accepted with warnings", () => {
    expect(direct("host: localhost\ndebug: true\ndebug: false")).toMatchObject({
      configuration: { log: { debug: false } },
      warnings: [{ file: "nats.conf", line: 2, column: 1, path: "debug", severity: "warning" }],
    });
  });
});
