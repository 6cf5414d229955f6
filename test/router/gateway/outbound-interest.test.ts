// The messages that an outbound gateway connection gets, depending on the interest received before:
// gateway.md §3.2, §3.3, §3.5, §3.7.

import { describe, expect, test } from "bun:test";
import type { GatewayOutbound } from "../../../src/router/gateway/outbound.ts";
import type { Peer } from "../../support/peer.ts";
import { complete, start, TestServer } from "../../support/test-server.ts";

/** A server with one remote and one client of account ACC. */
function link(info: object) {
  const server = new TestServer();
  const remote = server.outbound("B", info);
  const client = server.client({ user: "a", pass: "a" });
  return { server, remote, client };
}

const OLD = { gateway_iom: false };
const NEW = { gateway_iom: true };

type Link = ReturnType<typeof link>;

/** Whether the remote gets a message on this subject. */
function gets({ client, remote }: Link, subject: string): boolean {
  client.send(`PUB ${subject} 1\r\nx`);
  const heard = remote.receivedRaw();
  if (heard === "") return false;
  expect(heard).toBe(`RMSG ACC ${subject} 1\r\nx\r\n`);
  return true;
}

describe("a remote without gateway_iom", () => {
  test("gets all messages of an account without any interest lines", () => {
    const here = link(OLD);
    expect([gets(here, "foo"), gets(here, "bar.baz")]).toEqual([true, true]);
  });

  test("gets no messages on a subject after RS-, and gets them again after RS+", () => {
    const here = link(OLD);
    here.remote.send("RS- ACC foo");
    expect([gets(here, "foo"), gets(here, "bar")]).toEqual([false, true]);
    here.remote.send("RS+ ACC foo");
    expect(gets(here, "foo")).toBe(true);
  });

  test("gets messages again on all subjects with RS- that a later wildcard RS+ covers", () => {
    const here = link(OLD);
    here.remote.send("RS- ACC a.1", "RS- ACC a.2", "RS- ACC b.1", "RS- ACC a.1.x", "RS+ ACC a.*");
    expect(["a.1", "a.2", "b.1", "a.1.x"].map((subject) => gets(here, subject))).toEqual([
      true,
      true,
      false,
      false,
    ]);
  });

  test("gets no messages of an account after A-, and gets all of them again after A+", () => {
    const here = link(OLD);
    here.remote.send("A- ACC");
    expect(gets(here, "foo")).toBe(false);
    here.remote.send("A+ ACC");
    expect(gets(here, "foo")).toBe(true);
  });

  test("gets messages after A+ even on subjects that had RS- before", () => {
    const here = link(OLD);
    here.remote.send("RS- ACC foo", "A- ACC", "A+ ACC");
    expect(gets(here, "foo")).toBe(true);
  });

  test("gets no messages after A-, even if an RS+ follows", () => {
    const here = link(OLD);
    here.remote.send("A- ACC", "RS+ ACC foo");
    expect(gets(here, "foo")).toBe(false);
  });

  test("gets all messages between start and complete if it sent no lines before", () => {
    const here = link(OLD);
    here.remote.send(start("B", "ACC"));
    expect(gets(here, "foo")).toBe(true);
    here.remote.send("RS+ ACC bar", complete("B", "ACC"));
    expect([gets(here, "foo"), gets(here, "bar")]).toEqual([false, true]);
  });

  test("gets no messages on a subject with RS- after start, unless the snapshot contains it", () => {
    const here = link(OLD);
    here.remote.send("RS- ACC foo", "RS- ACC bar", start("B", "ACC"));
    expect([gets(here, "foo"), gets(here, "bar"), gets(here, "baz")]).toEqual([false, false, true]);
    here.remote.send("RS+ ACC foo");
    expect([gets(here, "foo"), gets(here, "bar")]).toEqual([true, false]);
    here.remote.send(complete("B", "ACC"));
    expect([gets(here, "foo"), gets(here, "bar"), gets(here, "baz")]).toEqual([true, false, false]);
  });

  test.each([1, 100])(
    "gets messages again on subjects with RS- that a wildcard in the list covers: %d",
    (count) => {
      const here = link(OLD);
      for (let i = 0; i < count; i++) here.remote.send(`RS- ACC m.${i}`);
      here.remote.send(start("B", "ACC"), "RS+ ACC other");
      expect([gets(here, "m.0"), gets(here, "new")]).toEqual([false, true]);
      here.remote.send("RS+ ACC m.*");
      expect([gets(here, "m.0"), gets(here, "new")]).toEqual([true, true]);
      here.remote.send(complete("B", "ACC"));
      expect([gets(here, "m.0"), gets(here, "new")]).toEqual([true, false]);
    },
  );

  test("does not change one account's interest by sending lines for another account", () => {
    const here = link(OLD);
    here.remote.send("A- ACC2", "RS- $G foo");
    expect(gets(here, "foo")).toBe(true);
  });

  test("still gets messages on a subject if its RS- exceeded the limit on stored subjects", () => {
    const here = link(OLD);
    for (let i = 0; i < 2_001; i++)
      here.remote.session.receive(Buffer.from(`RS- ACC m.${i}\r\n`), here.server.now);
    const state = here.remote.session.state(here.server.account("ACC"));
    expect(state.noInterest.size).toBe(2_000);
    expect([gets(here, "m.0"), gets(here, "m.2000")]).toEqual([false, true]);
  });
});

describe("a remote with gateway_iom", () => {
  test("gets no messages of an account without any interest lines", () => {
    const here = link(NEW);
    expect(gets(here, "foo")).toBe(false);
  });

  test("gets messages on subjects in the snapshot, even before complete", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), "RS+ ACC foo", "RS+ ACC w.*");
    expect(["foo", "w.1", "bar"].map((subject) => gets(here, subject))).toEqual([true, true, false]);
    here.remote.send(complete("B", "ACC"));
    expect(["foo", "w.1", "bar"].map((subject) => gets(here, subject))).toEqual([true, true, false]);
  });

  test("gets messages according to each RS+ and RS- after complete", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), complete("B", "ACC"), "RS+ ACC foo");
    expect(gets(here, "foo")).toBe(true);
    here.remote.send("RS- ACC foo");
    expect(gets(here, "foo")).toBe(false);
  });

  test("needs only one RS- for a subject that it announced twice", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), complete("B", "ACC"), "RS+ ACC foo", "RS+ ACC foo", "RS- ACC foo");
    expect(gets(here, "foo")).toBe(false);
    expect(here.remote.session.state(here.server.account("ACC")).plainRows).toBe(0);
  });

  test("may send RS- for an unknown subject after complete, which changes nothing", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), complete("B", "ACC"), "RS+ ACC foo", "RS- ACC bar", "RS- ACC foo q");
    expect(gets(here, "foo")).toBe(true);
  });

  test("gets no messages because of an RS- before start", () => {
    const here = link(NEW);
    here.remote.send("RS- ACC other");
    expect(gets(here, "foo")).toBe(false);
  });

  test("gets no messages after A- in interest-only mode; after A+ the account is optimistic", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), "RS+ ACC foo", complete("B", "ACC"), "A- ACC");
    expect(gets(here, "foo")).toBe(false);
    here.remote.send("A+ ACC");
    expect([gets(here, "foo"), gets(here, "bar")]).toEqual([true, true]);
    here.remote.send("RS- ACC bar");
    expect(gets(here, "bar")).toBe(false);
  });

  test("gets messages according to a new snapshot after A-, even on subjects of the previous snapshot", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), "RS+ ACC bar", complete("B", "ACC"), "A- ACC");
    here.remote.send(start("B", "ACC"), "RS+ ACC bar", complete("B", "ACC"));
    expect([gets(here, "bar"), gets(here, "foo")]).toEqual([true, false]);
  });

  test("complete without start is ignored, so that an account without a snapshot keeps its interest", () => {
    const here = link(OLD);
    here.remote.send(complete("B", "ACC"));
    expect(gets(here, "foo")).toBe(true);
  });
});

describe("queue interest of a remote", () => {
  /** The line that the remote gets for a message to foo, or "". */
  const line = ({ client, remote }: { client: Link["client"]; remote: Peer<GatewayOutbound> }): string => {
    client.send("PUB foo 1\r\nx");
    return remote.received()[0] ?? "";
  };

  test("is used in every mode, also before start", () => {
    const here = link(NEW);
    here.remote.send("RS+ ACC foo q 1");
    expect(line(here)).toBe("RMSG ACC foo | q 1");
  });

  test("does not open the account for plain messages, because it is sent before the snapshot", () => {
    const here = link(NEW);
    here.remote.send("RS+ ACC foo q 1");
    expect(gets(here, "bar")).toBe(false);
    here.remote.send("RS- ACC foo q");
    expect([gets(here, "bar"), line(here)]).toEqual([false, ""]);
  });

  test("keeps an account open for plain messages that A- and A+ had opened", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), complete("B", "ACC"), "A- ACC", "A+ ACC", "RS+ ACC foo q 1");
    expect(gets(here, "bar")).toBe(true);
  });

  test("is separate from optimistic plain interest", () => {
    const here = link(OLD);
    here.remote.send("RS+ ACC foo q 1");
    expect(line(here)).toBe("RMSG ACC foo | q 1");
    here.remote.send("RS- ACC foo");
    expect(line(here)).toBe("RMSG ACC foo | q 1");
    here.remote.send("RS- ACC foo q");
    expect(line(here)).toBe("");
  });

  test("ends with one RS-, however often and with whatever weight it was announced", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), complete("B", "ACC"), "RS+ ACC foo q 1", "RS+ ACC foo q 7");
    expect(line(here)).toBe("RMSG ACC foo | q 1");
    here.remote.send("RS- ACC foo q");
    expect(line(here)).toBe("");
  });

  test("is independent of plain interest: RS- for one keeps the other", () => {
    const here = link(NEW);
    here.remote.send(
      start("B", "ACC"),
      complete("B", "ACC"),
      "RS+ ACC foo",
      "RS+ ACC foo q 1",
      "RS- ACC foo",
    );
    expect(line(here)).toBe("RMSG ACC foo | q 1");
    here.remote.send("RS+ ACC foo", "RS- ACC foo q");
    expect(line(here)).toBe("RMSG ACC foo 1");
  });

  test("is kept when the account switches to interest-only, although the snapshot does not repeat it", () => {
    const here = link(NEW);
    here.remote.send("RS+ ACC foo q 1", start("B", "ACC"), complete("B", "ACC"));
    expect(line(here)).toBe("RMSG ACC foo | q 1");
  });

  test("is kept after A-, which removes only the subjects with RS-; A+ changes nothing", () => {
    const here = link(OLD);
    here.remote.send("RS+ ACC foo q 1", "RS- ACC foo", "RS- ACC bar");
    expect(gets(here, "bar")).toBe(false);
    here.remote.send("A- ACC");
    expect(gets(here, "bar")).toBe(true);
    expect(line(here)).toBe("RMSG ACC foo | q 1");
    here.remote.send("A+ ACC");
    expect(line(here)).toBe("RMSG ACC foo | q 1");
  });

  test("keeps the mode and the snapshot of an interest-only account after A-", () => {
    const here = link(NEW);
    here.remote.send(start("B", "ACC"), "RS+ ACC bar", complete("B", "ACC"), "RS+ ACC foo q 1", "A- ACC");
    expect(gets(here, "bar")).toBe(true);
    expect(gets(here, "baz")).toBe(false);
    expect(line(here)).toBe("RMSG ACC foo | q 1");
  });

  test("makes an account optimistic again after A-, as the acceptor does", () => {
    const here = link(OLD);
    here.remote.send("A- ACC", "RS+ ACC foo q 1");
    expect(line(here)).toBe("RMSG ACC foo | q 1");
    expect(gets(here, "bar")).toBe(true);
  });
});

test("switches to interest-only are counted, timed and logged with the number of subjects", () => {
  const here = link(NEW);
  here.remote.send(start("B", "ACC"), "RS+ ACC foo");
  here.server.wait(25);
  here.remote.send("RS+ ACC bar", complete("B", "ACC"));
  const state = here.remote.session.state(here.server.account("ACC"));
  expect([state.transitions.count, state.transitions.lastMillis, state.plainRows]).toEqual([1, 25, 2]);
  expect(here.server.logged('switched account "ACC" to interest-only (2 subjects')).toHaveLength(1);
});

test("many accounts that switch to interest-only together share one log line", () => {
  const here = link(NEW);
  const names = Array.from({ length: 50 }, (_, at) => `ACC${at}`);
  here.remote.send(
    ...names.flatMap((name, at) => [
      start("B", name),
      ...Array.from({ length: at % 3 }, (_, number) => `RS+ ${name} foo.${number}`),
      complete("B", name),
    ]),
  );
  const states = names.map((name) => here.remote.session.state(here.server.account(name)));
  expect(states.map(({ plainRows }) => plainRows)).toEqual(names.map((_, at) => at % 3));
  expect(states.every(({ mode, transitions }) => mode === "InterestOnly" && transitions.count === 1)).toBe(
    true,
  );
  expect(here.server.logged("switched 50 accounts to interest-only (49 subjects")).toHaveLength(1);
  expect(here.server.logged("switched")).toHaveLength(1);
});

test("accounts that switch soon after others are logged together, a little later", () => {
  const here = link(NEW);
  for (const name of ["ACC", "ACC2", "ACC3"]) here.remote.send(start("B", name), complete("B", name));
  expect(here.server.logged("switched")).toHaveLength(1);
  here.server.wait(100);
  expect(here.server.logged("switched 2 accounts to interest-only")).toHaveLength(1);
  here.server.wait(1_000);
  expect(here.server.logged("switched")).toHaveLength(2);
});

test("the interest of a lost connection is removed from the store", () => {
  const here = link(NEW);
  here.remote.send(start("B", "ACC"), "RS+ ACC foo", "RS+ ACC foo q 1", complete("B", "ACC"));
  expect(here.server.core.store.rows()).toBe(2);
  here.remote.disconnect();
  here.client.send("PUB foo my.reply 1\r\nx");
  here.server.wait(10);
  expect(here.server.core.store.rows()).toBe(0);
});
