// Who gets in at the servers that certificates.sh and `isthmus import --sidecar` set up for east. The
// attacker has the certificate of a sidecar of west, and the password of all gateways.

import { afterAll, afterEach, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandFor, type Kind, startWithFile } from "../../lab/member.ts";
import { freePort } from "../../lab/ports.ts";
import { guardProcesses, type ServerProcess } from "../../lab/process.ts";
import { REPO_ROOT } from "../../lab/tools/nats-server.ts";
import { describeWith } from "../../lab/topology/sides.ts";
import { eventually, until } from "../../lab/wait.ts";
import { commandLine } from "../../support/command-line.ts";

setDefaultTimeout(60_000);
guardProcesses();

/** Each certificate is also valid for localhost, where the nats-server is. */
const [EAST_1, EAST_2, WEST] = ["127.0.1.1", "127.0.1.2", "127.0.1.3"] as const;
const ACCOUNT = "accounts { A { users: [ { user: app, password: app } ] } }";

const servers: ServerProcess[] = [];
let root: string;

function certify(region: string, ...hosts: readonly string[]): void {
  const script = join(REPO_ROOT, "packaging/certificates.sh");
  expect(`${Bun.spawnSync([script, "--region", region, root, ...hosts]).stderr}`).toBe("");
}

beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), "isthmus-access-"));
  certify("east", EAST_1, EAST_2, "nats");
  certify("west", WEST);
});
afterEach(() => Promise.all(servers.splice(0).map((server) => server.stop())));
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** Runs the import, and returns functions that start servers with its files on free ports. */
async function imported(conf: string) {
  const dir = mkdtempSync(join(root, "cluster-"));
  const [http, leaf, gateway] = [freePort(), freePort(), freePort()];
  writeFileSync(join(dir, "nats.conf"), `listen: 127.0.0.1:-1\nhttp: 127.0.0.1:${http}\n${conf}`);
  const regions = [`east=${EAST_1}:${gateway},${EAST_2}:${gateway}`, `west=${WEST}:${gateway}`];
  const flags = ["-o", dir, "--region", "east", "--servers", "localhost"];
  await commandLine(["import", "--sidecar", join(dir, "nats.conf"), ...flags, ...regions]);
  const start = async (kind: Kind, certificate: string, text: string): Promise<ServerProcess> => {
    const own = mkdtempSync(join(dir, "server-"));
    const file = join(own, kind === "isthmus" ? "appliance.yaml" : "nats.conf");
    cpSync(join(root, certificate), join(own, "tls"), { recursive: true });
    for (const name of ["password", "other-password"]) cpSync(join(root, "password"), join(own, "tls", name));
    const here = text.replaceAll(":7422", `:${leaf}`);
    writeFileSync(file, here.replaceAll("/etc/nats/leaf-tls/", "tls/").replace("/run/isthmus", own));
    servers.push(await startWithFile(commandFor(kind), file, certificate));
    return servers.at(-1)!;
  };
  const read = (name: string, host: string) =>
    readFileSync(join(dir, name), "utf8").replace("0.0.0.0", host).replace(":8221", ":-1");
  return {
    start,
    gateway,
    hub: (kind: Kind, certificate = "nats") => start(kind, certificate, read("nats.conf.new", "127.0.0.1")),
    sidecar: () => start("isthmus", EAST_1, read("sidecar/appliance.yaml", EAST_1)),
    async leafCount(): Promise<number> {
      const leafz = await (await fetch(`http://127.0.0.1:${http}/leafz`)).json();
      return (leafz as { leafnodes: number }).leafnodes;
    },
  };
}

const TLS = "tls: { cert_file: tls/tls.crt, key_file: tls/tls.key, ca_file: tls/ca.crt }";

const leafNode = (login: string): string =>
  `listen: 127.0.0.1:-1\nleafnodes: { remotes: [{ url: "nats-leaf://${login}localhost:7422", ${TLS} }] }`;

for (const kind of ["2.15", "2.14", "2.12", "2.11", "2.10", "2.9", "2.8"] as const) {
  describeWith(`the new leaf node listener of nats-server ${kind}`, ["isthmus", kind], () => {
    test.each([
      ["no_auth_user", `${ACCOUNT}\nno_auth_user: app`, ""],
      ["a tenant's password", ACCOUNT, "app:app@"],
      ["no authorization", "", ""],
    ])(
      "accepts a renewed certificate of its region, and none of another, with %s",
      async (_, conf, login) => {
        const east = await imported(conf);
        const hub = await east.hub(kind);
        await east.start("isthmus", WEST, leafNode(login));
        await eventually(() => expect(hub.log).toContain("certificate signed by unknown authority"));
        expect(await east.leafCount()).toBe(0);
        rmSync(join(root, EAST_1), { recursive: true });
        certify("east", EAST_1);
        await east.sidecar();
        await until("the sidecar is connected", async () => (await east.leafCount()) > 0);
      },
    );
  });
}

describeWith("the sidecar", ["isthmus", "2.15"], () => {
  test("has no port for clients", async () => {
    const { log } = await (await imported(ACCOUNT)).sidecar();
    expect(log.match(/(?<=Listening for )\w+(?= connections)/g)).toEqual(["gateway"]);
  });

  test("does not mistake a server of another region for its cluster", async () => {
    const east = await imported("");
    await east.hub("2.15", WEST);
    const sidecar = await east.sidecar();
    await eventually(() => expect(sidecar.log).toMatch(/issuer|self.signed/i));
  });

  test.each(["east/2", "east/3"])("does not mistake a server of another region for %s", async (name) => {
    const east = await imported("");
    const sidecar = await east.sidecar();
    const gateway = `gateway:
      name: ${name}
      listen: ${WEST}:${east.gateway}
      authorization: { user: gateway, password_file: tls/password }
      ${TLS}
      gateways: [{ name: east/1, url: "nats://${EAST_1}:${east.gateway}" }]`;
    await east.start("isthmus", WEST, `${leafNode("")}\n${gateway}`);
    await eventually(() => expect(sidecar.log).toContain(`gateway "${name}" may not connect`));
    expect(sidecar.log).not.toContain("registered");
  });
});
