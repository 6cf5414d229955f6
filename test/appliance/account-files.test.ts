// The directory of a full resolver: its files are treated as untrusted input, because others may write to it.

import { afterEach, beforeEach, expect, test } from "bun:test";
import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAccount, createUser } from "@nats-io/nkeys";
import { AccountFiles } from "../../src/appliance/account-files.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "isthmus-files-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const key = (): string => createAccount().getPublicKey();

test("saved accounts are loaded again, each from a file as in nats-server", () => {
  const own = join(dir, "a", "b");
  const [one, two] = [key(), key()];
  const files = new AccountFiles(own);
  files.save(one, "first");
  files.save(two, "second");
  files.save(one, "third");
  expect(readdirSync(own).sort()).toEqual([`${one}.jwt`, `${two}.jwt`].sort());
  expect(readFileSync(join(own, `${one}.jwt`), "utf8")).toBe("third");
  const loaded = new AccountFiles(own).load();
  expect(loaded.map((file) => ("jwt" in file ? `${file.key} ${file.jwt}` : file.file)).sort()).toEqual(
    [`${one} third`, `${two} second`].sort(),
  );
});

test("a tombstone is a file beside the account's JWT, as in nats-server, and is loaded again", () => {
  const one = key();
  const files = new AccountFiles(dir);
  files.save(one, "account");
  files.saveTombstone(one, "first");
  files.saveTombstone(one, "second");
  expect(readdirSync(dir).sort()).toEqual([`${one}.jwt`, `${one}.jwt.deleted`]);
  files.remove(one);
  files.remove(one);
  files.flush();
  expect(files.load()).toEqual([{ file: join(dir, `${one}.jwt.deleted`), key: one, tombstone: "second" }]);
});

test("the tombstones of one request share a file, but each is replaced on its own", () => {
  const keys = [key(), key(), key(), key()] as const;
  const paths = keys.map((each) => join(dir, `${each}.jwt.deleted`));
  const files = new AccountFiles(dir);
  for (const each of keys.slice(0, 3)) files.saveTombstone(each, "first");
  expect(statSync(paths[0]!).nlink).toBe(3);
  // A crash has left this link behind.
  linkSync(paths[0]!, `${paths[2]}.new`);
  files.saveTombstone(keys[2], "second");
  files.saveTombstone(keys[3], "first");
  expect(paths.map((path) => readFileSync(path, "utf8"))).toEqual(["first", "first", "second", "first"]);
});

test("files that are not account JWTs are reported and left unchanged", () => {
  const [good, directory, link, large] = [key(), key(), key(), key()];
  writeFileSync(join(dir, `${good}.jwt`), "good\n");
  writeFileSync(join(dir, "readme.txt"), "x");
  writeFileSync(join(dir, `${key()}.jwt.new`), "torn");
  writeFileSync(join(dir, `${createUser().getPublicKey()}.jwt`), "a user");
  writeFileSync(join(dir, "..jwt"), "x");
  mkdirSync(join(dir, `${directory}.jwt`));
  symlinkSync("/dev/zero", join(dir, `${link}.jwt`));
  writeFileSync(join(dir, `${large}.jwt`), "x".repeat(2 * 1024 * 1024));
  const loaded = new AccountFiles(dir).load();
  const problems = loaded.flatMap((file) => ("problem" in file ? [file.problem] : []));
  expect(loaded.flatMap((file) => ("jwt" in file ? [[file.key, file.jwt]] : []))).toEqual([[good, "good"]]);
  expect(problems.sort()).toEqual([
    "not a regular file",
    "not a regular file",
    "the file is too large for a JWT",
    "the file name is not the public key of an account",
    "the file name is not the public key of an account",
  ]);
  expect(readdirSync(dir).length).toBe(8);
});

test("the error for an invalid directory names it", () => {
  const file = join(dir, "file");
  writeFileSync(file, "");
  expect(() => new AccountFiles(file)).toThrow(`cannot use resolver.dir ${file}`);
});
