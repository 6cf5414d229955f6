// `isthmus import`: the content of the file, standard output and standard error, and the exit codes.

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandLine } from "../support/command-line.ts";

const MAIN = new URL("../../src/main.ts", import.meta.url).pathname;

let folder = "";
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-import-"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function write(name: string, text: string): string {
  const file = join(folder, name);
  writeFileSync(file, text);
  return file;
}

/** Runs the command in this process; paths are shown without the folder. */
async function run(words: string[], environment: Record<string, string> = {}) {
  const { exitCode, stdout, stderr } = await commandLine(["import", ...words], environment);
  return { exitCode, stdout, lines: stderr.replaceAll(`${folder}/`, "").trimEnd().split("\n") };
}

/** The output of `-t -c FILE`. */
async function check(file: string, environment: Record<string, string> = {}) {
  const { exitCode, stderr } = await commandLine(["-t", "-c", file], environment);
  return { exitCode, lines: stderr.replaceAll(`${folder}/`, "").trimEnd().split("\n") };
}

describe("a configuration", () => {
  test("that was converted completely exits with 0, and the result is valid", async () => {
    write("users.conf", "authorization { user: a, password: $PW }\n");
    const file = write(
      "whole.conf",
      "listen: localhost:-1\ninclude users.conf\ngateway { name: A, listen: localhost:-1 }\n",
    );
    const output = join(folder, "whole.yaml");
    const { exitCode, stdout, lines } = await run([file, "-o", output], { PW: "s3cret" });
    expect([exitCode, stdout, lines]).toEqual([0, "", ["isthmus: whole.conf was converted completely"]]);
    expect((await check(output, { PW: "s3cret" })).exitCode).toBe(0);
    expect(readFileSync(output, "utf8")).toContain("password: $PW");
  });

  test("without -o is written to standard output", async () => {
    const { exitCode, stdout } = await run([write("out.conf", "host: h\nport: 5222\n")]);
    expect(exitCode).toBe(0);
    expect(stdout).toContain("host: h\nport: 5222\n");
  });

  test("with notes exits with 0, and prints the notes to standard error", async () => {
    const { exitCode, lines } = await run([
      write("notes.conf", "host: localhost\n  jetstream: enabled\nmqtt {}\n"),
    ]);
    expect(exitCode).toBe(0);
    expect(lines).toEqual([
      expect.stringMatching(/^notes\.conf:2:3 jetstream: not supported yet: JetStream; /),
      expect.stringMatching(/^notes\.conf:3:1 mqtt: not supported yet: MQTT; /),
      "isthmus: notes.conf was converted except for 2 lines",
    ]);
  });

  test("that needs changes exits with 1, and the result is written nevertheless", async () => {
    const output = join(folder, "wrong.yaml");
    const { exitCode, lines } = await run([
      write("wrong.conf", "host: localhost\nport: 70000\n"),
      "-o",
      output,
    ]);
    expect(exitCode).toBe(1);
    expect(lines).toEqual([
      "wrong.conf:2:7 port: a port must be between 1 and 65535, or -1 for a free port, not 70000",
      "isthmus: the server cannot start with the result: fix 1 error first",
    ]);
    expect(readFileSync(output, "utf8")).toContain("port: 70000");
  });

  test("that cannot be read exits with 1 and writes no file", async () => {
    const output = join(folder, "none.yaml");
    const { exitCode, stdout, lines } = await run([write("bad.conf", "port: [\n"), "-o", output]);
    expect([exitCode, stdout]).toEqual([1, ""]);
    expect(lines).toEqual([
      "bad.conf:1:7: the list is not closed; write ] at its end",
      "isthmus: 1 error in the configuration",
    ]);
    expect(() => statSync(output)).toThrow();
    expect(await run([join(folder, "missing.conf")])).toMatchObject({
      exitCode: 1,
      lines: ["missing.conf: no such file", expect.anything()],
    });
  });

  test("is readable by its owner only, and never overwrites a file", async () => {
    const file = write("again.conf", "port: 5222\n");
    const output = join(folder, "again.yaml");
    expect((await run([file, "-o", output])).exitCode).toBe(0);
    expect(statSync(output).mode & 0o777).toBe(0o600);
    expect(await run([file, "-o", output])).toMatchObject({
      exitCode: 1,
      lines: ["isthmus import: again.yaml: already exists"],
    });
  });
});

describe("-c with a file that ends in .conf", () => {
  test("reads nats-server's syntax", async () => {
    expect(
      await check(
        write("isthmus.conf", "listen = 127.0.0.1:-1; gateway { name: A, listen: 127.0.0.1:-1 }\n"),
      ),
    ).toEqual({
      exitCode: 0,
      lines: [
        expect.stringMatching(/^isthmus: configuration file isthmus\.conf is valid \(sha256:[0-9a-f]{64}\)$/),
      ],
    });
  });

  test("rejects unsupported settings and missing files", async () => {
    const text =
      "host: ::1\njetstream {}\nleafnodes { host: ::1, port: -1, tls { cert_file: no.pem, key_file: no.pem } }\n";
    expect(await check(write("cannot.conf", text))).toEqual({
      exitCode: 1,
      lines: [
        expect.stringMatching(/^cannot\.conf:2:1 jetstream: not supported yet: JetStream; /),
        `cannot.conf:3:51 leafnodes.tls.cert_file: no.pem: no such file (resolved to ${process.cwd()}/no.pem)`,
        `cannot.conf:3:69 leafnodes.tls.key_file: no.pem: no such file (resolved to ${process.cwd()}/no.pem)`,
        "isthmus: 3 errors in the configuration",
      ],
    });
  });
});

test("a process prints all of a large result before it exits", async () => {
  const accounts = Array.from(
    { length: 4_000 },
    (_, at) => `ACCOUNT_${at} { users: [ {user: user_${at}, password: "p"} ] }`,
  );
  const file = write("large.conf", `accounts {\n${accounts.join("\n")}\n}\n`);
  const child = Bun.spawn([process.execPath, MAIN, "import", file], {
    stdout: "pipe",
    stderr: "pipe",
    stdin: "ignore",
  });
  const [out, err] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
  ]);
  expect(await child.exited).toBe(0);
  expect(out.match(/- user: user_\d+\n/g)).toHaveLength(4_000);
  expect(err).toEndWith("was converted completely\n");
}, 60_000);
