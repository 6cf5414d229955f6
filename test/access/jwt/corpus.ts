// Recorded results of nats-server and the Go library for many JWTs. See test/corpus/jwt/generate.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isRefusal, type JwtRefusal } from "../../../src/access/jwt/refusal.ts";
import { operatorOf, Trust } from "../../../src/access/jwt/trust.ts";

export function corpus<T>(name: string): readonly T[] {
  return JSON.parse(readFileSync(join(import.meta.dir, "../../corpus/jwt", name), "utf8")) as T[];
}

/** The result of a login; throws if it was refused. */
export function granted<T extends object>(answer: T | JwtRefusal): T {
  if (isRefusal(answer)) throw new Error(`refused: ${answer.code}: ${answer.text}`);
  return answer;
}

/** The reason for the refusal, or "granted". */
export function codeOf(answer: object): string {
  return isRefusal(answer) ? answer.code : "granted";
}

export function trustOf(recorded: { readonly operator: string; readonly systemAccount: string }): Trust {
  const operators = [granted(operatorOf(recorded.operator))];
  return new Trust({ operators, systemAccount: recorded.systemAccount });
}
