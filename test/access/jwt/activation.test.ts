// Private exports: which accounts have a valid activation token.

import { expect, spyOn, test } from "bun:test";
import { encodeActivation } from "@nats-io/jwt";
import { createAccount, type KeyPair } from "@nats-io/nkeys";
import type { ImportClaim } from "../../../src/access/jwt/account-claims.ts";
import { activation } from "../../../src/access/jwt/activation.ts";
import * as nkey from "../../../src/access/jwt/nkey.ts";
import { Trust } from "../../../src/access/jwt/trust.ts";
import { codeOf, granted } from "./corpus.ts";
import { account, accountJwt, NOW, publicKey, signed, trust, user } from "./identity.ts";

const signing = createAccount();
const role = createAccount();
const importer = createAccount();
const exporting = await account({
  signing_keys: [publicKey(signing), { kind: "user_scope", key: publicKey(role), template: {} }],
  exports: [
    { subject: "private.>", type: "stream", token_req: true, revocations: { "*": 5 } },
    { subject: "private.svc", type: "service" },
  ],
});
const exporter = exporting.claims;

const token = (options: object = {}, subject = "private.>", to: KeyPair = importer): Promise<string> =>
  encodeActivation("t", to, exporting.keys, "stream", { subject }, options);

/** The result of importing private.a with this token. */
function asked(given: string, more: Partial<ImportClaim> = {}, exports = exporter, by = trust): string {
  const claim: ImportClaim = {
    ...{ name: "i", account: exporter.subject, subject: "private.a", localSubject: "", to: "" },
    ...{ token: given, share: false, allowTrace: false },
    kind: "stream",
    ...more,
  };
  return codeOf(activation(claim, publicKey(importer), exports, exports.exports.slice(0, 1), by, NOW));
}

test("an activation token signed by the exporter or one of its signing keys is valid", async () => {
  expect(asked(await token())).toBe("granted");
  expect(asked(await token({ signer: signing }))).toBe("granted");
});

test("the signature of an import's token is verified once, however often the import is checked", async () => {
  const fields = { type: "stream", account: exporter.subject, subject: "private.a", token: await token() };
  const claims = granted(trust.signedAccount(await accountJwt(importer, { imports: [fields] })));
  using verified = spyOn(nkey, "isSignedBy");
  const grant = activation(claims.imports[0]!, claims.subject, exporter, exporter.exports, trust, NOW);
  expect([codeOf(grant), verified.mock.calls.length]).toEqual(["granted", 0]);
});

test("an activation token signed by another account is invalid, whatever issuer it names", async () => {
  expect(asked(await token({ signer: createAccount() }))).toBe("untrusted");
  const foreign = await encodeActivation("t", importer, createAccount(), "stream", { subject: "private.>" });
  expect(asked(foreign)).toBe("activation");
});

test("a scoped signing key cannot sign an activation token", async () => {
  expect(asked(await token({ signer: role }))).toBe("untrusted");
});

test("with strict signing key usage, the main key cannot sign an activation token", async () => {
  const tokens = [await token(), await token({ signer: signing })];
  const strict = { ...exporter, strictSigningKeyUsage: true };
  expect(tokens.map((each) => asked(each, {}, strict))).toEqual(["untrusted", "granted"]);
  const operator = { ...trust.operators[0]!, signingKeys: [exporter.issuer], strictSigningKeyUsage: true };
  const by = new Trust({ operators: [{ ...operator, subject: "O" }], systemAccount: null });
  expect(tokens.map((each) => asked(each, {}, exporter, by))).toEqual(["untrusted", "granted"]);
});

test("a token of the main key may name its own account as issuer_account, but no other", () => {
  const naming = (issuer_account: string): string => {
    const nats = { type: "activation", version: 2, kind: "stream", subject: "private.>", issuer_account };
    return asked(signed(exporting.keys, { sub: publicKey(importer), iat: NOW, nats }));
  };
  expect([exporter.subject, publicKey(importer)].map(naming)).toEqual(["granted", "activation"]);
});

test("a missing or damaged token, a user JWT, and a token for another account or subject are invalid", async () => {
  const good = await token();
  const wrong = [
    ...["", "x.y.z", good.slice(0, -4), (await user(exporting.keys)).jwt],
    await token({}, "private.b"),
    await token({}, "private.>", createAccount()),
  ];
  expect(wrong.map((each) => asked(each))).toEqual(wrong.map(() => "activation"));
  expect(asked(good, { kind: "service" })).toBe("activation");
});

test("an activation token is valid in its period", async () => {
  expect(asked(await token({ exp: NOW }))).toBe("expired");
  expect(asked(await token({ nbf: NOW + 60 }))).toBe("not-yet-valid");
  expect(asked(await token({ exp: NOW + 60 }))).toBe("granted");
});

test("a revoked activation token is invalid", async () => {
  const [open] = exporter.exports;
  const revoking = { ...exporter, exports: [{ ...open!, revocations: new Map([["*", NOW + 3_600]]) }] };
  expect(asked(await token(), {}, revoking)).toBe("revoked");
});

test("an import with a valid token is accepted, and one with a wrong token rejects the account JWT", async () => {
  const imported = async (given: string) => {
    const imports = [{ subject: "private.a", account: exporter.subject, type: "stream", token: given }];
    return codeOf(trust.signedAccount(await accountJwt(importer, { imports })));
  };
  expect(await imported(await token())).toBe("granted");
  expect(await imported(await token({}, "other"))).toBe("malformed");
});

test("a token for one level of subjects does not allow all levels", async () => {
  const narrow = await token({}, "private.*");
  expect(asked(narrow, { subject: "private.*" })).toBe("granted");
  expect(asked(narrow, { subject: "private.>" })).toBe("activation");
});
