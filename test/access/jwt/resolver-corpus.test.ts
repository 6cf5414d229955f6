// The full resolver compared with a recorded nats-server: the same requests in the same order get the same
// responses.

import { describe, expect, test } from "bun:test";
import {
  answerRequest,
  type ResolverHost,
  resolverRequest,
} from "../../../src/access/jwt/resolver-messages.ts";
import { ResolverStore } from "../../../src/access/jwt/resolver-store.ts";
import { bytesOf } from "../../../src/lib/bytes.ts";
import { codeOf, corpus, granted, trustOf } from "./corpus.ts";

interface Run {
  readonly strict: boolean;
  readonly allowDelete: boolean;
  readonly nowSeconds: number;
  readonly operator: string;
  readonly systemAccount: string;
  readonly preload: Readonly<Record<string, string>>;
  readonly steps: readonly {
    readonly says: string;
    readonly subject: string;
    readonly payload: string;
    readonly replies: readonly string[];
  }[];
}

function hostOf(run: Run, server: Readonly<Record<string, unknown>>): ResolverHost {
  const trust = trustOf(run);
  const store = new ResolverStore();
  for (const jwt of Object.values(run.preload)) store.put(jwt, granted(trust.signedAccount(jwt)));
  return { trust, store, allowDelete: run.allowDelete, hardDelete: false, server: () => server };
}

const parsed = (reply: string): { server?: Record<string, unknown>; data?: unknown; error?: unknown } =>
  JSON.parse(reply) as Record<string, Record<string, unknown>>;

for (const run of ["resolver.json", "deletions.json", "updates.json"].flatMap(corpus<Run>)) {
  describe(`a nats-server${run.strict ? " with a strict operator" : ""} answers`, () => {
    const { server } = parsed(run.steps[0]!.replies[0]!);
    const host = hostOf(run, { name: server!["name"] });
    for (const { says, subject, payload, replies } of run.steps) {
      test(`when ${says}, and so does Isthmus`, () => {
        const request = resolverRequest(subject)!;
        const ours = answerRequest(request, bytesOf(payload), host, run.nowSeconds).replies;
        // JSON responses contain the server's name; a JWT, a pack and an empty message are compared
        // unchanged.
        const theirs = replies.map((reply) => {
          if (!reply.startsWith("{")) return reply;
          const { ...members } = parsed(reply);
          if ("server" in members) members.server = { name: members.server!["name"] };
          return JSON.stringify(members);
        });
        expect(ours).toEqual(theirs);
      });
    }
  });
}

test("a pushed account JWT is reported as changed once, and a deleted account is removed", () => {
  const run = corpus<Run>("resolver.json")[0]!;
  const host = hostOf(run, {});
  const step = (says: string) => {
    const { subject, payload } = run.steps.find((each) => each.says === says)!;
    return answerRequest(resolverRequest(subject)!, bytesOf(payload), host, run.nowSeconds);
  };
  const account = step("an account is pushed").changed;
  expect(account).toHaveLength(1);
  expect(step("the same account is pushed again").changed).toEqual([]);
  expect(codeOf(step("an older account is pushed").refusal!)).toBe("expired");
  const second = step("an account of a signing key is pushed to its subject").changed;
  expect(step("accounts are deleted, known and unknown").deleted).toEqual(second);
  expect([host.store.jwt(account[0]!) !== null, host.store.jwt(second[0]!)]).toEqual([true, null]);
});
