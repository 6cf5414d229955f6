// The sidecar tutorial's trial on Debian machines with Debian's own nats-server: `bun run test systemd`.

import { setDefaultTimeout } from "bun:test";
import { readPage } from "../lab/page.ts";
import { testUnless } from "../lab/skip.ts";
import { at, useFleet, whyNoFleet } from "../lab/systemd/fleet.ts";
import { bootWith, follow } from "../lab/systemd/reader.ts";

setDefaultTimeout(600_000);
useFleet();

const PASSWORDS = "SHOP_PASSWORD=shop-secret BILLING_PASSWORD=billing-secret ADMIN_PASSWORD=admin-secret";

const exchanged = (text: string): string =>
  text.replaceAll(/east|west/g, (region) => (region === "east" ? "west" : "east"));

testUnless(whyNoFleet, "the sidecar tutorial connects two clusters of Debian's nats-server", async () => {
  const [certificates, steps, check] = readPage("docs/tutorials/sidecar.md")
    .replaceAll("$SHOP_PASSWORD r", "shop-secret r")
    .split(/^## (?:2\. Write the files|Check both directions|Add the standbys)$/m);
  for (const region of ["east", "west"]) await bootWith("isthmus", `gw-1.${region}`);
  await follow(certificates!);
  for (const [region, text] of Object.entries({ east: steps!, west: exchanged(steps!) })) {
    const servers = [`nats-1.${region}`, `nats-2.${region}`];
    for (const host of servers) await bootWith("nats-server", host);
    // The reader's cluster already runs with the file that the tutorial shows.
    const copy = text.indexOf("Copy the configuration");
    await follow(text.slice(0, copy));
    for (const host of servers) {
      await at(
        host,
        `install -d -o nats /var/lib/nats && systemctl set-environment HOSTNAME=${host} ${PASSWORDS}`,
      );
      await at(host, "systemctl restart nats-server");
    }
    await follow(text.slice(copy));
  }
  await follow(check!);
});
