// A full resolver's options and directory, and requests to delete its accounts.

import type { ResolverOptions } from "../../../src/router/auth/options.ts";
import type { AccountDisk, AccountFile } from "../../../src/router/operator/resolver.ts";
import { NOW, operator, publicKey, signed } from "../../access/jwt/identity.ts";

export const FULL: ResolverOptions = {
  type: "full",
  allowDelete: true,
  hardDelete: false,
  limit: null,
  intervalMillis: 60_000,
  ttlMillis: null,
  timeoutMillis: 1_900,
};

/** A request to delete accounts, as nsc writes it. `claims` overrides its fields. */
export function deletion(accounts: readonly string[], claims: object = {}, signer = operator): string {
  return signed(signer, { sub: publicKey(signer), iat: NOW, nats: { accounts, version: 2 }, ...claims });
}

export class MemoryDisk implements AccountDisk {
  readonly files = new Map<string, string>();
  readonly tombstones = new Map<string, string>();
  /** The methods that were called to change the directory, in order. */
  readonly writes: string[] = [];
  isBroken = false;

  save(key: string, jwt: string): void {
    this.#write("save");
    this.files.set(key, jwt);
  }
  saveTombstone(key: string, proof: string): void {
    this.#write("saveTombstone");
    this.tombstones.set(key, proof);
  }
  remove(key: string): void {
    this.#write("remove");
    this.files.delete(key);
  }
  flush(): void {
    this.#write("flush");
  }
  load(): AccountFile[] {
    return [
      ...[...this.files].map(([key, jwt]) => ({ file: `${key}.jwt`, key, jwt })),
      ...[...this.tombstones].map(([key, tombstone]) => ({ file: `${key}.jwt.deleted`, key, tombstone })),
    ];
  }

  #write(method: string): void {
    if (this.isBroken) throw new Error("no space left");
    this.writes.push(method);
  }
}
