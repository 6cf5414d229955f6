// /leafz: the hubs that Isthmus dials, and loops.

import { describe, expect, test } from "bun:test";
import { LEAFZ_OPTIONS, leafz } from "../../src/monitoring/endpoints/leafz.ts";
import { varz } from "../../src/monitoring/endpoints/varz.ts";
import { inUrl } from "../../src/monitoring/query/options.ts";
import { runAtOnce } from "../../src/monitoring/query/slices.ts";
import { REFUSED_DIAL } from "../support/dial-failure.ts";
import { dialing, leafInfo, MonitoredInstance } from "./support.ts";

interface Remote {
  readonly state: string;
  readonly urls: readonly string[];
  readonly next_attempt?: string;
  readonly history?: readonly { readonly event: string }[];
}

interface Shows {
  readonly leafs: readonly { readonly loops: number }[];
  readonly remotes: readonly Remote[];
}

function ask(instance: MonitoredInstance, query = ""): Shows {
  const response = runAtOnce(leafz(instance.source, LEAFZ_OPTIONS.read(inUrl(query))));
  return JSON.parse(JSON.stringify(response)) as Shows;
}

describe("a loop", () => {
  test("is counted for the peer whose connections it closed", () => {
    const instance = new MonitoredInstance();
    for (let i = 0; i < 2; i++) {
      const link = instance.spoke("edge");
      instance.feed(link, `-ERR 'Loop detected for leafnode account="$G"'\r\n`);
      link.lost("Client Closed", instance.now);
    }
    instance.spoke("edge").lost("Read Error", instance.now);
    instance.spoke("edge");
    instance.spoke("other");
    instance.spoke("edge", "sam");
    expect(ask(instance).leafs.map(({ loops }) => loops)).toEqual([2, 0, 0]);
  });

  test("is counted for a remote that Isthmus dials", () => {
    const instance = new MonitoredInstance(dialing({}));
    instance.core.start(instance.now);
    const hub = instance.hub("east");
    instance.feed(hub, `-ERR 'Loop detected for leafnode account="$G". Delaying attempt'\r\n`);
    hub.lost("Client Closed", instance.now);
    const [down] = ask(instance).remotes;
    expect(down).toMatchObject({ state: "waiting", loops: 1, last_close: { reason: "Loop Detected" } });
    expect(Date.parse(down!.next_attempt!)).toBeGreaterThan(instance.now);
  });
});

describe("a configured remote", () => {
  test("is listed even if it was never connected", () => {
    const instance = new MonitoredInstance(dialing({}, { disabled: true, account: "SHOP" }));
    expect(ask(instance).remotes).toMatchObject([
      {
        remote: 0,
        name: "hub.example:7422",
        is_spoke: true,
        account: "$G",
        state: "waiting",
        reconnects: 0,
        urls: ["nats://hub.example:7422"],
        attempts: 0,
        loops: 0,
      },
      { remote: 1, account: "SHOP", state: "disabled" },
    ]);
    for (const absent of ["next_attempt", "last_error", "last_close", "history", "last_url"]) {
      expect(ask(instance).remotes[0]).not.toHaveProperty(absent);
    }
  });

  test("has its last error, its attempts and the time of its next dial while it is down", () => {
    const instance = new MonitoredInstance(dialing({}));
    instance.core.start(instance.now);
    expect(ask(instance).remotes).toMatchObject([{ state: "dialing", last_url: "nats://hub.example:7422" }]);
    instance.core.leafDialFailed(instance.leafDials.shift()!, REFUSED_DIAL, instance.now);
    const [down] = ask(instance, "history=1").remotes;
    expect(down).toMatchObject({ state: "waiting", attempts: 1, last_error: "connection refused" });
    expect(Date.parse(down!.next_attempt!)).toBeGreaterThan(instance.now);
    const reason = "hub.example:7422: connection refused";
    expect(down).toMatchObject({
      history: [{ at: "2026-01-02T03:04:05.678Z", event: "dial failed", reason }],
    });
    expect(down!.history).toHaveLength(1);
  });

  test("has state dialing until the handshake is complete", () => {
    const instance = new MonitoredInstance(dialing({}));
    instance.core.start(instance.now);
    instance.hub("east", false);
    expect(ask(instance).remotes).toMatchObject([{ state: "dialing" }]);
  });

  test("has reason and time of the last close, and the number of reconnects", () => {
    const instance = new MonitoredInstance(dialing({}));
    instance.core.start(instance.now);
    const first = instance.hub("east");
    instance.now += 5_000;
    first.lost("Read Error", instance.now);
    expect(ask(instance).remotes).toMatchObject([
      {
        state: "waiting",
        reconnects: 0,
        last_close: { reason: "Read Error", at: "2026-01-02T03:04:10.678Z" },
      },
    ]);
    instance.now += 5_000;
    instance.core.tick(instance.now);
    instance.hub("east");
    const [up] = ask(instance, "history=true").remotes;
    expect(up).toMatchObject({ state: "connected", reconnects: 1, last_close: { reason: "Read Error" } });
    expect(up).not.toHaveProperty("next_attempt");
    expect(up!.history!.map(({ event }) => event)).toEqual(["connected", "closed", "connected"]);
  });

  test("keeps the name of a hub without a cluster while it is down", () => {
    const instance = new MonitoredInstance(dialing({}));
    instance.core.start(instance.now);
    const hub = instance.hub("east", false);
    const info = { ...leafInfo("east"), cluster: undefined };
    instance.feed(hub, `INFO ${JSON.stringify(info)}\r\n`);
    instance.feed(hub, `INFO ${JSON.stringify({ ...info, connect_info: true })}\r\nPONG\r\n`);
    hub.lost("Read Error", instance.now);
    expect(ask(instance).remotes).toMatchObject([{ state: "waiting", remote_cluster: "east" }]);
  });

  test("has the URLs that its hub sent, with scheme and path, but without user and password", () => {
    const urls = [
      { scheme: "wss", host: "::1", port: 443, path: "/base", user: "u", password: "secret" },
    ] as const;
    const instance = new MonitoredInstance(dialing({}, { urls }));
    instance.core.start(instance.now);
    instance.hub("east");
    const [east, web] = ask(instance).remotes;
    expect(east!.urls).toEqual(["nats://hub.example:7422", "nats://10.0.0.10:7422"]);
    expect(web!.urls).toEqual(["wss://[::1]:443/base"]);
    instance.core.leafDialFailed(instance.leafDials.shift()!, REFUSED_DIAL, instance.now);
    const listener = { host: "", port: 0, basePath: "", requests: new Map() };
    const all = JSON.stringify([ask(instance, "subs=1&history=1"), varz(instance.source, listener)]);
    expect(all).not.toContain("secret");
    expect(all).not.toContain("u@");
  });
});
