// Which remotes a folder of credentials stands for, and what a bad file does.

import { afterEach, beforeEach, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { encodeUser, fmtCreds } from "@nats-io/jwt";
import { createAccount, createUser } from "@nats-io/nkeys";
import { coreOptions } from "../../../src/appliance/core-options.ts";
import { type CredentialsSet, readCredentials } from "../../../src/appliance/secrets/credentials.ts";
import { runAtOnce } from "../../../src/monitoring/query/slices.ts";
import { credentialsProblems } from "../../../src/router/auth/credentials-problems.ts";
import { configuration } from "../../config/support.ts";
import { type AccountKeys, Operator, type UserOptions } from "../../lab/operator.ts";

let dir: string;
let operator: Operator;
let a: AccountKeys;
let b: AccountKeys;
beforeEach(async () => {
  dir = join(mkdtempSync(join(tmpdir(), "isthmus-credentials-")), "/");
  operator = await Operator.create(dir);
  [a, b] = [await operator.account("A"), await operator.account("B")];
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const configured = (more = "") =>
  configuration(`leafnodes: {remotes: [{url: "nats://h", credentials: ${dir}}${more}]}`);
const read = (before: CredentialsSet | null = null, isPatient = false): CredentialsSet =>
  runAtOnce(readCredentials(before?.configuration ?? configured(), before, isPatient));
const accountsOf = ({ remotes }: CredentialsSet): string[] => remotes.map(({ account }) => account);
const problemsOf = ({ statuses }: CredentialsSet): string[] =>
  [...credentialsProblems(statuses, Date.now())].map(
    ({ account, reason }) => `${account}: ${reason.replaceAll(dir, "")}`,
  );

async function write(name: string, account: AccountKeys, options: UserOptions = {}): Promise<void> {
  writeFileSync(dir + name, await operator.credentials(account, "user", options));
}

test("a half-written file of the remote that inspects is a problem, and the accounts connect", async () => {
  await write("A.creds", a);
  writeFileSync(`${dir}inspect`, "-----BEGIN");
  const set = runAtOnce(
    readCredentials(configured(`, {url: "nats://h", credentials: ${dir}inspect, inspect: true}`)),
  );
  expect([accountsOf(set), problemsOf(set)]).toEqual([
    ["A"],
    [expect.stringContaining("imports are not read")],
  ]);
});

test("each .creds file is an account, and hidden and other files are ignored", async () => {
  expect(accountsOf(read())).toEqual([]);
  await write("B.creds", b);
  for (const name of ["A.creds", ".A.creds", "A.creds.tmp", "README"]) await write(name, a);
  expect([accountsOf(read()), problemsOf(read())]).toEqual([["A", "B"], []]);
  expect(coreOptions(configured(), "ID").accounts.names).toEqual(["$G", "$SYS", "A", "B"]);
});

test("a file that changes its tenant is not used, unless the caller marks it as a correction", async () => {
  await write("A.creds", a);
  const before = read();
  await write("A.creds", b);
  const tenantOf = ({ remotes }: CredentialsSet) => remotes[0]!.credentials!.clusterAccount;
  const refused = read(before);
  expect([tenantOf(refused), problemsOf(refused)]).toEqual([
    a.id,
    [
      expect.stringContaining(
        `A: A.creds now belongs to another account, ${b.id} (if that is intended, restart`,
      ),
    ],
  ]);
  const corrected = runAtOnce(readCredentials(configured(), refused, false, (_, key) => key === b.id));
  expect([tenantOf(corrected), problemsOf(corrected)]).toEqual([b.id, []]);
});

test("a Secret volume of Kubernetes is followed when its link changes", async () => {
  for (const version of ["..1", "..2"]) {
    mkdirSync(dir + version);
    await write(`${version}/A.creds`, a);
  }
  symlinkSync("..1", `${dir}..data`);
  symlinkSync("..data/A.creds", `${dir}A.creds`);
  const before = read();
  symlinkSync("..2", `${dir}..data_tmp`);
  renameSync(`${dir}..data_tmp`, `${dir}..data`);
  const after = read(before);
  expect([accountsOf(before), accountsOf(after), problemsOf(after)]).toEqual([["A"], ["A"], []]);
  expect(after.remotes[0]!.credentials).not.toEqual(before.remotes[0]!.credentials);
});

test("an unusable file affects its account alone, and is named", async () => {
  await write("A.creds", a);
  writeFileSync(`${dir}HALF.creds`, (await operator.credentials(b, "user")).slice(0, 300));
  await write("two words.creds", b);
  symlinkSync("nowhere", `${dir}LINK.creds`);
  expect(Bun.spawnSync(["mkfifo", `${dir}PIPE.creds`]).success).toBeTrue();
  expect(accountsOf(read())).toEqual(["A"]);
  expect(problemsOf(read())).toEqual([
    'undefined: "two words.creds": a name cannot contain spaces or control characters',
    "HALF: HALF.creds: not a .creds file with a user JWT and its seed; the account is not connected",
    "LINK: LINK.creds: no such file; the account is not connected",
    "PIPE: PIPE.creds: not a regular file; the account is not connected",
  ]);
});

test.each([
  ["half written", () => writeFileSync(`${dir}A.creds`, "-----BEGIN NATS USER JWT-----\ney")],
  ["expired", () => write("A.creds", a, { expires: 1_700_000_000 })],
  ["for the account of another file", () => write("A.creds", b)],
])("a replacement that is %s keeps the previous credentials", async (_, replace) => {
  await write("A.creds", a);
  await write("B.creds", b);
  const before = read();
  await replace();
  const after = read(read(before));
  expect(after.remotes).toEqual(before.remotes);
  expect(problemsOf(after)).toEqual([expect.stringMatching(/^A: A\.creds.*the previous credentials stay/)]);
});

test("of two files for one account, the one in use stays; without one, neither is used", async () => {
  await write("B.creds", b);
  await write("ORDERS.creds", a);
  const before = read();
  // A signing key issues this user, so only issuer_account names the account.
  const user = createUser();
  const jwt = await encodeUser("copy", user, a.keys, {}, { signer: createAccount() });
  writeFileSync(`${dir}COPY.creds`, fmtCreds(jwt, user));
  expect(accountsOf(read(before))).toEqual(["B", "ORDERS"]);
  expect(problemsOf(read(before))).toEqual([
    `COPY: COPY.creds and ORDERS.creds are for the same account of the cluster, ${a.id}; the account is not connected`,
  ]);
  expect([accountsOf(read()), problemsOf(read()).length]).toEqual([["B"], 2]);
});

test("an account with an entry of its own is not taken from the folder", async () => {
  await write("A.creds", a);
  await write("B.creds", b);
  const own = `, {url: "nats://h", account: A, credentials: ${dir}A.creds, deny_imports: x}`;
  const all = runAtOnce(readCredentials(configured(own)));
  expect(all.remotes.map(({ account, denyImports }) => [account, denyImports])).toEqual([
    ["B", []],
    ["A", ["x"]],
  ]);
  expect(problemsOf(all)).toEqual([]);
});

test("the watch removes an account when its file is missing twice, and a reload at once", async () => {
  await write("A.creds", a);
  const before = read();
  rmSync(`${dir}A.creds`);
  const once = read(before, true);
  expect([once, read(once, true), read(before)].map(accountsOf)).toEqual([["A"], [], []]);
});

test("a folder that cannot be read keeps its accounts", async () => {
  await write("A.creds", a);
  const before = read();
  rmSync(dir, { recursive: true });
  const after = read(read(before, true), true);
  expect(after.remotes).toEqual(before.remotes);
  expect(problemsOf(after)[0]).toContain("cannot be read (ENOENT); its accounts stay");
});
