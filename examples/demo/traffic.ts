// What the regions of the demo send to each other, read from /gatewayz.

import type { Member } from "../../test/lab/member.ts";
import { gatewayz } from "../../test/lab/monitoring/gatewayz.ts";
import { until } from "../../test/lab/wait.ts";

/** What a region has sent to another one. */
export interface Sent {
  readonly messages: number;
  readonly bytes: number;
  /** Messages that were not sent, because there was no interest. nats-servers don't count them. */
  readonly suppressed: number;
}

const READING_MILLIS = 40;
const SAME_READINGS = 3;

/** Waits until all accounts of all connections are in interest-only mode. */
export async function linked(
  members: ReadonlyMap<string, Member>,
  accounts: readonly string[],
): Promise<void> {
  await until("all regions are connected", async () => {
    for (const [name, member] of members) {
      const { outbound_gateways: out } = await gatewayz(member, "?accs=1");
      for (const other of members.keys()) {
        const ready = (out?.[other]?.accounts ?? []).filter((one) => one.interest_mode === "Interest-Only");
        if (other !== name && accounts.some((account) => !ready.some((one) => one.name === account)))
          return false;
      }
    }
    return true;
  });
}

/** The subjects of an account in which `region` has interest, as known to `member`. */
export async function interestAt(
  member: Member,
  region: string,
  account: string,
): Promise<readonly string[]> {
  const { outbound_gateways: out } = await gatewayz(member, `?acc_name=${account}&subs=1`);
  return out?.[region]?.accounts?.[0]?.subscriptions_list ?? [];
}

/** What `member` has sent to each region so far, as soon as it no longer changes. */
export async function sentBy(member: Member): Promise<ReadonlyMap<string, Sent>> {
  let last = "";
  let same = 0;
  return until("the links are quiet", async () => {
    const { outbound_gateways: out } = await gatewayz(member, "?accs=1");
    const sent = Object.entries(out ?? {}).map(([name, { connection, accounts = [] }]) => {
      const suppressed = accounts.reduce((sum, account) => sum + (account.suppressed ?? 0), 0);
      return [
        name,
        { messages: connection?.out_msgs ?? 0, bytes: connection?.out_bytes ?? 0, suppressed },
      ] as const;
    });
    const text = JSON.stringify(sent);
    same = text === last ? same + 1 : 0;
    last = text;
    await Bun.sleep(READING_MILLIS);
    return same >= SAME_READINGS && new Map(sent);
  });
}
